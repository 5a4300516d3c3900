//! The settings of the state machine's storage, its RocksDB tuning, and the observer that receives its events.
//!
//! # The size of a record
//! Records have similar content, so zstd with one dictionary per file compresses them well. The table shows measurements on
//! 50,000 synthetic people (611 bytes of protobuf each) after RocksDB compacted them into its last level. The last two columns
//! are the CPU time of a random read that misses or hits the block cache. The tests in `tests::size` print current results.
//!
//! ```text
//! block size   compression               bytes per record   cache miss   cache hit
//! 4 KiB        lz4                       314.9              11.9 us      10.1 us
//! 4 KiB        zstd                      256.5              16.7 us      10.9 us
//! 8 KiB        zstd                      211.5              19.5 us      11.7 us
//! 16 KiB       zstd                      182.7              24.1 us      11.7 us
//! 4 KiB        zstd, 16 KiB dictionary   165.5              18.6 us      10.8 us
//! 4 KiB        zstd, 64 KiB dictionary   152.9              17.9 us      10.7 us
//! ```
//!
//! The `person` and `history` tables use 4 KiB blocks and a 16 KiB dictionary. A 64 KiB dictionary needs four times the memory.
//! Larger blocks save less space than a dictionary does, and make each read slower. The measurements used zstd's default
//! compression level, whereas dancu uses the fastest level (`ZSTD_LEVEL`).
//!
//! The rows of other tables are too short and too random for a dictionary. For example, the `alias` table took 59.9 bytes per
//! person without a dictionary and 61.1 with one.
//!
//! # One disk read for a record
//! The indexes and filters of the `person` table stay in memory, outside the block cache, and take about 3 bytes per person. The
//! filters show which of the upper levels, if any, has a record. The last level has no filters, because a uid that is looked up
//! nearly always exists. Only the block with the record is therefore read from the disk, however many levels there are.
//!
//! Indexes must keep their default restart interval, because `storage::verify` parses them, also in earlier releases.

use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use rocksdb::{
    BlockBasedIndexType, BlockBasedOptions, BlockBasedTablePinningTier, Cache, DBCompressionType, Options,
    SliceTransform,
};

use crate::storage::sealing::Keyring;
use crate::storage::state::tables::{Table, shared_part};

/// Settings of the state store. All sizes are in bytes.
#[derive(Clone, Debug)]
pub struct StateOptions {
    /// Memory for table blocks, including most indexes and filters. Default 256 MiB.
    pub block_cache_bytes: usize,
    /// Maximum memory for what verifications need to know about every person. Default 256 MiB.
    pub projection_bytes: usize,
    /// The size at which a table's memtable is flushed, together with those of all other tables. Default 32 MiB. Personal numbers
    /// arrive in random order, so with a smaller memtable they are merged with those on disk more often, which costs more than
    /// searching a larger memtable. 64 MiB is no faster.
    pub memtable_bytes: usize,
    /// Maximum number of files that RocksDB keeps open. Default 512.
    pub max_open_files: i32,
    /// Number of RocksDB's threads for flushes and compactions. Default 2.
    pub background_jobs: i32,
    /// Maximum size of a snapshot accepted from another node, all files together. Default 4 TiB.
    pub max_snapshot_bytes: u64,
    /// The keys to encrypt files. Default: none.
    pub keyring: Arc<Keyring>,
}

impl Default for StateOptions {
    fn default() -> Self {
        Self {
            block_cache_bytes: 256 << 20,
            projection_bytes: 256 << 20,
            memtable_bytes: 32 << 20,
            max_open_files: 512,
            background_jobs: 2,
            max_snapshot_bytes: 4 << 40,
            keyring: Arc::default(),
        }
    }
}

/// Observes the store; `()` ignores everything.
pub trait StateObserver: Send + Sync {
    /// One call of `apply` handled `entries` log entries in this time.
    fn applied(&self, entries: usize, took: Duration);

    /// Compaction deleted this many versions from the history.
    fn compacted(&self, versions: u32);

    /// This node decided a log entry differently from its leader, although both use the same rules.
    fn decided_otherwise(&self, index: u64);

