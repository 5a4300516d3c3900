//! Scenario tests for annulments. They differ in what happens between the mistake and its annulment.

use ErrorReason::{Doubtful, EventConflict};
use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    AnnulDeath, AnnulMarriage, AnnulMerge, AnnulledKind, Birth, CancelPersonalId, ChangeCredential,
    ChangeEid, Correction, Credential, CredentialKey, CredentialStatus, CredentialStatusChange,
    CredentialType, Death, Divorce, EidAccountState, EidLevel, EidState, ErrorReason, Event, Gender, Grounds,
    HouseholdReturn, HouseholdRole, MaritalStatus, Marriage, Move, Mover, Person, PersonKey,
    PhysicalStatusKind, Rejection, RelatedPerson, RelationKind, RequestContext, ResidenceKind,
    RevivePersonalId, Write, WriteOutcome,
};
use dancu_proto::store::Command;
use dancu_proto::store::command::Op;
use dancu_testkit::events::Events;
use dancu_testkit::fixtures::{address, context, plain_person};

use crate::command::tests::life_events::{TODAY, event, key, merge, of, register, run, run_as};
use crate::command::tests::model::Register;
use crate::command::tests::{applied, patch, record, refused};
use crate::command::{decide, reply};
use crate::date::tests::date;
use crate::level::HIGHEST;

pub(crate) fn grounds() -> Option<Grounds> {
    Some(Grounds { reason: "another person".into(), legal_basis: "12/2026".into() })
}

/// Runs a write with all plausibility warnings confirmed.
pub(crate) fn run_confirmed(r: &mut Register, write: Kind) -> WriteOutcome {
    run_as(r, RequestContext { confirmed: Events::confirmed(), ..context() }, write)
}

fn does(r: &mut Register, life: Life) -> WriteOutcome {
    run(r, event(life))
}

fn dies(uid: u64) -> Life {
    Life::Death(Death { person: key(uid), on: Some(TODAY), missing: false })
}

fn marries(one: u64, other: u64) -> Life {
    Life::Marriage(Marriage { one: key(one), other: key(other), unregistered: None, on: Some(TODAY) })
}

fn lives(uid: u64) -> AnnulDeath {
    AnnulDeath { person: key(uid), grounds: grounds(), ..AnnulDeath::default() }
}

fn never_married(one: u64, other: u64) -> Life {
    Life::AnnulMarriage(AnnulMarriage { one: key(one), other: key(other), grounds: grounds() })
}

fn two_people(duplicate: Option<PersonKey>) -> AnnulMerge {
    AnnulMerge { duplicate, grounds: grounds(), ..AnnulMerge::default() }
}

fn moves(file: &str, who: &[(u64, HouseholdRole)]) -> Life {
    let movers = who.iter().map(|&(uid, role)| Mover { person: key(uid), household_role: role.into() });
    Life::Move(Move {
        movers: movers.collect(),
        to: Some(address("79", "Số 1")),
        kind: ResidenceKind::Permanent.into(),
        residence_file_no: file.into(),
        ..Move::default()
    })
}

fn spouse(r: &Register, uid: u64) -> Option<u64> {
    let relations = record(r, uid).relations;
    relations.iter().find(|it| it.kind() == RelationKind::Spouse).map(|it| it.person_uid)
}

fn home(r: &Register, uid: u64) -> (String, HouseholdRole) {
    let person = record(r, uid);
    (person.residence_file_no.clone(), person.household_role())
}

/// An (1, head) and Bình (2) are married and live in HS1; Chi (3) and Dũng (4) are single and live elsewhere.
fn town() -> Register {
    let man = |year| of(Gender::Male, year);
    let account = EidAccountState {
        level: EidLevel::EidLevel1.into(),
        state: EidState::Unlocked.into(),
        lock_reason: String::new(),
    };
    let an = Person { eid_account: Some(account), ..man(1960) };
    let mut r = register([an, of(Gender::Female, 1962), of(Gender::Female, 1964), man(1966)]);
    r.counters.level = HIGHEST;
    applied(&does(&mut r, marries(1, 2)));
    applied(&does(&mut r, moves("HS1", &[(1, HouseholdRole::Head), (2, HouseholdRole::Spouse)])));
    r
}

