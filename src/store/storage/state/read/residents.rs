//! Reads the index of residents, which `apply::residents` describes and maintains.

use dancu_domain::units::Unit;
use dancu_proto::registry::ResidenceKind;
use dancu_proto::store::ResidentIndexRow;
use rocksdb::ReadOptions;

use super::view::StateView;
use crate::storage::error::StorageError;
use crate::storage::state::tables::{RESIDENT_INDEX_KEY, Table, id_key, id_of, residents_prefix};

impl StateView {
    /// Whether every record is in the index of residents.
    ///
    /// # Errors
    /// Disk failures.
    #[doc(hidden)]
    pub fn has_resident_index(&self) -> Result<bool, StorageError> {
        let progress: Option<ResidentIndexRow> = self.generation.row(RESIDENT_INDEX_KEY)?;
        Ok(progress.map_or(self.revision() == 0, |progress| progress.complete))
    }

    /// The first `limit` uids after `after` of the people who may have a residence in a commune, in ascending order. The index is
    /// always the current one, so the caller must check each record.
    ///
    /// # Errors
    /// Disk failures.
    #[doc(hidden)]
    pub fn residents(
        &self,
        commune: &'static Unit,
        kind: ResidenceKind,
        after: u64,
        limit: usize,
    ) -> Result<Vec<u64>, StorageError> {
        let (Some(first), mut uids) = (after.checked_add(1), Vec::new()) else { return Ok(Vec::new()) };
        for unit in self.policies().map().units_in(commune) {
            let prefix = residents_prefix(kind, unit.edition, unit.code);
            let mut options = ReadOptions::default();
            options.set_iterate_range(rocksdb::PrefixRange(prefix.as_slice()));
            let from = [&prefix[..], &id_key(first)].concat();
            for row in self.generation.rows_from(Table::Alias, &from, options).take(limit) {
                uids.push(id_of(Table::Alias, &row?.0[prefix.len()..])?);
            }
        }
        uids.sort_unstable();
        uids.dedup();
        uids.truncate(limit);
        Ok(uids)
    }
}
