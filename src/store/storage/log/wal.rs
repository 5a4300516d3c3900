//! Checks the tail of RocksDB's write-ahead log (WAL). Distinguishes corruption from a *torn* batch, which a power failure left
//! partly written, and removes the torn batch.
//!
//! The I/O thread writes a batch only after the previous one is synced. A power failure therefore tears at most the last batch,
//! which has not been acknowledged. The file may still have its full size, with zeros or old blocks in place of the pages that
//! did not reach the disk. RocksDB tolerates a torn batch only if the file ends in the middle of the batch. It reports any other
//! torn batch as a checksum mismatch, just like corruption. RocksDB can even loop forever, because its reader cannot skip stray
//! bytes that look like a record type reserved for recycled WAL files.
//!
//! This module therefore examines the bytes after the last intact batch, before RocksDB reads the file:
//!
//! - If there are none, or only zeros, the WAL is intact.
//! - If they contain the start of a later batch, the WAL is corrupt, because a later batch proves that the unreadable batch had
//!   been synced.
//! - Otherwise, the unreadable batch is torn and is removed. The Raft log is then checked as usual against the *durability
//!   watermark*: the separate file `raft.mark`, which records what this node has acknowledged.
//!
//! This module removes a torn batch by truncating and syncing the file. A crash during the removal leaves the file either
//! unchanged or truncated. No copy of the batch is kept: the batch was never acknowledged, and a copy would retain personal data
//! for longer than the log does.
//!
//! Limitation: corruption of the last synced batch looks the same as a torn batch. Only the watermark can tell them apart, and
//! after a power failure the watermark may be some tens of seconds out of date.
//!
//! # Encrypted files
//! The same checks apply to the plaintext of an encrypted file. Zeros and old blocks decrypt to noise, so they count as a torn
//! batch. RocksDB starts a new file at each open, so no part of the key stream is used again after a truncation.
//!
//! The encryption header is synced before the first batch is written. An unreadable header is therefore torn if nothing follows
//! it, and corrupt otherwise. A file whose header was overwritten looks like a plaintext file with a torn batch. The database
//! tells the two apart: the torn batches of its plaintext files were removed before it was first opened with encryption.
//!
//! # Format
//! RocksDB defines the format in `db/log_format.h`. A WAL file consists of 32 KiB blocks, each filled with consecutive records.
//! A record never crosses a block boundary. If no record header fits at the end of a block, up to 6 zeros pad the block. A batch
//! is stored as the data of one record (type WHOLE), or is split across several (types FIRST, MIDDLE and LAST).
//!
//! ```text
//! record    [masked CRC-32C of type and data, u32 LE][length of the data, u16 LE][type u8][data]
//! batch     [sequence number of the first row, u64 LE][number of rows, u32 LE][rows]
//! ```
//!
//! RocksDB writes other record types only with options that dancu does not enable, such as WAL recycling or compression.

use std::fs::{self, OpenOptions};
use std::path::{Path, PathBuf};

use dancu_encryption::{Files, HEADER_LEN as FILE_HEADER_LEN};

use crate::storage::error::StorageError;

/// The size of a block in bytes.
pub(super) const BLOCK: usize = 32 << 10;
/// The size of a record header in bytes.
const HEADER_LEN: usize = 7;

const WHOLE: u8 = 1;
const FIRST: u8 = 2;
const MIDDLE: u8 = 3;
const LAST: u8 = 4;

/// The rest of a file after its last intact batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tail {
    /// Nothing, or zeros.
    Sound,
    /// A torn batch, starting at this byte.
    Torn(usize),
    /// An unreadable batch, starting at this byte, although a later one was written.
    Damaged(usize),
}

/// A batch that was not written completely and never acknowledged.
#[derive(Debug)]
pub(super) struct TornBatch {
    pub(super) file: PathBuf,
    /// The offset of the batch in the file on disk, which includes an encryption header.
    pub(super) offset: u64,
    /// Number of bytes from there to the end of the file.
    pub(super) bytes: u64,
}

impl TornBatch {
    /// Removes the batch, durable on return. No process may have the log open.
    pub(super) fn cut(&self) -> Result<(), StorageError> {
        let file = OpenOptions::new().write(true).open(&self.file);
        let cut = file.and_then(|file| {
            file.set_len(self.offset)?;
            file.sync_all()
        });
        cut.map_err(StorageError::io("remove the torn end of", &self.file))
    }
}

