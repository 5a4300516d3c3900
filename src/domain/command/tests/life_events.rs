//! Scenario tests for corner cases of events and merges that `random_events.rs` is unlikely to reach.

use ErrorReason::{EventConflict, FieldInvalid, TooLarge};
use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    Adoption, Atomicity, Birth, BloodType, ChangeCredential, ChangeEid, Correction, Credential,
    CredentialType, Divorce, Doubt, EidAccountState, EidLevel, EidState, Event, Gender, Marriage,
    MergePersons, PartialDate, Person, PersonKey, PersonName, PersonStatus, PhysicalStatus,
    PhysicalStatusKind, Provenance, RelatedPerson, RelationKind, SetPersonStatus, Write, WriteOutcome,
};
use dancu_testkit::fixtures::{context, plain_person};

use super::model::Register;
use super::prelude::*;
use super::{applied, create, patch, record, refused, update};
use crate::level::HIGHEST;
use crate::validate::{BATCH_ROW_BYTES, CREDENTIALS, PROVENANCES};

pub(crate) const TODAY: PartialDate = PartialDate { year: 2026, month: 6, day: 15 };

/// Runs a write without checking the invariants of [`Register::run`], which do not cover merges.
pub(crate) fn run(register: &mut Register, write: Kind) -> WriteOutcome {
    run_as(register, context(), write)
}

/// Like [`run`], with the given request context.
pub(crate) fn run_as(register: &mut Register, context: RequestContext, write: Kind) -> WriteOutcome {
    let op = Op::Write(Write { write: Some(write) });
    let command = Command { context: Some(context), op: Some(op), ..Command::default() };
    let entropy = vec![7; entropy_bytes(&command)].into();
    let command = Command { entropy, ..command };
    let Ok(decision) = decide(register, register.counters, &command);
    register.execute(&decision);
    match decision.reply.reply {
        Some(reply::Reply::Write(outcome)) => outcome,
        other => panic!("a write was answered with {other:?}"),
    }
}

pub(crate) fn event(life: Life) -> Kind {
    Kind::Event(Event { event: Some(life), ..Event::default() }.into())
}

pub(crate) fn key(uid: u64) -> Option<PersonKey> {
    Some(PersonKey { key: Some(Key::PersonUid(uid)) })
}

pub(crate) fn merge(survivor: u64, duplicate: u64) -> Kind {
    Kind::Merge(MergePersons { survivor: key(survivor), duplicate: key(duplicate) })
}

pub(crate) fn of(gender: Gender, year: u32) -> Person {
    let birth_date = Some(PartialDate { year, month: 0, day: 0 });
    Person { gender: gender.into(), birth_date, ..plain_person("Lan", "") }
}

/// A registry of these people, with uids from 1.
pub(crate) fn register(people: impl IntoIterator<Item = Person>) -> Register {
    let mut register = Register::default();
    for person in people {
        applied(&register.write(create(person)));
    }
    register
}

fn married(man: u32, woman: u32) -> Register {
    let mut r = register([of(Gender::Male, man), of(Gender::Female, woman)]);
    let marriage = Marriage { one: key(1), other: key(2), unregistered: None, on: Some(TODAY) };
    applied(&run(&mut r, event(Life::Marriage(marriage))));
    r
}

#[test]
fn full_provenance_drops_its_oldest_source() {
    let mut r = register([plain_person("Lan", "")]);
    for n in 0..=PROVENANCES {
        let name =
            PersonName {
                family: "Trần".into(), middle: String::new(), given: ["Lan", "Mai"][n % 2].into()
            };
        let correction = Correction { person: key(1), birth_name: Some(name), ..Correction::default() };
        let source = Some(Provenance { document: format!("{n}/2026"), ..Provenance::default() });
        let other_name = n % 2 == 1 || n > 0;
        let outcome = run(
            &mut r,
            Kind::Event(
                Event { event: Some(Life::Correction(correction)), source, ..Event::default() }.into(),
            ),
        );
        assert_eq!(applied(&outcome).2, other_name, "{n}");
    }
    let sources = record(&r, 1).provenance;
    assert_eq!(sources.len(), PROVENANCES);
    assert_eq!((sources[0].document.as_str(), sources[15].document.as_str()), ("1/2026", "16/2026"));
}

