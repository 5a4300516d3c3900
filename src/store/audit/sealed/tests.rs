//! Tests that a log keeps its records and proofs when it is sealed, damaged, repaired, expired and encrypted.

mod interrupted;

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::sync::Arc;

use dancu_proto::store::{AuditCatalogEntry, AuditCatalogHead, AuditExcerpt};
use dancu_runtime::background::Pace;
use dancu_runtime::config::AuditConfig;
use dancu_runtime::metrics::Metrics;
use tempfile::TempDir;

use super::*;
use crate::audit::log::cursor::Cursor;
use crate::audit::log::disk::Disk;
use crate::audit::sealing::Unsealed;
use crate::audit::{Audit, AuditError, Owner, Segments, archive, verify};
use crate::storage::encryption::{Rewrite, Survey};
use crate::testing::counts;
use crate::testing::memory_logs::{MemoryLog, time_of};

/// The node whose log is copied.
const LOG: u64 = 2;

fn keys(active: u8, others: &[u8]) -> Files {
    let key = |byte: &u8| (u64::from(*byte), [*byte; 32]);
    Files::new(key(&active), others.iter().map(key))
}

/// A log with a checkpoint after every `step` records.
fn signed(size: u64, step: u64) -> MemoryLog {
    let mut log = MemoryLog::new("a", LOG);
    while log.size() < size {
        log.grow(step).sign();
    }
    log
}

fn owner(node_id: u64) -> Owner {
    Owner { cluster_id: "a".to_owned(), node_id }
}

fn open(data: &Path, files: &Files) -> Audit {
    Audit::open_with(data, owner(1), &AuditConfig::default(), &Arc::new(Metrics::new()), files)
}

/// A data directory with an unsealed copy of the log, which has a file for each checkpoint.
fn unsealed(log: &MemoryLog, files: &Files) -> TempDir {
    let data = tempfile::tempdir().unwrap();
    let copies = archive::Archive::new_with(data.path().to_owned(), owner(1), 0, files);
    let mut first = 0;
    for checkpoint in &log.checkpoints {
        copies.store(&log.excerpt(first, checkpoint.size), 0).unwrap();
        first = checkpoint.size;
    }
    data
}

fn entry(log: &MemoryLog, records: Range<u64>) -> AuditCatalogEntry {
    let (first, end, root) = (records.start, records.end, log.tree(records.end).root().to_vec().into());
    AuditCatalogEntry { node_id: LOG, first, end, root, bytes: u64::MAX, ..AuditCatalogEntry::default() }
}

fn head(log: &MemoryLog, end: u64) -> AuditCatalogHead {
    AuditCatalogHead { end, frontier: log.tree(end).to_bytes(), ..AuditCatalogHead::default() }
}

fn build(
    audit: &Audit,
    entry: &AuditCatalogEntry,
    read: impl Fn(u64) -> Result<AuditExcerpt, AuditError>,
) -> Result<(), AuditError> {
    let mut builder = audit.begin_segment(entry, &[])?;
    while !builder.is_complete() {
        builder.add(&read(builder.next())?)?;
    }
    audit.install_segment(builder)
}

/// Builds the segments that end at these positions from the node's own records, as its loop does.
fn seal(audit: &Audit, log: &MemoryLog, ends: &[u64]) -> Result<(), AuditError> {
    for (first, end) in [0].iter().chain(ends).zip(ends) {
        if !audit.existing(LOG)?.sealed().held().covers(*first..*end) {
            build(audit, &entry(log, *first..*end), |from| audit.excerpt(LOG, from, 10_000))?;
        }
        audit.tidy(LOG, &head(log, *end), 0)?;
    }
    Ok(())
}

