//! The log's RocksDB database: the row layout, batched writes and verified reads.
//!
//! ```text
//! column family   key                    value
//! log             entry index, u64 BE    store::Entry with a checksum
//! meta            "vote"                 store::Vote, the term and the candidate that this node last voted for
//! meta            "committed"            store::LogId of the last entry known to be committed
//! meta            "purged"               store::LogId of the last purged entry
//! ```
//!
//! Values are protobuf messages with a format byte (`codec::encode`). Entries also have an end-to-end checksum (`codec::seal`),
//! which the writing thread computes and the reader verifies. RocksDB checksums its blocks and its write-ahead log, but the
//! end-to-end checksum also covers the time that an entry spends in memory.
//!
//! With a master key, RocksDB encrypts the database's files. Older releases encrypted (*sealed*) each entry instead. Such entries
//! are still read, until the `stale` module has rewritten them.

use std::borrow::Cow;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use dancu_defects::{self as defect, Defect};
use dancu_proto::store::{LogId, Vote};
use parking_lot::Mutex;
use prost::Message;
use rocksdb::{
    ColumnFamily, ColumnFamilyDescriptor, DB, DBCompressionType, DBRecoveryMode, LogLevel, Options,
    ReadOptions, WriteBatch, WriteOptions,
};

use super::LogEntry;
use super::live_wal::LiveWal;
use super::read::ReadBuffer;
use crate::storage::codec::{self, SEALED};
use crate::storage::encryption::Rewrite;
use crate::storage::error::StorageError;
use crate::storage::sealing::{AssociatedData, Keyring};
use crate::storage::stale_tables;

/// The database's directory in the data directory.
pub(super) const FOLDER: &str = "raft";
const LOG: &str = "log";
const META: &str = "meta";
const VOTE: &[u8] = b"vote";
const COMMITTED: &[u8] = b"committed";
const PURGED: &[u8] = b"purged";

const MIB: usize = 1 << 20;
/// An entry is written to disk twice (write-ahead log and table file), whatever the size of a memtable. Up to three memtables
/// are in memory. An import of a million people was as fast with 16 MiB each as with 64.
const MEMTABLE_BYTES: usize = 16 * MIB;
/// The meta rows are tiny and rewritten with every batch. Without a limit, their memtable alone would keep every write-ahead
/// log file alive.
const MAX_WAL_BYTES: u64 = 256 * MIB as u64;
/// One scan for sealed entries stops after this many bytes. It bounds the delay that rewriting them causes for appends.
const SCAN_BYTES: usize = MIB;

/// The result of scanning a part of the log for sealed entries.
pub(super) struct Scanned {
    /// The entries that are stored sealed, decrypted.
    pub(super) sealed: Vec<LogEntry>,
    /// The index of the first entry that was not scanned; `None` at the end of the log.
    pub(super) next: Option<u64>,
}

/// The state found on disk.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Recovered {
    /// RocksDB's sequence number.
    pub(super) writes: u64,
    pub(super) vote: Option<Vote>,
    /// The last stored commit position.
    pub(super) committed: Option<LogId>,
    /// The last entry purged.
    pub(super) purged: Option<LogId>,
    /// Index of the first entry, or of the next one if the log is empty.
    pub(super) first: u64,
    /// The last entry, or the last purged one if the log is empty.
    pub(super) last: Option<LogId>,
}

/// The open database.
pub(super) struct Table {
    db: DB,
    path: PathBuf,
    keyring: Arc<Keyring>,
    wal: Mutex<LiveWal>,
    /// Makes every write fail, like a broken disk.
    #[cfg(test)]
    pub(super) broken: std::sync::atomic::AtomicBool,
}

impl Table {
    /// Opens the database, and creates it if necessary.
    pub(super) fn open(data: &Path, keyring: Arc<Keyring>) -> Result<Self, StorageError> {
        let path = data.join(FOLDER);
        let db = DB::open_cf_descriptors(&db_options(&keyring), &path, families())
            .map_err(StorageError::rocks("open", &path))?;
        Ok(Self::of(db, path, keyring))
    }

    /// Opens an existing database for reading, without changing any file.
    pub(super) fn open_to_read(data: &Path, keyring: Arc<Keyring>) -> Result<Self, StorageError> {
        let path = data.join(FOLDER);
        let db = DB::open_cf_descriptors_read_only(&db_options(&keyring), &path, families(), false)
            .map_err(StorageError::rocks("read", &path))?;
        Ok(Self::of(db, path, keyring))
    }

