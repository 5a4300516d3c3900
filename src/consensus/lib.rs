//! Consensus: a single replicated log, and a member that takes part in it. This is the only crate that uses openraft.
//! `dancu-node` builds backups, audit logs, receipts and the registry's API around it.
//!
//! [`Consensus::start`] runs a member on its stores. The member offers a handle for each way of acting on the
//! cluster: [`Writer`] proposes, [`Reader`] and [`Consensus::read`] make local reads safe, and [`Members`] changes
//! the membership. The node serves the peer protocol, and passes the calls that concern consensus to [`Inbound`].
//!
//! A write takes these steps:
//!
//! 1. A node that is not the leader forwards the write to the leader.
//! 2. The leader batches many writes into one log entry (`Proposer`), and openraft replicates that entry.
//! 3. Each node writes all of its queued entries to disk with one fsync (`LogStorage`).
//! 4. Once the entry is durable on a quorum and on the local disk, a node applies it (`StateMachine`). The leader then replies.
//!
//! A linearizable read takes these steps, on any node:
//!
//! 1. In a *ReadIndex round*, the node learns from a quorum which entry it must apply first. Concurrent reads share a round.
//! 2. The node waits until it has applied that entry, and then reads its local RocksDB.
//!
//! Terms used throughout this crate:
//!
//! - A *central* node may vote and lead. A *provincial* node is always a learner.
//! - The *state* is the state machine's database.
//! - A node's *vote* is a pair: a term, and the id of the candidate that the node last voted for. Votes are ordered by term, then
//!   by id.
//! - A node is *confirmed* when it completes a ReadIndex round, which shows that it is in contact with a quorum.
//! - A node *stops serving* after a fatal error (a `Fault`): it rejects all requests and no longer votes.
//! - A *recovery* creates a new cluster from a surviving node, and a *restore* creates a new cluster from a backup.
//! - A cluster's *lineage* lists the earlier clusters whose data it took over through a recovery or a restore. Each item of the
//!   list, called a *fork*, records where one of those clusters ended.
//!
//! A module may use only those above it in this table, which `tests/it/tidy` checks:
//!
//! | module | contents |
//! |---|---|
//! | `error`, `fault` | the errors of calls, and making a node stop serving |
//! | `engine` | openraft with dancu's types and stores, and the checks that nodes have the same log and state |
//! | `peers` | connections and calls to other nodes |
//! | `context` | what a member has and knows |
//! | `health` | heartbeats, elections, and replacing a stalled leader |
//! | `reads` | ReadIndex rounds |
//! | `writes` | forwarding, the leader's write queue, bulk work and the cluster version |
//! | `membership` | changing members, and verifying callers |
//! | `replication` | sending entries and snapshots, and trimming the log |
//! | `inbound` | the calls of other nodes |
//! | `consensus`, `read_modes`, `status` | the assembled member |
//!
//! **Exactly once.** If the leader disappears or openraft discards an entry, the outcome of a write is unknown: it may or may not
//! have been applied. `Writer::write` then retries with the same request id. The state machine stores replies by request id, and
//! returns the stored reply instead of applying the write twice.
//!
//! **Durable before applied.** After a crash, the state must never be ahead of the log. But openraft may pass a committed entry
//! to the state machine before the entry is durable on this node's own disk. The state is written without an fsync, yet that
//! write could still reach the disk first. `StateMachine` therefore applies an entry only once the local log is durable up to it.
//!
//! # Departures from openraft
//!
//! **This layer may delay or drop Raft's messages, but never strengthens or invents them.** Raft tolerates any
//! delay or loss. It does not tolerate a vote paired with a value that was read later, because the node may
//! have been deposed in between. An invented message renews a lease, and can keep a useless leader in office.
//! The simulation checks every message (`src/node/simulation/invariants/messages.rs`).
//!
//! | where | departure | why it is safe |
//! |---|---|---|
//! | `replication::mark`, `inbound::acknowledging`, `agreement` | An acknowledgment waits for a comparison of states. | It is only delayed or dropped. Raft never sees the mark. |
//! | `replication::commit_piggyback` | A request without entries is dropped if another one follows. | The next request has the same vote and at least the same commit index. |
//! | `replication::network` | Heartbeats share a stream. | Raft answers each one. A timeout discards the stream, so responses cannot be mixed up. |
//! | `replication::stream_end`, `inbound::backlog` | Streams end or pause. | Loss and delay. |
//! | `inbound::append`, `history`, `peers::incarnations` | Requests are refused, and vote requests are withheld. | Loss. The checks see the request exactly as Raft would. |
//! | `host::trust` in `dancu-node` | Requests from a node that is not known to vote, and a learner's higher vote, are dropped. | Loss. |
//! | `replication::supplier`, `replication::receiving` | A transfer outlives its leadership. Later leaders' entries wait for it, and it is installed when one of them calls. | A snapshot has only committed entries; `replication::receiving` has the argument. |
//! | `inbound` | The leader that authorized a leadership transfer is inferred from the term. | It only lifts a lease, which affects timing alone. |
//! | `leadership`, `quorum_read` | ReadIndex rounds bypass Raft. | Quorums intersect; both files have the proof. The read index is sampled before the vote. |
//! | `barrier`, `age` | Reads wait for the state machine directly. | They wait for a log id, which identifies all entries up to it. |
//! | `timers`, `stall`, `withdrawal` | Our timers start heartbeats and elections. A leader may stay silent, and a follower may ignore it. | Timing and loss. |
//! | `proposer` | Writes are decided on uncommitted state. | An entry is appended only under the leadership that decided it, takes effect only on the state that it names, and is acknowledged after its commit. |
//! | `state_machine` | Applying waits for the local disk, and a snapshot waits for a quorum's hashes. | Delay. Truncating the log lowers its durable position. |
//! | `trimming` | We decide when to take snapshots and purge. | openraft purges only what a snapshot covers and no stream reads. |
//! | `voter_change` | Even a single voter changes by joint consensus, and a leader completes an abandoned change. | Both are ordinary steps of joint consensus, which openraft validates. |
//!
//! # Deliberately absent
//!
//! - Lease reads. They would make linearizability depend on clocks.
//! - More than one Raft group, although peer calls already carry a group id in the header `dancu-group`.
//! - Tolerating a follower whose log has lost acknowledged entries. openraft's option `allow_log_reversion` stays unset.

