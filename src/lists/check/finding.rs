//! The result of comparing one row with the registry: an overall outcome, its reasons, and a verdict for each compared cell.

use std::collections::BTreeMap;

use dancu_messages::api;
use dancu_proto::registry::{Attribute, PhysicalStatusKind, Standing, Verdict};
use dancu_ui::language::{Message, Text};
use serde::{Deserialize, Serialize};

use super::reason::Reason;
use crate::m;
use crate::messages::{FlatMessage, located};

/// The overall result for a row. The variants are ordered by urgency, most urgent first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum Outcome {
    /// No record matches.
    NotFound,
    /// The token is malformed, belongs to another agency, or is no longer valid.
    UnknownToken,
    /// The number belongs to another person.
    OtherPerson,
    /// Several records match, or too little confirms the only one.
    Ambiguous,
    /// The person is dead or missing, and the list does not say so.
    DeadOrMissing,
    /// The person's record has been deactivated.
    Inactive,
    /// The number was canceled.
    CancelledNumber,
    /// A value differs.
    Differs,
    /// Another person in the list has the same number, and it was not confirmed for this row.
    SharedNumber,
    /// The row, or a cell that would be compared, cannot be read.
    Unreadable,
    /// The registry refused to verify the row, for example because the guess budget is exhausted.
    Refused,
    /// No value could be compared.
    NotCompared,
    /// An earlier row is about the same person.
    Repeated,
    /// Nothing differs, but an address, or the person's identity or standing, could not be established.
    PartlyCompared,
    /// All compared values are the same.
    Same,
}

impl Outcome {
    /// True if a clerk must check the row.
    pub fn needs_attention(self) -> bool {
        self != Self::Same
    }

    /// The outcome's name in text and JSON output.
    pub fn word(self) -> &'static str {
        match self {
            Self::NotFound => "not_found",
            Self::UnknownToken => "unknown_token",
            Self::OtherPerson => "other_person",
            Self::Ambiguous => "ambiguous",
            Self::DeadOrMissing => "dead_or_missing",
            Self::Inactive => "inactive",
            Self::CancelledNumber => "cancelled_number",
            Self::Differs => "differs",
            Self::Unreadable => "unreadable",
            Self::Refused => "refused",
            Self::NotCompared => "not_compared",
            Self::SharedNumber => "shared_number",
            Self::Repeated => "repeated",
            Self::PartlyCompared => "partly_compared",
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
            Self::Inactive => api::WORD_INACTIVE,
            Self::CancelledNumber => api::WORD_CANCELLED_NUMBER,
            Self::Differs => api::WORD_DIFFERS,
            Self::Unreadable => api::WORD_UNREADABLE,
            Self::Refused => api::WORD_REFUSED,
            Self::NotCompared => api::WORD_NOT_COMPARED,
            Self::SharedNumber => api::WORD_SHARED_NUMBER,
            Self::Repeated => api::WORD_REPEATED,
            Self::PartlyCompared => api::WORD_PARTLY_COMPARED,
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

    /// The verdict on a cell with one value.
    pub(super) fn of(verdict: Verdict) -> Self {
        match verdict {
            Verdict::Match => Self::Same,
            Verdict::NoMatch => Self::Other,
            Verdict::NotPermitted => Self::NotLicensed,
            Verdict::NotAvailable | Verdict::Unsupported | Verdict::InvalidInput | Verdict::Unspecified => {
                Self::NotKnown
            }
        }
    }
}

/// The result for one row, or for one of its people. It contains no values from the list. From the registry it contains only the
/// person's standing, the agency's token and the number that replaced a canceled one.
///
/// If a row has several people, its outcome, note, reasons and marked cells cover all of them, and its other fields are those of the
/// first person.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Finding {
    /// The first line of the row.
    pub line: u64,
    /// The most urgent outcome that applies.
    pub outcome: Outcome,
    /// All explanations in English. For a canceled number, they begin with its replacement.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub note: String,
    /// The id and the arguments of the note, if it is a message.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    localizable: Option<FlatMessage>,
    /// The reasons that the note explains.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub reasons: Vec<Reason>,
    /// The person's standing, as the number of a [`Standing`].
    #[serde(default)]
    pub(super) standing: i32,
    /// The person's token, if the agency has tokens and the row matches.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub token: String,
    /// The verdicts, by attribute or type of document; see [`super::name`].
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub cells: BTreeMap<i32, Cell>,
    /// The positions of the row's cells that the clerk must look at.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub marked: Vec<usize>,
    /// The finding for each person, by the person's index, if the table has several people in a row.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub people: BTreeMap<usize, Finding>,
}

impl Finding {
    /// A row without verdicts.
    pub fn without_verdicts(line: u64, outcome: Outcome, note: Option<Message>) -> Self {
        let mut finding = Self {
            line,
            outcome,
            note: String::new(),
            localizable: None,
            reasons: Vec::new(),
            standing: 0,
            token: String::new(),
            cells: BTreeMap::new(),
            marked: Vec::new(),
            people: BTreeMap::new(),
        };
        if let Some(note) = note {
            finding.add_note(note);
        }
        finding
    }

