//! Corrupts the Raft log or the RocksDB table files in the data directory of a stopped node.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// Whether a flipped bit would count as corruption, which requires several writes in the newest log file. The last write may not
/// have been acknowledged, so the node is right to start without it. A node that has just restarted has no writes in the file.
#[allow(dead_code, reason = "scripts/chaos uses it")]
pub fn is_possible(data: &Path) -> bool {
    written(data).is_some_and(|(path, written)| first_write(&fs::read(path).unwrap()) < written)
}

/// The end offset of the first write in a file. A write consists of one or more RocksDB records, each with a 7-byte header.
#[allow(dead_code, reason = "scripts/chaos uses it")]
fn first_write(content: &[u8]) -> u64 {
    let mut end = 0;
    loop {
        let Some([_, _, _, _, low, high, kind]) = content.get(end..end + 7) else { return u64::MAX };
        end += 7 + usize::from(u16::from_le_bytes([*low, *high]));
        // A full record, or the last fragment of one.
        if matches!(kind, 1 | 4) {
            return end as u64;
        }
    }
}

fn wal(data: &Path) -> (PathBuf, u64) {
    written(data).expect("a log file with content")
}

/// The Raft log's newest non-empty write-ahead log file, and the length of its content. Files are preallocated, so the last one
/// may be empty.
fn written(data: &Path) -> Option<(PathBuf, u64)> {
    let files = fs::read_dir(data.join("raft")).unwrap().map(|file| file.unwrap().path());
    let mut logs: Vec<_> =
        files.filter(|path| path.extension().is_some_and(|found| found == "log")).collect();
    logs.sort();
    let content = |path: PathBuf| {
        let last = fs::read(&path).unwrap().iter().rposition(|byte| *byte != 0)?;
        Some((path, last as u64 + 1))
    };
    logs.into_iter().rev().find_map(content)
}

/// Simulates a torn write: a record header that announces more bytes than follow it.
pub fn tear(data: &Path) {
    let (path, written) = wal(data);
    let file = OpenOptions::new().write(true).open(path).unwrap();
    file.write_all_at(&[0x5a, 0x5a, 0x5a, 0x5a, 0xff, 0x10, 1, 7, 7, 7], written).unwrap();
    file.set_len(written + 10).unwrap();
}

/// Truncates the second half. Truncating only the last record would not be corruption: a node that is killed during a write has
/// not acknowledged it, and is right to start without it.
pub fn cut(data: &Path) {
    let (path, written) = wal(data);
    OpenOptions::new().write(true).open(path).unwrap().set_len(written / 2).unwrap();
}

/// Flips a bit in the first write.
pub fn flip(data: &Path) {
    flip_at(&wal(data).0, 10);
}

/// Removes the file.
pub fn delete(data: &Path) {
    fs::remove_file(wal(data).0).unwrap();
}

/// Removes the durability watermark, which records how far the log must reach.
pub fn unmark(data: &Path) {
    fs::remove_file(data.join("raft.mark")).unwrap();
}

/// Flips a bit in the first block of the largest table file of the state. The node must have been stopped cleanly, which flushes its
/// tables. Returns the file.
pub fn flip_table(data: &Path) -> PathBuf {
    let entries =
        |folder: PathBuf| fs::read_dir(folder).into_iter().flatten().map(|entry| entry.unwrap().path());
    let files = entries(data.join("state")).flat_map(entries);
    let tables = files.filter(|path| path.extension().is_some_and(|found| found == "sst"));
    let largest = tables.max_by_key(|path| fs::metadata(path).unwrap().len()).expect("a table file");
    flip_at(&largest, 10);
    largest
}

fn flip_at(path: &Path, at: u64) {
    let file = OpenOptions::new().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, at).unwrap();
    file.write_all_at(&[byte[0] ^ 0x10], at).unwrap();
}
