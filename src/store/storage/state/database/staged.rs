//! The tables as a decision sees them: the stored rows, overlaid with rows that may not be stored yet.
//!
//! The overlay consists of *layers*, each of which is a [`Rows`]. The top layer collects the rows of the current decision. On the
//! leader, there is also a layer for each entry in flight (see `decider`). A row in a layer hides the same key in older layers and
//! in the database, so it does not matter whether the database already has some of the layers.
//!
//! Layers hold encoded rows, so a decoded record is freed as soon as its command is decided, while it is still in the CPU cache.

use std::cell::RefCell;
use std::ops::Bound;
use std::sync::Arc;

use dancu_domain::book::{BookIndexKey, Index};
use dancu_domain::command::{Alias, View};
use dancu_domain::policy::{Policies, PolicyKey};
use dancu_proto::registry::CivilAct;
use dancu_proto::store::{
    AuditLogRow, HolderRow, NodeRow, PersonRow, PersonalIdRow, PolicyRow, ReceiptKeysRow,
};
use dancu_runtime::reads;
use rocksdb::{DBRawIterator, ReadOptions};

use super::generation::{Generation, RawRow, Value, up_to_end_of};
use super::prepared::Record;
use super::rows::Rows;
use crate::storage::error::StorageError;
use crate::storage::state::tables::{
    Row, Table, audit_log_key, checked_row, decode_as, history_key, holder_key, id_key, id_of,
    personal_id_key, policy_key, receipt_keys_key, shared_part,
};

/// The tables of a generation and the layers above them.
pub(crate) struct Tables<'a> {
    pub generation: &'a Generation,
    /// The lower layers, oldest first.
    below: Vec<&'a Rows>,
    /// The top layer.
    pub rows: Rows,
    /// The in-memory policies; `None` if only rows are looked up.
    pub policies: Option<Arc<Policies>>,
    /// One iterator for all searches for holders: creating one takes as long as a search.
    holders: RefCell<Option<DBRawIterator<'a>>>,
    /// The last personal id that was looked up in the database: a write looks up both its holder and whether it is free.
    last_id: RefCell<(String, Option<PersonalIdRow>)>,
}

impl<'a> Tables<'a> {
    /// The tables of a generation. Nothing may be written to it while they are in use.
    pub fn new(generation: &'a Generation) -> Self {
        Self::over(generation, Vec::new())
    }

    /// The tables with these layers, oldest first. Only their rows may be written to the generation while the tables are in use.
    pub fn over(generation: &'a Generation, below: Vec<&'a Rows>) -> Self {
        let (holders, last_id) = Default::default();
        Self { generation, below, rows: Rows::default(), policies: None, holders, last_id }
    }

    /// The layers, newest first.
    fn layers(&self) -> impl Iterator<Item = &Rows> {
        std::iter::once(&self.rows).chain(self.below.iter().rev().copied())
    }

    /// A row's value in the newest layer that has its key; `Some(None)` if that layer deletes it.
    fn staged(&self, table: Table, key: &[u8]) -> Option<Option<&[u8]>> {
        self.layers().find_map(|layer| layer.get(table, key))
    }

    pub fn row<R: Row>(&self, key: &[u8]) -> Result<Option<R>, StorageError> {
        match self.staged(R::TABLE, key) {
            Some(value) => value.map(R::from_value).transpose(),
            None => self.generation.row(key),
        }
    }

    /// The stored bytes of a person's current record.
    pub fn record(&self, uid: u64) -> Result<Option<Record>, StorageError> {
        match self.staged(Table::Person, &id_key(uid)) {
            Some(value) => Ok(value.map(Arc::from)),
            None => Ok(self.generation.value(Table::Person, &id_key(uid))?.map(Value::into_shared)),
        }
    }

    /// Overlays `stored`, which are the rows of a table from the key `from` on that begin with `prefix`.
    pub fn scan(
        &self,
        table: Table,
        (prefix, from): (&[u8], &[u8]),
        stored: impl Iterator<Item = RawRow>,
    ) -> impl Iterator<Item = RawRow> {
        let next_staged = move |from: Bound<&[u8]>| {
            let firsts = self.layers().filter_map(|layer| layer.first(table, from));
            // Of equal keys, this returns the first, which is the newest.
            firsts.filter(|(key, _)| key.starts_with(prefix)).min_by_key(|(key, _)| *key)
        };
        let (mut staged, mut stored) = (next_staged(Bound::Included(from)), stored.peekable());
        std::iter::from_fn(move || {
            loop {
                let Some((key, value)) = staged else { return stored.next() };
                if let Some(row) = stored.next_if(|row| row.as_ref().map_or(true, |row| *row.0 < *key)) {
                    return Some(row);
                }
                stored.next_if(|row| row.as_ref().is_ok_and(|row| *row.0 == *key));
                staged = next_staged(Bound::Excluded(key));
                if let Some(value) = value {
                    return Some(Ok((key.into(), value.into())));
                }
            }
        })
    }

