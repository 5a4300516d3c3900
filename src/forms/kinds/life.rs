//! The events of a life.

use dancu_domain::event_kind::EventKind;

use super::KindId;
use crate::kind::Rule::{Free, Needed, Unless, Usual, With};
use crate::kind::{Kind, Sends, hinted, part};
use crate::m;
use crate::parts::{CHILD, CORRECTS, FATHER, ID, MOTHER, NEW_ID, ON, SOURCE, document};
use crate::values::{
    self, ADDRESS, DATE, ETHNICITY, FLAG, GENDER, NAME, NATIONALITY, OTHER, PERSON, RESIDENCE, ROLE, STATED,
    text,
};

pub const BIRTH: Kind = Kind {
    id: KindId::Birth,
    name: "birth",
    about: m::BIRTH_TITLE,
    place: "event.birth",
    sends: Sends::Event(&[&EventKind::BIRTH]),
    any_of: &[],
    parts: &[
        hinted(
            "name",
            "child.birth_name",
            NAME,
            Needed,
            (m::BIRTH_NAME_HELP, m::BIRTH_NAME_LABEL, m::BIRTH_NAME_HINT),
        ),
        part("born", "child.birth_date", DATE, Needed, (m::BIRTH_BORN_HELP, m::BIRTH_BORN_LABEL)),
        part("gender", "child.gender", GENDER, Needed, (m::BIRTH_GENDER_HELP, m::BIRTH_GENDER_LABEL)),
        hinted(
            "birthplace",
            "child.birth_place",
            ADDRESS,
            Free,
            (m::BIRTH_BIRTHPLACE_HELP, m::BIRTH_BIRTHPLACE_LABEL, m::BIRTH_BIRTHPLACE_HINT),
        ),
        hinted(
            "ethnicity",
            "child.ethnicity",
            ETHNICITY,
            Free,
            (m::BIRTH_ETHNICITY_HELP, m::BIRTH_ETHNICITY_LABEL, m::BIRTH_ETHNICITY_HINT),
        ),
        hinted(
            "nationality",
            "child.nationalities",
            NATIONALITY,
            Free,
            (m::BIRTH_NATIONALITY_HELP, m::BIRTH_NATIONALITY_LABEL, m::BIRTH_NATIONALITY_HINT),
        ),
        hinted(
            "origin",
            "child.place_of_origin",
            ADDRESS,
            Free,
            (m::BIRTH_ORIGIN_HELP, m::BIRTH_ORIGIN_LABEL, m::BIRTH_ORIGIN_HINT),
        ),
        part("mother", "mother", PERSON, Free, (m::BIRTH_MOTHER_HELP, m::BIRTH_MOTHER_LABEL)),
        part("father", "father", PERSON, Free, (m::BIRTH_FATHER_HELP, m::BIRTH_FATHER_LABEL)),
        hinted(
            "home",
            "child.permanent_residence",
            ADDRESS,
            Free,
            (m::BIRTH_HOME_HELP, m::BIRTH_HOME_LABEL, m::BIRTH_HOME_HINT),
        ),
        NEW_ID,
        document((m::BIRTH_DOCUMENT_HELP, m::BIRTH_DOCUMENT_LABEL, m::BIRTH_DOCUMENT_HINT)),
    ],
};

pub const DEATH: Kind = Kind {
    id: KindId::Death,
    name: "death",
    about: m::DEATH_TITLE,
    place: "event.death",
    sends: Sends::Event(&[&EventKind::DEATH]),
    any_of: &[],
    parts: &[
        part("id", "person", PERSON, Needed, (m::DEATH_ID_HELP, m::DEATH_ID_LABEL)),
        part("on", "on", DATE, Free, (m::DEATH_ON_HELP, m::DEATH_ON_LABEL)),
        part("missing", "missing", FLAG, Free, (m::DEATH_MISSING_HELP, m::DEATH_MISSING_LABEL)),
        document((m::DEATH_DOCUMENT_HELP, m::DEATH_DOCUMENT_LABEL, m::DEATH_DOCUMENT_HINT)),
        CORRECTS,
    ],
};