    /// Combines the findings for the people of a row. `label` gives the header by which a note refers to a person.
    pub(super) fn of_people<'l>(
        line: u64,
        people: BTreeMap<usize, Self>,
        label: impl Fn(usize) -> &'l str,
    ) -> Self {
        let mut row = Self::without_verdicts(line, Outcome::Same, None);
        if let Some(first) = people.get(&0) {
            (row.standing, row.token, row.cells) = (first.standing, first.token.clone(), first.cells.clone());
        }
        for (index, person) in &people {
            row.worsen(person.outcome);
            row.marked.extend(&person.marked);
            row.reasons.extend(person.reasons.iter().filter(|reason| !row.has(**reason)).collect::<Vec<_>>());
            if !person.note.is_empty() {
                row.add_note(located(label(*index), person.note_message()));
            } else if person.outcome.needs_attention() {
                row.add_note(located(label(*index), person.outcome.label()));
            }
        }
        Self { people, ..row }
    }

    /// The finding for each person of the row, with the person's index.
    pub fn each(&self) -> impl Iterator<Item = (usize, &Self)> {
        let only = self.people.is_empty().then_some((0, self));
        only.into_iter().chain(self.people.iter().map(|(index, person)| (*index, person)))
    }

    /// The note as a message, to be shown in the reader's language.
    pub fn note_message(&self) -> Message {
        match &self.localizable {
            Some(flat) => flat.message().unwrap_or_else(|| Message::verbatim(&self.note)),
            None if self.note.is_empty() => Message::verbatim(""),
            None => Message::recognize(&self.note),
        }
    }

    /// The person's standing, if the registry disclosed it.
    pub fn standing(&self) -> Standing {
        Standing::try_from(self.standing).unwrap_or_default()
    }

    /// Appends an explanation to the note.
    pub(super) fn add_note(&mut self, note: impl Into<Message>) {
        let mut note: Message = note.into();
        if !self.note.is_empty() {
            note = m::NoteBoth { first: self.note_message(), second: note }.into();
        }
        (self.note, self.localizable) = (note.english(), FlatMessage::new(&note));
    }

    /// Adds a reason with its usual explanation.
    pub(super) fn add(&mut self, reason: Reason) {
        if !self.has(reason) {
            self.explain(reason, reason.label());
        }
    }

    /// Adds a reason with a specific explanation.
    pub(super) fn explain(&mut self, reason: Reason, note: impl Into<Message>) {
        if !self.has(reason) {
            self.reasons.push(reason);
        }
        self.add_note(note);
    }

    /// Whether the finding has a reason.
    pub(super) fn has(&self, reason: Reason) -> bool {
        self.reasons.contains(&reason)
    }

    /// Replaces the outcome if the new one is more urgent.
    pub(super) fn worsen(&mut self, outcome: Outcome) {
        self.outcome = self.outcome.min(outcome);
    }

    /// Adds a verdict. If the cell has one already, the worse one counts.
    pub(super) fn judge(&mut self, value: impl Into<i32>, cell: Cell) {
        self.cells.entry(value.into()).and_modify(|worst| *worst = cell.max(*worst)).or_insert(cell);
    }

    /// The verdict on a cell.
    pub(super) fn cell(&self, value: impl Into<i32>) -> Option<Cell> {
        self.cells.get(&value.into()).copied()
    }

    /// Whether the holder of one of the row's numbers has another name or birth date, apart from diacritics. `None` if neither was
    /// compared.
    pub(super) fn mismatch(&self) -> Option<bool> {
        if self.outcome == Outcome::OtherPerson || self.has(Reason::OthersDocument) {
            return Some(true);
        }
        let [name, born] = [Attribute::FullName, Attribute::BirthDate].map(|attribute| self.cell(attribute));
        let is_compared = [name, born].iter().any(|cell| matches!(cell, Some(Cell::Same | Cell::Other)));
        let has_other_name = name == Some(Cell::Other) && !self.has(Reason::OnlyDiacritics);
        (is_compared && !self.has(Reason::FoundByName)).then_some(has_other_name || born == Some(Cell::Other))
    }

    /// Compares the physical status that a list states with the standing, which needs no permission, and updates the cell. Returns
    /// whether the person is as alive or dead as the list assumes; `None` if the registry did not say.
    pub(super) fn compare_status(&mut self, stated: PhysicalStatusKind) -> Option<bool> {
        use PhysicalStatusKind::{Alive, Deceased, Missing, Unspecified};
        let attribute = Attribute::PhysicalStatus.into();
        let claimed = self.cells.remove(&attribute);
        let expected = if stated == Unspecified { Alive } else { stated };
        let compare = |actual| Some(if actual == expected { Cell::Same } else { Cell::Other });
        let cell = match self.standing() {
            Standing::Alive => compare(Alive),
            Standing::Deceased => compare(Deceased),
            Standing::Missing => compare(Missing),
            Standing::Inactive | Standing::Unspecified => claimed,
        };
        if stated != Unspecified {
            self.cells.extend(cell.map(|cell| (attribute, cell)));
        }
        if expected == Alive && cell == Some(Cell::Other) {
            self.worsen(Outcome::DeadOrMissing);
        } else if expected == Deceased && self.standing() == Standing::Alive {
            self.add_note(m::NOTE_ALIVE);
        }
        cell.filter(|cell| matches!(cell, Cell::Same | Cell::Other)).map(|cell| cell == Cell::Same)
    }
}
