//! Tests that the index of residents follows the records, also while it is being built, and that a page reads no other rows.

use dancu_domain::level::HIGHEST;
use dancu_domain::units;
use dancu_proto::registry::{Address, ResidenceKind, UnitEdition};

use super::*;
use crate::testing::counts;
use dancu_testkit::simulated::Inline;

const COMMUNES: [&str; 3] = ["00004", "00070", "00008"];

fn living_in(n: u32, commune: &str) -> Person {
    let home =
        Address { unit_code: commune.into(), unit_edition: UnitEdition::V34.into(), ..Address::default() };
    Person { permanent_residence: Some(home), ..person(n, "An") }
}

fn moves(n: u32, commune: &str) -> Op {
    let (key, person) = (Some(by_personal_id(&personal_id(n))), Some(living_in(n, commune)));
    let update = UpdatePerson { key, person, expected_record_revision: 0 };
    Op::Write(Write { write: Some(write::Write::Update(update.into())) })
}

/// A store with `count` people, who live in the communes in turn.
fn populated(log: &mut Log, count: u32) -> Disk {
    let disk = Disk::new();
    let people = (1..=count).map(|n| log.command(create(living_in(n, COMMUNES[n as usize % 3])))).collect();
    disk.store.apply(&[log.batch(people)]).unwrap();
    disk
}

fn page(disk: &Disk, commune: &str, after: u64, limit: usize) -> Vec<u64> {
    let commune = units::commune(commune).unwrap();
    disk.store.view().residents(commune, ResidenceKind::Permanent, after, limit).unwrap()
}

#[test]
fn index_is_built_in_steps_while_people_move() {
    const PEOPLE: u32 = 2500;
    let mut log = Log { level: 1, ..Log::default() };
    let mut disk = populated(&mut log, PEOPLE);
    let mut homes: Vec<&str> = (0..=PEOPLE as usize).map(|n| COMMUNES[n % 3]).collect();
    let (mut random, mut steps) = (ChaCha8Rng::seed_from_u64(1), 0);
    log.level = HIGHEST;
    while !disk.store.view().has_resident_index().unwrap() {
        let mut commands = Vec::new();
        for turn in 0..100 {
            let (n, commune) = (random.random_range(1..=PEOPLE), COMMUNES[random.random_range(0..3)]);
            homes[n as usize] = commune;
            commands.push(log.command(moves(n, commune)));
            if turn == 50 {
                commands.push(Command { op: Some(Op::IndexResidents(Blank {})), ..Command::default() });
            }
        }
        disk.store.apply(&[log.batch(commands)]).unwrap();
        (disk, steps) = (disk.reopen(), steps + 1);
        assert!(steps <= 3, "a step adds 1,024 people");
    }
    assert_eq!(steps, 3);
    for commune in COMMUNES {
        let expected: Vec<u64> = (1..=PEOPLE.into()).filter(|uid| homes[*uid as usize] == commune).collect();
        assert_eq!(page(&disk, commune, 0, 5000), expected, "{commune}");
    }
}

#[test]
fn page_reads_only_the_rows_of_its_people() {
    let _inline = Inline::begin();
    let cost = |people| {
        let disk = populated(&mut Log { level: HIGHEST, ..Log::default() }, people);
        assert!(disk.store.view().has_resident_index().unwrap());
        let expected: Vec<u64> = (31..=60).filter(|uid| uid % 3 == 1).collect();
        counts::of(|| assert_eq!(page(&disk, COMMUNES[1], 30, 10), expected))
    };
    let (small, large) = (cost(90), cost(3000));
    assert_eq!(small, large);
    assert_eq!((large.scanned_rows, large.lookups), (10, 0));
}
