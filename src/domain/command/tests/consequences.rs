//! Tests that a write with a consequence that its sender may not expect is rejected, or names that consequence.

use Doubt::{EventDate, LaterChanges, LaterDeath, MarriageRecorded};
use ErrorReason::{EventConflict, IdentifierTaken};
use Gender::{Female, Male};
use HouseholdRole::{Child, Head, Sibling, Spouse, Unspecified};
use dancu_messages::api;
use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    Adoption, AnnulMarriage, AnnulMerge, ChangeCredential, ConsentRecord, Credential, CredentialKey,
    CredentialStatus, CredentialType, Death, Divorce, Doubt, ErrorReason, Gender, Grounds, HouseholdRole,
    MaritalStatus, Move, Mover, Person, PersonField, PhysicalStatus, PhysicalStatusKind, Provenance,
    RelatedPerson, RelationKind, ResidenceKind,
};
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;
use dancu_proto::store::{Command, GrantConsent};
use dancu_testkit::fixtures::context;

use super::households::{at, family, moves};
use super::life_events::{event, key, merge, run};
use super::marriages::{couple, dies, imported, lives, marries, marries_unregistered, numbered};
use super::model::Register;
use super::people::moves_to;
use super::warnings::{NONE, add, confirming, date, doubts, person, register};
use super::{applied, import, patch, record, refused, update};
use crate::command::decide;
use crate::level::HIGHEST;

fn grounds() -> Option<Grounds> {
    Some(Grounds { reason: "a mistake".into(), legal_basis: "12/2026".into() })
}

/// Patches one field of person 1.
fn patches(path: &str, person: Person) -> Kind {
    patch(Key::PersonUid(1), &[path], person, 0).write.unwrap()
}

fn sets_status(kind: PhysicalStatusKind, since: Option<&str>) -> Kind {
    let physical_status = Some(PhysicalStatus { kind: kind.into(), since: since.map(date) });
    patches("physical_status", Person { physical_status, ..Person::default() })
}

/// The warnings that a write would raise. The registry stays unchanged.
fn warnings(r: &Register, write: Kind) -> Vec<Doubt> {
    doubts(&mut r.clone(), context(), write)
}

fn with_old_rules(r: &Register) -> Register {
    let mut earlier = r.clone();
    earlier.counters.level = 1;
    earlier
}

#[test]
fn death_is_undone_by_a_correction_only_if_it_cannot_be_annulled() {
    let mut r = couple();
    let alive = record(&r, 1);
    applied(&run(&mut r, dies(1, "2026-06-05")));
    let revives = || sets_status(PhysicalStatusKind::Alive, None);
    let replaces = update(Key::PersonUid(1), alive, 0).write.unwrap();
    for write in [revives(), replaces, sets_status(PhysicalStatusKind::Missing, Some("2026"))] {
        assert_eq!(refused(&run(&mut r, write.clone())), (EventConflict, "person.physical_status"));
        applied(&run(&mut with_old_rules(&r), write));
    }
    let mut r = couple();
    r.counters.level = 1;
    applied(&run(&mut r, dies(1, "2026-06-05")));
    r.counters.level = HIGHEST;
    r.history.clear();
    applied(&run(&mut r, revives()));
    let outcome = run(&mut r, lives(1));
    assert_eq!(outcome.rejection().unwrap().message(), api::ANNUL_DEATH_ALREADY_CORRECTED.into());
}

/// Two records of one person. `change` edits the second one.
fn twice(change: impl FnOnce(&mut Person)) -> Register {
    let lan = |id: &str| Person { personal_id: id.into(), ..person("Lê Lan", Female, "1990") };
    let mut second = lan("001190000002");
    change(&mut second);
    register([lan("001190000001"), second])
}

