//! Reads log entries: the newest from the cache, and older ones from RocksDB.
//!
//! The two sources are read one after the other, and the log may change in between. A truncation followed by an append could make
//! a reader mix old and new entries, and a purge could make entries look lost. So every truncation and purge increments the log's
//! *epoch*, and a reader starts over if the epoch has changed while it was reading RocksDB.

use std::mem;

use dancu_runtime::reads;

use super::write_queue::WriteQueue;
use super::{LogEntry, LogStore};
use crate::storage::error::StorageError;

/// Entries collected for one reader, up to its limit in bytes. The first entry is always accepted.
pub(super) struct ReadBuffer {
    entries: Vec<LogEntry>,
    bytes: usize,
    limit: usize,
    full: bool,
}

impl ReadBuffer {
    /// An empty collection.
    pub(super) fn new(limit: usize) -> Self {
        Self { entries: Vec::new(), bytes: 0, limit, full: false }
    }

    /// Adds the entry if it fits. Once this has returned false, it accepts no further entry.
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

    /// The index of the next entry to collect, for a read that starts at `from`.
    fn next(&self, from: u64) -> u64 {
        self.entries.last().map_or(from, |entry| entry.id.index + 1)
    }
}

impl LogStore {
    /// Reads the entries in `from..to_exclusive`, skipping purged ones and those beyond the end of the log. Stops before
    /// exceeding `max_bytes`, but returns at least one entry if there is any. May read from disk.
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
        let mut buffer = ReadBuffer::new(max_bytes);
        let mut epoch = None;
        let mut outcome = Ok(());
        loop {
            let rows = {
                let queue = shared.queue.lock();
                queue.check_sound()?;
                if epoch.replace(queue.epoch) != Some(queue.epoch) {
                    buffer = ReadBuffer::new(max_bytes);
                    outcome = Ok(());
                }
                mem::replace(&mut outcome, Ok(()))?;
                let (first, end) = clamp_to_log(&queue, from, to_exclusive);
                let start = buffer.next(first);
                let cached = queue.cache.first_index().unwrap_or(end).min(end);
                if start >= cached {
                    let wanted = queue.cache.from(start).take_while(|entry| entry.id.index < end);
                    // Stops at the first entry that does not fit.
                    let _fits = wanted.cloned().all(|entry| buffer.push(entry));
                    return Ok(buffer.entries);
                }
                if buffer.full {
                    return Ok(buffer.entries);
                }
                start..cached
            };
            outcome = reads::waiting(|| shared.table.read(rows, &mut buffer));
        }
    }
}

/// The part of `from..to` that exists in the log.
fn clamp_to_log(queue: &WriteQueue, from: u64, to: u64) -> (u64, u64) {
    (from.max(queue.first), to.min(queue.last.map_or(0, |last| last.index + 1)))
}
