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

use dancu_proto::store::{Changes, Entry, ReplacedRecord, entry};
use prost::Message;
use prost::bytes::Bytes;

use crate::storage::error::StorageError;
use crate::storage::log::LogEntry;
use crate::storage::state::database::prepared::Record;
use crate::storage::state::database::staged::Tables;
use crate::storage::state::handle::StateStore;

/// The list for these records. It has the checksums of their stored bytes, because encoding a record again could yield different
/// bytes if another release wrote it.
pub(crate) fn list(records: &[(u64, Record)]) -> Vec<ReplacedRecord> {
    records.iter().map(|(uid, record)| ReplacedRecord { uid: *uid, crc32: crc32fast::hash(record) }).collect()
}

/// The encoded `store::Changes` of a log entry, if it has any.
fn changes_in(entry: &LogEntry) -> Option<Bytes> {
    match Entry::decode(entry.bytes.clone()).ok()?.payload? {
        entry::Payload::Changes(changes) => Some(changes),
        _ => None,
    }
}

/// The records that a log entry replaces. Empty if it cannot be decoded, which `apply` reports.
#[deprecated = "nodes check an entry's records without listing them"]
pub fn replaced_by(entry: &LogEntry) -> Vec<ReplacedRecord> {
    changes_in(entry).and_then(|changes| Changes::decode(changes).ok()).unwrap_or_default().replaced
}

impl StateStore {
    /// True if the current state has the records that a log entry replaces, which are then kept for applying it. Also true if the
    /// entry cannot be decoded, which `apply` reports. The state must include every entry that the leader had applied when it decided
    /// this one.
    ///
    /// # Errors
    /// Disk failures.
    #[doc(hidden)]
    pub fn has_replaced(&self, entry: &LogEntry) -> Result<bool, StorageError> {
        let generation = self.live().generation;
        match changes_in(entry).and_then(|changes| generation.prepared.get(&changes).ok()) {
            Some(prepared) => Ok(prepared.records(&Tables::new(&generation))?.is_some()),
            None => Ok(true),
        }
    }

    /// True if the current state has all these records.
    ///
    /// # Errors
    /// Disk failures.
    #[deprecated = "nodes check an entry's records without listing them"]
    pub fn has_records(&self, records: &[ReplacedRecord]) -> Result<bool, StorageError> {
        let generation = self.live().generation;
        let tables = Tables::new(&generation);
        records.iter().try_fold(true, |all, listed| {
            Ok(all
                && tables.record(listed.uid)?.is_some_and(|record| crc32fast::hash(&record) == listed.crc32))
        })
    }
}
