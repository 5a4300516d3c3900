//! Writes an audit log to disk: recovers it on open, appends records, and rolls over to new segment files.
//!
//! An append has these steps:
//!
//! 1. Write the encoded records to the last segment, and sync it.
//! 2. Write their hashes to the file that stores the log's Merkle tree.
//! 3. Update the durability watermark: a separate file that holds the number of records that have been synced.
//! 4. Make the records visible to readers.
//!
//! A rollover first syncs the Merkle tree file. It then writes the new segment's header to a temporary file, syncs that file, and
//! renames it to the segment's name. Later appends go to the new segment.
//!
//! Up to a megabyte of zeros is preallocated after the last record, because syncing an overwrite takes only two thirds as long as
//! syncing a growing file. The zeros are truncated when the log is closed, or reopened after a crash. The log does not use
//! `O_DIRECT`, which would save only about 10 us of CPU time per sync. That is negligible, because one sync covers many records.
//!
//! **Encryption.** Two different plaintexts must never be encrypted at the same offset of a file, because both could be recovered
//! from a disk that retains both ciphertexts. The preallocated zeros are therefore not encrypted. A crash can leave an
//! unacknowledged write on the disk without any trace in the file, so a log that is opened never appends to an existing
//! encrypted file. It rolls over, or replaces the last segment if that has no records.

use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu_encryption::{File, Files};
use dancu_proto::store::AuditSegment;

use super::Owner;
use super::frame::{self, Found, Frames};
use super::mark::{Mark, Records};
use super::segments::{self, Head, Segment, Segments};
use super::tree::Tree;
use crate::audit::error::AuditError;
use crate::audit::merkle::{self, Frontier};
use crate::audit::sealed::SealedSegments;
use crate::storage::codec;
use crate::storage::error::StorageError;
use crate::storage::files::{create_dir, write_atomically};

/// The number of zero bytes to preallocate, unless the segment size is smaller.
const PREALLOCATE_BYTES: u64 = 1 << 20;

/// A log open for writing.
pub struct Disk {
    folder: PathBuf,
    owner: Owner,
    files: Files,
    segment_bytes: u64,
    segments: Arc<Segments>,
    last: Arc<Segment>,
    /// The open file of the last segment.
    file: File,
    /// The offset after the last record.
    length: u64,
    /// The length of the file, including preallocated zeros.
    written: u64,
    frontier: Frontier,
    mark: Mark,
    /// Set once another `Disk` may write to the file, so that dropping this one does not truncate it.
    ended: bool,
}

impl Disk {
    /// Like [`Disk::open_with`], without encryption.
    ///
    /// # Errors
    /// As [`Disk::open_with`].
    pub fn open(folder: &Path, owner: &Owner, segment_bytes: u64) -> Result<Self, AuditError> {
        Self::open_with(folder, owner, segment_bytes, &Files::default())
    }

    /// Opens or creates the log in a directory. Truncates a torn tail that was never acknowledged.
    ///
    /// # Errors
    /// `Damaged` or `Behind` when acknowledged records are damaged or missing, `Foreign` for another node's log, disk failures.
    pub fn open_with(
        folder: &Path,
        owner: &Owner,
        segment_bytes: u64,
        files: &Files,
    ) -> Result<Self, AuditError> {
        create_dir(folder)?;
        let mut firsts = segments::list(folder)?;
        let mark = match Mark::open(folder)? {
            Some(mark) => mark,
            None if firsts.is_empty() => Mark::create(folder)?,
            None => {
                let what = folder.display().to_string();
                Err(StorageError::corrupt(
                    what,
                    "the durability watermark is missing although there are records",
                ))?
            }
        };
        if firsts.is_empty() {
            if mark.promise().0 > 0 {
                let (folder, acknowledged) = (folder.to_owned(), mark.promise().0);
                return Err(AuditError::Behind { folder, found: 0, acknowledged });
            }
            begin(folder, owner, &Frontier::default(), files)?;
            firsts.push(0);
        }
        let all = firsts.iter().map(|first| Arc::new(Segment::new_with(folder, *first, files))).collect();
        let mut disk = Self::over(folder, owner, segment_bytes, files, mark, all)?;
        if files.encrypts() {
            disk.roll()?;
        }
        Ok(disk)
    }

