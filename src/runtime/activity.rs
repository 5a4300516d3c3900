//! Marks disk operations while they are in progress, so that a monitor can tell when one hangs. A histogram of durations cannot: it
//! learns of an operation only at its end.

use std::sync::atomic::{AtomicU64, Ordering};

/// The operations of a node that wait for its disk.
#[derive(Debug, Default)]
pub struct DiskActivity {
    /// Writing and syncing the Raft log.
    pub log: Activity,
    /// Applying entries to the state, or freezing it for a snapshot.
    pub apply: Activity,
    /// Reading the state to decide writes, on the leader.
    pub decide: Activity,
    /// Writing and syncing the audit log.
    pub audit: Activity,
}

/// Operations that run one at a time. The counter is odd while one is in progress.
#[derive(Debug, Default)]
pub struct Activity(AtomicU64);

impl Activity {
    /// Marks an operation until the result is dropped.
    pub fn begin(&self) -> Operation<'_> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Operation(self)
    }

    /// A number that identifies the operation in progress, if any.
    pub fn current(&self) -> Option<u64> {
        Some(self.0.load(Ordering::Relaxed)).filter(|count| count % 2 == 1)
    }
}

/// An operation in progress.
#[must_use]
pub struct Operation<'a>(&'a Activity);

impl Drop for Operation<'_> {
    fn drop(&mut self) {
        self.0.0.fetch_add(1, Ordering::Relaxed);
    }
}
