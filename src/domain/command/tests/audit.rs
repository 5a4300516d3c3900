//! Tests the audit records of applied writes.

use std::collections::BTreeMap;

use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    AccessPolicy, Agency, Atomicity, Fact, FactKind, LegalBasis, Operation, PersonField, Write, WriteKind,
};
use dancu_proto::store::put_policy_item::Item;
use dancu_proto::store::{PutPolicyItem, Sender, WriteSet};
use dancu_testkit::events::Events;
use dancu_testkit::fixtures::{context, full_person, plain_person};
use dancu_testkit::seeds::seed;
use prost::Message;

use super::model::Register;
use super::prelude::*;
use super::random_events::NOW_MS;
use super::{create, import, patch};
use crate::level::HIGHEST;

const A: &str = "001090000001";
const B: &str = "001090000002";

fn register() -> Register {
    Register {
        counters: Counters { time_ms: NOW_MS, level: HIGHEST, ..Counters::default() },
        ..Register::default()
    }
}

fn command(op: Op) -> Command {
    Command { context: Some(context()), op: Some(op), ..Command::default() }
}

fn recorded(register: &mut Register, command: &Command) -> Option<AccessRecord> {
    let Ok((decision, record)) = decide_with_record(register, register.counters, command);
    register.execute(&decision);
    record
}

fn set(writes: Vec<Write>, atomicity: Atomicity) -> Command {
    command(Op::WriteSet(WriteSet { writes, atomicity: atomicity.into() }))
}

/// The uid, the kind and the revision of each entry.
fn entries(record: &AccessRecord) -> Vec<(u64, WriteKind, u64)> {
    let writes = record.persons.iter().map(|person| (person.uid, person.write.as_ref().unwrap()));
    writes.map(|(uid, write)| (uid, write.kind(), write.revision)).collect()
}

fn new_phone(uid: u64) -> Write {
    let person = Person { phone_numbers: vec!["0907654321".into()], ..Person::default() };
    patch(Key::PersonUid(uid), &["phone_numbers"], person, 0)
}

#[test]
fn record_names_the_sender_and_the_fields_but_no_value() {
    let mut register = register();
    register.counters.level = 1;
    let person = full_person();
    assert_eq!(recorded(&mut register, &command(Op::Write(create(person.clone())))), None);
    register.counters.level = HIGHEST;
    let sender = Sender {
        method: "m".into(),
        caller: "agency G01".into(),
        certificate: "0a1b".into(),
        ..Sender::default()
    };
    let patching = Command { sender: Some(sender), ..command(Op::Write(new_phone(1))) };
    let record = recorded(&mut register, &patching).unwrap();
    assert_eq!(entries(&record), [(1, WriteKind::Patch, 2)]);
    let fields: Vec<_> = record.persons[0].write.as_ref().unwrap().fields().collect();
    assert_eq!(fields, [PersonField::PhoneNumbers]);
    assert_eq!([&record.method, &record.caller, &record.certificate], ["m", "agency G01", "0a1b"]);
    assert_eq!((&record.context, record.time_ms, record.revision), (&Some(context()), NOW_MS, 2));
    let bytes = String::from_utf8_lossy(&record.encode_to_vec()).into_owned();
    assert!(!bytes.contains("0907654321") && !bytes.contains(&person.personal_id));

    let again = recorded(&mut register, &patching).unwrap();
    assert_eq!(entries(&again), [(1, WriteKind::Patch, 0)], "it changed nothing");
}

#[test]
fn record_tells_what_happened_to_which_protection() {
    use dancu_proto::registry::ProtectionKind::{Past, Whereabouts};
    use dancu_proto::registry::write::Write as Kind;
    use dancu_proto::registry::{PartialDate, PersonKey, SetProtection};

    let mut register = register();
    recorded(&mut register, &command(Op::Write(create(plain_person("Lan", A))))).unwrap();
    for (kind, last_year, expected) in [
        (Whereabouts, Some(2090), WriteKind::OrderProtection),
        (Whereabouts, Some(2095), WriteKind::OrderProtection),
        (Past, Some(2080), WriteKind::OrderProtection),
        (Whereabouts, Some(2085), WriteKind::ShortenProtection),
        (Whereabouts, None, WriteKind::LiftProtection),
        (Whereabouts, None, WriteKind::LiftProtection),
        (Whereabouts, Some(2070), WriteKind::OrderProtection),
        (Past, None, WriteKind::LiftProtection),
    ] {
        let set = SetProtection {
            key: Some(PersonKey { key: Some(Key::PersonUid(1)) }),
            kind: kind.into(),
            decision: "12/QĐ".into(),
            until: last_year.map(|year| PartialDate { year, month: 1, day: 1 }),
            lift: last_year.is_none(),
        };
        let write = Write { write: Some(Kind::SetProtection(set)) };
        let record = recorded(&mut register, &command(Op::Write(write))).unwrap();
        let applied = record.persons[0].write.as_ref().unwrap();
        assert_eq!((applied.kind(), applied.protection()), (expected, kind), "{last_year:?}");
    }
}

