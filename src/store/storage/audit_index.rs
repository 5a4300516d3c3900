//! The index of the audit logs. It finds the accesses to one person's record, or all accesses, ordered by time. Each node writes
//! its own audit log, and the index covers the logs of all nodes.
//!
//! The index is derived from the audit logs, so it needs no write-ahead log. Rows are buffered in memory and then ingested into
//! RocksDB as one SST file. These files are numbered consecutively. Each file also records how far each node's log has been
//! indexed. If a crash loses buffered rows, indexing resumes from those positions.
//!
//! A row identifies an audit record by the record's timestamp, its node, and its position in that node's log. Each row belongs to
//! a *bucket*. An SST file has one key-value pair per bucket, which holds that bucket's rows. There are two kinds of rows:
//!
//! - A *person row* links one audit record to one person. Its bucket is the person's uid (internal id) modulo the number of
//!   buckets.
//! - A *time row* covers consecutive records that one node created in the same millisecond. There is one bucket for each second
//!   of time, and the newest bucket sorts first.
//!
//! ```text
//! key (numbers are big-endian u64)   value
//! "f"                                the number of files written
//! "g", file number                   the latest timestamp in that file
//! "n", node id                       the position of the next record to index in that node's log
//! "p", bucket, file number           person rows, each (uid, timestamp, node id, position)
//! "t", bucket, file number           time rows, each (record count, timestamp, node id, position of the last record)
//! ```
//!
//! The index is written constantly and read rarely, so rows are sorted only by bucket. A search for a person therefore reads
//! that person's whole bucket, which is 2 MB in an index of a billion accesses.

#[cfg(test)]
mod tests;

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use dancu_encryption::Files;
use rocksdb::compaction_filter::Decision;
use rocksdb::{
    DB, DBCompressionType, Direction, IngestExternalFileOptions, IteratorMode, Options, SstFileWriter,
};

use super::encryption::Rewrite;
use super::error::StorageError;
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
}

/// Rows that have not been written to a file yet.
#[derive(Default)]
struct Buffer {
    /// The position of the first unindexed record in each node's log, for the nodes queried so far.
    next: BTreeMap<u64, u64>,
    rows: Rows,
}

/// Index rows for some records.
#[derive(Default)]
pub struct Rows {
    /// One row for each person of a record.
    persons: Vec<Row>,
    /// One row for each run of records that a node created in the same millisecond. At 10,000 records a second, a row covers ten.
    all: Vec<Row>,
}

/// A person's uid, or the number of records in the row, and the [`Order`] of the (last) record.
type Row = [u64; 4];

/// A sort key that puts the newest record first: the timestamp and the position are inverted.
type Order = [u64; 3];

impl Rows {
    /// Adds a record that concerns these people.
    pub fn add(&mut self, place: RecordPosition, uids: impl Iterator<Item = u64>) {
        let [time, node, position] = order(place);
        self.persons.extend(uids.map(|uid| [uid, time, node, position]));
        match self.all.last_mut() {
            Some([records, of, by, last])
                if (*of, *by, Some(*last)) == (time, node, position.checked_add(1)) =>
            {
                *records += 1;
                *last = position;
            }
            _ => self.all.push([1, time, node, position]),
        }
    }

    /// True when there is no record.
    pub fn is_empty(&self) -> bool {
        self.all.is_empty()
    }
}

/// The number of buffered rows (8 MB) at which a file is written.
const ROWS_PER_FILE: usize = 1 << 18;

/// Number of buckets for people. With fewer, each search reads more; with more, writing takes longer.
const BUCKETS: u64 = 1 << 14;
/// The time span of one time bucket, in milliseconds.
const SECOND: u64 = 1_000;

/// The name of a new file until it is ingested.
const NEW_FILE: &str = "gathered.sst";

const FILES: u8 = b'f';
const NEWEST: u8 = b'g';
const NODE: u8 = b'n';
const PERSON: u8 = b'p';
const TIME: u8 = b't';

