//! The Raft log as its callers see it, and the queue of operations for the I/O thread. Callers see appends and truncations at
//! once, whether or not they have reached the disk. One lock protects this view and the queue, and is never held during I/O.

use std::collections::VecDeque;

use dancu_proto::store::{LogId, Vote};
use tokio::sync::watch;

use super::cache::{Cache, cost};
use super::table::Recovered;
use super::{Done, LogEntry, LogOptions};
use crate::storage::error::StorageError;

/// An operation for the I/O thread.
pub(super) enum Op {
    /// Write entries.
    Append {
        /// The entries, in order.
        entries: Vec<LogEntry>,
        /// The memory that they take.
        cost: usize,
        /// Called once they are durable.
        done: Done,
    },
    /// Write the vote.
    Vote {
        vote: Vote,
        /// Called once it is durable.
        done: Done,
    },
    /// Delete the entries after `last`.
    Truncate {
        /// The last entry to keep.
        last: Option<LogId>,
    },
    /// Delete the entries up to and including `upto`.
    Purge {
        /// The last entry to delete.
        upto: LogId,
    },
    /// Write the sealed entries that one scan finds again, without their seals.
    Unseal {
        /// The index at which the scan starts.
        from: u64,
        /// Called once they are durable.
        done: Done,
    },
}

impl Op {
    fn cost(&self) -> usize {
        match self {
            Self::Append { cost, .. } => *cost,
            Self::Vote { .. } | Self::Truncate { .. } | Self::Purge { .. } | Self::Unseal { .. } => 0,
        }
    }

    /// Takes the callback.
    pub(super) fn into_done(self) -> Option<Done> {
        match self {
            Self::Append { done, .. } | Self::Vote { done, .. } | Self::Unseal { done, .. } => Some(done),
            Self::Truncate { .. } | Self::Purge { .. } => None,
        }
    }
}

/// The operations that the I/O thread takes at once.
#[derive(Default)]
pub(super) struct Drained {
    /// In queue order.
    pub(super) ops: Vec<Op>,
    /// The memory that they take.
    pub(super) bytes: usize,
    /// The commit position, if it must be written too.
    pub(super) committed: Option<Option<LogId>>,
}

/// The state of the I/O thread, which is woken only if necessary.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Sleep {
    /// Running: it will check the queue without being woken.
    Awake,
    /// Waiting briefly: it will check for operations that are not urgent without being woken.
    Dozing,
    /// Waiting until it is woken.
    Asleep,
}

/// The in-memory state of the log, and the operations that wait to be written.
pub(super) struct WriteQueue {
    /// The newest entries.
    pub(super) cache: Cache,
    /// Index of the first entry, or of the next one if the log is empty.
    pub(super) first: u64,
    /// The last entry, or the last purged one if the log is empty.
    pub(super) last: Option<LogId>,
    /// The last entry purged.
    pub(super) purged: Option<LogId>,
    pub(super) vote: Option<Vote>,
    /// The commit position.
    pub(super) committed: Option<LogId>,
    /// True if `committed` is newer than on disk.
    pub(super) committed_changed: bool,
    /// Number of truncations and purges.
    pub(super) epoch: u64,
    /// The state of the I/O thread.
    pub(super) sleep: Sleep,
    /// True once no more operations are accepted.
    pub(super) closed: bool,
    /// The first failure with its full text; nothing is done after it.
    pub(super) failed: Option<String>,
    queue: VecDeque<Op>,
    queued_bytes: usize,
    truncates_queued: usize,
    /// Dropped at a failure, which wakes the tasks that wait for an entry to become durable.
    durable: Option<watch::Sender<Option<LogId>>>,
}

impl WriteQueue {
    /// Starts from the recovered log. Everything in it is durable, because RocksDB synced it while opening.
    pub(super) fn new(
        recovered: &Recovered,
        options: &LogOptions,
        durable: watch::Sender<Option<LogId>>,
    ) -> Self {
        durable.send_replace(recovered.last);
        Self {
            cache: Cache::new(options.cache_bytes),
            first: recovered.first,
            last: recovered.last,
            purged: recovered.purged,
            vote: recovered.vote,
            committed: recovered.committed,
            committed_changed: false,
            epoch: 0,
            sleep: Sleep::Awake,
            closed: false,
            failed: None,
            queue: VecDeque::new(),
            queued_bytes: 0,
            truncates_queued: 0,
            durable: Some(durable),
        }
    }

    /// Returns an error if a failure has stopped the store.
    pub(super) fn check_sound(&self) -> Result<(), StorageError> {
        match &self.failed {
            Some(reason) => Err(StorageError::stopped(reason)),
            None => Ok(()),
        }
    }

    /// Returns an error if the store accepts no more operations.
    pub(super) fn check_open(&self) -> Result<(), StorageError> {
        self.check_sound()?;
        if self.closed {
            return Err(StorageError::stopped("it was closed; everything acknowledged is on disk"));
        }
        Ok(())
    }

