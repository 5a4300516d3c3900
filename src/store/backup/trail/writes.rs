//! Keeps the audit records of the writes that a point-in-time recovery undoes.
//!
//! The write log is part of the registry's state, so an earlier state has only its beginning. The later writes did happen, and the
//! old cluster has signed their records. A restore therefore appends those records from the newest state. Otherwise a restore
//! would hide who made a bad change, and the new cluster would sign other records at the same positions.

use bytes::Bytes;
use dancu_proto::WRITE_LOG;
use dancu_proto::store::entry::Payload;
use dancu_proto::store::{Entry, LogId};
use prost::Message;

use crate::audit::record;
use crate::storage::error::StorageError;
use crate::storage::state::StateStore;

/// The number of bytes of records that are read at once.
const READ_BYTES: usize = 1 << 20;

/// The number of records that are appended at once.
const APPEND_RECORDS: usize = 4096;

/// The end of the write log of a later state.
pub struct LaterWrites {
    /// The position of the first record.
    first: u64,
    records: Vec<Bytes>,
}

fn record_at(state: &StateStore, position: u64) -> Result<Option<Bytes>, StorageError> {
    let found = state.write_records(position, 0)?.records.into_iter().next();
    Ok(found.filter(|(at, _)| *at == position).map(|(_, bytes)| bytes))
}

impl LaterWrites {
    /// Collects the records from the time `since_ms` on, and the one before them.
    ///
    /// # Errors
    /// Failures of the local disk.
    pub fn of(state: &StateStore, since_ms: u64) -> Result<Self, StorageError> {
        let (start, size) = (state.write_log_start()?.first, state.recorded_writes());
        let (mut low, mut high) = (start, size);
        while low < high {
            let middle = low + (high - low) / 2;
            let outline =
                record_at(state, middle)?.and_then(|it| record::outline(&it, WRITE_LOG, middle).ok());
            if outline.is_some_and(|outline| outline.time_ms < since_ms) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        let mut later = Self { first: low.saturating_sub(1).max(start), records: Vec::new() };
        loop {
            let read = state.write_records(later.end(), READ_BYTES)?.records;
            if read.is_empty() {
                return Ok(later);
            }
            later.records.extend(read.into_iter().map(|(_, bytes)| bytes));
        }
    }

    fn end(&self) -> u64 {
        self.first + self.records.len() as u64
    }

    fn starting_at(&self, position: u64) -> Option<&[Bytes]> {
        self.records.get(usize::try_from(position.checked_sub(self.first)?).ok()?..)
    }

    /// Appends the records that `state` lacks, and returns their number. Returns `None` and changes nothing if the two write logs
    /// have diverged, or if the records that connect them were deleted.
    ///
    /// # Errors
    /// Failures of the local disk.
    pub fn carry_into(&self, state: &StateStore) -> Result<Option<u64>, StorageError> {
        let common = state.recorded_writes().min(self.end());
        let Some(new) = self.starting_at(common) else { return Ok(None) };
        if let Some(last) = common.checked_sub(1) {
            let (own, theirs) = (record_at(state, last)?, self.starting_at(last).and_then(<[Bytes]>::first));
            if own.as_ref().zip(theirs).is_some_and(|(own, theirs)| own != theirs) {
                return Ok(None);
            }
        }
        for records in new.chunks(APPEND_RECORDS) {
            let last = state.last_applied().unwrap_or_default();
            let log_id = Some(LogId { index: last.index + 1, ..last });
            let payload = Some(Payload::Changes(state.put_write_records(records).encode_to_vec().into()));
            state.apply(&[Entry { log_id, payload }])?;
        }
        Ok(Some(new.len() as u64))
    }
}
