//! Brings the audit logs, the signing key and the index under the active data key, one file at a time. A file is *stale* if it is
//! in plaintext or encrypted with another key. A sealed segment is stale only in plaintext, because it has a key of its own (see
//! `sealed::keys`). A rotation therefore rewrites only those keys, the tails and the index.
//!
//! A stale segment is replaced atomically by a copy with the same plaintext. Offsets and hashes are therefore unaffected,
//! and a reader that has the old file open can continue. Nothing else may change the
//! segment meanwhile:
//!
//! - **Appends.** Opening a log starts a new segment under the active key, so nothing is appended to a stale one.
//! - **Recovery.** Opening a log truncates its last segment. A log is therefore opened before its files are rewritten, and is
//!   skipped while a full disk prevents that.
//! - **Deletion.** The copy would bring back a segment that was deleted meanwhile, so nothing is deleted during a rewrite.
//!
//! The files of a damaged log are rewritten too, with their damage, so that the evidence stays readable without the old key.

#[cfg(test)]
mod tests;

use std::path::{Path, PathBuf};
use std::{fs, io};

use dancu_encryption::Files;
use dancu_runtime::background::Pace;

use super::archive::{has_index, open_index};
use super::sealed::{self, SealedSegments};
use super::{Audit, checkpoint, folder, logs};
use crate::storage::encryption::{Rewrite, is_current};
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
        let (mut stale, mut outcome) = (self.stale.lock(), Rewrite::Done);
        // The files are listed once for many steps, because there may be very many.
        for is_listed_now in [false, true] {
            if is_listed_now {
                *stale = stale_files(&self.data, &self.files)?;
            }
            while let Some((node_id, path)) = stale.pop() {
                if is_stopping() || self.awaits_disk_space(node_id) {
                    outcome = Rewrite::Waiting;
                } else if is_stale(&path, &self.files)? {
                    return rewrite(&path, &self.files, pace, is_stopping);
                }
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
    if let Some((_, path)) = stale_files(data, files)?.pop() {
        return rewrite(&path, files, pace, || false);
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

fn rewrite(
    path: &Path,
    files: &Files,
    pace: &mut Pace,
    is_stopping: impl Fn() -> bool,
) -> Result<Rewrite, StorageError> {
    let is_sealed = path.file_name().and_then(|name| sealed::records_in(name.to_str()?)).is_some();
    let files = match path.parent().filter(|_| is_sealed) {
        Some(folder) => SealedSegments::files_for_writing(folder, files)?,
        None => files.clone(),
    };
    let between = || {
        if is_stopping() { Err(io::Error::other("this node is stopping")) } else { Ok(()) }
    };
    let rewritten = pace.piece(|| files.rewrite_with(path, u64::MAX, between));
    rewritten.map_err(StorageError::io("encrypt", path))?;
    reached(Failpoint::RewriteStep);
    Ok(Rewrite::Progressed)
}

/// False also for a file that has been deleted.
fn is_stale(path: &Path, files: &Files) -> Result<bool, StorageError> {
    match files.len(path).and_then(|length| Ok(length > 0 && !is_current(path, files.key_of(path)?, files))) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
        found => found.map_err(StorageError::io("read", path)),
    }
}

/// The stale files of all logs, each with the id of its log, in descending order.
fn stale_files(data: &Path, files: &Files) -> Result<Vec<(u64, PathBuf)>, StorageError> {
    let is_encrypted = |name: &str| {
        name == checkpoint::KEY
            || name.ends_with(".log")
            || sealed::is_key_file(name)
            || sealed::records_in(name).is_some()
    };
    let mut stale = Vec::new();
    for node_id in logs(data)? {
        let folder = folder(data, node_id);
        for entry in fs::read_dir(&folder).map_err(StorageError::io("list", &folder))? {
            let entry = entry.map_err(StorageError::io("list", &folder))?;
            if entry.file_name().to_str().is_some_and(is_encrypted) && is_stale(&entry.path(), files)? {
                stale.push((node_id, entry.path()));
            }
        }
    }
    stale.sort_unstable_by(|one, other| other.cmp(one));
    Ok(stale)
}
