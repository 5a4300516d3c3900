//! Measures the disk space per record for a synthetic population, prints the result, and checks it against a limit.

use std::collections::BTreeMap;

use dancu_domain::population::Population;
use dancu_proto::registry::{Address, Atomicity, PatchPerson, UnitEdition};
use dancu_proto::store::WriteSet;
use rocksdb::{BottommostLevelCompaction, CompactOptions};

use super::*;
use crate::storage::state::{Commands, Decider, Making};

/// Number of people measured.
const PEOPLE: u64 = 50_000;
/// Number of people per command, as in an import.
const CHUNK: u64 = 500;
/// Maximum mean size of a compressed record in the person table, in bytes.
const RECORD_BYTES: u64 = 700;
/// The maximum mean size in bytes of a change of residence in a log entry. As a command, it takes 172.
const MOVE_BYTES: usize = 1500;

/// A chunk of an import, with a typical context.
fn chunk(population: &Population, number: u64) -> Command {
    let people = number * CHUNK..(number + 1) * CHUNK;
    let created = people.map(|index| match create(population.person(index)) {
        Op::Write(write) => write,
        other => panic!("not a write: {other:?}"),
    });
    let set = WriteSet { writes: created.collect(), atomicity: Atomicity::Each.into() };
    let context = context(format!("first-load-2026:{number}"));
    Command { context: Some(context), op: Some(Op::WriteSet(set)), ..Command::default() }
}

fn context(request_id: String) -> RequestContext {
    RequestContext {
        request_id,
        agency_id: "000.00.20.G01".to_owned(),
        officer_id: "import-07".to_owned(),
        procedure_code: "1.004222".to_owned(),
        purpose: "first load of the register".to_owned(),
        ..RequestContext::default()
    }
}

/// Writes everything to disk in its final form and returns the size of each table's files.
fn settled(store: &StateStore) -> BTreeMap<String, u64> {
    let live = store.live();
    live.generation.flush().unwrap();
    let mut options = CompactOptions::default();
    options.set_bottommost_level_compaction(BottommostLevelCompaction::Force);
    for table in Table::ALL {
        let all = None::<&[u8]>;
        live.generation.db().compact_range_cf_opt(live.generation.table(table), all, all, &options);
    }
    let mut bytes = BTreeMap::new();
    for file in live.generation.db().live_files().unwrap() {
        *bytes.entry(file.column_family_name).or_default() += file.size as u64;
    }
    bytes
}

/// A change of residence for one person in ten.
fn moves(population: &Population) -> Vec<(u64, Op)> {
    let mut moves = Vec::new();
    for index in (0..PEOPLE).step_by(10) {
        let mut person = population.person(index);
        person.current_residence = population.person((index + PEOPLE / 2) % PEOPLE).permanent_residence;
        moves.push((index + 1, update(index + 1, person)));
    }
    moves
}

#[test]
#[ignore = "slow"]
fn typical_record_takes_less_than_700_bytes() {
    let folder = tempfile::tempdir().unwrap();
    let store = StateStore::open(folder.path(), &StateOptions::default(), Arc::new(())).unwrap();
    let (mut log, population) = (Log::default(), Population::new(1));
    for number in 0..PEOPLE / CHUNK {
        apply_one(&store, log.batch(vec![chunk(&population, number)]));
    }
    assert_eq!(store.applied().persons, PEOPLE, "some were rejected");
    let view = store.view();
    let rows = || (1..=PEOPLE).map(|uid| view.person(uid).unwrap().unwrap());
    let plain: usize = rows().map(|row| row.encoded_len()).sum();
    let contexts: usize = rows().map(|row| row.written_by.unwrap().encoded_len()).sum();
    let tables = settled(&store);
    let each = |bytes: u64| bytes as f64 / PEOPLE as f64;
    println!("bytes a person, {PEOPLE} people:");
    println!(
        "  protobuf of the record  {:7.1}, of which {:.1} say who wrote it",
        each(plain as u64),
        each(contexts as u64)
    );
    for (table, bytes) in &tables {
        println!("  table {table:17} {:7.1}", each(*bytes));
    }
    println!("  all tables              {:7.1}", each(tables.values().sum()));
    assert!(tables["person"] > 0);
    assert!(tables["person"] <= PEOPLE * RECORD_BYTES, "{:.1} bytes a record", each(tables["person"]));

    let mut moved = 0;
    for (uid, op) in moves(&population) {
        let command = log.command(op);
        let written = written(&apply_one(&store, log.batch(vec![command])));
        assert_eq!(written.person_uid, uid);
        moved += u64::from(written.changed);
    }
    let tables = settled(&store);
    let version = |table: &str| tables[table] as f64 / moved as f64;
    println!("bytes of each of {moved} earlier versions:");
    println!("  table history           {:7.1}", version("history"));
    println!("  table superseded        {:7.1}", version("superseded"));
}