#[test]
fn small_batch_with_large_changes_is_bounded() {
    let represented = |n: usize| RelatedPerson {
        kind: RelationKind::Represented.into(),
        name: format!("{}{n}", "Ạ".repeat(290)).replace(char::is_numeric, "a"),
        ..RelatedPerson::default()
    };
    let with = |count| Person { relations: (0..count).map(represented).collect(), ..plain_person("Lan", "") };
    let mut r = register([with(30)]);
    assert_eq!(refused(&r.write(create(with(40)))), (TooLarge, "person"));
    let blood = |blood: BloodType| {
        patch(Key::PersonUid(1), &["blood_type"], Person { blood_type: blood.into(), ..Person::default() }, 0)
    };
    let writes: Vec<Write> =
        (0..500).map(|n| blood(if n % 2 == 0 { BloodType::A } else { BloodType::B })).collect();
    let outcomes = r.writes(&writes, Atomicity::Each);
    let written = outcomes.iter().filter(|o| matches!(o.outcome, Some(Outcome::Written(_)))).count();
    let size = prost::Message::encoded_len(&record(&r, 1)) * 2;
    assert!(
        written * size > BATCH_ROW_BYTES && (written - 2) * size < BATCH_ROW_BYTES,
        "{written} of {size} bytes"
    );
    assert_eq!(refused(&outcomes[written]), (TooLarge, ""));
    // The writes left out can be sent again.
    assert!(applied(&r.writes(&writes[written..=written], Atomicity::Each)[0]).1 > 0);
}

#[test]
fn reply_has_the_revision_of_the_named_person() {
    let mut r = register([of(Gender::Male, 1990), of(Gender::Male, 1990)]);
    let outcome = run(&mut r, merge(1, 2));
    // The duplicate contributed nothing, so the survivor does not change.
    assert_eq!(applied(&outcome), (1, 1, true));
    assert_eq!((record(&r, 1).record_revision, record(&r, 2).record_revision), (1, 3));
}

#[test]
fn merged_personal_ids_keep_their_order_of_cancellation() {
    let [a, b, c] = ["001090000001", "001090000002", "001090000003"];
    let duplicate = Person { cancelled_personal_ids: vec![a.into()], ..plain_person("Lan", b) };
    let mut r = register([plain_person("Lan", c), duplicate]);
    applied(&run(&mut r, merge(1, 2)));
    assert_eq!(record(&r, 1).cancelled_personal_ids, [a, b]);
}

#[test]
fn dead_people_have_no_usable_account_and_no_future_date_of_death() {
    let mut r = register([]);
    r.counters.time_ms = 1_780_272_000_000;
    let dead = |year, state: EidState| {
        let since = Some(PartialDate { year, month: 0, day: 0 });
        let status = PhysicalStatus { kind: PhysicalStatusKind::Deceased.into(), since };
        let account =
            EidAccountState { level: EidLevel::EidLevel1.into(), state: state.into(), ..Default::default() };
        create(Person {
            physical_status: Some(status),
            eid_account: Some(account),
            ..plain_person("Lan", "")
        })
    };
    let unlocked = r.write(dead(2020, EidState::Unlocked));
    assert_eq!(refused(&unlocked), (FieldInvalid, "person.eid_account.state"));
    let future = r.write(dead(2030, EidState::Locked));
    assert_eq!(refused(&future), (ErrorReason::DateInvalid, "person.physical_status.since"));
    assert_eq!(applied(&r.write(dead(2020, EidState::Locked))), (1, 1, true));
}

#[test]
fn marriage_to_a_record_out_of_use_can_end() {
    let mut r = married(1990, 1990);
    let status = PersonStatus::Inactive.into();
    applied(&run(&mut r, Kind::SetStatus(SetPersonStatus { key: key(2), status })));
    let divorce = Divorce { one: key(1), other: key(2), on: Some(TODAY) };
    assert!(applied(&run(&mut r, event(Life::Divorce(divorce)))).2);
    assert!(record(&r, 1).relations.is_empty() && record(&r, 2).relations.is_empty());
}

#[test]
fn merge_cannot_make_one_person_both_parents() {
    let mut r = register([of(Gender::Unknown, 1960)]);
    let child = |mother, father| {
        let child = Some(of(Gender::Male, 1990));
        event(Life::Birth(Birth { child, new_personal_id: None, mother, father }))
    };
    applied(&run(&mut r, child(key(1), None)));
    applied(&run(&mut r, child(None, key(1))));
    assert_eq!(refused(&run(&mut r, merge(2, 3))), (EventConflict, "duplicate"));
}