    /// Reports the progress of a snapshot as (bytes checksummed and durable, total bytes), or `None` once it has ended.
    fn snapshot_progress(&self, _progress: Option<(u64, u64)>) {}
}

impl StateObserver for () {
    fn applied(&self, _entries: usize, _took: Duration) {}
    fn compacted(&self, _versions: u32) {}

    fn decided_otherwise(&self, index: u64) {
        tracing::error!(
            entry = index,
            "this node evaluates a log entry differently from the leader that wrote it"
        );
        debug_assert!(false, "entry {index}: this node decides it otherwise than its leader");
    }
}

/// The fastest zstd level, because each record is compressed several times as it moves down the LSM tree. A record takes 178.7
/// bytes, against 171.8 at zstd's default level (`tests::size`). The time saved was not measured separately.
const ZSTD_LEVEL: i32 = 1;

/// All tables are also flushed when their memtables together reach the size of this many full ones.
const MEMTABLE_BUDGET: usize = 4;

/// Bits per key of the Bloom filters. One in a hundred absent keys passes.
const FILTER_BITS: f64 = 10.0;

/// Size of the dictionary of a file of records, in bytes.
const DICTIONARY_BYTES: i32 = 16 << 10;

/// Size of a dictionary's training data in bytes: as much as zstd's authors advise.
const TRAINING_BYTES: i32 = 100 * DICTIONARY_BYTES;

/// The RocksDB options that all tables have in common, and their block cache.
pub(crate) struct Rocks {
    common: Options,
    pub cache: Cache,
}

impl Deref for Rocks {
    type Target = Options;

    fn deref(&self) -> &Options {
        &self.common
    }
}

/// The options of one table: the common ones, plus dictionaries and Bloom filters where they help.
pub(crate) fn of_table(table: Table, Rocks { common, cache }: &Rocks) -> Options {
    let mut rocks = common.clone();
    if table == Table::Person {
        let mut blocks = blocks(cache);
        blocks.set_bloom_filter(FILTER_BITS, false);
        rocks.set_block_based_table_factory(&blocks);
        rocks.set_optimize_filters_for_hits(true);
    }
    if matches!(table, Table::Person | Table::History) {
        // Window and strategy as in RocksDB's defaults.
        rocks.set_bottommost_compression_options(-14, ZSTD_LEVEL, 0, DICTIONARY_BYTES, true);
        rocks.set_bottommost_zstd_max_train_bytes(TRAINING_BYTES, true);
    }
    if table == Table::Alias {
        // Each new number is looked up and nearly always has no row.
        rocks.set_prefix_extractor(SliceTransform::create("dancu.shared_part", shared_part, None));
        rocks.set_memtable_prefix_bloom_ratio(0.1);
        // No lookup names a holder's whole key, and the prefix of a personal id is its whole key.
        let mut blocks = partitioned_blocks(cache);
        blocks.set_whole_key_filtering(false);
        rocks.set_block_based_table_factory(&blocks);
    }
    if table == Table::Policy {
        // A move looks up the person's open requests, and a mismatch the earlier failed attempts. Most people have neither.
        rocks.set_memtable_whole_key_filtering(true);
        rocks.set_memtable_prefix_bloom_ratio(0.01);
    }
    if table == Table::Request {
        // Each write looks up its request id, which is nearly always new.
        rocks.set_memtable_whole_key_filtering(true);
        rocks.set_memtable_prefix_bloom_ratio(0.1);
    }
    rocks
}

/// The options for the files of records that a bulk load writes. They go to the last level, so they need no filters.
pub(crate) fn of_loaded_people(rocks: &Rocks) -> Options {
    let mut options = of_table(Table::Person, rocks);
    options.set_block_based_table_factory(&blocks(&rocks.cache));
    options
}

/// Table files without filters, whose indexes stay in memory while they are open.
fn blocks(cache: &Cache) -> BlockBasedOptions {
    let mut blocks = BlockBasedOptions::default();
    blocks.set_block_cache(cache);
    blocks.set_format_version(6);
    blocks
}

