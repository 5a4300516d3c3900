//! Issues the disk reads of a batch of lookups in parallel.

use dancu_runtime::reads;
use futures::executor::block_on;
use rocksdb::{PerfContext, PerfMetric};

use super::view::StateView;

/// Runs `work`, and also returns the number of blocks that it read from table files.
pub fn counting_reads<T>(work: impl FnOnce() -> T) -> (T, u64) {
    let of_this_thread = PerfContext::default();
    let before = of_this_thread.metric(PerfMetric::BlockReadCount);
    (work(), of_this_thread.metric(PerfMetric::BlockReadCount) - before)
}

impl StateView {
    /// Returns the result of `read` for each item. Items that need the disk are read concurrently on the read pool, so `read`
    /// must have no side effects. Blocks, and must not be called on the pool.
    pub fn read_each<'a, I: Clone + Send + 'static, T: Send + 'static>(
        &self,
        items: impl Iterator<Item = &'a I>,
        read: fn(&Self, &I) -> T,
    ) -> Vec<T> {
        let start = |item: &I| {
            reads::cached(|| read(self, item)).ok_or_else(|| {
                let (view, item) = (self.clone(), item.clone());
                reads::on_pool(move || read(&view, &item))
            })
        };
        let started: Vec<_> = items.map(start).collect();
        // Waiting for the last read first saves most wake-ups.
        let finish = |started: Result<T, _>| started.unwrap_or_else(|read| reads::waiting(|| block_on(read)));
        let mut results: Vec<T> = started.into_iter().rev().map(finish).collect();
        results.reverse();
        results
    }
}
