//! Tests marriages that are recorded late or have impossible dates. Also tests records that mention a spouse but have no link to
//! the spouse's record.

use ErrorReason::{EventConflict, PersonInactive};
use MaritalStatus::{DivorcedOrWidowed, Married};
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    AnnulDeath, AnnulMarriage, Birth, Credential, CredentialType, Death, Divorce, Doubt, Gender, Grounds,
    HouseholdRole, MaritalStatus, Marriage, Person, PhysicalStatus, PhysicalStatusKind, RelatedPerson,
    RelationKind,
};
use dancu_testkit::fixtures::context;

use super::life_events::{event, key, run};
use super::model::Register;
use super::prelude::*;
use super::warnings::{NONE, add, confirming, date, doubts, person, register};
use super::{applied, patch, record, refused, update};

pub(crate) fn marries(one: u64, other: u64, on: &str) -> Kind {
    event(Life::Marriage(Marriage {
        one: key(one),
        other: key(other),
        on: Some(date(on)),
        unregistered: None,
    }))
}

pub(crate) fn marries_unregistered(one: u64, name: &str, on: &str) -> Kind {
    let unregistered =
        Some(RelatedPerson { name: name.into(), nationality: "SE".into(), ..RelatedPerson::default() });
    event(Life::Marriage(Marriage { one: key(one), other: None, on: Some(date(on)), unregistered }))
}

pub(crate) fn dies(uid: u64, on: &str) -> Kind {
    event(Life::Death(Death { person: key(uid), on: Some(date(on)), missing: false }))
}

pub(crate) fn lives(uid: u64) -> Kind {
    let grounds = Some(Grounds { reason: "another person".into(), legal_basis: "12/2026".into() });
    event(Life::AnnulDeath(AnnulDeath { person: key(uid), grounds, ..AnnulDeath::default() }))
}

fn status(r: &Register, uid: u64) -> (MaritalStatus, usize) {
    let person = record(r, uid);
    let spouses = person.relations.iter().filter(|it| it.kind() == RelationKind::Spouse).count();
    (person.marital_status(), spouses)
}

pub(crate) fn couple() -> Register {
    register([
        person("Lê Văn Ông", Gender::Male, "1955-05-17"),
        person("Vũ Thị Bà", Gender::Female, "1958-05-17"),
        person("Đỗ Văn Sau", Gender::Male, "1960-05-17"),
    ])
}

#[test]
fn marriage_can_be_recorded_after_a_death() {
    let mut r = couple();
    applied(&run(&mut r, dies(1, "2026-06-05")));
    assert_eq!(refused(&run(&mut r, marries(1, 2, "2026-06-10"))).0, PersonInactive, "the dead do not marry");
    assert_eq!(doubts(&mut r, context(), marries(1, 2, "1985-10-10")), NONE);
    assert_eq!((status(&r, 1), status(&r, 2)), ((Married, 0), (DivorcedOrWidowed, 0)));
    assert!(!applied(&run(&mut r, marries(2, 1, "1985-10-10"))).2, "recorded once");
    // Recording the same marriage by name would leave her married to someone whose death can never be recorded.
    let by_name = || marries_unregistered(2, "Lê Văn Ông", "1985-10-10");
    assert_eq!(refused(&run(&mut r, by_name())), (EventConflict, "marriage.one"));
    assert_eq!(doubts(&mut r, context(), marries(2, 3, "2026-06-12")), NONE, "a widow marries again");
    // Both have died by the time the marriage is recorded.
    let mut r = couple();
    applied(&run(&mut r, dies(1, "2020-06-05")));
    applied(&run(&mut r, dies(2, "2021-06-05")));
    applied(&run(&mut r, marries(1, 2, "1985-10-10")));
    assert_eq!(status(&r, 2), (DivorcedOrWidowed, 0));
}

#[test]
fn spouse_who_was_only_named_can_be_registered_later() {
    let mut r = couple();
    applied(&run(&mut r, marries_unregistered(2, "Lê Văn Ông", "1985-10-10")));
    assert_eq!(refused(&run(&mut r, marries(2, 3, "2026-06-12"))), (EventConflict, "marriage.one"));
    // He is registered after all, and has died.
    applied(&run(&mut r, dies(1, "2026-06-05")));
    assert_eq!(doubts(&mut r, context(), marries(1, 2, "1985-10-10")), NONE);
    assert_eq!(status(&r, 2), (DivorcedOrWidowed, 0));
}

