//! Compares the projection with the tables while a node serves, a few records at a time. A missed update or a flipped bit would
//! otherwise give wrong verdicts until the next start.

use std::sync::atomic::Ordering;

use dancu_domain::fields::Fields;
use dancu_proto::store::PersonRow;
use rocksdb::ReadOptions;

use super::{Projection, summary};
use crate::storage::error::StorageError;
use crate::storage::state::database::generation::Generation;
use crate::storage::state::tables::{Table, id_key, id_of, partial};

impl Generation {
    /// Rechecks the next `records` records. Disables the projection and returns false if it differs from one of them. No entry is
    /// applied while the result of `block_writes` exists.
    pub fn recheck_projection<G>(
        &self,
        records: usize,
        block_writes: impl Fn() -> G,
    ) -> Result<bool, StorageError> {
        let projection = &self.projection;
        if projection.people() == 0 {
            return Ok(true);
        }
        let from = projection.next_recheck.swap(0, Ordering::Relaxed);
        for (checked, record) in compared(self, from).enumerate() {
            let (uid, agrees) = record?;
            if checked == records {
                projection.next_recheck.store(uid, Ordering::Relaxed);
                break;
            }
            if !agrees {
                // The record may just have been written.
                let _no_writes = block_writes();
                if compared(self, uid).next().transpose()?.is_some_and(|(_, agrees)| !agrees) {
                    projection.is_disabled.store(true, Ordering::Relaxed);
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }
}

/// The uids from `from` on, and whether the projection agrees with their records.
fn compared(generation: &Generation, from: u64) -> impl Iterator<Item = Result<(u64, bool), StorageError>> {
    let mut options = ReadOptions::default();
    options.fill_cache(false);
    generation.rows_from(Table::Person, &id_key(from), options).map(|row| {
        let (key, value) = row?;
        let uid = id_of(Table::Person, &key)?;
        Ok((uid, generation.projection.agrees_with(uid, &value)?))
    })
}

impl Projection {
    fn agrees_with(&self, uid: u64, row: &[u8]) -> Result<bool, StorageError> {
        let PersonRow { person, .. } = partial::decode(row, Fields::IDENTITY)?;
        let number = person.filter(|person| person.merged_into == 0).map(|person| person.personal_id);
        let holder = number.and_then(|number| self.personal_id(&number));
        let expected = summary::of(row);
        Ok(holder.is_none_or(|holder| holder.is_some_and(|holder| holder.person_uid == uid))
            && self.summaries.read(uid, |kept| Some(kept) == expected.as_deref()).unwrap_or(true))
    }
}
