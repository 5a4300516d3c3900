//! Checks and installs a snapshot, and holds back entries until then. See `replication::receiving`.

use std::sync::Arc;
use std::time::Duration;

use dancu_proto::cluster::{NodeRole, StallCause};
use dancu_proto::peer::{
    AppendRequest, OfferSnapshotRequest, OfferSnapshotResponse, SendSnapshotResponse, SnapshotChunk,
    snapshot_chunk,
};
use dancu_proto::store::SnapshotManifest;
use dancu_store::storage::error::StorageError;
use dancu_store::storage::state::{Incoming, Snapshot};
use openraft::async_runtime::watch::WatchReceiver;
use tokio::time::{Instant, sleep};
use tonic::{Status, Streaming};

use super::{Inbound, malformed, unavailable};
use crate::engine::convert;
use crate::engine::types::{RaftSnapshot, Vote};
use crate::replication::progress::Progress;
use crate::replication::receiving::POLL_INTERVAL;
use crate::replication::snapshot;

/// How long a request is held before it is rejected. The leader then retries it, which takes
/// bandwidth from the snapshot, so this is just below the time after which the leader would give up
/// (`stream_end::RESPONSE_TIMEOUT`).
const MAX_HOLD: Duration = Duration::from_secs(25);

/// An offered snapshot.
pub(super) enum Offered {
    /// Its data has yet to arrive.
    Arriving(Box<Incoming>),
    /// This node already has the whole snapshot, because only the response to an earlier transfer
    /// was lost.
    Here(Snapshot),
}

impl Offered {
    fn id(&self) -> &str {
        match self {
            Offered::Arriving(incoming) => &incoming.manifest().id,
            Offered::Here(existing) => &existing.manifest().id,
        }
    }
}

impl Inbound {
    /// Handles the offer of a snapshot by the node `from`.
    pub async fn offer_snapshot(
        &self,
        from: u64,
        request: OfferSnapshotRequest,
    ) -> Result<OfferSnapshotResponse, Status> {
        let OfferSnapshotRequest { vote, manifest } = request;
        let vote = convert::required_vote(vote.as_ref()).map_err(|e| malformed(&e))?;
        let manifest = manifest.ok_or_else(|| Status::invalid_argument("the offer has no manifest"))?;

        // An installation may be in progress for a sender that lost its connection before the
        // response.
        let _installing = self.receiving.installing.lock().await;
        let is_deposed = vote < self.context.raft.metrics().borrow_watched().vote;
        if is_deposed && !self.receiving.continues(&manifest.id, self.context.applied().unwrap_or(0)) {
            return Err(Status::failed_precondition("this node follows a later leader"));
        }
        self.check_supported(&manifest)?;

        let id = manifest.id.clone();
        let files = manifest.files.len();
        let existing = self.context.state.snapshot().filter(|existing| existing.manifest().id == manifest.id);
        let (have, offered) = if let Some(existing) = existing {
            (manifest.files.iter().map(|file| file.size).collect(), Offered::Here(existing))
        } else {
            let state = self.context.state.clone();
            let mut incoming = snapshot::blocking(move || state.receive(manifest)).await?;
            incoming.pace = snapshot::pace_for(self.context.identity.node_id, &self.context.state);
            let progress = Progress::new(incoming.manifest(), incoming.have());
            tracing::info!(
                from,
                snapshot = id,
                files,
                here = progress.said(),
                "another node offers a snapshot"
            );
            self.receiving.begins(progress);
            (incoming.have().to_vec(), Offered::Arriving(Box::new(incoming)))
        };

        *self.offered.lock() = Some(offered);
        Ok(OfferSnapshotResponse { have })
    }

