//! Digests of the state machine's whole database, for comparison with other nodes and with a restored backup.

use dancu_domain::policy::Policies;
use dancu_sha256::Sha256;
use rocksdb::{IteratorMode, ReadOptions, Snapshot};

use crate::storage::error::StorageError;
use crate::storage::state::database::generation::Generation;
use crate::storage::state::handle::StateStore;
use crate::storage::state::tables::position::Position;
use crate::storage::state::tables::{APPLIED_KEY, Table};

/// The tables of [`Digest::sha256`], in its order. Released digests depend on this list, so it never changes.
const RECORD_TABLES: [Table; 7] = [
    Table::Person,
    Table::History,
    Table::Superseded,
    Table::Alias,
    Table::Request,
    Table::RequestExpiry,
    Table::Node,
];

/// Digests of the state after one log entry. They are equal on all nodes at the same `index`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Digest {
    /// The last entry included.
    pub index: Option<u64>,
    /// The revision of the digest.
    pub revision: u64,
    /// Number of people: the rows of the person table.
    pub persons: u64,
    /// SHA-256 over the records, their history and indexes, the stored replies and the node names. The rows are
    /// unencrypted, and ordered by table and key. Each key and value is preceded by its length (u32, big-endian),
    /// and each table by its number.
    pub sha256: [u8; 32],
    /// The same hash, continued over all other tables and the counters. Unlike the chain hash, which covers what
    /// was written, it covers what is still stored.
    pub state_sha256: [u8; 32],
    /// The chain hash after the last entry.
    pub chain_hash: [u8; 32],
}

impl StateStore {
    /// Reads the whole state at one point in time, concurrently with writes and without filling the block cache.
    ///
    /// # Errors
    /// Disk failures, including blocks with a wrong checksum.
    pub fn digest(&self) -> Result<Digest, StorageError> {
        let generation = self.live().generation;
        let snapshot = generation.db().snapshot();
        let meta = |key: &[u8]| {
            snapshot.get_cf(generation.table(Table::Meta), key).map_err(|error| generation.read_failed(error))
        };
        let position = Position::new(Position::read(meta)?, Policies::default())?;

        let mut hash = Sha256::new();
        let mut persons = 0;
        for table in RECORD_TABLES {
            let rows = hash_table(&mut hash, &generation, &snapshot, table)?;
            if table == Table::Person {
                persons = rows;
            }
        }
        let sha256 = hash.clone().finalize();

        for table in Table::ALL.into_iter().filter(|table| !RECORD_TABLES.contains(table)) {
            hash_table(&mut hash, &generation, &snapshot, table)?;
        }
        hash.update(position.hash().counters.to_be_bytes());
        hash.update(position.recorded_writes.to_be_bytes());

        Ok(Digest {
            index: position.index(),
            revision: position.counters.revision,
            persons,
            sha256,
            state_sha256: hash.finalize(),
            chain_hash: position.chain_hash,
        })
    }
}

/// Adds the rows of a table to a hash, and returns their number.
fn hash_table(
    hash: &mut Sha256,
    generation: &Generation,
    snapshot: &Snapshot<'_>,
    table: Table,
) -> Result<u64, StorageError> {
    let mut options = ReadOptions::default();
    options.fill_cache(false);
    options.set_readahead_size(2 << 20);
    options.set_total_order_seek(true);

    hash.update([table as u8]);
    let mut rows = 0;
    for row in snapshot.iterator_cf_opt(generation.table(table), options, IteratorMode::Start) {
        let (key, value) = row.map_err(|error| generation.read_failed(error))?;
        // Releases store different fields in this row, so the digest takes the counters from the position.
        if table == Table::Meta && *key == *APPLIED_KEY {
            continue;
        }

        let value = generation.decrypted(table, &key, &value)?;
        for part in [&key[..], &value] {
            hash.update(u32::try_from(part.len()).expect("a row is smaller than 4 GiB").to_be_bytes());
            hash.update(part);
        }
        rows += 1;
    }
    Ok(rows)
}
