//! The connections to other nodes, and the calls that do not go through openraft. `replication` has
//! those that do, and `inbound` handles the calls of other nodes.
//!
//! A node keeps up to five connections to each peer, called *channels*, so that a heartbeat or a
//! vote request is never queued behind a snapshot:
//!
//! - The **log channel** carries `Append`, a long-lived stream of entries from the leader. The
//!   receiver acknowledges the entries in order, once they are on disk. The commit index travels
//!   with the entries (see `replication::commit_piggyback`). Entries for provincial nodes are
//!   compressed (see `compression`).
//! - The **urgent channel** carries heartbeats (`Append` requests without entries), `Vote`,
//!   `PreVote`, `TransferLeader` and `Confirm`, which is described below. Between voters this
//!   channel is always open, because a candidate has no time to connect.
//! - The **snapshot channel** carries `OfferSnapshot` and `SendSnapshot` from a voter that leads or
//!   has led. A transfer resumes after an interruption (see `replication::supplier` and
//!   `replication::receiving`).
//! - The **bulk channel** carries audit records, in chunks that are sized to the link (see
//!   `chunk_size`), and forwarded bulk writes.
//! - The **call channel** carries all other calls. For example, `Forward` and `Admin` pass writes
//!   and administrative requests to the leader. `Adopt` assigns a cluster and an id to a new node,
//!   `NodeStatus` returns a node's status, and `Identify` checks whether a node's data directory
//!   was cloned or rolled back.
//!
//! Before a linearizable read, a node calls `Confirm` on the voters to learn the *read index*,
//! which is the log entry that it must apply first. Each voter returns its last log index, its
//! term, and the candidate that it last voted for. The leader also returns the read index, and the
//! other responses show whether it is still the leader. If the responses are not sufficient, the
//! node calls `ReadIndex` on the call channel, which asks the leader to confirm the read index with
//! a quorum.
//!
//! Heartbeats, `Confirm` and `ReadIndex` use streams that stay open, instead of one gRPC call per
//! request.
//!
//! The metadata of every call specifies the cluster, the sender and the intended receiver, and
//! [`auth`] rejects a call if they are not what the receiver expects. For example, a node that has
//! lost its data directory has no id until it is added to a cluster as a new node, so it rejects
//! calls for its old id. The metadata also carries the *incarnations* of the sender and the
//! receiver. These are random ids that reveal a cloned or rolled-back data directory (see
//! `incarnations`).
//!
//! If `peer_tls` is configured, each connection uses mutual TLS (`dancu_runtime::tls`). The
//! connecting node checks that the certificate belongs to the member that it meant to call. The
//! receiver checks that each call comes from the member whose certificate authenticated the
//! connection, and the node decides what that member may do.

pub mod auth;
pub mod channel;
pub mod chunk_size;
pub mod client;
mod clocks;
pub mod compression;
pub mod forward;
pub mod incarnations;
mod offers;
pub(crate) mod persistent_stream;
mod round_trip;
pub mod route;

use std::time::Duration;

/// Timeout for one ReadIndex round, and for other small calls to the voters.
pub(crate) const ROUND_TIMEOUT: Duration = Duration::from_secs(1);