fn assert_proved(copy: &Segments, log: &MemoryLog, positions: impl Iterator<Item = u64>) {
    let (size, subtree) = (log.size(), |level, index| copy.tree.subtree(level, index));
    let root = log.tree(size).root();
    for position in positions {
        let (path, leaf) = (
            merkle::inclusion(position, size, subtree).unwrap(),
            merkle::leaf(&log.records[position as usize]),
        );
        assert!(merkle::includes(&leaf, position, size, &path, &root), "{position}");
        let (path, before) =
            (merkle::consistency(position, size, subtree).unwrap(), copy.tree.frontier(position).unwrap());
        assert!(merkle::is_consistent(position, &before.root(), size, &root, &path), "{position}");
    }
}

/// Checks that the copy has exactly the records and checkpoints of the log, also for an offline verification.
fn assert_whole(audit: &Audit, log: &MemoryLog, files: &Files) {
    assert!(audit.excerpt(LOG, 0, usize::MAX).unwrap() == log.excerpt(0, log.size()));
    let report = verify::folder_with(&audit.folder_of(LOG), None, files).unwrap().unwrap();
    assert_eq!((report.first, report.size, report.checkpoints), (0, log.size(), log.checkpoints.len()));
}

#[test]
fn sealed_log_has_the_same_records_and_proofs_in_less_space() {
    let log = signed(12_000, 1_500);
    for files in [Files::default(), keys(1, &[])] {
        let data = unsealed(&log, &files);
        let used = || {
            fs::read_dir(data.path().join("audit/2"))
                .unwrap()
                .map(|it| it.unwrap().metadata().unwrap().blocks())
                .sum::<u64>()
        };
        let before = used();
        seal(&open(data.path(), &files), &log, &[7_001, 7_002, 11_900]).unwrap();
        assert!(used() < before / 3, "{} of {before} blocks", used());
        let audit = open(data.path(), &files);
        assert_whole(&audit, &log, &files);
        let copy = audit.existing(LOG).unwrap();
        assert_eq!((copy.first(), copy.tail_first()), (0, 10_500));
        assert_proved(
            &copy,
            &log,
            [0, 1, 4_095, 4_096, 7_000, 7_001, 7_002, 10_499, 10_500, 11_999].into_iter(),
        );
        let mut cursor = Cursor::new(copy);
        let one = counts::of(|| assert_eq!(cursor.get(6_000).unwrap(), Some(&log.records[6_000][..])));
        assert!(one.audit_records < 5_000, "one record takes one block, not {} records", one.audit_records);
    }
}

#[test]
fn next_segment_ends_after_a_day_and_waits_while_it_is_small_and_recent() {
    let (log, files) = (signed(2_000, 500), Files::default());
    let data = unsealed(&log, &files);
    let audit = open(data.path(), &files);
    let next = |records: Range<u64>, is_urgent, now_ms| {
        let head = head(&log, records.start);
        let seal = audit.next_segment(LOG, &head, Unsealed { records, is_urgent, now_ms }).unwrap()?;
        let entry = seal.entry.unwrap();
        assert_eq!(
            (seal.frontier, &entry.root[..]),
            (log.tree(entry.end).to_bytes(), &log.tree(entry.end).root()[..])
        );
        Some((entry.end, entry.from_ms, entry.until_ms))
    };
    // There is one record for each minute.
    assert_eq!(next(0..1_000, false, time_of(1_000)), None);
    assert_eq!(next(0..1_000, true, time_of(1_000)), Some((1_000, time_of(0), time_of(999))));
    assert_eq!(next(100..2_000, false, time_of(9_000)), Some((1_541, time_of(100), time_of(1_540))));
}

