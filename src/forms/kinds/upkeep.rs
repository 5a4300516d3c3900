//! The changes that maintain records: numbers, contacts, merges and annulments.

use dancu_domain::event_kind::EventKind;
use dancu_proto::registry::Operation;

use super::KindId;
use crate::kind::Rule::{Free, Needed, Unless, Without};
use crate::kind::{Kind, MERGE_WARNINGS, Sends, hinted, part};
use crate::m;
use crate::parts::{CHILD, DECISION, FATHER, ID, MAN, MOTHER, NEW_ROLE, REASON, STAYS_OUT, WOMAN};
use crate::values::{self, EMAILS, FLAG, NUMBER, OTHER, PERSON, PHONES, PLACE};

pub const NEW_NUMBER: Kind = Kind {
    id: KindId::Number,
    name: "number",
    about: m::NUMBER_TITLE,
    place: "number",
    sends: Sends::Write { operation: Operation::PersonalId, warnings: &[] },
    any_of: &[],
    parts: &[
        part("id", "person", PERSON, Needed, (m::NUMBER_ID_HELP, m::NUMBER_ID_LABEL)),
        hinted(
            "place",
            "place_code",
            PLACE,
            Needed,
            (m::NUMBER_PLACE_HELP, m::NUMBER_PLACE_LABEL, m::NUMBER_PLACE_HINT),
        ),
    ],
};

pub const CONTACT: Kind = Kind {
    id: KindId::Contact,
    name: "contact",
    about: m::CONTACT_TITLE,
    place: "contacts",
    sends: Sends::Write { operation: Operation::Patch, warnings: &[] },
    any_of: &["phone", "email"],
    parts: &[
        part("id", "person", PERSON, Needed, (m::CONTACT_ID_HELP, m::CONTACT_ID_LABEL)),
        hinted(
            "phone",
            "phone_numbers",
            PHONES,
            Free,
            (m::CONTACT_PHONE_HELP, m::CONTACT_PHONE_LABEL, m::CONTACT_PHONE_HINT),
        ),
        hinted(
            "email",
            "email_addresses",
            EMAILS,
            Free,
            (m::CONTACT_EMAIL_HELP, m::CONTACT_EMAIL_LABEL, m::CONTACT_EMAIL_HINT),
        ),
    ],
};

pub const MERGE: Kind = Kind {
    id: KindId::Merge,
    name: "merge",
    about: m::MERGE_TITLE,
    place: "merge",
    sends: Sends::Write { operation: Operation::Merge, warnings: MERGE_WARNINGS },
    any_of: &[],
    parts: &[
        part("keep", "survivor", PERSON, Needed, (m::MERGE_KEEP_HELP, m::MERGE_KEEP_LABEL)),
        part("duplicate", "duplicate", PERSON, Needed, (m::MERGE_DUPLICATE_HELP, m::MERGE_DUPLICATE_LABEL)),
    ],
};

pub const ANNUL_DEATH: Kind = Kind {
    id: KindId::AnnulDeath,
    name: "annul-death",
    about: m::ANNUL_DEATH_TITLE,
    place: "event.annul_death",
    sends: Sends::Event(&[&EventKind::ANNUL_DEATH]),
    any_of: &[],
    parts: &[
        part("id", "person", PERSON, Needed, (m::ANNUL_DEATH_ID_HELP, m::ANNUL_DEATH_ID_LABEL)),
        part("missing", "missing", FLAG, Free, (m::ANNUL_DEATH_MISSING_HELP, m::ANNUL_DEATH_MISSING_LABEL)),
        REASON,
        DECISION,
        NEW_ROLE,
        STAYS_OUT,
    ],
};

pub const ANNUL_MARRIAGE: Kind = Kind {
    id: KindId::AnnulMarriage,
    name: "annul-marriage",
    about: m::ANNUL_MARRIAGE_TITLE,
    place: "event.annul_marriage",
    sends: Sends::Event(&[&EventKind::ANNUL_MARRIAGE]),
    any_of: &[],
    parts: &[
        part("one", "one", PERSON, Unless(&["other"]), MAN),
        part("other", "other", OTHER, Free, WOMAN),
        REASON,
        DECISION,
    ],
};

pub const ANNUL_DIVORCE: Kind = Kind {
    id: KindId::AnnulDivorce,
    name: "annul-divorce",
    about: m::ANNUL_DIVORCE_TITLE,
    place: "event.annul_fact",
    sends: Sends::Event(&[&EventKind::ANNUL_MARRIAGE_FACT]),
    any_of: &[],
    parts: &[
        part("one", "person", PERSON, Unless(&["other"]), MAN),
        part("other", "relative", OTHER, Free, WOMAN),
        REASON,
        DECISION,
    ],
};

pub const ANNUL_MOVE: Kind = Kind {
    id: KindId::AnnulMove,
    name: "annul-move",
    about: m::ANNUL_MOVE_TITLE,
    place: "event.annul_fact",
    sends: Sends::Event(&[&EventKind::ANNUL_RESIDENCE_FACT]),
    any_of: &[],
    parts: &[
        ID,
        part("temporary", "kind", FLAG, Free, (m::ANNUL_MOVE_TEMPORARY_HELP, m::ANNUL_MOVE_TEMPORARY_LABEL)),
        REASON,
        DECISION,
        NEW_ROLE,
        STAYS_OUT,
    ],
};

