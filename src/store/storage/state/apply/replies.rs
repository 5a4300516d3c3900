//! The request table, which deduplicates writes: each (agency, request id) is applied at most once, and a retry gets the first
//! reply. Each row stores one reply, and expires after a time.
//!
//! Expired rows are deleted, earliest first, before the commands of each log entry are evaluated. Each entry deletes at most
//! [`EXPIRE_MAX`] rows, so that no single entry pays for a long backlog. An expired row that still exists counts as absent.

use dancu_proto::store::RequestRow;
use rocksdb::ReadOptions;

use super::entry_builder::EntryBuilder;
use crate::storage::error::StorageError;
use crate::storage::state::tables::{Table, expiry_key, split_expiry_key};

/// Maximum number of rows that one entry deletes.
pub(crate) const EXPIRE_MAX: usize = 512;

impl EntryBuilder<'_> {
    /// Stores a reply, replacing an expired row.
    pub fn put_request(&mut self, key: &[u8], row: &RequestRow, expired: Option<&RequestRow>) {
        let rows = &mut self.tables.rows;
        if let Some(expired) = expired {
            rows.delete(Table::RequestExpiry, &expiry_key(expired.expires_at_ms, key));
        }
        rows.put_value(Table::RequestExpiry, &expiry_key(row.expires_at_ms, key), &[]);
        rows.put(key, row);
        self.earliest_expiry = self.earliest_expiry.min(row.expires_at_ms);
    }

    /// Deletes rows that expired before `now_ms`.
    pub fn expire_requests(&mut self, now_ms: u64) -> Result<(), StorageError> {
        if self.earliest_expiry >= now_ms {
            return Ok(());
        }
        let from = std::mem::replace(&mut self.earliest_expiry, now_ms).to_be_bytes();
        let stored = self.tables.generation.rows_from(Table::RequestExpiry, &from, ReadOptions::default());
        let mut expired = Vec::new();
        for row in self.tables.scan(Table::RequestExpiry, (&[], &from), stored) {
            let key = row?.0;
            let (expires_at_ms, _) = split_expiry_key(&key)?;
            if expires_at_ms >= now_ms || expired.len() == EXPIRE_MAX {
                self.earliest_expiry = expires_at_ms;
                break;
            }
            expired.push(key);
        }
        for key in expired {
            self.tables.rows.delete(Table::Request, split_expiry_key(&key)?.1);
            self.tables.rows.delete(Table::RequestExpiry, &key);
        }
        Ok(())
    }
}