/// The bucket of a row. Time buckets sort in display order, newest first.
fn bucket(kind: u8, [uid, time, ..]: &Row) -> u64 {
    if kind == PERSON { uid % BUCKETS } else { !(!time / SECOND) }
}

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
        Ok(Self {
            db,
            new_files,
            path: path.to_owned(),
            files: files.clone(),
            buffer: Mutex::default(),
            oldest,
        })
    }

    /// Rewrites one table file that is not under the active data key. Blocks.
    ///
    /// # Errors
    /// Disk failures.
    pub fn rewrite_stale(&self) -> Result<Rewrite, StorageError> {
        stale_tables::compact_next(&self.db, &self.files)
    }

    /// The first record of a node's log that is not indexed.
    ///
    /// # Errors
    /// Disk failures.
    pub fn next(&self, node_id: u64) -> Result<u64, StorageError> {
        let mut buffer = self.buffer.lock();
        if let Some(next) = buffer.next.get(&node_id) {
            return Ok(*next);
        }
        let next = self.number(&key(NODE, &[node_id]))?;
        buffer.next.insert(node_id, next);
        Ok(next)
    }

    /// The number stored at a key; 0 when there is none.
    fn number(&self, key: &[u8]) -> Result<u64, StorageError> {
        let value = self.db.get(key).map_err(StorageError::rocks("read", &self.path))?;
        Ok(value.and_then(|value| numbers(&value)).map_or(0, |[number]| number))
    }

    /// Adds the rows for some records of one node. `next` is the position at which indexing of that node's log continues.
    ///
    /// # Errors
    /// See [`AuditIndex::next`].
    pub fn add(&self, node_id: u64, rows: &Rows, next: u64) -> Result<(), StorageError> {
        let mut buffer = self.buffer.lock();
        buffer.rows.persons.extend_from_slice(&rows.persons);
        buffer.rows.all.extend_from_slice(&rows.all);
        buffer.next.insert(node_id, next);
        let buffered = buffer.rows.persons.len() + buffer.rows.all.len();
        if buffered < ROWS_PER_FILE { Ok(()) } else { self.write(&mut buffer) }
    }

    /// Writes the buffered rows to a file and ingests it. The same file holds the indexed position of each log, so rows that a
    /// crash loses are indexed again.
    fn write(&self, buffer: &mut Buffer) -> Result<(), StorageError> {
        let number = self.number(&key(FILES, &[]))? + 1;
        let Buffer { next, rows: Rows { persons, all } } = buffer;
        persons.sort_unstable_by_key(|row| bucket(PERSON, row));
        // The rows arrive in order, node by node, which makes this sort fast.
        all.sort_by_key(|row| bucket(TIME, row));
        let path = self.path.join(NEW_FILE);
        // After a failed ingestion this name may be a hard link to a file in the index. Writing to it would destroy that file.
        files::remove(&path)?;
        let mut file = SstFileWriter::create(&self.new_files);
        let written = file.open(&path).and_then(|()| {
            file.put(key(FILES, &[]), number.to_be_bytes())?;
            let newest = all.iter().map(|[_, time, ..]| !time).max().unwrap_or_default();
            file.put(key(NEWEST, &[number]), newest.to_be_bytes())?;
            for (node_id, next) in next.iter() {
                file.put(key(NODE, &[*node_id]), next.to_be_bytes())?;
            }
            let mut value = Vec::new();
            for (kind, rows) in [(PERSON, &*persons), (TIME, all)] {
                for together in rows.chunk_by(|one, next| bucket(kind, one) == bucket(kind, next)) {
                    value.clear();
                    put_numbers(&mut value, together.as_flattened());
                    file.put(key(kind, &[bucket(kind, &together[0]), number]), &value)?;
                }
            }
            file.finish()
        });
        let mut taking = IngestExternalFileOptions::default();
        taking.set_move_files(true);
        let taken = written.and_then(|()| self.db.ingest_external_file_opts(&taking, vec![&path]));
        taken.map_err(StorageError::rocks("write to", &self.path))?;
        persons.clear();
        all.clear();
        Ok(())
    }

    /// Drops the files that contain only records older than `before_ms`. Searches skip them from now on, and compaction removes
    /// their rows from disk within 30 days.
    ///
    /// # Errors
    /// See [`AuditIndex::next`].
    pub fn forget(&self, before_ms: u64) -> Result<(), StorageError> {
        let mut oldest = self.oldest.load(Ordering::Relaxed);
        for part in self.db.iterator(IteratorMode::From(&key(NEWEST, &[oldest]), Direction::Forward)) {
            let (key, value) = part.map_err(StorageError::rocks("read", &self.path))?;
            let Some([file]) = key.strip_prefix(&[NEWEST]).and_then(numbers) else { break };
            let is_old = numbers(&value).is_some_and(|[newest]| newest < before_ms);
            if !is_old {
                break;
            }
            oldest = file + 1;
        }
        self.oldest.store(oldest, Ordering::Relaxed);
        Ok(())
    }

    /// Up to `limit` records about any of these people after the position `after`, each once, newest first.
    ///
    /// # Errors
    /// See [`AuditIndex::next`].
    pub fn of_persons(
        &self,
        uids: &[u64],
        after: Option<RecordPosition>,
        limit: usize,
    ) -> Result<Vec<RecordPosition>, StorageError> {
        let mut all = Vec::new();
        for uid in uids {
            all.extend(self.find(Some(*uid), after, limit)?);
        }
        all.sort_by_key(|place| order(*place));
        all.dedup();
        all.truncate(limit);
        Ok(all)
    }

    /// Up to `limit` records after the position `after`, newest first.
    ///
    /// # Errors
    /// See [`AuditIndex::next`].
    pub fn all(
        &self,
        after: Option<RecordPosition>,
        limit: usize,
    ) -> Result<Vec<RecordPosition>, StorageError> {
        self.find(None, after, limit)
    }

    /// The records about one person, or all records.
    fn find(
        &self,
        uid: Option<u64>,
        after: Option<RecordPosition>,
        limit: usize,
    ) -> Result<Vec<RecordPosition>, StorageError> {
        let [time, node, position] = after.map_or([0; 3], order);
        let of = |[about, time, node, last]: Row| {
            let records = uid.map_or(about, |uid| u64::from(uid == about));
            (0..records).map(move |before| [time, node, last + before])
        };
        let is_asked_for = |place: &Order| after.is_none() || *place > [time, node, position];
        let kind = if uid.is_some() { PERSON } else { TIME };
        // Read the buffer before the files: rows that are flushed in between are then found twice, and deduplicated below.
        let mut found: Vec<Order> = {
            let Rows { persons, all } = &self.buffer.lock().rows;
            let rows = if kind == PERSON { persons } else { all };
            rows.iter().copied().flat_map(of).filter(is_asked_for).collect()
        };
        let mut on = bucket(kind, &[uid.unwrap_or_default(), time, node, position]);
        for part in self.db.iterator(IteratorMode::From(&key(kind, &[on]), Direction::Forward)) {
            let (key, value) = part.map_err(StorageError::rocks("read", &self.path))?;
            let Some([next, file]) = key.strip_prefix(&[kind]).and_then(numbers) else { break };
            if next != on {
                found.sort();
                found.dedup();
                // All rows in later buckets sort after all rows in this bucket.
                let last = found.get(limit.saturating_sub(1));
                let is_enough = last.is_some_and(|[time, ..]| bucket(TIME, &[0, *time, 0, 0]) <= on);
                if kind == PERSON || is_enough {
                    break;
                }
                on = next;
            }
            if file >= self.oldest.load(Ordering::Relaxed) {
                let stored = value.as_chunks().0.iter().filter_map(|row: &[u8; 32]| numbers(row));
                found.extend(stored.flat_map(of).filter(is_asked_for));
            }
        }
        found.sort();
        found.dedup();
        found.truncate(limit);
        Ok(found.into_iter().map(place).collect())
    }
}

/// The number of the file that wrote this key, if the key holds rows.
fn file_of(key: &[u8]) -> Option<u64> {
    match *key.first()? {
        PERSON | TIME => key.last_chunk().map(|file| u64::from_be_bytes(*file)),
        _ => None,
    }
}

fn key(kind: u8, numbers: &[u64]) -> Vec<u8> {
    let mut key = vec![kind];
    put_numbers(&mut key, numbers);
    key
}

fn put_numbers(bytes: &mut Vec<u8>, numbers: &[u64]) {
    numbers.iter().for_each(|number| bytes.extend_from_slice(&number.to_be_bytes()));
}

/// Decodes exactly `N` big-endian numbers; `None` if `bytes` has another length.
fn numbers<const N: usize>(bytes: &[u8]) -> Option<[u64; N]> {
    let (numbers, []) = bytes.as_chunks() else { return None };
    let numbers: &[_; N] = numbers.try_into().ok()?;
    Some(numbers.map(u64::from_be_bytes))
}

fn order(RecordPosition { time_ms, node_id, position }: RecordPosition) -> Order {
    [!time_ms, node_id, !position]
}

fn place([time, node_id, position]: Order) -> RecordPosition {
    RecordPosition { time_ms: !time, node_id, position: !position }
}
