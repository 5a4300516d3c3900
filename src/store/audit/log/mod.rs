//! An append-only log of audit records. Its newest records, the *tail*, are in a few files that are written with group commit.
//!
//! An append adds the record to a buffer and returns its position. The buffered records form a batch, which is stored with one
//! write and one `fdatasync`. The log then updates its count of durable records and wakes the callers that wait for them.
//!
//! **Batching.** The aim is to let many lookups (reads of people's records) share one sync. When a lookup starts, it announces
//! that it will append an audit record ([`Log::announce`]). Appending the first record of a batch spawns a writer task, which
//! takes these steps:
//!
//! 1. It waits until the previous batch has been written.
//! 2. It waits, for a limited time, until the lookups that have been announced so far have finished.
//! 3. More lookups may have started in the meantime. If they outnumber the records in the batch, the task repeats step 2, because
//!    waiting then helps more callers than it delays.
//! 4. It writes and syncs the batch.
//!
//! A lookup that runs alone is therefore not delayed. Clients that send their next request right after each response soon all
//! send at the same time, which doubles the number of lookups per sync.
//!
//! **Failures.** The first failure closes the log permanently, and a failed sync is never retried. If the disk was full, a
//! new [`Log`] replaces the closed one once there is space (`Audit::reopen`). The closed log is not reused, because callers may
//! still be waiting for records that it lost. Those callers must never be told that their records are durable.
//!
//! **While the disk is fast, the writer task blocks a Tokio worker thread during the sync.** A sync usually takes a fraction of a
//! millisecond. Handing each batch to a separate thread would cost two more wake-ups and leave that thread's CPU idle under load.
//! Using `block_in_place` to move the worker's other tasks to another thread also costs more than it gains. These rules keep a
//! slow or hung disk from stopping the runtime:
//!
//! - Only one writer runs at a time, so it blocks at most one worker. It never blocks a runtime's only worker.
//! - After a slow write, batches are written on a blocking thread until a write is fast again.
//! - A worker never waits for a lock that is held during disk I/O, and all other audit I/O runs on a bounded number of blocking
//!   threads (`audit::blocking`).
//! - If the blocked worker was polling the sockets and timers, `wake_workers` in `dancu-consensus` makes another worker take over.
//!
//! | module | responsibility |
//! |---|---|
//! | `frame` | the encoding of a record in a file |
//! | `segments` | reading the segment files |
//! | `disk` | recovery, appending, and rolling over to new segments |
//! | `tree` | the stored hashes of the Merkle tree |
//! | `mark` | the durability watermark: a file with the number of synced records, which lets recovery detect lost records |

#[doc(hidden)]
pub mod cursor;
pub mod disk;
pub mod frame;
pub mod mark;
pub mod segments;
#[cfg(test)]
mod tests;
pub mod tree;

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use dancu_encryption::Files;
use dancu_proto::registry::AccessRecord;
use dancu_runtime::background::Caller;
use dancu_runtime::machine;
use dancu_runtime::metrics::Metrics;
use futures::executor::block_on;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::sync::watch;
use tokio::task::coop::unconstrained;
use tokio::task::yield_now;
use tokio::time::{Instant, timeout_at};
use tokio_util::task::TaskTracker;
use tokio_util::task::task_tracker::TaskTrackerToken;

use self::disk::Disk;
use self::segments::Segments;
use super::error::AuditError;
use crate::storage::codec;
use crate::storage::error::StorageError;

/// The reason reported when a healthy log is closed at shutdown.
const STOPPING: &str = "this node is stopping";

/// The longest that a batch waits for announced records. Only one batch waits for any given record.
const MAX_BATCH_DELAY: Duration = Duration::from_millis(8);

/// A write that takes this long is slow: about a hundred times as long as handing the batch to another thread.
const SLOW_WRITE: Duration = Duration::from_millis(2);

/// The node and cluster of a log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Owner {
    pub cluster_id: String,
    /// The node that wrote the log.
    pub node_id: u64,
}

/// This node's own audit log.
pub struct Log {
    writer: Arc<Writer>,
    segments: Arc<Segments>,
}

/// The state shared by the writer tasks.
struct Writer {
    waiting: Mutex<Waiting>,
    /// Locked during a write; `None` once the log is closed.
    disk: tokio::sync::Mutex<Option<Disk>>,
    /// True if the last write took at least [`SLOW_WRITE`].
    is_slow: AtomicBool,
    progress: watch::Sender<Progress>,
    metrics: Arc<Metrics>,
}

/// The durable part of the log.
#[derive(Default)]
struct Progress {
    /// Number of durable records.
    records: u64,
    /// Set to the reason once no more records can become durable.
    ended: Option<Arc<str>>,
}

/// Records that have been accepted but not yet written.
#[derive(Default)]
struct Waiting {
    /// The position of the next record.
    next: u64,
    /// The pending records, already framed.
    frames: Vec<u8>,
    /// Lookups that may append a record, started since the last batch was collected.
    announced: TaskTracker,
    /// Set to the reason once no more records are accepted.
    closed: Option<Arc<str>>,
    /// True if the log was closed because the disk was full.
    is_full: bool,
    /// True while records are rejected although the log is healthy.
    is_paused: bool,
}

