//! The parts of a replica that its tasks share.

use std::ops::Deref;
use std::sync::Arc;

use dancu_runtime::metrics::Metrics;

use crate::raft::acquaintances::Acquaintances;
use crate::raft::agreement::Agreement;
use crate::raft::catching_up::CatchingUp;
use crate::raft::fault::Fault;
use crate::raft::history::HeardCommit;
use crate::raft::leadership::AdvertisedCommit;
use crate::raft::peer::client::PeerCalls;
use crate::raft::stall::Stalls;
use crate::raft::types::Raft;
use crate::storage::log::LogStore;
use crate::storage::state::StateStore;

/// The parts that exist before Raft, which uses them too. Cheap to clone.
#[derive(Clone)]
pub struct Parts {
    pub log: LogStore,
    /// The state machine.
    pub state: StateStore,
    /// Calls to other nodes, and what their responses say besides the answer.
    pub calls: Arc<PeerCalls>,
    /// This node's knowledge of other members' pasts.
    pub acquaintances: Arc<Acquaintances>,
    /// Which nodes have the same state.
    pub agreement: Agreement,
    /// Set once this node must not answer any more.
    pub fault: Fault,
    /// The highest commit index received from leaders.
    pub heard: HeardCommit,
    /// The highest commit index sent to other nodes.
    pub advertised: AdvertisedCommit,
    /// The lagging nodes that this one serves as the leader.
    pub catching_up: CatchingUp,
    /// Whether this node makes progress.
    pub stalls: Stalls,
    pub metrics: Arc<Metrics>,
}

/// The same with Raft.
#[derive(Clone)]
pub struct Context {
    /// The Raft instance.
    pub raft: Raft,
    /// The parts that it uses.
    pub parts: Parts,
}

impl Deref for Context {
    type Target = Parts;

    fn deref(&self) -> &Parts {
        &self.parts
    }
}
