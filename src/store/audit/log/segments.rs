//! Reads the segment files of an audit log. Records that are already durable may be read while new ones are being appended.
//!
//! A segment is a sequence of checksummed frames, and is named after the position of its first record:
//!
//! ```text
//! file name                   frames
//! 00000000000000000000.log    header, record 0, record 1, ..
//! 00000000000000004711.log    header, record 4711, record 4712, ..
//! ```
//!
//! The header (`AuditSegment`) holds the node and cluster ids, and the position of the segment's first record. It also holds the
//! *frontier* of the log's Merkle tree: a few subtree hashes that summarize all records in earlier segments. The frontier is
//! enough to extend the tree, so opening a log requires reading only the last segment.
//!
//! With a master key, the whole file is encrypted. All offsets refer to its plaintext.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use dancu_encryption::{File, Files};
use dancu_proto::store::AuditSegment;
use parking_lot::{Mutex, RwLock};

use super::Owner;
use super::frame::{Found, Frames};
use super::tree::Tree;
use crate::audit::error::AuditError;
use crate::audit::merkle::Frontier;
use crate::storage::codec;
use crate::storage::error::StorageError;

/// The sparse in-memory index holds the offset of one in this many records.
const STRIDE: u64 = 256;

/// The number of newest segments that keep their index when a segment is added. Readers rebuild that of an older one.
const INDEXED_SEGMENTS: usize = 64;

/// The file name of the segment that starts at position `first`.
pub fn name(first: u64) -> String {
    format!("{first:020}.log")
}

/// Returns the first position of each segment in a directory, in ascending order.
///
/// # Errors
/// Disk failures.
pub fn list(folder: &Path) -> Result<Vec<u64>, StorageError> {
    let failed = || StorageError::io("read", folder);
    let mut firsts = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(failed())? {
        let name = entry.map_err(failed())?.file_name();
        let number = name.to_str().and_then(|name| name.strip_suffix(".log")).filter(|name| name.len() == 20);
        firsts.extend(number.and_then(|number| number.parse::<u64>().ok()));
    }
    firsts.sort_unstable();
    Ok(firsts)
}

/// A segment file. It is open only while being read, because a log may have thousands.
pub struct Segment {
    /// The position of its first record.
    pub first: u64,
    pub path: PathBuf,
    files: Files,
    /// The known offsets of records `first`, `first + STRIDE` and so on.
    offsets: Mutex<Vec<u64>>,
}

/// The header of a segment, stored in its first frame.
pub struct Head {
    /// The node and cluster.
    pub owner: Owner,
    /// The frontier before its first record.
    pub before: Frontier,
}

impl Segment {
    /// Like [`Segment::new_with`], for a plaintext segment.
    pub fn new(folder: &Path, first: u64) -> Self {
        Self::new_with(folder, first, &Files::default())
    }

    /// Refers to the segment in a directory that starts at position `first`.
    pub fn new_with(folder: &Path, first: u64, files: &Files) -> Self {
        Self { first, path: folder.join(name(first)), files: files.clone(), offsets: Mutex::default() }
    }

    /// Opens the file to read its bytes as they are on disk.
    ///
    /// # Errors
    /// Disk failures.
    #[deprecated(note = "the file may be encrypted: use `Segment::visit`")]
    pub fn open(&self) -> Result<std::fs::File, StorageError> {
        std::fs::File::open(&self.path).map_err(StorageError::io("open", &self.path))
    }

    /// Opens the file to read its plaintext.
    fn reader(&self) -> Result<File, StorageError> {
        self.files.open(&self.path).map_err(StorageError::io("open", &self.path))
    }

    /// Opens the file to recover it or to append to it.
    pub(super) fn writer(&self) -> Result<File, StorageError> {
        self.files.append(&self.path).map_err(StorageError::io("open", &self.path))
    }

