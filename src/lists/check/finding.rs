//! The result of comparing one row with the registry: an overall outcome, and a verdict for each compared cell.

use std::collections::BTreeMap;

use dancu_proto::registry::{Attribute, SubjectResult, Verdict};
use serde::{Deserialize, Serialize};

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
    /// A readable explanation or, for a canceled number, its replacement.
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
        Self { line, outcome, note: how.superseded_by, token: how.token, cells }
    }
}