pub const MARRIAGE: Kind = Kind {
    id: KindId::Marriage,
    name: "marriage",
    about: m::MARRIAGE_TITLE,
    place: "event.marriage",
    sends: Sends::Event(&[&EventKind::MARRIAGE, &EventKind::MARRIAGE_TO_UNREGISTERED]),
    any_of: &[],
    parts: &[
        part(
            "one",
            "one",
            PERSON,
            Unless(&["other", "unregistered"]),
            (m::MARRIAGE_ONE_HELP, m::MARRIAGE_ONE_LABEL),
        ),
        part(
            "other",
            "other",
            OTHER,
            Unless(&["unregistered"]),
            (m::MARRIAGE_OTHER_HELP, m::MARRIAGE_OTHER_LABEL),
        ),
        part(
            "unregistered",
            "unregistered",
            STATED,
            Free,
            (m::MARRIAGE_UNREGISTERED_HELP, m::MARRIAGE_UNREGISTERED_LABEL),
        ),
        part(
            "nationality",
            "unregistered.nationality",
            values::COUNTRY,
            With("unregistered", m::MARRIAGE_NATIONALITY_INCOMPLETE),
            (m::MARRIAGE_NATIONALITY_HELP, m::MARRIAGE_NATIONALITY_LABEL),
        ),
        part("on", "on", DATE, Free, (m::MARRIAGE_ON_HELP, m::MARRIAGE_ON_LABEL)),
        document((m::MARRIAGE_DOCUMENT_HELP, m::MARRIAGE_DOCUMENT_LABEL, m::MARRIAGE_DOCUMENT_HINT)),
        CORRECTS,
    ],
};

pub const DIVORCE: Kind = Kind {
    id: KindId::Divorce,
    name: "divorce",
    about: m::DIVORCE_TITLE,
    place: "event.divorce",
    sends: Sends::Event(&[&EventKind::DIVORCE]),
    any_of: &[],
    parts: &[
        part("one", "one", PERSON, Unless(&["other"]), (m::DIVORCE_ONE_HELP, m::DIVORCE_ONE_LABEL)),
        part("other", "other", OTHER, Free, (m::DIVORCE_OTHER_HELP, m::DIVORCE_OTHER_LABEL)),
        part("on", "on", DATE, Needed, (m::DIVORCE_ON_HELP, m::DIVORCE_ON_LABEL)),
        document((m::DIVORCE_DOCUMENT_HELP, m::DIVORCE_DOCUMENT_LABEL, m::DIVORCE_DOCUMENT_HINT)),
        CORRECTS,
    ],
};

pub const WIDOW: Kind = Kind {
    id: KindId::Widow,
    name: "widow",
    about: m::WIDOW_TITLE,
    place: "event.spouse_death",
    sends: Sends::Event(&[&EventKind::SPOUSE_DEATH]),
    any_of: &[],
    parts: &[ID, ON, SOURCE, CORRECTS],
};

pub const ADOPTION: Kind = Kind {
    id: KindId::Adoption,
    name: "adoption",
    about: m::ADOPTION_TITLE,
    place: "event.adoption",
    sends: Sends::Event(&[&EventKind::ADOPTION]),
    any_of: &["mother", "father"],
    parts: &[
        part("child", "child", PERSON, Needed, (m::ADOPTION_CHILD_HELP, m::ADOPTION_CHILD_LABEL)),
        part("mother", "mother", PERSON, Free, (m::ADOPTION_MOTHER_HELP, m::ADOPTION_MOTHER_LABEL)),
        part("father", "father", PERSON, Free, (m::ADOPTION_FATHER_HELP, m::ADOPTION_FATHER_LABEL)),
        part("name", "birth_name", NAME, Free, (m::ADOPTION_NAME_HELP, m::ADOPTION_NAME_LABEL)),
        part("since", "on", DATE, Free, (m::PART_ON_HELP, m::PART_ON_LABEL)),
        document((m::ADOPTION_DOCUMENT_HELP, m::ADOPTION_DOCUMENT_LABEL, m::ADOPTION_DOCUMENT_HINT)),
    ],
};

