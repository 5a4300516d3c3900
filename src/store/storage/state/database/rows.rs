//! Collects the database rows that are written when a batch of log entries is applied (one call of `apply`). Also computes the
//! *chain hash*, a running hash over every applied entry and the rows that it wrote. Nodes compare their chain hashes to check
//! that they have the same data. Below, `|` means concatenation.
//!
//! ```text
//! hash after an entry = SHA-256( previous hash | term | leader id | index | row | row | .. )
//! row                 = table u8 | operation (1 = put, 0 = delete) | key length u32 | key | value length u32 | value
//! ```
//!
//! Rows are hashed in the order in which the entry writes them, and numbers are big-endian. The rows that record the last applied
//! entry are not hashed, because one of them contains the hash itself.
//!
//! Later commands must see the rows of earlier ones, so the rows can be looked up by key (see `staged`).
//!
//! Before the rows of a batch are passed to RocksDB, they are sorted by key. If several rows have the same key, only the last one
//! is kept. This does not change the resulting tables, but it makes inserting into the memtable faster.

use std::collections::BTreeMap;
use std::ops::{Bound, Range};
use std::sync::Arc;

use bytes::Bytes;
use dancu_proto::store::row_change::Change;
use dancu_proto::store::{self, LogId, RowChange};
use dancu_sha256::Sha256;
use rocksdb::WriteBatch;
use smallvec::SmallVec;

use super::generation::Generation;
use crate::storage::codec;
use crate::storage::state::tables::position::Position;
use crate::storage::state::tables::{APPLIED_KEY, MEMBERSHIP_KEY, Row, Table, WRITE_RECORDS, id_key};

/// The operations on a row, as they are hashed.
const PUT: u8 = 1;
const DELETE: u8 = 0;

/// The bytes that a row takes in the hash besides its key and its value.
const FRAME_BYTES: usize = 2 + 2 * LENGTH_BYTES;

/// The bytes of the length of a key or a value.
const LENGTH_BYTES: usize = size_of::<u32>();

/// Enough for nearly every encoded record.
const RECORD_BYTES: usize = 1024;

/// Enough for the rows of a typical write: two versions of a record, the reply and the audit record.
const WRITE_BYTES: usize = 3 * RECORD_BYTES;

/// A little less than the mean size of a row in a log entry.
const MEAN_ROW_BYTES: usize = 128;

/// The most writes for which room is reserved in advance.
const MAX_RESERVED_WRITES: usize = 256;

/// A key in the index. Nearly every key fits without an allocation.
type Key = SmallVec<[u8; 64]>;

/// The rows to write, under construction.
#[derive(Default)]
pub(crate) struct Rows {
    /// In the order of writing.
    rows: Vec<Pending>,
    /// The rows in the form in which they are hashed. Hashing an entry's rows in one piece is faster than hashing each part.
    bytes: Vec<u8>,
    /// The offset in `bytes` of the current entry's first row.
    entry_begin: usize,
    /// What precedes the current entry's rows in its hash.
    header: ([u8; 32], LogId),
    /// The hash after the last entry.
    hash: [u8; 32],
    /// The rows of the current entry when this node decided it. Comparing them is much faster than hashing them again.
    pub decided: Option<Arc<Rows>>,
    /// By table number: the position in `rows` of the last row with each key, except for rows that are never looked up.
    index: [BTreeMap<Key, usize>; Table::ALL.len() + 1],
}

/// Lets [`Bytes`] refer to the buffer of shared rows.
struct Buffer(Arc<Rows>);

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        &self.0.bytes
    }
}

/// A row to write, as offsets into the shared buffer: those of its key and, unless the row is deleted, of its value.
struct Pending {
    table: Table,
    begin: usize,
    key_end: usize,
    value_end: Option<usize>,
    /// True if the value is a copy of the current record of the person whose uid begins the key.
    is_current: bool,
}

