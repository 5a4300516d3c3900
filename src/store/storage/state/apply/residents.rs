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
use dancu_domain::units::{self};
use dancu_proto::registry::{Address, Person, PersonField, ResidenceKind, Standing};
use dancu_proto::store::{HolderRow, ResidentIndexRow};
use dancu_runtime::reads;
use rocksdb::ReadOptions;

use crate::storage::error::StorageError;
use crate::storage::state::database::rows::Rows;
use crate::storage::state::database::staged::Tables;
use crate::storage::state::tables::{RESIDENT_INDEX_KEY, Table, id_key, partial, record, residents_prefix};

/// The records that one log entry adds to the index. Other writes wait for a few milliseconds.
const STEP: usize = 1024;

/// The keys of a person's rows, sorted.
pub(crate) fn keys_of(person: &Person) -> Vec<Vec<u8>> {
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
pub(crate) fn update(rows: &mut Rows, before: Option<&Person>, after: &Person) {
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
pub(crate) fn mark_complete(rows: &mut Rows) {
    rows.put(RESIDENT_INDEX_KEY, &ResidentIndexRow { next_uid: 0, complete: true });
}

/// Adds the next records to the index. Returns true if it is complete.
pub(crate) fn build(tables: &mut Tables<'_>) -> Result<bool, StorageError> {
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
