//! Tests of snapshots: creation, retention, chunked transfer, and corruption in transit.

use std::io::{Read, Seek, SeekFrom};

use dancu_proto::store::SnapshotManifest;

use super::*;
use crate::storage::state::{Delivery, Incoming, ReceiveError, Snapshot};

/// A store with some people and a snapshot of it.
fn with_snapshot(rng: &mut ChaCha8Rng) -> (Disk, Log, Snapshot) {
    let log = random_log(rng, 200);
    let disk = Disk::new();
    disk.store.apply(&log.entries).unwrap();
    let snapshot = disk.store.freeze().unwrap().finish().unwrap();
    (disk, log, snapshot)
}

fn piece(snapshot: &Snapshot, file: usize, offset: u64, length: usize) -> Vec<u8> {
    let name = &snapshot.manifest().files[file].name;
    let mut source = fs::File::open(snapshot.folder().join(name)).unwrap();
    source.seek(SeekFrom::Start(offset)).unwrap();
    let mut bytes = vec![0; length];
    source.read_exact(&mut bytes).unwrap();
    bytes
}

/// Sends the missing parts in pieces of random size until `stop` returns true. True when everything has arrived.
fn send(
    rng: &mut ChaCha8Rng,
    snapshot: &Snapshot,
    incoming: &mut Incoming,
    mut stop: impl FnMut(&mut ChaCha8Rng) -> bool,
) -> bool {
    for (file, listed) in snapshot.manifest().files.iter().enumerate() {
        let mut have = incoming.have()[file];
        while have < listed.size {
            if stop(rng) {
                return false;
            }
            let length = rng.random_range(1..=(listed.size - have).min(5_000));
            incoming.write(file, have, &piece(snapshot, file, have, length as usize)).unwrap();
            have += length;
            assert_eq!(incoming.have()[file], have);
        }
    }
    true
}

#[test]
fn snapshot_has_the_state_at_its_freeze() {
    let mut rng = seeded();
    let (disk, mut log, _) = with_snapshot(&mut rng);
    let print = fingerprint(&disk.store);
    let frozen = disk.store.freeze().unwrap();
    let person = person(999_999, "An");
    apply_one(&disk.store, log.one(create(person)));
    let snapshot = frozen.finish().unwrap();
    assert_eq!(snapshot.index(), Some(199));
    let other = Disk::new();
    let mut incoming = other.store.receive(snapshot.manifest().clone()).unwrap();
    assert!(send(&mut rng, &snapshot, &mut incoming, |_| false));
    other.store.install(&incoming.finish().unwrap()).unwrap();
    assert_eq!(fingerprint(&other.store), print);
    assert_ne!(fingerprint(&disk.store), print);
    other.store.apply(&log.entries[200..]).unwrap();
    assert_eq!(fingerprint(&disk.store), fingerprint(&other.store));
}

#[test]
fn snapshot_is_durable_and_the_state_is_never_behind_it() {
    let mut rng = seeded();
    let (disk, _, snapshot) = with_snapshot(&mut rng);
    let crashed = disk.crashed();
    assert_eq!(crashed.store.snapshot().unwrap().manifest(), snapshot.manifest());
    assert_eq!(crashed.store.applied(), disk.store.applied());
    // The whole state was lost, and the snapshot restores it.
    drop(crashed.store);
    fs::remove_dir_all(crashed.folder.path().join("state")).unwrap();
    let store = open(crashed.folder.path()).unwrap();
    assert_eq!(fingerprint(&store), fingerprint(&disk.store));
}

#[test]
fn older_snapshot_is_deleted_with_its_last_reader() {
    let mut rng = seeded();
    let (disk, mut log, first) = with_snapshot(&mut rng);
    let folder = first.folder().to_owned();
    disk.store.apply(&[log.blank()]).unwrap();
    let second = disk.store.freeze().unwrap().finish().unwrap();
    assert!(folder.exists(), "it is being read");
    drop(first);
    assert!(!folder.exists());
    assert!(second.folder().exists());
    let kept = second.folder().to_owned();
    drop(second);
    assert!(kept.exists());
    assert_eq!(disk.reopen().store.snapshot().unwrap().folder(), kept);
}

