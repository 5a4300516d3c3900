//! Counts the births, deaths, marriages and moves in a month by examining how records changed during that month.
//!
//! The registry stores versions of records, not events, so an event is recognized by the difference between two versions. See
//! `PopulationEvent` in `proto/dancu/registry/v1/statistics.proto`.

use std::collections::BTreeMap;
use std::sync::Arc;

use dancu_proto::registry::{Gender, Person, PersonField, PopulationEvent, RelationKind, StatisticsCount};

use super::Month;
use super::population::{is_in_use, known};
use super::table::{Cell, Figures, Grouping, Table};
use crate::feed::PersonChange;
use crate::units::Territory;

/// The fields of a record whose changes are counted.
pub const EVENT_FIELDS: [PersonField; 5] = [
    PersonField::PermanentResidence,
    PersonField::Gender,
    PersonField::BirthDate,
    PersonField::PhysicalStatus,
    PersonField::Relations,
];

/// A new record counts as a birth only if it is added within this many months of the birth date.
const NEWBORN_MONTHS: u32 = 12;

/// The events in the changes of a month.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Events(BTreeMap<Cell, u64>);

impl Events {
    /// Adds the events of a change.
    pub fn add(&mut self, change: &PersonChange) {
        let Some(after) = change.after.person.as_ref().filter(|person| is_in_use(person)) else { return };
        let home = Territory::of(after.permanent_residence.as_ref());
        let cell = |event| Cell { event, province: home, gender: known(after.gender()), ..Cell::default() };
        let Some(before) = change.before.as_ref().and_then(|row| row.person.as_ref()) else {
            let born = after.birth_date.as_ref().map(Month::of).unwrap_or_default();
            if Month::of_instant(change.after.written_at_ms).since(born) <= NEWBORN_MONTHS {
                self.increment(cell(PopulationEvent::Birth));
            }
            return;
        };
        if !is_in_use(before) {
            return;
        }
        if after.is_dead() && !before.is_dead() {
            self.increment(cell(PopulationEvent::Death));
        }
        if has_spouse(after) && !has_spouse(before) {
            self.increment(cell(PopulationEvent::Marriage));
        }
        let from = Territory::of(before.permanent_residence.as_ref());
        if from != home && from != Territory::NONE && home != Territory::NONE {
            let gender = Gender::Unspecified;
            self.increment(Cell { from, gender, ..cell(PopulationEvent::Move) });
        }
    }

    fn increment(&mut self, cell: Cell) {
        *self.0.entry(cell).or_default() += 1;
    }
}

/// Builds the table for several months. Moves within one province of the requested edition are not counted.
pub fn table_of(months: &[(Month, Arc<Events>)], by: &Grouping, figures: &Figures) -> Vec<StatisticsCount> {
    let mut table = Table::new(by);
    for (month, events) in months {
        for (cell, people) in &events.0 {
            let is_move = cell.event == PopulationEvent::Move;
            if !figures.include(&[cell.province, cell.from])
                || (is_move && !cell.from.is_apart(cell.province, by.edition()))
            {
                continue;
            }
            table.add(Cell { month: Some(*month), ..*cell }, figures.of_cell(*people));
        }
    }
    table.counts()
}

fn has_spouse(person: &Person) -> bool {
    person.relations.iter().any(|relation| relation.kind() == RelationKind::Spouse)
}
