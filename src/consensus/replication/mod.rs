//! Replicates the leader's log to the other nodes, and sends a snapshot to those for which the log
//! does not reach back far enough.
//!
//! | file | contents |
//! |---|---|
//! | `network` | openraft's network traits |
//! | `commit_piggyback` | sending the commit index together with entries |
//! | `mark` | the hash of the leader's state that accompanies entries |
//! | `responses` | which of a learner's responses may reach Raft |
//! | `stream_end` | ending the stream to a follower that hangs or is too far behind |
//! | `trimming`, `log_age` | when to take a snapshot, and how much of the log to keep |
//! | `snapshot`, `progress` | the transfer of a snapshot's files |
//! | `supplier`, `receiving` | continuing a transfer across changes of leader and restarts |

pub mod commit_piggyback;
mod log_age;
pub mod mark;
pub mod network;
pub mod progress;
pub mod receiving;
mod responses;
pub mod snapshot;
mod stream_end;
pub mod supplier;
pub mod trimming;

use std::sync::Arc;

use dancu_runtime::metrics::Metrics;
use dancu_store::storage::state::StateStore;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use self::commit_piggyback::ReadIndexes;
use self::supplier::Supplier;
use crate::engine::agreement::Agreement;
use crate::engine::history::History;
use crate::fault::Fault;
use crate::health::stall::Stalls;
use crate::peers::client::PeerCalls;
use crate::peers::compression::Compressor;
use crate::peers::incarnations::PeerIncarnations;
use crate::reads::leadership::AdvertisedCommit;
use crate::writes::bulk::credit::Credit;
use crate::writes::bulk::followers::Followers;

/// What the networks of a node share. It exists before the Raft instance, which owns those
/// networks, and so before the `Context`. Cheap to clone.
#[derive(Clone)]
pub struct Replication {
    pub(crate) state: StateStore,
    pub(crate) history: History,
    pub(crate) agreement: Agreement,
    pub(crate) calls: Arc<PeerCalls>,
    pub(crate) incarnations: Arc<PeerIncarnations>,
    pub(crate) fault: Fault,
    pub(crate) stopping: CancellationToken,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) stalls: Stalls,
    /// The highest commit index sent to other nodes.
    pub(crate) advertised: AdvertisedCommit,
    /// The read indexes for which other nodes wait.
    pub(crate) read_indexes: ReadIndexes,
    /// How much bulk work may be in flight.
    pub(crate) credit: Credit,
    /// How the other nodes keep up with this node, as the leader.
    pub(crate) followers: Followers,
    pub(crate) compressor: Compressor,
    /// The snapshots that this node is sending.
    pub(crate) supplier: Supplier,
    /// The entry up to which this node has asked Raft to purge the log.
    pub(crate) purge_upto: watch::Sender<Option<u64>>,
}
