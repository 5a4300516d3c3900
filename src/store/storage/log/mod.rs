//! The Raft log on disk. It stores the entries, the commit index, the id of the last purged entry, and the *vote*: the term and
//! the candidate that this node last voted for.
//!
//! A node may acknowledge an entry only after an fsync, which takes as long as encoding a thousand entries. This module therefore
//! lets as many entries as possible share an fsync (group commit). It stops writing at the first sign of an unreliable disk.
//!
//! ```text
//! append, vote, purge ──> write queue ──> I/O thread ──> RocksDB
//!                              │                            │ older entries
//!                              v                            v
//!                            cache ──── newest entries ──> read
//! ```
//!
//! - `write_queue` holds the queued operations, and makes them visible to callers before they reach the disk. An appended entry
//!   is therefore readable at once.
//! - `cache` holds the newest entries, so that replication and the state machine rarely read from RocksDB.
//! - `mark` maintains the *durability watermark*: the file `raft.mark`, which records the vote and the last synced entry outside
//!   RocksDB, so that a lost tail of the log is detected.
//! - `io_thread` takes the queued operations, writes one batch and syncs once. It then updates the watermark, publishes the id of
//!   the last durable entry (the *durable id*), and runs the callers' callbacks. New operations accumulate during the sync.
//! - `open` checks the log against the watermark, and `wal` removes a batch that a power failure left partly written.
//! - `live_wal` fails a write if another program has deleted a file of RocksDB's write-ahead log.
//! - `table` defines and verifies the rows in RocksDB, and `read` reads entries from the cache and from RocksDB.
//! - `stale` rewrites the log under the active data key.
//! - `offline` gives tools read-only access to the log of a stopped node.
//!
//! # Guarantees
//! 1. Order: votes, appends, truncations and purges reach the disk in the order of the calls.
//! 2. Each callback is called exactly once, in the order of the calls: with `Ok` after the fsync, or with `Err` after a
//!    failure.
//! 3. After a failure nothing more is written, and every later call returns that failure. No fsync is retried.
//! 4. The durable id never refers to a truncated entry, because a truncation lowers the id.
//! 5. An entry is read exactly as it was written, or the read fails. A missing entry is always an error.
//! 6. The log refuses to open if it has lost an entry or a vote that this node has acknowledged. The `mark` module states the
//!    limits of this check.
//!
//! # Deliberately absent
//! - An index other than RocksDB's, because entries are small and few are read.
//! - Compression, because entries live only for minutes.
//! - Deleting files in a purge, because a deleted file could not be restored if a crash undid the purge. A purge writes a range
//!   tombstone, and RocksDB drops the rows during compaction.
//! - Repair of corruption, because the other nodes have all entries.

mod cache;
pub mod fuzz;
mod io_thread;
mod live_wal;
pub(super) mod mark;
mod offline;
mod open;
mod read;
mod stale;
mod table;
#[cfg(test)]
mod tests;
mod wal;
mod write_queue;

use parking_lot::{Condvar, Mutex, MutexGuard};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::Duration;
use std::{fmt, io};

use bytes::Bytes;
use dancu_runtime::activity::Activity;
use tokio::sync::watch;

use self::io_thread::refuse;
pub use self::offline::LogView;
use dancu_proto::store::{LogId, Vote};

use self::mark::Mark;
use self::table::Table;
use self::write_queue::{Sleep, WriteQueue};
use super::error::StorageError;
use super::sealing::Keyring;

/// Called once, when the operation is durable or has failed. Runs on the I/O thread, or on the caller's if the store has
/// stopped. It must be short and must not call the store.
pub type Done = Box<dyn FnOnce(io::Result<()>) + Send>;

/// An entry of the log.
#[derive(Clone, PartialEq)]
pub struct LogEntry {
    pub id: LogId,
    /// The encoded `store::Entry`, including its id. The cache and the network share these bytes.
    pub bytes: Bytes,
}

/// Hides the content, which may be personal data.
impl fmt::Debug for LogEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("LogEntry").field("id", &self.id).field("bytes", &self.bytes.len()).finish()
    }
}