/// People as an import creates them, with spouses stated by documents rather than linked.
pub(crate) fn imported(man: RelatedPerson, woman: Option<RelatedPerson>) -> Register {
    let of = |name: &str, gender, id: &str, role: HouseholdRole, spouse: Option<RelatedPerson>| Person {
        personal_id: id.into(),
        old_id_numbers: vec![format!("01234567{}", role as i32)],
        relations: spouse
            .map(|it| RelatedPerson { kind: RelationKind::Spouse.into(), ..it })
            .into_iter()
            .collect(),
        marital_status: Married.into(),
        residence_file_no: "HK1".into(),
        household_role: role.into(),
        ..person(name, gender, "1970-01-02")
    };
    register([
        of("Hồ Văn Chồng", Gender::Male, "001070000001", HouseholdRole::Head, Some(man)),
        of("Hồ Thị Vợ", Gender::Female, "001170000002", HouseholdRole::Spouse, woman),
        of("Hồ Thị Khác", Gender::Female, "001170000003", HouseholdRole::Sibling, Some(named("Ai Đó"))),
    ])
}

fn named(name: &str) -> RelatedPerson {
    RelatedPerson { name: name.into(), ..RelatedPerson::default() }
}

pub(crate) fn numbered(personal_id: &str) -> RelatedPerson {
    RelatedPerson { personal_id: personal_id.into(), ..named("Hồ") }
}

#[test]
fn death_ends_an_imported_marriage_for_both() {
    let by_cmnd = RelatedPerson { old_id_number: "012345672".into(), ..named("Hồ") };
    let cases = [
        (numbered("001170000002"), Some(numbered("001070000001"))),
        (by_cmnd, Some(named("Hồ Văn Chồng"))),
        (named("HỒ THỊ VỢ"), Some(named("Hồ Văn Chồng"))),
        (numbered("001170000002"), None),
    ];
    for (n, (man, woman)) in cases.into_iter().enumerate() {
        for dead in [1, 2] {
            let mut r = imported(man.clone(), woman.clone());
            let before = [record(&r, 1), record(&r, 2)];
            applied(&run(&mut r, dies(dead, "2026-06-05")));
            let both = (status(&r, dead), status(&r, 3 - dead));
            assert_eq!(both, ((Married, 0), (DivorcedOrWidowed, 0)), "case {n}, {dead} dies");
            assert_eq!(status(&r, 3), (Married, 1), "case {n}: another marriage");
            // Annulling the death restores both records completely.
            applied(&run(&mut r, lives(dead)));
            let now = [record(&r, 1), record(&r, 2)].map(|person| Person { record_revision: 0, ..person });
            assert_eq!(now, before.map(|person| Person { record_revision: 0, ..person }), "case {n}, {dead}");
        }
    }
    // Her record states a different husband.
    let mut r = imported(numbered("001170000002"), Some(numbered("001070000009")));
    applied(&run(&mut r, dies(1, "2026-06-05")));
    assert_eq!(status(&r, 2), (Married, 1));
}

#[test]
fn imported_couple_divorces_and_marries() {
    let couple = || imported(numbered("001170000002"), Some(numbered("001070000001")));
    for (one, other) in [(1, 2), (2, 1), (2, 0)] {
        let mut r = couple();
        applied(&run(&mut r, divorces(one, other)));
        assert_eq!((status(&r, 1), status(&r, 2)), ((DivorcedOrWidowed, 0), (DivorcedOrWidowed, 0)));
        assert_eq!(record(&r, 2).household_role(), HouseholdRole::Unspecified);
    }
    let mut r = couple();
    assert_eq!(refused(&run(&mut r, divorces(1, 3))), (EventConflict, "divorce.other"));
    // The marriage as an event links the two.
    applied(&run(&mut r, marries(1, 2, "1995-06-05")));
    assert_eq!((record(&r, 1).relations[0].person_uid, status(&r, 2)), (2, (Married, 1)));
}

#[test]
fn day_before_other_events_is_doubted() {
    let mut r = couple();
    applied(&run(&mut r, marries(1, 2, "2026-06-01")));
    assert_eq!(doubts(&mut r, context(), dies(2, "1990-01-01")), [Doubt::EventDate]);
    let early = event(Life::Divorce(Divorce { one: key(1), other: key(2), on: Some(date("2026-05-01")) }));
    assert_eq!(refused(&run(&mut r, early)), (EventConflict, "divorce.on"));
    assert_eq!(doubts(&mut r, context(), dies(2, "2026-06-02")), NONE);
    // A child, and a passport.
    let mut r = couple();
    let child = Some(person("Lê Bé", Gender::Male, "1990-03-01"));
    applied(&run(
        &mut r,
        event(Life::Birth(Birth { child, mother: key(2), father: key(1), ..Birth::default() })),
    ));
    assert_eq!(doubts(&mut r, context(), dies(2, "1990-02-01")), [Doubt::EventDate]);
    assert_eq!(doubts(&mut r, context(), dies(1, "1990-02-01")), NONE, "a father may die before the birth");
    let kind = CredentialType::Passport.into();
    let passport = Credential {
        r#type: kind,
        number: "C1".into(),
        issued_on: Some(date("2020-01-01")),
        ..Credential::default()
    };
    applied(&run(
        &mut r,
        add(Person { credentials: vec![passport], ..person("Vũ Đi", Gender::Male, "1980") }),
    ));
    assert_eq!(doubts(&mut r, context(), dies(5, "2018-12-31")), [Doubt::EventDate]);
    assert_eq!(doubts(&mut r.clone(), confirming(&[Doubt::EventDate]), dies(5, "2018-12-31")), NONE);
    assert_eq!(doubts(&mut r, context(), dies(5, "2019-12-31")), NONE, "the passport was under way");
}