    fn over(
        folder: &Path,
        owner: &Owner,
        segment_bytes: u64,
        files: &Files,
        mark: Mark,
        all: Vec<Arc<Segment>>,
    ) -> Result<Self, AuditError> {
        let last: Arc<Segment> = all.last().expect("there is one file at least").clone();
        let Head { owner: found, before } = last.head()?;
        if found != *owner {
            let Owner { cluster_id, node_id } = found;
            return Err(AuditError::Foreign { folder: folder.to_owned(), node_id, cluster_id });
        }
        let mut tree = Tree::open(folder)?;
        let whole = tree.frontier(last.first).ok().filter(|kept| *kept == before);
        if whole.is_none() {
            let what = folder.join("tree").display().to_string();
            Err(StorageError::corrupt(what, "it does not match the head of the last file"))?;
        }
        tree.sealed = SealedSegments::open(folder, files)?;
        let file = last.writer()?;
        let (frontier, length, hashes) = scan((&last, &file), before, &mark, folder)?;
        tree.write(last.first, &hashes)?;
        let size = frontier.size();
        let segments = Arc::new(Segments::new(all, tree, size));
        let mut disk = Self {
            folder: folder.to_owned(),
            owner: owner.clone(),
            files: files.clone(),
            segment_bytes,
            segments,
            last,
            file,
            length,
            written: length,
            frontier,
            mark,
            ended: false,
        };
        if disk.mark.promise().0 < size {
            // These records may have been synced, so they count as acknowledged from now on.
            disk.file.sync_all().map_err(StorageError::io("sync", &disk.last.path))?;
            disk.mark.raise(Records(size))?;
        }
        Ok(disk)
    }

    /// Makes this empty log start at a later position, after records that all nodes have deleted.
    ///
    /// # Errors
    /// Disk failures. If the log already has records, it is left unchanged.
    pub fn begin_after(&mut self, before: &Frontier) -> Result<(), AuditError> {
        if self.frontier.size() > 0 {
            return Ok(());
        }
        // A crash between these steps leaves a valid empty log.
        std::fs::remove_file(&self.last.path).map_err(StorageError::io("remove", &self.last.path))?;
        self.segments.tree.begin_after(before)?;
        begin(&self.folder, &self.owner, before, &self.files)?;
        *self = Self::open_with(&self.folder, &self.owner, self.segment_bytes, &self.files)?;
        Ok(())
    }

    /// Continues the log at a later position, and deletes its tail. After a failure, the caller must not write to this log again.
    pub(in crate::audit) fn restart_after(&mut self, before: &Frontier) -> Result<(), AuditError> {
        // After a crash between these steps, the skipped records count as damaged until their sealed segments have been fetched.
        self.segments.tree.begin_after(before)?;
        begin(&self.folder, &self.owner, before, &self.files)?;
        let next = Self::open_with(&self.folder, &self.owner, self.segment_bytes, &self.files)?;
        next.segments.drop_tail_before(before.size())?;
        *self = next;
        Ok(())
    }

    /// The durable part, for readers.
    pub fn segments(&self) -> &Arc<Segments> {
        &self.segments
    }

    /// Appends framed records, which are durable and readable on return. Returns how long the write and the sync took.
    ///
    /// # Errors
    /// Disk failures. The caller must not retry, and must not write to this log again.
    pub fn append(&mut self, frames: &[u8]) -> Result<Duration, StorageError> {
        // Somebody may have deleted the open file, for example with a log cleaner. It would still accept writes.
        let metadata = self.file.raw().metadata().map_err(StorageError::io("look at", &self.last.path))?;
        if metadata.nlink() == 0
            || (self.length > self.segment_bytes && self.frontier.size() > self.last.first)
        {
            self.roll()?;
        }
        let started = Instant::now();
        let before = self.frontier.size();
        let mut end = self.length;
        // Each record adds two 32-byte hashes on average and is itself a few hundred bytes long, so this capacity is enough.
        let mut hashes = Vec::with_capacity(frames.len());
        for record in frame::split(frames).map(|frame| frame.record()) {
            self.last.note(self.frontier.size(), end);
            self.frontier.push(merkle::leaf(record), |hash| hashes.extend_from_slice(hash));
            end += (frame::HEAD + record.len()) as u64;
        }
        let path = &self.last.path;
        // Skip preallocation for large appends. A copy of another node's log grows that way and needs few syncs.
        let ahead = PREALLOCATE_BYTES.min(self.segment_bytes);
        if end > self.written && (frames.len() as u64) < ahead / 4 {
            self.file.write_blank(end, ahead).map_err(StorageError::io("write", path))?;
            self.written = end + ahead;
        }
        self.file.write_all_at(frames, self.length).map_err(StorageError::io("write", path))?;
        self.file.sync_data().map_err(StorageError::io("sync", path))?;
        let elapsed = started.elapsed();
        self.segments.tree.write(before, &hashes)?;
        self.mark.raise(Records(self.frontier.size()))?;
        // Updated last, because `end` truncates to `length` in order to remove everything that was not acknowledged.
        (self.length, self.written) = (end, self.written.max(end));
        self.segments.publish(self.frontier.size());
        Ok(elapsed)
    }

