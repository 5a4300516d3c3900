//! Issues disk reads in parallel, ahead of work that would otherwise wait for them one at a time: a batch of lookups, the
//! leader's decisions, and applying entries.
//!
//! A prefetch only fills caches. It ignores errors, because the real read reports them, and it never affects a result.

use bytes::Bytes;
use dancu_domain::command;
use dancu_proto::store::Command;
use dancu_runtime::reads;
use futures::executor::block_on;
use rocksdb::{PerfContext, PerfMetric};

use super::staged::Tables;
use super::tables::{Table, request_key};
use super::{Live, StateStore, StateView};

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

impl StateStore {
    /// Decides a command on the applied state and discards the result, so that the rows that it reads are in the caches.
    pub fn dry_run(&self, command: &Command) {
        let Live { generation, position } = self.live();
        if let Some(context) = command.context.as_ref().filter(|context| !context.request_id.is_empty()) {
            drop(generation.value(Table::Request, &request_key(&context.agency_id, &context.request_id)));
        }
        let mut tables = Tables::new(&generation);
        tables.policies = Some(position.policies.clone());
        drop(command::decide(&tables, position.counters, command));
    }

    /// Prepares an entry that is about to be applied, and starts reading the records that it replaces if they are likely to need the
    /// disk. `changes` is an encoded `store::Changes`. Does not wait.
    pub fn prefetch_replaced(&self, changes: &Bytes) {
        self.live().generation.prepared.receive(changes);
    }
}
