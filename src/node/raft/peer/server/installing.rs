//! Checks and installs a snapshot, and holds back entries until then. See `peer::receiving`.

use std::time::Duration;

use dancu_proto::cluster::{NodeRole, StallCause};
use dancu_proto::peer::{AppendRequest, SendSnapshotResponse};
use dancu_proto::store::SnapshotManifest;
use dancu_store::storage::error::StorageError;
use tokio::time::{Instant, sleep};
use tonic::Status;

use super::{Offered, fatal, malformed};
use crate::raft::convert;
use crate::raft::peer::receiving::POLL_INTERVAL;
use crate::raft::peer::snapshot;
use crate::raft::replica::Replica;
use crate::raft::types::{RaftSnapshot, Vote};

/// How long a request is held before it is rejected. The leader then repeats it, which takes bandwidth from the
/// snapshot, so this is just below the time after which the leader would give up (`stream_end::RESPONSE_TIMEOUT`).
const MAX_HOLD: Duration = Duration::from_secs(25);

/// Holds a request with entries back while this node is receiving a snapshot.
pub(super) async fn hold_entries(replica: &Replica, request: &AppendRequest) -> Result<(), Status> {
    if let Some(vote) = &request.vote {
        replica.receiving.leader_called(convert::raft_vote(vote));
    }
    if request.entries.is_empty() {
        return Ok(());
    }

    // This node's membership is outdated, so any central node may be a voter by now.
    let is_needed = || {
        let is_stalled = replica.stalls.current().is_some_and(|stall| stall.cause() == StallCause::Commit);
        is_stalled && replica.member.role() == NodeRole::Central
    };
    let mut begun = None;
    while replica.receiving.holds_entries(replica.applied().unwrap_or(0), is_needed) {
        if begun.get_or_insert_with(Instant::now).elapsed() >= MAX_HOLD {
            return Err(Status::unavailable("this node is receiving a snapshot from another voter"));
        }
        sleep(POLL_INTERVAL).await;
    }
    Ok(())
}

/// Makes this node stop serving if it does not support the cluster version of a snapshot. A snapshot contains only committed
/// entries, so the node could never continue.
pub(super) fn supported(replica: &Replica, manifest: &SnapshotManifest) -> Result<(), Status> {
    let Some(applied) = &manifest.applied else { return Ok(()) };
    let checked = StorageError::check_level("the snapshot of the leader", applied.level, &applied.raised_by);
    checked.map_err(|error| {
        replica.fault.declare(error.to_string());
        Status::failed_precondition(error.to_string())
    })
}

/// Checks a complete snapshot and makes it this node's state.
pub(super) async fn install(
    replica: &Replica,
    mut vote: Vote,
    received: Offered,
) -> Result<SendSnapshotResponse, Status> {
    let snapshot = match received {
        Offered::Arriving(mut incoming) => snapshot::blocking(move || incoming.finish()).await?,
        Offered::Here(held) => held,
    };
    tracing::info!(snapshot = snapshot.manifest().id, "the snapshot is complete: installing it");
    let meta = convert::snapshot_meta(snapshot.manifest()).map_err(|e| malformed(&e))?;
    // openraft panics if a deposed leader sends a snapshot with entries of its successor.
    if meta.last_log_id.is_some_and(|last| last.leader_id > vote.leader_id) {
        return Err(Status::failed_precondition("the sender is no longer the leader"));
    }

    loop {
        if !replica.agrees_with(&convert::vote(&vote), meta.last_log_id.as_ref().map(convert::log_id)) {
            return Err(Status::unavailable("this node is out of service"));
        }
        let offered = RaftSnapshot { meta: meta.clone(), snapshot: snapshot.clone() };
        let response = replica.raft.install_full_snapshot(vote, offered).await.map_err(fatal)?;
        if response.vote == vote {
            replica.agreement.installed();
            return Ok(SendSnapshotResponse { vote: Some(convert::vote(&vote)) });
        }

        // Raft has rejected the vote.
        let next = replica.stopping.run_until_cancelled(replica.receiving.next_leader_after(vote)).await;
        vote = next.ok_or_else(|| Status::unavailable("this node is stopping"))?;
    }
}