pub const MOVE: Kind = Kind {
    id: KindId::Move,
    name: "move",
    about: m::MOVE_TITLE,
    place: "event.move",
    sends: Sends::Event(&[&EventKind::MOVE, &EventKind::DATED_PERMANENT_MOVE, &EventKind::CURRENT_MOVE]),
    any_of: &[],
    parts: &[
        part("id", "movers[].person", PERSON, Needed, (m::MOVE_ID_HELP, m::MOVE_ID_LABEL)),
        hinted("to", "to", ADDRESS, Needed, (m::MOVE_TO_HELP, m::MOVE_TO_LABEL, m::MOVE_TO_HINT)),
        part("kind", "kind", RESIDENCE, Usual("permanent"), (m::MOVE_KIND_HELP, m::MOVE_KIND_LABEL)),
        part(
            "household",
            "residence_file_no",
            text("FILE"),
            With("role", m::MOVE_HOUSEHOLD_INCOMPLETE),
            (m::MOVE_HOUSEHOLD_HELP, m::MOVE_HOUSEHOLD_LABEL),
        ),
        part(
            "role",
            "movers[].household_role",
            ROLE,
            With("household", m::MOVE_ROLE_INCOMPLETE),
            (m::MOVE_ROLE_HELP, m::MOVE_ROLE_LABEL),
        ),
        hinted("since", "since", DATE, Free, (m::MOVE_SINCE_HELP, m::MOVE_SINCE_LABEL, m::MOVE_SINCE_HINT)),
        part("until", "until", DATE, Free, (m::MOVE_UNTIL_HELP, m::MOVE_UNTIL_LABEL)),
        document((m::MOVE_DOCUMENT_HELP, m::MOVE_DOCUMENT_LABEL, m::MOVE_DOCUMENT_HINT)),
        CORRECTS,
    ],
};

pub const CORRECT: Kind = Kind {
    id: KindId::Correct,
    name: "correct",
    about: m::CORRECT_TITLE,
    place: "event.correction",
    sends: Sends::Event(&[&EventKind::CORRECTION]),
    any_of: &["name", "gender", "born"],
    parts: &[
        part("id", "person", PERSON, Needed, (m::CORRECT_ID_HELP, m::CORRECT_ID_LABEL)),
        hinted(
            "name",
            "birth_name",
            NAME,
            Free,
            (m::CORRECT_NAME_HELP, m::CORRECT_NAME_LABEL, m::CORRECT_NAME_HINT),
        ),
        part("gender", "gender", GENDER, Free, (m::CORRECT_GENDER_HELP, m::CORRECT_GENDER_LABEL)),
        part("born", "birth_date", DATE, Free, (m::CORRECT_BORN_HELP, m::CORRECT_BORN_LABEL)),
        NEW_ID,
        document((m::CORRECT_DOCUMENT_HELP, m::CORRECT_DOCUMENT_LABEL, m::CORRECT_DOCUMENT_HINT)),
    ],
};

pub const RECOGNIZE: Kind = Kind {
    id: KindId::Recognize,
    name: "recognize",
    about: m::RECOGNIZE_TITLE,
    place: "event.recognition",
    sends: Sends::Event(&[&EventKind::RECOGNITION]),
    any_of: &["mother", "father"],
    parts: &[
        part("child", "child", PERSON, Needed, CHILD),
        part("mother", "mother", PERSON, Free, MOTHER),
        part("father", "father", PERSON, Free, FATHER),
        ON,
        SOURCE,
    ],
};

pub const NATIONALITY_CHANGE: Kind = Kind {
    id: KindId::Nationality,
    name: "nationality",
    about: m::NATIONALITY_TITLE,
    place: "event.nationality_change",
    sends: Sends::Event(&[&EventKind::NATIONALITY_CHANGE]),
    any_of: &[],
    parts: &[
        ID,
        part(
            "nationality",
            "nationalities",
            NATIONALITY,
            Needed,
            (m::NATIONALITY_LIST_HELP, m::NATIONALITY_LIST_LABEL),
        ),
        ON,
        SOURCE,
        CORRECTS,
    ],
};

pub const DEREGISTER: Kind = Kind {
    id: KindId::Deregister,
    name: "deregister",
    about: m::DEREGISTER_TITLE,
    place: "event.deregistration",
    sends: Sends::Event(&[&EventKind::DEREGISTRATION]),
    any_of: &[],
    parts: &[
        ID,
        ON,
        part(
            "reason",
            "grounds.reason",
            text("REASON"),
            Needed,
            (m::DEREGISTER_REASON_HELP, m::DEREGISTER_REASON_LABEL),
        ),
        part(
            "decision",
            "grounds.legal_basis",
            text("DECISION"),
            Needed,
            (m::DEREGISTER_DECISION_HELP, m::DEREGISTER_DECISION_LABEL),
        ),
        CORRECTS,
    ],
};
