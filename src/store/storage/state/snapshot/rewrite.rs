//! The state machine's part in bringing a node's files under its active data key (see `storage::encryption`).
//!
//! Each step does the first of these that is still needed, and derives that from the files alone:
//!
//! 1. It replaces sealed values by their plaintext (see `unseal`).
//! 2. It compacts a table file that is *stale*, that is, not encrypted with the active key. RocksDB replaces its other files when
//!    it opens a database.
//! 3. It asks for a new snapshot, if the newest one has stale files or may have sealed values. It does not take the snapshot
//!    itself, because a quorum must confirm the state first.
//! 4. It deletes abandoned transfers, and waits for the users of older snapshots and generations.
//!
//! The newest snapshot keeps the files that steps 1 and 2 replace. To bound that space, these steps ask for snapshots too.

use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use dancu_runtime::background::Pace;

use crate::storage::encryption::Rewrite;
use crate::storage::error::StorageError;
use crate::storage::sealing::Keyring;
use crate::storage::state::handle::snapshot::{MANIFEST, Snapshot};
use crate::storage::state::handle::{StateStore, snapshot};
use crate::storage::{files, stale_tables};
use crate::testing::small_steps;

/// The size of the replaced files that the newest snapshot may keep.
fn max_replaced_bytes() -> u64 {
    if small_steps::is_enabled() { 32 << 10 } else { 2 << 30 }
}

impl StateStore {
    /// The data keys of this node.
    pub fn keyring(&self) -> &Keyring {
        &self.0.options.keyring
    }

    /// Takes one bounded step toward a state without stale files and sealed values. Runs concurrently with everything else.
    ///
    /// # Errors
    /// `Corrupt` for a value that fails to decrypt or a damaged file, and disk failures. Nothing is lost.
    pub fn rewrite_stale(&self, pace: &mut Pace) -> Result<Rewrite, StorageError> {
        let stale_snapshot = match self.snapshot() {
            Some(newest) if !newest.is_unsealed() || self.has_stale_file(newest.folder())? => Some(newest),
            _ => None,
        };
        // Only the size is kept, because a handle would keep the snapshot's files.
        let replaced_bytes = stale_snapshot.map(|snapshot| snapshot.unshared_bytes());
        if replaced_bytes > Some(max_replaced_bytes()) {
            return Ok(Rewrite::NeedsSnapshot);
        }
        let generation = self.live().generation;
        if !generation.unsealing.is_done() {
            return generation.unseal(pace, || {
                let writer = self.0.writer.lock();
                writer.check().map(|()| writer)
            });
        }
        match stale_tables::compact_next(generation.db(), self.files())? {
            Rewrite::Done if replaced_bytes.is_some() => return Ok(Rewrite::NeedsSnapshot),
            Rewrite::Done => {}
            unfinished => return Ok(unfinished),
        }
        self.remove_abandoned_transfers()?;
        for parent in [self.state_folder(), self.snapshots_folder(), self.incoming_folder()] {
            for folder in folders_in(&parent)? {
                if self.has_stale_file(&folder)? {
                    return Ok(Rewrite::Waiting);
                }
            }
        }
        Ok(if self.if_unsealed(|| ())?.is_some() { Rewrite::Done } else { Rewrite::Waiting })
    }

    /// Calls `then` if no generation, snapshot or transfer may hold a sealed value. No snapshot offer can add value keys meanwhile,
    /// so `then` may delete them.
    ///
    /// # Errors
    /// Disk failures.
    pub fn if_unsealed<T>(&self, then: impl FnOnce() -> T) -> Result<Option<T>, StorageError> {
        // A transfer holds the lock for as long as it verifies its files.
        let Some(_turn) = self.0.incoming_turn.try_lock() else {
            return Ok(None);
        };
        if !self.keyring().has_value_keys() {
            return Ok(Some(then()));
        }
        // Sealed values move from a transfer to a snapshot and then to a generation. Looking in that order misses none.
        let clean = self.snapshot().filter(Snapshot::is_unsealed);
        let is_clean = |folder: &PathBuf| clean.as_ref().is_some_and(|clean| clean.folder() == folder);
        let is_unsealed = folders_in(&self.incoming_folder())?.is_empty()
            && folders_in(&self.snapshots_folder())?.iter().all(is_clean)
            && self.live().generation.unsealing.is_done();
        Ok(is_unsealed.then(then))
    }

    /// Deletes the partial transfers of snapshots that the state has overtaken. They would otherwise stay until the next transfer.
    fn remove_abandoned_transfers(&self) -> Result<(), StorageError> {
        let Some(mut turn) = self.0.incoming_turn.try_lock() else { return Ok(()) };
        for folder in folders_in(&self.incoming_folder())? {
            // A transfer without a readable manifest would start over anyway.
            let manifest = snapshot::read_manifest(&folder).ok().flatten();
            if manifest.as_ref().and_then(snapshot::index) <= self.live().position.index() {
                *turn += 1;
                files::remove_folder(&folder)?;
            }
        }
        Ok(())
    }

    /// True if a database directory has a stale file. The directory may be deleted at any time.
    fn has_stale_file(&self, folder: &Path) -> Result<bool, StorageError> {
        let names = match files::names(folder) {
            Err(_) if !folder.exists() => return Ok(false),
            names => names?,
        };
        for path in names.iter().filter(|name| !name.starts_with(MANIFEST)).map(|name| folder.join(name)) {
            match self.files().is_stale(&path) {
                Ok(true) => return Ok(true),
                Ok(false) => {}
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Err(error) => return Err(StorageError::io("read", &path)(error)),
            }
        }
        Ok(false)
    }
}

/// The entries of a directory that are not plain files. Includes those that are renamed or deleted during the call.
fn folders_in(parent: &Path) -> Result<Vec<PathBuf>, StorageError> {
    Ok(files::names(parent)?.iter().map(|name| parent.join(name)).filter(|path| !path.is_file()).collect())
}
