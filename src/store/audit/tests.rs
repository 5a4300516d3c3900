//! Tests of the audit log: reopening it, deleting old records, and finding the first bad record after the log was tampered with.

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use dancu_proto::registry::AccessRecord;
use dancu_runtime::config::AuditConfig;
use dancu_runtime::metrics::Metrics;
use tempfile::TempDir;

use super::checkpoint::{Kept, Key};
use super::log::disk::Disk;
use super::log::{Owner, frame, segments};
use super::verify::{self, Report};
use super::{Audit, AuditError, Recorded, merkle, record};
use crate::storage::codec;

const RECORDS: u64 = 90;

fn owner() -> Owner {
    Owner { cluster_id: "a-cluster".to_owned(), node_id: 3 }
}

fn numbered(position: u64) -> Vec<u8> {
    codec::encode(&AccessRecord {
        node_id: 3,
        position,
        revision: position * 7,
        method: "Verification/Verify".to_owned(),
        ..AccessRecord::default()
    })
}

/// A log of several files with a checkpoint after every 20 records.
fn log() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let mut disk = Disk::open(folder.path(), &owner(), 1_000).unwrap();
    let key = Key::open(folder.path(), true).unwrap();
    for position in 0..RECORDS {
        disk.append(&frame::join(&[numbered(position)])).unwrap();
        if position % 20 == 19 {
            let tree = disk.segments().tree.frontier(position + 1).unwrap();
            Kept::open(folder.path()).unwrap().add(&key.sign(&owner(), &tree, 1)).unwrap();
        }
    }
    folder
}

fn check(folder: &Path) -> Result<Report, (u64, String)> {
    verify::folder(folder, None).unwrap().map_err(|bad| (bad.position, bad.detail))
}

/// Returns the segment that contains a record, and all its frames, starting with the header.
fn frames_of(folder: &Path, position: u64) -> (PathBuf, u64, Vec<Vec<u8>>) {
    let firsts = segments::list(folder).unwrap();
    let first = *firsts.iter().rfind(|first| **first <= position).unwrap();
    let path = folder.join(segments::name(first));
    let file = fs::File::open(&path).unwrap();
    let mut frames = frame::Frames::from(&file, 0);
    let mut all = Vec::new();
    while let frame::Found::Record(bytes) = frames.advance().unwrap() {
        all.push(bytes.to_vec());
    }
    (path, first, all)
}

/// Applies `edit` to the records of the segment that contains `position`, and rewrites the segment with valid checksums.
fn rewrite(folder: &Path, position: u64, edit: impl FnOnce(&mut Vec<Vec<u8>>, usize)) {
    let (path, first, mut frames) = frames_of(folder, position);
    edit(&mut frames, usize::try_from(position - first).unwrap() + 1);
    fs::write(path, frame::join(&frames)).unwrap();
}

#[test]
fn intact_log_is_valid() {
    let folder = log();
    let report = check(folder.path()).unwrap();
    assert_eq!((report.owner, report.first, report.size), (owner(), 0, RECORDS));
    assert_eq!((report.checkpoints, report.covered), (4, 80));
    assert_eq!(report.public_key.len(), 32);
    assert!(segments::list(folder.path()).unwrap().len() > 2, "the log must have several files");
    verify::folder(folder.path(), Some(report.public_key)).unwrap().unwrap();
    let other = verify::folder(folder.path(), Some(vec![7; 32])).unwrap().unwrap_err();
    assert!(other.position == 0 && other.detail.contains("another key"), "{other}");
    // Deleted old files are not damage.
    Disk::open(folder.path(), &owner(), 1_000).unwrap().forget(50).unwrap();
    let report = check(folder.path()).unwrap();
    assert!(report.first > 0 && report.size == RECORDS);
}