#[test]
fn unfinished_files_are_deleted_at_the_next_start() {
    let mut rng = seeded();
    let (disk, _, snapshot) = with_snapshot(&mut rng);
    let frozen = disk.store.freeze().unwrap();
    let crashed = disk.crashed();
    let names = crate::storage::files::names(&crashed.folder.path().join("snapshots")).unwrap();
    assert_eq!(names, [snapshot.manifest().id.clone()]);
    drop(frozen);
    let names = crate::storage::files::names(&disk.folder.path().join("snapshots")).unwrap();
    assert_eq!(names, [snapshot.manifest().id.clone()]);
}

#[test]
fn checksums_of_unchanged_files_are_reused() {
    let mut rng = seeded();
    let (disk, mut log, first) = with_snapshot(&mut rng);
    apply_one(&disk.store, log.one(create(person(999_999, "An"))));
    let second = disk.store.freeze().unwrap().finish().unwrap();
    let shared = second.manifest().files.iter().filter(|file| first.manifest().files.contains(file));
    assert!(shared.filter(|file| file.name.ends_with(".sst")).count() > 0);
    for file in &second.manifest().files {
        let content = fs::read(second.folder().join(&file.name)).unwrap();
        let read = (content.len() as u64, crc32fast::hash(&content));
        assert_eq!(read, (file.size, file.crc32), "{}", file.name);
    }
}

#[test]
fn transfer_survives_any_number_of_interruptions() {
    let mut rng = seeded();
    let (disk, _, snapshot) = with_snapshot(&mut rng);
    let mut other = Disk::new();
    let mut attempts = 0;
    let received = loop {
        attempts += 1;
        let mut incoming = other.store.receive(snapshot.manifest().clone()).unwrap();
        if send(&mut rng, &snapshot, &mut incoming, |rng| rng.random_ratio(1, 10)) {
            break incoming.finish().unwrap();
        }
        drop(incoming);
        if attempts % 3 == 0 {
            other = other.crashed();
        }
    };
    eprintln!("{attempts} attempts");
    other.store.install(&received).unwrap();
    assert_eq!(fingerprint(&other.store), fingerprint(&disk.store));
    assert_eq!(other.store.snapshot().unwrap().index(), snapshot.index());
}

#[test]
fn damaged_file_is_deleted_and_sent_again() {
    let mut rng = seeded();
    let (disk, _, snapshot) = with_snapshot(&mut rng);
    let other = Disk::new();
    let mut incoming = other.store.receive(snapshot.manifest().clone()).unwrap();
    assert!(send(&mut rng, &snapshot, &mut incoming, |_| false));
    let files = &snapshot.manifest().files;
    let bad = loop {
        // An empty file has nothing to damage.
        let file = rng.random_range(0..files.len());
        if files[file].size > 0 {
            break file;
        }
    };
    let path = other.folder.path().join("incoming").join(&snapshot.manifest().id).join(&files[bad].name);
    let mut content = fs::read(&path).unwrap();
    let place = rng.random_range(0..content.len());
    content[place] ^= 1 << rng.random_range(0..8);
    fs::write(&path, content).unwrap();
    match incoming.finish() {
        Err(ReceiveError::Damaged(names)) => assert_eq!(names, [files[bad].name.clone()]),
        other => panic!("{other:?}"),
    }
    for (file, listed) in files.iter().enumerate() {
        assert_eq!(incoming.have()[file], if file == bad { 0 } else { listed.size });
    }
    drop(incoming);
    let mut incoming = other.store.receive(snapshot.manifest().clone()).unwrap();
    assert_eq!(incoming.have()[bad], 0);
    assert!(send(&mut rng, &snapshot, &mut incoming, |_| false));
    other.store.install(&incoming.finish().unwrap()).unwrap();
    assert_eq!(fingerprint(&other.store), fingerprint(&disk.store));
}

