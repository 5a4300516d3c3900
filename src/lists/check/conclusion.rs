//! Completes the finding of a row with what the list itself shows: unreadable cells, addresses that were recognized only in part,
//! and repeated rows. Also selects the cells that the copy colors.

use dancu_domain::units::addresses;
use dancu_proto::registry::Attribute;

use super::case::Case;
use super::claims::{is_always_compared, name, value_of};
use super::finding::{Cell, Finding, Outcome};
use super::reason::Reason;
use super::repeats::Kind;
use crate::import::{CellNote, NoteKind, Reader};
use crate::m;
use crate::messages::with_field;

/// The values without whose comparison a row that states them is not `same`.
const ESSENTIAL: [Attribute; 4] = [
    Attribute::PersonalId,
    Attribute::OldIdNumber,
    Attribute::PermanentResidence,
    Attribute::CurrentResidence,
];

impl Case<'_> {
    /// The final result for the person. `is_repeated` says whether earlier rows have all people of the row.
    pub fn conclude(mut self, reader: &Reader, is_repeated: bool) -> Finding {
        let mut suspects = self.suspect_values();
        if let Some(key) = self.holder.as_ref().map(|holder| holder.value) {
            for value in std::mem::take(&mut self.invalid) {
                self.finding.worsen(Outcome::Unreadable);
                self.finding.explain(
                    Reason::UnreadableCell,
                    m::NoteAbout { values: name(value), text: m::NOTE_INVALID },
                );
                suspects.push(value);
            }
            self.account_for_verdicts(key);
        }
        let is_by_absence =
            self.finding.outcome == Outcome::NotFound || self.finding.has(Reason::FoundByName);
        if self.access.is_provincial && is_by_absence {
            self.finding.add(Reason::OnlyOwnProvinces);
        }
        self.account_for_cells();
        for repeat in &self.repeats {
            match repeat.kind {
                // Siblings have the same parents.
                Kind::SamePerson if !is_repeated && self.reading.index > 0 => {}
                Kind::SamePerson => {
                    self.finding.worsen(if is_repeated { Outcome::Repeated } else { Outcome::Same });
                    self.finding.explain(Reason::Repeated, repeat.note(reader));
                }
                Kind::FurtherVersion => self.finding.explain(Reason::Repeated, repeat.note(reader)),
                Kind::Shared { number: digest, .. } => {
                    self.finding.explain(Reason::SharedNumber, repeat.note(reader));
                    let number = self.numbers.iter().find(|number| number.digest() == digest);
                    // The row of the number's real holder is right.
                    if let Some(number) = number.filter(|number| !self.is_confirmed(number.value)) {
                        self.finding.worsen(Outcome::SharedNumber);
                        suspects.push(number.value);
                    }
                }
            }
        }
        let mut finding = self.finding;
        suspects
            .extend(finding.cells.iter().filter(|(_, cell)| **cell == Cell::Other).map(|(value, _)| *value));
        if !suspects.is_empty() {
            let is_suspect = |target: &str| value_of(target).is_some_and(|value| suspects.contains(&value));
            let sources = self.reading.sources.iter().filter(|(target, _)| is_suspect(target));
            finding.marked.extend(sources.map(|(_, position)| *position));
        }
        finding.marked.sort_unstable();
        finding.marked.dedup();
        finding
    }

    /// Whether a number of the row belongs to its person.
    fn is_confirmed(&self, value: i32) -> bool {
        self.holder
            .as_ref()
            .is_some_and(|holder| holder.value == Some(value) || self.finding.cell(value) == Some(Cell::Same))
    }

    /// The values that may be wrong although no verdict says so.
    fn suspect_values(&self) -> Vec<i32> {
        match self.finding.outcome {
            _ if self.finding.has(Reason::NamesakeOfOtherGender) => vec![Attribute::Gender.into()],
            _ if self.finding.has(Reason::NamesakeWithOtherBirthDate) => vec![Attribute::BirthDate.into()],
            Outcome::NotFound => self.numbers.iter().map(|number| number.value).collect(),
            Outcome::UnknownToken => vec![0],
            _ if self.finding.has(Reason::NameOrNumber) => {
                self.holder.iter().filter_map(|holder| holder.value).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Says what the verdicts leave open. `key` is the value that led to the record.
    fn account_for_verdicts(&mut self, key: Option<i32>) {
        let finding = &mut self.finding;
        let unknown = finding.cells.iter().filter(|(_, cell)| **cell == Cell::NotKnown);
        let unknown: Vec<&str> = unknown.map(|(value, _)| name(*value)).collect();
        if !unknown.is_empty() {
            finding.explain(
                Reason::NotKnown,
                m::NoteAbout { values: unknown.join(", "), text: Reason::NotKnown.label() },
            );
        }
        let is_compared =
            |(value, cell): (&i32, &Cell)| Some(*value) != key && matches!(cell, Cell::Same | Cell::Other);
        // A column such as "CCCD mẹ" states only that a living person has the number.
        let is_named = !self.reading.is_unnamed;
        if finding.outcome == Outcome::Same && is_named && !finding.cells.iter().any(is_compared) {
            finding.worsen(Outcome::NotCompared);
            finding.add_note(m::NOTE_NOTHING_COMPARED);
        }
        // A token is the agency's own record of who the person is. A birth year proves nothing, because the id encodes it.
        let is_same = |attribute: Attribute| finding.cell(attribute) == Some(Cell::Same);
        let has_birthday = self.reading.person.birth_date.is_some_and(|date| date.day != 0)
            && !finding.has(Reason::OnlyPartOfDate);
        let is_confirmed =
            key == Some(0) || is_same(Attribute::FullName) || (has_birthday && is_same(Attribute::BirthDate));
        if finding.outcome == Outcome::Same && !is_confirmed {
            finding.worsen(if is_named { Outcome::PartlyCompared } else { Outcome::Same });
            finding.add(Reason::OnlyNumber);
        }
        let is_open = |attribute: &Attribute| finding.cell(*attribute) == Some(Cell::NotKnown);
        if finding.has(Reason::StandingUnknown) || ESSENTIAL.iter().any(is_open) {
            finding.worsen(Outcome::PartlyCompared);
        }
        for (field, _) in addresses(&self.reading.person) {
            // An address without a unit makes no claim.
            if let Some(value) =
                value_of(field).filter(|value| finding.cell(*value).is_none() && self.access.permits(*value))
            {
                finding.judge(value, Cell::NotKnown);
                finding.worsen(Outcome::PartlyCompared);
                finding.explain(
                    Reason::UnreadableCell,
                    m::NoteAbout { values: name(value), text: m::NOTE_NO_UNIT },
                );
            }
        }
    }

    /// Reports the cells that were not read, or not as written. Only those that would be compared affect the outcome.
    fn account_for_cells(&mut self) {
        let finding = &mut self.finding;
        let compared = |cell: &CellNote| {
            value_of(&cell.target).filter(|value| is_always_compared(*value) && self.access.permits(*value))
        };
        let note = |cell: &CellNote| with_field(&cell.column, cell.message.clone());
        for cell in &self.reading.bad_cells {
            finding.explain(Reason::UnreadableCell, note(cell));
            finding.marked.extend(cell.position);
            // Neither a lookup nor the standing needs the permission to compare.
            if compared(cell).is_some() || ["personal_id", "physical_status"].contains(&cell.target.as_str())
            {
                finding.worsen(Outcome::Unreadable);
            }
        }
        for cell in &self.reading.remarks {
            match (cell.kind, compared(cell)) {
                (NoteKind::ProvinceOnly, Some(value)) if finding.cell(value) == Some(Cell::Same) => {
                    finding.judge(value, Cell::NotKnown);
                    finding.worsen(Outcome::PartlyCompared);
                    finding.explain(
                        Reason::OnlyProvince,
                        with_field(&cell.column, Reason::OnlyProvince.label().into()),
                    );
                    finding.marked.extend(cell.position);
                }
                (NoteKind::ProvinceOnly, _) => {}
                _ => finding.explain(Reason::Remark, note(cell)),
            }
        }
    }
}
