//! Runs random events against the registry and against the model in [`dancu_testkit::events`], which implements the rules
//! without using any code in this directory. `DANCU_EVENTS` overrides the default of 10,000 events.
//!
//! Each event must have the outcome that the model predicts and must leave the records consistent with each other
//! ([`crate::consistency`]). At the end, the registry must equal the model.

use std::collections::{BTreeMap, BTreeSet};

use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{HouseholdRole, MaritalStatus, PhysicalStatusKind, RelatedPerson, RelationKind};
use dancu_testkit::events::{Events, PredictedEvent};
use dancu_testkit::fixtures::context;
use dancu_testkit::seeds::seed;

use super::model::Register;
use super::prelude::*;
use crate::consistency::{Records, Rule};
use crate::date::day_of;
use crate::facts;
use crate::level::HIGHEST;

const EVENTS: usize = 10_000;
/// Events between two checks of the invariants over all people.
const CHECK: usize = 5_000;
/// 1 June 2026.
pub(crate) const NOW_MS: u64 = 1_780_272_000_000;

#[test]
#[ignore = "slow"]
fn events_and_the_final_register_match_the_model() {
    let count =
        std::env::var("DANCU_EVENTS").map_or(EVENTS, |count| count.parse().expect("a number of events"));
    let (applied, refused) = run_against_model(seed(), count);
    assert!(applied > count * 6 / 10, "most events are possible");
    assert!(refused.len() > 4, "and some of them for every kind of reason are not");
}

/// Runs the events of a seed. Returns how many were applied, and how many were rejected for each reason.
fn run_against_model(seed: u64, count: usize) -> (usize, BTreeMap<&'static str, usize>) {
    let mut register = Register::default();
    register.counters.time_ms = NOW_MS;
    register.counters.level = HIGHEST;
    let mut events = Events::new(seed);
    let (mut applied, mut refused) = (0, BTreeMap::new());
    let mut records = Records::default();
    for n in 1..=count {
        let foreseen = events.next().expect("events have no end");
        match outcome(&mut register, seed, n, &foreseen) {
            Ok(()) => applied += 1,
            Err(reason) => *refused.entry(reason.as_str_name()).or_default() += 1,
        }
        if let Some(outcome) = &foreseen.outcome {
            let changed = outcome.others.iter().copied().chain([outcome.person_uid]);
            check_consistency(&register, &mut records, changed, n, &foreseen);
        }
        if n % CHECK == 0 {
            check(&register);
        }
    }
    assert_eq!(register.counters.persons, events.world().people());
    assert_eq!(records.len() as u64, events.world().people());
    assert!(records.findings().iter().all(|finding| !finding.rule.is_certain()));
    for row in register.persons.values() {
        events.world().compare(row.person.as_ref().expect("a row has a person")).expect("as foreseen");
    }
    println!("{applied} applied to {} people, refused: {refused:?}", register.counters.persons);
    (applied, refused)
}

/// Checks the consistency rules for the people that an event changed. `Rule::Home` must hold too, because the events move people
/// only to their household's address.
fn check_consistency(
    register: &Register,
    records: &mut Records,
    changed: impl Iterator<Item = u64> + Clone,
    n: usize,
    foreseen: &PredictedEvent,
) {
    let today = day_of(NOW_MS);
    for uid in changed.clone() {
        records.put(register.persons[&uid].person.as_ref().expect("a row has a person"), &today);
    }
    let mut found = records.findings_about(changed);
    found.retain(|finding| finding.rule.is_certain() || finding.rule == Rule::Home);
    assert!(found.is_empty(), "event {n} leaves {found:?}: {:?}", foreseen.write);
}

