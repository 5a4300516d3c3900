//! The audit logs of former members, which exist only as copies on the central nodes. After a restore, all earlier logs are of this
//! kind.
//!
//! - Each voter fetches from the other voters what its own copies lack, so a new central node gets the whole audit trail.
//! - The last records of such a log may be lost. Searches report these gaps, and proofs use the last checkpoint before them.
//!
//! The same two peer calls also supply the backup with all logs (see `archiving::trail`).
//!
//! # Deliberately absent
//! A gap for every removed node. If a node is removed while it is unreachable, it may have records that it never signed and that no
//! central node has fetched. Nothing shows whether it has.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use dancu_proto::WRITE_LOG;
use dancu_proto::cluster::Member;
use dancu_proto::registry::{AuditGap, Checkpoint, LogCoverage};
use dancu_proto::store::{AuditExcerpt, AuditLogExtent};
use futures::future::join_all;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout_at};
use tonic::Status;

use crate::raft::error::Error;
use crate::raft::leader;
use crate::raft::replica::Replica;
use dancu_store::audit::{self, Audit, gaps};

/// Timeout for one peer call.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum bytes of records in an excerpt.
const EXCERPT_BYTES: usize = 4 << 20;

/// Describes the logs that this node has.
///
/// # Errors
/// `UNAVAILABLE` when the disk fails.
pub async fn list(replica: &Replica) -> Result<Vec<AuditLogExtent>, Status> {
    let Some(audit) = replica.audit.clone() else { return Ok(Vec::new()) };
    audit::blocking(move || audit.extents()).await.map_err(unavailable)?.map_err(unavailable)
}

/// Reads an excerpt of one of those logs.
///
/// # Errors
/// `UNAVAILABLE` when the log cannot be read.
pub async fn read(replica: &Replica, node_id: u64, from: u64) -> Result<AuditExcerpt, Status> {
    let audit = replica.audit.clone().ok_or_else(|| unavailable("this node has no audit log"))?;
    let reading = audit::blocking(move || audit.excerpt(node_id, from, EXCERPT_BYTES));
    reading.await.map_err(unavailable)?.map_err(unavailable)
}

fn unavailable(error: impl ToString) -> Status {
    Status::unavailable(error.to_string())
}

fn is_former(replica: &Replica, node_id: u64) -> bool {
    node_id != WRITE_LOG && node_id != replica.identity.node_id && !leader::is_member(&replica.raft, node_id)
}

/// Fetches what the other voters have of the logs of former members, until `deadline`.
pub async fn fetch_former(replica: &Replica, audit: &Arc<Audit>, deadline: Instant) {
    // Only one voter sends records at a time, so that none is transferred twice.
    let turn = &Mutex::new(());
    let voters = leader::others(&replica.raft).filter(|(_, is_voter)| *is_voter);
    let fetching = voters.map(|(voter, _)| async move {
        if let Ok(Err(error)) = timeout_at(deadline, fetch_from(replica, audit, &voter, turn)).await {
            tracing::debug!(node_id = voter.node_id, %error, "fetching the audit logs of former members failed");
        }
    });
    join_all(fetching).await;
}

async fn fetch_from(
    replica: &Replica,
    audit: &Arc<Audit>,
    voter: &Member,
    turn: &Mutex<()>,
) -> Result<(), Status> {
    let logs = replica.calls.list_audit_logs(voter, TIMEOUT).await?;
    let _turn = turn.lock().await;
    let mut outcome = Ok(());
    for log in logs {
        if is_former(replica, log.node_id) {
            // One unusable log must not prevent fetching the others.
            outcome = outcome.and(fetch_log(replica, audit, voter, log).await);
        }
    }
    outcome
}