    fn of(db: DB, path: PathBuf, keyring: Arc<Keyring>) -> Self {
        Self {
            db,
            path,
            keyring,
            wal: Mutex::default(),
            #[cfg(test)]
            broken: std::sync::atomic::AtomicBool::new(false),
        }
    }

    /// Reads the state of the log. The first entry must follow the last purged one. Reads check that no entry in between is
    /// missing.
    pub(super) fn recover(&self) -> Result<Recovered, StorageError> {
        let purged: Option<LogId> = self.meta(PURGED)?;
        let begin = purged.map_or(0, |id| id.index + 1);
        let mut rows = self.db.raw_iterator_cf(self.log());
        rows.seek(begin.to_be_bytes());
        let first = rows.key().map(|key| self.index(key)).transpose()?;
        rows.status().map_err(StorageError::rocks("read", &self.path))?;
        if purged.is_some() && first.is_some_and(|first| first != begin) {
            return Err(StorageError::corrupt(
                self.entry_name(begin),
                format!("the log is purged up to {} but starts at {}", begin - 1, first.unwrap_or_default()),
            ));
        }
        let mut last = purged;
        if first.is_some() {
            rows.seek_to_last();
            if let Some((key, value)) = rows.item() {
                last = Some(self.open_row(key, value)?.id);
            }
            rows.status().map_err(StorageError::rocks("read", &self.path))?;
        }
        Ok(Recovered {
            writes: self.writes(),
            vote: self.meta(VOTE)?,
            committed: self.meta(COMMITTED)?,
            purged,
            first: first.unwrap_or(begin),
            last,
        })
    }

    /// The id of the entry at `index`, if there is one.
    pub(super) fn id_at(&self, index: u64) -> Result<Option<LogId>, StorageError> {
        let key = index.to_be_bytes();
        let row = self.db.get_pinned_cf(self.log(), key).map_err(StorageError::rocks("read", &self.path))?;
        row.map(|value| self.open_row(&key, &value).map(|entry| entry.id)).transpose()
    }

    /// Its directory.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Its table files.
    pub(super) fn files(&self) -> Result<Vec<PathBuf>, StorageError> {
        crate::storage::files::tables_of(&self.db)
    }

    /// The memory of the memtables, in bytes.
    pub(super) fn memory(&self) -> u64 {
        let bytes = |name| {
            self.db
                .property_int_value_cf(self.db.cf_handle(name)?, rocksdb::properties::SIZE_ALL_MEM_TABLES)
                .ok()?
        };
        [LOG, META].into_iter().filter_map(bytes).sum()
    }

    /// An estimate of the bytes that a range of entries takes in table files.
    pub(super) fn size_of(&self, range: Range<u64>) -> u64 {
        let (from, to) = (range.start.to_be_bytes(), range.end.max(range.start).to_be_bytes());
        self.db.get_approximate_sizes_cf(self.log(), &[rocksdb::Range::new(&from, &to)]).iter().sum()
    }

    /// Reads entries into `into` until the end of the range or the limit. Fails if an entry of the range is missing.
    pub(super) fn read(&self, range: Range<u64>, into: &mut ReadBuffer) -> Result<(), StorageError> {
        let mut options = ReadOptions::default();
        options.set_iterate_upper_bound(range.end.to_be_bytes().to_vec());
        // Only lagging nodes read from here, each entry once. Caching would evict blocks that other reads need.
        options.fill_cache(false);
        let mut rows = self.db.raw_iterator_cf_opt(self.log(), options);
        rows.seek(range.start.to_be_bytes());
        for expected in range {
            let Some((key, value)) = rows.item() else {
                rows.status().map_err(StorageError::rocks("read", &self.path))?;
                return Err(StorageError::corrupt(self.entry_name(expected), "it is missing"));
            };
            if key != expected.to_be_bytes() {
                return Err(StorageError::corrupt(self.entry_name(expected), "it is missing"));
            }
            if !into.push(self.open_row(key, value)?) {
                return Ok(());
            }
            rows.next();
        }
        Ok(())
    }

