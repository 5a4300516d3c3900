//! Tests that unusual but possible events still succeed for clients of dancu's first releases. The registry can reject a
//! suspicious write until the client confirms it (a plausibility warning), but those clients cannot confirm the warnings that
//! were added later. The later warnings may therefore block their writes only if a write would make records contradict each
//! other.

use Gender::{Female, Male};
use HouseholdRole::{Head, Spouse, Unrelated, Unspecified};
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::write_outcome::Outcome;
use dancu_proto::registry::{
    Address, Adoption, Death, Doubt, Gender, HouseholdRole, Marriage, Move, Mover, RelatedPerson,
    ResidenceKind, UnitEdition,
};
use dancu_testkit::fixtures::context;

use super::applied;
use super::households::{at, moves};
use super::life_events::{event, key, run_as};
use super::model::Register;
use super::warnings::{NONE, add, born, date, doubts, person, register};
use crate::level::HIGHEST;

/// A wife (1) and her husband (2) in HK1 at Số 9, a neighbor (3), and a girl of 17 (4).
fn village(level: u32) -> Register {
    let mut r = register([
        person("Ngô Thị Vợ", Female, "1995-05-17"),
        person("Lê Văn Chồng", Male, "1990-05-17"),
        person("Vũ Văn Kia", Male, "1970-05-17"),
        person("Đỗ Thị Gái", Female, "2009-05-17"),
    ]);
    r.counters.level = level;
    let on = Some(date("2020-05-01"));
    let marriage = Marriage { one: key(1), other: key(2), on, ..Marriage::default() };
    applied(&run_as(&mut r, context(), event(Life::Marriage(marriage))));
    let home = moves(&[(1, Head), (2, Spouse)], "HK1", at("00070", "Số 9"));
    applied(&run_as(&mut r, context(), home));
    r
}

fn stays(to: Option<Address>, kind: ResidenceKind) -> Kind {
    let movers = vec![Mover { person: key(3), household_role: 0 }];
    event(Life::Move(Move { movers, to, kind: kind.into(), ..Move::default() }))
}

/// The non-blocking warnings in the reply to an applied write.
fn named(r: &mut Register, write: Kind) -> Vec<Doubt> {
    match run_as(r, context(), write).outcome {
        Some(Outcome::Written(written)) => written.unusual().collect(),
        other => panic!("not written: {other:?}"),
    }
}

#[test]
fn non_interactive_unusual_event_is_written_and_reported() {
    let before =
        |code: &str| at(code, "Số 1").map(|to| Address { unit_edition: UnitEdition::V63.into(), ..to });
    let adoption = Adoption { child: key(4), father: key(3), ..Adoption::default() };
    let cases = [
        (born(person("Lê Bé", Female, "2026-03-01"), 1, 3), Doubt::OtherFather),
        (event(Life::Adoption(adoption)), Doubt::AdopterAge),
        (moves(&[(3, Unrelated)], "HK1", at("00004", "Số 1")), Doubt::HouseholdAddress),
        (moves(&[(1, Unspecified)], "", at("00004", "Số 1")), Doubt::HeadLeaves),
        (stays(at("00070", "Số 1"), ResidenceKind::Temporary), Doubt::TemporaryTerm),
        (stays(before("00001"), ResidenceKind::Current), Doubt::FormerUnit),
    ];
    for (write, doubt) in cases {
        let mut r = village(HIGHEST);
        assert_eq!(doubts(&mut r, context(), write.clone()), [doubt], "an officer is asked");
        // Older builds do not know this field of the reply.
        assert_eq!(named(&mut village(1), write.clone()), NONE);
        assert_eq!(named(&mut r, write), [doubt]);
        assert!(r.persons.values().all(|row| row.written_by == Some(context())));
    }
}

/// A family that moves one after the other, the head first.
#[test]
fn household_moves_one_by_one() {
    let mut r = village(HIGHEST);
    let to = || at("00004", "Số 1");
    assert_eq!(named(&mut r, moves(&[(1, Head)], "HK2", to())), [Doubt::HeadLeaves]);
    assert_eq!(named(&mut r, moves(&[(2, Spouse)], "HK2", to())), NONE);
    assert_eq!(named(&mut r, moves(&[(1, Head)], "HK2", at("00070", "Số 3"))), [Doubt::HouseholdAddress]);
    assert_eq!(named(&mut r, moves(&[(2, Spouse)], "HK2", at("00070", "Số 3"))), NONE);
}

#[test]
fn contradiction_is_refused_for_every_caller() {
    let dies = |on| event(Life::Death(Death { person: key(1), on: Some(date(on)), missing: false }));
    let unregistered = Some(RelatedPerson { name: "Lê Văn Ông".into(), ..RelatedPerson::default() });
    let on = Some(date("2015-10-10"));
    let again = event(Life::Marriage(Marriage { one: key(1), unregistered, on, other: None }));
    let mut r = village(HIGHEST);
    applied(&run_as(&mut r, context(), born(person("Lê Cả", Female, "2026-01-10"), 1, 2)));
    let mut widow = r.clone();
    let late = event(Life::Death(Death { person: key(2), on: Some(date("2026-06-15")), missing: false }));
    applied(&run_as(&mut widow, context(), late));
    for (mut r, write, doubt) in [
        (r.clone(), born(person("Lê Út", Female, "2026-04-15"), 1, 2), Doubt::BirthInterval),
        (r, dies("2019-01-01"), Doubt::EventDate),
        (widow, again, Doubt::UnendedMarriage),
    ] {
        let outcome = run_as(&mut r, context(), write).outcome;
        let Some(Outcome::Rejected(why)) = outcome else { panic!("{doubt:?} is refused") };
        assert_eq!(why.doubts().collect::<Vec<_>>(), [doubt]);
    }
}

#[test]
fn write_without_a_change_names_no_doubts() {
    let mut r = village(HIGHEST);
    applied(&run_as(&mut r, context(), add(person("Hồ Văn Xa", Male, "1980"))));
    let joins = || moves(&[(5, Unrelated)], "HK1", at("00004", "Số 1"));
    assert_eq!(named(&mut r, joins()), [Doubt::HouseholdAddress]);
    assert_eq!(named(&mut r, joins()), NONE);
    assert_eq!(doubts(&mut r, context(), joins()), NONE, "nor is an officer asked again");
}
