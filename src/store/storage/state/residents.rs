//! The index of residents, which lists the people of a commune without a scan of the registry.
//!
//! It has a row in the `alias` table for each permanent and temporary residence of a living person whose record is active. The key
//! is the kind of residence, the unit as it was recorded, and the uid, so a later correction of the table of units needs no new
//! index. A listing merges the rows of all units that overlap the commune. Unlike other aliases, these rows have no history.
//!
//! Every write maintains the index from cluster version 5 on. For the records that predate it, the leader proposes
//! `index_residents` until a row of the `meta` table says that the index is complete. A registry whose first person is added at that
//! version, or that is loaded in bulk, is complete from the start.

use dancu_domain::fields::Fields;
use dancu_domain::units::{self, Unit};
use dancu_proto::registry::{Address, Person, PersonField, ResidenceKind, Standing};
use dancu_proto::store::{HolderRow, ResidentIndexRow};
use dancu_runtime::reads;
use rocksdb::ReadOptions;

use super::partial;
use super::rows::Rows;
use super::staged::Tables;
use super::tables::{RESIDENT_INDEX_KEY, Table, id_key, id_of, residents_prefix};
use super::view::{StateView, record};
use crate::storage::error::StorageError;

/// The records that one log entry adds to the index. Other writes wait for a few milliseconds.
const STEP: usize = 1024;

/// The keys of a person's rows, sorted.
pub(super) fn keys_of(person: &Person) -> Vec<Vec<u8>> {
    if !matches!(person.standing(), Standing::Alive | Standing::Missing) || person.merged_into != 0 {
        return Vec::new();
    }
    let home = person.permanent_residence.iter().map(|home| (ResidenceKind::Permanent, home));
    let stays = person.temporary_residences.iter().filter_map(|stay| stay.address.as_ref());
    let key = |(kind, address): (ResidenceKind, &Address)| {
        let mut key = residents_prefix(kind, address.unit_edition(), &address.unit_code);
        key.extend(id_key(person.uid));
        key
    };
    let mut keys: Vec<_> = home.chain(stays.map(|stay| (ResidenceKind::Temporary, stay))).map(key).collect();
    keys.sort_unstable();
    keys.dedup();
    keys
}

/// Writes the rows that differ between two versions of a record. While the index is incomplete, the old rows may be missing; a
/// later step then adds all rows of the new version.
pub(super) fn update(rows: &mut Rows, before: Option<&Person>, after: &Person) {
    let is_same = |before: &Person| {
        !units::has_moved(before, after)
            && (before.standing(), before.merged_into) == (after.standing(), after.merged_into)
    };
    if before.is_some_and(is_same) {
        return;
    }
    let (old, new) = (before.map(keys_of).unwrap_or_default(), keys_of(after));
    old.iter().filter(|key| !new.contains(key)).for_each(|key| rows.delete(Table::Alias, key));
    new.iter().filter(|key| !old.contains(key)).for_each(|key| rows.put(key, &HolderRow::default()));
}

/// Records that every person is in the index.
pub(super) fn mark_complete(rows: &mut Rows) {
    rows.put(RESIDENT_INDEX_KEY, &ResidentIndexRow { next_uid: 0, complete: true });
}

/// Adds the next records to the index. Returns true if it is complete.
pub(super) fn build(tables: &mut Tables<'_>) -> Result<bool, StorageError> {
    let progress: ResidentIndexRow = tables.row(RESIDENT_INDEX_KEY)?.unwrap_or_default();
    if progress.complete {
        return Ok(true);
    }
    let needed =
        [PersonField::PermanentResidence, PersonField::TemporaryResidences, PersonField::PhysicalStatus];
    let (fields, from) = (Fields::from_iter(needed).union(Fields::IDENTITY), id_key(progress.next_uid));
    let people = reads::waiting(|| {
        let mut options = ReadOptions::default();
        options.fill_cache(false);
        let stored = tables.generation.rows_from(Table::Person, &from, options);
        let rows = tables.scan(Table::Person, (&[], &from), stored).take(STEP);
        rows.map(|row| partial::decode(&row?.1, fields)).collect::<Result<Vec<_>, _>>()
    })?;
    let mut progress = ResidentIndexRow { complete: people.len() < STEP, ..progress };
    for row in &people {
        update(&mut tables.rows, None, record(row)?);
        progress.next_uid = record(row)?.uid + 1;
    }
    tables.rows.put(RESIDENT_INDEX_KEY, &progress);
    Ok(progress.complete)
}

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
        for unit in units::units_in(commune) {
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
