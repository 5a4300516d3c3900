//! Replaces *sealed* values, which earlier releases encrypted one by one, by their plaintext (see `storage::sealing`).
//!
//! A generation may hold sealed values if the keyring had a value key when the generation was opened. A cursor then visits each
//! row of the tables concerned, and writes the row again if it is sealed. Nothing seals values anymore, so none is left behind the
//! cursor. The cursor is not stored, because a stored one could travel to an earlier release with a snapshot and return
//! outdated. After a restart, the cursor passes over the finished rows without writing.
//!
//! A rewritten row has the same content, so the chain hash, the digest and the caches are unaffected. Each step compacts the rows
//! that it has rewritten. That frees the space of their sealed versions, and keeps the step's writes from piling up in RocksDB.
//!
//! A compaction filter would save some writes. But it cannot report a value that fails to decrypt, it does not show when it has
//! seen every row, and the Rust binding lets it return only static values.

use std::borrow::Cow;

use dancu_runtime::background::Pace;
use parking_lot::Mutex;
use rocksdb::{Direction, IteratorMode, ReadOptions, WriteBatch, WriteOptions};

use super::generation::Generation;
use crate::storage::encryption::Rewrite;
use crate::storage::error::StorageError;
use crate::storage::sealing::Keyring;
use crate::storage::state::tables::Table;
use crate::testing::failpoint::{Failpoint, reached};
use crate::testing::small_steps;

/// The number of rows that are rewritten while no log entry can be applied. They take about a millisecond.
fn rows_per_write() -> usize {
    if small_steps::is_enabled() { 7 } else { 256 }
}

/// The number of such writes in one step. Their records fill about one table file.
fn writes_per_step() -> usize {
    if small_steps::is_enabled() { 3 } else { 256 }
}

/// The table and the key of a row.
type Cursor = (Table, Vec<u8>);

/// The first row of a generation that may be sealed.
pub(crate) struct Unsealing(Mutex<Option<Cursor>>);

impl Unsealing {
    /// For a generation that is being opened. The keys of its values must already be in the keyring.
    pub fn new(keyring: &Keyring) -> Self {
        Self(Mutex::new(first_row_after(None).filter(|_| keyring.has_value_keys())))
    }

    /// True if no row has a sealed value, neither now nor after a crash.
    pub fn is_done(&self) -> bool {
        self.0.lock().is_none()
    }
}

/// The start of the next table that may have sealed values.
fn first_row_after(done: Option<Table>) -> Option<Cursor> {
    let next = Table::ALL.into_iter().filter(|table| table.is_sealed() && Some(*table) > done).min();
    next.map(|table| (table, Vec::new()))
}

impl Generation {
    /// Unseals the next rows. No entry is applied while the result of `block_writes` exists.
    ///
    /// # Errors
    /// `Corrupt` for a value that fails to decrypt, and disk failures. The cursor then stays before that value.
    pub(crate) fn unseal<G>(
        &self,
        pace: &mut Pace,
        block_writes: impl Fn() -> Result<G, StorageError>,
    ) -> Result<Rewrite, StorageError> {
        let Some((table, first)) = self.unsealing.0.lock().clone() else { return Ok(Rewrite::Done) };
        let (mut next, mut has_written) = (Some((table, first.clone())), false);
        for _ in 0..writes_per_step() {
            let Some(cursor) = next.as_ref().filter(|cursor| cursor.0 == table) else { break };
            pace.rest_blocking();
            let rows;
            (rows, next) = pace.piece(|| self.unseal_from(cursor, &block_writes))?;
            has_written |= rows > 0;
        }
        if has_written {
            self.flush()?;
            reached(Failpoint::RewriteStep);
            let end = next.as_ref().filter(|cursor| cursor.0 == table).map(|cursor| &cursor.1);
            self.db().compact_range_cf(self.table(table), Some(&first), end);
        } else if next.is_none() {
            // A log entry may have replaced a sealed row only in memory so far.
            self.flush()?;
        }
        *self.unsealing.0.lock() = next;
        Ok(Rewrite::Progressed)
    }

    /// Unseals [`rows_per_write`] rows. Returns how many were sealed, and the next row.
    fn unseal_from<G>(
        &self,
        cursor: &Cursor,
        block_writes: impl Fn() -> Result<G, StorageError>,
    ) -> Result<(usize, Option<Cursor>), StorageError> {
        // The first reading waits for the disk, and takes no lock.
        let (batch, next) = plaintext_rows(self, cursor)?;
        if batch.is_empty() {
            return Ok((0, next));
        }
        // The second one is protected from log entries, whose rows it would otherwise overwrite with older ones.
        let _no_writes = block_writes()?;
        let (batch, next) = plaintext_rows(self, cursor)?;
        let (rows, mut options) = (batch.len(), WriteOptions::default());
        options.disable_wal(true);
        let written = self.db().write_opt(batch, &options);
        written.map_err(StorageError::rocks("write to", self.path()))?;
        Ok((rows, next))
    }
}

/// Reads [`rows_per_write`] rows. Returns the plaintext of the sealed ones, and the next row.
fn plaintext_rows(
    generation: &Generation,
    (table, from): &Cursor,
) -> Result<(WriteBatch, Option<Cursor>), StorageError> {
    let (handle, mut batch) = (generation.table(*table), WriteBatch::default());
    let mut options = ReadOptions::default();
    options.fill_cache(false);
    options.set_total_order_seek(true);
    let rows = generation.db().iterator_cf_opt(handle, options, IteratorMode::From(from, Direction::Forward));
    for (number, row) in rows.enumerate() {
        let (key, stored) = row.map_err(StorageError::rocks("read", generation.path()))?;
        if number == rows_per_write() {
            return Ok((batch, Some((*table, key.into()))));
        }
        if let Cow::Owned(plaintext) = generation.decrypted(*table, &key, &stored)? {
            batch.put_cf(handle, &key, plaintext);
        }
    }
    Ok((batch, first_row_after(Some(*table))))
}
