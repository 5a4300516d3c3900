//! Retention of old record versions. A version is kept for the retention period after a newer version has replaced it. Then the
//! leader proposes a command that deletes it.
//!
//! The command specifies a cutoff time, not the individual versions. Every node works out from the log which versions to delete
//! (see compaction in `storage::state`), so a command that is proposed twice, or by a former leader, does no harm. Each command
//! deletes only a few versions, so that it does not delay writes for long. No command is proposed while there is nothing to
//! delete.
//!
//! The cutoff is computed from the timestamps of log entries, which a single wrong clock cannot shift: see `clocks.rs`. Nor can a single
//! wrong setting: the leader asks the other voters for theirs, and applies the longest period.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_proto::cluster::Retention;
use dancu_proto::store::command::Op;
use dancu_proto::store::{CompactHistory, reply};
use dancu_runtime::machine;
use tokio::time::Instant;

use dancu_consensus::Consensus;
use dancu_consensus::ProposeError;
use dancu_consensus::upgrade_after;

/// Maximum number of versions that one log entry deletes.
const STEP: u32 = 128;

/// The shortest and the longest interval between checks.
const POLL_INTERVAL: (Duration, Duration) = (Duration::from_millis(100), Duration::from_mins(1));

/// Starts the task, unless the retention is unlimited. It ends with its owner.
pub fn start(consensus: &Arc<Consensus>, retention_ms: u64) {
    if retention_ms > 0 {
        tokio::spawn(enforce_retention(Arc::downgrade(consensus), retention_ms));
    }
}

async fn enforce_retention(consensus: Weak<Consensus>, retention_ms: u64) {
    // Check every tenth of the retention period, because tests use very short periods.
    let look = Duration::from_millis(retention_ms / 10).clamp(POLL_INTERVAL.0, POLL_INTERVAL.1);
    // The agreed period, and when the voters were asked for it. A hung voter must not delay every step.
    let mut agreed: Option<(u64, Instant)> = None;
    let mut pause = Duration::ZERO;
    while let Some(consensus) = upgrade_after(&consensus, pause).await {
        if agreed.is_none_or(|(_, asked)| asked.elapsed() > POLL_INTERVAL.1) {
            agreed = agreed_period(&consensus, retention_ms, |it| it.history_ms)
                .await
                .map(|period| (period, Instant::now()));
        }
        pause = match agreed {
            Some((period, _)) if step(&consensus, period).await => Duration::ZERO,
            _ => {
                agreed = None;
                look
            }
        };
    }
}

/// The longest retention period among the voters that respond, as `setting` selects it. `None` if this node is not the leader, if no
/// quorum responds, or if one of them keeps the data forever. A voter of release 0.3.0 reports no period, and counts as agreeing.
pub(super) async fn agreed_period(
    consensus: &Consensus,
    own: u64,
    setting: fn(Retention) -> u64,
) -> Option<u64> {
    if !consensus.leads() {
        return None;
    }
    let asked = consensus.others().filter(|(_, voter)| *voter).map(|(member, _)| async move {
        let status = consensus.calls.status(&member).await.ok()?;
        Some((member.node_id, status.retention.map_or(own, setting)))
    });
    let mut periods: BTreeMap<u64, u64> =
        futures::future::join_all(asked).await.into_iter().flatten().collect();
    periods.insert(consensus.identity.node_id, own);
    let has_quorum = consensus.is_majority(|id| periods.contains_key(id));
    periods.values().copied().max().filter(|_| has_quorum && periods.values().all(|period| *period > 0))
}

/// Deletes one batch of versions, if this node is the leader and any are due. Returns true if there may be more.
async fn step(consensus: &Consensus, retention_ms: u64) -> bool {
    if !consensus.leads() || consensus.in_service().is_err() {
        return false;
    }
    let Some(now_ms) = consensus.entry_time().await else { return false };
    let superseded_before_ms = now_ms.saturating_sub(retention_ms);
    let state = consensus.state.clone();
    let looked = machine::blocking(move || state.has_superseded_before(superseded_before_ms)).await;
    match looked {
        Ok(Ok(true)) => {}
        Ok(Ok(false)) | Err(_) => return false,
        Ok(Err(error)) => {
            consensus.fault.declare(format!("a read of its state failed: {error}"));
            return false;
        }
    }
    let op = Op::CompactHistory(CompactHistory {
        superseded_before_ms,
        max_versions: STEP,
        write_log_start: None,
    });
    match consensus.writer.propose_background(op).await.map(|reply| reply.reply) {
        Ok(Some(reply::Reply::Compacted(versions))) => {
            tracing::debug!(versions, "compacted the history");
            versions == STEP
        }
        Ok(_) | Err(ProposeError::NotLeader(_)) => false,
        Err(error) => {
            tracing::debug!(?error, "compacting the history failed; it will be retried");
            false
        }
    }
}
