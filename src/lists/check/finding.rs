//! What the register says of a row.

use std::collections::BTreeMap;

use dancu_proto::registry::{Attribute, SubjectResult, Verdict};
use serde::{Deserialize, Serialize};

/// What the register says of a row, the most urgent first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Outcome {
    /// No record fits.
    NotFound,
    /// The token is malformed, another agency's, or void.
    UnknownToken,
    /// The number belongs to a person with another name and another birth date.
    OtherPerson,
    /// Several records fit.
    Ambiguous,
    /// The person is dead or missing, and the list does not say so.
    DeadOrMissing,
    /// The number was cancelled.
    CancelledNumber,
    /// A value differs.
    Differs,
    /// The row cannot be read as a person.
    Unreadable,
    /// The register gives no answer, for example after too many wrong claims.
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

    /// Its words in text and JSON.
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
}

/// The verdict on a cell, the best first: of several values in one cell the worst counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Cell {
    /// The register has the same value.
    Same,
    /// It has none, or one that leaves the answer open.
    NotKnown,
    /// The agency has no licence for this attribute.
    NotLicensed,
    /// It has another value.
    Other,
}

impl Cell {
    /// All of them, in order.
    pub const ALL: [Self; 4] = [Self::Same, Self::Other, Self::NotKnown, Self::NotLicensed];

    /// Its words in text and JSON.
    pub fn word(self) -> &'static str {
        match self {
            Self::Same => "same",
            Self::NotKnown => "not_known",
            Self::NotLicensed => "not_licensed",
            Self::Other => "different",
        }
    }

    fn of(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Match => Self::Same,
            // A malformed value is in no record.
            Verdict::NoMatch | Verdict::InvalidInput => Self::Other,
            Verdict::NotPermitted => Self::NotLicensed,
            Verdict::NotAvailable | Verdict::Unsupported | Verdict::Unspecified => Self::NotKnown,
        }
    }
}

/// The finding of a row. It has no value of the list, and of the register only the number that replaced a cancelled one, and the
/// agency's token.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Finding {
    /// The first line of the row.
    pub line: u64,
    /// What is most urgent about it.
    pub outcome: Outcome,
    /// An explanation in words; the new number for a cancelled one.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub note: String,
    /// The person's token, if the agency has tokens.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub token: String,
    /// The verdicts, by attribute.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub cells: BTreeMap<i32, Cell>,
}

impl Finding {
    /// A row without verdicts.
    pub fn without_verdicts(line: u64, outcome: Outcome, note: impl Into<String>) -> Self {
        Self { line, outcome, note: note.into(), token: String::new(), cells: BTreeMap::new() }
    }

    /// The finding from the verdicts on a person. `confirmed` is the attribute that the key was, and `says_status` whether the list
    /// says that the person is alive or not.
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
        Self { line, outcome, note: how.superseded_by, token: how.token, cells }
    }
}