#[test]
fn annulled_merge_names_a_later_death() {
    let annul =
        || event(Life::AnnulMerge(AnnulMerge { duplicate: key(2), grounds: grounds(), household: None }));
    for missing in [false, true] {
        let death = || event(Life::Death(Death { person: key(1), on: Some(date("2026-06-05")), missing }));
        let (mut later, mut earlier) = (twice(|_| {}), twice(|_| {}));
        for (first, second) in [(merge(1, 2), death()), (death(), merge(1, 2))] {
            applied(&run(&mut later, first));
            applied(&run(&mut earlier, second));
        }
        assert_eq!(doubts(&mut later, confirming(&[LaterChanges]), annul()), [LaterDeath]);
        assert_eq!(doubts(&mut later, confirming(&[LaterChanges, LaterDeath]), annul()), NONE);
        assert_eq!(warnings(&earlier, annul()), NONE);
    }
}

#[test]
fn merge_does_not_lose_an_imported_marriage() {
    let husband = RelatedPerson { kind: RelationKind::Spouse.into(), ..numbered("001070000001") };
    for relations in [vec![], vec![husband]] {
        let mut r =
            twice(|it| (it.marital_status, it.relations) = (MaritalStatus::Married.into(), relations));
        let outcome = run(&mut r, merge(1, 2));
        assert_eq!(outcome.rejection().unwrap().message(), api::MERGE_LOSES_MARRIAGE.into());
        assert_eq!(warnings(&r, merge(2, 1)), NONE, "the other record is kept");
        applied(&run(&mut with_old_rules(&r), merge(1, 2)));
    }
}

#[test]
fn merge_does_not_cancel_the_only_personal_id() {
    let changes: [fn(&mut Person); 3] = [
        |_| {},
        |it| it.old_id_numbers.push("111222888".into()),
        |it| it.cancelled_personal_ids.push("001190000003".into()),
    ];
    for change in changes {
        let mut unnumbered = person("Lê Lan", Female, "1990");
        let numbered = Person { personal_id: "001190000002".into(), ..unnumbered.clone() };
        change(&mut unnumbered);
        let mut r = register([]);
        for record in [unnumbered, numbered] {
            assert_eq!(doubts(&mut r, confirming(&[Doubt::RecordedAlready]), add(record)), NONE);
        }
        assert_eq!(
            run(&mut r, merge(1, 2)).rejection().unwrap().message(),
            api::MERGE_LOSES_PERSONAL_ID.into()
        );
        assert_eq!(warnings(&r, merge(2, 1)), NONE, "the other record is kept");
        applied(&run(&mut with_old_rules(&r), merge(1, 2)));
    }
}

/// The uid of the person whom a consent would cover, or the reason for its rejection.
fn consents(r: &Register, key: Key) -> Result<u64, ErrorReason> {
    let consent = Some(ConsentRecord {
        consent_id: "c-1".into(),
        agency_id: "BANK".into(),
        fields: vec![PersonField::BirthName.into()],
        purposes: vec!["credit".into()],
        until_ms: 1000,
        ..ConsentRecord::default()
    });
    let op = Some(Op::GrantConsent(GrantConsent { key: Some(key.into()), consent }));
    let Ok(decision) = decide(r, r.counters, &Command { context: Some(context()), op, ..Command::default() });
    match decision.reply.reply {
        Some(Reply::Consent(consent)) => Ok(consent.person_uid),
        Some(Reply::Rejected(why)) => Err(why.reason()),
        other => panic!("{other:?}"),
    }
}