    /// Copies a person's current record into the history, under this key. If the record is in no layer, returns it.
    ///
    /// # Errors
    /// Disk failures; `Corrupt` if there is no such record.
    pub fn put_current(&mut self, uid: u64, key: &[u8]) -> Result<Option<Record>, StorageError> {
        if self.rows.put_own_current(uid, key) {
            return Ok(None);
        }
        if let Some(record) =
            self.below.iter().rev().find_map(|layer| layer.get(Table::Person, &id_key(uid))?)
        {
            self.rows.put_current(key, record);
            return Ok(None);
        }
        let missing = || StorageError::corrupt(Table::Person.row(), "it is missing");
        let record = self.record(uid)?.ok_or_else(missing)?;
        self.rows.put_current(key, &record);
        Ok(Some(record))
    }

    /// The uids of the first `limit` wanted rows of an alias, in ascending order.
    fn alias_rows(
        &self,
        alias: &Alias,
        limit: usize,
        is_wanted: fn(&HolderRow) -> bool,
    ) -> Result<Vec<u64>, StorageError> {
        let first = holder_key(alias, 0);
        let prefix = shared_part(&first);
        reads::access(|| {
            let mut kept = self.holders.borrow_mut();
            let rows = kept.get_or_insert_with(|| self.generation.all_holders());
            rows.seek(&first);
            let stored = std::iter::from_fn(|| {
                let Some((key, value)) = rows.item() else {
                    return rows.status().err().map(|error| Err(self.generation.read_failed(error)));
                };
                let row = key.starts_with(prefix).then(|| Ok((key.into(), value.into())))?;
                rows.next();
                Some(row)
            });
            let (mut all, mut holders) = (self.scan(Table::Alias, (prefix, &first), stored), Vec::new());
            while holders.len() < limit
                && let Some((key, value)) = all.next().transpose()?
            {
                // A different length means a different, longer number.
                if let Ok(uid) = id_of(Table::Alias, &key[prefix.len()..])
                    && is_wanted(&HolderRow::from_value(&value)?)
                {
                    holders.push(uid);
                }
            }
            Ok(holders)
        })
    }
}

impl View for Tables<'_> {
    type Error = StorageError;

    fn person(&self, uid: u64) -> Result<Option<Arc<PersonRow>>, StorageError> {
        Ok(self.row(&id_key(uid))?.map(Arc::new))
    }

    fn version_before(&self, uid: u64, revision: u64) -> Result<Option<Arc<PersonRow>>, StorageError> {
        let Some(newest) = revision.checked_sub(1) else { return Ok(None) };
        let (prefix, from) = (id_key(uid), history_key(uid, newest));
        let row = self.scan(Table::History, (&prefix, &from), self.generation.versions(uid, newest)).next();
        row.transpose()?.map(|(_, value)| PersonRow::from_value(&value).map(Arc::new)).transpose()
    }

    fn personal_id(&self, number: &str) -> Result<Option<PersonalIdRow>, StorageError> {
        if self.layers().any(|layer| layer.changes(Table::Alias))
            && let Some(value) = self.staged(Table::Alias, &personal_id_key(number))
        {
            return value.map(PersonalIdRow::from_value).transpose();
        }
        let (known, row) = &mut *self.last_id.borrow_mut();
        if known != number {
            *row = self.generation.personal_id(number)?;
            number.clone_into(known);
        }
        Ok(row.clone())
    }

    fn holders(&self, alias: &Alias, limit: usize) -> Result<Vec<u64>, StorageError> {
        self.alias_rows(alias, limit, |row| row.removed_revision == 0)
    }

    fn former_holders(&self, alias: &Alias) -> Result<Vec<u64>, StorageError> {
        self.alias_rows(alias, usize::MAX, |row| row.removed_revision != 0)
    }

    fn node(&self, id: u64) -> Result<Option<NodeRow>, StorageError> {
        self.row(&id_key(id))
    }

    fn audit_log(&self, node_id: u64) -> Result<Option<AuditLogRow>, StorageError> {
        self.row(&audit_log_key(node_id))
    }

    fn policy_row(&self, key: &PolicyKey) -> Result<Option<PolicyRow>, StorageError> {
        let row = self.row(&policy_key(key))?.map(|stored| checked_row(key, stored)).transpose()?;
        Ok(row.map(|row| PolicyRow { row: Some(row) }))
    }

    fn book_index(&self, index: Index<'_>, prefix: &str) -> Result<Vec<(String, CivilAct)>, StorageError> {
        let start = policy_key(&index.key("")).len();
        let prefix = policy_key(&index.key(prefix));
        reads::access(|| {
            let stored = self.generation.rows_from(Table::Policy, &prefix, up_to_end_of(&prefix));
            let rows = self.scan(Table::Policy, (&prefix, &prefix), stored).map(|row| {
                let (key, value) = row?;
                Ok((String::from_utf8_lossy(&key[start..]).into_owned(), decode_as::<BookIndexKey>(&value)?))
            });
            rows.collect()
        })
    }

    fn policies(&self) -> Arc<Policies> {
        self.policies.clone().unwrap_or_default()
    }

    fn receipt_keys(&self, node_id: u64) -> Result<Option<ReceiptKeysRow>, StorageError> {
        self.row(&receipt_keys_key(node_id))
    }

    fn live_node_named(&self, name: &str) -> Result<Option<u64>, StorageError> {
        let stored = self.generation.rows_from(Table::Node, &[], ReadOptions::default());
        for row in self.scan(Table::Node, (&[], &[]), stored) {
            let (key, value) = row?;
            let node = NodeRow::from_value(&value)?;
            if !node.retired && node.name == name {
                return id_of(Table::Node, &key).map(Some);
            }
        }
        Ok(None)
    }
}
