//! Reads the rows of a write before the write joins the queue. The leader decides one write at a
//! time, so it would otherwise have only one disk read in flight.
//!
//! The rows are found by a *dry run*: the write is decided on the read pool, and the result is
//! discarded. That doubles the CPU time of a decision, so dry runs are made only while writes need
//! the disk. Disk reads earn credit, and each dry run spends some.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use dancu_domain::command::entropy_bytes;
use dancu_proto::store::command::Op;
use dancu_proto::store::{Command, WriteSet};
use dancu_runtime::reads;
use futures::future::join_all;

use super::MAX_INLINE_BYTES;
use super::submission::writes_of;
use crate::health::stall::Stalls;
use dancu_store::storage::state::{StateStore, counting_reads};

/// Dry runs continue while at least one in this many writes reads a block.
const WRITES_PER_READ: u64 = 4;

/// The maximum credit, in writes. After this many writes without a disk read, dry runs stop.
const MAX_CREDIT: u64 = 1024;

/// The maximum number of concurrent dry runs for one command with many writes.
const MAX_PARTS: usize = reads::THREADS / 2;

/// Decides whether writes need a dry run, and makes it. Cheap to clone.
#[derive(Clone)]
pub struct Prefetcher {
    state: StateStore,
    stalls: Stalls,
    credit: Arc<AtomicU64>,
}

impl Prefetcher {
    /// Starts without credit.
    pub fn new(state: StateStore, stalls: Stalls) -> Self {
        Self { state, stalls, credit: Arc::default() }
    }

    /// True if the next write is likely to need the disk.
    pub fn is_worthwhile(&self) -> bool {
        self.credit.load(Ordering::Relaxed) > 0
    }

    /// Records that the real decisions of these commands read `blocks` from the disk.
    pub fn decided(&self, commands: &[Command], blocks: u64) {
        let writes = commands.iter().map(writes_of).sum::<usize>() as u64;
        self.update_credit((blocks * WRITES_PER_READ).saturating_sub(writes), 0);
    }

    /// Returns once the rows that the command reads are in the caches. `bytes` is its encoded size.
    pub async fn prefetch(&self, command: &Command, bytes: usize) {
        let mut parts = parts(command);
        if bytes <= MAX_INLINE_BYTES {
            let total_writes = writes_of(command);
            parts.retain(|part| reads::cached(|| self.state.dry_run(part)).is_none());
            self.update_credit(0, total_writes.saturating_sub(parts.iter().map(writes_of).sum()) as u64);
        }

        let dry_run = |part: Command| {
            let this = self.clone();
            let waits = self.stalls.write_waits();
            reads::on_pool(move || {
                let ((), blocks) = counting_reads(|| this.state.dry_run(&part));
                this.update_credit(blocks * WRITES_PER_READ, writes_of(&part) as u64);
                drop(waits);
            })
        };
        join_all(parts.into_iter().map(dry_run)).await;
    }

    fn update_credit(&self, earned: u64, spent: u64) {
        let updated = |credit: u64| (credit + earned).saturating_sub(spent).min(MAX_CREDIT);
        // Concurrent updates may be lost, which matters little.
        self.credit.store(updated(self.credit.load(Ordering::Relaxed)), Ordering::Relaxed);
    }
}

/// Splits a command into commands that together read about the same rows. Their random bytes are
/// zeros.
fn parts(command: &Command) -> Vec<Command> {
    let part = |op| {
        let part = Command { context: command.context.clone(), op, ..Command::default() };
        Command { entropy: vec![0; entropy_bytes(&part)].into(), ..part }
    };
    let Some(Op::WriteSet(WriteSet { writes, atomicity })) = &command.op else {
        return vec![part(command.op.clone())];
    };
    let sets = writes.chunks(writes.len().div_ceil(MAX_PARTS).max(1));
    sets.map(|writes| part(Some(Op::WriteSet(WriteSet { writes: writes.to_vec(), atomicity: *atomicity }))))
        .collect()
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::Write;

    use super::*;
    use dancu_store::storage::state::StateOptions;

    fn set(writes: usize) -> Command {
        let set = WriteSet { writes: vec![Write::default(); writes], ..WriteSet::default() };
        Command { op: Some(Op::WriteSet(set)), ..Command::default() }
    }

    #[test]
    fn parts_are_few_and_cover_all_writes() {
        for writes in [0, 1, MAX_PARTS, MAX_PARTS + 1, 1000] {
            let parts = parts(&set(writes));
            assert!(parts.len() <= MAX_PARTS && parts.len() >= writes.min(MAX_PARTS / 2));
            assert_eq!(parts.iter().map(|part| part.writes().len()).sum::<usize>(), writes);
        }
    }

    #[tokio::test]
    async fn dry_runs_start_with_disk_reads_and_end_without_them() {
        let directory = tempfile::tempdir().unwrap();
        let state = StateStore::open(directory.path(), &StateOptions::default(), Arc::new(())).unwrap();
        let prefetcher = Prefetcher::new(state, Stalls::default());

        prefetcher.decided(&[set(1000)], 100);
        assert!(!prefetcher.is_worthwhile(), "an import with few reads would only get slower");

        for bytes in [0, MAX_INLINE_BYTES + 1] {
            prefetcher.decided(&[set(1)], 1);
            for _write in 1..WRITES_PER_READ {
                assert!(prefetcher.is_worthwhile());
                prefetcher.prefetch(&set(1), bytes).await;
            }
            assert!(!prefetcher.is_worthwhile());
        }
    }
}