fn married(r: &Register, one: u64, other: u64) -> bool {
    let both = [(one, other), (other, one)];
    both.iter().all(|&(uid, of)| {
        spouse(r, uid) == Some(of) && record(r, uid).marital_status() == MaritalStatus::Married
    })
}

#[test]
fn death_of_the_wrong_person_is_annulled_completely() {
    let mut r = town();
    let before = [record(&r, 1), record(&r, 2)];
    applied(&does(&mut r, dies(1)));
    let mistake = r.counters.revision;
    let annul = Life::AnnulDeath(lives(1));
    assert_eq!(applied(&does(&mut r, annul.clone())), (1, mistake + 1, true));
    for was in before {
        let now = record(&r, was.uid);
        assert_eq!(now, Person { record_revision: now.record_revision, ..was });
    }
    // The history has the mistake and its annulment.
    let past: Vec<_> =
        r.history.iter().filter_map(|row| row.person.as_ref()).filter(|it| it.uid == 1).collect();
    let dead = past.last().unwrap();
    assert_eq!(dead.record_revision, mistake);
    assert_eq!(dead.physical_status.unwrap().kind(), PhysicalStatusKind::Deceased);
    for uid in [1, 2] {
        let annuls = r.persons[&uid].annuls.clone().unwrap();
        assert_eq!(
            (annuls.kind(), annuls.revision, annuls.grounds),
            (AnnulledKind::Death, mistake, grounds())
        );
    }
    assert!(!applied(&does(&mut r, annul)).2, "it is taken back once");
    let never = does(&mut r, Life::AnnulDeath(lives(3)));
    assert_eq!(refused(&never), (EventConflict, "annul_death.person"));
}

#[test]
fn annulling_a_death_after_the_widow_married_again_needs_confirmation() {
    let mut r = town();
    for life in [dies(1), marries(2, 4)] {
        applied(&does(&mut r, life));
    }
    let refusal = (Doubtful, "annul_death.person");
    assert_eq!(refused(&does(&mut r, Life::AnnulDeath(lives(1)))), refusal);
    // Law 52/2014/QH13 article 67: the later marriage stands.
    let mut stands = r.clone();
    applied(&run_confirmed(&mut stands, event(Life::AnnulDeath(lives(1)))));
    assert!(married(&stands, 2, 4) && spouse(&stands, 1).is_none());
    assert_eq!(record(&stands, 1).marital_status(), MaritalStatus::DivorcedOrWidowed);
    // A divorce does not undo it; its annulment does.
    let mut divorced = r.clone();
    let divorce = Life::Divorce(Divorce { one: key(2), other: key(4), on: Some(TODAY) });
    applied(&does(&mut divorced, divorce));
    assert_eq!(refused(&does(&mut divorced, Life::AnnulDeath(lives(1)))), refusal);
    for r in [&mut r, &mut divorced] {
        applied(&does(r, never_married(2, 4)));
        applied(&does(r, Life::AnnulDeath(lives(1))));
        assert!(married(r, 1, 2));
        assert_eq!((spouse(r, 4), record(r, 4).marital_status()), (None, MaritalStatus::Unspecified));
        // The annulment refers to the earlier marriage, and the history still has the statuses from before it.
        applied(&does(r, never_married(1, 2)));
        assert_eq!(record(r, 2).marital_status(), MaritalStatus::Unspecified);
    }
}

#[test]
fn marriage_that_ended_meanwhile_stays_ended() {
    let mut r = town();
    for life in [dies(1), dies(2), Life::AnnulDeath(lives(1))] {
        applied(&does(&mut r, life));
    }
    assert_eq!((spouse(&r, 1), record(&r, 1).marital_status()), (None, MaritalStatus::DivorcedOrWidowed));
    let mut r = town();
    for life in [dies(1), never_married(2, 1), Life::AnnulDeath(lives(1))] {
        applied(&does(&mut r, life));
    }
    for uid in [1, 2] {
        assert_eq!((spouse(&r, uid), record(&r, uid).marital_status()), (None, MaritalStatus::Unspecified));
    }
}

