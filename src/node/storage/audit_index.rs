//! The index of the audit logs: each person's accesses by time, and all accesses by time. It is derived from the logs and has
//! no log of its own: rows are collected in memory and written to RocksDB as one sorted file, together with the indexed
//! position of each log. Rows lost in a crash are indexed again.
//!
//! ```text
//! "f"                          -> the files written                     numbers are u64, big endian
//! "g" file                     -> the latest instant in that file
//! "n" node                     -> position of the next record to index
//! "p" bucket of a uid, file     -> rows of people: uid, instant, node, position
//! "t" second, later ones first, file -> rows of records: number, their instant, node, position of the last one
//! ```
//!
//! The index is written constantly and read rarely. So rows are only sorted into buckets: the rows of a file on the same bucket
//! form one value, and a search for a person reads the whole bucket. With a billion accesses that is 2 MB per search.

#[cfg(test)]
mod tests;

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use rocksdb::compaction_filter::Decision;
use rocksdb::{
    DB, DBCompressionType, Direction, IngestExternalFileOptions, IteratorMode, Options, SstFileWriter,
};

use super::error::StorageError;
use super::files;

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
    /// Options for new files. They are soon merged with others and compressed only then.
    new_files: Options,
    path: PathBuf,
    fresh: Mutex<Fresh>,
    /// The oldest file that is still in use.
    oldest: Arc<AtomicU64>,
}

/// Rows not written to a file yet.
#[derive(Default)]
struct Fresh {
    /// The first record not indexed yet, by node, for the nodes asked for so far.
    next: BTreeMap<u64, u64>,
    rows: Rows,
}

/// Index rows for some records.
#[derive(Default)]
pub struct Rows {
    /// One row for each person of a record.
    persons: Vec<Row>,
    /// One row for all records that a node made consecutively in the same millisecond: ten at 10,000 a second.
    all: Vec<Row>,
}

/// A person's uid, or the number of records in the row, and the [`Order`] of the (last) record.
type Row = [u64; 4];

/// A position that sorts the newest record first: instant and position are inverted.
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

/// Number of rows collected for a file: 8 MB.
const GATHERED: usize = 1 << 18;

/// Number of buckets for people. With fewer, each search reads more; with more, writing takes longer.
const BUCKETS: u64 = 1 << 14;
/// Milliseconds covered by a bucket of records.
const SECOND: u64 = 1_000;

const FILES: u8 = b'f';
const NEWEST: u8 = b'g';
const NODE: u8 = b'n';
const PERSON: u8 = b'p';
const TIME: u8 = b't';

/// The bucket for a row. Buckets of records are in display order.
fn bucket(kind: u8, [uid, time, ..]: &Row) -> u64 {
    if kind == PERSON { uid % BUCKETS } else { !(!time / SECOND) }
}

impl AuditIndex {
    /// Opens or creates the index in a folder.
    ///
    /// # Errors
    /// Disk failures.
    pub fn open(path: &Path) -> Result<Self, StorageError> {
        files::create_dir(path)?;
        let mut options = Options::default();
        options.create_if_missing(true);
        // Each merge of new files rewrites a large part of the index, while a search can easily read a few more files.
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
        Ok(Self { db, new_files, path: path.to_owned(), fresh: Mutex::default(), oldest })
    }

    /// The first record of a node's log that is not indexed.
    ///
    /// # Errors
    /// Disk failures, also below.
    pub fn next(&self, node_id: u64) -> Result<u64, StorageError> {
        let mut fresh = self.fresh.lock();
        if let Some(next) = fresh.next.get(&node_id) {
            return Ok(*next);
        }
        let next = self.number(&key(NODE, &[node_id]))?;
        fresh.next.insert(node_id, next);
        Ok(next)
    }

    /// The number stored at a key; 0 when there is none.
    fn number(&self, key: &[u8]) -> Result<u64, StorageError> {
        let value = self.db.get(key).map_err(StorageError::rocks("read", &self.path))?;
        Ok(value.and_then(|value| numbers(&value)).map_or(0, |[number]| number))
    }

    /// Adds records of one node, and the position to continue from.
    ///
    /// # Errors
    /// See [`AuditIndex::next`].
    pub fn add(&self, node_id: u64, rows: &Rows, next: u64) -> Result<(), StorageError> {
        let mut fresh = self.fresh.lock();
        fresh.rows.persons.extend_from_slice(&rows.persons);
        fresh.rows.all.extend_from_slice(&rows.all);
        fresh.next.insert(node_id, next);
        let gathered = fresh.rows.persons.len() + fresh.rows.all.len();
        if gathered < GATHERED { Ok(()) } else { self.write(&mut fresh) }
    }

    /// Writes the collected rows to a file. The same file has the indexed positions of the logs, so rows lost in a crash are
    /// indexed again.
    fn write(&self, fresh: &mut Fresh) -> Result<(), StorageError> {
        let number = self.number(&key(FILES, &[]))? + 1;
        let Fresh { next, rows: Rows { persons, all } } = fresh;
        persons.sort_unstable_by_key(|row| bucket(PERSON, row));
        // The rows arrive in order, node by node, which makes this sort fast.
        all.sort_by_key(|row| bucket(TIME, row));
        let path = self.path.join("gathered.sst");
        // After a crash this name may be a hard link to a file in the index. Writing to it would destroy that file.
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

    /// Drops the files that contain only records older than this. They are no longer searched, and leave the disk after at most
    /// 30 days.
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
        // Memory first, then the files: rows written to a file in between are found twice and returned once.
        let mut found: Vec<Order> = {
            let Rows { persons, all } = &self.fresh.lock().rows;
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
                // Everything on the next buckets comes after everything on this one.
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

/// The file of the rows at a key.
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

/// The numbers in some bytes, if their length fits.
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