    /// Reads the header.
    ///
    /// # Errors
    /// `Damaged` when the header is corrupt or belongs to another segment, and disk failures.
    pub fn head(&self) -> Result<Head, AuditError> {
        let path = &self.path;
        let bad = |detail: &str| AuditError::Damaged {
            position: self.first,
            file: path.clone(),
            offset: 0,
            detail: detail.to_owned(),
        };
        let file = self.reader()?;
        let mut frames = Frames::from(&file, 0);
        let head = match frames.advance().map_err(StorageError::io("read", path))? {
            Found::Record(bytes) => bytes,
            Found::End => return Err(bad("the file is empty")),
            Found::Bad(detail) => return Err(bad(&format!("the head of the file: {detail}"))),
        };
        let AuditSegment { cluster_id, node_id, first: begins, frontier } =
            codec::decode(&format!("the head of {}", path.display()), head)?;
        let before = Frontier::read(begins, &frontier).filter(|_| begins == self.first);
        let before = before.ok_or_else(|| bad("the head belongs to another file"))?;
        Ok(Head { owner: Owner { cluster_id, node_id }, before })
    }

    /// The time since the last write, or `None` if the operating system does not report it.
    pub fn age(&self) -> Option<Duration> {
        self.written_at()?.elapsed().ok()
    }

    pub(crate) fn written_at(&self) -> Option<SystemTime> {
        std::fs::metadata(&self.path).ok()?.modified().ok()
    }

    /// Adds a record's offset to the sparse index. Must be called in the order of the records.
    pub fn note(&self, position: u64, offset: u64) {
        let number = position - self.first;
        if number.is_multiple_of(STRIDE) {
            let mut offsets = self.offsets.lock();
            if number / STRIDE == offsets.len() as u64 {
                offsets.push(offset);
            }
        }
    }

    /// Returns the position and offset of the nearest indexed record at or before `position`.
    fn near(&self, position: u64, file: &File) -> io::Result<(u64, u64)> {
        let number = (position - self.first) / STRIDE;
        let mut offsets = self.offsets.lock();
        if offsets.is_empty() {
            let mut frames = Frames::from(file, 0);
            frames.advance()?;
            offsets.push(frames.offset);
        }
        let at = usize::try_from(number).unwrap_or(usize::MAX).min(offsets.len() - 1);
        Ok((self.first + at as u64 * STRIDE, offsets[at]))
    }

    /// Calls `each` for the records in `from..end`, until it returns false.
    ///
    /// # Errors
    /// `Damaged` for the first damaged record.
    pub fn visit(
        &self,
        from: u64,
        end: u64,
        mut each: impl FnMut(u64, &[u8]) -> bool,
    ) -> Result<(), AuditError> {
        let file = self.reader()?;
        let (mut position, offset) = self.near(from, &file).map_err(StorageError::io("read", &self.path))?;
        let mut frames = Frames::from(&file, offset);
        while position < end {
            let offset = frames.offset;
            self.note(position, offset);
            let detail = match frames.advance().map_err(StorageError::io("read", &self.path))? {
                Found::Record(bytes) => {
                    #[cfg(test)]
                    crate::testing::counts::add(|it| &mut it.audit_records);
                    if position >= from && !each(position, bytes) {
                        return Ok(());
                    }
                    position += 1;
                    continue;
                }
                Found::End => "the file ends before it",
                Found::Bad(detail) => detail,
            };
            return Err(AuditError::Damaged {
                position,
                file: self.path.clone(),
                offset,
                detail: detail.to_owned(),
            });
        }
        Ok(())
    }
}

/// All segments of a log, and the range of records that may be read.
pub struct Segments {
    files: RwLock<Vec<Arc<Segment>>>,
    /// The tree over the records.
    pub tree: Tree,
    /// Number of durable records.
    size: AtomicU64,
    /// The first record that still exists.
    first: AtomicU64,
}

impl Segments {
    /// Creates the list from segments in ascending order, for a log of `size` records.
    pub fn new(files: Vec<Arc<Segment>>, tree: Tree, size: u64) -> Self {
        let first = files.first().map_or(0, |file| file.first).into();
        Self { files: RwLock::new(files), tree, size: size.into(), first }
    }

