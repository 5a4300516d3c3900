//! The audit records of applied writes, as rows of the replicated state.
//!
//! The log entry of a write also writes its audit record (see `domain::command::writes::trail`) into the `meta` table, under the next
//! position. The records are therefore in every snapshot and backup, and survive whatever the writes survive. A row holds exactly
//! the bytes that the Merkle tree of the write log hashes. Central nodes copy the rows into that log (see `audit::writes`).
//!
//! Rows are deleted only by a command, after the retention period of the audit trail. The command also stores the Merkle frontier
//! of the deleted records, so that a new central node can continue the tree without them.

use bytes::Bytes;
use dancu_domain::command::View;
use dancu_proto::registry::{AccessRecord, Checkpoint};
use dancu_proto::store::{Changes, WriteLogStart};
use rocksdb::ReadOptions;

use super::changes;
use crate::storage::codec;
use crate::storage::error::StorageError;
use crate::storage::state::database::generation::Generation;
use crate::storage::state::database::rows::Rows;
use crate::storage::state::database::staged::Tables;
use crate::storage::state::handle::StateStore;
use crate::storage::state::tables::position::Position;
use crate::storage::state::tables::{Table, WRITE_LOG_START_KEY, WRITE_RECORDS, id_of, write_record_key};

/// Consecutive records of the write log.
#[derive(Debug, Default)]
pub struct WriteRecords {
    /// The position and the bytes of each record.
    pub records: Vec<(u64, Bytes)>,
    /// The oldest record that had not been deleted after the records were read.
    pub start: WriteLogStart,
}

/// Appends a record to the write log.
pub(crate) fn add(rows: &mut Rows, position: &mut Position, record: AccessRecord) {
    let record = AccessRecord { position: position.recorded_writes, ..record };
    append(rows, position, |bytes| codec::encode_onto(bytes, &record));
}

fn append(rows: &mut Rows, position: &mut Position, encode: impl FnOnce(&mut Vec<u8>)) {
    rows.put_with(Table::Meta, &write_record_key(position.recorded_writes), encode);
    position.recorded_writes += 1;
}

/// Deletes the records before `start`. Does nothing if they are deleted already, so a late command of a former leader is harmless.
/// Reads only the tables, like history compaction.
pub(crate) fn forget(
    generation: &Generation,
    rows: &mut Rows,
    position: &Position,
    start: &WriteLogStart,
) -> Result<(), StorageError> {
    let first = start_in(generation)?.first;
    if first < start.first && start.first <= position.recorded_writes {
        (first..start.first).for_each(|deleted| rows.delete(Table::Meta, &write_record_key(deleted)));
        rows.put(WRITE_LOG_START_KEY, start);
    }
    Ok(())
}

fn start_in(generation: &Generation) -> Result<WriteLogStart, StorageError> {
    Ok(generation.row(WRITE_LOG_START_KEY)?.unwrap_or_default())
}

impl StateStore {
    /// The number of records in the write log, including deleted ones.
    pub fn recorded_writes(&self) -> u64 {
        self.live().position.recorded_writes
    }

    /// The oldest record of the write log that has not been deleted.
    ///
    /// # Errors
    /// Disk failures.
    pub fn write_log_start(&self) -> Result<WriteLogStart, StorageError> {
        start_in(&self.live().generation)
    }

    /// Reads records of the write log from a position on, until they have `max_bytes`. Skips deleted records. Blocks.
    ///
    /// # Errors
    /// Disk failures.
    pub fn write_records(&self, from: u64, max_bytes: usize) -> Result<WriteRecords, StorageError> {
        let generation = self.live().generation;
        let mut options = ReadOptions::default();
        options.fill_cache(false);
        options.set_iterate_upper_bound(write_record_key(u64::MAX));
        let (mut records, mut bytes) = (Vec::new(), 0);
        for row in generation.rows_from(Table::Meta, &write_record_key(from), options) {
            let (key, value) = row?;
            bytes += value.len();
            records.push((id_of(Table::Meta, &key[WRITE_RECORDS.len()..])?, Bytes::from(value)));
            if bytes >= max_bytes {
                break;
            }
        }
        Ok(WriteRecords { records, start: start_in(&generation)? })
    }

    /// The last checkpoint of the write log that a node has signed.
    ///
    /// # Errors
    /// Disk failures.
    pub fn write_log_checkpoint(&self, signer: u64) -> Result<Option<Checkpoint>, StorageError> {
        Ok(Tables::new(&self.live().generation).audit_log(signer)?.and_then(|row| row.of_writes))
    }

    /// Builds an entry that appends encoded records to the write log. The first one must contain the position
    /// [`StateStore::recorded_writes`]. Only for a state outside a cluster.
    pub fn put_write_records(&self, records: &[Bytes]) -> Changes {
        let (before, earliest_expiry) = self.position_to_decide_on();
        let (mut rows, mut after) = (Rows::default(), before.clone());
        for record in records {
            append(&mut rows, &mut after, |bytes| bytes.extend_from_slice(record));
        }
        changes::encode(&before, &after, &rows.into(), earliest_expiry, None)
    }
}
