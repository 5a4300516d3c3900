//! Stores the Merkle tree of an audit log in the file `tree`, so that a proof takes only a few reads.
//!
//! A subtree is *complete* once all of its leaves exist, and its hash then never changes. The file holds the 32-byte hash of
//! every complete subtree, in order of completion.
//!
//! The hashes can be recomputed from the log's records, so the file is not synced after each append. It is synced before the
//! log starts a new segment file. Recovery therefore has to recompute only the hashes for the last segment.
//!
//! The file is sparse. It has only the hashes for the log's tail, and the frontier before it. The sealed segments give the others.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use rustix::fs::{FallocateFlags, fallocate};

use super::super::merkle::{self, Frontier, Hash};
use super::super::sealed::SealedSegments;
use crate::storage::error::StorageError;

pub(in crate::audit) const FILE: &str = "tree";
const HASH: u64 = 32;

/// The open file.
pub struct Tree {
    file: File,
    path: PathBuf,
    pub(super) sealed: SealedSegments,
}

impl Tree {
    /// Opens or creates the file.
    ///
    /// # Errors
    /// Disk failures.
    pub fn open(folder: &Path) -> Result<Self, StorageError> {
        let path = folder.join(FILE);
        let mut options = OpenOptions::new();
        options.read(true).write(true).create(true).truncate(false).mode(0o600);
        let file = options.open(&path).map_err(StorageError::io("open", &path))?;
        Ok(Self { file, path, sealed: SealedSegments::default() })
    }

    /// Opens the file for reading.
    ///
    /// # Errors
    /// Disk failures.
    pub fn read_only(folder: &Path) -> Result<Self, StorageError> {
        let path = folder.join(FILE);
        let file = File::open(&path).map_err(StorageError::io("open", &path))?;
        Ok(Self { file, path, sealed: SealedSegments::default() })
    }

    /// The hash of a complete subtree.
    ///
    /// # Errors
    /// Disk failures, or a missing hash.
    pub fn subtree(&self, level: u32, index: u64) -> Result<Hash, StorageError> {
        self.stored(level, index).or_else(|error| self.sealed.subtree(level, index).ok_or(error))
    }

    /// A hash from the file.
    fn stored(&self, level: u32, index: u64) -> Result<Hash, StorageError> {
        let mut hash = [0; 32];
        let offset = merkle::stored_at(level, index) * HASH;
        self.file.read_exact_at(&mut hash, offset).map_err(StorageError::io("read", &self.path))?;
        if hash == [0; 32] {
            let what = self.path.display().to_string();
            return Err(StorageError::corrupt(what, "it lacks the hash of records that are not here"));
        }
        Ok(hash)
    }

    /// The frontier of the first `size` leaves.
    ///
    /// # Errors
    /// As [`Tree::subtree`].
    pub fn frontier(&self, size: u64) -> Result<Frontier, StorageError> {
        let stored = merkle::frontier(size, |level, index| self.stored(level, index));
        stored.or_else(|error| self.sealed.frontier(size).ok_or(error))
    }

    /// Writes the hashes that follow those of the first `size` leaves.
    ///
    /// # Errors
    /// Disk failures.
    pub fn write(&self, size: u64, hashes: &[u8]) -> Result<(), StorageError> {
        let offset = merkle::stored(size) * HASH;
        self.file.write_all_at(hashes, offset).map_err(StorageError::io("write", &self.path))
    }

    /// Durably writes the frontier that precedes a log's first record.
    ///
    /// # Errors
    /// Disk failures.
    pub fn begin_after(&self, before: &Frontier) -> Result<(), StorageError> {
        for ((level, index), hash) in merkle::peaks(before.size()).zip(before.peaks()) {
            let offset = merkle::stored_at(level, index) * HASH;
            self.file.write_all_at(hash, offset).map_err(StorageError::io("write", &self.path))?;
        }
        self.sync()
    }

    /// Rewrites a frontier and the hashes that follow it, if the file has others. Returns true if it did.
    pub(super) fn correct(&self, before: &Frontier, hashes: &[u8]) -> Result<bool, StorageError> {
        let mut stored = vec![0; hashes.len()];
        let is_read = self.file.read_exact_at(&mut stored, merkle::stored(before.size()) * HASH).is_ok();
        if is_read && stored == hashes && self.frontier(before.size()).is_ok_and(|kept| kept == *before) {
            return Ok(false);
        }
        self.write(before.size(), hashes)?;
        self.begin_after(before).map(|()| true)
    }

    /// Frees the hashes of the first `size` leaves, except for their frontier.
    pub(super) fn release(&self, size: u64) {
        let kept = merkle::peaks(size).map(|(level, index)| merkle::stored_at(level, index));
        let mut from = 0;
        for end in kept {
            let (hole, length) =
                (FallocateFlags::PUNCH_HOLE | FallocateFlags::KEEP_SIZE, (end - from) * HASH);
            if length > 0
                && let Err(error) = fallocate(&self.file, hole, from * HASH, length)
            {
                return tracing::debug!(%error, "the file system cannot free the hashes of sealed audit records");
            }
            from = end + 1;
        }
    }

    /// Makes the written hashes durable.
    ///
    /// # Errors
    /// Disk failures.
    pub fn sync(&self) -> Result<(), StorageError> {
        self.file.sync_data().map_err(StorageError::io("sync", &self.path))
    }
}
