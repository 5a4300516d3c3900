//! Facts: what was true of a person, from when until when, and who recorded it. They are stored in the person's row, and the
//! record is computed from them when it is written, so that no reader of the present needs them.
//!
//! ```text
//!        events, merges                         updates, patches, births, adoptions
//!              |                                            |
//!   record, end, correct, annul                     edit the record
//!              v                                            v
//!            facts  ------------- project ------------>  Person
//!                   <------------ translate -----------
//! ```
//!
//! After every write, projecting the facts changes nothing in the record. A merged record is the exception: its facts stay as they
//! were, for the annulment of the merge.
//!
//! * **Order.** The facts of one kind are kept in the order in which they happened. A new one goes before those that certainly
//!   began later, so the order in which dated events arrive does not matter.
//! * **Ends.** An end that follows from another fact of the person, such as the next move or the death, is computed, and so
//!   disappears when that fact is annulled. Only the other ends are stored.
//! * **Opening facts.** A record implies facts with revision 0 for the values that no stored fact explains. They are stored only
//!   once a write changes their [`Topic`], so a person who was only imported takes no more space.
//!
//! | file | contents |
//! |---|---|
//! | `period.rs` | when and why a fact ended |
//! | `project.rs` | computes the record |
//! | `translate.rs` | makes the facts agree with a record |
//! | `timeline.rs` | what the facts establish about a day |
//! | `homes.rs`, `stays.rs` | the rules for observed permanent residences, and for temporary ones |
//! | `redaction.rs` | what protections hide |
//!
//! # Deliberately absent
//!
//! * Names, documents and the current residence. They have no periods, and the versions of the record keep their past.
//! * Events from before cluster version 5. They stay in those versions, and `command::annul` annuls them.

pub(crate) mod homes;
mod period;
mod project;
mod redaction;
pub(crate) mod stays;
mod timeline;
mod translate;

use dancu_defects::{self as defect, Defect};
use dancu_proto::registry::{
    EndCause, Fact, FactKind, FactSource, PartialDate, Person, PersonField, WriteKind,
};
use dancu_proto::store::PersonRow;

pub(crate) use self::period::{End, end_of, known_from, own_end, term};
pub(crate) use self::project::{is_shown, project};
pub use self::redaction::Visible;
pub use self::timeline::record_on;
pub(crate) use self::translate::{correct, digest, end, translate};
use crate::consistency::is_same_home;
use crate::date::surely_before;
use crate::policy::is_unconfirmed;

/// The maximum number of facts in a row.
const MAX_FACTS: usize = 100;

/// The facts that together determine some fields of a record.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Topic {
    Life,
    Marriage,
    Parentage,
    Home,
    Stays,
    Nationality,
}

impl Topic {
    /// `Life` is first, because a death affects the marriage and the household.
    const ALL: [Self; 6] =
        [Self::Life, Self::Marriage, Self::Parentage, Self::Home, Self::Stays, Self::Nationality];

    fn of(fact: &Fact) -> Self {
        match fact.kind() {
            FactKind::Death | FactKind::Missing | FactKind::Unspecified => Self::Life,
            FactKind::Marriage | FactKind::MaritalStatus => Self::Marriage,
            FactKind::Parentage => Self::Parentage,
            FactKind::PermanentResidence => Self::Home,
            FactKind::TemporaryResidence => Self::Stays,
            FactKind::Nationality => Self::Nationality,
        }
    }

    fn differs(self, one: &Person, other: &Person) -> bool {
        let has_other_relatives = || {
            let [one, other] =
                [one, other].map(|it| it.relations.iter().filter(|it| project::topic_of(it) == Some(self)));
            one.ne(other)
        };
        match self {
            Self::Life => one.physical_status != other.physical_status,
            Self::Marriage => one.marital_status != other.marital_status || has_other_relatives(),
            Self::Parentage => has_other_relatives(),
            Self::Home => {
                one.permanent_residence != other.permanent_residence
                    || one.permanent_residence_since != other.permanent_residence_since
                    || one.residence_file_no != other.residence_file_no
                    || one.household_role != other.household_role
            }
            Self::Stays => one.temporary_residences != other.temporary_residences,
            Self::Nationality => one.nationalities != other.nationalities,
        }
    }
}

