//! Brings the Raft log under the active data key, in steps that may be interrupted at any point.
//!
//! Opening the log already replaces RocksDB's write-ahead log and MANIFEST. Two things remain:
//!
//! 1. *Sealed* entries, which older releases encrypted one by one. File headers do not reveal them, because RocksDB copies them
//!    into encrypted files when it recovers or compacts. The log is therefore scanned, and the I/O thread writes each sealed
//!    entry again without its seal.
//! 2. Table files that are in plaintext or under an older key, which are compacted.
//!
//! A scan that reaches the end of the log proves that no sealed entry will ever be read again. No new entry is sealed, and
//! RocksDB shows a write to readers only after syncing it, so a crash cannot bring back a row that the scan saw replaced or
//! deleted. The position of the scan is kept only in memory. Once the node has deleted the keys for sealed values, it no longer
//! scans.

use std::sync::mpsc;

use dancu_runtime::background::Pace;

use super::LogStore;
use super::io_thread::refuse;
use crate::storage::encryption::Rewrite;
use crate::storage::error::StorageError;
use crate::testing::failpoint::{Failpoint, reached};

impl LogStore {
    /// Performs one step of the rewrite. `Done` means that no sealed entry and no stale table file is left. Blocks.
    ///
    /// # Errors
    /// `Corrupt` if an entry or the header of a file is damaged; `Stopped` after a failure; disk failures.
    pub fn rewrite_stale(&self, pace: &mut Pace) -> Result<Rewrite, StorageError> {
        self.shared().queue.lock().check_open()?;
        let table = &self.shared().table;
        let unscanned = *self.inner.unscanned.lock();
        let Some(from) = unscanned.filter(|_| self.inner.options.keyring.has_value_keys()) else {
            return table.compact_stale();
        };
        let scanned = pace.piece(|| table.scan_for_sealed(from))?;
        if scanned.sealed.is_empty() {
            *self.inner.unscanned.lock() = scanned.next;
        } else {
            // The next step scans the same entries again.
            self.unseal(from)?;
            reached(Failpoint::RewriteStep);
        }
        Ok(Rewrite::Progressed)
    }

    /// Has the I/O thread rewrite the sealed entries that a scan from index `from` finds. Durable on return.
    fn unseal(&self, from: u64) -> Result<(), StorageError> {
        let (sender, outcome) = mpsc::channel();
        let done = Box::new(move |result| drop(sender.send(result)));
        let mut queue = self.shared().queue.lock();
        match queue.check_open() {
            Ok(()) => queue.unseal(from, done),
            Err(error) => refuse(done, error),
        }
        self.shared().wake(&queue);
        drop(queue);
        let written =
            outcome.recv().map_err(|_| StorageError::stopped("the I/O thread of the log has ended"))?;
        written.map_err(|error| StorageError::stopped(error.to_string()))
    }
}
