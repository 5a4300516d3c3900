//! Tests of a log that is encrypted at rest.

use super::*;
use crate::storage::sealing::Keyring;
use crate::storage::sealing::tests::sealed;

fn with(data: &Path, keyring: Arc<Keyring>) -> Result<LogStore, StorageError> {
    // Without a cache, so that reads come from disk.
    LogStore::open(data, &LogOptions { cache_bytes: 0, keyring, ..LogOptions::default() }, Arc::new(()))
}

#[test]
fn entries_are_encrypted_on_disk_and_decrypted_when_read() {
    let dir = tempfile::tempdir().unwrap();
    // The first entries are unencrypted, as in a directory from before encryption was turned on.
    let log = with(dir.path(), Arc::default()).unwrap();
    append(&log, entries(1, 1..5));
    drop(log);
    for start in 1..4 {
        let log = with(dir.path(), sealed(dir.path(), 1)).unwrap();
        append(&log, entries(1, start * 5..start * 5 + 5));
        assert_eq!(log.read(1, u64::MAX, usize::MAX).unwrap(), entries(1, 1..start * 5 + 5));
    }
    let payload = |index: u64| vec![(31 + index) as u8; 100];
    let files = fs::read_dir(dir.path().join("raft")).unwrap().map(|file| fs::read(file.unwrap().path()));
    let content: Vec<u8> = files.flat_map(Result::unwrap).collect();
    let found = |index| content.windows(100).any(|part| part == payload(index));
    assert!(found(3), "the search does not find unencrypted values");
    assert!((5..20).all(|index| !found(index)), "an entry is not encrypted");
}

#[test]
fn log_without_its_keys_is_not_opened() {
    let dir = tempfile::tempdir().unwrap();
    let log = with(dir.path(), sealed(dir.path(), 1)).unwrap();
    append(&log, entries(1, 1..5));
    drop(log);
    fs::remove_file(dir.path().join("keyring")).unwrap();
    let error = with(dir.path(), sealed(dir.path(), 1)).err().expect("refused").to_string();
    assert!(error.contains("entry 4") && error.contains("keyring does not have"), "{error}");
}

#[test]
fn entry_moved_to_another_index_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let log = with(dir.path(), sealed(dir.path(), 1)).unwrap();
    append(&log, entries(1, 1..5));
    let table = &log.shared().table;
    let mut batch = table.batch(100);
    let stray = LogEntry { id: id(1, 3), ..entry(1, 2, 100) };
    batch.put_entry(&stray);
    table.write(batch, true).unwrap();
    assert!(matches!(log.read(1, 5, usize::MAX), Err(StorageError::Corrupt { .. })));
}