/// The source of the facts that a record, written at this time, implies.
pub(crate) fn opening(written_at_ms: u64) -> FactSource {
    FactSource { written_at_ms, ..FactSource::default() }
}

/// The time at which the opening facts of a row were observed.
pub(crate) fn opened_at(row: &PersonRow) -> u64 {
    if row.opened_at_ms == 0 { row.written_at_ms } else { row.opened_at_ms }
}

/// The stored facts of a row, and the opening facts that its record implies.
pub(crate) fn of(stored: &[Fact], person: &Person, written_at_ms: u64) -> Vec<Fact> {
    let mut facts = stored.to_vec();
    let is_frozen =
        |topic: &Topic| person.merged_into != 0 && stored.iter().any(|it| Topic::of(it) == *topic);
    for topic in Topic::ALL.into_iter().filter(|topic| !is_frozen(topic)) {
        topic.translate(&mut facts, person, &opening(written_at_ms));
    }
    facts
}

/// All facts of a row whose record has all its fields.
pub fn of_row(row: &PersonRow) -> Vec<Fact> {
    row.person.as_ref().map(|person| of(&row.facts, person, opened_at(row))).unwrap_or_default()
}

/// The facts of a row, which has all of them, as claims are compared with them. Release 0.5.0 marked an unconfirmed stay only in the
/// record, and kept that mark if the stay was confirmed after its end.
pub fn for_claims(map: &'static crate::units::Map, row: PersonRow, today: &PartialDate) -> Vec<Fact> {
    let (person, mut facts) = (row.person.unwrap_or_default(), row.facts);
    let is_marked = |it: &&mut Fact| {
        it.kind() == FactKind::TemporaryResidence
            && it.address.as_ref().is_some_and(|it| is_unconfirmed(map, &person, it))
    };
    let lasts = |it: &&mut Fact| !term(it).is_some_and(|last| surely_before(&last, today));
    facts.iter_mut().filter(is_marked).filter(lasts).for_each(stays::mark_unconfirmed);
    facts
}

/// The facts as a caller gets them: by kind, with their periods, and without internal fields.
pub fn listed(facts: &[Fact]) -> Vec<Fact> {
    let list = |fact: &Fact| {
        let end = end_of(facts, fact);
        let (until, ended_by) = end.map(|end| (end.on, end.cause.into())).unwrap_or_default();
        let mut listed = Fact { until, ended_by, undo: None, ..fact.clone() };
        for mark in listed.ends.iter_mut().filter(|end| stays::is_mark(fact, end)) {
            mark.set_cause(EndCause::Unconfirmed);
        }
        if stays::is_unconfirmed(fact) {
            (listed.until, listed.ended_by) = (term(fact), EndCause::Unconfirmed.into());
        }
        listed
    };
    let mut listed: Vec<_> = facts.iter().map(list).collect();
    listed.sort_by_key(|fact| fact.kind);
    listed
}

/// The facts to store when a write changes a record from `before` to `after`. `previous` is the row of `before`, and `edited` has
/// all facts if the write has changed any.
pub(crate) fn to_store(
    (previous, before): (&PersonRow, &Person),
    edited: Option<Vec<Fact>>,
    after: &Person,
    source: &FactSource,
) -> Vec<Fact> {
    let (stored, opened_at) = (&previous.facts, opened_at(previous));
    if after.merged_into != 0 {
        return stored.clone();
    }
    let is_changed = |topic: Topic| topic.differs(before, after);
    let Some(mut facts) = edited else {
        let mut facts = stored.clone();
        if before.merged_into != 0 {
            // The merge emptied the record, but ended none of its facts.
            facts = of(stored, after, opened_at);
        } else if Topic::ALL.into_iter().any(is_changed) {
            for topic in Topic::ALL.into_iter().filter(|topic| *topic == Topic::Life || is_changed(*topic)) {
                topic.translate(&mut facts, before, &opening(opened_at));
                topic.translate(&mut facts, after, source);
            }
            note_current_residence(&mut facts, before, after, source);
        }
        return bounded(facts);
    };
    translate(&mut facts, after, source);
    note_current_residence(&mut facts, before, after, source);
    let opened = of(stored, before, opened_at);
    for topic in Topic::ALL {
        let is_in = |fact: &&Fact| Topic::of(fact) == topic;
        let is_implied = !is_changed(topic) && !stored.iter().any(|it| is_in(&it));
        if is_implied && facts.iter().filter(is_in).eq(opened.iter().filter(is_in)) {
            facts.retain(|fact| !is_in(&fact));
        }
    }
    bounded(facts)
}

