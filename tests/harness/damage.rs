//! Damages the log or the tables of a stopped node, given its data folder.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// Whether a flipped bit is damage: the newest log file has several writes. Its last write may not have been acknowledged, so that the
/// node rightly starts without it. A node that was just restarted has none.
#[allow(dead_code, reason = "scripts/chaos uses it")]
pub fn is_possible(data: &Path) -> bool {
    written(data).is_some_and(|(path, written)| first_write(&fs::read(path).unwrap()) < written)
}

/// The end of the first write in a file: a record of RocksDB with its header of seven bytes, or several.
#[allow(dead_code, reason = "scripts/chaos uses it")]
fn first_write(content: &[u8]) -> u64 {
    let mut end = 0;
    loop {
        let Some([_, _, _, _, low, high, kind]) = content.get(end..end + 7) else { return u64::MAX };
        end += 7 + usize::from(u16::from_le_bytes([*low, *high]));
        // Whole, or the last part.
        if matches!(kind, 1 | 4) {
            return end as u64;
        }
    }
}

fn wal(data: &Path) -> (PathBuf, u64) {
    written(data).expect("a log file with content")
}

/// The newest write-ahead log of the Raft log with content, and the length of that. Files are preallocated, so that the last one may
/// be empty.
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

/// A torn write: the header of a record that announces more bytes than follow.
pub fn tear(data: &Path) {
    let (path, written) = wal(data);
    let file = OpenOptions::new().write(true).open(path).unwrap();
    file.write_all_at(&[0x5a, 0x5a, 0x5a, 0x5a, 0xff, 0x10, 1, 7, 7, 7], written).unwrap();
    file.set_len(written + 10).unwrap();
}

/// Cuts off the second half. Cutting off only the last record would not be damage: a node that is killed during a write
/// has not acknowledged it, and rightly starts without it.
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

/// Removes the mark with the minimum end of the log.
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
