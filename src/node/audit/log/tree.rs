//! The file `tree`: the hash of every complete subtree, 32 bytes each, in the order of completion. It allows a proof to be read
//! with a few accesses. It is derived from the records and written without a sync. Before a new segment starts it is synced, so
//! that only hashes of the last segment ever have to be recomputed.

use std::fs::{File, OpenOptions};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use super::super::merkle::{self, Frontier, Hash};
use crate::storage::error::StorageError;

const FILE: &str = "tree";
const HASH: u64 = 32;

/// The open file.
pub struct Tree {
    file: File,
    path: PathBuf,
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
        Ok(Self { file, path })
    }

    /// Opens the file for reading.
    ///
    /// # Errors
    /// Disk failures.
    pub fn read_only(folder: &Path) -> Result<Self, StorageError> {
        let path = folder.join(FILE);
        let file = File::open(&path).map_err(StorageError::io("open", &path))?;
        Ok(Self { file, path })
    }

    /// The hash of a complete subtree.
    ///
    /// # Errors
    /// Disk failures; a missing hash.
    pub fn subtree(&self, level: u32, index: u64) -> Result<Hash, StorageError> {
        let mut hash = [0; 32];
        let offset = merkle::stored_at(level, index) * HASH;
        self.file.read_exact_at(&mut hash, offset).map_err(StorageError::io("read", &self.path))?;
        if hash == [0; 32] {
            // A copy that started later than its original log has a gap there.
            let what = self.path.display().to_string();
            return Err(StorageError::corrupt(
                what,
                "the hash of records that were never here was requested",
            ));
        }
        Ok(hash)
    }

    /// The frontier of the first `size` leaves.
    ///
    /// # Errors
    /// As [`Tree::subtree`].
    pub fn frontier(&self, size: u64) -> Result<Frontier, StorageError> {
        merkle::frontier(size, |level, index| self.subtree(level, index))
    }

    /// Writes the hashes that follow those of the first `size` leaves.
    ///
    /// # Errors
    /// Disk failures.
    pub fn write(&self, size: u64, hashes: &[u8]) -> Result<(), StorageError> {
        let offset = merkle::stored(size) * HASH;
        self.file.write_all_at(hashes, offset).map_err(StorageError::io("write", &self.path))
    }

    /// Writes the subtrees before the start of a log, durable on return.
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

    /// Makes the written hashes durable.
    ///
    /// # Errors
    /// Disk failures.
    pub fn sync(&self) -> Result<(), StorageError> {
        self.file.sync_data().map_err(StorageError::io("sync", &self.path))
    }
}
