//! Tests of encrypted audit logs, and of their migration from plaintext and from an older key.

use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};

use dancu_encryption::HEADER_LEN;
use dancu_proto::registry::{AccessRecord, AccessedPerson};
use dancu_runtime::config::AuditConfig;
use dancu_runtime::metrics::Metrics;

use super::*;
use crate::audit::log::disk::Disk;
use crate::audit::log::{frame, segments};
use crate::audit::{AuditError, Owner, verify};
use crate::storage::audit_index::{RecordPosition, Rows};
use crate::storage::codec;

const CALLER: &str = "a caller with a name";

/// The start of an Ed25519 private key in PKCS #8.
const PRIVATE_KEY: &[u8] = b"\x06\x03\x2b\x65\x70\x04\x22\x04\x20";

/// The data key `active`, and the `others`.
fn keys(active: u8, others: &[u8]) -> Files {
    let key = |byte: &u8| (u64::from(*byte), [*byte; 32]);
    Files::new(key(&active), others.iter().map(key))
}

fn owner(node_id: u64) -> Owner {
    Owner { cluster_id: "a-cluster".to_owned(), node_id }
}

fn access() -> AccessRecord {
    let persons = vec![AccessedPerson { uid: 7, ..AccessedPerson::default() }];
    AccessRecord { caller: CALLER.to_owned(), persons, ..AccessRecord::default() }
}

fn framed(node_id: u64, position: u64) -> Vec<u8> {
    frame::join(&[codec::encode(&AccessRecord { node_id, position, ..access() })])
}

/// Opens the audit trail of node 1. Every batch starts a new segment.
fn open(data: &Path, files: &Files) -> Audit {
    let config = AuditConfig { segment_mb: 0, ..AuditConfig::default() };
    Audit::open_with(data, owner(1), &config, &Arc::new(Metrics::new()), files)
}

/// Adds a record to this node's log, and one to its copy of the log of node 2.
async fn grow(audit: &Audit) {
    let recorded = audit.record(access()).unwrap();
    if let Some(durable) = recorded.log.durable(recorded.position + 1) {
        durable.await.unwrap();
    }
    let held = audit.archive().coverage(2).unwrap().held;
    audit.archive().take(2, held, &framed(2, held), held + 1, None).unwrap();
}

/// A data directory in plaintext: two logs with three records each, a checkpoint, and an index with a table file about uid 8.
async fn plaintext() -> tempfile::TempDir {
    let data = tempfile::tempdir().unwrap();
    let audit = open(data.path(), &Files::default());
    for _ in 0..3 {
        grow(&audit).await;
    }
    audit.checkpoint(None).unwrap().unwrap();
    let mut rows = Rows::default();
    rows.add(RecordPosition { time_ms: u64::MAX / 2, node_id: 9, position: 0 }, 8..8 + (1 << 18));
    audit.archive().index().unwrap().add(9, &rows, 1).unwrap();
    audit.close();
    data
}

fn all_files(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    paths.flat_map(|path| if path.is_dir() { all_files(&path) } else { vec![path] }).collect()
}

fn is_on_disk(data: &Path, text: &[u8]) -> bool {
    all_files(data).iter().any(|path| fs::read(path).unwrap().windows(text.len()).any(|part| part == text))
}

/// Checks that the logs and the index need no other key, and that both logs have `records` valid records.
fn assert_rewritten(data: &Path, files: &Files, records: u64) {
    assert!(!is_on_disk(data, CALLER.as_bytes()) && !is_on_disk(data, PRIVATE_KEY));
    for path in all_files(data) {
        if path.ends_with("key") || path.extension().is_some_and(|kind| kind == "log" || kind == "sst") {
            assert!(!files.is_stale(&path).unwrap(), "{}", path.display());
        }
    }
    for node_id in [1, 2] {
        let report = verify::folder_with(&folder(data, node_id), None, files).unwrap().unwrap();
        assert_eq!((report.first, report.size, report.checkpoints), (0, records, usize::from(node_id == 1)));
    }
}

#[tokio::test]
async fn logs_key_and_index_are_rewritten_between_appends_and_restarts() {
    let data = plaintext().await;
    assert!(is_on_disk(data.path(), CALLER.as_bytes()) && is_on_disk(data.path(), PRIVATE_KEY));
    let mut records = 3;
    for (files, alone) in [(keys(1, &[]), keys(1, &[])), (keys(2, &[1]), keys(2, &[]))] {
        let mut outcome = Rewrite::Progressed;
        while outcome == Rewrite::Progressed {
            let audit = open(data.path(), &files);
            outcome = audit.rewrite_stale(&mut Pace::urgent()).unwrap();
            grow(&audit).await;
            records += 1;
            assert_eq!(
                audit.segments_of(2).unwrap().unwrap().read(0, usize::MAX).unwrap().len() as u64,
                records
            );
            assert_eq!(audit.archive().index().unwrap().of_persons(&[8], None, 9).unwrap().len(), 1);
            audit.close();
        }
        assert_eq!(outcome, Rewrite::Done);
        assert_rewritten(data.path(), &alone, records);
    }
}

