//! Reads an audit log, which consists of sealed segments (see `sealed`) and a tail. Records that are already durable may be read while new ones are being appended.
//!
//! A segment of the tail is a sequence of checksummed frames, and is named after the position of its first record:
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
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use dancu_encryption::{File, Files};
use dancu_proto::registry::Checkpoint;
use dancu_proto::store::AuditSegment;
use parking_lot::{Mutex, RwLock};

use super::Owner;
use super::frame::{Found, Frames};
use super::tree::Tree;
use crate::audit::error::AuditError;
use crate::audit::merkle::{self, Frontier};
use crate::audit::sealed::{Block, SealedSegments};
use crate::storage::codec;
use crate::storage::error::StorageError;
use crate::storage::files::{fsync_dir, remove};
use crate::storage::ranges::Ranges;

/// The sparse in-memory index holds the offset of one in this many records.
const STRIDE: u64 = 256;

/// The number of newest segments that keep their index when a segment is added. Readers rebuild that of an older one.
const INDEXED_SEGMENTS: usize = 64;

/// The damage of a record that has no bytes in its file.
const ENDS_EARLIER: &str = "the file ends before it";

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
        std::fs::metadata(&self.path).ok()?.modified().ok()?.elapsed().ok()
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
                Found::End => ENDS_EARLIER,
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
    /// The tail.
    files: RwLock<Vec<Arc<Segment>>>,
    /// The tree over the records.
    pub tree: Tree,
    /// Number of durable records.
    size: AtomicU64,
    /// The first record of the tail.
    first: AtomicU64,
    /// The records of the tail that could not be read.
    damaged: Mutex<Ranges>,
}

impl Segments {
    /// Creates the list from segments in ascending order, for a log of `size` records.
    pub fn new(files: Vec<Arc<Segment>>, tree: Tree, size: u64) -> Self {
        let first = files.first().map_or(0, |file| file.first).into();
        Self { files: RwLock::new(files), tree, size: size.into(), first, damaged: Mutex::default() }
    }

    /// Number of durable records.
    pub fn size(&self) -> u64 {
        self.size.load(Ordering::Acquire)
    }

    /// The first record that still exists.
    pub fn first(&self) -> u64 {
        // In this order, because a record is sealed before it leaves the tail.
        let tail = self.tail_first();
        self.sealed().first().map_or(tail, |sealed| sealed.min(tail))
    }

    /// The first record of the tail.
    #[doc(hidden)]
    pub fn tail_first(&self) -> u64 {
        self.first.load(Ordering::Acquire)
    }

    /// The sealed segments.
    #[doc(hidden)]
    pub fn sealed(&self) -> &SealedSegments {
        &self.tree.sealed
    }

    /// The records that can be read, as far as is known.
    #[doc(hidden)]
    pub fn held(&self) -> Ranges {
        let size = self.size();
        let tail = Ranges::from(self.tail_first()..size).without(&self.damaged.lock());
        tail.with(&self.sealed().held()).within(&(0..size).into())
    }

    /// The records that are in a file, but cannot be read.
    #[doc(hidden)]
    pub fn damaged(&self) -> Ranges {
        let tail = self.damaged.lock().clone().within(&(self.tail_first()..self.size()).into());
        tail.with(&self.sealed().unused()).without(&self.held())
    }

    /// Marks records of the tail as damaged, up to the end of their file. The next file's header has the hashes to continue from.
    pub(in crate::audit) fn mark_damaged(&self, records: Range<u64>) {
        let end = self.tail_file(records.end.saturating_sub(1)).map_or(records.end, |(_, end)| end);
        self.damaged.lock().insert(records.start..end);
    }

    /// If the tail has no bytes at all of a record, because its file was deleted or cut, returns the start of the next file. Blocks.
    pub(in crate::audit) fn vanished_until(&self, position: u64) -> Option<u64> {
        let (file, end) = self.tail_file(position)?;
        let is_gone = match file.visit(position, end, |_, _| false).err()? {
            AuditError::Damaged { detail, .. } => detail == ENDS_EARLIER,
            _ => file.path.try_exists().is_ok_and(|exists| !exists),
        };
        is_gone.then_some(end)
    }

