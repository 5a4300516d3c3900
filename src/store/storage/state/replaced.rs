//! Checksums of the records that a log entry replaces. They keep a corrupt row on the leader from spreading.
//!
//! The leader builds a new version of a record from its own copy of the old version. If that copy is corrupt, the leader's data
//! and the followers' data diverge when they apply the entry. Any later entries that the leader has already proposed then have
//! no effect on the followers, because those entries are valid only for the leader's data.
//!
//! To catch this early, each entry lists the records that it replaces, with their checksums. A voter compares the checksums with
//! its own records before it acknowledges the entry. The check needs no round trip, only a lookup that the voter needs anyway to
//! apply the entry.
//!
//! The list omits a record if an earlier entry changes that record and the leader has not yet applied that entry. The leader's
//! copy of such a record comes from the log, and a follower may not have the same version yet. Because of this omission, no
//! listed record changes between the leader's last applied entry and the new entry. A follower can therefore check the list as
//! soon as it has applied the log up to any position in that range.

use std::sync::Arc;

use bytes::Bytes;
use dancu_proto::store::{Entry, ReplacedRecord, entry};
use prost::Message;

use super::StateStore;
use super::generation::Generation;
use super::tables::{Table, id_key};
use crate::storage::error::StorageError;
use crate::storage::log::LogEntry;

/// `Changes` without the rows, which are slow to decode.
#[derive(Message)]
struct OnlyReplaced {
    #[prost(message, repeated, tag = "6")]
    replaced: Vec<ReplacedRecord>,
}

/// The list for these stored records.
pub(super) fn list(records: &[(u64, Arc<[u8]>)]) -> Vec<ReplacedRecord> {
    records.iter().map(|(uid, record)| ReplacedRecord { uid: *uid, crc32: crc32fast::hash(record) }).collect()
}

/// The checksum of a record's stored bytes. Encoding the record again could yield different bytes if another release wrote it.
pub(super) fn checksum(generation: &Generation, uid: u64) -> Result<Option<u32>, StorageError> {
    Ok(generation.value(Table::Person, &id_key(uid))?.map(|value| crc32fast::hash(&value)))
}

/// The records that a log entry replaces. Empty if it cannot be decoded, which `apply` reports.
pub fn replaced_by(entry: &LogEntry) -> Vec<ReplacedRecord> {
    match Entry::decode(entry.bytes.clone()).ok().and_then(|entry| entry.payload) {
        Some(entry::Payload::Changes(changes)) => listed_in(changes),
        _ => Vec::new(),
    }
}

/// Like [`replaced_by`], for an encoded `store::Changes`.
pub(super) fn listed_in(changes: Bytes) -> Vec<ReplacedRecord> {
    OnlyReplaced::decode(changes).unwrap_or_default().replaced
}

impl StateStore {
    /// True if the current state has all these records.
    ///
    /// # Errors
    /// Disk failures.
    pub fn has_records(&self, records: &[ReplacedRecord]) -> Result<bool, StorageError> {
        let generation = self.live().generation;
        for record in records {
            if checksum(&generation, record.uid)? != Some(record.crc32) {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
