//! Tests the audit log on disk: recovery from truncated, edited and torn files, group commit, and failed writes.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use dancu_proto::registry::AccessRecord;
use dancu_runtime::config::AuditConfig;
use dancu_runtime::metrics::Metrics;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use tempfile::TempDir;
use tokio::runtime::{Builder, Runtime};
use tokio::task::coop;
use tokio::time::{Instant, sleep};

use super::disk::Disk;
use super::{Log, MAX_BATCH_DELAY, Owner, frame, segments};
use crate::audit::error::AuditError;
use crate::audit::{Audit, merkle, record};
use crate::storage::codec;

/// A test that waits this long has failed.
const DEADLINE: Duration = Duration::from_secs(30);

fn owner() -> Owner {
    Owner { cluster_id: "a-cluster".to_owned(), node_id: 3 }
}

/// Encodes a record for this position. Its length varies with the position.
fn numbered(position: u64) -> Vec<u8> {
    let method = "x".repeat(usize::try_from(position % 50).unwrap());
    codec::encode(&AccessRecord { node_id: 3, position, method, ..AccessRecord::default() })
}

fn open(folder: &Path) -> Result<Disk, AuditError> {
    Disk::open(folder, &owner(), 2_000)
}

/// A log of several files.
fn filled(records: u64) -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let mut disk = open(folder.path()).unwrap();
    for position in 0..records {
        disk.append(&frame::join(&[numbered(position)])).unwrap();
    }
    folder
}

/// The last file of the log, with its content.
fn last_file(folder: &Path) -> (std::path::PathBuf, Vec<u8>) {
    let last = *segments::list(folder).unwrap().last().unwrap();
    let path = folder.join(segments::name(last));
    let content = fs::read(&path).unwrap();
    (path, content)
}

#[test]
fn appended_records_are_read_with_their_proofs() {
    let seed = 7;
    println!("seed {seed}");
    let mut random = ChaCha8Rng::seed_from_u64(seed);
    let folder = tempfile::tempdir().unwrap();
    let mut size = 0;
    for _start in 0..20 {
        let mut disk = open(folder.path()).unwrap();
        assert_eq!(disk.segments().size(), size);
        for _batch in 0..random.random_range(0..6) {
            let count = random.random_range(1..40);
            let records: Vec<_> = (size..size + count).map(numbered).collect();
            disk.append(&frame::join(&records)).unwrap();
            size += count;
        }
        let segments = disk.segments();
        let from = random.random_range(0..=size);
        let read = segments.read(from, 1_000).unwrap();
        assert_eq!(read.is_empty(), from == size);
        for (number, (position, bytes)) in read.iter().enumerate() {
            assert_eq!(*position, from + number as u64);
            assert_eq!(*bytes, numbered(*position));
        }
        if size > 0 {
            let position = random.random_range(0..size);
            let subtree = |level, index| segments.tree.subtree(level, index);
            let root = segments.tree.frontier(size).unwrap().root();
            let path = merkle::inclusion(position, size, subtree).unwrap();
            assert!(merkle::includes(&merkle::leaf(&numbered(position)), position, size, &path, &root));
            let earlier = random.random_range(0..=size);
            let before = segments.tree.frontier(earlier).unwrap().root();
            let path = merkle::consistency(earlier, size, subtree).unwrap();
            assert!(merkle::is_consistent(earlier, &before, size, &root, &path));
        }
    }
    assert!(segments::list(folder.path()).unwrap().len() > 3, "the log must have several files");
    let everything = open(folder.path()).unwrap().segments().read(0, usize::MAX).unwrap();
    assert_eq!(everything.len() as u64, size);
}

#[test]
fn only_the_owner_has_access() {
    let parent = filled(0);
    let folder = parent.path().join("audit/3");
    drop(open(&folder).unwrap());
    let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
    assert_eq!(mode(&folder), 0o700);
    assert_eq!(mode(&parent.path().join("audit")), 0o700);
    for file in fs::read_dir(&folder).unwrap() {
        assert_eq!(mode(&file.unwrap().path()), 0o600);
    }
}

