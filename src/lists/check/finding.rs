//! The result of comparing one row with the registry: an overall outcome, and a verdict for each compared cell.

use std::collections::BTreeMap;

use dancu_messages::api;
use dancu_proto::registry::{Attribute, SubjectResult, Verdict};
use dancu_ui::language::{Message, Text};
use serde::{Deserialize, Serialize};

use crate::messages::FlatMessage;

/// The overall result for a row. The variants are ordered by urgency, most urgent first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Outcome {
    /// No record matches.
    NotFound,
    /// The token is malformed, belongs to another agency, or is no longer valid.
    UnknownToken,
    /// The number belongs to a person with another name and another birth date.
    OtherPerson,
    /// Several records match.
    Ambiguous,
    /// The person is dead or missing, and the list does not say so.
    DeadOrMissing,
    /// The number was canceled.
    CancelledNumber,
    /// A value differs.
    Differs,
    /// The row cannot be read as a person.
    Unreadable,
    /// The registry refused to verify the row, for example because the guess budget is exhausted.
    Refused,
    /// No value could be compared.
    NotCompared,
    /// All compared values are the same.
    Same,
}

impl Outcome {
    /// True if a clerk must check the row.
    pub fn needs_attention(self) -> bool {
        self < Self::NotCompared
    }

    /// The outcome's name in text and JSON output.
    pub fn word(self) -> &'static str {
        match self {
            Self::NotFound => "not_found",
            Self::UnknownToken => "unknown_token",
            Self::OtherPerson => "other_person",
            Self::Ambiguous => "ambiguous",
            Self::DeadOrMissing => "dead_or_missing",
            Self::CancelledNumber => "cancelled_number",
            Self::Differs => "differs",
            Self::Unreadable => "unreadable",
            Self::Refused => "refused",
            Self::NotCompared => "not_compared",
            Self::Same => "same",
        }
    }

    /// The outcome in words.
    pub fn label(self) -> Text {
        match self {
            Self::NotFound => api::WORD_NOT_FOUND,
            Self::UnknownToken => api::WORD_UNKNOWN_TOKEN,
            Self::OtherPerson => api::WORD_OTHER_PERSON,
            Self::Ambiguous => api::WORD_AMBIGUOUS,
            Self::DeadOrMissing => api::WORD_DEAD_OR_MISSING,
            Self::CancelledNumber => api::WORD_CANCELLED_NUMBER,
            Self::Differs => api::WORD_DIFFERS,
            Self::Unreadable => api::WORD_UNREADABLE,
            Self::Refused => api::WORD_REFUSED,
            Self::NotCompared => api::WORD_NOT_COMPARED,
            Self::Same => api::WORD_SAME,
        }
    }
}

/// The verdict on a cell, ordered from best to worst. If a cell has several values, the worst verdict counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Cell {
    /// The registry has the same value.
    Same,
    /// The registry has no value, or one that is not conclusive.
    NotKnown,
    /// The agency is not authorized to verify this attribute.
    NotLicensed,
    /// The registry has a different value.
    Other,
}

impl Cell {
    /// All verdicts, in display order.
    pub const ALL: [Self; 4] = [Self::Same, Self::Other, Self::NotKnown, Self::NotLicensed];

    /// The verdict's name in text and JSON output.
    pub fn word(self) -> &'static str {
        match self {
            Self::Same => "same",
            Self::NotKnown => "not_known",
            Self::NotLicensed => "not_licensed",
            Self::Other => "different",
        }
    }

    /// The verdict in words.
    pub fn label(self) -> Text {
        match self {
            Self::Same => api::WORD_SAME,
            Self::NotKnown => api::WORD_NOT_KNOWN,
            Self::NotLicensed => api::WORD_NOT_LICENSED,
            Self::Other => api::WORD_DIFFERENT,
        }
    }

    fn of(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Match => Self::Same,
            // A malformed value cannot match any record.
            Verdict::NoMatch | Verdict::InvalidInput => Self::Other,
            Verdict::NotPermitted => Self::NotLicensed,
            Verdict::NotAvailable | Verdict::Unsupported | Verdict::Unspecified => Self::NotKnown,
        }
    }
}

/// The result for one row. It contains no values from the list. From the registry it contains only the agency's token and the
/// number that replaced a canceled one.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Finding {
    /// The first line of the row.
    pub line: u64,
    /// The most urgent outcome that applies.
    pub outcome: Outcome,
    /// An explanation in English or, for a canceled number, its replacement.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub note: String,
    /// The id and the arguments of the note, if it is a message. Journals of earlier versions do not have them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    localizable: Option<FlatMessage>,
    /// The person's token, if the agency has tokens.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub token: String,
    /// The verdicts, by attribute.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub cells: BTreeMap<i32, Cell>,
}

impl Finding {
    /// A row without verdicts.
    pub fn without_verdicts(line: u64, outcome: Outcome, note: Option<Message>) -> Self {
        let localizable = note.as_ref().and_then(FlatMessage::new);
        let note = note.as_ref().map(Message::english).unwrap_or_default();
        Self { line, outcome, note, localizable, token: String::new(), cells: BTreeMap::new() }
    }

    /// The note as a message, to be shown in the reader's language.
    pub fn note_message(&self) -> Message {
        match &self.localizable {
            Some(flat) => flat.message().unwrap_or_else(|| Message::verbatim(&self.note)),
            None => Message::recognize(&self.note),
        }
    }

    /// Builds a finding from the verdicts on a person. `confirmed` is the attribute that was used as the key, and `says_status`
    /// is whether the list states if the person is alive.
    pub fn of(line: u64, result: &SubjectResult, confirmed: Attribute, says_status: bool) -> Self {
        let how = result.resolution.clone().unwrap_or_default();
        let mut cells = BTreeMap::new();
        if confirmed != Attribute::Unspecified {
            cells.insert(confirmed.into(), if how.cancelled { Cell::Other } else { Cell::Same });
        }
        for verdict in &result.verdicts {
            let cell = Cell::of(verdict.verdict());
            cells
                .entry(verdict.attribute)
                .and_modify(|worst: &mut Cell| *worst = cell.max(*worst))
                .or_insert(cell);
        }
        let status = Attribute::PhysicalStatus.into();
        let is_gone = !says_status && cells.remove(&status) == Some(Cell::Other);
        let is_other = |attribute: Attribute| cells.get(&attribute.into()) == Some(&Cell::Other);
        let compared = |(attribute, cell): (&i32, &Cell)| {
            *attribute != i32::from(confirmed) && matches!(cell, Cell::Same | Cell::Other)
        };
        let outcome = if is_other(Attribute::FullName) && is_other(Attribute::BirthDate) {
            Outcome::OtherPerson
        } else if is_gone {
            Outcome::DeadOrMissing
        } else if how.cancelled {
            Outcome::CancelledNumber
        } else if cells.values().any(|cell| *cell == Cell::Other) {
            Outcome::Differs
        } else if cells.iter().any(compared) {
            Outcome::Same
        } else {
            Outcome::NotCompared
        };
        Self { line, outcome, note: how.superseded_by, localizable: None, token: how.token, cells }
    }
}
