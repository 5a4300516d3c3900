//! Keeps what a node has found out about a row-carrying entry until it applies the entry: the decoded rows, and the records that
//! they replace. The leader has both from its decision. A follower decodes the entry when it arrives, and reads the records when it
//! checks them (see `replaced`).
//!
//! This is only a cache, keyed by the entry's bytes. Those include the hash of the state on which the entry was decided, so what is
//! kept stays valid whatever happens to the log. An entry that is not kept, as in a replay, is prepared when it is applied.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use bytes::Bytes;
use dancu_proto::store::{Changes, Entry, ReplacedRecord, entry};
use dancu_runtime::reads;
use parking_lot::Mutex;
use prost::{DecodeError, Message};

use super::generation::Generation;
use super::rows::Rows;
use super::staged::Tables;
use crate::storage::error::StorageError;
use crate::storage::state::tables::{Table, id_key};

/// The oldest entries are dropped beyond this number, or this total encoded size.
const MAX_ENTRIES: usize = 512;
const MAX_BYTES: usize = 8 << 20;

/// Up to this many records are looked for in the caches on the current thread.
const MAX_INLINE_RECORDS: usize = 8;

/// The stored bytes of a person's record.
pub(crate) type Record = Arc<[u8]>;

/// A decoded row-carrying entry.
pub(crate) struct PreparedEntry {
    encoded: Bytes,
    pub changes: Changes,
    /// The rows, if this node has decided them. `changes` shares their buffer.
    pub decided: Option<Arc<Rows>>,
    /// The records in `changes.replaced`, once they are known to have those checksums.
    records: OnceLock<Vec<Record>>,
}

impl PreparedEntry {
    /// An entry that this node has decided.
    pub fn decided(encoded: Bytes, changes: Changes, rows: Arc<Rows>, records: Vec<Record>) -> Self {
        Self { encoded, changes, decided: Some(rows), records: records.into() }
    }

    /// The records that the entry replaces; `None` if one of them differs in these tables. The tables must include every entry that
    /// the leader had applied when it decided this one.
    pub fn records(&self, tables: &Tables<'_>) -> Result<Option<&[Record]>, StorageError> {
        if let Some(records) = self.records.get() {
            return Ok(Some(records));
        }
        let find = |listed: &ReplacedRecord| {
            Ok(tables.record(listed.uid)?.filter(|record| crc32fast::hash(record) == listed.crc32))
        };
        let read =
            || self.changes.replaced.iter().map(find).collect::<Result<Option<Vec<_>>, StorageError>>();
        let found = reads::cached(read).unwrap_or_else(|| {
            if !reads::is_cache_only() {
                tables.generation.prepared.prefetch(&self.changes.replaced);
            }
            read()
        })?;
        Ok(found.map(|found| &self.records.get_or_init(|| found)[..]))
    }
}

/// The prepared entries of a generation that are not applied yet.
pub(crate) struct PreparedEntries {
    /// A queued prefetch must not keep the database open.
    generation: Weak<Generation>,
    /// Oldest first.
    entries: Mutex<VecDeque<Arc<PreparedEntry>>>,
    /// True if the last prefetch needed the disk. The next entry's records are then read as soon as it arrives.
    is_cold: AtomicBool,
}

impl PreparedEntries {
    pub fn new(generation: Weak<Generation>) -> Self {
        Self { generation, entries: Mutex::default(), is_cold: true.into() }
    }

    /// The entry with this encoded `store::Changes`, which is decoded unless it is kept.
    pub fn get(&self, encoded: &Bytes) -> Result<Arc<PreparedEntry>, DecodeError> {
        if let Some(kept) = self.entries.lock().iter().find(|kept| kept.encoded == *encoded) {
            return Ok(kept.clone());
        }
        #[cfg(test)]
        crate::testing::counts::add(|counts| &mut counts.parsed_entries);
        let changes = Changes::decode(encoded.clone())?;
        Ok(Arc::new(PreparedEntry {
            encoded: encoded.clone(),
            changes,
            decided: None,
            records: OnceLock::new(),
        }))
    }

    /// Keeps an entry that is about to be applied. Ignores one that cannot be decoded, which `apply` reports.
    pub fn receive(&self, encoded: &Bytes) {
        if let Ok(entry) = self.get(encoded)
            && self.keep(&entry)
            && self.is_cold.load(Ordering::Relaxed)
        {
            self.prefetch(&entry.changes.replaced);
        }
    }

    /// Returns false if the entry is already kept.
    pub fn keep(&self, entry: &Arc<PreparedEntry>) -> bool {
        let mut entries = self.entries.lock();
        if entries.iter().any(|kept| Arc::ptr_eq(kept, entry)) {
            return false;
        }
        let mut bytes = entries.iter().chain([entry]).map(|it| it.encoded.len()).sum::<usize>();
        while (entries.len() >= MAX_ENTRIES || bytes > MAX_BYTES)
            && let Some(oldest) = entries.pop_front()
        {
            bytes -= oldest.encoded.len();
        }
        entries.push_back(entry.clone());
        true
    }

    /// Drops these entries, and older ones that the log has lost.
    pub fn release(&self, applied: &[Entry]) {
        for entry in applied {
            let Some(entry::Payload::Changes(encoded)) = &entry.payload else { continue };
            let mut entries = self.entries.lock();
            if let Some(last) = entries.iter().position(|kept| kept.encoded == *encoded) {
                entries.drain(..=last);
            }
        }
    }

    /// Starts reading the records that are not in memory. Does not wait.
    fn prefetch(&self, records: &[ReplacedRecord]) {
        let (weak, uids): (_, Vec<_>) = (self.generation.clone(), records.iter().map(|it| it.uid).collect());
        let start = move || {
            let mut is_cold = false;
            for uid in uids {
                let weak = weak.clone();
                let read = move || weak.upgrade().map(|it| it.value(Table::Person, &id_key(uid)).is_ok());
                if reads::cached(&read).is_none() {
                    is_cold = true;
                    reads::prefetch(move || _ = read());
                }
            }
            weak.upgrade()
                .inspect(|generation| generation.prepared.is_cold.store(is_cold, Ordering::Relaxed));
        };
        match records.len() {
            0 => {}
            1..=MAX_INLINE_RECORDS => start(),
            _ => reads::prefetch(start),
        }
    }
}
