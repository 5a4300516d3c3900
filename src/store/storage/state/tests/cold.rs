//! Tests reads of rows that are only on the disk: how many blocks they take, and that an attempt from memory neither reads the
//! disk nor gives a wrong answer.

use dancu_domain::level::HIGHEST;
use dancu_runtime::reads;

use super::super::{Commands, Decider, Making, counting_reads};
use super::*;
use crate::storage::state::database::warm_up::ROWS_AT_ONCE;

const ALL: Making = Making { max_bytes: usize::MAX, with_account: false };

fn holder(n: u32, given: &str) -> Person {
    // Different birth dates keep the people from being namesakes.
    let birth_date = Some(PartialDate { year: 1990, month: n % 12 + 1, day: n / 12 % 28 + 1 });
    Person { birth_date, credentials: vec![licence(&format!("79{n:010}"))], ..person(n, given) }
}

/// Registers people, whose uids equal their numbers. They are then only on the disk.
fn registered(people: u32) -> (Disk, Log) {
    let (disk, mut log) = (Disk::new(), Log::default());
    let commands = (1..=people).map(|n| log.command(create(holder(n, "An")))).collect();
    let replies = replies(disk.store.apply(&[log.batch(commands)]).unwrap()).remove(0);
    assert_eq!(written(replies.last().unwrap()).person_uid, u64::from(people));
    log.level = HIGHEST;
    disk.store.apply(&[log.batch(Vec::new())]).unwrap();
    (cold(disk), log)
}

/// Empties the caches.
fn cold(disk: Disk) -> Disk {
    disk.store.flush().unwrap();
    disk.store.live().generation.db().wait_for_compact(&WaitForCompactOptions::default()).unwrap();
    let disk = disk.reopen();
    disk.store.0.warm_up.lock().as_mut().unwrap().wait();
    disk
}

fn commands_of(entry: &Entry) -> Commands {
    let Some(Payload::Batch(batch)) = &entry.payload else { panic!("not a batch") };
    Commands::of(Batch::decode(batch.clone()).unwrap())
}

#[test]
fn lookup_by_personal_id_reads_one_block_however_many_levels_there_are() {
    // More ids than are loaded before the store is open.
    let people = u32::try_from(ROWS_AT_ONCE).unwrap() + 1000;
    let (disk, mut log) = registered(people);
    let generation = disk.store.live().generation;
    generation.db().compact_range_cf(generation.table(Table::Person), None::<&[u8]>, None::<&[u8]>);
    for round in 1..=3 {
        let changed = (round..=people).step_by(50);
        let commands = changed.map(|n| log.command(update(n.into(), holder(n, "Bình")))).collect();
        disk.store.apply(&[log.batch(commands)]).unwrap();
        disk.store.flush().unwrap();
    }
    drop(generation);
    let disk = cold(disk);
    let files = disk.store.live().generation.db().live_files().unwrap();
    assert!(files.iter().filter(|file| file.column_family_name == "person").count() >= 4);

    let view = disk.store.view();
    let look_up = |n| assert_eq!(found(&view, &by_personal_id(&personal_id(n))).uid, u64::from(n));
    // These people are too far apart to share a block.
    let ((), blocks) = counting_reads(|| (0..20).map(|n| people - n * 251).for_each(look_up));
    assert!((20..=24).contains(&blocks), "{blocks} blocks for 20 lookups");
}

#[test]
fn attempt_from_memory_misses_instead_of_finding_nobody() {
    let (mut disk, _) = registered(300);
    for key in [by_uid(150), by_personal_id(&personal_id(150)), by_licence("790000000150")] {
        disk = cold(disk);
        let view = disk.store.view();
        let (attempt, blocks) = counting_reads(|| reads::cached(|| view.resolve(&key)));
        assert!(attempt.is_none() && blocks == 0, "{attempt:?} after {blocks} reads");
        assert_eq!(found(&view, &key).uid, 150);
        assert_eq!(reads::cached(|| found(&view, &key).uid), Some(150));
    }
}

#[test]
fn batch_leaves_its_disk_reads_to_the_pool() {
    let (disk, _) = registered(300);
    let view = disk.store.view();
    found(&view, &by_uid(100));
    let keys = [300, 100, 999, 1, 200].map(by_uid);
    let (resolved, blocks) = counting_reads(|| view.read_each(keys.iter(), StateView::resolve));
    let uid = |resolved: Result<Resolved, _>| match resolved {
        Ok(Resolved::Found { row, .. }) => row.person.map(|person| person.uid),
        Ok(_) => None,
        Err(error) => panic!("{error}"),
    };
    assert_eq!(
        resolved.into_iter().map(uid).collect::<Vec<_>>(),
        [Some(300), Some(100), None, Some(1), Some(200)]
    );
    assert_eq!(blocks, 0);
}

#[test]
fn dry_run_lets_the_decider_work_from_memory_with_the_same_result() {
    let (disk, mut log) = registered(300);
    let commands = commands_of(&log.one(update(150, holder(150, "Bình"))));
    let expected = Decider::new(&disk.store).decide(&commands, ALL).unwrap().unwrap();

    let disk = cold(disk);
    let (before, mut decider) = (fingerprint(&disk.store), Decider::new(&disk.store));
    let (attempt, blocks) = counting_reads(|| decider.decide_at_once(&commands, ALL));
    assert!(attempt.is_none() && blocks == 0);
    disk.store.dry_run(&commands.commands[0]);
    // Expiring stored replies belongs to the entry, not to one of its commands.
    keys(&disk.store, Table::RequestExpiry);
    let decided = decider.decide_at_once(&commands, ALL).expect("all rows are in memory").unwrap().unwrap();
    assert_eq!((decided.id, &decided.changes), (expected.id, &expected.changes));
    assert!(written(&decided.replies[0]).changed);
    assert_eq!(fingerprint(&disk.store), before);
}

#[test]
fn entry_is_applied_at_once_only_after_its_records_were_prefetched() {
    let (disk, mut log) = registered(300);
    let updates = [1, 150, 300].map(|n| log.command(update(n.into(), holder(n, "Bình"))));
    let commands = commands_of(&log.batch(updates.into()));
    let decided = Decider::new(&disk.store).decide(&commands, ALL).unwrap().unwrap();
    let changes = bytes::Bytes::from(decided.changes);
    let entries = [Entry { log_id: Some(decided.id), payload: Some(Payload::Changes(changes.clone())) }];

    let disk = cold(disk);
    let (attempt, blocks) = counting_reads(|| disk.store.apply_at_once(&entries));
    assert_eq!((attempt.unwrap(), blocks), (None, 0));
    let _inline = dancu_testkit::simulated::Inline::begin();
    disk.store.prefetch_replaced(&changes);
    assert!(disk.store.apply_at_once(&entries).unwrap().expect("all rows are in memory")[0].took_effect);
    assert_eq!(given(&found(&disk.store.view(), &by_uid(150))), "Bình");
}