#[test]
fn unacknowledged_torn_tail_is_removed() {
    for torn in [&[0_u8, 0][..], &[0, 0, 0, 4, 1, 2, 3, 4, 9, 9], &[0xff; 40]] {
        let folder = filled(100);
        let (path, content) = last_file(folder.path());
        fs::write(&path, [&content[..], torn].concat()).unwrap();
        let mut disk = open(folder.path()).unwrap();
        assert_eq!(disk.segments().size(), 100);
        assert_eq!(fs::read(&path).unwrap(), content);
        disk.append(&frame::join(&[numbered(100)])).unwrap();
        assert_eq!(open(folder.path()).unwrap().segments().read(99, usize::MAX).unwrap().len(), 2);
    }
}

#[test]
fn zeros_written_ahead_are_removed_after_a_crash() {
    let (folder, crashed) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let mut disk = Disk::open(folder.path(), &owner(), 100_000).unwrap();
    disk.append(&frame::join(&[numbered(0), numbered(1)])).unwrap();
    for file in fs::read_dir(folder.path()).unwrap() {
        let file = file.unwrap();
        fs::copy(file.path(), crashed.path().join(file.file_name())).unwrap();
    }
    drop(disk);
    let (whole, ahead) = (last_file(folder.path()).1, last_file(crashed.path()));
    assert!(ahead.1.len() > whole.len() + 10_000, "no zeros were written ahead");
    assert!(ahead.1.starts_with(&whole) && ahead.1[whole.len()..].iter().all(|byte| *byte == 0));
    // The end of a write may reach the disk without its beginning. That fragment must never directly follow a later record.
    let mut torn = ahead.1;
    let next = whole.len() + frame::HEAD + numbered(2).len();
    torn[next..next + 100].fill(7);
    fs::write(&ahead.0, torn).unwrap();
    let mut disk = Disk::open(crashed.path(), &owner(), 100_000).unwrap();
    assert_eq!((disk.segments().size(), last_file(crashed.path()).1), (2, whole));
    disk.append(&frame::join(&[numbered(2)])).unwrap();
    assert!(last_file(crashed.path()).1[next..].iter().all(|byte| *byte == 0));
}

/// After a failed write any part of it may be on disk.
#[test]
fn unacknowledged_records_are_removed_before_reopening() {
    let folder = filled(100);
    let mut disk = open(folder.path()).unwrap();
    let (path, content) = last_file(folder.path());
    fs::write(&path, [&content[..], &frame::join(&[numbered(100)])].concat()).unwrap();
    disk.end().unwrap();
    assert_eq!(last_file(folder.path()).1, content);
    let mut again = open(folder.path()).unwrap();
    again.append(&frame::join(&[numbered(100), numbered(101)])).unwrap();
    drop(disk);
    assert_eq!(
        open(folder.path()).unwrap().segments().size(),
        102,
        "the previous writer removed later records"
    );
}

#[test]
fn written_record_after_the_mark_is_kept() {
    let folder = filled(100);
    let mark = fs::read(folder.path().join("mark")).unwrap();
    open(folder.path()).unwrap().append(&frame::join(&[numbered(100)])).unwrap();
    fs::write(folder.path().join("mark"), mark).unwrap();
    assert_eq!(open(folder.path()).unwrap().segments().size(), 101);
}

#[test]
fn missing_acknowledged_tail_is_named() {
    let folder = filled(100);
    let (path, content) = last_file(folder.path());
    let whole = frame::HEAD + numbered(99).len();
    fs::write(&path, &content[..content.len() - whole]).unwrap();
    let error = open(folder.path()).err().unwrap();
    assert!(matches!(error, AuditError::Behind { found: 99, acknowledged: 100, .. }), "{error}");
    fs::write(&path, &content[..content.len() - 1]).unwrap();
    let error = open(folder.path()).err().unwrap();
    assert!(matches!(error, AuditError::Damaged { position: 99, .. }), "{error}");
    for file in segments::list(folder.path()).unwrap() {
        fs::remove_file(folder.path().join(segments::name(file))).unwrap();
    }
    let error = open(folder.path()).err().unwrap();
    assert!(matches!(error, AuditError::Behind { found: 0, acknowledged: 100, .. }), "{error}");
}

