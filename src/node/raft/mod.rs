//! Consensus: a single replicated log and the node built around it. This is the only module that uses openraft.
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
//! Terms used throughout this module:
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
//! | file | contents |
//! |---|---|
//! | `node` | the life cycle of a node: waiting to be added to a cluster, running as a member, stopping |
//! | `replica` | the components of a cluster member, and the write path |
//! | `read` | the read modes, from linearizable to historical |
//! | `context` | the components that a replica's tasks share |
//! | `barrier` | batching reads into ReadIndex rounds |
//! | `leadership` | ReadIndex rounds on the leader |
//! | `quorum_read` | ReadIndex rounds on followers and learners |
//! | `read_index` | the fallback for those rounds, in which a node asks only the leader |
//! | `age` | the staleness bound of a node's state |
//! | `agreement` | finding out which node has diverged |
//! | `fault` | making a node stop serving |
//! | `peer_incarnations`, `identify` | detecting data directories that were cloned or rolled back to an old copy |
//! | `history` | checking that the leader's log is consistent with the entries applied here |
//! | `readiness` | readiness and liveness probes |
//! | `presence` | logging when a node stops responding to the leader, and when it is back |
//! | `contact` | how a node learns that it was removed |
//! | `address_change` | changing the address of a member |
//! | `proposer` | the leader's write queue, and computing the changes that each write makes |
//! | `bulk` | making imports, streams and background tasks yield to interactive calls |
//! | `clocks` | the timestamps of entries |
//! | `timers` | heartbeats and elections, adapted to measured round-trip times |
//! | `stall` | detecting a node that runs but makes no progress; replacing a stalled leader |
//! | `trimming` | when to take a snapshot, and how much of the log to purge |
//! | `log_age` | finding the entries that are too old to keep |
//! | `admin` | forming a cluster and changing its membership |
//! | `levels` | raising the cluster version |
//! | `voter_change` | changing the voters by joint consensus |
//! | `stores` | opening the log, the state and the audit log |
//! | `log_storage`, `state_machine` | adapters from the stores to openraft's traits |
//! | `peer` | the protocol between nodes |
//! | `trust` | what a node accepts from which other node |
//! | `hooks` | what a simulation observes and delays |
//! | `convert`, `types` | conversion between openraft's types and the protobuf types |
//!
//! **Exactly once.** If the leader disappears or openraft discards an entry, the outcome of a write is unknown: it may or may not
//! have been applied. `Replica::write` then retries with the same request id. The state machine stores replies by request id, and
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
//! The simulation checks every message (`simulation/invariants/messages.rs`).
//!
//! | where | departure | why it is safe |
//! |---|---|---|
//! | `peer::mark`, `peer::server::acknowledging`, `agreement` | An acknowledgment waits for a comparison of states. | It is only delayed or dropped. Raft never sees the mark. |
//! | `peer::commit_piggyback` | A request without entries is dropped if another one follows. | The next request has the same vote and at least the same commit index. |
//! | `peer::network` | Heartbeats share a stream. | Raft answers each one. A timeout discards the stream, so responses cannot be mixed up. |
//! | `peer::stream_end`, `peer::server::backlog` | Streams end or pause. | Loss and delay. |
//! | `peer::append`, `history`, `peer_incarnations` | Requests are refused, and vote requests are withheld. | Loss. The checks see the request exactly as Raft would. |
//! | `trust` | Requests from a node that is not known to vote, and a learner's higher vote, are dropped. | Loss. |
//! | `peer::supplier`, `peer::receiving` | A transfer outlives its leadership. Later leaders' entries wait for it, and it is installed when one of them calls. | A snapshot has only committed entries; `peer::receiving` has the argument. |
//! | `peer::server` | The leader that authorized a leadership transfer is inferred from the term. | It only lifts a lease, which affects timing alone. |
//! | `leadership`, `quorum_read` | ReadIndex rounds bypass Raft. | Quorums intersect; both files have the proof. The read index is sampled before the vote. |
//! | `barrier`, `age` | Reads wait for the state machine directly. | They wait for a log id, which identifies all entries up to it. |
//! | `timers`, `stall` | Our timers start heartbeats and elections, and a leader may stay silent. | Timing only. |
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

mod address_change;
mod admin;
mod age;
mod agreement;
mod barrier;
mod bulk;
mod clocks;
mod contact;
mod context;
mod convert;
pub(crate) mod error;
mod fault;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
pub(crate) mod history;
#[cfg(test)]
pub(crate) mod hooks;
mod identify;
pub(crate) mod leader;
mod leadership;
mod levels;
mod log_age;
mod log_storage;
pub(crate) mod node;
mod observer;
pub mod peer;
mod peer_incarnations;
mod presence;
mod proposer;
mod quorum_read;
mod read;
mod read_index;
mod readiness;
pub(crate) mod replica;
#[cfg(test)]
mod seeded_runtime;
mod stall;
mod state_machine;
mod status;
#[cfg(test)]
mod storage_suite;
pub(crate) mod stores;
pub(crate) mod timers;
mod trimming;
pub(crate) mod trust;
mod types;
mod voter_change;

pub use crate::tasks::{recovery, restoration};
pub(crate) use bulk::Bulk;
pub(crate) use dancu_store::storage::state::PlaceFilter;
/// The types reachable from a [`Reading`]. Services read the state only through this module, which decides when a read is safe.
pub use dancu_store::storage::state::{
    AppliedMark, AsOf, AsOfError, ChangeScan, FirstRevision, NameCursor, ReadError, Resolved, ScanLimit,
    StateView,
};
pub use error::Error;
pub use fault::Fault;
pub use node::{About, Node, StartError};
pub(crate) use proposer::Submission;
pub use read::{ReadMode, Reading};