impl Writer {
    /// Locks the disk, blocking the thread. The future is unconstrained because a task that has exhausted its Tokio cooperative
    /// budget would wait to be rescheduled, which cannot happen while it blocks.
    fn blocking_disk(&self) -> tokio::sync::MutexGuard<'_, Option<Disk>> {
        block_on(unconstrained(self.disk.lock()))
    }

    /// Writes the next batch.
    async fn write_next(self: Arc<Self>) {
        // Responses are waiting for this batch, so background work must yield to it.
        let _callers = Caller::waits();
        // Wait for the previous batch. Release the lock again, so that closing the log does not have to wait for future records.
        drop(self.disk.lock().await);
        let latest = Instant::now() + MAX_BATCH_DELAY;
        loop {
            let announced = std::mem::take(&mut self.waiting.lock().announced);
            announced.close();
            // Slower lookups share a later sync.
            let in_time = timeout_at(latest, announced.wait()).await.is_ok();
            if !in_time || !self.has_more_to_come() {
                break;
            }
        }
        if self.is_slow.load(Ordering::Relaxed) || Handle::current().metrics().num_workers() == 1 {
            let write = move || self.blocking_disk().as_mut().map(|disk| self.write(disk));
            // This fails only if the runtime is shutting down. Closing the log then writes the batch.
            return drop(machine::blocking(write).await);
        }
        // This thread is about to block on the disk, so let tasks that are ready run first.
        yield_now().await;
        if let Some(disk) = &mut *self.disk.lock().await {
            self.write(disk);
        }
    }

    /// True if more records are announced than are waiting to be written.
    fn has_more_to_come(&self) -> bool {
        let waiting = self.waiting.lock();
        waiting.announced.len() as u64 > waiting.next - self.progress.borrow().records
    }

    /// Writes the pending records and wakes the callers that wait for them.
    fn write(&self, disk: &mut Disk) {
        let frames = {
            let mut waiting = self.waiting.lock();
            // The next batch will probably have a similar size.
            let room = Vec::with_capacity(waiting.frames.len());
            std::mem::replace(&mut waiting.frames, room)
        };
        if frames.is_empty() {
            return;
        }
        let before = disk.segments().size();
        let _writing = self.metrics.disk.audit.begin();
        match disk.append(&frames) {
            Ok(elapsed) => {
                self.is_slow.store(elapsed >= SLOW_WRITE, Ordering::Relaxed);
                let size = disk.segments().size();
                let records = size - before;
                let bytes = frames.len() as u64 - records * frame::HEAD as u64;
                self.metrics.observe_audit(elapsed, records, bytes, size);
                self.progress.send_modify(|progress| progress.records = size);
            }
            Err(error) => drop(self.fail(error)),
        }
    }

    /// Closes the log after a failure of the disk.
    fn fail(&self, error: StorageError) -> AuditError {
        self.metrics.audit_closed.set(1);
        tracing::error!(%error, "the audit log cannot be written: this node no longer serves reads");
        let error = AuditError::from(error);
        self.end(&error.to_string(), error.is_full());
        error
    }

    /// Closes the log. Neither pending nor future records will become durable.
    fn end(&self, reason: &str, is_full: bool) {
        {
            let mut waiting = self.waiting.lock();
            waiting.closed.get_or_insert_with(|| reason.into());
            // Set before callers learn of the failure, because they may reopen the log at once.
            waiting.is_full |= is_full;
            waiting.frames.clear();
        }
        self.progress.send_modify(|progress| {
            progress.ended.get_or_insert_with(|| reason.into());
        });
    }
}

impl Log {
    /// Like [`Log::open_with`], without encryption.
    ///
    /// # Errors
    /// See [`Disk::open`].
    pub fn open(
        folder: &Path,
        owner: &Owner,
        segment_bytes: u64,
        metrics: Arc<Metrics>,
    ) -> Result<Self, AuditError> {
        Self::open_with(folder, owner, segment_bytes, metrics, &Files::default())
    }

    /// Opens or creates the log of `owner` in a directory.
    ///
    /// # Errors
    /// See [`Disk::open_with`].
    pub fn open_with(
        folder: &Path,
        owner: &Owner,
        segment_bytes: u64,
        metrics: Arc<Metrics>,
        files: &Files,
    ) -> Result<Self, AuditError> {
        let disk = Disk::open_with(folder, owner, segment_bytes, files)?;
        let segments = disk.segments().clone();
        let size = segments.size();
        metrics.audit_position.set(size);
        let waiting = Mutex::new(Waiting { next: size, ..Waiting::default() });
        let progress = watch::Sender::new(Progress { records: size, ended: None });
        let writer = Writer { waiting, disk: Some(disk).into(), is_slow: false.into(), progress, metrics };
        Ok(Self { writer: Arc::new(writer), segments })
    }

