//! Tests that a province cannot gain access to a person from elsewhere, except by becoming their permanent residence.

use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    AccessPolicy, Address, Adoption, Agency, ApplyPoliciesRequest, Birth, Doubt, ErrorReason, Gender,
    HouseholdRole, LegalBasis, Marriage, Move, Mover, Operation, PartialDate, PersonField, ResidenceKind,
    UnitEdition, Write, WriteOutcome,
};
use dancu_testkit::fixtures::context;

use super::life_events::{TODAY, event, key, merge, of, run, run_as};
use super::model::Register;
use super::prelude::*;
use super::{applied, create, patch, record, refused, update};
use crate::date;
use crate::level::HIGHEST;

pub(crate) fn home(province: &str) -> Option<Address> {
    Some(Address { unit_code: province.into(), unit_edition: UnitEdition::V34.into(), ..Address::default() })
}

fn confirming() -> RequestContext {
    let confirmed = (1..32).filter(|it| Doubt::try_from(*it).is_ok()).chain([Doubt::BackdatedMove.into()]);
    RequestContext { confirmed: confirmed.collect(), ..context() }
}

/// A registry of these people, and an agency of these provinces that may read and write everything and has these further rights.
pub(crate) fn register(
    people: impl IntoIterator<Item = Person>,
    provinces: &[&str],
    rights: &[Operation],
) -> Register {
    let mut register = Register::default();
    (register.counters.level, register.counters.time_ms) =
        (HIGHEST, date::end_in_viet_nam(&TODAY) - 3_600_000);
    for person in people {
        applied(&run_as(&mut register, confirming(), create(person).write.unwrap()));
    }
    let fields: Vec<i32> = (1..64).filter(|it| PersonField::try_from(*it).is_ok()).collect();
    let policy = AccessPolicy {
        name: "p".into(),
        law: "a law".into(),
        purposes: vec!["*".into()],
        legal_bases: vec![LegalBasis::Unspecified.into()],
        read: fields.clone(),
        write: fields,
        operations: (1..=Operation::Eid as i32).chain(rights.iter().map(|it| *it as i32)).collect(),
        sensitive: true,
        ..AccessPolicy::default()
    };
    let provinces = provinces.iter().map(|code| (*code).to_owned()).collect();
    let agency =
        Agency { agency_id: context().agency_id, policies: vec!["p".into()], provinces, ..Agency::default() };
    let all = ApplyPoliciesRequest { policies: vec![policy], agencies: vec![agency], ..Default::default() };
    assert_eq!(register.run(Op::ApplyPolicies(all)).reply, Some(reply::Reply::PolicyChanged(true)));
    register
}

/// Sends a write as the agency, which confirms all warnings.
pub(crate) fn send(register: &mut Register, write: Kind) -> WriteOutcome {
    send_as(register, confirming(), write)
}

/// Like [`send`], with the given request context.
pub(crate) fn send_as(register: &mut Register, context: RequestContext, write: Kind) -> WriteOutcome {
    let op = Some(Op::Write(Write { write: Some(write) }));
    let command = Command { context: Some(context), op, licensed: true, ..Command::default() };
    let Ok(decision) = decide(register, register.counters, &command);
    register.execute(&decision);
    match decision.reply.reply {
        Some(reply::Reply::Write(outcome)) => outcome,
        Some(reply::Reply::Rejected(why)) => why.into(),
        other => panic!("a write was answered with {other:?}"),
    }
}

pub(crate) fn moves(uid: u64, kind: ResidenceKind, province: &str, file: &str) -> Kind {
    let role = if file.is_empty() { HouseholdRole::Unspecified } else { HouseholdRole::Head };
    let day = Some(TODAY).filter(|_| kind == ResidenceKind::Temporary);
    event(Life::Move(Move {
        movers: vec![Mover { person: key(uid), household_role: role.into() }],
        to: home(province),
        kind: kind.into(),
        residence_file_no: file.into(),
        since: day,
        until: day,
    }))
}

/// A temporary move for today's date in another year.
pub(crate) fn stays_in(uid: u64, province: &str, year: u32) -> Kind {
    let day = Some(PartialDate { year, ..TODAY });
    event(Life::Move(Move {
        movers: vec![Mover { person: key(uid), ..Mover::default() }],
        to: home(province),
        kind: ResidenceKind::Temporary.into(),
        since: day,
        until: day,
        ..Move::default()
    }))
}

