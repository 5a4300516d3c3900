//! Brings the audit logs, the signing key and the index under the active data key, one file at a time. A file is *stale* if it is
//! in plaintext or encrypted with another key.
//!
//! A stale segment is replaced atomically by a copy with the same plaintext and modification time. Offsets, hashes and the
//! retention period are therefore unaffected, and a reader that has the old file open can continue. Nothing else may change the
//! segment meanwhile:
//!
//! - **Appends.** Opening a log starts a new segment under the active key, so nothing is appended to a stale one.
//! - **Recovery.** Opening a log truncates its last segment. A log is therefore opened before its files are rewritten, and is
//!   skipped while a full disk prevents that.
//! - **Retention.** The copy would bring back a segment that was deleted meanwhile, so [`Audit::retain`] does nothing during a
//!   rewrite.
//!
//! The files of a damaged log are rewritten too, with their damage, so that the evidence stays readable without the old key.

#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};
use std::{fs, io};

use dancu_encryption::Files;
use dancu_runtime::background::Pace;

use super::archive::{has_index, open_index};
use super::log::segments;
use super::{Audit, checkpoint, folder, logs};
use crate::storage::encryption::Rewrite;
use crate::storage::error::StorageError;
use crate::storage::files::remove;
use crate::testing::failpoint::{Failpoint, reached};

impl Audit {
    /// Rewrites one stale file. `Done` means that none is left. Blocks.
    ///
    /// # Errors
    /// Disk failures; `Corrupt` if the header of a file is damaged.
    pub fn rewrite_stale(&self, pace: &mut Pace) -> Result<Rewrite, StorageError> {
        let logs = self.rewrite_logs(pace);
        if *self.ended.lock() {
            return Ok(Rewrite::Waiting);
        }
        match logs? {
            Rewrite::Done if has_index(&self.data) => self.archive.index()?.rewrite_stale(),
            outcome => Ok(outcome),
        }
    }

    fn rewrite_logs(&self, pace: &mut Pace) -> Result<Rewrite, StorageError> {
        let _rewriting = self.replacing.lock();
        let is_stopping = || *self.ended.lock();
        let mut outcome = Rewrite::Done;
        for node_id in logs(&self.data)? {
            if is_stopping() || self.awaits_disk_space(node_id) {
                outcome = Rewrite::Waiting;
            } else if rewrite_next(&self.folder_of(node_id), &self.files, pace, is_stopping)? {
                return Ok(Rewrite::Progressed);
            }
        }
        Ok(outcome)
    }

    /// True if a node's log could not be opened yet, and will be opened once there is disk space.
    fn awaits_disk_space(&self, node_id: u64) -> bool {
        if node_id == self.owner.node_id {
            return self.opened().is_err_and(|unopened| unopened.is_full);
        }
        self.archive.awaits_disk_space(node_id)
    }
}

/// Like [`Audit::rewrite_stale`], for the files that remain in a data directory after auditing was turned off.
///
/// # Errors
/// As [`Audit::rewrite_stale`].
pub fn rewrite_unused(data: &Path, files: &Files, pace: &mut Pace) -> Result<Rewrite, StorageError> {
    remove_leftovers(data)?;
    for node_id in logs(data)? {
        if rewrite_next(&folder(data, node_id), files, pace, || false)? {
            return Ok(Rewrite::Progressed);
        }
    }
    if !has_index(data) {
        return Ok(Rewrite::Done);
    }
    open_index(data, files)?.rewrite_stale()
}

/// Deletes the temporary files that a crash has left in the logs' directories. No log may be open.
pub(super) fn remove_leftovers(data: &Path) -> Result<(), StorageError> {
    for node_id in logs(data)? {
        let folder = folder(data, node_id);
        for entry in fs::read_dir(&folder).map_err(StorageError::io("list", &folder))? {
            let path = entry.map_err(StorageError::io("list", &folder))?.path();
            if path.extension().is_some_and(|extension| extension == "tmp") {
                remove(&path)?;
            }
        }
    }
    Ok(())
}

/// Rewrites the first stale file in a log's directory. Returns false if there is none.
fn rewrite_next(
    folder: &Path,
    files: &Files,
    pace: &mut Pace,
    is_stopping: impl Fn() -> bool,
) -> Result<bool, StorageError> {
    let Some(path) = first_stale(folder, files)? else { return Ok(false) };
    let between = || {
        if is_stopping() { Err(io::Error::other("this node is stopping")) } else { Ok(()) }
    };
    let rewritten = pace.piece(|| files.rewrite_with(&path, u64::MAX, between));
    rewritten.map_err(StorageError::io("encrypt", &path))?;
    reached(Failpoint::RewriteStep);
    Ok(true)
}

fn first_stale(folder: &Path, files: &Files) -> Result<Option<PathBuf>, StorageError> {
    // Only this node's own log has a key.
    let key = Some(folder.join(checkpoint::KEY)).filter(|key| key.exists());
    let segments = segments::list(folder)?.into_iter().map(|first| folder.join(segments::name(first)));
    for path in key.into_iter().chain(segments) {
        if files.is_stale(&path).map_err(StorageError::io("read", &path))? {
            return Ok(Some(path));
        }
    }
    Ok(None)
}