#[test]
fn nobody_becomes_mother_and_father_of_a_child() {
    let mut r = register([of(Gender::Unknown, 1960)]);
    let child = Some(of(Gender::Male, 1990));
    let birth = Birth { child, new_personal_id: None, mother: key(1), father: key(1) };
    assert_eq!(refused(&run(&mut r, event(Life::Birth(birth)))), (EventConflict, "birth.father"));
}

#[test]
fn update_without_links_keeps_them() {
    let mut r = married(1990, 1990);
    let stated =
        RelatedPerson { kind: RelationKind::Mother.into(), name: "Mai".into(), ..RelatedPerson::default() };
    let mut person = record(&r, 1);
    person.relations.insert(0, stated);
    assert!(applied(&r.write(update(Key::PersonUid(1), person.clone(), 0))).2);
    person.relations.truncate(1);
    assert!(!applied(&r.write(update(Key::PersonUid(1), person, 0))).2);
    assert_eq!(record(&r, 1).relations.len(), 2);
}

/// Decree 70/2024/ND-CP, article 11: a parent's gender may be corrected too.
#[test]
fn a_gender_is_corrected_also_of_a_parent() {
    let mut r = register([of(Gender::Female, 1960)]);
    let child = Some(of(Gender::Male, 1990));
    applied(&run(&mut r, event(Life::Birth(Birth { child, mother: key(1), ..Birth::default() }))));
    let correction = Correction { person: key(1), gender: Gender::Male.into(), ..Correction::default() };
    applied(&run(&mut r, event(Life::Correction(correction))));
    assert_eq!(record(&r, 1).gender(), Gender::Male);
    // The link stays. The birth date is still checked, and a new link requires a woman.
    let born = Some(PartialDate { year: 1995, month: 0, day: 0 });
    let correction = Correction { person: key(1), birth_date: born, ..Correction::default() };
    assert_eq!(refused(&run(&mut r, event(Life::Correction(correction)))).0, EventConflict);
    let child = Some(of(Gender::Male, 1991));
    let again = Birth { child, mother: key(1), ..Birth::default() };
    assert_eq!(refused(&run(&mut r, event(Life::Birth(again)))).0, EventConflict);
}

#[test]
fn father_with_corrected_gender_may_adopt_as_the_mother() {
    let mut r = register([of(Gender::Male, 1960), of(Gender::Male, 1961)]);
    let child = Some(of(Gender::Male, 1990));
    applied(&run(&mut r, event(Life::Birth(Birth { child, father: key(1), ..Birth::default() }))));
    let correction = Correction { person: key(1), gender: Gender::Female.into(), ..Correction::default() };
    applied(&run(&mut r, event(Life::Correction(correction))));
    let adopted = |mother, father| {
        event(Life::Adoption(Adoption {
            child: key(3),
            mother,
            father,
            birth_name: None,
            ..Adoption::default()
        }))
    };
    // Without a new father, the father's place would be empty.
    assert_eq!(refused(&run(&mut r, adopted(key(1), None))), (EventConflict, "adoption.mother"));
    applied(&run(&mut r, adopted(key(1), key(2))));
    let parents: Vec<_> = record(&r, 3).relations.iter().map(|link| (link.kind(), link.person_uid)).collect();
    assert_eq!(parents, [(RelationKind::Mother, 1), (RelationKind::Father, 2)]);
    for parent in [1, 2] {
        let children: Vec<_> = record(&r, parent).relations.iter().map(|link| link.person_uid).collect();
        assert_eq!(children, [3]);
    }
}

#[test]
fn parent_who_adopts_their_own_child_has_no_new_version() {
    let mut r = register([of(Gender::Male, 1960), of(Gender::Male, 1961)]);
    r.counters.level = HIGHEST;
    for year in [1990, 1992] {
        let child = Some(of(Gender::Male, year));
        applied(&run(&mut r, event(Life::Birth(Birth { child, father: key(1), ..Birth::default() }))));
    }
    let correction = Correction { person: key(1), gender: Gender::Female.into(), ..Correction::default() };
    applied(&run(&mut r, event(Life::Correction(correction))));
    let before = record(&r, 1);
    let adoption =
        Adoption { child: key(3), mother: key(1), father: key(2), birth_name: None, ..Adoption::default() };
    let outcome = run_as(
        &mut r,
        RequestContext { confirmed: vec![Doubt::AdopterAge.into()], ..context() },
        event(Life::Adoption(adoption)),
    );
    applied(&outcome);
    assert!(matches!(outcome.outcome, Some(Outcome::Written(written)) if written.others == [2]));
    assert_eq!(record(&r, 1), before);
}

