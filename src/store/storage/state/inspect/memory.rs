//! Reports the memory of the state's caches and memtables.

use std::sync::atomic::Ordering;

use rocksdb::properties::SIZE_ALL_MEM_TABLES;

use crate::storage::state::database::projection::BYTES_PER_PERSON;
use crate::storage::state::handle::StateStore;
use crate::storage::state::tables::Table;

/// The memory in use, in bytes, and the extent of the projection.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct Memory {
    pub block_cache: u64,
    pub row_cache: u64,
    pub memtables: u64,
    pub projection: u64,
    /// The number of people who can be verified from memory.
    pub projected_people: u64,
    /// While the projection loads, the number of people that it will have.
    pub loading: Option<u64>,
    /// If the projection has no room for some people, the memory that it would need for all.
    pub projection_needs: Option<u64>,
}

impl StateStore {
    /// The memory in use.
    #[doc(hidden)]
    pub fn memory(&self) -> Memory {
        let live = self.live();
        let (generation, projection) = (&live.generation, &live.generation.projection);
        let memtables = |table| {
            generation.db().property_int_value_cf(generation.table(table), SIZE_ALL_MEM_TABLES).ok()?
        };
        let persons = live.position.counters.persons;
        let is_full = projection.is_full(Table::Person) && !projection.is_disabled();
        Memory {
            block_cache: self.0.rocks.cache.get_usage() as u64,
            row_cache: generation.row_cache.bytes(),
            memtables: Table::ALL.into_iter().filter_map(memtables).sum(),
            projection: projection.bytes(),
            projected_people: projection.people(),
            loading: projection.is_loading.load(Ordering::Relaxed).then_some(persons),
            projection_needs: is_full.then(|| (persons * BYTES_PER_PERSON).max(projection.bytes() / 10 * 11)),
        }
    }
}