    /// True if further appends must wait.
    pub(super) fn is_full(&self, queue_bytes: usize) -> bool {
        self.queued_bytes >= queue_bytes
    }

    /// True if the entries are consecutive and follow the last one. An empty log may start anywhere.
    pub(super) fn follows(&self, entries: &[LogEntry]) -> bool {
        let expected = self.last.map(|last| last.index + 1).or(entries.first().map(|entry| entry.id.index));
        entries.iter().zip(expected.unwrap_or(0)..).all(|(entry, index)| entry.id.index == index)
    }

    /// Appends entries for which [`WriteQueue::follows`] is true.
    pub(super) fn append(&mut self, entries: Vec<LogEntry>, done: Done) {
        if let (None, Some(begin)) = (self.last, entries.first()) {
            self.first = begin.id.index;
        }
        let cost = entries.iter().map(cost).sum();
        for entry in &entries {
            self.cache.push(entry.clone());
        }
        self.last = entries.last().map(|entry| entry.id).or(self.last);
        self.queued_bytes += cost;
        self.queue.push_back(Op::Append { entries, cost, done });
    }

    /// Sets the vote.
    pub(super) fn save_vote(&mut self, vote: Vote, done: Done) {
        self.vote = Some(vote);
        self.queue.push_back(Op::Vote { vote, done });
    }

    /// Removes the entries after `keep`; false if there are none.
    pub(super) fn truncate_after(&mut self, keep: Option<LogId>) -> bool {
        let keep = if index(keep) < index(self.purged) { self.purged } else { keep };
        if index(keep) >= index(self.last) {
            return false;
        }
        self.last = keep;
        self.epoch += 1;
        self.cache.truncate_from(keep.map_or(0, |id| id.index + 1));
        if index(self.durable()) > index(keep) {
            self.set_durable(keep);
        }
        self.truncates_queued += 1;
        self.queue.push_back(Op::Truncate { last: keep });
        true
    }

    /// Removes the entries up to and including `upto`, which may be after the last one; false if they are already removed.
    pub(super) fn purge(&mut self, upto: LogId) -> bool {
        if index(self.purged) >= Some(upto.index) {
            return false;
        }
        self.purged = Some(upto);
        self.first = upto.index + 1;
        self.epoch += 1;
        self.cache.purge_before(self.first);
        if index(self.last) <= Some(upto.index) {
            self.last = Some(upto);
        }
        self.queue.push_back(Op::Purge { upto });
        true
    }

    /// Queues the rewrite of sealed entries, which changes nothing that callers can see.
    pub(super) fn unseal(&mut self, from: u64, done: Done) {
        self.queue.push_back(Op::Unseal { from, done });
    }

    /// Takes operations off the queue, oldest first: at least one if there is any, then as many as the limits allow. The commit
    /// position is included only if the queue is empty afterwards, because on disk it must not be ahead of the entries.
    pub(super) fn drain(&mut self, options: &LogOptions) -> Drained {
        let mut drained = Drained::default();
        while drained.ops.len() < options.batch_ops && drained.bytes < options.batch_bytes {
            let Some(op) = self.queue.pop_front() else { break };
            drained.bytes += op.cost();
            self.truncates_queued -= usize::from(matches!(op, Op::Truncate { .. }));
            drained.ops.push(op);
        }
        self.queued_bytes -= drained.bytes;
        if self.queue.is_empty() && self.committed_changed {
            self.committed_changed = false;
            drained.committed = Some(self.committed);
        }
        drained
    }

    /// True if operations are queued.
    pub(super) fn has_work(&self) -> bool {
        !self.queue.is_empty()
    }

    /// Records that the log is durable up to and including `written`. Entries that a queued truncation will delete do not count,
    /// because they no longer belong to the log.
    pub(super) fn publish(&mut self, written: Option<LogId>) {
        let mut durable = written;
        if self.truncates_queued > 0 {
            for op in &self.queue {
                if let Op::Truncate { last } = op
                    && index(*last) < index(durable)
                {
                    durable = *last;
                }
            }
        }
        self.set_durable(durable);
        self.cache.evict(index(durable));
    }

    /// Stops the store permanently and returns the callbacks, in order.
    pub(super) fn fail(&mut self, reason: String) -> Vec<Done> {
        self.failed = Some(reason);
        self.durable = None;
        self.queued_bytes = 0;
        self.truncates_queued = 0;
        self.queue.drain(..).filter_map(Op::into_done).collect()
    }

    fn durable(&self) -> Option<LogId> {
        self.durable.as_ref().and_then(|sender| *sender.borrow())
    }

    fn set_durable(&self, durable: Option<LogId>) {
        if let Some(sender) = &self.durable {
            sender.send_if_modified(|current| {
                let changed = *current != durable;
                *current = durable;
                changed
            });
        }
    }
}

/// The index of a log id. Positions within one log are compared by index, and `None` sorts before every position.
pub(super) fn index(id: Option<LogId>) -> Option<u64> {
    id.map(|id| id.index)
}