#[test]
fn unfinished_transfer_is_not_a_snapshot() {
    let mut rng = seeded();
    let (_disk, _, snapshot) = with_snapshot(&mut rng);
    let other = Disk::new();
    let mut incoming = other.store.receive(snapshot.manifest().clone()).unwrap();
    assert!(!send(&mut rng, &snapshot, &mut incoming, |rng| rng.random_ratio(1, 4)));
    assert!(matches!(incoming.finish(), Err(ReceiveError::Damaged(_))));
    assert!(other.store.snapshot().is_none());
    assert!(other.crashed().store.snapshot().is_none());
}

#[test]
fn chunks_must_be_consecutive_and_the_last_transfer_wins() {
    let mut rng = seeded();
    let (_disk, _, snapshot) = with_snapshot(&mut rng);
    let other = Disk::new();
    let mut first = other.store.receive(snapshot.manifest().clone()).unwrap();
    let files = &snapshot.manifest().files;
    let file = files.iter().position(|file| file.size > 1).unwrap();
    let size = files[file].size as usize;
    for (file, offset, length) in [(file, 1, 1), (file, 0, size + 1), (file, u64::MAX, 1), (10_000, 0, 1)] {
        let outcome = first.write(file, offset, &vec![0; length]);
        assert!(matches!(outcome, Err(ReceiveError::Misplaced { .. })), "{file} {offset} {length}");
    }
    first.write(file, 0, &piece(&snapshot, file, 0, 1)).unwrap();
    let again = first.write(file, 0, &piece(&snapshot, file, 0, 1));
    assert!(matches!(again, Err(ReceiveError::Misplaced { have: 1, .. })));
    let mut second = other.store.receive(snapshot.manifest().clone()).unwrap();
    assert_eq!(second.have()[file], 1);
    assert!(matches!(first.write(file, 1, &[0]), Err(ReceiveError::Superseded)));
    assert!(matches!(first.finish(), Err(ReceiveError::Superseded)));
    // Another snapshot replaces this transfer, and the same id with other files starts from the beginning.
    let changed = SnapshotManifest { files: files[..file + 1].to_vec(), ..snapshot.manifest().clone() };
    assert_ne!(&changed, snapshot.manifest());
    let third = other.store.receive(changed).unwrap();
    assert!(third.have().iter().all(|have| *have == 0));
    assert!(matches!(second.write(file, 1, &[0]), Err(ReceiveError::Superseded)));
}

/// The files shared by two snapshots, as positions in both.
fn shared(one: &Snapshot, other: &Snapshot) -> Vec<(usize, usize)> {
    let place = |file| other.manifest().files.iter().position(|there| there == file);
    let files = one.manifest().files.iter().enumerate();
    files.filter_map(|(here, file)| Some((here, place(file)?))).collect()
}

#[test]
#[ignore = "slow"]
fn transfer_continues_with_a_newer_snapshot() {
    let mut rng = seeded();
    let mut reused = 0;
    for _ in 0..5 {
        let (disk, mut log, first) = with_snapshot(&mut rng);
        let other = Disk::new();
        let mut incoming = other.store.receive(first.manifest().clone()).unwrap();
        send(&mut rng, &first, &mut incoming, |rng| rng.random_ratio(1, 30));
        let had = incoming.have().to_vec();
        drop(incoming);

        apply_one(&disk.store, log.one(create(person(999_999, "An"))));
        let second = disk.store.freeze().unwrap().finish().unwrap();
        let other = other.crashed();
        let mut incoming = other.store.receive(second.manifest().clone()).unwrap();
        for (before, now) in shared(&first, &second) {
            assert_eq!(incoming.have()[now], had[before]);
            reused += had[before];
        }
        assert!(send(&mut rng, &second, &mut incoming, |_| false));
        other.store.install(&incoming.finish().unwrap()).unwrap();
        assert_eq!(fingerprint(&other.store), fingerprint(&disk.store));
    }
    assert!(reused > 0, "no transfer came far enough to test anything");
}