#[test]
fn every_edited_byte_of_the_last_file_is_detected() {
    let folder = filled(100);
    let (path, content) = last_file(folder.path());
    for at in 0..content.len() {
        let mut edited = content.clone();
        edited[at] ^= 1;
        fs::write(&path, &edited).unwrap();
        let error =
            open(folder.path()).err().unwrap_or_else(|| panic!("an edited byte {at} was not detected"));
        assert!(matches!(error, AuditError::Damaged { .. }), "byte {at}: {error}");
    }
    fs::write(&path, &content).unwrap();
    let text = fs::read(folder.path().join("tree")).unwrap();
    fs::write(folder.path().join("tree"), &text[..64]).unwrap();
    assert!(open(folder.path()).is_err(), "hashes of earlier files are missing");
}

#[test]
fn log_of_another_node_is_refused() {
    let folder = filled(1);
    let other = Owner { node_id: 4, ..owner() };
    let error = Disk::open(folder.path(), &other, 2_000).err().unwrap();
    assert!(matches!(error, AuditError::Foreign { node_id: 3, .. }), "{error}");
}

#[test]
fn only_old_files_are_deleted() {
    let folder = filled(200);
    let mut disk = open(folder.path()).unwrap();
    let files = segments::list(folder.path()).unwrap();
    assert_eq!(disk.forget(files[1] - 1).unwrap(), 0);
    assert_eq!(disk.forget(files[2] + 1).unwrap(), 2);
    assert_eq!(segments::list(folder.path()).unwrap(), files[2..]);
    assert_eq!(disk.segments().first(), files[2]);
    assert_eq!(disk.segments().read(0, usize::MAX).unwrap()[0].0, files[2]);
    disk.forget(u64::MAX).unwrap();
    disk.append(&frame::join(&[numbered(200)])).unwrap();
    drop(disk);
    let disk = open(folder.path()).unwrap();
    assert_eq!(disk.segments().size(), 201);
    // Proofs still cover deleted records.
    let subtree = |level, index| disk.segments().tree.subtree(level, index);
    let path = merkle::inclusion(3, 201, subtree).unwrap();
    let root = disk.segments().tree.frontier(201).unwrap().root();
    assert!(merkle::includes(&merkle::leaf(&numbered(3)), 3, 201, &path, &root));
}

fn access() -> AccessRecord {
    AccessRecord { node_id: 3, ..AccessRecord::default() }
}

