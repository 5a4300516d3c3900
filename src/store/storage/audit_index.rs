//! The index of the audit logs. It finds the accesses to one person's record, or those that a search may want, ordered by time. Each
//! node writes its own audit log, and the index covers the logs of all nodes.
//!
//! The index is derived from the audit logs, so it needs no write-ahead log. Rows are buffered in memory and then ingested into
//! RocksDB as one SST file. These files are numbered consecutively. Each file also records which records of each log have been
//! indexed. If a crash loses buffered rows, their records are indexed again.
//!
//! A row identifies an audit record by the record's timestamp, its node, and its position in that node's log. Each row belongs to
//! a *bucket*. An SST file has one key-value pair per bucket, which holds that bucket's rows. There are two kinds (see `rows`):
//!
//! - A *person row* links one audit record to one person. Its bucket is the person's uid (internal id) modulo the number of
//!   buckets.
//! - A *span* covers consecutive records of one log, and has a filter of their agencies, officers, methods and request ids. Its bucket
//!   is a period of ten seconds, and the newest bucket sorts first. The filters are here and not in the sealed segments, so that they
//!   also cover the tails, and a search opens no file that it does not need.
//!
//! ```text
//! key (numbers are big-endian u64)   value
//! "f"                                the number of files written
//! "g", file number                   the latest timestamp in that file, and for each of its logs the node id and the end
//! "n", node id                       the ranges of that log that are indexed
//! "p", bucket, file number           person rows
//! "t", bucket, file number           spans
//! ```
//!
//! The index is written constantly and read rarely, so rows are sorted only by bucket. A search for a person therefore reads
//! that person's whole bucket, which is under 1 MB in an index of a billion accesses.

mod rows;
mod search;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::ops::{Range, RangeInclusive};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use dancu_encryption::Files;
use parking_lot::Mutex;
use rocksdb::compaction_filter::Decision;
use rocksdb::{
    DB, DBCompressionType, Direction, IngestExternalFileOptions, IteratorMode, Options, SstFileWriter,
};

pub use self::rows::Rows;
#[doc(hidden)]
pub use self::rows::Tag;
use self::rows::{BUCKETS, OpenSpan, numbers, put_numbers};
#[doc(hidden)]
pub use self::search::{Candidates, Wanted};
use super::encryption::Rewrite;
use super::error::StorageError;
use super::ranges::Ranges;
use super::{files, stale_tables};

/// The position of an audit record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RecordPosition {
    /// The time of the access, in milliseconds since 1970, by its node's clock.
    pub time_ms: u64,
    pub node_id: u64,
    /// The position in its log.
    pub position: u64,
}

/// The open index. Dropping it closes RocksDB.
pub struct AuditIndex {
    db: DB,
    /// Options for new files, which are uncompressed. Compaction soon merges and compresses them.
    new_files: Options,
    path: PathBuf,
    files: Files,
    buffer: Mutex<Buffer>,
    /// The oldest file that is still in use.
    oldest: Arc<AtomicU64>,
    is_damaged: AtomicBool,
}

/// Rows that have not been written to a file yet.
#[derive(Default)]
struct Buffer {
    /// The indexed records of each log that has been used so far, including those in files.
    indexed: BTreeMap<u64, Ranges>,
    persons: Vec<(u64, RecordPosition)>,
    /// The last span of each log.
    open: BTreeMap<u64, OpenSpan>,
    /// The other spans, encoded, by period.
    closed: BTreeMap<u64, Vec<u8>>,
    records: usize,
    /// The position after the last buffered record of each log.
    ends: BTreeMap<u64, u64>,
    latest_ms: u64,
}

impl Buffer {
    fn add(&mut self, rows: &Rows) {
        self.persons.extend_from_slice(&rows.persons);
        for (place, tags) in rows.records() {
            let span = self.open.entry(place.node_id).or_insert_with(|| OpenSpan::before(place));
            if !span.takes(place) {
                span.encode(self.closed.entry(span.period).or_default());
                *span = OpenSpan::before(place);
            }
            span.push(place.time_ms, tags);
            let end = self.ends.entry(place.node_id).or_default();
            *end = place.position.saturating_add(1).max(*end);
            (self.records, self.latest_ms) = (self.records + 1, self.latest_ms.max(place.time_ms));
        }
    }

