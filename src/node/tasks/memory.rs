//! Keeps the gauges of the caches and memtables current, and rechecks the in-memory projection against the tables.

use std::sync::Arc;
use std::time::Duration;

use dancu_proto::cluster::NodeProblem;
use dancu_runtime::background::Pace;
use dancu_runtime::machine;
use dancu_runtime::metrics::{Metrics, PROJECTION};
use dancu_store::storage::state::StateStore;

use dancu_consensus::Consensus;
use dancu_consensus::upgrade_after;
use dancu_store::audit::Audit;

const INTERVAL: Duration = Duration::from_secs(1);

/// The records that are rechecked in each interval. A pass over 100 million people takes five days.
const RECHECKED: usize = 256;

/// Starts the task. It ends with its owner.
pub fn start(consensus: &Arc<Consensus>, audit: Option<Arc<Audit>>) {
    let (stopping, weak) = (consensus.stopping.clone(), Arc::downgrade(consensus));
    tokio::spawn(stopping.run_until_cancelled_owned(async move {
        while let Some(consensus) = upgrade_after(&weak, INTERVAL).await {
            let audit = audit.clone();
            // Not on a background thread: the step may hold up the writer, and must end before the process exits.
            let step = machine::blocking(move || {
                let (log, state, metrics) = (&consensus.log, &consensus.state, &consensus.metrics);
                metrics.log_memory_bytes.set(log.memory());
                if let Some(bytes) = audit.and_then(|it| it.archive().index_buffer_bytes()) {
                    metrics.audit_index_buffer_bytes.set(bytes);
                }
                report(state, metrics);
                Pace::urgent().piece(|| recheck(state, metrics));
            });
            if step.await.is_err() {
                return;
            }
        }
    }));
}

/// The problem of a projection that does not fit, as of the last report.
pub fn problem(consensus: &Consensus) -> Option<NodeProblem> {
    let needs_mb = consensus.metrics.projection_needed_bytes.get().div_ceil(1 << 20);
    let (people, all) = (consensus.metrics.projection_people.get(), consensus.state.applied().persons);
    (needs_mb > 0).then(|| NodeProblem {
        kind: "projection".to_owned(),
        detail: format!(
            "its projection holds only {people} of {all} people in memory, so the others are verified from disk, more slowly. Add \
             memory, or raise storage.projection_mb to at least {needs_mb}, and restart it"
        ),
    })
}

fn report(state: &StateStore, metrics: &Metrics) {
    let memory = state.memory();
    metrics.projection_needed_bytes.set(memory.projection_needs.unwrap_or(0));
    metrics.block_cache_bytes.set(memory.block_cache);
    metrics.row_cache_bytes.set(memory.row_cache);
    metrics.memtable_bytes.set(memory.memtables);
    metrics.projection_bytes.set(memory.projection);
    metrics.projection_people.set(memory.projected_people);
    metrics.set_background(PROJECTION, memory.loading.map(|all| (memory.projected_people, all)));
}

fn recheck(state: &StateStore, metrics: &Metrics) {
    match state.recheck_projection(RECHECKED) {
        Ok(true) => {}
        Ok(false) => {
            metrics.projection_mismatches_total.inc();
            tracing::error!(
                "the in-memory projection differs from a record, so verifications now read from disk: check this machine's memory, \
                 restart the node, and report this as a bug"
            );
        }
        // Reporting a corrupt file is left to the scrub, which also remembers it across restarts.
        Err(error) => tracing::debug!(%error, "cannot recheck the projection"),
    }
}
