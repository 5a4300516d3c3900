//! Reading entries: from the cache first, older ones from RocksDB.
//!
//! The two are read one after the other, and the log may change in between. A truncation followed by an append could make a
//! reader mix old and new entries, and a purge could make entries look lost. So every truncation and purge increments the log's
//! *epoch*, and a reader that finds another epoch after reading RocksDB starts again.

use std::mem;

use super::write_queue::WriteQueue;
use super::{LogEntry, LogStore};
use crate::storage::error::StorageError;

/// Entries collected for one reader, up to its limit in bytes. The first entry is always accepted.
pub(super) struct Gathered {
    entries: Vec<LogEntry>,
    bytes: usize,
    limit: usize,
    full: bool,
}

impl Gathered {
    /// An empty collection.
    pub(super) fn new(limit: usize) -> Self {
        Self { entries: Vec::new(), bytes: 0, limit, full: false }
    }

    /// Adds the entry if it fits. After a false, no other entry may follow.
    pub(super) fn push(&mut self, entry: LogEntry) -> bool {
        let bytes = self.bytes + entry.bytes.len();
        self.full |= bytes > self.limit && !self.entries.is_empty();
        if !self.full {
            self.bytes = bytes;
            self.entries.push(entry);
        }
        !self.full
    }

    /// The collected entries.
    pub(super) fn into_entries(self) -> Vec<LogEntry> {
        self.entries
    }

    /// The index that the next entry must have, if the first one has `from`.
    fn next(&self, from: u64) -> u64 {
        self.entries.last().map_or(from, |entry| entry.id.index + 1)
    }
}

impl LogStore {
    /// The entries from `from` to before `to_exclusive`, without purged ones and those after the last. Stops before exceeding
    /// `max_bytes`, but returns at least one entry if there is any. May read from disk.
    ///
    /// # Errors
    /// `Corrupt` if an entry is damaged or missing; `Stopped` after a failure; `Rocks`.
    pub fn read(
        &self,
        from: u64,
        to_exclusive: u64,
        max_bytes: usize,
    ) -> Result<Vec<LogEntry>, StorageError> {
        let shared = self.shared();
        let mut gathered = Gathered::new(max_bytes);
        let mut epoch = None;
        let mut outcome = Ok(());
        loop {
            let rows = {
                let queue = shared.queue.lock();
                queue.check_sound()?;
                if epoch.replace(queue.epoch) != Some(queue.epoch) {
                    gathered = Gathered::new(max_bytes);
                    outcome = Ok(());
                }
                mem::replace(&mut outcome, Ok(()))?;
                let (first, end) = held(&queue, from, to_exclusive);
                let start = gathered.next(first);
                let cached = queue.cache.first_index().unwrap_or(end).min(end);
                if start >= cached {
                    let wanted = queue.cache.from(start).take_while(|entry| entry.id.index < end);
                    // Stops at the first entry that does not fit.
                    let _fits = wanted.cloned().all(|entry| gathered.push(entry));
                    return Ok(gathered.entries);
                }
                if gathered.full {
                    return Ok(gathered.entries);
                }
                start..cached
            };
            outcome = shared.table.read(rows, &mut gathered);
        }
    }
}

/// The part of `from..to` that exists in the log.
fn held(queue: &WriteQueue, from: u64, to: u64) -> (u64, u64) {
    (from.max(queue.first), to.min(queue.last.map_or(0, |last| last.index + 1)))
}