/// Appends a record, and waits until it is durable.
async fn append(log: &Log) -> Result<u64, AuditError> {
    let position = log.append(access())?;
    match log.durable(position + 1) {
        Some(durable) => durable.await.map(|()| position),
        None => Ok(position),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn many_records_share_a_sync() {
    let folder = tempfile::tempdir().unwrap();
    let metrics = Arc::new(Metrics::new());
    let log = Arc::new(Log::open(folder.path(), &owner(), 1 << 20, metrics.clone()).unwrap());
    let caller = |_| {
        let log = log.clone();
        tokio::spawn(async move {
            let position = append(&log).await.unwrap();
            assert!(log.segments().size() > position, "the record is not durable");
            position
        })
    };
    let callers: Vec<_> = (0..500).map(caller).collect();
    let mut places = Vec::new();
    for caller in callers {
        places.push(caller.await.unwrap());
    }
    places.sort_unstable();
    assert_eq!(places, (0..500).collect::<Vec<_>>());
    let records = log.segments().read(0, usize::MAX).unwrap();
    for (position, bytes) in &records {
        assert_eq!(record::decode(bytes, 3, *position).unwrap().position, *position);
    }
    assert_eq!(records.len(), 500);
    let taken = log.append(access()).unwrap();
    log.close();
    assert!(log.durable(taken + 1).is_none(), "accepted records are durable");
    assert!(matches!(log.append(access()), Err(AuditError::Closed(_))));
    assert!(matches!(log.durable(taken + 2).unwrap().await, Err(AuditError::Closed(_))));
    assert!(metrics.encode().contains("dancu_audit_position 501"));
    let all = log.segments().read(0, usize::MAX).unwrap();
    let bytes: usize = all.iter().map(|(_, bytes)| bytes.len()).sum();
    assert!(metrics.encode().contains(&format!("dancu_audit_bytes_total {bytes}\n")), "{bytes}");
}

#[tokio::test]
async fn log_closes_for_a_task_without_budget() {
    let folder = tempfile::tempdir().unwrap();
    let log = Log::open(folder.path(), &owner(), 1 << 20, Arc::new(Metrics::new())).unwrap();
    log.append(access()).unwrap();
    while coop::has_budget_remaining() {
        coop::consume_budget().await;
    }
    log.forget(0).unwrap();
    log.close();
    assert_eq!(log.segments().size(), 1);
}

/// Runs with a paused clock, which advances only while all tasks are waiting.
#[tokio::test(start_paused = true)]
async fn sync_waits_briefly_for_announced_records() {
    let folder = tempfile::tempdir().unwrap();
    let metrics = Arc::new(Metrics::new());
    let log = Log::open(folder.path(), &owner(), 1 << 20, metrics.clone()).unwrap();
    let syncs = |count: u32| metrics.encode().contains(&format!("dancu_audit_batch_records_count {count}\n"));

    let announced = log.announce().unwrap();
    log.append(access()).unwrap();
    for _turn in 0..100 {
        tokio::task::yield_now().await;
    }
    assert_eq!(log.segments().size(), 0, "the sync did not wait");
    log.append(access()).unwrap();
    drop(announced);
    log.durable(2).unwrap().await.unwrap();
    assert!(syncs(1), "both share a sync");

    let begun = Instant::now();
    let _never_comes = log.announce().unwrap();
    append(&log).await.unwrap();
    assert!(syncs(2) && begun.elapsed() >= MAX_BATCH_DELAY);
    let begun = Instant::now();
    append(&log).await.unwrap();
    assert!(syncs(3) && begun.elapsed() < MAX_BATCH_DELAY, "a record was waited for twice");
    log.close();
    assert!(matches!(log.announce(), Err(AuditError::Closed(_))));
}

#[tokio::test(start_paused = true)]
async fn sync_waits_again_while_most_announced_records_are_missing() {
    let folder = tempfile::tempdir().unwrap();
    let log = Log::open(folder.path(), &owner(), 1 << 20, Arc::new(Metrics::new())).unwrap();
    let first = log.announce().unwrap();
    log.append(access()).unwrap();
    // By now the batch waits only for the first one.
    sleep(MAX_BATCH_DELAY / 4).await;
    let two = [log.announce().unwrap(), log.announce().unwrap()];
    drop(first);
    sleep(MAX_BATCH_DELAY / 4).await;
    assert_eq!(log.segments().size(), 0, "two records were announced and one had arrived");
    log.append(access()).unwrap();
    let begun = Instant::now();
    let _never_comes = log.announce().unwrap();
    drop(two);
    log.durable(2).unwrap().await.unwrap();
    assert!(begun.elapsed().is_zero(), "one record was announced and two had arrived");
}

#[tokio::test(flavor = "multi_thread")]
async fn log_stays_closed_after_a_failed_write() {
    let folder = tempfile::tempdir().unwrap();
    let metrics = Arc::new(Metrics::new());
    // Every batch starts a new segment.
    let log = Log::open(folder.path(), &owner(), 0, metrics.clone()).unwrap();
    append(&log).await.unwrap();
    let aside = folder.path().with_extension("aside");
    fs::rename(folder.path(), &aside).unwrap();
    assert!(matches!(append(&log).await, Err(AuditError::Closed(_))));
    fs::rename(&aside, folder.path()).unwrap();
    assert!(matches!(log.append(access()), Err(AuditError::Closed(_))), "the write was retried");
    assert!(log.closed().unwrap().contains(".log"));
    assert!(metrics.encode().contains("dancu_audit_closed 1"));
    log.close();
    assert_eq!(Disk::open(folder.path(), &owner(), 0).unwrap().segments().size(), 1);
}

/// An oversized record could not be read back, and would block all later records.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn record_over_the_maximum_size_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let log = Log::open(folder.path(), &owner(), 1 << 20, Arc::new(Metrics::new())).unwrap();
    let large = AccessRecord { result: "x".repeat(super::frame::MAX), ..access() };
    assert!(matches!(log.append(large), Err(AuditError::TooLarge)));
    assert_eq!(append(&log).await.unwrap(), 0);
}

/// Makes the write of record 1 hang, as on a stalled disk: its segment is a FIFO that nobody reads. Returns the FIFO's path.
fn hang(folder: &Path, log: &Log, metrics: &Metrics) -> std::path::PathBuf {
    let fifo = folder.join(segments::name(1)).with_extension("log.tmp");
    rustix::fs::mkfifoat(rustix::fs::CWD, &fifo, rustix::fs::Mode::RWXU).unwrap();
    log.append(access()).unwrap();
    while metrics.disk.audit.current() != Some(1) {
        std::thread::yield_now();
    }
    fifo
}

/// True if `count` tasks can run at the same time, each on a worker of its own.
fn has_free_workers(runtime: &Runtime, count: usize) -> bool {
    let (running, deadline) = (Arc::new(AtomicUsize::new(0)), std::time::Instant::now() + DEADLINE);
    let wait = move |running: &AtomicUsize| {
        while running.load(Ordering::SeqCst) < count && std::time::Instant::now() < deadline {
            std::thread::yield_now();
        }
        std::time::Instant::now() < deadline
    };
    for running in std::iter::repeat_n(running.clone(), count) {
        runtime.spawn(async move {
            running.fetch_add(1, Ordering::SeqCst);
            wait(&running)
        });
    }
    wait(&running)
}

#[test]
fn hung_disk_blocks_at_most_one_of_several_workers() {
    for (workers, is_slow, free) in [(1, false, 1), (2, false, 1), (2, true, 2)] {
        let runtime = Builder::new_multi_thread().worker_threads(workers).enable_all().build().unwrap();
        let _entered = runtime.enter();
        let (folder, metrics) = (tempfile::tempdir().unwrap(), Arc::new(Metrics::new()));
        // Every batch starts a new segment.
        let log = Log::open(folder.path(), &owner(), 0, metrics.clone()).unwrap();
        runtime.block_on(append(&log)).unwrap();
        drop(log.writer.blocking_disk());
        log.writer.is_slow.store(is_slow, Ordering::Relaxed);
        let fifo = hang(folder.path(), &log, &metrics);
        let has_free = has_free_workers(&runtime, free);
        fs::read(fifo).unwrap();
        assert!(has_free, "{workers} workers, slow: {is_slow}");
    }
}

/// Every fetch by a central node calls `has_fetched` on a worker.
#[test]
#[expect(deprecated)]
fn fetches_are_noted_while_retention_waits_for_a_hung_disk() {
    let runtime = Runtime::new().unwrap();
    let _entered = runtime.enter();
    let (data, metrics) = (tempfile::tempdir().unwrap(), Arc::new(Metrics::new()));
    let config = AuditConfig { segment_mb: 0, ..AuditConfig::default() };
    let audit = Audit::open(data.path(), owner(), &config, &metrics);
    let log = audit.log().unwrap();
    runtime.block_on(append(&log)).unwrap();
    let fifo = hang(&audit.folder_of(3), &log, &metrics);
    let is_unlocked = std::thread::scope(|scope| {
        scope.spawn(|| audit.retain(Duration::ZERO, &[1]));
        while !audit.replacing.is_locked() {
            std::thread::yield_now();
        }
        let is_unlocked = (0..200).all(|_| {
            std::thread::yield_now();
            audit.fetched.try_lock_for(DEADLINE).is_some()
        });
        fs::read(fifo).unwrap();
        is_unlocked
    });
    assert!(is_unlocked);
}
