//! The request table, which deduplicates writes: each (agency, request id) is applied at most once, and a retry gets the first
//! reply. Each row stores one reply, and expires after a time.
//!
//! Expired rows are deleted, earliest first, before the commands of each log entry are evaluated. Each entry deletes at most
//! [`EXPIRE_MAX`] rows, so that no single entry pays for a long backlog. An expired row that still exists counts as absent.
//!
//! Lookups must also see rows that are not on disk yet. There are two such cases:
//!
//! - One call of `apply` may cover several entries. Later entries see the rows of earlier entries in the same call, so the
//!   result depends only on the log, and not on how entries are grouped into calls.
//! - The leader evaluates new commands before it has applied all the entries that it proposed. It keeps the rows of each such
//!   entry in a [`RequestLayer`].

use std::collections::BTreeMap;

use dancu_proto::store::RequestRow;
use rocksdb::ReadOptions;

use super::generation::Generation;
use super::rows::Rows;
use super::tables::{Table, expiry_key, split_expiry_key};
use crate::storage::error::StorageError;

/// Maximum number of rows that one entry deletes.
pub(super) const EXPIRE_MAX: usize = 512;

/// The request table as seen and changed by one call of `apply`.
pub(super) struct Requests<'a> {
    generation: &'a Generation,
    /// Changes of earlier entries that may not be on disk yet, oldest first.
    below: Vec<&'a RequestLayer>,
    top: RequestLayer,
    /// No row expires before this time, which lets most entries skip the search. Any earlier time would also be correct.
    earliest: u64,
}

/// Changes of entries to the request table.
#[derive(Default)]
pub(super) struct RequestLayer {
    /// Rows written, and `None` for deleted ones.
    rows: BTreeMap<Vec<u8>, Option<RequestRow>>,
    /// Keys of the expiry table that were written (true) or deleted (false).
    expiries: BTreeMap<Vec<u8>, bool>,
}

impl<'a> Requests<'a> {
    /// The table with these layers applied, whether or not they are on disk already. No row expires before `earliest`; 0 is
    /// always correct.
    pub fn new(generation: &'a Generation, below: Vec<&'a RequestLayer>, earliest: u64) -> Self {
        Self { generation, below, top: RequestLayer::default(), earliest }
    }

    /// The changes made here, without those of the layers below.
    pub fn into_layer(self) -> RequestLayer {
        self.top
    }

    /// The layers, newest first.
    fn layers(&self) -> impl Iterator<Item = &RequestLayer> {
        std::iter::once(&self.top).chain(self.below.iter().rev().copied())
    }

    /// Sets a time, determined by the leader, before which no row expires.
    pub fn set_earliest(&mut self, earliest: u64) {
        self.earliest = earliest;
    }

    /// A time before which no row expires.
    pub fn earliest(&self) -> u64 {
        self.earliest
    }

    /// The row of a request, expired or not.
    pub fn row(&self, key: &[u8]) -> Result<Option<RequestRow>, StorageError> {
        match self.layers().find_map(|layer| layer.rows.get(key)) {
            Some(row) => Ok(row.clone()),
            None => self.generation.row(key),
        }
    }

    /// Stores a reply, replacing an expired row.
    pub fn put(&mut self, rows: &mut Rows, key: Vec<u8>, row: RequestRow, expired: Option<&RequestRow>) {
        if let Some(expired) = expired {
            self.set_expiry(rows, expiry_key(expired.expires_at_ms, &key), false);
        }
        self.set_expiry(rows, expiry_key(row.expires_at_ms, &key), true);
        self.earliest = self.earliest.min(row.expires_at_ms);
        rows.put(&key, &row);
        self.top.rows.insert(key, Some(row));
    }

    /// Deletes rows that expired before `now_ms`.
    pub fn expire(&mut self, rows: &mut Rows, now_ms: u64) -> Result<(), StorageError> {
        if self.earliest >= now_ms {
            return Ok(());
        }
        let first = self.first(now_ms, EXPIRE_MAX + 1)?;
        self.earliest = now_ms;
        for (removed, key) in first.into_iter().enumerate() {
            let (expires_at_ms, request) = split_expiry_key(&key)?;
            if expires_at_ms >= now_ms || removed == EXPIRE_MAX {
                self.earliest = expires_at_ms;
                break;
            }
            rows.delete(Table::Request, request);
            self.top.rows.insert(request.to_vec(), None);
            self.set_expiry(rows, key, false);
        }
        Ok(())
    }

    /// The first keys of the expiry table with the layers applied: those that expire before `now_ms`, plus one more.
    fn first(&self, now_ms: u64, limit: usize) -> Result<Vec<Vec<u8>>, StorageError> {
        let (from, now) = (self.earliest.to_be_bytes(), now_ms.to_be_bytes());
        let mut keys = Vec::new();
        for row in self.generation.rows_from(Table::RequestExpiry, &from, ReadOptions::default()) {
            let key = row?.0.into_vec();
            if self.changed(&key).is_some() {
                continue;
            }
            let is_last = key[..] >= now[..];
            keys.push(key);
            if is_last || keys.len() == limit {
                break;
            }
        }
        for layer in self.layers() {
            let written = layer.expiries.keys().filter(|key| self.changed(key) == Some(true));
            for key in written.take(limit) {
                keys.push(key.clone());
                if key[..] >= now[..] {
                    break;
                }
            }
        }
        keys.sort();
        // A key that was written, deleted and written again is in several layers.
        keys.dedup();
        keys.truncate(limit);
        Ok(keys)
    }

    /// Whether a key of the expiry table exists, if a layer changed it.
    fn changed(&self, key: &[u8]) -> Option<bool> {
        self.layers().find_map(|layer| layer.expiries.get(key)).copied()
    }

    fn set_expiry(&mut self, rows: &mut Rows, key: Vec<u8>, exists: bool) {
        if exists {
            rows.put_value(Table::RequestExpiry, &key, &[]);
        } else {
            rows.delete(Table::RequestExpiry, &key);
        }
        self.top.expiries.insert(key, exists);
    }
}
