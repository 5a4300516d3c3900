//! The I/O thread, which is the only writer of the Raft log and implements group commit. While it syncs one batch, the next batch
//! accumulates. More callers therefore share each sync as the load grows, and no timer delays a lone caller.
//!
//! Besides entries, the log stores the *vote*: the term and the candidate that this node last voted for. The thread also
//! maintains the *durability watermark*, the file `raft.mark`. This file records the vote and the last synced entry outside
//! RocksDB, so that the node can detect at startup whether RocksDB has lost acknowledged data. The steps for each batch are:
//!
//! 1. Take all queued operations.
//! 2. If they truncate the log, lower the watermark.
//! 3. Write the operations as one RocksDB batch, and sync once.
//! 4. Raise the watermark.
//! 5. Publish the id of the last durable entry.
//! 6. Run the callers' callbacks in order.
//!
//! If a batch contains only a vote, the thread writes the vote only to the watermark file. That takes one fsync instead of two,
//! which matters because a candidate is waiting for the response. RocksDB receives the vote with the next batch.
//!
//! **Every batch is synced before the next one is written**, even if it only truncates or purges. A power failure can therefore
//! leave only the last batch partly written (torn). The `wal` module relies on this to distinguish a torn batch from corruption.
//!
//! The stored commit index is only a hint that saves work after a restart. It is written with the next batch, or on its own if no
//! batch arrives within a short time.

use std::sync::Arc;
use std::time::{Duration, Instant};

use dancu_defects::{self as defect, Defect};
use dancu_proto::store::{LogId, Vote};
use dancu_runtime::activity::Activity;

use super::mark::{Mark, Promise};
use super::table::{Batch, Recovered};
use super::write_queue::{Drained, Op, Sleep, WriteQueue, index};
use super::{Done, LogObserver, LogOptions, Shared};
use crate::storage::error::StorageError;
use crate::testing::failpoint::{Failpoint, reached};

/// How long a new commit index waits for a batch before it is written on its own.
const COMMIT_INDEX_DELAY: Duration = Duration::from_millis(20);

/// The state of the I/O thread, which tracks what is on disk.
pub(super) struct IoThread {
    shared: Arc<Shared>,
    options: LogOptions,
    observer: Arc<dyn LogObserver>,
    mark: Mark,
    on_disk: OnDisk,
}

/// The log in RocksDB after the current batch.
struct OnDisk {
    /// The vote. It is durable at least in the watermark.
    vote: Option<Vote>,
    /// True while the database may lack the vote.
    vote_in_mark: bool,
    first: u64,
    last: Option<LogId>,
}

/// Statistics of a batch, collected while it is built.
#[derive(Default)]
struct BatchStats {
    entries: usize,
    bytes: usize,
    vote: bool,
}

impl IoThread {
    /// Creates the thread's state from the recovered log.
    pub(super) fn new(
        shared: Arc<Shared>,
        options: LogOptions,
        observer: Arc<dyn LogObserver>,
        mark: Mark,
        found: &Recovered,
    ) -> Self {
        // The vote may have been found only in the watermark.
        let vote_in_mark = found.vote.is_some();
        let on_disk = OnDisk { vote: found.vote, vote_in_mark, first: found.first, last: found.last };
        Self { shared, options, observer, mark, on_disk }
    }

    /// Runs until the store is closed and the queue is empty, or until the first failure.
    pub(super) fn run(mut self) {
        let observer = self.observer.clone();
        while let Some(drained) = self.next() {
            let _writing = observer.activity().map(Activity::begin);
            if let Err(error) = self.write(&drained) {
                return self.fail(drained, &error);
            }
            self.publish(drained);
        }
        if let Err(error) = self.end() {
            self.fail(Drained::default(), &error);
        }
    }

    /// At shutdown, writes any pending vote to the database and syncs the watermark, so that the two agree.
    fn end(&mut self) -> Result<(), StorageError> {
        if self.on_disk.vote_in_mark {
            self.write(&Drained::default())?;
        }
        self.mark.sync()
    }