/// Marks a new permanent residence if the current residence has moved along.
fn note_current_residence(facts: &mut [Fact], before: &Person, after: &Person, source: &FactSource) {
    let has_followed = before.current_residence != after.current_residence
        && after.current_residence == after.permanent_residence;
    if has_followed
        && let Some(home) = last(facts, FactKind::PermanentResidence)
        && revision(&facts[home]) == source.revision
    {
        facts[home].undo.get_or_insert_default().moved_current = true;
    }
}

/// Drops the oldest facts that the record does not show, unconfirmed stays and residences first, until the limit holds. The newest of
/// each kind stays, so that its number is not used again.
pub(crate) fn bounded(mut facts: Vec<Fact>) -> Vec<Fact> {
    while facts.len() > MAX_FACTS {
        let is_past = |fact: &Fact| {
            !project::is_shown(&facts, fact) && fact.number + 1 < next_number(&facts, fact.kind())
        };
        let past = facts.iter().enumerate().filter(|(_, fact)| is_past(fact));
        let oldest = past.min_by_key(|(_, fact)| {
            (!stays::is_unconfirmed(fact), !matches!(Topic::of(fact), Topic::Home | Topic::Stays))
        });
        let Some((oldest, _)) = oldest else { break };
        facts.remove(oldest);
    }
    facts
}

/// Adds an earlier permanent residence to the stored facts of a row, unless it is next to one at the same address.
pub(crate) fn add_earlier_home(row: &mut PersonRow, home: Fact, source: &FactSource) {
    let Some(person) = &row.person else { return };
    let mut facts = std::mem::take(&mut row.facts);
    Topic::Home.translate(&mut facts, person, &opening(opened_at(row)));
    let is_there = |it: usize| {
        facts[it]
            .address
            .as_ref()
            .zip(home.address.as_ref())
            .is_some_and(|(one, other)| is_same_home(one, other))
    };
    if !neighbors(&facts, &home).into_iter().flatten().any(is_there) {
        record(&mut facts, home, source);
    }
    row.facts = bounded(facts);
}

/// The fields that show the facts which changed at a revision or later, whether or not the record has changed.
pub(crate) fn fields_changed_since(facts: &[Fact], revision: u64) -> impl Iterator<Item = PersonField> {
    let is_changed = move |fact: &&Fact| {
        let ends = fact.ends.iter().flat_map(|end| [&end.recorded, &end.annulled]);
        // The record itself tells which of its fields a correction has changed.
        let corrected = fact.corrected.iter().filter(|_| !is_shown(facts, fact));
        merged_at(fact) >= revision
            || ends
                .chain([&fact.recorded, &fact.annulled])
                .flatten()
                .chain(corrected)
                .any(|it| it.revision >= revision)
    };
    facts.iter().filter(is_changed).map(|fact| match Topic::of(fact) {
        Topic::Life => PersonField::PhysicalStatus,
        Topic::Marriage => PersonField::MaritalStatus,
        Topic::Parentage => PersonField::Relations,
        Topic::Home => PersonField::PermanentResidence,
        Topic::Stays => PersonField::TemporaryResidences,
        Topic::Nationality => PersonField::Nationalities,
    })
}