/// A woman of Hà Nội, a man of Bắc Ninh, and the police of Bắc Ninh.
fn two_provinces() -> Register {
    let lives = |person: Person, province| Person { permanent_residence: home(province), ..person };
    register([lives(of(Gender::Female, 1990), "01"), lives(of(Gender::Male, 1960), "24")], &["24"], &[])
}

fn has_access(register: &Register, uid: u64) -> bool {
    let licence = register.policies().covering(&context().agency_id, &context(), register.counters.time_ms);
    licence.unwrap().covers(&record(register, uid))
}

#[test]
fn stay_that_a_province_records_itself_gives_it_no_access_until_it_is_confirmed() {
    for kind in [ResidenceKind::Temporary, ResidenceKind::Current] {
        let mut r = two_provinces();
        assert!(applied(&send(&mut r, moves(1, kind, "24", ""))).2);
        assert!(!applied(&send(&mut r, moves(1, kind, "24", ""))).2, "it cannot confirm its own stay");
        assert!(!has_access(&r, 1), "{kind:?}");
        let whole =
            Person { unconfirmed_provinces: Vec::new(), other_names: vec!["Bé".into()], ..record(&r, 1) };
        applied(&r.write(update(Key::PersonUid(1), whole, 0)));
        applied(&run(&mut r, moves(1, ResidenceKind::Temporary, "79", "")));
        assert!(!has_access(&r, 1), "other writes confirm nothing");
        assert!(applied(&run(&mut r, moves(1, kind, "24", ""))).2);
        assert!(has_access(&r, 1), "{kind:?}");
    }
}

#[test]
fn merge_confirms_no_stay() {
    let lan = || Person { permanent_residence: home("01"), ..of(Gender::Female, 1990) };
    let mut r = register([lan(), lan()], &["24"], &[]);
    applied(&send(&mut r, moves(2, ResidenceKind::Temporary, "24", "")));
    applied(&run(&mut r, super::life_events::merge(1, 2)));
    assert_eq!((record(&r, 1).temporary_residences.len(), has_access(&r, 1)), (1, false));
}

#[test]
fn stay_that_has_ended_confirms_nothing() {
    for kind in [ResidenceKind::Temporary, ResidenceKind::Current] {
        let mut r = two_provinces();
        applied(&send(&mut r, moves(1, kind, "24", "")));
        applied(&send(&mut r, stays_in(1, "24", 2016)));
        for year in [2015, 2016] {
            applied(&run(&mut r, stays_in(1, "24", year)));
            assert!(!has_access(&r, 1), "{kind:?} {year}");
        }
        applied(&run(&mut r, stays_in(1, "24", TODAY.year)));
        assert!(has_access(&r, 1), "a stay is in force on its last day");
    }
}

#[test]
fn links_merges_and_households_do_not_reach_a_person_from_elsewhere() {
    let mut r = two_provinces();
    applied(&send(&mut r, moves(1, ResidenceKind::Temporary, "24", "")));
    let child =
        Some(Person { birth_date: Some(TODAY), permanent_residence: home("24"), ..of(Gender::Male, 0) });
    let joins = Person { residence_file_no: "HS2".into(), ..Person::default() };
    for write in [
        event(Life::Marriage(Marriage { one: key(2), other: key(1), unregistered: None, on: Some(TODAY) })),
        event(Life::Adoption(Adoption { child: key(1), father: key(2), ..Adoption::default() })),
        event(Life::Birth(Birth { child, mother: key(1), ..Birth::default() })),
        merge(2, 1),
        patch(Key::PersonUid(1), &["residence_file_no"], joins, 0).write.unwrap(),
    ] {
        assert_eq!(refused(&send(&mut r, write)).0, ErrorReason::PersonNotFound);
    }
    assert!(!has_access(&r, 1));
}

#[test]
fn permanent_move_transfers_the_person_and_own_residents_need_no_confirmation() {
    let mut r = two_provinces();
    applied(&send(&mut r, moves(2, ResidenceKind::Temporary, "24", "")));
    assert!(record(&r, 2).unconfirmed_provinces.is_empty());
    applied(&send(&mut r, moves(1, ResidenceKind::Temporary, "24", "")));
    applied(&send(&mut r, moves(1, ResidenceKind::Permanent, "24", "")));
    assert!(has_access(&r, 1));
}