#[test]
fn household_may_have_another_head_since() {
    let returned = |r: &mut Register, household| {
        let outcome = does(r, Life::AnnulDeath(AnnulDeath { household, ..lives(1) }));
        match outcome.outcome.clone() {
            Some(Outcome::Rejected(_)) => Err(refused(&outcome).1.to_owned()),
            _ => Ok(home(r, 1)),
        }
    };
    let mut r = town();
    applied(&does(&mut r, dies(1)));
    // The widow is the new head; her late husband's role follows from their link.
    let mut widow = r.clone();
    applied(&does(&mut widow, moves("HS1", &[(2, HouseholdRole::Head)])));
    assert_eq!(returned(&mut widow, None), Ok(("HS1".into(), HouseholdRole::Spouse)));
    // The new head is not related to him, so the registry cannot know his role.
    let mut r2 = r.clone();
    applied(&does(&mut r2, moves("HS1", &[(4, HouseholdRole::Head)])));
    assert_eq!(returned(&mut r2, None), Err("annul_death.household".into()));
    let role = HouseholdRole::Sibling.into();
    let stated = Some(HouseholdReturn { role, stays_out: false });
    assert_eq!(returned(&mut r2.clone(), stated), Ok(("HS1".into(), HouseholdRole::Sibling)));
    let out = Some(HouseholdReturn { stays_out: true, ..HouseholdReturn::default() });
    assert_eq!(returned(&mut r2, out), Ok((String::new(), HouseholdRole::Unspecified)));
    // All members have left: the file is empty, or belongs to others.
    applied(&does(&mut r, moves("HS2", &[(2, HouseholdRole::Head)])));
    assert_eq!(returned(&mut r.clone(), None), Ok(("HS1".into(), HouseholdRole::Head)));
    applied(&does(&mut r, moves("HS1", &[(3, HouseholdRole::OtherRelative)])));
    assert_eq!(returned(&mut r, None), Err("annul_death.household".into()));
}

#[test]
fn account_locked_for_another_reason_stays_locked() {
    let mut r = town();
    applied(&does(&mut r, dies(1)));
    let lock = ChangeEid {
        key: key(1),
        state: EidState::Locked.into(),
        lock_reason: "fraud".into(),
        ..Default::default()
    };
    applied(&run(&mut r, Kind::Eid(lock)));
    applied(&does(&mut r, Life::AnnulDeath(lives(1))));
    let account = record(&r, 1).eid_account.unwrap();
    assert_eq!((account.state(), account.lock_reason.as_str()), (EidState::Locked, "fraud"));
}

