//! Checks and installs a snapshot from the leader.

use dancu_proto::peer::SendSnapshotResponse;
use dancu_proto::store::SnapshotManifest;
use dancu_store::storage::error::StorageError;
use tonic::Status;

use super::{Offered, fatal, malformed};
use crate::raft::convert;
use crate::raft::peer::snapshot;
use crate::raft::replica::Replica;
use crate::raft::types::{RaftSnapshot, Vote};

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
    vote: Vote,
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
    if !replica.agrees_with(&convert::vote(&vote), meta.last_log_id.as_ref().map(convert::log_id)) {
        return Err(Status::unavailable("this node is out of service"));
    }
    let response =
        replica.raft.install_full_snapshot(vote, RaftSnapshot { meta, snapshot }).await.map_err(fatal)?;
    replica.agreement.installed();
    Ok(SendSnapshotResponse { vote: Some(convert::vote(&response.vote)) })
}