#[test]
fn every_flipped_byte_makes_a_segment_count_as_missing_until_it_is_built_again() {
    let (log, files) = (signed(60, 20), Files::default());
    let data = unsealed(&log, &files);
    let audit = open(data.path(), &files);
    seal(&audit, &log, &[20, 40, 60]).unwrap();
    let (copy, path) = (audit.existing(LOG).unwrap(), audit.folder_of(LOG).join(name(&(20..40))));
    let intact = fs::read(&path).unwrap();
    for at in 0..intact.len() {
        let mut damaged = intact.clone();
        damaged[at] ^= 1;
        fs::write(&path, damaged).unwrap();
        assert!(copy.read(30, 0).is_err(), "byte {at}");
        assert_eq!(copy.damaged(), (20..40).into(), "byte {at}");
        fs::write(&path, &intact).unwrap();
        copy.sealed().check(20..40, None).unwrap();
    }
    assert!(copy.sealed().check(20..40, Some(&[7; 32])).is_err(), "the catalog has another root");
    fs::remove_file(&path).unwrap();
    assert_eq!(audit.excerpt(LOG, 25, usize::MAX).unwrap().first, 40);
    let bad = verify::folder(&audit.folder_of(LOG), None).unwrap().unwrap_err();
    assert_eq!((bad.position, bad.detail.as_str()), (20, "the next file starts with record 40"));
    assert_proved(&copy, &log, 40..60);
    build(&audit, &entry(&log, 20..40), |from| Ok(log.excerpt(from, from + 7))).unwrap();
    assert_whole(&audit, &log, &files);
}

#[test]
fn segment_is_kept_only_if_it_matches_the_catalog() {
    let (log, mut forged, data) = (signed(40, 20), signed(40, 20), tempfile::tempdir().unwrap());
    let audit = open(data.path(), &Files::default());
    assert_eq!(audit.open_copy(LOG, &head(&log, 40)).unwrap(), 40);
    forged.records[30][8] ^= 1;
    let wanted = entry(&log, 20..40);
    let other_past = AuditExcerpt { frontier: log.tree(24).to_bytes(), ..log.excerpt(20, 40) };
    for (entry, excerpt) in [
        (wanted.clone(), forged.excerpt(20, 40)),
        (wanted.clone(), other_past),
        (wanted.clone(), log.excerpt(21, 40)),
        (AuditCatalogEntry { bytes: 50, ..wanted.clone() }, log.excerpt(20, 40)),
    ] {
        assert!(matches!(build(&audit, &entry, |_| Ok(excerpt.clone())), Err(AuditError::Closed(_))));
    }
    assert!(
        fs::read_dir(audit.folder_of(LOG)).unwrap().all(|it| !it
            .unwrap()
            .path()
            .to_string_lossy()
            .contains(".sealed"))
    );
    // A checkpoint of another signer is dropped.
    let mut builder = audit.begin_segment(&wanted, &[7; 32]).unwrap();
    builder.add(&log.excerpt(20, 40)).unwrap();
    audit.install_segment(builder).unwrap();
    assert_eq!(
        audit.excerpt(LOG, 0, usize::MAX).unwrap(),
        AuditExcerpt { checkpoints: Vec::new(), ..log.excerpt(20, 40) }
    );
}

#[test]
fn expiry_frees_records_and_hashes_and_keeps_the_later_proofs() {
    let (log, files) = (signed(300, 100), Files::default());
    let data = unsealed(&log, &files);
    let audit = open(data.path(), &files);
    seal(&audit, &log, &[77, 150, 230]).unwrap();
    audit.tidy(LOG, &head(&log, 230), 150).unwrap();
    let copy = audit.existing(LOG).unwrap();
    assert_eq!((copy.held(), copy.damaged()), ((150..300).into(), Ranges::default()));
    assert_proved(&copy, &log, 150..300);
    assert!(copy.tree.subtree(0, 3).is_err());
    assert_eq!(verify::folder(&audit.folder_of(LOG), None).unwrap().unwrap().first, 150);

    // The node was down while all its records expired.
    let later = signed(500, 100);
    audit.tidy(LOG, &head(&later, 500), 400).unwrap();
    let copy = audit.existing(LOG).unwrap();
    assert_eq!((copy.first(), copy.size(), copy.held()), (500, 500, Ranges::default()));
}