/// Table files whose indexes and filters compete for the block cache, where they have priority over data.
fn partitioned_blocks(cache: &Cache) -> BlockBasedOptions {
    let mut blocks = blocks(cache);
    blocks.set_bloom_filter(FILTER_BITS, false);
    blocks.set_cache_index_and_filter_blocks(true);
    blocks.set_pin_l0_filter_and_index_blocks_in_cache(true);
    // Split indexes and filters into partitions of a few KiB. The filter of an alias table file takes several megabytes, more
    // than a cache shard holds. Unpartitioned, it would be read from the file and checksummed on each lookup, which slowed an
    // import of a million people to 150 a second.
    blocks.set_index_type(BlockBasedIndexType::TwoLevelIndexSearch);
    blocks.set_partition_filters(true);
    blocks.set_pin_top_level_index_and_filter(true);
    // Pin the compression dictionaries (16 KiB per file). A scan does not fill the cache, so it would otherwise read the
    // dictionary again for each block.
    blocks.set_unpartitioned_pinning_tier(BlockBasedTablePinningTier::All);
    blocks
}

/// The RocksDB options for every generation of the state. The generations share one block cache.
///
/// These alternatives sped up neither imports nor updates: universal compaction for the alias table, lz4 on its last level, the
/// hyper clock cache, and hash indexes within blocks.
pub(crate) fn rocks(options: &StateOptions) -> Rocks {
    let cache = Cache::new_lru_cache(options.block_cache_bytes);
    // A compaction buffers a whole file to sample it for the dictionary. RocksDB charges that to the cache, but lets it overflow.
    let sampled = (options.block_cache_bytes / 4).max(2 * TRAINING_BYTES as usize);
    // The bindings have no setter for it. This must come first, because the result would not keep an environment or cache alive.
    let mut rocks = Options::default()
        .get_options_from_string(format!("bottommost_compression_opts={{max_dict_buffer_bytes={sampled}}}"))
        .expect("the option exists in the pinned RocksDB");
    rocks.set_env(&options.keyring.files().rocksdb_env());
    rocks.set_block_based_table_factory(&partitioned_blocks(&cache));
    // All tables are flushed together, so that after a crash they are the state after some entry.
    rocks.set_atomic_flush(true);
    rocks.set_write_buffer_size(options.memtable_bytes);
    rocks.set_db_write_buffer_size(MEMTABLE_BUDGET * options.memtable_bytes);
    // One in use, and two being flushed.
    rocks.set_max_write_buffer_number(3);
    rocks.set_compression_type(DBCompressionType::Lz4);
    rocks.set_bottommost_compression_type(DBCompressionType::Zstd);
    rocks.set_level_compaction_dynamic_level_bytes(true);
    rocks.set_bytes_per_sync(1 << 20);
    rocks.set_max_open_files(options.max_open_files);
    // Unlike other background work, compaction never yields to requests, because writes stall once it falls behind.
    rocks.set_max_background_jobs(options.background_jobs);
    // RocksDB's info log is useful only to RocksDB's developers, and without a limit it fills the disk.
    rocks.set_keep_log_file_num(2);
    rocks.set_max_log_file_size(4 << 20);
    rocks.set_stats_dump_period_sec(0);
    // Compactions run on real threads, so the files of a snapshot would depend on their timing.
    rocks.set_disable_auto_compactions(dancu_runtime::hooks::is_simulated());
    Rocks { common: rocks, cache }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_for_a_dictionary_fit_into_the_block_cache() {
        let (folder, small) = (
            tempfile::tempdir().unwrap(),
            StateOptions { block_cache_bytes: 16 << 20, ..StateOptions::default() },
        );
        let mut options = of_table(Table::History, &rocks(&small));
        options.create_if_missing(true);
        drop(rocksdb::DB::open(&options, &folder).unwrap());
        let log = std::fs::read_to_string(folder.path().join("LOG")).unwrap();
        for in_effect in ["max_dict_buffer_bytes: 4194304", "max_dict_bytes: 16384", "enabled: true"] {
            assert!(log.contains(&format!("bottommost_compression_opts.{in_effect}")), "{in_effect}");
        }
    }
}