    /// The frontier before a record. Prefers the header of a file, because the stored hashes have no checksum. Blocks.
    pub(in crate::audit) fn frontier(&self, position: u64) -> Result<Frontier, StorageError> {
        let file = {
            let files = self.files.read();
            files.binary_search_by_key(&position, |file| file.first).ok().map(|at| files[at].clone())
        };
        file.and_then(|file| file.head().ok())
            .map_or_else(|| self.tree.frontier(position), |head| Ok(head.before))
    }

    /// The size of the tail's files that have some of these records, and no later ones. Blocks.
    pub(in crate::audit) fn closed_bytes(&self, records: &Range<u64>) -> u64 {
        /// A tail with more such files is long enough, whatever their size.
        const ENOUGH: usize = 64;
        let closed: Vec<_> = {
            let files = self.files.read();
            let from = files.partition_point(|file| file.first <= records.start).saturating_sub(1);
            let pairs = files[from..].windows(2).take_while(|pair| pair[1].first <= records.end);
            pairs.take(ENOUGH).map(|pair| pair[0].clone()).collect()
        };
        let size = |file: &Arc<Segment>| std::fs::metadata(&file.path).map_or(0, |it| it.len());
        if closed.len() == ENOUGH { u64::MAX } else { closed.iter().map(size).sum() }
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

    /// The files of the tail, in order.
    pub fn files(&self) -> Vec<Arc<Segment>> {
        self.files.read().clone()
    }

    /// The file of the tail that has a position, and the position after its last record.
    fn tail_file(&self, position: u64) -> Option<(Arc<Segment>, u64)> {
        let (size, files) = (self.size(), self.files.read());
        let next = files.partition_point(|file| file.first <= position);
        let end = files.get(next).map_or(size, |next| next.first.min(size));
        files[..next].last().filter(|_| position < end).map(|file| (file.clone(), end))
    }

    /// Like [`Segment::visit`], and remembers which records cannot be read. `end` is the end of the file.
    fn visit_tail(
        &self,
        (file, end): (&Segment, u64),
        from: u64,
        each: impl FnMut(u64, &[u8]) -> bool,
    ) -> Result<(), AuditError> {
        file.visit(from, end, each).inspect_err(|error| {
            let first = if let AuditError::Damaged { position, .. } = error { *position } else { file.first };
            let mut damaged = self.damaged.lock();
            if file.first >= self.tail_first() && !damaged.covers(first..end) {
                tracing::warn!(file = %file.path.display(), position = first, "records of the audit trail are unreadable");
                damaged.insert(first..end);
            }
        })
    }

    /// Reads the file of the tail that starts at a position, and corrects the stored hashes of its records, which have no checksum.
    /// Returns the size of the intact records. Blocks.
    #[doc(hidden)]
    pub fn check_tail(&self, first: u64) -> u64 {
        let Some((file, end)) = self.tail_file(first).filter(|(file, _)| file.first == first) else {
            return 0;
        };
        if first == self.tail_first() {
            // Garbage in the freed part would be taken for hashes.
            self.tree.release(first);
        }
        let before = file.head().ok().map(|head| head.before);
        let (mut bytes, mut tree, mut hashes) = (0, before.clone().unwrap_or_default(), Vec::new());
        // The log remembers a failure.
        drop(self.visit_tail((&file, end), first, |_, record| {
            bytes += record.len() as u64;
            tree.push(merkle::leaf(record), |hash| hashes.extend_from_slice(hash));
            true
        }));
        let next = self.files.read().iter().find(|next| next.first == end).cloned();
        // Records that were altered together with their checksums must not determine the hashes.
        let is_continued = next.is_none_or(|next| next.head().is_ok_and(|head| head.before == tree));
        if let Some(before) = before.filter(|_| tree.size() == end && is_continued) {
            match self.tree.correct(&before, &hashes) {
                Ok(false) => {}
                Ok(true) => {
                    tracing::warn!(file = %file.path.display(), "corrected the stored hashes of audit records");
                }
                Err(error) => tracing::warn!(%error, "the stored hashes of audit records are wrong"),
            }
        }
        bytes
    }

    /// Reads the block of a sealed segment that has a position. Returns `None` if the tail must be read instead.
    fn block(&self, position: u64) -> Result<Option<Block>, StorageError> {
        self.sealed().block(position).or_else(|error| self.tail_file(position).map(|_| None).ok_or(error))
    }

    /// Calls `each` for a record and those before it that must be read to reach it, in their order. Calls it for none if the log lacks
    /// the record.
    pub(super) fn visit_up_to(&self, position: u64, mut each: impl FnMut(Bytes)) -> Result<(), AuditError> {
        if position >= self.size() {
            return Ok(());
        }
        // The tail is looked up first, because a record is sealed before it leaves the tail.
        let tail = self.tail_file(position);
        if let Some(block) = self.block(position)? {
            block
                .numbered()
                .take_while(|(at, _)| *at <= position)
                .for_each(|(_, record)| each(record.clone()));
        } else if let Some((file, end)) = tail {
            self.visit_tail((&file, end), position - (position - file.first) % STRIDE, |at, record| {
                each(Bytes::copy_from_slice(record));
                at < position
            })?;
        }
        Ok(())
    }

    /// Deletes the files of the tail that have only records before `position`, and their hashes. Returns true if there were any.
    pub(in crate::audit) fn drop_tail_before(&self, position: u64) -> Result<bool, StorageError> {
        let has_dropped = self.remove_before(position)? > 0;
        if has_dropped {
            self.tree.release(self.tail_first());
        }
        Ok(has_dropped)
    }

    /// Deletes the files of the tail that have only records before `position`, and returns their number.
    pub(super) fn remove_before(&self, position: u64) -> Result<u64, StorageError> {
        let mut gone = 0;
        while self.files.read().get(1).is_some_and(|second| second.first <= position) {
            let Some(file) = self.remove_first() else { break };
            remove(&file.path)?;
            // Each deletion is durable before the next, so that a crash leaves no hole in the tail.
            file.path.parent().map_or(Ok(()), fsync_dir)?;
            gone += 1;
        }
        Ok(gone)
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

    /// Calls `each` for consecutive records starting at `from`, up to a total of `max_bytes`, but for at least one record if there is
    /// any. Skips the deleted records at the start of the log, and stops before a later record that is known to be damaged.
    ///
    /// # Errors
    /// `Damaged` for a damaged record, and `Closed` if the record at `from` is missing.
    pub fn visit(&self, from: u64, max_bytes: usize, each: impl FnMut(u64, &[u8])) -> Result<(), AuditError> {
        self.visit_with_checkpoints(from, max_bytes, each).map(drop)
    }

    /// Like [`Segments::visit`]. Returns the checkpoints in the sealed blocks that it has read.
    pub(in crate::audit) fn visit_with_checkpoints(
        &self,
        from: u64,
        max_bytes: usize,
        mut each: impl FnMut(u64, &[u8]),
    ) -> Result<Vec<Checkpoint>, AuditError> {
        let from = from.max(self.first());
        let size =
            self.held().next(from).filter(|held| held.start == from).map_or(self.size(), |held| held.end);
        let (mut next, mut bytes, mut is_full, mut checkpoints) = (from, 0, false, Vec::new());
        while next < size && !is_full {
            let (start, tail) = (next, self.tail_file(next));
            let mut offer = |position: u64, record: &[u8]| {
                bytes += record.len();
                is_full = position >= size || (position > from && bytes > max_bytes);
                if !is_full {
                    each(position, record);
                    next = position + 1;
                }
                !is_full && next < size
            };
            if let Some(block) = self.block(start)? {
                block.numbered().skip_while(|(at, _)| *at < start).all(|(at, record)| offer(at, record));
                checkpoints.extend(block.checkpoints);
            } else if let Some((file, end)) = tail {
                // A file that was sealed and deleted meanwhile is no failure.
                self.visit_tail((&file, end), start, offer)
                    .or_else(|error| (file.first < self.tail_first()).then_some(()).ok_or(error))?;
            } else if start == from {
                return Err(AuditError::Closed(format!("this node lacks its record {from}")));
            } else {
                break;
            }
        }
        Ok(checkpoints)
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
