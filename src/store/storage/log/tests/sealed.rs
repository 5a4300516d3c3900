//! Tests of a log that is encrypted at rest, and of its migration from plaintext, from sealed entries and from an older key.

use dancu_runtime::background::Pace;

use super::*;
use crate::storage::codec;
use crate::storage::encryption::Rewrite;
use crate::storage::log::LogView;
use crate::storage::sealing::AssociatedData;
use crate::storage::sealing::tests::seal_value;
use crate::testing::keyrings::{rotated, sealed};

fn with(data: &Path, keyring: &Arc<Keyring>) -> Result<LogStore, StorageError> {
    // Without a cache, so that reads come from disk.
    let options = LogOptions { cache_bytes: 0, keyring: keyring.clone(), ..LogOptions::default() };
    LogStore::open(data, &options, Arc::new(()))
}

/// True if a file of the log contains the payload of this entry of term 1.
fn is_readable(data: &Path, index: u64) -> bool {
    let payload = vec![(31 + index) as u8; 100];
    let files =
        fs::read_dir(data.join("raft")).unwrap().filter_map(|file| fs::read(file.unwrap().path()).ok());
    files.into_iter().any(|content| content.windows(100).any(|part| part == payload))
}

/// The files with entries or keys that are not under the active data key.
fn stale(data: &Path, keyring: &Keyring) -> Vec<String> {
    let names = crate::storage::files::names(&data.join("raft")).unwrap().into_iter();
    let has_data =
        |name: &String| [".sst", ".log", "MANIFEST", "CURRENT"].iter().any(|part| name.contains(part));
    let is_stale = |name: &String| keyring.files().is_stale(data.join("raft").join(name)).unwrap_or(false);
    names.filter(has_data).filter(is_stale).collect()
}

/// Rewrites the log completely, and returns the number of steps.
fn rewrite(log: &LogStore) -> usize {
    let mut outcomes = (0..1_000).map(|_| log.rewrite_stale(&mut Pace::urgent()).unwrap());
    outcomes.position(|outcome| outcome == Rewrite::Done).expect("the rewrite ends")
}

/// Writes a log as an older release with a master key did: sealed entries in plaintext files. The first half is in a table
/// file, and the second half only in the write-ahead log.
fn write_sealed(data: &Path, keyring: &Keyring, entries: &[LogEntry]) {
    let log = with(data, &Arc::default()).unwrap();
    let table = &log.shared().table;
    for (number, half) in entries.chunks(entries.len().div_ceil(2)).enumerate() {
        let (mut batch, mut row) = (table.batch(0), Vec::new());
        for entry in half {
            let value = seal_value(keyring, &AssociatedData::entry(entry.id.index), &entry.bytes);
            codec::frame_into(&mut row, codec::SEALED, |row| row.extend_from_slice(&value));
            batch.put_row(entry.id.index, &row);
        }
        table.write(batch, true).unwrap();
        if number == 0 {
            table.flush(true);
        }
    }
}

/// The indexes of the entries that are stored sealed.
fn still_sealed(log: &LogStore) -> Vec<u64> {
    let (mut found, mut next) = (Vec::new(), Some(0));
    while let Some(from) = next {
        let scanned = log.shared().table.scan_for_sealed(from).unwrap();
        found.extend(scanned.sealed.iter().map(|entry| entry.id.index));
        next = scanned.next;
    }
    found
}

#[test]
fn plaintext_log_and_log_under_an_older_key_are_rewritten() {
    let dir = tempfile::tempdir().unwrap();
    let data = dir.path();
    for start in 0..3 {
        let log = with(data, &Arc::default()).unwrap();
        append(&log, entries(1, start * 5..start * 5 + 5));
        // The table files also get range tombstones and meta rows.
        log.purge(id(1, start));
        append(&log, Vec::new());
    }
    assert!(is_readable(data, 4), "the search does not find plaintext");
    let keyrings: [&dyn Fn() -> Arc<Keyring>; 2] = [&|| sealed(data, 1), &|| rotated(data, 1, 2)];
    for (keyring, end) in keyrings.into_iter().zip([20, 25]) {
        let keyring = keyring();
        let log = with(data, &keyring).unwrap();
        append(&log, entries(1, end - 5..end));
        assert!(!stale(data, &keyring).is_empty());
        assert!(rewrite(&log) > 0);
        assert_eq!(read_all(&log), entries(1, 3..end));
        drop(log);
        assert_eq!(stale(data, &keyring), [""; 0]);
        assert!((0..end).all(|index| !is_readable(data, index)), "an entry is not encrypted");
        assert_eq!(
            LogView::open(data, keyring).unwrap().read_from(0, usize::MAX).unwrap(),
            entries(1, 3..end)
        );
    }
}

/// Recovery copies the sealed entries of the write-ahead log into a table file under the active key.
#[test]
fn sealed_entries_are_rewritten_whichever_file_holds_them() {
    let dir = tempfile::tempdir().unwrap();
    let keyring = sealed(dir.path(), 1);
    let written: Vec<_> = (0..30).map(|index| entry(1, index, 100_000)).collect();
    write_sealed(dir.path(), &keyring, &written);
    let log = with(dir.path(), &keyring).unwrap();
    assert_eq!((still_sealed(&log).len(), read_all(&log)), (30, written.clone()));
    // A crash after any step leaves a log whose rewrite can be completed.
    for step in 0.. {
        let outcome = log.rewrite_stale(&mut Pace::urgent()).unwrap();
        let crashed = with(&copy(dir.path(), &dir.path().join(step.to_string())), &keyring).unwrap();
        if outcome != Rewrite::Done {
            rewrite(&crashed);
        }
        assert_eq!(
            (still_sealed(&crashed), read_all(&crashed)),
            (Vec::new(), written.clone()),
            "step {step}"
        );
        if outcome == Rewrite::Done {
            assert!(step > 3, "the log must need several scans");
            break;
        }
    }
}

#[test]
fn rewrite_of_sealed_entries_does_not_undo_changes_in_the_same_batch() {
    let dir = tempfile::tempdir().unwrap();
    let keyring = sealed(dir.path(), 1);
    write_sealed(dir.path(), &keyring, &entries(1, 0..10));
    let log = with(dir.path(), &keyring).unwrap();
    let (hold, calls) = (Hold::at(&log, entries(1, 10..11)), Calls::new());
    log.purge(id(1, 1));
    log.truncate_after(Some(id(1, 4)));
    log.append(entries(2, 5..7), calls.done(()));
    log.shared().queue.lock().unseal(0, calls.done(()));
    drop(hold);
    assert!(calls.next().1.is_ok() && calls.next().1.is_ok());
    drop(log);
    let log = with(dir.path(), &keyring).unwrap();
    assert_eq!(read_all(&log), [entries(1, 2..5), entries(2, 5..7)].concat());
    assert!(still_sealed(&log).is_empty());
}

#[test]
fn log_without_its_keys_is_not_opened() {
    let dir = tempfile::tempdir().unwrap();
    let log = with(dir.path(), &sealed(dir.path(), 1)).unwrap();
    append(&log, entries(1, 1..5));
    drop(log);
    let other = tempfile::tempdir().unwrap();
    for keyring in [sealed(other.path(), 1), Arc::default()] {
        let error = with(dir.path(), &keyring).err().expect("refused").to_string();
        assert!(error.contains("keyring does not have"), "{error}");
    }
    assert_eq!(read_all(&with(dir.path(), &sealed(dir.path(), 1)).unwrap()), entries(1, 1..5));
}