#[test]
fn record_with_any_edited_byte_is_named() {
    let folder = log();
    for position in 0..RECORDS {
        let (path, _, _) = frames_of(folder.path(), position);
        let content = fs::read(&path).unwrap();
        let record = numbered(position);
        let at = content.windows(record.len()).position(|window| window == record).unwrap();
        for byte in [at - frame::HEAD, at - 1, at, at + record.len() / 2, at + record.len() - 1] {
            let mut edited = content.clone();
            edited[byte] ^= 1;
            fs::write(&path, &edited).unwrap();
            assert_eq!(check(folder.path()).unwrap_err().0, position, "byte {byte} of {}", path.display());
        }
        fs::write(&path, &content).unwrap();
    }
    check(folder.path()).unwrap();
}

#[test]
fn record_edited_with_its_checksum_is_found_by_its_hash() {
    let folder = log();
    rewrite(folder.path(), 33, |frames, at| frames[at][3] ^= 1);
    assert_eq!(check(folder.path()).unwrap_err().0, 33);
}

#[test]
fn dropped_or_swapped_records_are_named() {
    for position in [0, 5, 33, RECORDS - 2] {
        let folder = log();
        rewrite(folder.path(), position, |frames, at| drop(frames.remove(at)));
        assert_eq!(check(folder.path()).unwrap_err().0, position, "dropped");
    }
    let folder = log();
    rewrite(folder.path(), 2, |frames, at| frames.swap(at, at + 2));
    assert_eq!(check(folder.path()).unwrap_err().0, 2, "swapped");
}

#[test]
fn truncated_tail_is_named() {
    let folder = log();
    let (path, first, frames) = frames_of(folder.path(), RECORDS - 1);
    let content = fs::read(&path).unwrap();
    let mut end = content.len();
    for (number, bytes) in frames.iter().enumerate().skip(1).rev() {
        end -= bytes.len() + frame::HEAD;
        for cut in [end, end + 1, end + frame::HEAD, end + bytes.len()] {
            fs::write(&path, &content[..cut]).unwrap();
            let missing = first + number as u64 - 1;
            assert_eq!(check(folder.path()).unwrap_err().0, missing, "cut to {cut} bytes");
        }
    }
    fs::remove_file(&path).unwrap();
    assert_eq!(check(folder.path()).unwrap_err().0, first, "a whole file");
}

#[test]
fn records_after_the_mark_are_not_damage() {
    let folder = log();
    let mark = fs::read(folder.path().join("mark")).unwrap();
    let tree = fs::read(folder.path().join("tree")).unwrap();
    Disk::open(folder.path(), &owner(), 100_000).unwrap().append(&frame::join(&[numbered(RECORDS)])).unwrap();
    fs::write(folder.path().join("mark"), mark).unwrap();
    fs::write(folder.path().join("tree"), tree).unwrap();
    assert_eq!(check(folder.path()).unwrap().size, RECORDS + 1, "written but not acknowledged");
    let (path, _, _) = frames_of(folder.path(), RECORDS);
    let content = fs::read(&path).unwrap();
    fs::write(&path, &content[..content.len() - 1]).unwrap();
    assert_eq!(check(folder.path()).unwrap().size, RECORDS, "torn");
}

#[test]
fn next_signed_checkpoint_exposes_recomputed_hashes() {
    let folder = log();
    let all = Disk::open(folder.path(), &owner(), 1_000).unwrap().segments().read(0, usize::MAX).unwrap();
    // A log with a different record 45 and recomputed hashes.
    let forged = tempfile::tempdir().unwrap();
    let mut disk = Disk::open(forged.path(), &owner(), 1_000).unwrap();
    for (position, bytes) in all {
        let mut record = record::decode(&bytes, 3, position).unwrap();
        record.revision += u64::from(position == 45);
        disk.append(&frame::join(&[codec::encode(&record)])).unwrap();
    }
    for file in ["key", "checkpoints"] {
        fs::copy(folder.path().join(file), forged.path().join(file)).unwrap();
    }
    let (position, detail) = check(forged.path()).unwrap_err();
    assert_eq!(position, 40, "the first record that no good checkpoint covers");
    assert!(detail.contains("records 40 to 59"), "{detail}");
    // An attacker truncates the log and every other file except the checkpoints.
    let short = tempfile::tempdir().unwrap();
    let mut disk = Disk::open(short.path(), &owner(), 1_000).unwrap();
    for position in 0..70 {
        disk.append(&frame::join(&[numbered(position)])).unwrap();
    }
    fs::copy(folder.path().join("checkpoints"), short.path().join("checkpoints")).unwrap();
    assert_eq!(check(short.path()).unwrap_err().0, 70);
    assert_eq!(merkle::leaf(&numbered(7)), disk.segments().tree.subtree(0, 7).unwrap());
}

