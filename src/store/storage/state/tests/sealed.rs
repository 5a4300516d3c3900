//! Tests with values that an earlier release sealed: they stay readable, travel with their keys, and are unsealed without loss.

use dancu_runtime::background::Pace;

use super::encrypted::{disk, filled, finishes, restarted, send, send_part, snapshot, stale, step};
use super::*;
use crate::storage::codec::SEALED;
use crate::storage::encryption::Rewrite;
use crate::storage::sealing::tests::seal_value;

impl StateStore {
    /// Seals the values as an earlier release would have. The store must be reopened afterward.
    pub(crate) fn seal_as_before(&self) {
        let generation = self.live().generation;
        let mut options = rocksdb::WriteOptions::default();
        options.disable_wal(true);
        for table in Table::ALL.into_iter().filter(|table| table.is_sealed()) {
            for (key, value) in stored(self, table) {
                let sealed = seal_value(&self.0.options.keyring, &table.place(&key), &value);
                generation.db().put_cf_opt(generation.table(table), key, sealed, &options).unwrap();
            }
        }
        generation.flush().unwrap();
    }
}

fn stored(store: &StateStore, table: Table) -> Vec<(Vec<u8>, Vec<u8>)> {
    let generation = store.live().generation;
    let rows = generation.db().iterator_cf(generation.table(table), rocksdb::IteratorMode::Start);
    rows.map(Result::unwrap).map(|(key, value)| (key.into(), value.into())).collect()
}

fn sealed_rows(store: &StateStore) -> usize {
    let rows = Table::ALL.into_iter().flat_map(|table| stored(store, table));
    rows.filter(|(_, value)| value.first() == Some(&SEALED)).count()
}

/// The data directory of an earlier release, opened with the master key made of this byte.
fn old_node(entries: &[Entry], byte: u8) -> Disk {
    let disk = filled(0, entries);
    disk.store.seal_as_before();
    drop(snapshot(&disk));
    restarted(disk, 0, byte)
}

fn needs_value_keys(disk: &Disk) -> bool {
    disk.store.if_unsealed(|| ()).unwrap().is_none()
}

#[test]
fn unsealing_survives_crashes_and_leaves_no_sealed_value() {
    let mut rng = seeded();
    let log = random_log(&mut rng, 60);
    let expected = fingerprint(&filled(0, &log.entries).store);
    let mut disk = old_node(&log.entries, 1);
    for _ in 0..3 {
        assert!(sealed_rows(&disk.store) > 0 && needs_value_keys(&disk));
        for _ in 0..rng.random_range(1..4) {
            step(&disk.store);
        }
        disk.store.live().generation.db().wait_for_compact(&WaitForCompactOptions::default()).unwrap();
        let (image, closed) = (tempfile::tempdir().unwrap(), Disk::new().store);
        copy_folder(disk.folder.path(), image.path());
        disk = restarted(Disk { folder: image, store: closed }, 1, 1);
        assert_eq!(fingerprint(&disk.store), expected);
    }
    assert!(finishes(&disk.store) && !needs_value_keys(&disk));
    assert_eq!((sealed_rows(&disk.store), stale(&disk)), (0, Vec::new()));
    // A node that never had the value keys reads all of it.
    let (sent, other) = (disk.store.snapshot().unwrap(), Disk::new());
    assert!(sent.offer().keys.is_empty());
    send(&sent, &other);
    assert_eq!(fingerprint(&other.store), expected);
}

#[test]
fn unsealing_overwrites_no_concurrent_change() {
    let log = random_log(&mut seeded(), 200);
    let disk = old_node(&log.entries[..60], 1);
    std::thread::scope(|scope| {
        scope.spawn(|| assert!(finishes(&disk.store)));
        for entry in &log.entries[60..] {
            disk.store.apply(std::slice::from_ref(entry)).unwrap();
        }
    });
    assert_eq!(sealed_rows(&disk.store), 0);
    assert_eq!(fingerprint(&disk.store), fingerprint(&filled(0, &log.entries).store));
}

#[test]
fn snapshot_of_an_old_node_needs_its_keys_until_it_is_unsealed() {
    let log = random_log(&mut seeded(), 40);
    let old = old_node(&log.entries, 0);
    let sent = old.store.snapshot().unwrap();
    for byte in [0, 1] {
        let new = disk(byte);
        assert!(!needs_value_keys(&new));
        let mut incoming = new.store.receive(sent.offer()).unwrap();
        send_part(&sent, &mut incoming, 1.0);
        assert!(needs_value_keys(&new), "during the transfer");
        assert_eq!(step(&new.store), Rewrite::Waiting);
        let received = incoming.finish().unwrap();
        assert!(needs_value_keys(&new), "before the installation");
        new.store.install(&received).unwrap();
        assert!(stale(&new).is_empty() && sealed_rows(&new.store) > 0 && needs_value_keys(&new));
        // The keys are passed on, and are not stored next to the files.
        assert!(received.offer().keys == sent.offer().keys && !sent.offer().keys.is_empty());
        let manifest = fs::read(received.folder().join("MANIFEST.dancu")).unwrap();
        assert!(!manifest.windows(32).any(|part| part == sent.offer().keys[0].key));

        assert!(!finishes(&new.store) && needs_value_keys(&new), "while it is sent to a third node");
        drop((incoming, received));
        assert!(finishes(&new.store) && !needs_value_keys(&new));
        // The files were not stale, and yet they no longer hold the sealed versions.
        let mut files = new.store.live().generation.db().live_files().unwrap();
        files.retain(|file| file.column_family_name == Table::Person.name());
        assert_eq!(files.iter().map(|file| file.num_entries).sum::<u64>(), new.store.applied().persons);
        assert_eq!((sealed_rows(&new.store), fingerprint(&new.store)), (0, fingerprint(&old.store)));
    }
}

#[test]
fn value_that_fails_to_decrypt_is_damage_and_is_kept_with_its_key() {
    let disk = old_node(&random_log(&mut seeded(), 40).entries, 1);
    let people = stored(&disk.store, Table::Person);
    let ((key, intact), moved) = (&people[0], &people[1].1);
    let put = |value: &[u8]| {
        let generation = disk.store.live().generation;
        generation.db().put_cf(generation.table(Table::Person), key, value).unwrap();
    };
    let mut changed = intact.clone();
    *changed.last_mut().unwrap() ^= 1;
    for value in [&moved[..], &changed[..], &intact[..9]] {
        put(value);
        assert!(disk.store.view().person(1).is_err() && disk.store.digest().is_err());
        let error = loop {
            match disk.store.rewrite_stale(&mut Pace::urgent()) {
                Ok(Rewrite::NeedsSnapshot) => drop(snapshot(&disk)),
                outcome => break outcome.unwrap_err(),
            }
        };
        assert!(matches!(error, StorageError::Corrupt { .. }), "{error}");
        assert!(needs_value_keys(&disk) && stored(&disk.store, Table::Person)[0].1 == value);
    }
    put(intact);
    assert!(finishes(&disk.store) && disk.store.view().person(1).unwrap().is_some());
}
