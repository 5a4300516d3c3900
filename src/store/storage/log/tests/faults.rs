//! Tests with a failing disk, and with directories that the log must refuse to open.

use super::super::wal::last_written;
use super::*;
use crate::storage::data_dir::{DataDir, Identity};

#[test]
fn after_a_fault_all_calls_fail_and_nothing_is_written() {
    let dir = tempfile::tempdir().unwrap();
    let options = LogOptions { batch_ops: 1, ..LogOptions::default() };
    let log = LogStore::open(dir.path(), &options, Arc::new(())).unwrap();
    append(&log, entries(1, 0..5));
    let mut durable = log.durable();
    let hold = Hold::at(&log, entries(1, 5..6));
    let calls = Calls::new();
    log.append(entries(1, 6..8), calls.done(1));
    log.save_vote(vote(9), calls.done(2));
    log.append(entries(1, 8..9), calls.done(3));
    let broken = &log.shared().table.broken;
    broken.store(true, Ordering::SeqCst);
    drop(hold);
    for expected in 1..=3 {
        let (tag, result) = calls.next();
        assert_eq!(tag, expected);
        assert!(result.unwrap_err().to_string().contains("injected fault"));
    }
    let reason = log.failed().expect("the store says that it failed");
    assert!(reason.contains("injected fault"), "{reason}");

    broken.store(false, Ordering::SeqCst);
    log.append(entries(1, 9..10), calls.done(4));
    log.save_vote(vote(10), calls.done(5));
    log.truncate_after(None);
    log.purge(id(1, 3));
    assert_eq!((calls.next().0, calls.next().0), (4, 5));
    assert!(matches!(log.read(0, 5, 100), Err(StorageError::Stopped { .. })));
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    let waited = runtime.block_on(async {
        let waiting = durable.wait_for(|id| id.is_some_and(|id| id.index >= 6));
        tokio::time::timeout(DEADLINE, waiting).await.expect("wakes up").is_err()
    });
    assert!(waited, "a waiting append gets the error");
    log.close();
    drop(log);

    let log = open(dir.path()).unwrap();
    assert_eq!(read_all(&log), entries(1, 0..6), "the acknowledged entries and no refused ones");
}

#[test]
fn append_waiting_for_space_gets_the_fault() {
    let dir = tempfile::tempdir().unwrap();
    let options = LogOptions { queue_bytes: 100, ..LogOptions::default() };
    let log = LogStore::open(dir.path(), &options, Arc::new(())).unwrap();
    let hold = Hold::at(&log, entries(1, 0..1));
    let calls = Calls::new();
    log.append(entries(1, 1..2), calls.done(1));
    let (waiting, done) = (log.clone(), calls.done(2));
    let blocked = std::thread::spawn(move || waiting.append(entries(1, 2..3), done));
    log.shared().table.broken.store(true, Ordering::SeqCst);
    drop(hold);
    blocked.join().unwrap();
    assert!(calls.next().1.is_err() && calls.next().1.is_err());
}

#[test]
fn log_can_be_opened_only_once() {
    let dir = tempfile::tempdir().unwrap();
    let log = open(dir.path()).unwrap();
    let error = open(dir.path()).err().expect("the second open is refused");
    assert!(matches!(error, StorageError::Locked { .. }), "{error}");
    drop(log);
    open(dir.path()).unwrap();
}

/// Lives as long as the I/O thread: its sender is dropped after RocksDB is closed.
struct Alive(#[expect(dead_code, reason = "held to detect its drop")] mpsc::Sender<()>);

impl LogObserver for Alive {
    fn flushed(&self, _entries: usize, _bytes: usize, _took: Duration) {}
    fn queue_depth(&self, _ops: usize) {}
}

#[test]
fn callback_may_hold_the_last_clone() {
    let dir = tempfile::tempdir().unwrap();
    let (alive, ended) = mpsc::channel();
    let log = LogStore::open(dir.path(), &LogOptions::default(), Arc::new(Alive(alive))).unwrap();
    let calls = Calls::new();
    let (done, held) = (calls.done(()), log.clone());
    log.append(
        entries(1, 0..1),
        Box::new(move |result| {
            drop(held);
            done(result);
        }),
    );
    drop(log);
    calls.next().1.unwrap();
    assert_eq!(ended.recv_timeout(DEADLINE), Err(mpsc::RecvTimeoutError::Disconnected));
}

#[test]
fn member_that_lost_its_log_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let data = DataDir::open(dir.path(), "a").unwrap();
    data.join(Identity { cluster_id: "c".to_owned(), node_id: 1, name: "a".to_owned() }).unwrap();
    open(dir.path()).unwrap();
    fs::remove_dir_all(dir.path().join("raft")).unwrap();
    fs::remove_file(dir.path().join("raft.mark")).unwrap();
    let error = open(dir.path()).err().expect("refused");
    assert!(error.to_string().contains("raft.mark is missing"), "{error}");
}

fn newest_wal(data: &Path) -> PathBuf {
    last_written(&data.join("raft"), &keys()).unwrap().unwrap()
}

fn assert_append_reports_deletion(log: &LogStore, index: u64) {
    let calls = Calls::new();
    log.append(entries(1, index..index + 1), calls.done(()));
    let error = calls.next().1.unwrap_err().to_string();
    assert!(error.contains("write-ahead log") && error.contains("deleted"), "{error}");
    assert!(log.failed().is_some());
    assert_eq!(*log.durable().borrow(), Some(id(1, index - 1)));
}

#[test]
fn append_to_a_deleted_wal_file_fails() {
    in_both_modes(|| {
        for is_replaced in [false, true] {
            let dir = tempfile::tempdir().unwrap();
            let log = open(dir.path()).unwrap();
            append(&log, entries(1, 0..1));
            let wal = newest_wal(dir.path());
            fs::remove_file(&wal).unwrap();
            if is_replaced {
                fs::write(&wal, b"").unwrap();
            }
            assert_append_reports_deletion(&log, 1);
        }
    });
}

#[test]
fn append_fails_after_an_older_live_wal_file_is_deleted() {
    in_both_modes(|| {
        let dir = tempfile::tempdir().unwrap();
        let log = open(dir.path()).unwrap();
        // The unflushed vote keeps the first file live.
        save_vote(&log, vote(1));
        append(&log, entries(1, 0..1));
        let older = newest_wal(dir.path());
        log.shared().table.flush(false);
        append(&log, entries(1, 1..2));
        assert_ne!(newest_wal(dir.path()), older);
        fs::remove_file(older).unwrap();
        assert_append_reports_deletion(&log, 2);
    });
}

#[test]
fn flushes_and_empty_batches_are_not_mistaken_for_a_deleted_wal_file() {
    in_both_modes(|| {
        let dir = tempfile::tempdir().unwrap();
        let log = open(dir.path()).unwrap();
        let table = &log.shared().table;
        for index in 0..9 {
            save_vote(&log, vote(index + 1));
            append(&log, entries(1, index..index + 1));
            table.write(table.batch(0), true).unwrap();
            table.flush(index % 3 == 2);
        }
        append(&log, entries(1, 9..10));
    });
}
