//! Derives births and deaths from the versions of a record, and the marriages and moves that have no recorded fact.
//!
//! An event is recognized by the difference between two versions ([`steps`]). A later version can correct the event's date or annul
//! it. The event must then leave the cell in which it was counted, although the person may have moved since. A [`Ledger`] finds that
//! cell by replaying the record's history.
//!
//! An event never counts in a month after the one in which it was first recorded. The counts of a month therefore depend only on
//! versions written since that month began, and are the same whether or not older history has been compacted.

use dancu_proto::registry::{
    AnnulledKind, EndCause, FactKind, FactSource, Gender, PartialDate, Person, PersonStatus, PopulationEvent,
    RelatedPerson, RelationKind,
};
use dancu_proto::store::PersonRow;

use super::Month;
use super::population::{is_in_use, known};
use super::table::Cell;
use crate::facts;
use crate::units::Territory;

/// A birth date without a month counts only if the record is added within this many months of the start of the birth year.
const NEWBORN_MONTHS: u32 = 12;

/// The date of an event, if the record has one.
type Date = Option<PartialDate>;

/// What a new version does to a person's events of one kind.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Step {
    /// Records a new event.
    Record(Date),
    /// Corrects the date of the latest event.
    Redate(Date),
    /// Annuls the latest event.
    Annul,
    /// Annuls the marriage that this revision recorded, which may have ended since.
    AnnulRevision(u64),
}

/// The steps from one version of a record to the next. `before` is `None` for a new record.
pub(super) fn steps(before: Option<&Person>, row: &PersonRow) -> Vec<(PopulationEvent, Step)> {
    let Some(after) = &row.person else { return Vec::new() };
    let step = |stated: fn(&Person) -> Option<Date>| match (before.and_then(stated), stated(after)) {
        (None, Some(date)) => Some(Step::Record(date)),
        (Some(old), Some(date)) if old != date => Some(Step::Redate(date)),
        (Some(_), None) => Some(Step::Annul),
        _ => None,
    };
    let (marriage, moved) =
        (marriage_step(before, after, row), before.and_then(|before| move_step(before, after)));
    let all = [
        (PopulationEvent::Birth, step(birth)),
        (PopulationEvent::Death, step(death)),
        (PopulationEvent::Marriage, without_recorded_facts(marriage, FactKind::Marriage, row)),
        (PopulationEvent::Move, without_recorded_facts(moved, FactKind::PermanentResidence, row)),
    ];
    all.into_iter().filter_map(|(event, step)| Some((event, step?))).collect()
}

/// Limits a step to what concerns an opening fact, in a row that stores facts of this kind. `facts.rs` counts the others.
fn without_recorded_facts(step: Option<Step>, kind: FactKind, row: &PersonRow) -> Option<Step> {
    let Some(after) = row.person.as_ref().filter(|_| row.facts.iter().any(|fact| fact.kind() == kind)) else {
        return step;
    };
    let is_now =
        |source: &Option<FactSource>| source.as_ref().is_some_and(|it| it.revision == after.record_revision);
    let Some(opening) = row.facts.iter().find(|fact| fact.kind() == kind && facts::revision(fact) == 0)
    else {
        return step.filter(|step| matches!(step, Step::AnnulRevision(_)));
    };
    let is_replaced =
        opening.ends.iter().any(|end| end.cause() == EndCause::Replaced && is_now(&end.recorded));
    let is_last = facts::last(&row.facts, kind).is_some_and(|last| row.facts[last].number == opening.number);
    match step {
        _ if is_now(&opening.annulled) || is_replaced => Some(Step::Annul),
        Some(Step::Redate(_)) if is_now(&opening.corrected) => step,
        Some(Step::AnnulRevision(_)) => step,
        // A merge takes the record out of the counts, and its annulment brings it back.
        _ if is_last
            && (is_merged(after)
                || facts::merged_at(opening) == after.record_revision
                || row.annuls.as_ref().is_some_and(|it| it.kind() == AnnulledKind::Merge)) =>
        {
            step
        }
        _ => None,
    }
}

/// A mistaken birth is corrected by deactivating the record, so only a record in use has a birth.
fn birth(person: &Person) -> Option<Date> {
    is_in_use(person).then_some(person.birth_date)
}

fn death(person: &Person) -> Option<Date> {
    (person.is_dead() && !is_merged(person)).then(|| person.physical_status.and_then(|status| status.since))
}

fn spouse(person: &Person) -> Option<&RelatedPerson> {
    let spouse = person.relations.iter().find(|relation| relation.kind() == RelationKind::Spouse);
    spouse.filter(|_| !is_merged(person))
}

/// The events of a merged record count in the surviving record.
fn is_merged(person: &Person) -> bool {
    person.person_status() == PersonStatus::Merged
}

