//! Read-only access to the Raft log of a stopped node, for offline tools. The only change that it may make on disk is to remove
//! the last write batch, if a power failure left that batch partly written.

use std::path::Path;
use std::sync::Arc;

use dancu_proto::store::LogId;

use super::open::open_table;
use super::read::ReadBuffer;
use super::table::{Recovered, Table};
use super::{LogEntry, Vote};
use crate::storage::error::StorageError;
use crate::storage::sealing::Keyring;

/// A read-only view of a log. Unlike [`super::LogStore::open`], it does not check the log against the durability watermark.
pub struct LogView {
    table: Table,
    recovered: Recovered,
}

impl LogView {
    /// Opens the log in the data directory `data`.
    ///
    /// # Errors
    /// `Corrupt` and `Format` for an unreadable log; `Rocks` if there is none.
    #[expect(clippy::needless_pass_by_value, reason = "the signature is released")]
    pub fn open(data: &Path, keyring: Arc<Keyring>) -> Result<Self, StorageError> {
        let (table, _) = open_table(data, &keyring, Table::open_to_read)?;
        let recovered = table.recover()?;
        Ok(Self { table, recovered })
    }

    pub fn vote(&self) -> Option<Vote> {
        self.recovered.vote
    }

    /// The last known commit position. More entries may be committed.
    pub fn committed(&self) -> Option<LogId> {
        self.recovered.committed
    }

    /// The last entry; if the log is empty, the last one purged.
    pub fn last(&self) -> Option<LogId> {
        self.recovered.last
    }

    /// Reads the unpurged entries from `from` to the end of the log, like [`super::LogStore::read`].
    ///
    /// # Errors
    /// `Corrupt` if an entry is damaged or missing; `Rocks`.
    pub fn read_from(&self, from: u64, max_bytes: usize) -> Result<Vec<LogEntry>, StorageError> {
        let mut buffer = ReadBuffer::new(max_bytes);
        let end = self.recovered.last.map_or(0, |last| last.index + 1);
        self.table.read(from.max(self.recovered.first)..end, &mut buffer)?;
        Ok(buffer.into_entries())
    }
}