    /// Scans about [`SCAN_BYTES`] of entries, starting at index `from`.
    pub(super) fn scan_for_sealed(&self, from: u64) -> Result<Scanned, StorageError> {
        let mut options = ReadOptions::default();
        options.fill_cache(false);
        let mut rows = self.db.raw_iterator_cf_opt(self.log(), options);
        rows.seek(from.to_be_bytes());
        let (mut sealed, mut bytes) = (Vec::new(), 0);
        while let Some((key, value)) = rows.item().filter(|_| bytes < SCAN_BYTES) {
            if value.first() == Some(&SEALED) {
                sealed.push(self.open_row(key, value)?);
            }
            bytes += value.len();
            rows.next();
        }
        rows.status().map_err(StorageError::rocks("read", &self.path))?;
        Ok(Scanned { sealed, next: rows.key().map(|key| self.index(key)).transpose()? })
    }

    /// Rewrites one table file that is not under the active data key.
    pub(super) fn compact_stale(&self) -> Result<Rewrite, StorageError> {
        stale_tables::compact_next(&self.db, self.keyring.files())
    }

    /// An empty batch with a capacity of about `bytes`.
    pub(super) fn batch(&self, bytes: usize) -> Batch<'_> {
        let rows = WriteBatch::with_capacity_bytes(bytes);
        Batch { log: self.log(), meta: self.meta_family(), rows, scratch: Vec::new() }
    }

    /// Writes the batch atomically; durable on return if `sync`.
    ///
    /// # Errors
    /// Any error is permanent: the content of the disk is unknown until the database is reopened.
    pub(super) fn write(&self, batch: Batch<'_>, sync: bool) -> Result<(), StorageError> {
        #[cfg(test)]
        if self.broken.load(std::sync::atomic::Ordering::SeqCst) {
            return Err(StorageError::io("sync", &self.path)(std::io::Error::other("injected fault")));
        }
        let mut options = WriteOptions::default();
        options.set_sync(sync);
        let mut wal = self.wal.lock();
        self.db.write_opt(batch.rows, &options).map_err(StorageError::rocks("write to", &self.path))?;
        wal.check(&self.db)
    }

    /// Flushes the entries, and the meta rows too if `with_meta`. RocksDB switches to a new write-ahead log file, and no longer
    /// needs the older ones once both are flushed.
    #[cfg(test)]
    pub(super) fn flush(&self, with_meta: bool) {
        self.db.flush_cf(self.log()).expect("the flush succeeds");
        if with_meta {
            self.db.flush_cf(self.meta_family()).expect("the flush succeeds");
        }
    }

    /// RocksDB's sequence number, which increases with every write.
    pub(super) fn writes(&self) -> u64 {
        self.db.latest_sequence_number()
    }

    fn log(&self) -> &ColumnFamily {
        self.db.cf_handle(LOG).expect("every database has it")
    }

    fn meta_family(&self) -> &ColumnFamily {
        self.db.cf_handle(META).expect("every database has it")
    }

    fn meta<M: Message + Default>(&self, key: &[u8]) -> Result<Option<M>, StorageError> {
        let row = self
            .db
            .get_pinned_cf(self.meta_family(), key)
            .map_err(StorageError::rocks("read", &self.path))?;
        let what = || format!("row {:?} in {}", String::from_utf8_lossy(key), self.path.display());
        row.map(|value| codec::decode(&what(), &value)).transpose()
    }

    fn index(&self, key: &[u8]) -> Result<u64, StorageError> {
        let bytes = key.try_into().map_err(|_| {
            StorageError::corrupt(format!("the log in {}", self.path.display()), "a key is not an index")
        })?;
        Ok(u64::from_be_bytes(bytes))
    }

    fn open_row(&self, key: &[u8], value: &[u8]) -> Result<LogEntry, StorageError> {
        let index = self.index(key)?;
        entry(&self.entry_name(index), index, value, &self.keyring)
    }

    fn entry_name(&self, index: u64) -> String {
        format!("entry {index} of the log in {}", self.path.display())
    }
}

/// Verifies a row, decrypts it if it is sealed, and checks that it holds the entry at `index`. `name` identifies the row in errors.
pub(super) fn entry(
    name: &str,
    index: u64,
    sealed: &[u8],
    keyring: &Keyring,
) -> Result<LogEntry, StorageError> {
    /// An entry without its payload, which is skipped.
    #[derive(Clone, PartialEq, Message)]
    struct Head {
        #[prost(message, optional, tag = "1")]
        log_id: Option<LogId>,
    }
    let payload = codec::unseal_either(name, sealed)?;
    if (sealed.first() == Some(&SEALED)) != (payload.first() == Some(&SEALED)) {
        return Err(StorageError::corrupt(name, "not an entry"));
    }
    let opened = keyring.open_value(name, &AssociatedData::entry(index), payload)?;
    let head =
        Head::decode(&opened[..]).map_err(|e| StorageError::corrupt(name, format!("not an entry ({e})")))?;
    match head.log_id {
        Some(id) if id.index == index => {
            let bytes = match opened {
                Cow::Owned(opened) => Bytes::from(opened),
                Cow::Borrowed(bytes) => Bytes::copy_from_slice(bytes),
            };
            Ok(LogEntry { id, bytes })
        }
        _ => Err(StorageError::corrupt(name, "the row has another entry")),
    }
}