impl Pending {
    fn key<'b>(&self, bytes: &'b [u8]) -> &'b [u8] {
        &bytes[self.begin..self.key_end]
    }

    /// The offsets of the value; `None` if the row is deleted.
    fn value(&self) -> Option<Range<usize>> {
        self.value_end.map(|end| self.key_end + LENGTH_BYTES..end)
    }
}

impl Rows {
    /// Size of the rows, including for each row its kind, its table and two lengths.
    pub fn bytes(&self) -> usize {
        self.bytes.len() - (FRAME_BYTES - 4) * self.rows.len()
    }

    /// Reserves room for the rows of this many typical writes, because a growing buffer is copied again and again.
    pub fn reserve_writes(&mut self, writes: usize) {
        self.bytes.reserve(writes.min(MAX_RESERVED_WRITES) * WRITE_BYTES);
    }

    /// Like [`Rows::reserve_writes`], for entries of this total size that carry rows. They omit the copies of replaced records, so
    /// their rows take up to about twice as much.
    pub fn reserve_changes(&mut self, entry_bytes: usize) {
        self.bytes.reserve(2 * entry_bytes);
        self.rows.reserve(entry_bytes / MEAN_ROW_BYTES);
    }

    /// Starts an entry. The following rows belong to it.
    pub fn begin(&mut self, hash_before: &[u8; 32], entry: LogId) {
        self.entry_begin = self.bytes.len();
        self.header = (*hash_before, entry);
    }

    /// Completes the entry and returns the hash after it.
    pub fn end(&mut self) -> [u8; 32] {
        let begin = std::mem::replace(&mut self.entry_begin, self.bytes.len());
        let ((before, entry), bytes) = (self.header, &self.bytes[begin..]);
        self.hash = match self.decided.take().filter(|it| it.header == self.header && it.bytes == bytes) {
            Some(decided) => decided.hash,
            None => {
                #[cfg(test)]
                crate::testing::counts::add(|counts| &mut counts.hashed_entries);
                let id = [entry.term, entry.leader_id, entry.index].map(u64::to_be_bytes);
                Sha256::new()
                    .chain_update(before)
                    .chain_update(id.as_flattened())
                    .chain_update(bytes)
                    .finalize()
            }
        };
        self.hash
    }

    /// Writes a message as a row.
    pub fn put<R: Row>(&mut self, key: &[u8], row: &R) {
        self.put_with(R::TABLE, key, |bytes| codec::encode_onto(bytes, row));
    }

    /// Writes an encoded row.
    pub fn put_value(&mut self, table: Table, key: &[u8], value: &[u8]) {
        self.put_with(table, key, |bytes| bytes.extend_from_slice(value));
    }

    /// Writes a row whose value `encode` appends to a buffer.
    pub fn put_with(&mut self, table: Table, key: &[u8], encode: impl FnOnce(&mut Vec<u8>)) {
        let row = self.frame(table, PUT, key, encode);
        self.push(row);
    }

    /// Copies a person's current record into the history. Call it before the record is replaced.
    pub fn put_current(&mut self, key: &[u8], record: &[u8]) {
        let row = self.frame(Table::History, PUT, key, |bytes| bytes.extend_from_slice(record));
        self.push(Pending { is_current: true, ..row });
    }

    /// Like [`Rows::put_current`], for a record that is among these rows. Returns false if it is not.
    pub fn put_own_current(&mut self, uid: u64, key: &[u8]) -> bool {
        let own = self.index[Table::Person as usize].get(&id_key(uid)[..]);
        let Some(record) = own.and_then(|at| self.rows[*at].value()) else { return false };
        let row = self.frame(Table::History, PUT, key, |bytes| bytes.extend_from_within(record));
        self.push(Pending { is_current: true, ..row });
        true
    }

    /// Deletes a row.
    pub fn delete(&mut self, table: Table, key: &[u8]) {
        let row = self.frame(table, DELETE, key, |_| ());
        self.push(Pending { value_end: None, ..row });
    }