/// Records an access, and waits until it is durable. Returns its position.
async fn recorded(audit: &Audit) -> Result<u64, AuditError> {
    let Recorded { position, log } = audit.record(AccessRecord::default())?;
    match log.durable(position + 1) {
        Some(durable) => durable.await.map(|()| position),
        None => Ok(position),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn log_closed_by_a_full_disk_is_reopened() {
    let data = tempfile::tempdir().unwrap();
    // Every batch starts a new segment.
    let config = AuditConfig { segment_mb: 0, ..AuditConfig::default() };
    let metrics = Arc::new(Metrics::new());
    let audit = Audit::open(data.path(), owner(), &config, &metrics);
    assert_eq!(recorded(&audit).await.unwrap(), 0);
    let next = audit.folder_of(3).join(segments::name(1)).with_extension("log.tmp");
    std::os::unix::fs::symlink("/dev/full", &next).unwrap();
    let Recorded { position, log: failed } = audit.record(AccessRecord::default()).unwrap();
    let durable = async || match failed.durable(position + 1) {
        Some(durable) => durable.await,
        None => Ok(()),
    };
    assert!(durable().await.is_err());
    assert!(audit.closed().unwrap().contains("the disk is full"));
    assert!(recorded(&audit).await.is_err() && metrics.audit_closed.get() == 1);

    fs::remove_file(&next).unwrap();
    audit.reopen();
    assert_eq!((audit.closed(), metrics.audit_closed.get()), (None, 0));
    for expected in position..position + 3 {
        assert_eq!(recorded(&audit).await.unwrap(), expected);
    }
    assert!(durable().await.is_err(), "another record at that position stands in for the lost one");
    audit.close();
    assert!(check(&audit.folder_of(3)).is_ok());

    // A log closed for another reason stays closed.
    let audit = Audit::open(data.path(), owner(), &config, &metrics);
    audit.log().unwrap().refuse("it lost something");
    audit.reopen();
    assert_eq!(audit.closed().as_deref(), Some("it lost something"));
}

#[tokio::test(flavor = "multi_thread")]
#[expect(deprecated)]
async fn old_records_are_deleted_once_all_central_nodes_have_them() {
    let data = tempfile::tempdir().unwrap();
    // Every batch starts a new segment.
    let config = AuditConfig { segment_mb: 0, ..AuditConfig::default() };
    let audit = Audit::open(data.path(), owner(), &config, &Arc::new(Metrics::new()));
    let record = async || {
        recorded(&audit).await.unwrap();
    };
    for _ in 0..10 {
        record().await;
    }
    let first = || audit.log().unwrap().segments().first();
    audit.retain(Duration::from_secs(3600), &[1, 3]).unwrap();
    audit.retain(Duration::ZERO, &[1, 3]).unwrap();
    record().await;
    assert_eq!(first(), 0, "the record is recent, or central node 1 does not have it");
    audit.has_fetched(1, 6);
    audit.retain(Duration::ZERO, &[1, 3]).unwrap();
    assert_eq!(first(), 6);
    let records = audit.log().unwrap().segments().read(0, usize::MAX).unwrap();
    assert!(records[0].0 == 6 && records.len() >= 5);
    audit.close();
}