#[test]
#[ignore = "slow"]
fn audit_record_of_an_import_takes_less_than_15_bytes_a_person() {
    let folder = tempfile::tempdir().unwrap();
    let store = StateStore::open(folder.path(), &StateOptions::default(), Arc::new(())).unwrap();
    let (mut log, population) = (
        Log { level: dancu_domain::level::HIGHEST, time_ms: 1_800_000_000_000, ..Log::default() },
        Population::new(1),
    );
    for number in 0..6 {
        apply_one(&store, log.batch(vec![chunk(&population, number)]));
    }
    assert_eq!(store.recorded_writes(), 6);
    let (persons, bytes) = (store.applied().persons, settled(&store)["meta"]);
    println!("{bytes} bytes of audit records for {persons} people");
    assert!(persons > 5 * CHUNK && bytes < 15 * persons, "{bytes} bytes for {persons} people");
}

/// The size matters because every node receives the entry, including provincial nodes on slow links.
#[test]
#[ignore = "slow"]
fn move_takes_less_than_1500_bytes_of_the_log() {
    let folder = tempfile::tempdir().unwrap();
    let store = StateStore::open(folder.path(), &StateOptions::default(), Arc::new(())).unwrap();
    let (mut log, population) = (Log::default(), Population::new(1));
    for number in 0..10 {
        apply_one(&store, log.batch(vec![chunk(&population, number)]));
    }
    let mut decider = Decider::new(&store);
    let mut uids = 1..;
    println!("bytes of a move in the log, as a command and as changes:");
    for many in [1, 10, 100] {
        let patch = |uid: u64| {
            let paths = vec!["current_residence".to_owned()];
            let residence = Address {
                unit_code: "01".to_owned(),
                unit_edition: UnitEdition::V34.into(),
                detail: format!("Số {uid}, đường Láng"),
                country: String::new(),
                former_extent: 0,
            };
            let patch = PatchPerson {
                key: Some(by_uid(uid)),
                person: Some(Person { current_residence: Some(residence), ..Person::default() }),
                update_mask: Some(prost_types::FieldMask { paths }),
                expected_record_revision: 0,
            };
            let op = Op::Write(Write { write: Some(write::Write::Patch(patch.into())) });
            let request_id = format!("7d9f8a52-1a7e-4b52-9c3e-{uid:012}");
            Command { context: Some(context(request_id)), op: Some(op), ..Command::default() }
        };
        let commands: Vec<_> = uids.by_ref().take(many).map(patch).collect();
        let batch = Batch { commands, request_window_ms: WINDOW_MS, ..Batch::default() };
        let as_commands = batch.encoded_len();
        let making = Making { max_bytes: usize::MAX, with_account: false };
        let decided = decider.decide(&Commands::of(batch), making).unwrap().unwrap();
        assert!(decided.replies.iter().all(|reply| written(reply).changed));
        println!("  {many:3} in an entry  {:5} {:5}", as_commands / many, decided.changes.len() / many);
        assert!(decided.changes.len() <= many * MOVE_BYTES);
    }
}
