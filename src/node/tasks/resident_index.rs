//! Builds the index of residents for the records that predate cluster version 5. See `storage::state::residents`.
//!
//! The progress is replicated, so a new leader continues where the last one stopped. The task ends once the index is complete.

use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_domain::level::FACTS;
use dancu_proto::store::Blank;
use dancu_proto::store::command::Op;
use dancu_runtime::machine;

use crate::raft::replica::{Replica, upgrade_after};

/// Interval between checks on a node that has nothing to do now.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

/// Starts the task.
pub fn start(replica: &Arc<Replica>) {
    tokio::spawn(build(Arc::downgrade(replica)));
}

async fn build(replica: Weak<Replica>) {
    let mut pause = POLL_INTERVAL;
    while let Some(replica) = upgrade_after(&replica, pause).await {
        pause = POLL_INTERVAL;
        let view = replica.state.view();
        // The first write of an empty registry may still be made in an earlier cluster version.
        if view.level() < FACTS || view.revision() == 0 || !replica.leads() || replica.in_service().is_err() {
            continue;
        }
        match machine::blocking(move || view.has_resident_index()).await {
            Ok(Ok(false)) => {}
            Ok(Ok(true)) | Err(_) => return,
            Ok(Err(error)) => return replica.fault.declare(format!("a read of its state failed: {error}")),
        }
        match replica.propose_background(Op::IndexResidents(Blank {})).await {
            Ok(reply) if reply.reply == Some(dancu_proto::store::reply::Reply::ResidentsIndexed(true)) => {
                return tracing::info!("built the index of residents");
            }
            Ok(_) => pause = Duration::ZERO,
            Err(error) => {
                tracing::debug!(?error, "a step of the index of residents failed; it will be retried");
            }
        }
    }
}