/// Unlike a death, a marriage can leave the record without being annulled: it ends in a divorce or a death.
fn marriage_step(before: Option<&Person>, after: &Person, row: &PersonRow) -> Option<Step> {
    let annuls = row.annuls.as_ref().map(|annuls| (annuls.kind(), annuls.revision));
    let is_same = |one: &RelatedPerson, other: &RelatedPerson| {
        one.person_uid == other.person_uid && one.name == other.name
    };
    match (before.and_then(spouse), spouse(after), annuls) {
        (Some(_), None, Some((AnnulledKind::Marriage | AnnulledKind::Merge, _))) => Some(Step::Annul),
        (_, _, Some((AnnulledKind::Marriage, revision))) => Some(Step::AnnulRevision(revision)),
        (Some(_), None, _) => is_merged(after).then_some(Step::Annul),
        // Annulling a death restores a marriage that is already counted.
        (None, None, _) | (_, _, Some((AnnulledKind::Death, _))) => None,
        (Some(old), Some(new), _) if old.since == new.since => None,
        (Some(old), Some(new), _) if is_same(old, new) => Some(Step::Redate(new.since)),
        (Some(_), Some(_), Some((AnnulledKind::Merge, _))) => Some(Step::Annul),
        (_, Some(new), _) => Some(Step::Record(new.since)),
    }
}

fn move_step(before: &Person, after: &Person) -> Option<Step> {
    let since = after.permanent_residence_since;
    if !is_in_use(before) || !is_in_use(after) {
        None
    } else if before.permanent_residence != after.permanent_residence {
        Some(Step::Record(since))
    } else {
        (before.permanent_residence_since != since).then_some(Step::Redate(since))
    }
}

/// An event in a ledger.
#[derive(Clone, Copy)]
struct Entry {
    /// Where the event is counted, apart from the month. It follows the version that recorded the event.
    cell: Cell,
    date: Date,
    /// The revision and the month of that version.
    revision: u64,
    recorded: Month,
    /// True if the event came with the record, as in an import. The month of recording then says nothing about the event.
    came_with_record: bool,
}

impl Entry {
    /// The cell in which the event is counted, if any.
    fn counted(&self) -> Option<Cell> {
        let Cell { event, from, province, .. } = self.cell;
        let is_unknown_or_near = from == province || from == Territory::NONE || province == Territory::NONE;
        if event == PopulationEvent::Move && is_unknown_or_near {
            return None;
        }
        let is_newborn = |born: PartialDate| {
            event == PopulationEvent::Birth && self.recorded.since(Month::of(&born)) <= NEWBORN_MONTHS
        };
        let month = match self.date {
            Some(date) if date.month > 0 => Month::of(&date).min(self.recorded),
            date if !self.came_with_record || date.is_some_and(is_newborn) => self.recorded,
            _ => return None,
        };
        Some(Cell { month: Some(month), ..self.cell })
    }
}

/// One person's events that have not been annulled, oldest first.
#[derive(Default)]
pub(super) struct Ledger(Vec<Entry>);

impl Ledger {
    /// Applies the next version of the record. Returns the cells whose counts change, and by how much.
    pub fn apply(&mut self, before: Option<&Person>, row: &PersonRow) -> Vec<(Cell, i64)> {
        let mut changes = Vec::new();
        for (event, step) in steps(before, row) {
            let (old, new) = match step {
                Step::Record(date) => (None, self.record(event, date, before, row)),
                Step::Redate(date) => {
                    let old = self.remove(event, |_| true);
                    (old, old.map(|old| Entry { date, ..old }))
                }
                Step::Annul => (self.remove(event, |_| true), None),
                Step::AnnulRevision(revision) => (self.remove(event, |it| it.revision == revision), None),
            };
            self.0.extend(new);
            for (entry, people) in [(old, -1), (new, 1)] {
                changes.extend(entry.and_then(|entry| entry.counted()).map(|cell| (cell, people)));
            }
        }
        changes
    }

    /// The entry for a new event. A marriage that is recorded again with its date, to correct a mistaken divorce, is not new.
    fn record(
        &self,
        event: PopulationEvent,
        date: Date,
        before: Option<&Person>,
        row: &PersonRow,
    ) -> Option<Entry> {
        let is_repeated = |entry: &Entry| entry.cell.event == event && entry.date == date;
        if event == PopulationEvent::Marriage && date.is_some() && self.0.iter().any(is_repeated) {
            return None;
        }
        let after = row.person.as_ref()?;
        let home = |person: &Person| Territory::of(person.permanent_residence.as_ref());
        let (from, gender) = match event {
            PopulationEvent::Move => (before.map_or(Territory::NONE, home), Gender::Unspecified),
            _ => (Territory::NONE, known(after.gender())),
        };
        Some(Entry {
            cell: Cell { event, province: home(after), from, gender, ..Cell::default() },
            date,
            revision: after.record_revision,
            recorded: Month::of_change(row.written_at_ms),
            came_with_record: event == PopulationEvent::Birth || before.is_none_or(is_merged),
        })
    }

    /// Removes the latest matching event of a kind.
    fn remove(&mut self, event: PopulationEvent, matches: impl Fn(&Entry) -> bool) -> Option<Entry> {
        let position = self.0.iter().rposition(|entry| entry.cell.event == event && matches(entry))?;
        Some(self.0.remove(position))
    }
}