#[test]
fn expired_credentials_make_room_for_new_ones() {
    let mut r = register([of(Gender::Female, 1960)]);
    let issue = |number: u32, expires_on| {
        let credential = Credential {
            r#type: CredentialType::IdentityCard.into(),
            number: format!("C{number}"),
            expires_on,
            ..Credential::default()
        };
        Kind::Credential(ChangeCredential { key: key(1), change: Some(Change::Issue(credential)) })
    };
    let ended = Some(PartialDate { year: 1965, month: 0, day: 0 });
    for number in 0..CREDENTIALS as u32 {
        applied(&run(&mut r, issue(number, ended.filter(|_| number == 7))));
    }
    applied(&run(&mut r, issue(100, None)));
    let held = record(&r, 1).credentials;
    assert!(held.len() == CREDENTIALS && held.iter().all(|paper| paper.number != "C7"));
    assert_eq!(refused(&run(&mut r, issue(101, None))).0, TooLarge, "all others are of use");
}

/// Decree 69/2024/ND-CP article 7.
#[test]
fn an_account_needs_the_card_and_the_age_of_its_level() {
    use CredentialType::{CitizenIdCard, Cmnd12, IdentityCard, Passport, ResidenceCard};
    use EidLevel::{EidLevel1, EidLevel2};
    let expired = Some(PartialDate { year: 2025, month: 12, day: 31 });
    // Nationality, birth year, card, its expiry, level; the result under the current rules, and under the first ones.
    let cases = [
        ("", 1990, Some(IdentityCard), None, EidLevel2, (true, true)),
        ("", 2010, Some(CitizenIdCard), None, EidLevel1, (true, true)),
        ("", 1990, Some(IdentityCard), expired, EidLevel1, (false, true)),
        ("", 1990, Some(IdentityCard), expired, EidLevel2, (false, true)),
        ("", 1990, Some(Cmnd12), None, EidLevel2, (false, true)),
        ("", 1990, None, None, EidLevel1, (false, true)),
        ("", 1990, Some(ResidenceCard), None, EidLevel1, (false, true)),
        ("", 2022, Some(IdentityCard), None, EidLevel1, (true, true)),
        ("", 2022, Some(IdentityCard), None, EidLevel2, (false, false)),
        ("FR", 1990, Some(ResidenceCard), None, EidLevel1, (true, true)),
        ("FR", 1990, Some(ResidenceCard), None, EidLevel2, (true, false)),
        ("FR", 1990, Some(ResidenceCard), expired, EidLevel2, (false, false)),
        ("FR", 2022, Some(ResidenceCard), None, EidLevel2, (false, false)),
        ("FR", 1990, Some(Passport), None, EidLevel1, (false, true)),
        ("VN", 1990, Some(IdentityCard), None, EidLevel2, (true, true)),
    ];
    for (n, (nation, year, card, expires_on, level, (now, before))) in cases.into_iter().enumerate() {
        let card = card.map(|kind| Credential {
            r#type: kind.into(),
            number: "C1".into(),
            expires_on,
            ..Credential::default()
        });
        let nationalities = Some(nation.to_owned()).filter(|code| !code.is_empty()).into_iter().collect();
        let credentials = card.into_iter().collect();
        let person = Person { nationalities, credentials, ..of(Gender::Female, year) };
        for (of_cluster, allowed) in [(HIGHEST, now), (0, before)] {
            let mut r = register([person.clone()]);
            r.counters.level = of_cluster;
            let change =
                ChangeEid { key: key(1), level: level.into(), on: Some(TODAY), ..ChangeEid::default() };
            let outcome = run(&mut r, Kind::Eid(change));
            if allowed {
                applied(&outcome);
            } else {
                assert_eq!(
                    refused(&outcome),
                    (EventConflict, "level"),
                    "case {n} (from 0), level {of_cluster}"
                );
            }
        }
    }
}
