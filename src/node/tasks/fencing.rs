//! Fencing: stops the voters of the old cluster after a recovery, so that the old and the new cluster never serve at the same
//! time.
//!
//! A *recovery* creates a new cluster from one surviving node after quorum was lost. The new leader then sends `Peer.Fence` to
//! each voter of the old cluster every few seconds, until that voter gives a final response:
//!
//! - A voter that has been cut off from the old cluster's quorum stops serving permanently, but keeps its data. An operator can
//!   move it to the new cluster with `dancu recover join`.
//! - A voter refuses to stop if it has been in uninterrupted contact with a quorum since before the recovery. In that case the
//!   old cluster is healthy, and the recovery was a mistake, which must not stop it. The voter and the new leader both log an
//!   error.
//!
//! **Authorization.** A voter accepts `Peer.Fence` only from a node that the old cluster's membership lists as *central*
//! (eligible to vote). The other nodes, called *provincial*, are always learners, and must not be able to shut down the cluster.
//! If the surviving node was provincial, the old voters therefore keep serving, and the new leader logs a message that asks
//! operators to stop them.
//!
//! Unreachable nodes and nodes that run an earlier release are not fenced either. Even without fencing, a node of the old cluster
//! rejects clients that have already used the new cluster (see `service::lineage`).

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use dancu_proto::cluster::Member;
use dancu_proto::peer::{FenceRequest, FenceResponse};
use dancu_proto::store::{Lineage, Recovery};
use dancu_runtime::machine::now_ms;
use futures::future::join_all;
use parking_lot::Mutex;
use tokio::time::Instant;
use tonic::Code;

use crate::raft::peer::channel::To;
use crate::raft::peer::client;
use crate::raft::replica::{Replica, upgrade_after};

/// Interval of the task.
const INTERVAL: Duration = Duration::from_secs(2);

/// A node that has not completed a ReadIndex round for this long counts as isolated. An election takes less time.
const ISOLATED: Duration = Duration::from_secs(30);

/// Maximum clock skew between two machines.
const MAX_SKEW: Duration = Duration::from_secs(60);

/// When this node's current period of uninterrupted contact with a quorum began.
#[derive(Default)]
pub struct ContactTime(Mutex<Option<Instant>>);

impl ContactTime {
    /// Records how long ago this node was last confirmed by a ReadIndex round.
    fn record(&self, age: Option<Duration>) {
        let mut since = self.0.lock();
        *since = match age {
            Some(age) if age < ISOLATED => since.or_else(|| Some(Instant::now())),
            _ => None,
        };
    }

    /// How long the current period of contact has lasted.
    fn elapsed(&self) -> Duration {
        let since = *self.0.lock();
        since.map_or(Duration::ZERO, |since| since.elapsed())
    }
}

/// True if a node's contact began before the recovery.
fn had_contact_since(contact_time: Duration, since_recovery: Duration) -> bool {
    contact_time > since_recovery + MAX_SKEW
}

/// Starts the task; it ends with the replica.
pub fn start(replica: &Arc<Replica>) {
    tokio::spawn(run(Arc::downgrade(replica)));
}

async fn run(replica: Weak<Replica>) {
    let mut settled = BTreeSet::new();
    while let Some(replica) = upgrade_after(&replica, INTERVAL).await {
        if replica.in_service().is_err() || replica.stopping.is_cancelled() {
            return;
        }
        replica.contact_time.record(replica.barrier.age());
        let recovery = replica.state.view().policies().recovery().cloned();
        if let Some(recovery) = recovery.filter(|_| replica.leads()) {
            fence(&replica, &recovery, &mut settled).await;
        }
    }
}

/// Sends the request to all former voters that have not given a final response.
async fn fence(replica: &Replica, recovery: &Recovery, settled: &mut BTreeSet<u64>) {
    let request =
        FenceRequest { cluster_id: replica.identity.cluster_id.clone(), lineage: recovery.lineage.clone() };
    let open = recovery.former_voters.iter().filter(|voter| !settled.contains(&voter.node_id));
    let requests = open.map(|voter| fence_voter(replica, voter, request.clone()));
    settled.extend(join_all(requests).await.into_iter().flatten());
}

/// Returns the voter's id when no further request is needed.
async fn fence_voter(replica: &Replica, voter: &Member, request: FenceRequest) -> Option<u64> {
    let to = To { id: 0, name: Some(&voter.name), address: &voter.peer_address };
    match client::fence(replica.calls.me(), to, request).await {
        Ok(FenceResponse { refused }) if refused.is_empty() => {
            tracing::info!("{} has left service, because its former cluster has ended", voter.name);
        }
        Ok(FenceResponse { refused }) => tracing::error!("{} stays in service: {refused}", voter.name),
        Err(status) if matches!(status.code(), Code::Unimplemented | Code::PermissionDenied) => {
            tracing::error!(
                "{} is still in service as a voter of the former cluster and does not accept that it has ended: stop it, or clients may \
             write to both",
                voter.name
            );
        }
        Err(_) => return None,
    }
    Some(voter.node_id)
}

impl Replica {
    /// Makes this node stop serving because a recovered cluster has replaced its own. Returns the reason if this node refuses,
    /// and an empty string otherwise.
    pub async fn end_cluster(&self, cluster_id: &str, lineage: &Lineage) -> String {
        if self.identity.cluster_id == cluster_id {
            // This node has already joined the new cluster.
            return String::new();
        }
        let Some(fork) = lineage.forks.iter().find(|fork| fork.cluster_id == self.identity.cluster_id) else {
            return format!("this node belongs to another cluster, {}", self.identity.cluster_id);
        };
        let since_recovery = Duration::from_millis(now_ms().saturating_sub(fork.at_ms));
        if had_contact_since(self.contact_time.elapsed(), since_recovery) {
            let why = format!(
                "cluster {} never lost its majority, and cluster {cluster_id} was recovered from one of its nodes by mistake: stop that one, \
                 empty its folders and add its nodes here again",
                self.identity.cluster_id
            );
            tracing::error!("{why}");
            return why;
        }
        let reason = format!(
            "its cluster has ended: a majority of it was lost, and cluster {cluster_id} continues the register. This node keeps its \
             data: `dancu recover join` moves it to that cluster."
        );
        if let Err(error) = self.incarnations.mark_outdated(reason.clone()).await {
            tracing::error!(%error, "the data folder could not be marked as outdated");
        }
        self.fault.declare(reason);
        String::new()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn seconds(seconds: u64) -> Duration {
        Duration::from_secs(seconds)
    }

    #[tokio::test(start_paused = true)]
    async fn node_without_contact_starts_over() {
        let contact_time = ContactTime::default();
        contact_time.record(Some(seconds(1)));
        tokio::time::advance(seconds(3600)).await;
        // A gap as short as an election is not an interruption.
        contact_time.record(Some(seconds(12)));
        assert_eq!(contact_time.elapsed(), seconds(3600));
        contact_time.record(Some(ISOLATED));
        assert_eq!(contact_time.elapsed(), Duration::ZERO);
        contact_time.record(None);
        contact_time.record(Some(seconds(1)));
        tokio::time::advance(seconds(5)).await;
        assert_eq!(contact_time.elapsed(), seconds(5));
    }

    #[test]
    fn cluster_with_constant_contact_is_not_ended() {
        assert!(had_contact_since(seconds(7200), seconds(600)), "recovered by mistake, ten minutes ago");
        assert!(!had_contact_since(seconds(300), seconds(600)), "it came back after the recovery");
        assert!(!had_contact_since(seconds(30), seconds(0)), "the other clock is ahead");
    }
}