    /// Writes or deletes a row that the leader has decided. No command is decided on such rows, so only records can be looked up.
    pub fn copy(&mut self, table: Table, key: &[u8], value: Option<&[u8]>) {
        let operation = if value.is_some() { PUT } else { DELETE };
        let row =
            self.frame(table, operation, key, |bytes| bytes.extend_from_slice(value.unwrap_or_default()));
        let row = Pending { value_end: value.and(row.value_end), ..row };
        if table == Table::Person { self.push(row) } else { self.rows.push(row) }
    }

    fn push(&mut self, row: Pending) {
        let key = row.key(&self.bytes);
        let is_only_appended =
            row.table == Table::Superseded || (row.table == Table::Meta && key.starts_with(WRITE_RECORDS));
        if !is_only_appended {
            self.index[row.table as usize].insert(Key::from_slice(key), self.rows.len());
        }
        self.rows.push(row);
    }

    /// The value of the last row with this key; `Some(None)` if that row is a deletion.
    pub fn get(&self, table: Table, key: &[u8]) -> Option<Option<&[u8]>> {
        self.index[table as usize].get(key).map(|at| self.value(*at))
    }

    /// The first key from a bound on, and its value as in [`Rows::get`].
    pub fn first(&self, table: Table, from: Bound<&[u8]>) -> Option<(&[u8], Option<&[u8]>)> {
        let (key, at) = self.index[table as usize].range::<[u8], _>((from, Bound::Unbounded)).next()?;
        Some((key, self.value(*at)))
    }

    /// True if a row of this table can be looked up.
    pub fn changes(&self, table: Table) -> bool {
        !self.index[table as usize].is_empty()
    }

    fn value(&self, at: usize) -> Option<&[u8]> {
        self.rows[at].value().map(|range| &self.bytes[range])
    }

    /// All rows in the form sent to other nodes. They share this buffer.
    pub fn to_changes(self: &Arc<Self>) -> Vec<RowChange> {
        let bytes = Bytes::from_owner(Buffer(self.clone()));
        let change = |row: &Pending| {
            let value = |range: Range<usize>| {
                if row.is_current {
                    Change::Current(store::Blank {})
                } else {
                    Change::Value(bytes.slice(range))
                }
            };
            RowChange {
                table: row.table as u32,
                key: bytes.slice(row.begin..row.key_end),
                change: row.value().map(value),
            }
        };
        self.rows.iter().map(change).collect()
    }

    /// Appends a row to the buffer. `value` appends its value.
    fn frame(
        &mut self,
        table: Table,
        operation: u8,
        key: &[u8],
        value: impl FnOnce(&mut Vec<u8>),
    ) -> Pending {
        let length = |bytes: usize| u32::try_from(bytes).expect("a row is smaller than 4 GiB").to_be_bytes();
        self.bytes.extend_from_slice(&[table as u8, operation]);
        self.bytes.extend_from_slice(&length(key.len()));
        let begin = self.bytes.len();
        self.bytes.extend_from_slice(key);
        let key_end = self.bytes.len();
        self.bytes.extend_from_slice(&[0; LENGTH_BYTES]);
        let value_begin = self.bytes.len();
        value(&mut self.bytes);
        let value_end = self.bytes.len();
        self.bytes[key_end..value_begin].copy_from_slice(&length(value_end - value_begin));
        Pending { table, begin, key_end, value_end: Some(value_end), is_current: false }
    }

