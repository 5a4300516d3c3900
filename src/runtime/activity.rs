//! Tracks disk operations while they are in progress, so that a monitor can detect one that hangs. A latency histogram cannot do
//! this, because it records an operation only when it ends.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;

/// The table read activity of each thread in this process.
static READERS: Mutex<Vec<Weak<Activity>>> = Mutex::new(Vec::new());

thread_local! {
    /// One for each thread, so that readers share no counter.
    static READER: Arc<Activity> = {
        let (reader, mut all) = (Arc::default(), READERS.lock());
        all.retain(|other| other.strong_count() > 0);
        all.push(Arc::downgrade(&reader));
        reader
    };
}

/// Runs a table read and tracks it while it is in progress. Works on any thread. Calls must not be nested.
pub fn reading<T>(read: impl FnOnce() -> T) -> T {
    READER.with(|reader| {
        let _reading = reader.begin();
        read()
    })
}

/// The reads in progress in this process, each identified by its thread and its operation.
pub fn reads() -> Vec<(usize, u64)> {
    let current = |reader: &Weak<Activity>| Some((reader.as_ptr().addr(), reader.upgrade()?.current()?));
    READERS.lock().iter().filter_map(current).collect()
}

/// The operations of a node that wait for its disk.
#[derive(Debug, Default)]
pub struct DiskActivity {
    /// Writing and syncing the Raft log.
    pub log: Activity,
    /// Applying entries to the state, or freezing it for a snapshot.
    pub apply: Activity,
    /// Writing and syncing the audit log.
    pub audit: Activity,
}

/// Tracks a sequence of operations that run one at a time. The counter is odd while an operation is in progress.
#[derive(Debug, Default)]
pub struct Activity(AtomicU64);

impl Activity {
    /// Marks an operation as in progress until the returned guard is dropped.
    pub fn begin(&self) -> Operation<'_> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Operation(self)
    }

    /// The number of the operation in progress, if any. Operations are numbered consecutively.
    pub fn current(&self) -> Option<u64> {
        Some(self.0.load(Ordering::Relaxed)).filter(|count| count % 2 == 1).map(|count| count / 2)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn read_is_listed_only_while_it_is_in_progress() {
        assert_eq!([reading(reads).len(), reads().len()], [1, 0]);
        assert_ne!(reading(reads), reading(reads));
    }
}