/// The revision that recorded a fact; 0 for an opening fact.
pub(crate) fn revision(fact: &Fact) -> u64 {
    fact.recorded.as_ref().map_or(0, |source| source.revision)
}

/// The kind of the write that recorded a fact.
pub(crate) fn write_of(fact: &Fact) -> WriteKind {
    fact.recorded.as_ref().map(FactSource::write).unwrap_or_default()
}

/// The revision of the merge that brought a fact from another record, or 0.
pub(crate) fn merged_at(fact: &Fact) -> u64 {
    fact.undo.as_ref().map_or(0, |undo| undo.merged_at)
}

/// Whether an update, such as a row of a list, stated a fact without a date.
pub(crate) fn is_listed(fact: &Fact) -> bool {
    fact.since.is_none() && is_update(write_of(fact))
}

fn is_update(write: WriteKind) -> bool {
    matches!(write, WriteKind::Patch | WriteKind::Update)
}

/// Whether a fact counts: it is neither annulled nor replaced.
pub(crate) fn is_valid(fact: &Fact) -> bool {
    fact.annulled.is_none() && !period::is_replaced(fact)
}

/// The valid facts of a kind with their positions, in the order in which they happened.
pub(crate) fn valid(
    facts: &[Fact],
    kind: FactKind,
) -> impl DoubleEndedIterator<Item = (usize, &Fact)> + Clone {
    facts.iter().enumerate().filter(move |(_, fact)| fact.kind() == kind && is_valid(fact))
}

/// The position of the last valid fact of a kind.
pub(crate) fn last(facts: &[Fact], kind: FactKind) -> Option<usize> {
    valid(facts, kind).next_back().map(|(position, _)| position)
}

/// Whether a fact certainly began after a day.
pub(crate) fn begins_after(fact: &Fact, day: &PartialDate) -> bool {
    fact.since.is_some_and(|since| surely_before(day, &since))
}

/// The positions of the valid facts between which a new fact belongs.
pub(crate) fn neighbors(facts: &[Fact], new: &Fact) -> [Option<usize>; 2] {
    let held = || valid(facts, new.kind());
    let later = held()
        .find(|(_, it)| new.since.is_some_and(|since| begins_after(it, &since)))
        .map_or(facts.len(), |(at, _)| at);
    let previous =
        held().rfind(|(at, it)| *at < later && !homes::is_observed_after(it, new)).map(|(at, _)| at);
    [previous, held().map(|(at, _)| at).find(|at| Some(*at) > previous)]
}

/// Moves a fact whose date has been corrected to its place, and returns its position.
pub(crate) fn reorder(facts: &mut Vec<Fact>, position: usize) -> usize {
    let fact = facts.remove(position);
    let [previous, next] = neighbors(facts, &fact);
    let position = position.clamp(previous.map_or(0, |it| it + 1), next.unwrap_or(facts.len()));
    facts.insert(position, fact);
    position
}

/// Records a fact in its place, and returns its position.
pub(crate) fn record(facts: &mut Vec<Fact>, fact: Fact, source: &FactSource) -> usize {
    let [_, next] = neighbors(facts, &fact);
    record_at(
        facts,
        next.filter(|_| !defect::has(Defect::FactsByArrival)).unwrap_or(facts.len()),
        fact,
        source,
    )
}

pub(crate) fn record_at(facts: &mut Vec<Fact>, position: usize, fact: Fact, source: &FactSource) -> usize {
    let number = next_number(facts, fact.kind());
    facts.insert(position, Fact { number, recorded: Some(source.clone()), ..fact });
    position
}

pub(crate) fn next_number(facts: &[Fact], kind: FactKind) -> u32 {
    facts.iter().filter(|fact| fact.kind() == kind).map(|fact| fact.number).max().unwrap_or(0) + 1
}

/// A fact without values.
pub(crate) fn new(kind: FactKind, since: Option<PartialDate>) -> Fact {
    Fact { kind: kind.into(), since, ..Fact::default() }
}
