//! The protocol between nodes.
//!
//! ```text
//! leader                                             follower or learner
//!   log channel        Append, a long-lived stream      -> entries, answered in order once they are on disk
//!   urgent channel     Append kept open, empty;  Vote, PreVote, TransferLeader;  Confirm, kept open -> its vote
//!   snapshot channel   OfferSnapshot, SendSnapshot      -> resumed after an interruption
//!                      the commit index travels with entries (commit_piggyback), or with a read index
//! any node -> leader
//!   call channel       Forward, Admin; ReadIndex, kept open, if Confirm did not suffice   -> answered only by the leader
//! any node -> voters
//!   urgent channel     Confirm, kept open   -> vote, end of the log; from the leader its read index
//! any node -> any node
//!   call channel       Adopt, NodeStatus, Identify
//! ```
//!
//! The channels to a node are separate connections, so that a heartbeat or a vote never waits behind a snapshot. Between voters
//! the urgent channel is always open, because a candidate has no time to connect. The metadata of every call names the cluster,
//! the sender and the intended receiver; [`auth`] refuses calls that do not match. It also has the incarnation of the sender's
//! start, and the newest incarnation of the receiver known to the sender (`crate::raft::acquaintances`). A node that lost its
//! folder waits for a cluster again and refuses calls for its old id.
//!
//! With `peer_tls` each connection uses mutual TLS (`dancu_runtime::tls`). The connecting node expects the certificate of the intended
//! member, and a member's call must come over a connection with that member's certificate.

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