    /// The encoded spans of each period up to `newest`.
    fn spans_until(&mut self, newest: u64) -> BTreeMap<u64, Vec<u8>> {
        let mut all: BTreeMap<_, _> =
            self.closed.range(..=newest).map(|(period, spans)| (*period, spans.clone())).collect();
        for span in self.open.values_mut().filter(|span| span.period <= newest) {
            span.encode(all.entry(span.period).or_default());
        }
        all
    }
}

/// The number of buffered records and person rows (10 MB) at which a file is written.
const ROWS_PER_FILE: usize = 1 << 18;

/// The name of a new file until it is ingested.
const NEW_FILE: &str = "gathered.sst";

const FILES: u8 = b'f';
const CONTENT: u8 = b'g';
const NODE: u8 = b'n';
const PERSON: u8 = b'p';
const TIME: u8 = b't';

impl AuditIndex {
    /// Like [`AuditIndex::open_with`], without encryption.
    ///
    /// # Errors
    /// Disk failures.
    pub fn open(path: &Path) -> Result<Self, StorageError> {
        Self::open_with(path, &Files::default())
    }

    /// Opens or creates the index in a directory.
    ///
    /// # Errors
    /// Disk failures.
    pub fn open_with(path: &Path, files: &Files) -> Result<Self, StorageError> {
        files::create_dir(path)?;
        // A crash may have left this file, in plaintext or under an older key.
        files::remove(&path.join(NEW_FILE))?;
        let mut options = Options::default();
        options.set_env(&files.rocksdb_env());
        options.create_if_missing(true);
        // Each compaction of new files rewrites a large part of the index, whereas a search can easily read a few more files.
        options.set_level_zero_file_num_compaction_trigger(16);
        options.set_level_zero_slowdown_writes_trigger(48);
        options.set_level_zero_stop_writes_trigger(64);
        options.set_max_open_files(256);
        options.set_compression_type(DBCompressionType::Lz4);
        options.set_keep_log_file_num(2);
        options.set_max_log_file_size(4 << 20);
        options.set_stats_dump_period_sec(0);
        let oldest = Arc::new(AtomicU64::new(0));
        let kept_from = oldest.clone();
        // RocksDB rewrites each file after 30 days at the latest.
        options.set_compaction_filter("forgotten", move |_, key, _| {
            let is_kept = file_of(key).is_none_or(|file| file >= kept_from.load(Ordering::Relaxed));
            if is_kept { Decision::Keep } else { Decision::Remove }
        });
        let db = DB::open(&options, path).map_err(StorageError::rocks("open", path))?;
        let mut new_files = options;
        new_files.set_compression_type(DBCompressionType::None);
        let (buffer, is_damaged) = Default::default();
        Ok(Self { db, new_files, path: path.to_owned(), files: files.clone(), buffer, oldest, is_damaged })
    }

    /// For `map_err`. Remembers any failure except a full disk.
    fn failed(&self, action: &'static str) -> impl FnOnce(rocksdb::Error) -> StorageError {
        move |error| {
            let error = StorageError::rocks(action, &self.path)(error);
            self.is_damaged.fetch_or(!matches!(error, StorageError::Full { .. }), Ordering::Relaxed);
            error
        }
    }

    /// True if the index has failed, and must be rebuilt.
    pub(crate) fn is_damaged(&self) -> bool {
        self.is_damaged.load(Ordering::Relaxed)
    }

    /// The memory of the buffered rows; `None` while they are in use.
    pub(crate) fn buffer_bytes(&self) -> Option<u64> {
        let buffer = self.buffer.try_lock()?;
        let spans: usize = buffer.closed.values().map(Vec::capacity).sum();
        Some((buffer.persons.capacity() * size_of::<(u64, RecordPosition)>() + spans) as u64)
    }