#[test]
fn refusal_of_a_second_death_says_how_to_correct_the_day() {
    let mut r = couple();
    applied(&run(&mut r, marries(1, 2, "1985-06-01")));
    applied(&run(&mut r, dies(1, "2026-06-05")));
    let outcome = run(&mut r, dies(1, "2026-06-04"));
    let Some(Outcome::Rejected(why)) = outcome.outcome else { panic!("refused") };
    assert!(why.detail.contains("patch physical_status"), "{}", why.detail);
    // The suggested patch works, even after a marriage.
    let status =
        PhysicalStatus { kind: PhysicalStatusKind::Deceased.into(), since: Some(date("2026-06-04")) };
    let right = Person { physical_status: Some(status), ..Person::default() };
    applied(&r.write(patch(Key::PersonUid(1), &["physical_status"], right, 0)));
    assert!(!applied(&run(&mut r, dies(1, "2026-06-04"))).2, "as if it had been recorded so");
    // Earlier cluster versions must keep their original message.
    r.counters.level = 1;
    let Some(Outcome::Rejected(why)) = run(&mut r, dies(1, "2026-06-03")).outcome else { panic!("refused") };
    assert_eq!(why.detail, "the record says DECEASED already, since another day");
}

#[test]
fn day_of_a_marriage_stays_when_an_earlier_client_replaces_the_record() {
    let mut r = couple();
    applied(&run(&mut r, marries(1, 2, "1985-06-01")));
    let mut sent = record(&r, 1);
    assert_eq!(sent.relations[0].since, Some(date("1985-06-01")));
    sent.relations[0].since = None;
    sent.phone_numbers = vec!["0901234567".into()];
    applied(&r.write(update(Key::PersonUid(1), sent, 0)));
    assert_eq!(record(&r, 1).relations[0].since, Some(date("1985-06-01")));
}

/// A clerk mistyped the date, or a second clerk sends a less precise one.
#[test]
fn marriage_recorded_again_has_its_day_corrected() {
    let days = |r: &Register, uid| record(r, uid).relations.iter().map(|it| it.since).collect::<Vec<_>>();
    let mut r = couple();
    applied(&run(&mut r, marries(1, 2, "2020-12-05")));
    for (on, held, changes) in [
        ("2020-12-05", "2020-12-05", false),
        ("2020-12-04", "2020-12-04", true),
        ("2020", "2020-12-04", false),
        ("2021", "2021", true),
        ("2021-03-01", "2021-03-01", true),
    ] {
        assert_eq!(applied(&run(&mut r, marries(2, 1, on))).2, changes, "{on}");
        assert_eq!((days(&r, 1), days(&r, 2)), (vec![Some(date(held))], vec![Some(date(held))]), "{on}");
    }
    assert_eq!(refused(&run(&mut r, marries(1, 2, "1970-01-01"))), (EventConflict, "marriage.on"), "a child");
    // The same with a spouse who is not registered.
    applied(&run(&mut r, marries_unregistered(3, "Vũ Thị Ba", "1990-02-01")));
    assert!(applied(&run(&mut r, marries_unregistered(3, "Vũ Thị Ba", "1990-01-02"))).2);
    assert_eq!(days(&r, 3), [Some(date("1990-01-02"))]);
}

