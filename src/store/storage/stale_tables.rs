//! Rewrites the table files of a RocksDB database that are *stale*: in plaintext, or encrypted with a data key other than the
//! active one. Compaction does the work, because it encrypts its output with the active key and replaces files atomically.

use std::io;

use dancu_encryption::Files;
use rocksdb::{BottommostLevelCompaction, CompactOptions, DB, LiveFile};

use super::encryption::Rewrite;
use super::error::StorageError;
use crate::testing::failpoint::{Failpoint, reached};

/// Rewrites one stale table file. Blocks.
///
/// # Errors
/// Disk failures; `Corrupt` if the header of a file is damaged.
pub(super) fn compact_next(db: &DB, files: &Files) -> Result<Rewrite, StorageError> {
    let Some(stale) = first(db, files)? else { return Ok(Rewrite::Done) };
    let outcome = rewrite(db, &stale);
    reached(Failpoint::RewriteStep);
    outcome
}

/// Compacts a table file, together with the files in other levels that overlap it. Blocks.
fn rewrite(db: &DB, stale: &LiveFile) -> Result<Rewrite, StorageError> {
    let mut options = CompactOptions::default();
    // Otherwise RocksDB may only move the file to the last level.
    options.set_bottommost_level_compaction(BottommostLevelCompaction::ForceOptimized);
    options.set_exclusive_manual_compaction(false);
    // Compaction rewrites whole files, so one key selects the file. Its full range could cover the whole database.
    let key = stale.start_key.as_deref();
    match db.cf_handle(&stale.column_family_name) {
        Some(family) => db.compact_range_cf_opt(family, key, key, &options),
        // A database that was opened without a list of column families has no handle for its only one.
        None => db.compact_range_opt(key, key, &options),
    }
    // The call reports no errors. If the file remains, the compaction failed, for example on a full disk.
    let remains = live_files(db)?.iter().any(|file| file.name == stale.name);
    Ok(if remains { Rewrite::Waiting } else { Rewrite::Progressed })
}

/// A stale table file in the uppermost level that has one. Compacting it also rewrites files below it.
fn first(db: &DB, files: &Files) -> Result<Option<LiveFile>, StorageError> {
    let mut live = live_files(db)?;
    live.sort_by_key(|file| file.level);
    for file in live {
        let path = db.path().join(file.name.trim_start_matches('/'));
        match files.is_stale(&path) {
            Ok(true) => return Ok(Some(file)),
            Ok(false) => {}
            // A compaction has just replaced it.
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            Err(error) => return Err(StorageError::io("read", &path)(error)),
        }
    }
    Ok(None)
}

fn live_files(db: &DB) -> Result<Vec<LiveFile>, StorageError> {
    db.live_files().map_err(StorageError::rocks("list the files of", db.path()))
}
