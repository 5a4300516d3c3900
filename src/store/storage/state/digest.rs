//! A digest of the state machine's whole database, for comparison with other nodes.

use dancu_domain::policy::Policies;
use dancu_sha256::Sha256;
use rocksdb::{IteratorMode, ReadOptions};

use super::StateStore;
use super::position::Position;
use super::tables::Table;
use crate::storage::error::StorageError;

/// A digest of the replicated tables at one revision, equal on all nodes at that revision if no entry is in flight. (Later
/// entries expire request rows without changing the revision, so compare digests at equal `index`.)
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Digest {
    /// The last entry included.
    pub index: Option<u64>,
    /// The revision of the digest.
    pub revision: u64,
    /// Number of people: the rows of the person table.
    pub persons: u64,
    /// SHA-256 over the unencrypted rows of every replicated table, ordered by table and key. Each key and value is preceded by
    /// its length (u32, big-endian), and each table by its number.
    pub sha256: [u8; 32],
    /// The chain hash after the last entry. It covers the policy table too.
    pub chain_hash: [u8; 32],
}

impl StateStore {
    /// Reads the whole state at one point in time, concurrently with writes and without filling the block cache.
    ///
    /// # Errors
    /// Disk failures, including blocks with a wrong checksum.
    pub fn digest(&self) -> Result<Digest, StorageError> {
        let generation = self.live().generation;
        let failed = || StorageError::rocks("read", generation.path());
        let snapshot = generation.db().snapshot();
        let meta = |key: &[u8]| snapshot.get_cf(generation.table(Table::Meta), key).map_err(failed());
        let position = Position::new(Position::read(meta)?, Policies::default())?;

        let (mut hash, mut persons) = (Sha256::new(), 0);
        for table in Table::REPLICATED {
            hash.update([table as u8]);
            let mut options = ReadOptions::default();
            options.fill_cache(false);
            options.set_readahead_size(2 << 20);
            options.set_total_order_seek(true);
            for row in snapshot.iterator_cf_opt(generation.table(table), options, IteratorMode::Start) {
                let (key, value) = row.map_err(failed())?;
                let value = generation.decrypted(table, &key, &value)?;
                for part in [&key[..], &value] {
                    hash.update(
                        u32::try_from(part.len()).expect("a row is smaller than 4 GiB").to_be_bytes(),
                    );
                    hash.update(part);
                }
                persons += u64::from(table == Table::Person);
            }
        }
        let sha256 = hash.finalize();
        let (index, revision, chain_hash) =
            (position.index(), position.counters.revision, position.chain_hash);
        Ok(Digest { index, revision, persons, sha256, chain_hash })
    }
}