#[test]
fn consent_is_not_granted_through_a_key_of_a_duplicate() {
    let lan = |n: u64| Person {
        personal_id: format!("00119000000{n}"),
        old_id_numbers: vec![format!("11122288{n}")],
        credentials: vec![document(CredentialType::Passport, &format!("C{n}"))],
        ..person("Lê Lan", Female, "1990")
    };
    let keys = |n| {
        let (mut it, r#type) = (lan(n), CredentialType::Passport.into());
        let passport = Key::Credential(CredentialKey { r#type, number: format!("C{n}") });
        [
            Key::PersonUid(n),
            Key::PersonalId(it.personal_id),
            Key::OldIdNumber(it.old_id_numbers.remove(0)),
            passport,
        ]
    };
    let covered = |r: &Register, n| keys(n).map(|key| consents(r, key));
    let mut r = register([1, 2, 3].map(lan));
    applied(&run(&mut r, merge(2, 3)));
    applied(&run(&mut r, merge(1, 2)));
    let rejected = [Err(EventConflict); 4];
    assert_eq!([1, 2, 3].map(|n| covered(&r, n)), [[Ok(1); 4], rejected, rejected]);
    assert_eq!(covered(&with_old_rules(&r), 2), [Ok(1); 4]);
    let annul = AnnulMerge { duplicate: key(2), grounds: grounds(), household: None };
    applied(&run(&mut r, event(Life::AnnulMerge(annul))));
    assert_eq!([1, 2, 3].map(|n| covered(&r, n)), [[Ok(1); 4], [Ok(2); 4], rejected]);
}

#[test]
fn missing_person_grants_no_consent() {
    let mut r = couple();
    applied(&run(&mut r, sets_status(PhysicalStatusKind::Missing, Some("2026"))));
    assert_eq!(consents(&r, Key::PersonUid(1)), Err(ErrorReason::PersonInactive));
    assert_eq!(consents(&with_old_rules(&r), Key::PersonUid(1)), Ok(1));
}

#[test]
fn renewed_temporary_residence_keeps_the_days_that_it_covered() {
    let day = |text: &str| (!text.is_empty()).then(|| date(text));
    let period = |r: &mut Register, stays: [[&str; 2]; 2]| {
        for [since, until] in stays {
            let (movers, kind) =
                (vec![Mover { person: key(1), household_role: 0 }], ResidenceKind::Temporary.into());
            let stay = Move {
                movers,
                to: at("00070", "Số 5"),
                kind,
                since: day(since),
                until: day(until),
                ..Move::default()
            };
            applied(&run(r, event(Life::Move(stay))));
        }
        record(r, 1).temporary_residences.iter().map(|it| [it.since, it.until]).collect::<Vec<_>>()
    };
    let held = ["2025-01-01", "2026-12-31"];
    for (held, new, expected) in [
        (held, ["2026-12-31", "2028-12-01"], ["2025-01-01", "2028-12-01"]),
        (held, ["2026-06-01", "2028-06-01"], ["2025-01-01", "2028-06-01"]),
        (held, ["2024-01-01", "2025-06-30"], ["2024-01-01", "2026-12-31"]),
        (["", "2026-12-31"], ["2026-12-31", "2028-12-01"], ["", "2028-12-01"]),
        // A change of one date is a correction.
        (held, ["2025-02-01", "2026-12-31"], ["2025-02-01", "2026-12-31"]),
        (held, ["2025-01-01", "2026-01-31"], ["2025-01-01", "2026-01-31"]),
    ] {
        assert_eq!(period(&mut couple(), [held, new]), [expected.map(day)], "{new:?}");
    }
}

#[test]
fn merge_names_a_dropped_marital_status_or_nationality() {
    let divorced = twice(|it| it.set_marital_status(MaritalStatus::DivorcedOrWidowed));
    assert_eq!(warnings(&divorced, merge(1, 2)), [Doubt::MaritalStatusDropped]);
    for code in ["XXA", "FR"] {
        let mut r = twice(|it| it.nationalities.push(code.into()));
        assert_eq!(warnings(&r, merge(1, 2)), [Doubt::NationalityDropped]);
        applied(&run(&mut r, merge(1, 2)));
    }
}

fn document(kind: CredentialType, number: &str) -> Credential {
    Credential { r#type: kind.into(), number: number.into(), ..Credential::default() }
}

#[test]
fn new_record_of_a_non_citizen_has_no_citizen_card_in_use() {
    let id = "001190000001";
    let holder = |nationality: &str, card| Person {
        personal_id: id.into(),
        nationalities: vec![nationality.into()],
        credentials: vec![card],
        ..person("Lê Lan", Female, "1990")
    };
    for (nationality, kind) in [("XXA", CredentialType::IdentityCard), ("FR", CredentialType::CitizenIdCard)]
    {
        let (mut r, card) = (register([]), document(kind, id));
        let foreigner = holder(nationality, card.clone());
        for write in [add(foreigner.clone()), import(foreigner).write.unwrap()] {
            assert_eq!(refused(&run(&mut r, write)), (EventConflict, "person.credentials[0].type"));
        }
        let revoked = Credential { status: CredentialStatus::Revoked.into(), ..card };
        applied(&run(&mut r, add(holder(nationality, revoked))));
    }
}

#[test]
fn plate_has_one_registration_however_it_is_spelled() {
    let plate = |number| document(CredentialType::VehicleRegistration, number);
    let owner = |name, plate| Person { credentials: vec![plate], ..person(name, Female, "1990") };
    for (held, new, is_same) in [
        ("29A-123.45", "29A-12345", true),
        ("29A12345", "29A-123.45", true),
        ("29-MĐ1-123.45", "29MĐ112345", true),
        ("29-A1-2345", "29A1.2345", true),
        ("29A-123.45", "29-A1-2345", false),
        ("29A-123.45", "29A-123.46", false),
        ("29A-123.45", "2Đ", false),
    ] {
        let issue =
            Kind::Credential(ChangeCredential { key: key(2), change: Some(Change::Issue(plate(new))) });
        for write in [issue, add(owner("Lê Nga", plate(new)))] {
            let reason = |held| {
                let mut r = register([owner("Lê Lan", held), person("Lê Mai", Female, "1990")]);
                run(&mut r, write.clone()).rejection().map(|why| why.reason)
            };
            assert_eq!(reason(plate(held)), is_same.then_some(IdentifierTaken as i32), "{held}, {new}");
            assert_eq!(reason(Credential { status: CredentialStatus::Revoked.into(), ..plate(held) }), None);
        }
    }
}

#[test]
fn moves_and_a_death_keep_their_order() {
    let mut r = couple();
    applied(&run(&mut r, moves_to("Số 1", Some("2026-01-10"))));
    applied(&run(&mut r, moves_to("Số 2", Some("2026-03-10"))));
    let redates = |path, detail, since| {
        let (permanent_residence, permanent_residence_since) = (at("00070", detail), Some(date(since)));
        patches(path, Person { permanent_residence, permanent_residence_since, ..Person::default() })
    };
    let (address, since) = ("permanent_residence", "permanent_residence_since");
    for (wrong, right) in [
        (dies(1, "2026-03-09"), dies(1, "2026-03-10")),
        (redates(since, "Số 2", "2025"), redates(since, "Số 2", "2026")),
        (redates(address, "Số 3", "2026-03-09"), redates(address, "Số 3", "2026-03-11")),
    ] {
        assert_eq!((warnings(&r, wrong.clone()), warnings(&r, right)), (vec![EventDate], vec![]));
        assert_eq!(doubts(&mut r.clone(), confirming(&[EventDate]), wrong), NONE);
    }
    assert_eq!(warnings(&r, moves_to("Số 2", Some("2026-01-09"))), [Doubt::EarlierFact]);
    assert_eq!(warnings(&r, moves_to("Số 2", Some("2026-01-10"))), [Doubt::ActCorrected]);
    applied(&run(&mut r, dies(1, "2026-04-01")));
    for write in
        [sets_status(PhysicalStatusKind::Deceased, Some("2026-02")), redates(since, "Số 2", "2026-05")]
    {
        assert_eq!(warnings(&r, write), [EventDate]);
    }
}

#[test]
fn marriage_recorded_again_says_what_it_changes() {
    let proven = |on, document: &str| {
        let Kind::Event(mut event) = marries(1, 2, on) else { panic!("a marriage is an event") };
        event.source = Some(Provenance { document: document.into(), ..Provenance::default() });
        Kind::Event(event)
    };
    let mut r = couple();
    applied(&run(&mut r, proven("2020-12", "KH 9")));
    applied(&run(&mut r, marries_unregistered(3, "Vũ Thị Ba", "1990")));
    for write in
        [marries(2, 1, "2021"), proven("2020-12", "KH 77"), marries_unregistered(3, "Vũ Thị Ba", "1991")]
    {
        assert_eq!(warnings(&r, write), [MarriageRecorded]);
    }
    assert_eq!(warnings(&r, proven("2020-12-05", "KH 9")), NONE, "a more precise date");
    for changes in [true, false] {
        assert_eq!(applied(&run(&mut r, proven("2020-12", "KH 77"))).2, changes);
    }
    assert_eq!([1, 2].map(|uid| record(&r, uid).provenance.len()), [2, 2]);
}

#[test]
fn adoption_names_the_replaced_parents_and_adopters_who_are_no_couple() {
    use Doubt::{AdoptersNotMarried, FatherReplaced, MotherReplaced};
    let parent = |kind: RelationKind| RelatedPerson { kind: kind.into(), ..numbered("") };
    let relations = vec![parent(RelationKind::Mother), parent(RelationKind::Father)];
    let mut r = couple();
    applied(&run(&mut r, marries(1, 2, "1985")));
    applied(&run(&mut r, add(Person { relations, ..person("Hồ Bé", Male, "2020") })));
    applied(&run(&mut r, add(person("Hồ Côi", Male, "2020"))));
    for (child, mother, father, expected) in [
        (4, key(2), None, &[MotherReplaced][..]),
        (4, None, key(1), &[FatherReplaced]),
        (4, key(2), key(1), &[MotherReplaced, FatherReplaced]),
        (5, key(2), key(1), NONE),
        (5, key(2), key(3), &[AdoptersNotMarried]),
    ] {
        let adoption = event(Life::Adoption(Adoption {
            child: key(child),
            mother,
            father,
            birth_name: None,
            ..Adoption::default()
        }));
        assert_eq!(warnings(&r, adoption.clone()), expected);
        applied(&run(&mut r.clone(), adoption));
    }
}

#[test]
fn changes_to_a_household_are_named() {
    use Doubt::{HeadLeaves, LeavesHousehold, NoHead};
    let (r, away) = (family(), || at("00004", "Số 1"));
    for (write, expected) in [
        (moves(&[(3, Unspecified)], "", away()), &[LeavesHousehold][..]),
        (moves(&[(3, Child), (4, Child)], "HK2", away()), &[NoHead]),
        (moves(&[(1, Spouse)], "HK1", at("00070", "Số 9")), &[NoHead]),
        (moves(&[(3, Head), (4, Sibling)], "HK2", away()), NONE),
        (dies(1, "2026-06-15"), &[HeadLeaves]),
        (dies(2, "2026-06-15"), NONE),
    ] {
        assert_eq!(warnings(&r, write.clone()), expected);
        applied(&run(&mut r.clone(), write));
    }
}

/// Both were born on 2 January 1970.
fn imported_couple(has_stated_husband: bool) -> Register {
    imported(numbered("001170000002"), has_stated_husband.then(|| numbered("001070000001")))
}

fn divorces(one: u64, other: u64, on: &str) -> Kind {
    event(Life::Divorce(Divorce {
        one: key(one),
        other: key(other).filter(|_| other != 0),
        on: Some(date(on)),
    }))
}

#[test]
fn divorce_before_the_age_of_marriage_needs_confirmation() {
    let r = imported_couple(true);
    for write in [divorces(1, 2, "1975"), divorces(2, 0, "1960"), divorces(2, 1, "1990-01-01")] {
        assert_eq!(warnings(&r, write), [EventDate, Doubt::OlderThanRecord]);
    }
    assert_eq!(warnings(&r, divorces(2, 1, "1990-01-02")), [Doubt::OlderThanRecord]);
}

#[test]
fn annulled_marriage_of_an_imported_couple_restores_their_records() {
    let annul = |one, other| {
        event(Life::AnnulMarriage(AnnulMarriage { one: key(one), other: key(other), grounds: grounds() }))
    };
    let records = |r: &Register| [1, 2].map(|uid| Person { record_revision: 0, ..record(r, uid) });
    for (has_stated_husband, one, other) in [(true, 1, 2), (false, 1, 2), (false, 2, 1)] {
        let mut r = imported_couple(has_stated_husband);
        let before = records(&r);
        applied(&run(&mut r, marries(1, 2, "1995-06-05")));
        for changes in [true, false] {
            assert_eq!(applied(&run(&mut r, annul(one, other))).2, changes);
            assert_eq!(records(&r), before);
        }
    }
    let mut r = imported_couple(true);
    applied(&run(&mut r, marries(1, 2, "1995-06-05")));
    applied(&run(&mut r, divorces(1, 2, "2000")));
    let divorced = records(&r);
    applied(&run(&mut r, annul(1, 2)));
    assert_eq!(records(&r), divorced, "the imported marriage stays ended");
}