/// Limits. The defaults suit a node with a gigabyte of memory or more.
#[derive(Clone, Debug)]
pub struct LogOptions {
    /// Memory for the newest entries, in bytes. Entries that are not durable yet are kept in addition.
    pub cache_bytes: usize,
    /// Maximum size of the queue in bytes. Appends wait while it is exceeded.
    pub queue_bytes: usize,
    /// Maximum size of one write in bytes. The last operation may exceed it.
    pub batch_bytes: usize,
    /// Maximum number of operations in one write.
    pub batch_ops: usize,
    /// The keys that encrypt the log's files; none by default.
    pub keyring: Arc<Keyring>,
}

impl Default for LogOptions {
    fn default() -> Self {
        Self {
            cache_bytes: 16 << 20,
            queue_bytes: 64 << 20,
            batch_bytes: 4 << 20,
            batch_ops: 1024,
            keyring: Arc::default(),
        }
    }
}

/// Receives statistics about disk writes. Its methods are called on the I/O thread.
pub trait LogObserver: Send + Sync {
    /// One fsync made `entries` entries with `bytes` bytes in total durable; zero for a vote or a purge alone.
    fn flushed(&self, entries: usize, bytes: usize, took: Duration);
    /// The number of operations taken off the queue at once.
    fn queue_depth(&self, ops: usize);
    /// The tracker, if any, in which the I/O thread registers each write while it is in progress.
    fn activity(&self) -> Option<&Activity> {
        None
    }
}

/// Ignores everything.
impl LogObserver for () {
    fn flushed(&self, _entries: usize, _bytes: usize, _took: Duration) {}
    fn queue_depth(&self, _ops: usize) {}
}

/// The log. Clones share it; dropping the last one closes it.
#[derive(Clone)]
pub struct LogStore {
    inner: Arc<Inner>,
}

struct Inner {
    shared: Arc<Shared>,
    options: LogOptions,
    thread: Mutex<Option<JoinHandle<()>>>,
    /// The index at which the scan for sealed entries continues; `None` once it has reached the end of the log.
    unscanned: Mutex<Option<u64>>,
}

/// The state shared by callers and the I/O thread.
struct Shared {
    queue: Mutex<WriteQueue>,
    /// Notified when there are operations, or when the store was closed.
    work: Condvar,
    /// Notified when the queue got shorter, or when the store has stopped.
    space: Condvar,
    /// Like `work`, for the simulation, in which the I/O thread is a task.
    simulated_work: tokio::sync::Notify,
    table: Table,
    durable: watch::Receiver<Option<LogId>>,
}

/// Creates the durability watermark in a data directory that is about to get an identity. From then on, a missing watermark means
/// that the directory has lost its log.
pub(super) fn prepare(data: &Path) -> Result<(), StorageError> {
    Mark::create(data).map(drop)
}

impl LogStore {
    /// Appends entries after the last one. They are readable on return and durable when `done` is called with `Ok`. Returns
    /// without waiting for the disk, unless more than `queue_bytes` are queued.
    pub fn append(&self, entries: Vec<LogEntry>, done: Done) {
        let mut queue = self.shared().queue.lock();
        while queue.is_full(self.inner.options.queue_bytes) && queue.check_open().is_ok() {
            self.shared().space.wait(&mut queue);
        }
        if let Err(error) = queue.check_open() {
            drop(queue);
            return refuse(done, error);
        }
        if !queue.follows(&entries) {
            let last = queue.last.map(|id| id.index);
            drop(queue);
            let text =
                format!("entries must follow the last one, {last:?}, without a gap; none was appended");
            return done(Err(io::Error::new(io::ErrorKind::InvalidInput, text)));
        }
        queue.append(entries, done);
        self.shared().wake(&queue);
    }

    /// Replaces the vote; durable when `done` is called with `Ok`.
    pub fn save_vote(&self, vote: Vote, done: Done) {
        let mut queue = self.shared().queue.lock();
        if let Err(error) = queue.check_open() {
            drop(queue);
            return refuse(done, error);
        }
        queue.save_vote(vote, done);
        self.shared().wake(&queue);
    }

    /// Removes the entries after `last`, or all entries. On return they are no longer readable, and the durable id is lowered.
    /// No effect if the log already ends there.
    pub fn truncate_after(&self, last: Option<LogId>) {
        let mut queue = self.shared().queue.lock();
        if queue.check_open().is_ok() && queue.truncate_after(last) {
            self.shared().wake(&queue);
        }
    }

    /// Removes the entries up to and including `upto`. If `upto` is after the last entry, the log becomes empty and continues
    /// after `upto`, which a durable snapshot must include.
    pub fn purge(&self, upto: LogId) {
        let mut queue = self.shared().queue.lock();
        if queue.check_open().is_ok() && queue.purge(upto) {
            self.shared().wake(&queue);
        }
    }