// The futures of the write path are nested too deeply for the default.
#![recursion_limit = "256"]

mod consensus;
mod context;
mod engine;
mod error;
mod fault;
mod health;
mod inbound;
pub mod membership;
pub mod peers;
mod read_modes;
mod reads;
mod replication;
mod status;
#[cfg(test)]
mod testing;
mod writes;

pub use consensus::{Consensus, Host, Setup, StartError};
pub use context::{Context, upgrade_after};
pub use engine::history::contradicts;
pub use engine::hooks;
pub use engine::leader::voters_of;
pub use error::{Error, ProposeError, RETRY_SOON};
pub use fault::Fault;
pub use health::stall::Stalls;
pub use health::timers::random;
pub use inbound::{Inbound, ResponseStream, fuzz};
pub use membership::{Members, Peer, PeerVerifier, Standing};
pub use read_modes::{ReadMode, Reading};
pub use reads::Reader;
pub use writes::Writer;
pub use writes::bulk::Bulk;
pub use writes::bulk::credit::Demand;
pub use writes::proposer::Submission;
pub use writes::version::ClusterVersion;

/// Internals that are public only because `dancu::raft::peer` has released them.
#[doc(hidden)]
pub mod released {
    pub use crate::inbound::append::{AppendReader, Refusals, Refused, decode};
    pub use crate::replication::network::{Network, NetworkFactory};
    pub use crate::replication::progress::Progress;
    pub use crate::replication::receiving::Receiving;
    pub use crate::replication::snapshot::{Transfer, blocking, receive};
}