/// Fetches the records and checkpoints that a voter's copy has beyond this node's copy.
async fn fetch_log(
    replica: &Replica,
    audit: &Arc<Audit>,
    voter: &Member,
    theirs: AuditLogExtent,
) -> Result<(), Status> {
    let (node_id, mut last) = (theirs.node_id, None);
    loop {
        let copies = audit.clone();
        let own = audit::blocking(move || copies.extent(node_id)).await.map_err(unavailable)?;
        let own = own.unwrap_or_default();
        // An excerpt has only the checkpoints that end at one of its records.
        let from = if theirs.signed > own.signed { own.size.min(theirs.signed - 1) } else { own.size };
        if from >= theirs.size || last.replace(from) == Some(from) {
            return Ok(());
        }
        let excerpt = replica.calls.read_audit_excerpt(voter, node_id, from, TIMEOUT).await?;
        let committed = replica.state.audit_checkpoint(node_id).map_err(unavailable)?;
        let (key, copies) = (committed.unwrap_or_default().public_key, audit.clone());
        let extend = move || copies.extend_copy(node_id, &excerpt, theirs.size, &key);
        audit::blocking(extend).await.map_err(unavailable)?.map_err(unavailable)?;
    }
}

/// The newest checkpoint of another node's log for which this node can give proofs, or soon can. This is the committed one, with
/// two exceptions for former members. Records that it covers may be lost. And after a point-in-time recovery, the log continues
/// beyond it.
///
/// # Errors
/// [`Error::Fault`] when the disk fails.
pub async fn checkpoint(replica: &Replica, node_id: u64) -> Result<Option<Checkpoint>, Error> {
    let committed = replica.state.audit_checkpoint(node_id)?;
    let Some(audit) = replica.audit.clone().filter(|_| is_former(replica, node_id)) else {
        return Ok(committed);
    };
    let choose = move || {
        let (Some(copy), Some(stored)) = (audit.extent(node_id), audit.last_checkpoint(node_id)) else {
            return committed;
        };
        let is_fetching = copy.size < copy.known;
        let is_better = |it: &Checkpoint| it.size >= stored.size && (it.size <= copy.size || is_fetching);
        committed.filter(is_better).or(Some(stored))
    };
    Ok(audit::blocking(choose).await?)
}

/// Adds the lost parts of the logs of former members to the coverage of a search.
///
/// # Errors
/// [`Error::Fault`] when the disk fails.
pub async fn with_gaps(
    replica: &Replica,
    audit: &Arc<Audit>,
    mut coverage: Vec<LogCoverage>,
) -> Result<Vec<LogCoverage>, Error> {
    let ids = (1..replica.state.applied().next_node_id).filter(|node_id| is_former(replica, *node_id));
    let mut former: BTreeMap<u64, Vec<AuditGap>> = ids.map(|node_id| (node_id, Vec::new())).collect();
    for gap in replica.calls.me().lineage.forks.iter().flat_map(|fork| &fork.audit_gaps) {
        former.entry(gap.node_id).and_modify(|recorded| recorded.push(gap.clone()));
    }
    let (audit, state) = (audit.clone(), replica.state.clone());
    let add = move || {
        for (node_id, recorded) in former {
            let listed = coverage.iter().position(|of| of.node_id == node_id);
            let mut present = audit.present(node_id);
            // Records that another central node has are not lost.
            present.size = listed.map_or(0, |at| coverage[at].known).max(present.size);
            let mut gaps = gaps::remaining(&recorded, present, state.audit_checkpoint(node_id)?.as_ref());
            if let Some(row) = state.node(node_id)? {
                gaps.iter_mut().for_each(|gap| gap.name.clone_from(&row.name));
            }
            // Nobody polls a former member, so this is the time up to which its log is known to be complete.
            let end = gaps.iter().find(|gap| gap.from_position >= present.size);
            let asked_at_ms = end.map_or(present.last_ms, |gap| gap.from_ms).max(1);
            let known = present.size;
            match listed {
                Some(at) => coverage[at] = LogCoverage { known, asked_at_ms, gaps, ..coverage[at].clone() },
                None if gaps.is_empty() => {}
                None => {
                    coverage.push(LogCoverage {
                        node_id,
                        known,
                        asked_at_ms,
                        gaps,
                        ..LogCoverage::default()
                    });
                }
            }
        }
        Ok::<_, Error>(coverage)
    };
    audit::blocking(add).await?
}
