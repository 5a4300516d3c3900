//! A property test that records thousands of random events and annuls some of them.
//!
//! Most annulments directly follow their event and must restore the previous state. The test then records the event again, which
//! must succeed as it did the first time. The remaining annulments happen long after their event, and must leave the registry
//! consistent.

use std::sync::Arc;

use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    AnnulDeath, AnnulMarriage, AnnulMerge, Death, HouseholdReturn, Person, PersonKey, PhysicalStatusKind,
    RevivePersonalId, Write,
};
use dancu_proto::store::PersonRow;
use dancu_testkit::events::Events;
use dancu_testkit::seeds::seed;

use super::tests::{grounds, run_confirmed};
use crate::command::tests::life_events::event;
use crate::command::tests::model::Register;
use crate::command::tests::random_events::{NOW_MS, check, outcome};
use crate::command::transaction::history::resolve_merges;
use crate::level::HIGHEST;

const EVENTS: usize = 1_500;
/// Events between a mistake and its late annulment.
const LATER: usize = 150;

/// The write that annuls this one, if there is one.
fn annulment(write: &Write, stays_out: bool) -> Option<Life> {
    let household = Some(HouseholdReturn { stays_out, ..HouseholdReturn::default() });
    Some(match write.write.as_ref()? {
        Kind::Event(event) => match event.event.as_ref()? {
            Life::Death(death) => Life::AnnulDeath(AnnulDeath {
                person: death.person.clone(),
                grounds: grounds(),
                household,
                reinstate: Vec::new(),
                missing: death.missing,
            }),
            Life::Marriage(marriage) => Life::AnnulMarriage(AnnulMarriage {
                one: marriage.one.clone(),
                other: marriage.other.clone(),
                grounds: grounds(),
            }),
            _ => return None,
        },
        Kind::Merge(merge) => {
            Life::AnnulMerge(AnnulMerge { duplicate: merge.duplicate.clone(), grounds: grounds(), household })
        }
        Kind::CancelPersonalId(cancel) => Life::RevivePersonalId(RevivePersonalId {
            personal_id: cancel.personal_id.clone(),
            grounds: grounds(),
            replace: true,
        }),
        _ => return None,
    })
}

/// Whether two registries are equal except for the history, the revisions, and the order of relatives.
fn same(one: &Register, other: &Register) -> bool {
    let person = |row: &PersonRow| {
        let mut person = row.person.clone().expect("a row has a person");
        person.record_revision = 0;
        person.relations.sort_by_key(|relation| (relation.kind, relation.person_uid));
        person
    };
    let ids = |register: &Register| -> Vec<_> {
        register.personal_ids.iter().map(|(id, row)| (id.clone(), row.person_uid, row.cancelled)).collect()
    };
    let mut people = one.persons.values().zip(other.persons.values());
    one.persons.len() == other.persons.len()
        && people.all(|(one, other)| Arc::ptr_eq(one, other) || person(one) == person(other))
        && ids(one) == ids(other)
        && one.holders == other.holders
}

/// Whether the history in `now` extends the history in `then`.
fn extends_history(now: &Register, then: &Register) -> bool {
    now.history.len() > then.history.len()
        && now.history.iter().zip(&then.history).all(|(now, then)| Arc::ptr_eq(now, then))
}

/// The record in use of the person whom a key names by uid; that of the survivor after a merge.
fn named<'r>(register: &'r Register, key: Option<&PersonKey>) -> Option<&'r Person> {
    let Key::PersonUid(uid) = key?.key.as_ref()? else { return None };
    let Ok(uid) = resolve_merges(register, *uid) else { return None };
    register.persons.get(&uid)?.person.as_ref()
}

/// Whether a write records a marriage with a spouse who has already died. That leaves no link, so it cannot be annulled.
fn married_a_dead_person(write: &Write, before: &Register) -> bool {
    let Some(Kind::Event(event)) = &write.write else { return false };
    let Some(Life::Marriage(marriage)) = &event.event else { return false };
    [&marriage.one, &marriage.other]
        .iter()
        .any(|key| named(before, key.as_ref()).is_some_and(Person::is_dead))
}

/// Whether a write repeats the declaration that a person is missing.
fn declared_missing_again(write: &Write, before: &Register) -> bool {
    let Some(Kind::Event(event)) = &write.write else { return false };
    let Some(Life::Death(Death { person, missing: true, .. })) = &event.event else { return false };
    let status = named(before, person.as_ref()).and_then(|person| person.physical_status);
    status.is_some_and(|status| status.kind() == PhysicalStatusKind::Missing)
}

/// Whether a write changed something; `None` when it was rejected.
fn changes(register: &mut Register, write: Life) -> Option<bool> {
    match run_confirmed(register, event(write)).outcome {
        Some(Outcome::Written(written)) => Some(written.changed),
        _ => None,
    }
}

#[test]
fn annulled_mistake_restores_the_register() {
    let seed = seed();
    let mut register = Register::default();
    (register.counters.time_ms, register.counters.level) = (NOW_MS, HIGHEST);
    let mut events = Events::new(seed);
    let (mut at_once, mut later) = (0, [0, 0]);
    let mut mistakes: Vec<(usize, Write)> = Vec::new();
    for n in 1..=EVENTS {
        let foreseen = events.next().expect("events have no end");
        let is_mistake = foreseen.outcome.as_ref().is_some_and(|outcome| outcome.changed);
        let is_mistake = is_mistake && !married_a_dead_person(&foreseen.write, &register);
        let Some(annul) = annulment(&foreseen.write, false).filter(|_| is_mistake) else {
            // `outcome` checks the result against the expected one, applied or rejected.
            let _outcome = outcome(&mut register, seed, n, &foreseen);
            continue;
        };
        let before = register.clone();
        outcome(&mut register, seed, n, &foreseen).expect("it was foreseen");
        let write = &foreseen.write;
        assert_eq!(changes(&mut register, annul.clone()), Some(true), "event {n}: {write:?}");
        // One annulment ends both declarations.
        let is_same = same(&register, &before) || declared_missing_again(&foreseen.write, &before);
        assert!(is_same, "event {n} is taken back whole: {write:?}");
        assert!(extends_history(&register, &before), "event {n} and its end are history: {write:?}");
        assert_eq!(changes(&mut register, annul), Some(false), "event {n} is taken back once: {write:?}");
        outcome(&mut register, seed, n, &foreseen).expect("it may be recorded again");
        at_once += 1;
        mistakes.push((n, foreseen.write));
        let due = mistakes.iter().position(|(mistake, _)| n > mistake + LATER);
        if let Some((mistake, write)) = due.map(|due| mistakes.swap_remove(due)).filter(|_| n % 4 == 0) {
            let mut register = register.clone();
            let annulled = [false, true].into_iter().find_map(|stays_out| {
                changes(&mut register, annulment(&write, stays_out).expect("it was one before"))
            });
            later[usize::from(annulled.is_some())] += 1;
            println!("event {mistake} after event {n}: {annulled:?}");
            check(&register);
        }
    }
    for row in register.persons.values() {
        events.world().compare(row.person.as_ref().expect("a row has a person")).expect("as foreseen");
    }
    let [refused, done] = later;
    println!("{at_once} taken back at once; later {done}, and {refused} refused");
    assert!(at_once > 100 && done > refused, "most can be taken back, also later");
}
