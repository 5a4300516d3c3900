//! Builds the indexes that a cluster version adds: that of residents in version 5, that of consents in version 6, and the content of the
//! register books in version 7. See `residents`, `rosters` and `books` in `storage::state::apply`.
//!
//! The progress is replicated, so a new leader continues where the last one stopped. A task ends once its index is complete.

use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_domain::level::{FACTS, VERSION_6, VERSION_7};
use dancu_proto::store::Blank;
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;
use dancu_runtime::machine;
use dancu_store::storage::error::StorageError;
use dancu_store::storage::state::StateView;

use dancu_consensus::Consensus;
use dancu_consensus::upgrade_after;

/// Interval between checks on a node that has nothing to do now.
const POLL_INTERVAL: Duration = Duration::from_secs(1);

type IsComplete = fn(&StateView) -> Result<bool, StorageError>;

/// Starts the tasks.
pub fn start(consensus: &Arc<Consensus>) {
    let start = |of, level, step, is_complete| {
        tokio::spawn(build(Arc::downgrade(consensus), of, level, step, is_complete))
    };
    start("residents", FACTS, Op::IndexResidents(Blank {}), StateView::has_resident_index as IsComplete);
    start("consents", VERSION_6, Op::IndexConsents(Blank {}), StateView::has_consent_index);
    start("register books", VERSION_7, Op::CompleteBooks(Blank {}), StateView::has_complete_books);
}

async fn build(consensus: Weak<Consensus>, of: &'static str, level: u32, step: Op, is_complete: IsComplete) {
    let mut pause = POLL_INTERVAL;
    while let Some(consensus) = upgrade_after(&consensus, pause).await {
        pause = POLL_INTERVAL;
        let view = consensus.state.view();
        // The first write of an empty registry may still be made in an earlier cluster version.
        if view.level() < level
            || view.revision() == 0
            || !consensus.leads()
            || consensus.in_service().is_err()
        {
            continue;
        }
        match machine::blocking(move || is_complete(&view)).await {
            Ok(Ok(false)) => {}
            Ok(Ok(true)) | Err(_) => return,
            Ok(Err(error)) => return consensus.fault.declare(format!("a read of its state failed: {error}")),
        }
        match consensus.writer.propose_background(step.clone()).await {
            Ok(reply) if reply.reply == Some(Reply::ResidentsIndexed(true)) => {
                return tracing::info!("built the index of {of}");
            }
            Ok(_) => pause = Duration::ZERO,
            Err(error) => tracing::debug!(?error, "a step of the index of {of} failed; it will be retried"),
        }
    }
}