    /// Receives the rest of the offered snapshot, and installs it.
    pub async fn receive_snapshot(
        self: &Arc<Self>,
        mut chunks: Streaming<SnapshotChunk>,
    ) -> Result<SendSnapshotResponse, Status> {
        let Some(snapshot_chunk::Part::Start(start)) = chunks.message().await?.and_then(|first| first.part)
        else {
            return Err(Status::invalid_argument("a snapshot stream must begin with its start"));
        };
        let offered = self.offered.lock().take();
        let offered = offered.filter(|offered| offered.id() == start.id);
        let offered = offered.ok_or_else(|| Status::failed_precondition("this snapshot was not offered"))?;

        let metrics = &self.context.metrics;
        let count_received = |bytes: usize| {
            metrics.snapshot_received_bytes_total.inc_by(bytes as u64);
            if let Some(progress) = self.receiving.add(bytes) {
                tracing::info!(snapshot = start.id, here = progress.said(), "receiving a snapshot");
            }
        };
        let vote = convert::required_vote(start.vote.as_ref()).map_err(|e| malformed(&e))?;
        let received = match offered {
            Offered::Arriving(incoming) => {
                Offered::Arriving(snapshot::receive(*incoming, chunks, count_received).await?.into())
            }
            here @ Offered::Here(_) => here,
        };

        // In its own task, so that a broken connection does not waste the whole transfer.
        let installing = self.receiving.installing.clone().lock_owned().await;
        let inbound = self.clone();
        let installed = tokio::spawn(async move {
            let response = inbound.install(vote, received).await;
            if response.is_err() {
                inbound.receiving.abandon();
            }
            drop(installing);
            response
        });
        installed.await.map_err(unavailable)?
    }

    /// Holds a request with entries back while this node is receiving a snapshot.
    pub(super) async fn hold_entries(&self, request: &AppendRequest) -> Result<(), Status> {
        if let Some(vote) = &request.vote {
            self.receiving.leader_called(convert::raft_vote(vote));
        }
        if request.entries.is_empty() {
            return Ok(());
        }

        // This node's membership is outdated, so any central node may be a voter by now.
        let is_needed = || {
            let is_stalled =
                self.replication.stalls.current().is_some_and(|stall| stall.cause() == StallCause::Commit);
            is_stalled && self.context.member.role() == NodeRole::Central
        };
        let mut held_since = None;
        while self.receiving.holds_entries(self.context.applied().unwrap_or(0), is_needed) {
            if held_since.get_or_insert_with(Instant::now).elapsed() >= MAX_HOLD {
                return Err(Status::unavailable("this node is receiving a snapshot from another voter"));
            }
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    }

    /// Makes this node stop serving if it does not support the cluster version of a snapshot. A
    /// snapshot contains only committed entries, so the node could never continue.
    fn check_supported(&self, manifest: &SnapshotManifest) -> Result<(), Status> {
        let Some(applied) = &manifest.applied else { return Ok(()) };
        let checked =
            StorageError::check_level("the snapshot of the leader", applied.level, &applied.raised_by);
        checked.map_err(|error| {
            self.context.fault.declare(error.to_string());
            Status::failed_precondition(error.to_string())
        })
    }

    /// Checks a complete snapshot and passes it to Raft. Success does not mean that the state was
    /// replaced: Raft ignores a snapshot whose entries this node has already committed.
    async fn install(&self, mut vote: Vote, received: Offered) -> Result<SendSnapshotResponse, Status> {
        let snapshot = match received {
            Offered::Arriving(mut incoming) => snapshot::blocking(move || incoming.finish()).await?,
            Offered::Here(existing) => existing,
        };
        tracing::info!(snapshot = snapshot.manifest().id, "the snapshot is complete: installing it");

        let meta = convert::snapshot_meta(snapshot.manifest()).map_err(|e| malformed(&e))?;
        // openraft panics if a deposed leader sends a snapshot with entries of its successor.
        if meta.last_log_id.is_some_and(|last| last.leader_id > vote.leader_id) {
            return Err(Status::failed_precondition("the sender is no longer the leader"));
        }

        loop {
            if !self
                .context
                .history
                .agrees_with(&convert::vote(&vote), meta.last_log_id.as_ref().map(convert::log_id))
            {
                return Err(Status::unavailable("this node is out of service"));
            }

            let offered = RaftSnapshot { meta: meta.clone(), snapshot: snapshot.clone() };
            let response =
                self.context.raft.install_full_snapshot(vote, offered).await.map_err(unavailable)?;
            if response.vote == vote {
                return Ok(SendSnapshotResponse { vote: Some(convert::vote(&vote)) });
            }

            // Raft has rejected the vote.
            let next =
                self.context.stopping.run_until_cancelled(self.receiving.next_leader_after(vote)).await;
            vote = next.ok_or_else(|| Status::unavailable("this node is stopping"))?;
        }
    }
}