/// Rows to be written atomically, in the order of the calls.
pub(super) struct Batch<'a> {
    log: &'a ColumnFamily,
    meta: &'a ColumnFamily,
    rows: WriteBatch,
    scratch: Vec<u8>,
}

impl Batch<'_> {
    /// Writes an entry.
    pub(super) fn put_entry(&mut self, entry: &LogEntry) {
        codec::seal_into(&mut self.scratch, &entry.bytes);
        self.rows.put_cf(self.log, entry.id.index.to_be_bytes(), &self.scratch);
    }

    /// Writes arbitrary bytes at an entry's key.
    #[cfg(test)]
    pub(super) fn put_row(&mut self, index: u64, value: &[u8]) {
        self.rows.put_cf(self.log, index.to_be_bytes(), value);
    }

    /// Deletes the entries of the range with one tombstone; RocksDB drops the rows at compaction.
    pub(super) fn delete_entries(&mut self, range: Range<u64>) {
        if !range.is_empty() {
            self.rows.delete_range_cf(self.log, range.start.to_be_bytes(), range.end.to_be_bytes());
        }
    }

    /// Writes the vote.
    pub(super) fn put_vote(&mut self, vote: &Vote) {
        self.rows.put_cf(self.meta, VOTE, codec::encode(vote));
    }

    /// Writes the purge position.
    pub(super) fn put_purged(&mut self, upto: &LogId) {
        self.rows.put_cf(self.meta, PURGED, codec::encode(upto));
    }

    /// Writes the commit position.
    pub(super) fn put_committed(&mut self, committed: Option<LogId>) {
        match committed {
            Some(id) => self.rows.put_cf(self.meta, COMMITTED, codec::encode(&id)),
            None => self.rows.delete_cf(self.meta, COMMITTED),
        }
    }
}

fn families() -> [ColumnFamilyDescriptor; 2] {
    [ColumnFamilyDescriptor::new(LOG, log_options()), ColumnFamilyDescriptor::new(META, meta_options())]
}

fn db_options(keyring: &Keyring) -> Options {
    let mut options = Options::default();
    options.set_env(&keyring.files().rocksdb_env());
    options.create_if_missing(true);
    options.create_missing_column_families(true);
    // Drops a batch truncated by the end of the file, and refuses any other damage: see `wal`.
    let ignore_damage = defect::has(Defect::IgnoredChecksum);
    let strict = DBRecoveryMode::TolerateCorruptedTailRecords;
    options.set_wal_recovery_mode(if ignore_damage { DBRecoveryMode::PointInTime } else { strict });
    options.set_track_and_verify_wals_in_manifest(!ignore_damage);
    options.set_paranoid_checks(true);
    options.set_max_total_wal_size(max_wal_bytes());
    options.set_max_background_jobs(2);
    // Opens all table files with the database, so that a missing one is detected at the start and not at a read.
    options.set_max_open_files(-1);
    options.set_log_level(LogLevel::Warn);
    options.set_max_log_file_size(MIB);
    options.set_keep_log_file_num(4);
    options.set_stats_dump_period_sec(0);
    options
}

fn max_wal_bytes() -> u64 {
    // A file of this size is allocated at once. A simulation would do that in memory, a hundred times a second, for a small
    // log.
    if dancu_runtime::hooks::is_simulated() {
        return MIB as u64;
    }
    MAX_WAL_BYTES
}

fn log_options() -> Options {
    let mut options = Options::default();
    options.set_write_buffer_size(MEMTABLE_BYTES);
    options.set_max_write_buffer_number(3);
    options.set_compression_type(DBCompressionType::None);
    options
}

fn meta_options() -> Options {
    let mut options = Options::default();
    options.set_write_buffer_size(MIB);
    options.set_compression_type(DBCompressionType::None);
    options
}
