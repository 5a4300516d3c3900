//! Counts births, deaths, marriages and moves by the month in which they happened.
//!
//! An event can be registered, corrected or annulled long after its month. [`Events`] therefore holds what the changes of one
//! *month of recording* add to, or subtract from, the counts of that month and earlier ones. It never changes once that month is
//! over, so it can be cached. The counts of a month, as of some later time, are the sum over the months of recording until then.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

use dancu_proto::registry::{PersonField, PopulationEvent, StatisticsCount};
use dancu_proto::store::PersonRow;

use super::ledger::{Ledger, Step, steps};
use super::table::{Cell, Figures, Grouping, Table};
use super::{Month, facts};
use crate::feed::PersonChange;

/// The fields of a record whose changes are counted.
pub const EVENT_FIELDS: [PersonField; 5] = [
    PersonField::PermanentResidence,
    PersonField::Gender,
    PersonField::BirthDate,
    PersonField::PhysicalStatus,
    PersonField::Relations,
];

/// The counts of a month are final this many months later. This bounds the size of [`Events`], and how many of them a table needs.
pub const REVISED_FOR_MONTHS: u32 = 120;

/// The net effect of one month's changes on each cell.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Events(BTreeMap<Cell, i64>);

impl Events {
    /// Whether a change may revise or repeat an earlier event, and must therefore be added with [`Events::add_after`].
    pub fn needs_history(change: &PersonChange) -> bool {
        let Some(before) = &change.before else { return false };
        let mut steps = steps(before.person.as_ref(), &change.after).into_iter();
        steps.any(|(event, step)| event == PopulationEvent::Marriage || !matches!(step, Step::Record(_)))
    }

    /// Adds a change that needs no history.
    pub fn add(&mut self, change: &PersonChange) {
        self.add_after(&[], change);
    }

    /// Adds a change. `history` has the versions that are older than `change.before`, newest first.
    pub fn add_after(&mut self, history: &[PersonRow], change: &PersonChange) {
        let (mut ledger, mut before) = (Ledger::default(), None);
        for row in history.iter().rev().chain(&change.before) {
            ledger.apply(before, row);
            before = row.person.as_ref();
        }
        let recorded = Month::of_change(change.after.written_at_ms);
        for (cell, people) in
            ledger.apply(before, &change.after).into_iter().chain(facts::differences(change))
        {
            if cell.month.is_some_and(|month| recorded.since(month) <= REVISED_FOR_MONTHS) {
                *self.0.entry(cell).or_default() += people;
            }
        }
    }
}

/// Builds the table for the events that happened in a period. `recorded` has the months of recording in order, starting with the
/// first month of the period. Moves within one province of the requested edition are not counted.
pub fn table_for(
    period: &RangeInclusive<Month>,
    recorded: &[(Month, Arc<Events>)],
    by: &Grouping,
    figures: &Figures,
) -> Vec<StatisticsCount> {
    let is_included = |cell: &Cell| {
        cell.month.is_some_and(|month| period.contains(&month))
            && figures.include(&[cell.province, cell.from])
            && (cell.event != PopulationEvent::Move || cell.from.is_apart(cell.province, by.edition()))
    };
    // The true count of each cell, and the count to report.
    let mut cells: BTreeMap<Cell, (i64, u64)> = BTreeMap::new();
    for (cell, change) in
        recorded.iter().flat_map(|(_, events)| &events.0).filter(|(cell, _)| is_included(cell))
    {
        let (people, reported) = cells.entry(*cell).or_default();
        *people += change;
        *reported = figures.revised(*reported, u64::try_from(*people).unwrap_or_default());
    }
    let mut table = Table::new(by);
    cells.into_iter().for_each(|(cell, (_, reported))| table.add(cell, reported));
    table.counts()
}

/// Builds the table for the events that both happened and were recorded in these consecutive months.
#[deprecated(note = "use `table_for`, which also counts later registrations")]
pub fn table_of(months: &[(Month, Arc<Events>)], by: &Grouping, figures: &Figures) -> Vec<StatisticsCount> {
    let (Some((first, _)), Some((last, _))) = (months.first(), months.last()) else { return Vec::new() };
    table_for(&(*first..=*last), months, by, figures)
}