    /// Rewrites one table file that is not under the active data key. Blocks.
    ///
    /// # Errors
    /// Disk failures.
    pub fn rewrite_stale(&self) -> Result<Rewrite, StorageError> {
        let rewritten = stale_tables::compact_next(&self.db, &self.files);
        self.is_damaged.fetch_or(matches!(rewritten, Err(StorageError::Corrupt { .. })), Ordering::Relaxed);
        rewritten
    }

    /// The position after the last indexed record of a node's log.
    ///
    /// # Errors
    /// Disk failures.
    pub fn next(&self, node_id: u64) -> Result<u64, StorageError> {
        Ok(self.indexed(node_id)?.end())
    }

    /// The indexed records of a node's log.
    ///
    /// # Errors
    /// Disk failures.
    #[doc(hidden)]
    pub fn indexed(&self, node_id: u64) -> Result<Ranges, StorageError> {
        self.ranges_in(&mut self.buffer.lock(), node_id).cloned()
    }

    fn ranges_in<'a>(&self, buffer: &'a mut Buffer, node_id: u64) -> Result<&'a mut Ranges, StorageError> {
        Ok(match buffer.indexed.entry(node_id) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(unknown) => {
                let stored = self.numbers_at(&key(NODE, &[node_id]))?;
                unknown.insert(stored.as_chunks().0.iter().map(|[first, end]| *first..*end).collect())
            }
        })
    }

    fn numbers_at(&self, key: &[u8]) -> Result<Vec<u64>, StorageError> {
        Ok(numbers(&self.db.get(key).map_err(self.failed("read"))?.unwrap_or_default()).collect())
    }

    /// Adds the rows for some records of one node. `next` is the position at which indexing of that node's log continues.
    ///
    /// # Errors
    /// Disk failures.
    pub fn add(&self, node_id: u64, rows: &Rows, next: u64) -> Result<(), StorageError> {
        self.add_range(node_id, rows, self.next(node_id)?..next)
    }

    /// Adds the rows for these records of one node.
    pub(crate) fn add_range(
        &self,
        node_id: u64,
        rows: &Rows,
        records: Range<u64>,
    ) -> Result<(), StorageError> {
        let mut buffer = self.buffer.lock();
        // A full buffer that cannot be written must not grow.
        self.write_if_full(&mut buffer)?;
        self.ranges_in(&mut buffer, node_id)?.insert(records);
        buffer.add(rows);
        self.write_if_full(&mut buffer)
    }

    fn write_if_full(&self, buffer: &mut Buffer) -> Result<(), StorageError> {
        if buffer.persons.len().max(buffer.records) < ROWS_PER_FILE { Ok(()) } else { self.write(buffer) }
    }

    /// Writes the buffered rows, unless they are so few that indexing their records again costs nothing.
    pub(crate) fn flush(&self) -> Result<(), StorageError> {
        let mut buffer = self.buffer.lock();
        if buffer.records < ROWS_PER_FILE / 64 { Ok(()) } else { self.write(&mut buffer) }
    }

    /// Writes the buffered rows to a file and ingests it. The same file holds the indexed ranges of each log, so rows that a crash
    /// loses are indexed again.
    fn write(&self, buffer: &mut Buffer) -> Result<(), StorageError> {
        let number = self.numbers_at(&key(FILES, &[]))?.first().unwrap_or(&0) + 1;
        buffer.persons.sort_unstable_by_key(|(uid, place)| (uid % BUCKETS, place.node_id, place.position));
        let path = self.path.join(NEW_FILE);
        // After a failed ingestion this name may be a hard link to a file in the index. Writing to it would destroy that file.
        files::remove(&path)?;
        let mut file = SstFileWriter::create(&self.new_files);
        let written = file.open(&path).and_then(|()| {
            file.put(key(FILES, &[]), encoded([number]))?;
            let ends = buffer.ends.iter().flat_map(|(node_id, end)| [*node_id, *end]);
            file.put(key(CONTENT, &[number]), encoded([buffer.latest_ms].into_iter().chain(ends)))?;
            for (node_id, ranges) in &buffer.indexed {
                file.put(key(NODE, &[*node_id]), encoded(ranges.iter().flat_map(|it| [it.start, it.end])))?;
            }
            let mut value = Vec::new();
            for bucket in buffer.persons.chunk_by(|(one, _), (next, _)| one % BUCKETS == next % BUCKETS) {
                value.clear();
                rows::put_persons(&mut value, bucket);
                file.put(key(PERSON, &[bucket[0].0 % BUCKETS, number]), &value)?;
            }
            for (period, spans) in buffer.spans_until(u64::MAX).iter().rev() {
                file.put(key(TIME, &[!period, number]), spans)?;
            }
            file.finish()
        });
        let mut taking = IngestExternalFileOptions::default();
        taking.set_move_files(true);
        let taken = written.and_then(|()| self.db.ingest_external_file_opts(&taking, vec![&path]));
        taken.map_err(self.failed("write to"))?;
        *buffer = Buffer { indexed: std::mem::take(&mut buffer.indexed), ..Buffer::default() };
        Ok(())
    }

    /// The values of some buckets of a kind, each with its bucket, in the order of their keys.
    fn parts(
        &self,
        kind: u8,
        buckets: RangeInclusive<u64>,
    ) -> impl Iterator<Item = Result<(u64, Box<[u8]>), StorageError>> {
        let rows = self.db.iterator(IteratorMode::From(&key(kind, &[*buckets.start()]), Direction::Forward));
        let oldest = self.oldest.load(Ordering::Relaxed);
        let parts = rows.map_while(move |row| match row {
            Ok((key, value)) => {
                let bucket = u64::from_be_bytes(*key.strip_prefix(&[kind])?.first_chunk()?);
                buckets
                    .contains(&bucket)
                    .then(|| Ok((file_of(&key) >= Some(oldest)).then_some((bucket, value))))
            }
            Err(error) => Some(Err(self.failed("read")(error))),
        });
        parts.filter_map(Result::transpose)
    }

    /// Drops the files that contain only records older than `before_ms`. Searches skip them from now on, and compaction removes
    /// their rows from disk within 30 days.
    ///
    /// # Errors
    /// Disk failures.
    pub fn forget(&self, before_ms: u64) -> Result<(), StorageError> {
        self.drop_files(|latest_ms, _| latest_ms < before_ms)
    }

    /// Like [`AuditIndex::forget`], for the files that contain only records before the position that `expired` returns for their log.
    ///
    /// # Errors
    /// Disk failures.
    #[doc(hidden)]
    pub fn expire(&self, expired: impl Fn(u64) -> u64) -> Result<(), StorageError> {
        self.drop_files(|_, ends| ends.iter().all(|[node_id, end]| *end <= expired(*node_id)))
    }

    /// Drops the oldest files while they are obsolete, judging by their latest time and the end of each log in them.
    fn drop_files(&self, is_obsolete: impl Fn(u64, &[[u64; 2]]) -> bool) -> Result<(), StorageError> {
        for part in self.parts(CONTENT, self.oldest.load(Ordering::Relaxed)..=u64::MAX) {
            let (file, value) = part?;
            let content: Vec<u64> = numbers(&value).collect();
            if !content
                .split_first()
                .is_some_and(|(latest_ms, ends)| is_obsolete(*latest_ms, ends.as_chunks().0))
            {
                break;
            }
            self.oldest.fetch_max(file + 1, Ordering::Relaxed);
        }
        Ok(())
    }
}

/// The number of the file that wrote this key, if the key belongs to one file.
fn file_of(key: &[u8]) -> Option<u64> {
    match *key.first()? {
        CONTENT | PERSON | TIME => key.last_chunk().map(|file| u64::from_be_bytes(*file)),
        _ => None,
    }
}

fn key(kind: u8, numbers: &[u64]) -> Vec<u8> {
    [kind].into_iter().chain(numbers.iter().flat_map(|number| number.to_be_bytes())).collect()
}

fn encoded(numbers: impl IntoIterator<Item = u64>) -> Vec<u8> {
    let mut bytes = Vec::new();
    put_numbers(&mut bytes, numbers);
    bytes
}
