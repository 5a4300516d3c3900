//! Updates metrics when the `storage` module reports an event, so that `storage` itself does not depend on metrics.

use std::sync::Arc;
use std::time::Duration;

use dancu_runtime::activity::Activity;
use dancu_runtime::metrics::Metrics;

use dancu_store::storage::log::LogObserver;
use dancu_store::storage::state::StateObserver;

/// The observer for the stores of one node.
pub struct Observer(pub Arc<Metrics>);

impl LogObserver for Observer {
    fn flushed(&self, entries: usize, bytes: usize, took: Duration) {
        self.0.observe_fsync(took, entries);
        self.0.log_bytes_total.inc_by(bytes as u64);
    }

    fn queue_depth(&self, ops: usize) {
        self.0.log_queue_depth.set(ops as u64);
    }

    fn activity(&self) -> Option<&Activity> {
        Some(&self.0.disk.log)
    }
}

impl StateObserver for Observer {
    fn applied(&self, entries: usize, took: Duration) {
        self.0.observe_apply(took, entries);
    }

    fn compacted(&self, versions: u32) {
        self.0.history_compacted_versions_total.inc_by(versions.into());
    }

    fn snapshot_progress(&self, progress: Option<(u64, u64)>) {
        self.0.set_background("snapshot", progress);
    }

    fn decided_otherwise(&self, index: u64) {
        // Log only the first mismatch: states that have diverged also differ at every later entry.
        if self.0.decisions_differ_total.inc() == 0 {
            tracing::error!(
                entry = index,
                "the leader evaluated a log entry on a different state than this node's, or differently by the same rules: the \
                 state of one of them is wrong, or dancu has a bug. `dancu cluster status` shows which node stops serving"
            );
        }
    }
}
