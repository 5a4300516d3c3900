//! Read-only access to a log, for tools next to a stopped node. Nothing is written, and nothing is removed except a last batch
//! torn by a power cut.

use std::path::Path;
use std::sync::Arc;

use dancu_proto::store::LogId;

use super::open::open_table;
use super::read::Gathered;
use super::table::{Recovered, Table};
use super::{LogEntry, Vote};
use crate::storage::error::StorageError;
use crate::storage::sealing::Keyring;

/// The content of a log. It is not compared with the node's mark: see [`super::LogStore::open`].
pub struct LogView {
    table: Table,
    found: Recovered,
}

impl LogView {
    /// Opens the log in the data folder `data`.
    ///
    /// # Errors
    /// `Corrupt` and `Format` for an unreadable log; `Rocks` if there is none.
    pub fn open(data: &Path, keyring: Arc<Keyring>) -> Result<Self, StorageError> {
        let (table, _) = open_table(data, || Table::open_to_read(data, keyring.clone()))?;
        let found = table.recover()?;
        Ok(Self { table, found })
    }

    pub fn vote(&self) -> Option<Vote> {
        self.found.vote
    }

    /// The last known commit position. More entries may be committed.
    pub fn committed(&self) -> Option<LogId> {
        self.found.committed
    }

    /// The last entry; if the log is empty, the last one purged.
    pub fn last(&self) -> Option<LogId> {
        self.found.last
    }

    /// The entries from `from` on that are not purged: as [`super::LogStore::read`] to the end.
    ///
    /// # Errors
    /// `Corrupt` if an entry is damaged or missing; `Rocks`.
    pub fn read_from(&self, from: u64, max_bytes: usize) -> Result<Vec<LogEntry>, StorageError> {
        let mut gathered = Gathered::new(max_bytes);
        let end = self.found.last.map_or(0, |last| last.index + 1);
        self.table.read(from.max(self.found.first)..end, &mut gathered)?;
        Ok(gathered.into_entries())
    }
}