#[test]
fn named_card_is_reinstated_if_it_was_in_use() {
    let mut r = town();
    let card =
        |number: &str| CredentialKey { r#type: CredentialType::Passport.into(), number: number.into() };
    let change = |change| Kind::Credential(ChangeCredential { key: key(1), change: Some(change) });
    let revoke = |number: &str| {
        let status = CredentialStatus::Revoked.into();
        change(Change::Status(CredentialStatusChange {
            credential: Some(card(number)),
            status,
            since: Some(TODAY),
        }))
    };
    for number in ["C1", "C2", "C3"] {
        let CredentialKey { r#type, number } = card(number);
        applied(&run(&mut r, change(Change::Issue(Credential { r#type, number, ..Credential::default() }))));
    }
    applied(&run(&mut r, revoke("C3")));
    applied(&does(&mut r, dies(1)));
    for number in ["C1", "C2"] {
        applied(&run(&mut r, revoke(number)));
    }
    let annul = |numbers: &[&str]| {
        let reinstate = numbers.iter().map(|number| card(number)).collect();
        Life::AnnulDeath(AnnulDeath { reinstate, ..lives(1) })
    };
    let lost = does(&mut r, annul(&["C1", "C3"]));
    assert_eq!(refused(&lost), (EventConflict, "annul_death.reinstate[1]"));
    let unknown = does(&mut r, annul(&["C4"]));
    assert_eq!(refused(&unknown), (ErrorReason::CredentialNotFound, "annul_death.reinstate[0]"));
    applied(&does(&mut r, annul(&["C1"])));
    let held = record(&r, 1).credentials;
    let status: Vec<_> = held.iter().map(|card| (card.status(), card.status_since.is_some())).collect();
    use CredentialStatus::{Revoked, Valid};
    assert_eq!(status, [(Valid, false), (Revoked, true), (Revoked, true)]);
}

#[test]
fn annulled_death_of_a_missing_person_restores_missing() {
    let mut r = town();
    let kind = |r: &Register| record(r, 1).physical_status.unwrap().kind();
    applied(&does(&mut r, Life::Death(Death { person: key(1), on: Some(TODAY), missing: true })));
    applied(&does(&mut r, dies(1)));
    let there = Life::AnnulDeath(AnnulDeath { missing: true, ..lives(1) });
    assert_eq!(refused(&does(&mut r, there.clone())), (EventConflict, "annul_death.person"));
    for changes in [true, false] {
        assert_eq!(applied(&does(&mut r, Life::AnnulDeath(lives(1)))).2, changes);
        assert!(kind(&r) == PhysicalStatusKind::Missing && married(&r, 1, 2));
    }
    for changes in [true, false] {
        assert_eq!(applied(&does(&mut r, there.clone())).2, changes);
        assert_eq!(kind(&r), PhysicalStatusKind::Alive);
    }
}

#[test]
fn death_without_history_can_be_annulled_only_as_a_fact() {
    let annulled = |level| {
        let mut r = town();
        r.counters.level = level;
        applied(&does(&mut r, dies(1)));
        r.history.clear();
        does(&mut r, Life::AnnulDeath(lives(1)))
    };
    assert_eq!(refused(&annulled(1)), (EventConflict, "annul_death.person"));
    applied(&annulled(HIGHEST));
}

#[test]
fn annulled_marriage_leaves_no_divorced_status() {
    let mut r = town();
    let divorce = |one, other| Life::Divorce(Divorce { one: key(one), other: key(other), on: Some(TODAY) });
    for life in [divorce(1, 2), marries(1, 3), divorce(1, 3), never_married(1, 3)] {
        applied(&does(&mut r, life));
    }
    // He is divorced from his first wife; the second marriage never counted.
    let status = |r: &Register| [1, 2, 3].map(|uid| record(r, uid).marital_status());
    use MaritalStatus::{DivorcedOrWidowed, Unspecified};
    assert_eq!(status(&r), [DivorcedOrWidowed, DivorcedOrWidowed, Unspecified]);
    assert!(!applied(&does(&mut r, never_married(3, 1))).2);
    applied(&does(&mut r, never_married(1, 2)));
    assert_eq!(status(&r), [Unspecified; 3]);
    assert_eq!(refused(&does(&mut r, never_married(2, 3))), (EventConflict, "annul_marriage.other"));
}

#[test]
fn annulled_merge_restores_both_records() {
    let [tung, ky] = ["079091001777", "001155001778"];
    let person = |given, id, gender: Gender, year| Person {
        personal_id: String::from(id),
        gender: gender.into(),
        birth_date: Some(date(year, 3, 3)),
        nationalities: vec!["VN".into()],
        ..plain_person(given, "")
    };
    let mut r = register([person("Tùng", tung, Gender::Male, 1991), person("Kỷ", ky, Gender::Female, 1955)]);
    r.counters.level = HIGHEST;
    let by_id = |id: &str| Some(PersonKey { key: Some(Key::PersonalId(id.into())) });
    let before = [record(&r, 1), record(&r, 2)];
    applied(&run_confirmed(&mut r, merge(1, 2)));
    let own = does(&mut r, Life::AnnulMerge(two_people(by_id(tung))));
    assert_eq!(refused(&own), (EventConflict, "annul_merge.duplicate"));
    assert_eq!(applied(&does(&mut r, Life::AnnulMerge(two_people(by_id(ky))))).0, 2);
    for was in before {
        let now = record(&r, was.uid);
        assert_eq!(now, Person { record_revision: now.record_revision, ..was });
    }
    assert_eq!((r.personal_ids[ky].person_uid, r.personal_ids[ky].cancelled), (2, false));
    assert!(!applied(&does(&mut r, Life::AnnulMerge(two_people(by_id(ky))))).2);
}

#[test]
fn changes_since_a_merge_stay_with_the_survivor() {
    let mut r = town();
    applied(&run_confirmed(&mut r, merge(4, 1)));
    assert!(married(&r, 4, 2));
    let child = Some(of(Gender::Male, 1990));
    let birth = Birth { child, mother: key(2), father: key(1), ..Birth::default() };
    applied(&does(&mut r, Life::Birth(birth)));
    let annul = Life::AnnulMerge(two_people(key(1)));
    let refusal = (Doubtful, "annul_merge.duplicate");
    assert_eq!(refused(&does(&mut r, annul.clone())), refusal);
    let mut widowed = r.clone();
    applied(&run_confirmed(&mut r, event(annul.clone())));
    assert!(married(&r, 1, 2) && home(&r, 1) == ("HS1".into(), HouseholdRole::Head));
    assert_eq!((spouse(&r, 4), record(&r, 4).marital_status()), (None, MaritalStatus::Unspecified));
    let father = record(&r, 5).relations.iter().find(|it| it.kind() == RelationKind::Father).cloned();
    assert_eq!(father.unwrap().person_uid, 4);
    // The wife died meanwhile, so her husband, the duplicate, is a widower.
    applied(&does(&mut widowed, dies(2)));
    applied(&run_confirmed(&mut widowed, event(annul)));
    let status = [1, 4].map(|uid| record(&widowed, uid).marital_status());
    assert_eq!(status, [MaritalStatus::DivorcedOrWidowed, MaritalStatus::Unspecified]);
}

#[test]
fn personal_id_in_use_by_the_survivor_blocks_the_annulment() {
    let [a, b] = ["001090000001", "001090000002"];
    let person = |id| Person { gender: Gender::Male.into(), ..plain_person("An", id) };
    let mut r = register([person(a), person(b)]);
    r.counters.level = HIGHEST;
    applied(&run_confirmed(&mut r, merge(1, 2)));
    let revive = |id: &str| {
        let personal_id = id.into();
        event(Life::RevivePersonalId(RevivePersonalId { personal_id, grounds: grounds(), replace: true }))
    };
    applied(&run(&mut r, revive(b)));
    let annul = || event(Life::AnnulMerge(two_people(key(2))));
    assert_eq!(refused(&run_confirmed(&mut r, annul())), (EventConflict, "annul_merge.duplicate"));
    applied(&run(&mut r, revive(a)));
    applied(&run_confirmed(&mut r, annul()));
    for (uid, id) in [(1, a), (2, b)] {
        assert_eq!(
            (record(&r, uid).personal_id.as_str(), record(&r, uid).cancelled_personal_ids.len()),
            (id, 0)
        );
    }
}

#[test]
fn unregistered_spouse_is_restored() {
    let mut r = register([of(Gender::Male, 1960)]);
    r.counters.level = HIGHEST;
    let unregistered = Some(RelatedPerson { name: "Anna".into(), ..RelatedPerson::default() });
    let marriage = Marriage { one: key(1), other: None, unregistered, on: Some(TODAY) };
    applied(&does(&mut r, Life::Marriage(marriage)));
    let married = record(&r, 1);
    applied(&does(&mut r, dies(1)));
    applied(&does(&mut r, Life::AnnulDeath(lives(1))));
    assert_eq!(record(&r, 1).relations, married.relations);
    let annul = AnnulMarriage { one: key(1), other: None, grounds: grounds() };
    applied(&does(&mut r, Life::AnnulMarriage(annul)));
    assert!(record(&r, 1).relations.is_empty());
    assert_eq!(record(&r, 1).marital_status(), MaritalStatus::Unspecified);
}

#[test]
fn merges_are_annulled_last_first() {
    let mut r = register([of(Gender::Male, 1960), of(Gender::Male, 1960), of(Gender::Male, 1960)]);
    r.counters.level = HIGHEST;
    applied(&run_confirmed(&mut r, merge(2, 3)));
    applied(&run_confirmed(&mut r, merge(1, 2)));
    let annul = |uid| event(Life::AnnulMerge(two_people(key(uid))));
    assert_eq!(refused(&run_confirmed(&mut r, annul(3))), (EventConflict, "annul_merge.duplicate"));
    applied(&run_confirmed(&mut r, annul(2)));
    applied(&run_confirmed(&mut r, annul(3)));
    assert!([1, 2, 3].iter().all(|&uid| record(&r, uid).merged_into == 0));
}

#[test]
fn cancelled_personal_id_is_revived() {
    let [a, b] = ["001090000001", "001090000002"];
    let mut r = register([Person { gender: Gender::Male.into(), ..plain_person("An", a) }]);
    r.counters.level = HIGHEST;
    let revive = |id: &str, replace| {
        let personal_id = id.into();
        Life::RevivePersonalId(RevivePersonalId { personal_id, grounds: grounds(), replace })
    };
    let ids = |r: &Register| (record(r, 1).personal_id, record(r, 1).cancelled_personal_ids);
    applied(&run(&mut r, Kind::CancelPersonalId(CancelPersonalId { personal_id: a.into() })));
    applied(&does(&mut r, revive(a, false)));
    assert_eq!(ids(&r), (a.into(), vec![]));
    assert!(!r.personal_ids[a].cancelled && !applied(&does(&mut r, revive(a, false))).2);
    // Another number was assigned meanwhile.
    let another = Person { personal_id: b.into(), ..Person::default() };
    applied(&r.write(patch(Key::PersonUid(1), &["personal_id"], another, 0)));
    let refusal = (EventConflict, "revive_personal_id.replace");
    assert_eq!(refused(&does(&mut r, revive(a, false))), refusal);
    applied(&does(&mut r, revive(a, true)));
    assert_eq!(ids(&r), (a.into(), vec![b.into()]));
    // After a correction, the old number contradicts the record.
    let correction = Correction {
        person: key(1),
        gender: Gender::Female.into(),
        personal_id: "001190000003".into(),
        ..Correction::default()
    };
    applied(&does(&mut r, Life::Correction(correction)));
    let refusal = (EventConflict, "revive_personal_id.personal_id");
    assert_eq!(refused(&does(&mut r, revive(a, true))), refusal);
}

/// A build that does not know the event decodes it as one without a kind.
#[test]
fn annulment_is_an_empty_event_in_the_first_version() {
    let mut r = town();
    applied(&does(&mut r, dies(1)));
    r.counters.level = 0;
    let decided = |life| {
        let op = Op::Write(Write { write: Some(event(life)) });
        let command = Command { context: Some(context()), op: Some(op), ..Command::default() };
        let Ok(decision) = decide(&r, r.counters, &command);
        decision
    };
    let nothing = Write { write: Some(Kind::Event(Event::default().into())) };
    let op = Some(Op::Write(nothing));
    let Ok(of_then) = decide(&r, r.counters, &Command { context: Some(context()), op, ..Command::default() });
    let Some(reply::Reply::Write(outcome)) = &of_then.reply.reply else { panic!("a write was answered") };
    let Some(Outcome::Rejected(Rejection { field, .. })) = &outcome.outcome else { panic!("not refused") };
    assert_eq!(field, "event");
    assert!(decided(Life::AnnulDeath(lives(1))) == of_then && decided(never_married(1, 2)) == of_then);
}

#[test]
fn annulment_records_its_grounds() {
    let mut r = register([of(Gender::Male, 1960)]);
    r.counters.level = HIGHEST;
    let with = |grounds| Life::AnnulDeath(AnnulDeath { person: key(1), grounds, ..AnnulDeath::default() });
    let cases = [
        (None, "annul_death.grounds"),
        (Some(Grounds { reason: "x".into(), legal_basis: String::new() }), "annul_death.grounds.legal_basis"),
        (Some(Grounds { reason: String::new(), legal_basis: "x".into() }), "annul_death.grounds.reason"),
    ];
    for (grounds, field) in cases {
        assert_eq!(refused(&does(&mut r, with(grounds))), (ErrorReason::FieldInvalid, field));
    }
}