    /// Starts the next segment. If the last one has no records, the new file replaces it.
    pub(in crate::audit) fn roll(&mut self) -> Result<(), StorageError> {
        self.segments.tree.sync()?;
        self.trim().map_err(StorageError::io("cut", &self.last.path))?;
        begin(&self.folder, &self.owner, &self.frontier, &self.files)?;
        let next = Arc::new(Segment::new_with(&self.folder, self.frontier.size(), &self.files));
        let file = next.writer()?;
        self.length = file.len().map_err(StorageError::io("look at", &next.path))?;
        (self.file, self.written) = (file, self.length);
        if next.first > self.last.first {
            self.segments.add(next.clone());
            self.last = next;
        }
        Ok(())
    }

    /// Truncates the preallocated zeros.
    fn trim(&mut self) -> std::io::Result<()> {
        self.written = self.length;
        self.file.set_len(self.length)
    }

    /// Releases the log after an append failed because the disk was full. Truncates everything that was not acknowledged, so that
    /// the log can be reopened.
    ///
    /// # Errors
    /// Disk failures, after which the log must not be reopened yet.
    pub fn end(&mut self) -> Result<(), StorageError> {
        let cut = self.trim().and_then(|()| self.file.sync_all());
        cut.map_err(StorageError::io("cut", &self.last.path))?;
        self.ended = true;
        Ok(())
    }

    /// Deletes the segments that contain only records before `position`, but never the one with the newest record. Returns
    /// how many it deleted.
    ///
    /// # Errors
    /// Disk failures.
    pub fn forget(&mut self, position: u64) -> Result<u64, StorageError> {
        self.segments.remove_before(position.min(self.frontier.size().saturating_sub(1)))
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        if !self.ended {
            // If this fails, the next start truncates the file.
            let _ = self.trim();
        }
    }
}

/// Durably creates the segment that starts after `frontier`.
fn begin(folder: &Path, owner: &Owner, frontier: &Frontier, files: &Files) -> Result<(), StorageError> {
    let head = AuditSegment {
        cluster_id: owner.cluster_id.clone(),
        node_id: owner.node_id,
        first: frontier.size(),
        frontier: frontier.to_bytes(),
    };
    let mut bytes = Vec::new();
    frame::put(&mut bytes, |bytes| codec::encode_onto(bytes, &head));
    let path = folder.join(segments::name(frontier.size()));
    write_atomically(&path, &files.encode(&bytes).map_err(StorageError::io("encrypt", &path))?)
}

/// Recovers the last segment. Returns the Merkle frontier after it, its length in bytes, and its tree hashes.
fn scan(
    (last, file): (&Segment, &File),
    before: Frontier,
    mark: &Mark,
    folder: &Path,
) -> Result<(Frontier, u64, Vec<u8>), AuditError> {
    let (mut frontier, mut hashes) = (before, Vec::new());
    let mut frames = Frames::from(file, 0);
    frames.advance().map_err(StorageError::io("read", &last.path))?;
    let end = loop {
        let (position, offset) = (frontier.size(), frames.offset);
        let found = frames.advance().and_then(|found| match found {
            Found::Bad(_) if file.key().is_some() && file.is_blank(offset, frame::HEAD)? => Ok(Found::End),
            found => Ok(found),
        });
        match found.map_err(StorageError::io("read", &last.path))? {
            Found::Record(record) => {
                last.note(position, offset);
                frontier.push(merkle::leaf(record), |hash| hashes.extend_from_slice(hash));
            }
            Found::End if position < mark.promise().0 => {
                let (folder, acknowledged) = (folder.to_owned(), mark.promise().0);
                return Err(AuditError::Behind { folder, found: position, acknowledged });
            }
            Found::Bad(detail) if position < mark.promise().0 => {
                let (file, detail) = (last.path.clone(), detail.to_owned());
                return Err(AuditError::Damaged { position, file, offset, detail });
            }
            Found::End => break offset,
            Found::Bad(_) => {
                tracing::warn!(position, "the audit log had a torn, unacknowledged end: it was removed");
                break offset;
            }
        }
    };
    // Fragments of a torn write may follow the zeros. Truncate them, so that they can never directly follow a later record.
    let cut = file.set_len(end).and_then(|()| file.sync_all());
    cut.map_err(StorageError::io("cut", &last.path))?;
    Ok((frontier, end, hashes))
}