#[test]
fn tail_keeps_the_records_that_no_segment_has() {
    let (log, files) = (signed(300, 100), Files::default());
    let data = unsealed(&log, &files);
    let audit = open(data.path(), &files);
    build(&audit, &entry(&log, 100..300), |from| audit.excerpt(LOG, from, usize::MAX)).unwrap();
    audit.tidy(LOG, &head(&signed(400, 100), 400), 0).unwrap();
    assert_whole(&audit, &log, &files);
    // After a recovery, another catalog divides the same records differently.
    seal(&audit, &log, &[150, 300]).unwrap();
    assert_eq!(audit.existing(LOG).unwrap().tail_first(), 300);
    assert_whole(&open(data.path(), &files), &log, &files);
}

#[test]
fn rotation_rewrites_the_segment_keys_and_no_segment() {
    let log = signed(60, 20);
    let data = unsealed(&log, &Files::default());
    seal(&open(data.path(), &Files::default()), &log, &[20]).unwrap();
    let stored = || fs::read(data.path().join("audit/2").join(name(&(0..20)))).unwrap();
    let (mut versions, mut ends) = (vec![stored()], vec![20]);
    for (files, alone) in [(keys(1, &[]), keys(1, &[])), (keys(2, &[1]), keys(2, &[]))] {
        let audit = open(data.path(), &files);
        assert!(
            Survey::take(data.path(), &files).unwrap().stale.iter().any(|path| path.starts_with("audit/2"))
        );
        while audit.rewrite_stale(&mut Pace::urgent()).unwrap() == Rewrite::Progressed {}
        ends.push(ends.len() as u64 * 20 + 20);
        seal(&audit, &log, &ends).unwrap();
        let stale = Survey::take(data.path(), &files).unwrap().stale;
        assert!(!stale.iter().any(|path| path.starts_with("audit/2")), "{stale:?}");
        drop(audit);
        assert_whole(&open(data.path(), &alone), &log, &alone);
        versions.push(stored());
    }
    assert!(versions[0] != versions[1] && versions[1] == versions[2]);
    let key_of =
        |records| Files::default().key_of(data.path().join("audit/2").join(name(&records))).unwrap().unwrap();
    assert_ne!(key_of(20..40), key_of(40..60), "a rotation starts a new segment key");
    assert!(SealedSegments::open(&data.path().join("audit/2"), &keys(1, &[])).unwrap().block(0).is_err());
}

#[test]
fn broken_tail_is_replaced_without_the_sealed_segments() {
    let (log, files) = (signed(60, 20), Files::default());
    let data = unsealed(&log, &files);
    seal(&open(data.path(), &files), &log, &[20]).unwrap();
    drop(Disk::open(&data.path().join("audit/2"), &owner(LOG), 0).unwrap());
    fs::remove_file(data.path().join("audit/2/tree")).unwrap();
    let audit = open(data.path(), &files);
    assert!(audit.archive().is_broken(LOG));
    assert_eq!(audit.archive().only_in_tail(LOG).unwrap(), (20..60).into());
    audit.archive().reset_tail(LOG).unwrap();
    assert_eq!(audit.open_copy(LOG, &head(&log, 20)).unwrap(), 20);
    audit.extend_copy(LOG, &log.excerpt(20, 60), 60, &[]).unwrap();
    assert_whole(&audit, &log, &files);
}

#[test]
fn every_wrong_hash_in_the_tree_file_is_corrected() {
    let (log, files) = (signed(30, 10), Files::default());
    let data = unsealed(&log, &files);
    let (audit, path) = (open(data.path(), &files), data.path().join("audit/2/tree"));
    seal(&audit, &log, &[10]).unwrap();
    let (copy, intact) = (audit.existing(LOG).unwrap(), fs::read(&path).unwrap());
    for offset in (0..intact.len()).step_by(32) {
        let mut flipped = intact.clone();
        flipped[offset] ^= 1;
        fs::write(&path, flipped).unwrap();
        assert!(copy.files().iter().map(|file| copy.check_tail(file.first)).sum::<u64>() > 0);
        assert!(fs::read(&path).unwrap() == intact, "{offset}");
    }
}