/// Another officer sends the marriage again, after the divorce.
#[test]
fn redating_an_ended_marriage_needs_confirmation() {
    let mut r = couple();
    applied(&run(&mut r, marries(1, 2, "2020-12-05")));
    applied(&run(&mut r, divorces(1, 2)));
    for on in ["2020-12-05", "2020"] {
        assert!(!applied(&run(&mut r, marries(2, 1, on))).2, "{on}");
    }
    assert_eq!(doubts(&mut r, context(), marries(2, 1, "2020-12-06")), [Doubt::EndedMarriage]);
    assert_eq!(status(&r, 1), (DivorcedOrWidowed, 0));
    // No warning if they remarry today, if they marry others today, or if the earlier marriage was annulled.
    let mut others = r.clone();
    assert_eq!(doubts(&mut others, context(), marries(2, 3, "2026-06-15")), NONE);
    assert_eq!(doubts(&mut r, context(), marries(1, 2, "2026-06-15")), NONE);
    let grounds = Some(Grounds { reason: "a mistake".into(), legal_basis: "12/2026".into() });
    let annulled = AnnulMarriage { one: key(1), other: key(2), grounds };
    let mut r = couple();
    applied(&run(&mut r, marries(1, 2, "2020-12-05")));
    applied(&run(&mut r, event(Life::AnnulMarriage(annulled))));
    assert_eq!(doubts(&mut r, context(), marries(1, 2, "2020-12-05")), NONE);
}

fn divorces(one: u64, other: u64) -> Kind {
    let other = key(other).filter(|_| other != 0);
    event(Life::Divorce(Divorce { one: key(one), other, on: Some(date("2026-06-05")) }))
}

/// A man and a woman whose records say MARRIED and name no spouse, and a single woman.
fn married_to_nobody_named() -> Register {
    let married = |name, gender| Person { marital_status: Married.into(), ..person(name, gender, "1970") };
    register([
        married("Hồ Văn Chồng", Gender::Male),
        married("Hồ Thị Vợ", Gender::Female),
        person("Hồ Thị Khác", Gender::Female, "1975"),
    ])
}

#[test]
fn marriage_of_a_married_person_without_a_named_spouse_is_unusual() {
    let on = "2026-06-10";
    for write in [marries(1, 3, on), marries(3, 1, on), marries(1, 2, on), marries_unregistered(1, "Mai", on)]
    {
        let mut r = married_to_nobody_named();
        assert_eq!(doubts(&mut r, context(), write.clone()), [Doubt::MarriedAlready]);
        assert_eq!(doubts(&mut r.clone(), confirming(&[Doubt::MarriedAlready]), write.clone()), NONE);
        applied(&run(&mut r.clone(), write.clone()));
        r.counters.level = 1;
        assert_eq!(doubts(&mut r, context(), write), NONE);
    }
    // His record names her, so this is the marriage that her record means.
    let mut r = imported(numbered("001170000002"), None);
    assert_eq!(doubts(&mut r, context(), marries(1, 2, "1995-06-05")), NONE);
}

#[test]
fn married_person_without_a_named_spouse_can_divorce() {
    for (other, hers) in [(0, Married), (2, DivorcedOrWidowed)] {
        let mut r = married_to_nobody_named();
        applied(&run(&mut r, divorces(1, other)));
        assert_eq!((status(&r, 1), status(&r, 2)), ((DivorcedOrWidowed, 0), (hers, 0)));
        assert!(!applied(&run(&mut r, divorces(1, other))).2, "recorded once");
        assert_eq!(doubts(&mut r, context(), marries(1, 3, "2026-06-15")), NONE);
    }
    let mut r = married_to_nobody_named();
    for other in [1, 3] {
        assert_eq!(refused(&run(&mut r, divorces(1, other))), (EventConflict, "divorce.other"));
    }
    r.counters.level = 1;
    assert_eq!(refused(&run(&mut r, divorces(1, 0))), (EventConflict, "divorce.one"));
}

#[test]
fn marriage_dated_inside_an_earlier_one_is_rejected() {
    for end in [dies(1, "2024-03-01"), super::timelines::divorces(1, 2, "2024-03-01")] {
        let mut r = couple();
        applied(&run(&mut r, marries(1, 2, "2020-12-05")));
        applied(&run(&mut r, end));
        assert_eq!(refused(&run(&mut r, marries(3, 2, "2022"))), (EventConflict, "marriage.other"));
        assert_eq!(doubts(&mut r, context(), marries(2, 3, "2024-03-01")), NONE);
        assert_eq!(refused(&run(&mut r, marries(2, 3, "2022-11-02"))), (EventConflict, "marriage.on"));
    }
}

#[test]
fn tomorrow_begins_at_midnight_in_viet_nam() {
    let day = "2026-06-16";
    for write in [dies(1, day), marries(1, 2, day), add(person("Lê Bé", Gender::Male, day))] {
        let mut r = couple();
        // The registry starts at 07:00 in Viet Nam.
        r.counters.time_ms += 16 * 3_600_000;
        assert_eq!(refused(&run(&mut r, write.clone())).0, ErrorReason::DateInvalid);
        let mut old = r.clone();
        old.counters.level = 1;
        applied(&run(&mut old, write.clone()));
        r.counters.time_ms += 3_600_000;
        applied(&run(&mut r, write));
    }
}
