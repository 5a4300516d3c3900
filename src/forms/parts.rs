//! The input fields and labels that several [kinds](super::kinds) of events share.

use dancu_ui::language::Text;

use super::kind::Rule::{Free, Needed, Without};
use super::kind::{Part, hinted, part};
use super::values::{self, DATE, DOCUMENT, FLAG, PERSON, ROLE, text};
use crate::m;

pub(super) const REASON: Part = hinted(
    "reason",
    "grounds.reason",
    text("REASON"),
    Needed,
    (m::PART_REASON_HELP, m::PART_REASON_LABEL, m::PART_REASON_HINT),
);
pub(super) const DECISION: Part = hinted(
    "decision",
    "grounds.legal_basis",
    text("DECISION"),
    Needed,
    (m::PART_DECISION_HELP, m::PART_DECISION_LABEL, m::PART_DECISION_HINT),
);
pub(super) const NEW_ROLE: Part =
    part("role", "household.role", ROLE, Without("stays-out"), (m::PART_ROLE_HELP, m::PART_ROLE_LABEL));
pub(super) const STAYS_OUT: Part =
    part("stays-out", "household.stays_out", FLAG, Free, (m::PART_STAYS_OUT_HELP, m::PART_STAYS_OUT_LABEL));
pub(super) const NEW_ID: Part = hinted(
    "place",
    "new_personal_id",
    values::NEW_ID,
    Free,
    (m::PART_PLACE_HELP, m::PART_PLACE_LABEL, m::PART_PLACE_HINT),
);

pub(super) const ID: Part = part("id", "person", PERSON, Needed, (m::PART_PERSON_HELP, m::PART_PERSON_LABEL));
pub(super) const ON: Part = part("on", "on", DATE, Needed, (m::PART_ON_HELP, m::PART_ON_LABEL));
pub(super) const SOURCE: Part =
    part("document", "source", DOCUMENT, Free, (m::PART_DOCUMENT_HELP, m::PART_DOCUMENT_LABEL));
pub(super) const CHILD: (Text, Text) = (m::PART_CHILD_HELP, m::PART_CHILD_LABEL);
pub(super) const MOTHER: (Text, Text) = (m::PART_MOTHER_HELP, m::PART_MOTHER_LABEL);
pub(super) const FATHER: (Text, Text) = (m::PART_FATHER_HELP, m::PART_FATHER_LABEL);
pub(super) const MAN: (Text, Text) = (m::ANNUL_MARRIAGE_ONE_HELP, m::ANNUL_MARRIAGE_ONE_LABEL);
pub(super) const WOMAN: (Text, Text) = (m::ANNUL_MARRIAGE_OTHER_HELP, m::ANNUL_MARRIAGE_OTHER_LABEL);
pub(super) const CORRECTS: Part = hinted(
    "fact",
    "corrects",
    values::ORDINAL,
    Free,
    (m::PART_FACT_HELP, m::PART_FACT_LABEL, m::PART_FACT_HINT),
);

/// The source document, with the help, label and hint of one kind of event.
pub(super) const fn document(texts: (Text, Text, Text)) -> Part {
    hinted("document", "source", DOCUMENT, Free, texts)
}