    /// Number of durable records.
    pub fn size(&self) -> u64 {
        self.size.load(Ordering::Acquire)
    }

    /// The first record that still exists.
    pub fn first(&self) -> u64 {
        self.first.load(Ordering::Acquire)
    }

    /// Sets the number of durable records.
    pub fn publish(&self, size: u64) {
        self.size.store(size, Ordering::Release);
    }

    /// Adds a file at the end.
    pub fn add(&self, segment: Arc<Segment>) {
        let mut files = self.files.write();
        files.push(segment);
        for old in files.iter().rev().skip(INDEXED_SEGMENTS) {
            // A reader may hold the lock while it waits for the disk. That segment is cleared the next time.
            if let Some(mut offsets) = old.offsets.try_lock() {
                *offsets = Vec::new();
            }
        }
    }

    /// The files, in order.
    pub fn files(&self) -> Vec<Arc<Segment>> {
        self.files.read().clone()
    }

    /// Calls `each` for a record and those before it that must be read to reach it, in their order. Calls it for none if the log lacks
    /// the record.
    pub(super) fn visit_up_to(&self, position: u64, mut each: impl FnMut(&[u8])) -> Result<(), AuditError> {
        let file = {
            let files = self.files.read();
            files[..files.partition_point(|file| file.first <= position)].last().cloned()
        };
        let Some(file) = file.filter(|_| position < self.size()) else { return Ok(()) };
        file.visit(position - (position - file.first) % STRIDE, position + 1, |_, record| {
            each(record);
            true
        })
    }

    /// Removes the first file, unless it is the only one.
    pub fn remove_first(&self) -> Option<Arc<Segment>> {
        let mut files = self.files.write();
        if files.len() < 2 {
            return None;
        }
        self.first.store(files[1].first, Ordering::Release);
        Some(files.remove(0))
    }

    /// The records from `from` on: see [`Segments::visit`].
    ///
    /// # Errors
    /// As for [`Segments::visit`].
    pub fn read(&self, from: u64, max_bytes: usize) -> Result<Vec<(u64, Vec<u8>)>, AuditError> {
        let mut records = Vec::new();
        self.visit(from, max_bytes, |position, record| records.push((position, record.to_vec())))?;
        Ok(records)
    }

    /// Calls `each` for the records starting at `from`, up to a total of `max_bytes`, but for at least one record if there is
    /// any. Skips deleted records.
    ///
    /// # Errors
    /// `Damaged` for a damaged record.
    pub fn visit(
        &self,
        from: u64,
        max_bytes: usize,
        mut each: impl FnMut(u64, &[u8]),
    ) -> Result<(), AuditError> {
        let (size, from) = (self.size(), from.max(self.first()));
        let files = self.files();
        let mut bytes = 0;
        let begin = files.partition_point(|file| file.first <= from).saturating_sub(1);
        for (number, file) in files.iter().enumerate().skip(begin) {
            let end = files.get(number + 1).map_or(size, |next| next.first.min(size));
            let visited = file.visit(from.max(file.first), end, |position, record| {
                let is_first = bytes == 0;
                bytes += record.len();
                let is_wanted = is_first || bytes <= max_bytes;
                if is_wanted {
                    each(position, record);
                }
                is_wanted
            });
            // Ignore an error from a segment that was deleted in the meantime.
            if file.first >= self.first() {
                visited?;
            }
            if bytes > max_bytes {
                break;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn offset_index_is_bounded_even_if_old_segments_are_read() {
        let folder = tempfile::tempdir().unwrap();
        let segments = Segments::new(Vec::new(), Tree::open(folder.path()).unwrap(), 0);
        for first in 0..3 * INDEXED_SEGMENTS as u64 {
            segments.files().iter().for_each(|file| file.note(file.first, 0));
            segments.add(Arc::new(Segment::new(folder.path(), first)));
        }
        let indexed = segments.files().iter().filter(|file| file.offsets.lock().capacity() > 0).count();
        assert_eq!(indexed, INDEXED_SEGMENTS - 1);
    }
}