#[tokio::test]
async fn files_are_rewritten_after_auditing_was_turned_off() {
    let (data, files) = (plaintext().await, keys(1, &[]));
    let own = folder(data.path(), 1);
    fs::copy(own.join("key"), own.join("key.tmp")).unwrap();
    while rewrite_unused(data.path(), &files, &mut Pace::urgent()).unwrap() == Rewrite::Progressed {}
    assert_rewritten(data.path(), &files, 3);
}

#[tokio::test]
async fn damaged_log_is_rewritten_with_its_damage() {
    let (data, files) = (plaintext().await, keys(1, &[]));
    let last = folder(data.path(), 2).join(segments::name(2));
    let mut damaged = fs::read(&last).unwrap();
    *damaged.last_mut().unwrap() ^= 1;
    fs::write(&last, &damaged).unwrap();
    let audit = open(data.path(), &files);
    while audit.rewrite_stale(&mut Pace::urgent()).unwrap() == Rewrite::Progressed {}
    assert!(audit.segments_of(2).is_err());
    assert_eq!((files.key_of(&last).unwrap(), files.read(&last).unwrap()), (Some(1), damaged));
}

#[tokio::test]
#[expect(deprecated)]
async fn rewrite_neither_extends_nor_overlaps_the_retention() {
    let data = plaintext().await;
    let oldest = folder(data.path(), 1).join(segments::name(0));
    fs::File::open(oldest).unwrap().set_modified(UNIX_EPOCH).unwrap();
    let audit = open(data.path(), &keys(1, &[]));
    while audit.rewrite_stale(&mut Pace::urgent()).unwrap() == Rewrite::Progressed {}
    let first_after = |retention| {
        audit.retain(retention, &[1]).unwrap();
        audit.log().unwrap().segments().first()
    };
    let rewriting = audit.replacing.lock();
    assert_eq!(first_after(Duration::from_hours(1)), 0);
    drop(rewriting);
    assert_eq!(first_after(Duration::from_hours(1)), 1);
    assert_eq!(first_after(Duration::ZERO), 2, "the newest record stays, although a newer segment exists");
}

/// The stored bytes of the last segment.
fn last_segment(folder: &Path) -> (PathBuf, Vec<u8>) {
    let path = folder.join(segments::name(*segments::list(folder).unwrap().last().unwrap()));
    let stored = fs::read(&path).unwrap();
    (path, stored)
}

/// The same record is written twice at the same position, so its ciphertext repeats if the key stream does.
#[test]
fn key_stream_is_not_reused_after_a_lost_write() {
    let (files, length) = (keys(1, &[]), framed(1, 1).len());
    // The write is torn, has left only the preallocated zeros, or has left no trace.
    for (records, case) in [0, 1].into_iter().flat_map(|records| (0..3).map(move |case| (records, case))) {
        let folder = tempfile::tempdir().unwrap();
        let open = || Disk::open_with(folder.path(), &owner(1), 10_000, &files).unwrap();
        let mut disk = open();
        for position in 0..records {
            disk.append(&framed(1, position)).unwrap();
        }
        let mark = fs::read(folder.path().join("mark")).unwrap();
        disk.append(&framed(1, 1)).unwrap();
        drop(disk);
        let (path, mut stored) = last_segment(folder.path());
        let lost = stored.split_off(stored.len() - length);
        stored.extend_from_slice([&lost[..length / 2], &[0; 500], &[]][case]);
        fs::write(path, stored).unwrap();
        fs::write(folder.path().join("mark"), mark).unwrap();

        let mut disk = open();
        assert_eq!(disk.segments().size(), records);
        disk.append(&framed(1, 1)).unwrap();
        assert_eq!(disk.segments().read(0, usize::MAX).unwrap().len() as u64, records + 1);
        drop(disk);
        assert!(!is_on_disk(folder.path(), &lost), "{records} records, case {case}");
        assert_eq!(open().segments().size(), records + 1);
    }
}

#[test]
fn damage_to_acknowledged_records_is_not_taken_for_a_torn_tail() {
    let (folder, files) = (tempfile::tempdir().unwrap(), keys(1, &[]));
    let open = || Disk::open_with(folder.path(), &owner(1), 10_000, &files);
    let mut disk = open().unwrap();
    disk.append(&framed(1, 0)).unwrap();
    let (path, crashed) = last_segment(folder.path());
    drop(disk);
    let end = last_segment(folder.path()).1.len();
    assert!(crashed.len() > end && crashed[end..].iter().all(|byte| *byte == 0), "the zeros are encrypted");
    let (header, record) = (usize::try_from(HEADER_LEN).unwrap(), end - framed(1, 0).len());
    for at in (0..64).chain(header..end) {
        let mut edited = crashed.clone();
        edited[at] ^= 1;
        fs::write(&path, &edited).unwrap();
        assert!(open().is_err(), "an edited byte {at} was not detected");
        assert!(fs::read(&path).unwrap() == edited, "a damaged log was changed");
    }
    fs::write(&path, [&crashed[..record], &[0; 500]].concat()).unwrap();
    assert!(matches!(open(), Err(AuditError::Behind { found: 0, acknowledged: 1, .. })));
    fs::write(&path, crashed).unwrap();
    assert_eq!(open().unwrap().segments().size(), 1);
}