/// Looks for a torn batch at the end of the write-ahead log in a database directory, without changing anything. Reads one WAL
/// file into memory, which may be as large as a memtable plus a batch.
///
/// # Errors
/// `Corrupt` if a synced batch is unreadable; disk failures.
pub(super) fn torn_batch(folder: &Path, files: &Files) -> Result<Option<TornBatch>, StorageError> {
    let Some(path) = last_written(folder, files)? else { return Ok(None) };
    let end = fs::metadata(&path).map_err(StorageError::io("read", &path))?.len();
    let corrupt = |detail: String| Err(StorageError::corrupt(path.display().to_string(), detail));
    let bytes = files.read(&path).map_err(StorageError::io("read", &path))?;
    let start = end.saturating_sub(bytes.len() as u64);
    match tail(&bytes) {
        Tail::Sound => Ok(None),
        Tail::Torn(_) if start == 0 && end > FILE_HEADER_LEN && is_encrypted(folder, files)? => {
            corrupt("its encryption header was synced but is unreadable".to_owned())
        }
        Tail::Torn(offset) => {
            let (offset, bytes) = (start + offset as u64, (bytes.len() - offset) as u64);
            Ok(Some(TornBatch { file: path, offset, bytes }))
        }
        Tail::Damaged(offset) => corrupt(format!("the write at byte {offset} was synced but is unreadable")),
    }
}

/// True if the database was last opened with encryption. RocksDB replaces the file `CURRENT` at each open.
fn is_encrypted(folder: &Path, files: &Files) -> Result<bool, StorageError> {
    let current = folder.join("CURRENT");
    Ok(current.exists() && files.key_of(&current).map_err(StorageError::io("read", &current))?.is_some())
}

/// The newest file with content or an unreadable header: a new file is empty until its first batch. `None` for a new log.
pub(super) fn last_written(folder: &Path, files: &Files) -> Result<Option<PathBuf>, StorageError> {
    if !folder.exists() {
        return Ok(None);
    }
    let failed = || StorageError::io("list", folder);
    let mut last = None;
    for entry in fs::read_dir(folder).map_err(failed())? {
        let entry = entry.map_err(failed())?;
        let name = entry.file_name();
        let number = name.to_str().and_then(|name| name.strip_suffix(".log")?.parse::<u64>().ok());
        if number.is_some() && !matches!(files.len(entry.path()), Ok(0)) {
            last = last.max(number.map(|number| (number, entry.path())));
        }
    }
    Ok(last.map(|(_, path)| path))
}

/// Checks the end of a file.
pub(super) fn tail(bytes: &[u8]) -> Tail {
    let (mut end, mut sequence) = (0, 0);
    while let Some((next, found)) = batch(bytes, end) {
        (end, sequence) = (next, found);
    }
    if bytes[end..].iter().all(|byte| *byte == 0) {
        Tail::Sound
    } else if later_batch_begins(bytes, next_header_offset(end), sequence) {
        Tail::Damaged(end)
    } else {
        Tail::Torn(end)
    }
}

/// The start of the record that follows one ending at `end`.
fn next_header_offset(end: usize) -> usize {
    let left = BLOCK - end % BLOCK;
    if left < HEADER_LEN { end + left } else { end }
}

/// The batch that follows one ending at `end`, if it is intact: its end and its sequence number.
fn batch(bytes: &[u8], end: usize) -> Option<(usize, u64)> {
    let (mut offset, mut expected) = (next_header_offset(end), [WHOLE, FIRST]);
    let mut sequence = Vec::with_capacity(8);
    loop {
        let (kind, data) = record(bytes, offset)?;
        if !expected.contains(&kind) {
            return None;
        }
        // The first record may have less data, at the end of a block.
        sequence.extend(data.iter().take(8 - sequence.len()));
        offset += HEADER_LEN + data.len();
        if [WHOLE, LAST].contains(&kind) {
            return Some((offset, u64::from_le_bytes(sequence.try_into().ok()?)));
        }
        expected = [MIDDLE, LAST];
    }
}

/// True if a batch starts after `offset` that was written after the one at `offset`. Checks every byte, because the end of an
/// unreadable record is unknown. An old disk block may contain batches too, with sequence numbers before `sequence`.
fn later_batch_begins(bytes: &[u8], offset: usize, sequence: u64) -> bool {
    let begins_at = |offset: usize| {
        let may_begin = bytes.get(offset + HEADER_LEN - 1).is_some_and(|kind| [WHOLE, FIRST].contains(kind));
        let found = may_begin.then(|| record(bytes, offset)).flatten();
        found.is_some_and(|(_, data)| {
            data.first_chunk().is_none_or(|first| u64::from_le_bytes(*first) > sequence)
        })
    };
    (offset + 1..bytes.len()).any(begins_at)
}

/// The type and data of the record at `offset`, if it is intact.
fn record(bytes: &[u8], offset: usize) -> Option<(u8, &[u8])> {
    let block_end = bytes.len().min((offset / BLOCK + 1) * BLOCK);
    let (&[c0, c1, c2, c3, l0, l1, kind], rest) =
        bytes.get(offset..block_end)?.split_first_chunk::<HEADER_LEN>()?;
    let data = rest.get(..usize::from(u16::from_le_bytes([l0, l1])))?;
    let crc = crc32c::crc32c_append(crc32c::crc32c(&[kind]), data);
    (u32::from_le_bytes([c0, c1, c2, c3]) == mask(crc)).then_some((kind, data))
}

/// A checksum in RocksDB's masked form.
fn mask(crc: u32) -> u32 {
    crc.rotate_right(15).wrapping_add(0xa282_ead8)
}