    /// Like [`Self::run`], but as a task in a simulation. A simulated crash ends the task at any await point. Queued operations
    /// are then lost, whereas a batch that was written survives even if its callbacks have not run.
    pub(super) async fn run_simulated(mut self) {
        let observer = self.observer.clone();
        loop {
            let Some(drained) = self.next_simulated().await else { break };
            let _writing = observer.activity().map(Activity::begin);
            dancu_runtime::hooks::sync_delay(self.shared.table.path()).await;
            if let Err(error) = self.write(&drained) {
                return self.fail(drained, &error);
            }
            dancu_runtime::hooks::sync_delay(self.shared.table.path()).await;
            self.publish(drained);
        }
        if let Err(error) = self.end() {
            self.fail(Drained::default(), &error);
        }
    }

    /// As [`Self::next`].
    async fn next_simulated(&self) -> Option<Drained> {
        let mut quiet = false;
        loop {
            if let Some(taken) = self.take(&mut self.shared.queue.lock(), quiet) {
                return taken;
            }
            let work = self.shared.simulated_work.notified();
            if quiet {
                work.await;
                quiet = false;
            } else {
                quiet = tokio::time::timeout(COMMIT_INDEX_DELAY, work).await.is_err();
            }
            self.shared.queue.lock().sleep = Sleep::Awake;
        }
    }

    /// Waits for operations; `None` once the store is closed.
    fn next(&self) -> Option<Drained> {
        let mut queue = self.shared.queue.lock();
        let mut quiet = false;
        loop {
            if let Some(taken) = self.take(&mut queue, quiet) {
                return taken;
            }
            quiet =
                self.shared.wait_for_work(&mut queue, if quiet { None } else { Some(COMMIT_INDEX_DELAY) });
            queue.sleep = Sleep::Awake;
        }
    }

    /// Takes the next operations: `None` while there are none, `Some(None)` once the store is closed. `quiet` means that the
    /// thread has been idle for [`COMMIT_INDEX_DELAY`].
    fn take(&self, queue: &mut WriteQueue, quiet: bool) -> Option<Option<Drained>> {
        let unwritten = queue.committed_changed && (quiet || queue.closed);
        if queue.has_work() || unwritten {
            let drained = queue.drain(&self.options);
            self.shared.space.notify_all();
            self.observer.queue_depth(drained.ops.len());
            return Some(Some(drained));
        }
        if queue.closed {
            return Some(None);
        }
        queue.sleep = if quiet { Sleep::Asleep } else { Sleep::Dozing };
        None
    }

    /// Makes the batch durable, and updates the watermark.
    fn write(&mut self, drained: &Drained) -> Result<(), StorageError> {
        if let (Some(Op::Vote { vote, .. }), None) = (drained.ops.last(), drained.committed)
            && drained.ops.iter().all(|op| matches!(op, Op::Vote { .. }))
        {
            return self.save_vote_in_mark(*vote);
        }
        self.lower_mark(drained)?;
        let shared = Arc::clone(&self.shared);
        let mut rows = shared.table.batch(drained.bytes);
        let mut stats = BatchStats::default();
        if let (true, Some(vote)) = (std::mem::take(&mut self.on_disk.vote_in_mark), &self.on_disk.vote) {
            rows.put_vote(vote);
        }
        // Rewritten entries come first, so that they cannot undo a truncation or an append in the same batch.
        for op in &drained.ops {
            if let Op::Unseal { from, .. } = op {
                shared.table.scan_for_sealed(*from)?.sealed.iter().for_each(|entry| rows.put_entry(entry));
            }
        }
        for op in &drained.ops {
            self.on_disk.add(op, &mut rows, &mut stats);
        }
        if let Some(committed) = drained.committed {
            rows.put_committed(committed);
        }
        let started = Instant::now();
        let skip_fsync = if stats.vote { Defect::NoVoteFsync } else { Defect::NoLogFsync };
        reached(Failpoint::LogWriting);
        shared.table.write(rows, !defect::has(skip_fsync))?;
        reached(Failpoint::LogWritten);
        self.observer.flushed(stats.entries, stats.bytes, started.elapsed());
        let promise =
            Promise { writes: shared.table.writes(), vote: self.on_disk.vote, last: self.on_disk.last };
        self.mark.raise(promise)?;
        if stats.vote {
            self.mark.sync()?;
        }
        reached(Failpoint::LogDurable);
        Ok(())
    }