#[test]
fn undamaged_files_of_the_receivers_own_snapshot_are_not_sent() {
    let mut rng = seeded();
    let (disk, mut log, first) = with_snapshot(&mut rng);
    let other = Disk::new();
    let mut incoming = other.store.receive(first.manifest().clone()).unwrap();
    assert!(send(&mut rng, &first, &mut incoming, |_| false));
    other.store.install(&incoming.finish().unwrap()).unwrap();

    apply_one(&disk.store, log.one(create(person(999_999, "An"))));
    let second = disk.store.freeze().unwrap().finish().unwrap();
    let mut incoming = other.store.receive(second.manifest().clone()).unwrap();
    let files = &second.manifest().files;
    let mut tables = shared(&first, &second).into_iter().map(|(_, now)| now);
    let table = tables.find(|now| files[*now].name.ends_with(".sst")).expect("they share a table file");
    assert_eq!(incoming.have()[table], files[table].size);

    let folder = other.folder.path().join("incoming").join(&second.manifest().id);
    let damaged = fs::OpenOptions::new().write(true).open(folder.join(&files[table].name)).unwrap();
    std::os::unix::fs::FileExt::write_all_at(&damaged, b"damage", 9).unwrap();
    assert!(send(&mut rng, &second, &mut incoming, |_| false));
    match incoming.finish() {
        Err(ReceiveError::Damaged(names)) => assert_eq!(names, [files[table].name.clone()]),
        other => panic!("{other:?}"),
    }
    drop(incoming);
    let mut incoming = other.store.receive(second.manifest().clone()).unwrap();
    assert_eq!(incoming.have()[table], 0, "a damaged file is not reused again");
    assert!(send(&mut rng, &second, &mut incoming, |_| false));
    other.store.install(&incoming.finish().unwrap()).unwrap();
    assert_eq!(fingerprint(&other.store), fingerprint(&disk.store));
}

#[test]
fn snapshot_is_kept_across_restarts_until_its_deliveries_end() {
    let (disk, mut log, snapshot) = with_snapshot(&mut seeded());
    let vote = dancu_proto::store::Vote { term: 3, node_id: 1, committed: true };
    let id = snapshot.manifest().id.clone();
    for to in [7, 8] {
        disk.store.begin_delivery(&Delivery::new(to, vote, snapshot.clone())).unwrap();
    }
    drop(snapshot);
    apply_one(&disk.store, log.one(create(person(999_999, "An"))));
    let newer = disk.store.freeze().unwrap().finish().unwrap().index();

    for disk in [disk.crashed(), disk.reopen()] {
        assert_eq!(disk.store.snapshot().unwrap().index(), newer);
        let directory = disk.folder.path().join("snapshots").join(&id);
        let deliveries = disk.store.deliveries();
        assert_eq!(deliveries.iter().map(|it| (it.to, it.vote)).collect::<Vec<_>>(), [(7, vote), (8, vote)]);
        for delivery in deliveries {
            assert!(directory.exists() && delivery.snapshot.manifest().id == id);
            disk.store.end_delivery(&delivery).unwrap();
        }
        assert!(!directory.exists());
        assert!(disk.reopen().store.deliveries().is_empty());
    }
}

#[test]
fn end_of_a_replaced_delivery_leaves_its_successor() {
    let (disk, _, snapshot) = with_snapshot(&mut seeded());
    let vote = |term| dancu_proto::store::Vote { term, node_id: 1, committed: true };
    let [first, second] = [3, 4].map(|term| Delivery::new(7, vote(term), snapshot.clone()));
    disk.store.begin_delivery(&first).unwrap();
    disk.store.begin_delivery(&second).unwrap();
    disk.store.end_delivery(&first).unwrap();
    assert_eq!(disk.crashed().store.deliveries()[0].vote, vote(4));
}