#[test]
fn only_applied_writes_are_recorded() {
    let mut register = register();
    let lan = || create(plain_person("Lan", A));
    assert_eq!(recorded(&mut register, &command(Op::CheckWrite(lan()))), None);
    assert_eq!(recorded(&mut register, &command(Op::Write(new_phone(7)))), None);
    assert_eq!(recorded(&mut register, &set(vec![lan(), new_phone(7)], Atomicity::AllOrNothing)), None);
    let writes = vec![lan(), new_phone(7), new_phone(1), import(plain_person("Mai", B))];
    let record = recorded(&mut register, &set(writes, Atomicity::Each)).unwrap();
    let expected = [(1, WriteKind::Create, 1), (1, WriteKind::Patch, 2), (2, WriteKind::Create, 3)];
    assert_eq!(entries(&record), expected);
    let together = set(vec![new_phone(2), create(plain_person("Nga", ""))], Atomicity::AllOrNothing);
    let record = recorded(&mut register, &together).unwrap();
    assert_eq!(entries(&record), [(2, WriteKind::Patch, 4), (3, WriteKind::Create, 4)]);
}

#[test]
fn policy_withholds_a_write_from_the_person() {
    let mut register = register();
    let policy = AccessPolicy {
        name: "p".into(),
        law: "a law".into(),
        purposes: vec!["*".into()],
        legal_bases: vec![LegalBasis::Unspecified.into()],
        operations: vec![Operation::Create.into()],
        withheld_days: 2,
        ..AccessPolicy::default()
    };
    let agency = Agency { agency_id: context().agency_id, policies: vec!["p".into()], ..Agency::default() };
    for item in [Item::Policy(policy), Item::Agency(agency)] {
        let put = command(Op::PutPolicy(PutPolicyItem { item: Some(item) }));
        assert_eq!(recorded(&mut register, &put), None);
    }
    let licensed = Command { licensed: true, ..command(Op::Write(create(plain_person("Lan", A)))) };
    assert_eq!(recorded(&mut register, &licensed).unwrap().withheld_until_ms, NOW_MS + 2 * 86_400_000);
}

/// The fields whose past differs because a fact was added or annulled.
fn fields_with_another_past(before: &[Fact], after: &[Fact]) -> Vec<PersonField> {
    let state = |fact: &Fact| (fact.kind, fact.number, fact.annulled.is_some());
    let is_recorded = |fact: &&Fact| crate::facts::revision(fact) > 0 || fact.annulled.is_some();
    let is_new = |fact: &&Fact| !before.iter().any(|old| state(old) == state(fact));
    let field = |fact: &Fact| match fact.kind() {
        FactKind::Death | FactKind::Missing | FactKind::Unspecified => PersonField::PhysicalStatus,
        FactKind::Marriage | FactKind::MaritalStatus => PersonField::MaritalStatus,
        FactKind::Parentage => PersonField::Relations,
        FactKind::PermanentResidence => PersonField::PermanentResidence,
        FactKind::TemporaryResidence => PersonField::TemporaryResidences,
        FactKind::Nationality => PersonField::Nationalities,
    };
    after.iter().filter(is_recorded).filter(is_new).map(field).collect()
}

#[test]
fn record_lists_exactly_the_people_and_fields_that_random_events_change() {
    check_records_of_random_events(seed());
}

/// This seed records a marriage that leaves the current marital status as it is.
#[test]
fn record_lists_a_field_of_which_only_the_past_changes() {
    assert!(check_records_of_random_events(3_879_807_677) > 0);
}

/// Returns how many fields were listed only because their past changed.
fn check_records_of_random_events(seed: u64) -> usize {
    let mut register = register();
    let all: Vec<PersonField> = (1..64).filter_map(|number| PersonField::try_from(number).ok()).collect();
    let (mut indirect, mut only_past) = (0, 0);
    for (number, event) in Events::new(seed).take(1_000).enumerate() {
        let command = Command {
            context: Some(RequestContext { confirmed: Events::confirmed(), ..context() }),
            entropy: [seed.to_be_bytes(), (number as u64 + 1).to_be_bytes()].concat().into(),
            ..command(Op::Write(event.write))
        };
        let before = register.persons.clone();
        let Ok((decision, record)) = decide_with_record(&register, register.counters, &command);
        register.execute(&decision);
        let Some(Outcome::Written(written)) = &decision.reply.outcomes()[0].outcome else {
            assert_eq!(record, None, "event {number}");
            continue;
        };
        let mut expected = BTreeMap::from([(written.person_uid, Vec::new())]);
        for (uid, row) in &register.persons {
            if before.get(uid).is_some_and(|old| Arc::ptr_eq(old, row)) {
                continue;
            }
            let old = before.get(uid).and_then(|old| old.person.clone()).unwrap_or_default();
            let part = |person: &Person, field| Person {
                uid: 0,
                record_revision: 0,
                ..crate::access::part(person.clone(), &[field])
            };
            let differs =
                |field: &PersonField| part(&old, *field) != part(row.person.as_ref().unwrap(), *field);
            let past = fields_with_another_past(before.get(uid).map_or(&[], |old| &old.facts), &row.facts);
            only_past += past.iter().filter(|field| !differs(field)).count();
            let is_changed = |field: &PersonField| differs(field) || past.contains(field);
            expected.insert(*uid, all.iter().copied().filter(is_changed).collect());
        }
        let persons = record.unwrap().persons;
        assert_eq!((persons[0].uid, persons.len()), (written.person_uid, expected.len()), "event {number}");
        for person in persons {
            let write = person.write.unwrap();
            assert_eq!(write.fields().collect::<Vec<_>>(), expected[&person.uid], "event {number}");
            assert_ne!(write.kind(), WriteKind::Unspecified);
            indirect += usize::from(write.indirect);
        }
    }
    assert!(indirect > 0, "some events change relatives");
    only_past
}
