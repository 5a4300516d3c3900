//! The protocol between nodes.
//!
//! A node keeps up to four connections to each peer, called *channels*, so that a heartbeat or a vote is never queued behind a
//! snapshot:
//!
//! - The **log channel** carries `Append`, a long-lived stream of entries from the leader. The receiver acknowledges the entries
//!   in order, once they are on disk. The commit index travels with the entries (see `commit_piggyback`), or in the response to
//!   a ReadIndex request.
//! - The **urgent channel** carries heartbeats, which are `Append` requests without entries, as well as `Vote`, `PreVote`,
//!   `TransferLeader` and `Confirm`. Any node calls `Confirm` on the voters before a linearizable read. A voter returns its vote
//!   and its last log index, and the leader also returns its read index. Between voters this channel is always open, because a
//!   candidate has no time to connect.
//! - The **snapshot channel** carries `OfferSnapshot` and `SendSnapshot` from the leader. A transfer resumes after an
//!   interruption.
//! - The **call channel** carries the other calls. `Forward` and `Admin` pass writes and administrative requests to the leader.
//!   `ReadIndex` asks the leader for a read index if the responses to `Confirm` were not sufficient. `Adopt`, `NodeStatus` and
//!   `Identify` can go to any node.
//!
//! Heartbeats, `Confirm` and `ReadIndex` use streams that stay open, instead of one gRPC call per request.
//!
//! The metadata of every call specifies the cluster, the sender and the intended receiver, and [`auth`] rejects a call if they
//! are not what the receiver expects. A node that has lost its data directory waits for a cluster again and rejects calls for its
//! old id. The metadata also carries the incarnations of sender and receiver, which are random ids that reveal a cloned or
//! rolled-back data directory (`crate::raft::peer_incarnations`).
//!
//! With `peer_tls`, each connection uses mutual TLS (`dancu_runtime::tls`). The connecting node expects the certificate of the
//! intended member, and a member's call must arrive on a connection with that member's certificate.

pub mod append;
pub mod auth;
pub mod channel;
pub mod client;
mod commit_piggyback;
pub mod network;
mod persistent_stream;
pub mod progress;
mod round_trip;
pub mod route;
pub mod server;
pub mod snapshot;
mod stream_end;