#[test]
fn running_node_writes_its_lost_keys_again() {
    let (log, files) = (signed(60, 20), keys(1, &[]));
    let data = unsealed(&log, &files);
    let audit = open(data.path(), &files);
    seal(&audit, &log, &[20]).unwrap();
    for node_id in [1, LOG] {
        let paths = fs::read_dir(audit.folder_of(node_id)).unwrap().map(|file| file.unwrap().path());
        let key = paths
            .into_iter()
            .find(|it| it.file_name().unwrap().to_str().unwrap().starts_with("key"))
            .unwrap();
        let intact = files.read(&key).unwrap();
        for lose in [fs::remove_file, |path| fs::write(path, "garbage")] {
            lose(key.clone()).unwrap();
            audit.restore_keys(node_id).unwrap();
            assert_eq!(files.read(&key).unwrap(), intact);
        }
    }
}

#[test]
fn records_do_not_go_into_a_deleted_file() {
    for (files, earlier) in
        [(Files::default(), 0), (Files::default(), 10), (keys(1, &[]), 0), (keys(1, &[]), 10)]
    {
        let (log, data) = (signed(20, 10), tempfile::tempdir().unwrap());
        let audit = open(data.path(), &files);
        audit.open_copy(LOG, &head(&log, 0)).unwrap();
        audit.extend_copy(LOG, &log.excerpt(0, earlier), earlier, &[]).unwrap();
        audit.existing(LOG).unwrap().files().iter().for_each(|file| fs::remove_file(&file.path).unwrap());
        audit.extend_copy(LOG, &log.excerpt(earlier, 20), 20, &[]).unwrap();
        drop(audit);
        let read = open(data.path(), &files).existing(LOG).unwrap().read(earlier, usize::MAX).unwrap();
        assert_eq!(read.len() as u64, 20 - earlier);
    }
}

#[test]
fn log_is_sealed_around_a_hole_and_keeps_damaged_bytes_until_they_are_moved_away() {
    let (log, files) = (signed(400, 100), Files::default());
    let data = unsealed(&log, &files);
    let path = data.path().join("audit/2").join(crate::audit::log::segments::name(100));
    let mut content = fs::read(&path).unwrap();
    let at = content.windows(log.records[150].len()).position(|it| it == log.records[150]).unwrap();
    content[at] ^= 1;
    fs::write(&path, content).unwrap();
    let audit = open(data.path(), &files);
    let read = |from| audit.excerpt(LOG, from, usize::MAX);
    assert!(read(0).is_err());
    assert!(read(0).unwrap() == log.excerpt(0, 150));

    let (next, key) = (read(150).unwrap(), &log.checkpoints[0].public_key);
    let hole = audit.hole(LOG, 150..200, 1..u64::MAX, (&next, key)).unwrap().entry.unwrap();
    assert!(hole.root == entry(&log, 150..200).root && hole.until_ms >= time_of(199));
    let forged = AuditExcerpt { frontier: log.tree(196).to_bytes(), ..next };
    assert!(audit.hole(LOG, 150..200, 1..u64::MAX, (&forged, key)).is_err());

    for records in [0..150, 200..300] {
        build(&audit, &entry(&log, records), read).unwrap();
    }
    for tail_first in [100, 300] {
        audit.tidy(LOG, &head(&log, 300), 0).unwrap();
        assert_eq!(audit.existing(LOG).unwrap().tail_first(), tail_first);
        remove(&path).unwrap();
    }
    build(&audit, &hole, |from| Ok(log.excerpt(from, 200))).unwrap();
    assert_whole(&audit, &log, &files);
}