    /// Builds the write batch from the rows and the position that they lead to.
    pub fn finish(self, generation: &Generation, before: &Position, after: &Position) -> Written {
        let Self { mut rows, bytes, .. } = self;
        // By table number; index 0 is unused.
        let mut tables = [generation.table(Table::Meta); Table::ALL.len() + 1];
        for table in Table::ALL {
            tables[table as usize] = generation.table(table);
        }
        // Stable: rows with the same key keep their order.
        rows.sort_by(|one, other| (one.table, one.key(&bytes)).cmp(&(other.table, other.key(&bytes))));
        let mut batch = WriteBatch::with_capacity_bytes(bytes.len() + 6 * rows.len() + 512);
        for (position, row) in rows.iter().enumerate() {
            let key = row.key(&bytes);
            let again = |next: &Pending| next.table == row.table && next.key(&bytes) == key;
            if rows.get(position + 1).is_some_and(again) {
                continue;
            }
            let table = tables[row.table as usize];
            match row.value() {
                Some(range) => batch.put_cf(table, key, &bytes[range]),
                None => batch.delete_cf(table, key),
            }
        }
        let meta = tables[Table::Meta as usize];
        batch.put_cf(meta, APPLIED_KEY, after.to_row().to_value());
        if let Some(membership) = &after.membership
            && before.membership != after.membership
        {
            batch.put_cf(meta, MEMBERSHIP_KEY, membership.to_value());
        }
        Written { batch, rows, bytes }
    }
}

/// An atomic write batch, along with its rows.
pub(crate) struct Written {
    /// The batch for RocksDB.
    pub batch: WriteBatch,
    rows: Vec<Pending>,
    bytes: Vec<u8>,
}

impl Written {
    /// The table, key and value of each row. The value is `None` for a deleted row. If a key occurs several times, the last one
    /// wins.
    pub fn rows(&self) -> impl Iterator<Item = (Table, &[u8], Option<&[u8]>)> {
        self.rows
            .iter()
            .map(|row| (row.table, row.key(&self.bytes), row.value().map(|range| &self.bytes[range])))
    }
}

#[cfg(test)]
mod tests {
    use dancu_proto::store::PersonRow;

    use super::*;

    /// The hash of entry 3 of leader 2 in term 1, as the documentation of this module defines it.
    fn chain_hash(before: [u8; 32], rows: &[(Table, u8, &[u8], &[u8])]) -> [u8; 32] {
        let mut hash = Sha256::new().chain_update(before);
        for part in [1_u64, 2, 3] {
            hash.update(part.to_be_bytes());
        }
        for (table, operation, key, value) in rows {
            hash.update([*table as u8, *operation]);
            for part in [key, value] {
                hash.update(u32::try_from(part.len()).unwrap().to_be_bytes());
                hash.update(part);
            }
        }
        hash.finalize()
    }

    #[test]
    fn each_entry_hashes_its_own_rows_in_the_documented_form() {
        let id = LogId { term: 1, leader_id: 2, index: 3 };
        let record = PersonRow { written_at_ms: 7, ..PersonRow::default() };
        let encoded = record.to_value();
        let mut rows = Rows::default();
        rows.begin(&[9; 32], id);
        rows.put_current(b"old", &encoded);
        rows.put(b"new", &record);
        let first = rows.end();
        assert_eq!(
            first,
            chain_hash(
                [9; 32],
                &[(Table::History, 1, b"old", &encoded), (Table::Person, 1, b"new", &encoded)]
            )
        );
        rows.begin(&first, id);
        rows.put_value(Table::RequestExpiry, b"empty", &[]);
        rows.delete(Table::Request, b"gone");
        assert_eq!(
            rows.end(),
            chain_hash(first, &[(Table::RequestExpiry, 1, b"empty", &[]), (Table::Request, 0, b"gone", &[])])
        );

        assert_eq!(rows.bytes(), "oldnewemptygone".len() + 2 * encoded.len() + 4 * 4);
        let (keys, changes): (Vec<_>, Vec<_>) =
            Arc::new(rows).to_changes().into_iter().map(|row| (row.key, row.change)).unzip();
        assert_eq!(keys, ["old", "new", "empty", "gone"]);
        let value = |bytes: &[u8]| Some(Change::Value(Bytes::copy_from_slice(bytes)));
        assert_eq!(changes, [Some(Change::Current(store::Blank {})), value(&encoded), value(&[]), None]);
    }
}
