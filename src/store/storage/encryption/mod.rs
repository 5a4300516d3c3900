//! Brings a data directory to the state in which every file is encrypted with the active data key, and no other key is left.
//!
//! One procedure handles an upgrade from a release that sealed values, a master key that is set later, a snapshot from an older
//! node, and key rotation:
//!
//! 1. Before the stores open, [`prepare`] rewrites the small files that RocksDB never replaces.
//! 2. While the node runs, each [`step`] lets every store rewrite about one *stale* file: a file that is plaintext, has an old
//!    key, or may contain sealed values.
//! 3. When no store has anything left, and the headers of the files confirm it, `step` deletes the old keys.
//!
//! There is no journal. The files themselves show what remains, so a node that is killed at any point simply continues.

mod survey;
#[cfg(test)]
mod tests;

use std::io;
use std::path::Path;

use dancu_encryption::Files;
use dancu_runtime::background::Pace;

pub use self::survey::Survey;
pub(super) use self::survey::has_encrypted_files;
pub(crate) use self::survey::is_current;
use super::error::StorageError;
use super::log::LogStore;
use super::state::StateStore;
use crate::testing::failpoint::{Failpoint, reached};

/// The result of one step of rewriting stale files. The greatest result of several stores determines what the caller does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Rewrite {
    /// No stale file and no sealed value is left.
    Done,
    /// Something is stale, but cannot be rewritten now. Try again later.
    Waiting,
    /// The step has done some work. Continue with the next one.
    Progressed,
    /// The state's snapshot is stale. Raft must take a new one.
    NeedsSnapshot,
}

/// Rewrites RocksDB's stale info logs, option files and identities. No database of the directory may be open.
///
/// # Errors
/// Disk failures.
pub fn prepare(data: &Path, files: &Files) -> Result<(), StorageError> {
    if !files.encrypts() {
        return Ok(());
    }
    let is_kept = |name: &str| {
        ["LOG", "IDENTITY"].contains(&name) || name.starts_with("LOG.old.") || name.starts_with("OPTIONS-")
    };
    for path in survey::covered_files(data)?.paths {
        let name = path.file_name().unwrap_or_default().to_string_lossy();
        // The next rewrite of a file replaces the temporary file of an interrupted one.
        if !is_kept(&name) || name.ends_with(".tmp") {
            continue;
        }
        let rewritten =
            files.is_stale(&path).and_then(|is_stale| is_stale.then(|| files.rewrite(&path)).transpose());
        match rewritten {
            Ok(Some(())) => reached(Failpoint::RewriteStep),
            Ok(None) => {}
            // RocksDB does not need these files, so a damaged one must not keep the node from starting. The survey reports it.
            Err(error) if error.kind() == io::ErrorKind::InvalidData => {}
            Err(error) => return Err(StorageError::io("rewrite", &path)(error)),
        }
    }
    Ok(())
}

/// Does one step for the log, the state and the audit logs, for which `audit` does it. Deletes the old keys if nothing needs them
/// anymore, and only then returns [`Rewrite::Done`]. Blocks.
///
/// # Errors
/// Those of the stores, and disk failures. No key is deleted while a file cannot be examined.
pub fn step(
    data: &Path,
    (log, state): (&LogStore, &StateStore),
    audit: impl FnOnce(&mut Pace) -> Result<Rewrite, StorageError>,
    pace: &mut Pace,
) -> Result<Rewrite, StorageError> {
    // One store's failure does not hold up the others.
    let results = [audit(pace), log.rewrite_stale(pace), state.rewrite_stale(pace)];
    let result = results.into_iter().try_fold(Rewrite::Done, |all, one| one.map(|one| all.max(one)))?;
    if result != Rewrite::Done {
        return Ok(result);
    }
    // Twice, because a file that moves between directories can escape one survey.
    for _ in 0..2 {
        if !Survey::take(data, state.files())?.is_conclusive_and_clean() {
            return Ok(Rewrite::Waiting);
        }
    }
    if state.keyring().old_keys() == 0 {
        return Ok(Rewrite::Done);
    }
    reached(Failpoint::RewriteFinished);
    let deleted = state.if_unsealed(|| state.keyring().delete_old_keys())?.transpose()?;
    Ok(deleted.map_or(Rewrite::Waiting, |()| Rewrite::Done))
}
