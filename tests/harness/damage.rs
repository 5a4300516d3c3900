//! Corrupts the Raft log or the RocksDB table files in the data directory of a stopped node.

use std::fs::{self, OpenOptions};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use dancu_runtime::config::NodeConfig;
use dancu_store::storage::sealing::{Keyring, Masters};

/// Whether a flipped bit would count as corruption, which requires several writes in the newest log file. The last write may not
/// have been acknowledged, so the node is right to start without it. A node that has just restarted has no writes in the file.
#[allow(dead_code, reason = "scripts/faults/chaos uses it")]
pub fn is_possible(config: &NodeConfig) -> bool {
    let keyring = Keyring::open_to_read(&config.data_dir, Masters::of(&config.encryption).unwrap()).unwrap();
    written(&config.data_dir).is_some_and(|(path, _)| {
        let content = keyring.files().read(path).unwrap();
        first_write(&content) < content.len() as u64
    })
}

/// The offset at which the content of a file begins, after the header of an encrypted file.
fn start(path: &Path) -> u64 {
    fs::metadata(path).unwrap().len().saturating_sub(Keyring::default().files().len(path).unwrap())
}

/// The end offset of the first write in a file. A write consists of one or more RocksDB records, each with a 7-byte header.
#[allow(dead_code, reason = "scripts/faults/chaos uses it")]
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

/// The Raft log's newest non-empty write-ahead log file, and the offset at which its content ends. Files are created in
/// advance, so the last one may be empty.
fn written(data: &Path) -> Option<(PathBuf, u64)> {
    let files = fs::read_dir(data.join("raft")).unwrap().map(|file| file.unwrap().path());
    let mut logs: Vec<_> =
        files.filter(|path| path.extension().is_some_and(|found| found == "log")).collect();
    logs.sort();
    let content = |path: PathBuf| {
        let has_content = Keyring::default().files().len(&path).unwrap() > 0;
        let end = fs::metadata(&path).unwrap().len();
        has_content.then_some((path, end))
    };
    logs.into_iter().rev().find_map(content)
}

/// Simulates a torn write: a record header that announces more bytes than follow it. In an encrypted file, it is noise.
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
    OpenOptions::new().write(true).open(&path).unwrap().set_len(start(&path).midpoint(written)).unwrap();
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

/// Flips a bit at an offset of the content.
fn flip_at(path: &Path, offset: u64) {
    let at = start(path) + offset;
    let file = OpenOptions::new().read(true).write(true).open(path).unwrap();
    let mut byte = [0];
    file.read_exact_at(&mut byte, at).unwrap();
    file.write_all_at(&[byte[0] ^ 0x10], at).unwrap();
}
