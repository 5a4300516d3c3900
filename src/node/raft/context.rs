//! The components that the background tasks of a cluster member share.

use std::ops::Deref;
use std::sync::Arc;

use dancu_runtime::metrics::Metrics;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use crate::raft::agreement::Agreement;
use crate::raft::bulk::credit::Credit;
use crate::raft::bulk::followers::Followers;
use crate::raft::fault::Fault;
use crate::raft::history::ReceivedCommit;
use crate::raft::leadership::AdvertisedCommit;
use crate::raft::peer::client::PeerCalls;
use crate::raft::peer::commit_piggyback::ReadIndexes;
use crate::raft::peer::compression::Compressor;
use crate::raft::peer::supplier::Supplier;
use crate::raft::peer_incarnations::PeerIncarnations;
use crate::raft::stall::Stalls;
use crate::raft::types::Raft;
use dancu_store::storage::log::LogStore;
use dancu_store::storage::state::StateStore;

/// The components that are created before the Raft instance, because Raft uses them too. Cheap to clone.
#[derive(Clone)]
pub struct Parts {
    pub log: LogStore,
    /// The state machine.
    pub state: StateStore,
    /// The client for calls to other nodes. It also collects the clocks, round-trip times and versions from their responses.
    pub calls: Arc<PeerCalls>,
    /// The incarnations of this node and its peers.
    pub incarnations: Arc<PeerIncarnations>,
    /// Which nodes have the same state.
    pub agreement: Agreement,
    /// Declared when this node must stop serving.
    pub fault: Fault,
    /// The highest commit index received from leaders.
    pub heard: ReceivedCommit,
    /// The highest commit index sent to other nodes.
    pub advertised: AdvertisedCommit,
    /// The read indexes for which other nodes wait.
    pub(super) read_indexes: ReadIndexes,
    /// The snapshots that this node is sending.
    pub(super) supplier: Supplier,
    /// The entry up to which this node has asked Raft to purge the log.
    pub(super) purge_upto: watch::Sender<Option<u64>>,
    /// How much bulk work may be in flight.
    pub(super) credit: Credit,
    /// How the other nodes keep up with this node, as the leader.
    pub(super) followers: Followers,
    pub(super) compressor: Compressor,
    /// Whether this node makes progress.
    pub stalls: Stalls,
    /// Canceled before Raft stops, so that callers stop waiting, because openraft reports abandoned calls as errors.
    pub stopping: CancellationToken,
    pub metrics: Arc<Metrics>,
}

/// The shared components together with the Raft instance.
#[derive(Clone)]
pub struct Context {
    /// The Raft instance.
    pub raft: Raft,
    /// The components that Raft uses.
    pub parts: Parts,
}

impl Deref for Context {
    type Target = Parts;

    fn deref(&self) -> &Parts {
        &self.parts
    }
}