    /// Stores the commit position. It is written within about 20 ms. After a crash it may be stale, but it is never ahead of the
    /// recovered entries.
    pub fn save_committed(&self, id: Option<LogId>) {
        let mut queue = self.shared().queue.lock();
        if queue.committed == id {
            return;
        }
        queue.committed = id;
        queue.committed_changed = true;
        if queue.sleep == Sleep::Asleep {
            self.shared().signal();
        }
    }

    /// The last vote, durable or not.
    pub fn vote(&self) -> Option<Vote> {
        self.shared().queue.lock().vote
    }

    /// The last stored commit position.
    pub fn committed(&self) -> Option<LogId> {
        self.shared().queue.lock().committed
    }

    /// The last entry, durable or not; if the log is empty, the last one purged.
    pub fn last(&self) -> Option<LogId> {
        self.shared().queue.lock().last
    }

    /// The last entry purged.
    pub fn purged(&self) -> Option<LogId> {
        self.shared().queue.lock().purged
    }

    /// The table files of the log. Any of them may be deleted at any time.
    ///
    /// # Errors
    /// Those of RocksDB.
    pub fn table_files(&self) -> Result<Vec<PathBuf>, StorageError> {
        self.shared().table.files()
    }

    /// The memory of the cache and the memtables, in bytes.
    #[doc(hidden)]
    pub fn memory(&self) -> u64 {
        let cached = self.shared().queue.lock().cache.bytes;
        cached as u64 + self.shared().table.memory()
    }

    /// An estimate of the size in bytes of the entries up to and including `index`. It covers the entries found when the log was
    /// opened, and may omit later ones.
    pub fn bytes_upto(&self, index: u64) -> u64 {
        let first = self.shared().queue.lock().first;
        self.shared().table.size_of(first..index.saturating_add(1))
    }

    /// Watches the id of the last durable entry. Everything up to it survives a power failure. An id purged beyond the last entry
    /// counts as durable, because the snapshot is durable. The channel closes after a failure (see [`LogStore::failed`]).
    pub fn durable(&self) -> watch::Receiver<Option<LogId>> {
        self.shared().durable.clone()
    }

    /// The failure that stopped the store, if any.
    pub fn failed(&self) -> Option<String> {
        self.shared().queue.lock().failed.clone()
    }

    /// Writes all queued operations, calls their callbacks and ends the I/O thread. Blocks until then. Later changes of the log
    /// are refused. The directory can be opened again once the last clone is dropped.
    pub fn close(&self) {
        self.inner.close();
    }

    fn shared(&self) -> &Shared {
        &self.inner.shared
    }
}

impl Inner {
    fn close(&self) {
        self.shared.queue.lock().closed = true;
        self.shared.signal();
        self.shared.space.notify_all();
        let thread = self.thread.lock().take();
        // If a callback drops the last clone, this runs on the I/O thread, which cannot join itself. The result of the join is
        // ignored, because a panic in the thread would have ended the process.
        if let Some(thread) = thread.filter(|thread| thread.thread().id() != thread::current().id()) {
            let _ended = thread.join();
        }
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.close();
    }
}

impl Shared {
    fn new(queue: Mutex<WriteQueue>, table: Table, durable: watch::Receiver<Option<LogId>>) -> Self {
        Self {
            queue,
            work: Condvar::new(),
            space: Condvar::new(),
            simulated_work: tokio::sync::Notify::new(),
            table,
            durable,
        }
    }

    /// Wakes the I/O thread only if it is not already running, which saves a system call per append.
    fn wake(&self, queue: &WriteQueue) {
        if queue.sleep != Sleep::Awake {
            self.signal();
        }
    }

    /// Wakes the I/O thread.
    fn signal(&self) {
        self.work.notify_one();
        if cfg!(debug_assertions) {
            self.simulated_work.notify_one();
        }
    }

    /// Blocks the I/O thread until it is woken. Returns true on a timeout.
    fn wait_for_work(&self, queue: &mut MutexGuard<'_, WriteQueue>, limit: Option<Duration>) -> bool {
        match limit {
            Some(limit) => self.work.wait_for(queue, limit).timed_out(),
            None => {
                self.work.wait(queue);
                false
            }
        }
    }
}