    /// Makes a vote durable in the watermark only.
    fn save_vote_in_mark(&mut self, vote: Vote) -> Result<(), StorageError> {
        let started = Instant::now();
        reached(Failpoint::LogWriting);
        self.mark.raise(Promise { vote: Some(vote), ..self.mark.promise() })?;
        if !defect::has(Defect::NoVoteFsync) {
            self.mark.sync()?;
        }
        (self.on_disk.vote, self.on_disk.vote_in_mark) = (Some(vote), true);
        self.observer.flushed(0, 0, started.elapsed());
        reached(Failpoint::LogDurable);
        Ok(())
    }

    /// Lowers the watermark before entries that it covers are deleted. In the opposite order, a crash between the two steps would
    /// make an intact log look corrupt.
    fn lower_mark(&mut self, drained: &Drained) -> Result<(), StorageError> {
        let promise = self.mark.promise();
        let mut last = promise.last;
        for op in &drained.ops {
            if let Op::Truncate { last: keep } = op
                && index(*keep) < index(last)
            {
                last = *keep;
            }
        }
        if last == promise.last {
            return Ok(());
        }
        self.mark.replace(Promise { last, ..promise })
    }

    fn publish(&self, drained: Drained) {
        self.shared.queue.lock().publish(self.on_disk.last);
        for done in drained.ops.into_iter().filter_map(Op::into_done) {
            done(Ok(()));
        }
    }

    /// Returns the same error to all present and future callers. Nothing is retried: after a failed fsync the system may have
    /// dropped the unwritten pages, and the next fsync would report success.
    fn fail(self, drained: Drained, error: &StorageError) {
        let reason = error.to_string();
        let queued = self.shared.queue.lock().fail(reason.clone());
        self.shared.space.notify_all();
        let waiting = drained.ops.into_iter().filter_map(Op::into_done);
        for done in waiting.chain(queued) {
            refuse(done, StorageError::stopped(&reason));
        }
    }
}

impl OnDisk {
    /// Adds the operation's rows to the batch.
    fn add(&mut self, op: &Op, rows: &mut Batch<'_>, stats: &mut BatchStats) {
        match op {
            Op::Append { entries, .. } => {
                if let (None, Some(begin)) = (self.last, entries.first()) {
                    self.first = begin.id.index;
                }
                for entry in entries {
                    rows.put_entry(entry);
                    stats.bytes += entry.bytes.len();
                    self.last = Some(entry.id);
                }
                stats.entries += entries.len();
            }
            Op::Vote { vote, .. } => {
                rows.put_vote(vote);
                self.vote = Some(*vote);
                stats.vote = true;
            }
            Op::Truncate { last } => {
                rows.delete_entries(self.first.max(after(*last))..after(self.last));
                self.last = *last;
            }
            Op::Purge { upto } => {
                rows.delete_entries(self.first..after(Some(*upto)).min(after(self.last)));
                rows.put_purged(upto);
                self.first = upto.index + 1;
                if index(self.last) < Some(upto.index) {
                    self.last = Some(*upto);
                }
            }
            Op::Unseal { .. } => {}
        }
    }
}

/// Reports to a caller that the store has stopped.
pub(super) fn refuse(done: Done, error: StorageError) {
    done(Err(error.into()));
}

/// The index that follows `id`.
fn after(id: Option<LogId>) -> u64 {
    id.map_or(0, |id| id.index + 1)
}