    /// Announces that a record is coming. The next sync waits briefly for it, until the returned token is dropped.
    ///
    /// # Errors
    /// `Closed`.
    pub fn announce(&self) -> Result<TaskTrackerToken, AuditError> {
        let waiting = self.writer.waiting.lock();
        match &waiting.closed {
            Some(reason) => Err(AuditError::Closed(reason.to_string())),
            None => Ok(waiting.announced.token()),
        }
    }

    /// Number of announced records that the next sync waits for.
    pub fn announced(&self) -> usize {
        self.writer.waiting.lock().announced.len()
    }

    /// Appends a record and returns its position. Use [`Log::durable`] to wait until it is durable. Requires a Tokio runtime.
    ///
    /// # Errors
    /// `Closed`, or `TooLarge` for a record that would be too large to read back.
    pub fn append(&self, mut record: AccessRecord) -> Result<u64, AuditError> {
        let is_first = {
            let mut waiting = self.writer.waiting.lock();
            if let Some(reason) = &waiting.closed {
                return Err(AuditError::Closed(reason.to_string()));
            }
            if waiting.is_paused {
                return Err(AuditError::Closed("it is paused".to_owned()));
            }
            record.position = waiting.next;
            let before = waiting.frames.len();
            // Encode under the lock. It is quick, and a separate buffer for each record would cost more.
            frame::put(&mut waiting.frames, |frames| codec::encode_onto(frames, &record));
            if waiting.frames.len() - before > frame::HEAD + frame::MAX {
                waiting.frames.truncate(before);
                return Err(AuditError::TooLarge);
            }
            waiting.next += 1;
            before == 0
        };
        if is_first {
            tokio::spawn(self.writer.clone().write_next());
        }
        Ok(record.position)
    }

    /// Returns a future that completes once this many records are durable, or `None` if they already are.
    ///
    /// # Errors
    /// `Closed` when the records may not have reached the disk. The response must then not be sent.
    pub fn durable(
        &self,
        records: u64,
    ) -> Option<impl Future<Output = Result<(), AuditError>> + Send + use<>> {
        if self.segments.size() >= records {
            return None;
        }
        let mut progress = self.writer.progress.subscribe();
        Some(async move {
            let is_settled = |progress: &Progress| progress.records >= records || progress.ended.is_some();
            let stopped = || AuditError::Closed(STOPPING.to_owned());
            let reached = progress.wait_for(is_settled).await.map_err(|_| stopped())?;
            match &reached.ended {
                Some(why) if reached.records < records => Err(AuditError::Closed(why.to_string())),
                _ => Ok(()),
            }
        })
    }

    /// Returns the reason why the log no longer accepts records, or `None` if it is open.
    pub fn closed(&self) -> Option<String> {
        self.writer.waiting.lock().closed.as_ref().map(ToString::to_string)
    }

    /// True if it was closed because the disk was full.
    pub fn is_full(&self) -> bool {
        self.writer.waiting.lock().is_full
    }

    /// Releases the directory of a log that was closed because the disk was full, so that a new `Log` can open it. Blocks.
    ///
    /// # Errors
    /// See [`Disk::end`].
    pub fn give_up(&self) -> Result<(), AuditError> {
        let mut disk = self.writer.blocking_disk();
        if let Some(disk) = &mut *disk {
            disk.end()?;
        }
        *disk = None;
        Ok(())
    }

    /// The durable records.
    pub fn segments(&self) -> &Arc<Segments> {
        &self.segments
    }

    /// Deletes the segments that contain only records before `position`. Blocks.
    ///
    /// # Errors
    /// Disk failures, which leave some segments in place for now.
    pub fn forget(&self, position: u64) -> Result<(), AuditError> {
        if let Some(disk) = &mut *self.writer.blocking_disk() {
            disk.forget(position)?;
        }
        Ok(())
    }

    /// Starts the next file of the tail. A failure closes the log, like that of a write. Blocks.
    pub(super) fn roll(&self) -> Result<(), AuditError> {
        let mut disk = self.writer.blocking_disk();
        let Some(disk) = disk.as_mut().filter(|_| self.closed().is_none()) else { return Ok(()) };
        disk.roll().map_err(|error| self.writer.fail(error))
    }

    /// Rejects further records, or accepts them again. Returns the number of records accepted so far.
    #[doc(hidden)]
    pub fn set_paused(&self, is_paused: bool) -> u64 {
        let mut waiting = self.writer.waiting.lock();
        waiting.is_paused = is_paused;
        waiting.next
    }

    /// Stops accepting records, and reports `reason` to callers from now on.
    pub fn refuse(&self, reason: &str) {
        self.writer.waiting.lock().closed.get_or_insert_with(|| reason.into());
    }

    /// Closes the log; all accepted records are durable on return. Blocks.
    pub fn close(&self) {
        self.refuse(STOPPING);
        if let Some(mut disk) = self.writer.blocking_disk().take() {
            self.writer.write(&mut disk);
            self.writer.end(STOPPING, false);
        }
    }
}