pub const ANNUL_PARENT: Kind = Kind {
    id: KindId::AnnulParent,
    name: "annul-parent",
    about: m::ANNUL_PARENT_TITLE,
    place: "event.annul_fact",
    sends: Sends::Event(&[&EventKind::ANNUL_PARENTAGE_FACT]),
    any_of: &["mother", "father"],
    parts: &[
        part("child", "person", PERSON, Needed, CHILD),
        part("mother", "relative", PERSON, Without("father"), MOTHER),
        part("father", "relative", PERSON, Free, FATHER),
        REASON,
        DECISION,
    ],
};

pub const ANNUL_FACT: Kind = Kind {
    id: KindId::AnnulFact,
    name: "annul-fact",
    about: m::ANNUL_FACT_TITLE,
    place: "event.annul_fact",
    sends: Sends::Event(&[
        &EventKind::ANNUL_MARRIAGE_FACT,
        &EventKind::ANNUL_PARENTAGE_FACT,
        &EventKind::ANNUL_RESIDENCE_FACT,
        &EventKind::ANNUL_DEATH_FACT,
        &EventKind::ANNUL_ATTRIBUTE_FACT,
    ]),
    any_of: &[],
    parts: &[
        ID,
        part("kind", "kind", values::FACT, Needed, (m::ANNUL_FACT_KIND_HELP, m::ANNUL_FACT_KIND_LABEL)),
        part(
            "number",
            "number",
            values::ORDINAL,
            Needed,
            (m::ANNUL_FACT_NUMBER_HELP, m::ANNUL_FACT_NUMBER_LABEL),
        ),
        REASON,
        DECISION,
        NEW_ROLE,
        STAYS_OUT,
    ],
};

pub const ANNUL_MERGE: Kind = Kind {
    id: KindId::AnnulMerge,
    name: "annul-merge",
    about: m::ANNUL_MERGE_TITLE,
    place: "event.annul_merge",
    sends: Sends::Event(&[&EventKind::ANNUL_MERGE]),
    any_of: &[],
    parts: &[
        part(
            "duplicate",
            "duplicate",
            PERSON,
            Needed,
            (m::ANNUL_MERGE_DUPLICATE_HELP, m::ANNUL_MERGE_DUPLICATE_LABEL),
        ),
        REASON,
        DECISION,
        NEW_ROLE,
        STAYS_OUT,
    ],
};

pub const REVIVE_NUMBER: Kind = Kind {
    id: KindId::ReviveNumber,
    name: "revive-number",
    about: m::REVIVE_NUMBER_TITLE,
    place: "event.revive_personal_id",
    sends: Sends::Event(&[&EventKind::REVIVE_PERSONAL_ID]),
    any_of: &[],
    parts: &[
        hinted(
            "number",
            "personal_id",
            NUMBER,
            Needed,
            (m::REVIVE_NUMBER_NUMBER_HELP, m::REVIVE_NUMBER_NUMBER_LABEL, m::REVIVE_NUMBER_NUMBER_HINT),
        ),
        part(
            "replace",
            "replace",
            FLAG,
            Free,
            (m::REVIVE_NUMBER_REPLACE_HELP, m::REVIVE_NUMBER_REPLACE_LABEL),
        ),
        REASON,
        DECISION,
    ],
};

pub const ANNUL_BIRTH: Kind = Kind {
    id: KindId::AnnulBirth,
    name: "annul-birth",
    about: m::ANNUL_BIRTH_TITLE,
    place: "event.annul_birth",
    sends: Sends::Event(&[&EventKind::ANNUL_BIRTH]),
    any_of: &[],
    parts: &[ID, REASON, DECISION],
};

pub const RENUMBER: Kind = Kind {
    id: KindId::Renumber,
    name: "renumber",
    about: m::RENUMBER_TITLE,
    place: "event.renumber_act",
    sends: Sends::Event(&[&EventKind::RENUMBER_ACT]),
    any_of: &[],
    parts: &[
        ID,
        part("kind", "kind", values::ACT, Needed, (m::RENUMBER_KIND_HELP, m::RENUMBER_KIND_LABEL)),
        hinted(
            "number",
            "number",
            values::ENTRY_NUMBER,
            Needed,
            (m::RENUMBER_NUMBER_HELP, m::RENUMBER_NUMBER_LABEL, m::RENUMBER_NUMBER_HINT),
        ),
        part("year", "year", values::ENTRY_NUMBER, Free, (m::RENUMBER_YEAR_HELP, m::RENUMBER_YEAR_LABEL)),
        hinted(
            "new-number",
            "new_number",
            values::ENTRY_NUMBER,
            Needed,
            (m::RENUMBER_NEW_NUMBER_HELP, m::RENUMBER_NEW_NUMBER_LABEL, m::RENUMBER_NUMBER_HINT),
        ),
        REASON,
        DECISION,
    ],
};