/// Applies an event; an unexpected outcome fails the test.
pub(crate) fn outcome(
    register: &mut Register,
    seed: u64,
    n: usize,
    foreseen: &PredictedEvent,
) -> Result<(), ErrorReason> {
    let op = Op::Write(foreseen.write.clone());
    let entropy = [&seed.to_be_bytes()[..], &(n as u64).to_be_bytes()].concat().into();
    let context = RequestContext { confirmed: Events::confirmed(), ..context() };
    let command = Command { context: Some(context), op: Some(op), entropy, ..Command::default() };
    let Ok(decision) = decide(register, register.counters, &command);
    register.execute(&decision);
    let Some(reply::Reply::Write(outcome)) = decision.reply.reply else {
        panic!("event {n}: not a write's reply")
    };
    match (outcome.outcome.expect("a write has an outcome"), &foreseen.outcome) {
        (Outcome::Written(written), Some(expected)) => {
            assert_eq!(written.person_uid, expected.person_uid, "event {n}");
            assert_eq!(written.others, expected.others, "event {n}: {:?}", foreseen.write);
            assert_eq!(written.changed, expected.changed, "event {n}: {:?}", foreseen.write);
            let held = &register.persons[&written.person_uid].person;
            assert_eq!(Some(written.record_revision), held.as_ref().map(|p| p.record_revision), "event {n}");
            Ok(())
        }
        (Outcome::Rejected(rejection), None) => Err(rejection.reason()),
        (found, expected) => {
            panic!("event {n}: foreseen {expected:?}, found {found:?} for {:?}", foreseen.write)
        }
    }
}

/// Checks the invariants that do not depend on the model.
pub(crate) fn check(register: &Register) {
    let mut numbers = BTreeSet::new();
    let mut credentials = BTreeSet::new();
    let mut heads = BTreeSet::new();
    let mut neighbours = BTreeSet::new();
    for row in register.persons.values() {
        let person = row.person.as_ref().expect("a row has a person");
        let uid = person.uid;
        for number in Some(&person.personal_id)
            .filter(|n| !n.is_empty())
            .into_iter()
            .chain(&person.cancelled_personal_ids)
        {
            assert!(numbers.insert(number), "person {uid}: a personal id is one person's");
            assert_eq!(register.personal_ids[number].person_uid, uid, "and leads to them");
        }
        for credential in &person.credentials {
            assert!(
                credentials.insert((credential.r#type, &credential.number)),
                "person {uid}: so is a credential"
            );
        }
        let aliases = aliases_of(person);
        for alias in aliases.iter().chain(&neighbours) {
            assert_eq!(leads_to(alias, person), aliases.contains(alias), "person {uid}: {alias:?}");
        }
        neighbours.clone_from(&aliases);
        for alias in aliases {
            assert!(
                register.holders.contains(&(alias, uid)),
                "person {uid}: every number leads to its person"
            );
        }
        let dead = person.physical_status.is_some_and(|s| s.kind() == PhysicalStatusKind::Deceased);
        let spouse = person.relations.iter().find(|r| r.kind() == RelationKind::Spouse);
        let mut projected = person.clone();
        facts::project(&facts::of_row(row), &mut projected);
        assert!(person.merged_into != 0 || projected == *person, "person {uid}: the facts yield the record");
        assert!(
            !dead || (person.residence_file_no.is_empty() && spouse.is_none()),
            "person {uid}: the dead live nowhere"
        );
        assert!(spouse.is_none() || person.marital_status() == MaritalStatus::Married, "person {uid}");
        if person.household_role() == HouseholdRole::Head {
            assert!(heads.insert(&person.residence_file_no), "person {uid}: a household has one head");
        }
        for relation in person.relations.iter().filter(|it| it.person_uid != 0) {
            let other = register.persons[&relation.person_uid].person.as_ref().expect("a row has a person");
            assert!(
                other.relations.iter().any(|back| is_reverse_link(relation, back, uid)),
                "person {uid}: links are symmetric"
            );
        }
    }
    let led_to: usize =
        register.persons.values().map(|row| aliases_of(row.person.as_ref().expect("a person")).len()).sum();
    assert_eq!(led_to, register.holders.len(), "no number leads to anybody else");
    assert_eq!(numbers.len(), register.personal_ids.len());
}

/// Whether a relation is the counterpart of one in the record of `uid`.
fn is_reverse_link(relation: &RelatedPerson, back: &RelatedPerson, uid: u64) -> bool {
    use RelationKind::{Child, Father, Mother, Spouse, SpouseUntilDeath};
    let fits = match relation.kind() {
        Spouse | SpouseUntilDeath => back.kind == relation.kind,
        Child => matches!(back.kind(), Father | Mother),
        Father | Mother => back.kind() == Child,
        _ => false,
    };
    fits && back.person_uid == uid
}
