//! The kinds of events with their parts: one line for each option of `dancu event` and field of the console's forms.

use super::kind::Rule::{Free, Needed, Unless, Usual, With, Without};
use super::kind::{Kind, Part, part};
use super::values::{
    self, ADDRESS, DATE, DOCUMENT, EMAILS, ETHNICITY, FLAG, GENDER, NAME, NATIONALITY, NUMBER, OTHER, PERSON, PHONES, PLACE, RESIDENCE, ROLE,
    STATED, text,
};

const REASON: Part = part("reason", "grounds.reason", text("REASON"), Needed, "The mistake in words, for example \"another person of this name\"");
const DECISION: Part = part("decision", "grounds.legal_basis", text("DECISION"), Needed, "The decision that takes it back, for example \"12/2026/QĐ-UBND\"");
const NEW_ROLE: Part = part("role", "household.role", ROLE, Without("stays-out"), "The role towards a new head of the household; needed if the household has one");
const STAYS_OUT: Part = part("stays-out", "household.stays_out", FLAG, Free, "The person does not return to the household");
const NEW_ID: Part = part("place", "new_personal_id", values::NEW_ID, Free, "Generate a personal id for this place of birth registration: 3 digits, or the name of the province");

/// All kinds.
pub const KINDS: &[Kind] = &[
    Kind { name: "birth", about: "Record a birth", place: "event.birth", any_of: &[], parts: &[
        part("name", "child.birth_name", NAME, Needed, "The child's whole name: family, middle, given"),
        part("born", "child.birth_date", DATE, Needed, "The child's date of birth"),
        part("gender", "child.gender", GENDER, Needed, "The child's gender"),
        part("birthplace", "child.birth_place", ADDRESS, Free, "The child's place of birth, for example \"Bệnh viện Phụ sản, phường Ngọc Hà, Hà Nội\""),
        part("ethnicity", "child.ethnicity", ETHNICITY, Free, "The child's ethnicity, for example Kinh"),
        part("nationality", "child.nationalities", NATIONALITY, Free, "The child's nationality, for example Việt Nam"),
        part("origin", "child.place_of_origin", ADDRESS, Free, "The child's place of origin, for example \"phường Hoàn Kiếm, Hà Nội\""),
        part("mother", "mother", PERSON, Free, "The mother"),
        part("father", "father", PERSON, Free, "The father"),
        part("home", "child.permanent_residence", ADDRESS, Free, "The child's permanent residence, for example \"Số 12, phường Hoàn Kiếm, Hà Nội\""),
        NEW_ID,
        part("document", "source", DOCUMENT, Free, "The document that proves the birth, for example \"GKS 12/2026\""),
    ] },
    Kind { name: "death", about: "Record a death, or that a person is missing", place: "event.death", any_of: &[], parts: &[
        part("id", "person", PERSON, Needed, "The person who is dead or missing: a personal id, a CMND number or uid=NUMBER"),
        part("on", "on", DATE, Free, "The day of the death or disappearance [default: today]"),
        part("missing", "missing", FLAG, Free, "A court declared the person missing"),
        part("document", "source", DOCUMENT, Free, "The document that proves the death, for example \"TLKT 12/2026\""),
    ] },
    Kind { name: "marriage", about: "Record a marriage", place: "event.marriage", any_of: &[], parts: &[
        part("one", "one", PERSON, Unless(&["other", "unregistered"]), "The man of the couple: a personal id, a CMND number or uid=NUMBER"),
        part("other", "other", OTHER, Unless(&["unregistered"]), "The woman of the couple: a personal id, a CMND number or uid=NUMBER"),
        part("unregistered", "unregistered", STATED, Free, "The name of the one who has no record"),
        part("on", "on", DATE, Free, "The day of the marriage [default: today]"),
        part("document", "source", DOCUMENT, Free, "The document that proves the marriage, for example \"GCNKH 12/2026\""),
    ] },
    Kind { name: "divorce", about: "Record a divorce", place: "event.divorce", any_of: &[], parts: &[
        part("one", "one", PERSON, Unless(&["other"]), "The former husband: a personal id, a CMND number or uid=NUMBER"),
        part("other", "other", OTHER, Free, "The former wife: a personal id, a CMND number or uid=NUMBER"),
        part("on", "on", DATE, Needed, "The day on which the judgement took effect"),
        part("document", "source", DOCUMENT, Free, "The judgement, for example \"12/2026/QĐST-HNGĐ\""),
    ] },
    Kind { name: "adoption", about: "Record an adoption", place: "event.adoption", any_of: &["mother", "father"], parts: &[
        part("child", "child", PERSON, Needed, "The adopted child: a personal id, a CMND number or uid=NUMBER"),
        part("mother", "mother", PERSON, Free, "The adoptive mother"),
        part("father", "father", PERSON, Free, "The adoptive father"),
        part("name", "birth_name", NAME, Free, "The child's new whole name, if it changes"),
        part("document", "source", DOCUMENT, Free, "The document that proves the adoption, for example \"GCNNCN 12/2026\""),
    ] },
    Kind { name: "move", about: "Record the move of one or several people to one address", place: "event.move", any_of: &[], parts: &[
        part("id", "movers[].person", PERSON, Needed, "The person; repeat --id for each person who moves"),
        part("to", "to", ADDRESS, Needed, "The new address, for example \"Số 12, phường Hoàn Kiếm, Hà Nội\" or 00070@v34"),
        part("kind", "kind", RESIDENCE, Usual("permanent"), "The kind of residence"),
        part("household", "residence_file_no", text("FILE"), With("role", "a residence file was entered, so the role of everybody who moves is needed"), "The residence file of the household that they join or found"),
        part("role", "movers[].household_role", ROLE, With("household", "a role towards the head of the household was chosen, so the number of the residence file is needed"), "The role towards the head of the household; one for each --id, in the same order"),
        part("since", "since", DATE, Free, "The first day of a temporary residence"),
        part("until", "until", DATE, Free, "The last day of a temporary residence"),
        part("document", "source", DOCUMENT, Free, "The document that proves the move, for example \"CT08 12/2026\""),
    ] },
    Kind { name: "correct", about: "Correct a name, gender or birth date", place: "event.correction", any_of: &["name", "gender", "born"], parts: &[
        part("id", "person", PERSON, Needed, "The person whose record is corrected: a personal id, a CMND number or uid=NUMBER"),
        part("name", "birth_name", NAME, Free, "The correct whole name: family, middle, given"),
        part("gender", "gender", GENDER, Free, "The correct gender"),
        part("born", "birth_date", DATE, Free, "The correct date of birth"),
        NEW_ID,
        part("document", "source", DOCUMENT, Free, "The document that proves the correction, for example \"TLCC 12/2026\""),
    ] },
    Kind { name: "number", about: "Issue a personal id to a person who has none", place: "number", any_of: &[], parts: &[
        part("id", "person", PERSON, Needed, "The person who has no personal id: a CMND number or uid=NUMBER"),
        part("place", "place_code", PLACE, Needed, "The place of birth registration: 3 digits, or the name of the province"),
    ] },
    Kind { name: "contact", about: "Change telephone numbers and mail addresses", place: "contacts", any_of: &["phone", "email"], parts: &[
        part("id", "person", PERSON, Needed, "The person whose contacts change: a personal id, a CMND number or uid=NUMBER"),
        part("phone", "phone_numbers", PHONES, Free, "All telephone numbers of the person: separated by commas"),
        part("email", "email_addresses", EMAILS, Free, "All mail addresses of the person: separated by commas"),
    ] },
    Kind { name: "merge", about: "Merge two records of one person", place: "merge", any_of: &[], parts: &[
        part("keep", "survivor", PERSON, Needed, "The record that stays: a personal id, a CMND number or uid=NUMBER"),
        part("duplicate", "duplicate", PERSON, Needed, "The duplicate, whose numbers then lead to the other record: a personal id, a CMND number or uid=NUMBER"),
    ] },
    Kind { name: "annul-death", about: "Take back a death, or that a person is missing", place: "event.annul_death", any_of: &[], parts: &[
        part("id", "person", PERSON, Needed, "The person who is alive: a personal id, a CMND number or uid=NUMBER"),
        part("missing", "missing", FLAG, Free, "The person was recorded as missing, not as dead"),
        REASON, DECISION, NEW_ROLE, STAYS_OUT,
    ] },
    Kind { name: "annul-marriage", about: "Take back a marriage", place: "event.annul_marriage", any_of: &[], parts: &[
        part("one", "one", PERSON, Unless(&["other"]), "The man of the couple: a personal id, a CMND number or uid=NUMBER"),
        part("other", "other", OTHER, Free, "The woman of the couple: a personal id, a CMND number or uid=NUMBER"),
        REASON, DECISION,
    ] },
    Kind { name: "annul-merge", about: "Separate two records that were merged by mistake", place: "event.annul_merge", any_of: &[], parts: &[
        part("duplicate", "duplicate", PERSON, Needed, "The record that was merged into another: a personal id that it had, or uid=NUMBER"),
        REASON, DECISION, NEW_ROLE, STAYS_OUT,
    ] },
    Kind { name: "revive-number", about: "Put a cancelled personal id back into use", place: "event.revive_personal_id", any_of: &[], parts: &[
        part("number", "personal_id", NUMBER, Needed, "The cancelled personal id: 12 digits"),
        part("replace", "replace", FLAG, Free, "Cancel the personal id that the person has now"),
        REASON, DECISION,
    ] },
];
