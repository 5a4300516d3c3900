//! The protocol between nodes.
//!
//! ```text
//! leader                                             follower or learner
//!   log channel        Append, a long-lived stream      -> acknowledges entries in order, once they are on disk
//!   urgent channel     heartbeats (empty Append on a persistent stream);  Vote, PreVote, TransferLeader;  Confirm -> its vote
//!   snapshot channel   OfferSnapshot, SendSnapshot      -> resumes after an interruption
//!                      the commit index is sent with entries (commit_piggyback), or with a read index
//! any node -> leader
//!   call channel       Forward, Admin; ReadIndex (persistent stream) if Confirm was not sufficient
//! any node -> voters
//!   urgent channel     Confirm (persistent stream)      -> vote and last log index; the leader adds its read index
//! any node -> any node
//!   call channel       Adopt, NodeStatus, Identify
//! ```
//!
//! The channels to a node are separate connections, so that a heartbeat or a vote is never queued behind a snapshot. Between
//! voters the urgent channel is always open, because a candidate has no time to connect.
//!
//! The metadata of every call specifies the cluster, the sender and the intended receiver, and [`auth`] rejects calls in which
//! they do not match. A node that has lost its data directory waits for a cluster again and rejects calls for its old id. The
//! metadata also carries the incarnations of sender and receiver, which are random ids that reveal a cloned or rolled-back data
//! directory (`crate::raft::peer_incarnations`).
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
