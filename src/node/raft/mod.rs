//! Consensus: one replicated log, and the node around it. The only folder that names openraft.
//!
//! ```text
//!            write                                    read
//!              |                                        |
//!   leader? ---+--- no: forward to it               Barrier (read rounds, shared)
//!              |                                        |
//!          Proposer (many commands, one entry)     state applied up to the confirmed index
//!              |                                        |
//!          openraft -- Network --> other nodes     local RocksDB
//!              |            (peer::*)
//!   LogStorage: one fsync for all queued entries
//!              |  durable on a majority
//!   StateMachine: waits for the log on disk, applies, replies
//! ```
//!
//! | file | contents |
//! |---|---|
//! | `node` | the life cycle of a node: waiting for a cluster, taking part in one, stopping |
//! | `replica` | the parts of a node in a cluster, and the path of a write |
//! | `read` | the four read modes |
//! | `context` | the parts of a replica that its tasks share |
//! | `barrier`, `read_index` | the rounds in which reads are confirmed; the question to the leader |
//! | `leadership`, `quorum_read` | rounds of a leader, with the proof that it leads; rounds of other nodes |
//! | `age` | the age of a node's state |
//! | `agreement`, `fault` | which node's state is wrong, and taking it out of service |
//! | `acquaintances`, `identify` | detection of data folders that were copied or restored from an old copy |
//! | `history` | whether the leader's log agrees with the entries applied here |
//! | `readiness` | which calls a node answers now |
//! | `presence` | log lines when a node stops answering the leader, or answers again |
//! | `room` | disk usage and free space |
//! | `scrub` | a slow search for damage in table files |
//! | `contact`, `moving` | a node that no leader confirms calls the voters: it was removed, or its address changed |
//! | `proposer` | the write queue of the leader, and its decisions |
//! | `clocks` | the time given to entries |
//! | `timers` | heartbeats and elections, adapted to measured round trips |
//! | `stall` | a node that runs but makes no progress; such a leader yields |
//! | `retention` | the leader's part in deleting old versions |
//! | `trimming` | when to make a snapshot, and how much of the log to purge |
//! | `catching_up` | lagging nodes, for which the log is kept |
//! | `audit_sync` | checkpoints and copies of the audit logs |
//! | `receipts` | the key with which this node signs receipts |
//! | `certificates` | the expiry of this node's certificates |
//! | `archiving`, `restoration` | the backup written by this node; the first node of a cluster restored from a backup |
//! | `recovery` | continuing after the permanent loss of a majority |
//! | `fencing` | the voters of the lost cluster leave service |
//! | `admin` | forming a cluster, changing its members |
//! | `levels` | when the level of the cluster rises |
//! | `voter_change` | completing an interrupted change of voters |
//! | `stores` | opening the log, the state and the audit log |
//! | `log_storage`, `state_machine` | the stores behind openraft's interfaces |
//! | `peer` | the protocol between nodes |
//! | `convert`, `types` | conversion between openraft's types and the protobuf types |
//!
//! **Exactly once.** An attempt with an unknown outcome (the leader vanished, openraft discarded the entry) may have been
//! applied. `Replica::write` retries with the same request id, and the request table in the state machine returns the first
//! attempt's reply.
//!
//! **Durable before applied.** openraft may apply an entry that a majority has, before this node's own disk has it. The state
//! store writes without an fsync and could reach the disk first. So `StateMachine` waits for the log's durable end, and after a
//! crash the state is never ahead of the log.
//!
//! Deliberately absent: lease reads (a restarted voter has no lease, so the leases of an old and a new leader may overlap),
//! more than one Raft group (`dancu-group` is in the protocol), and log reversion (`allow_log_reversion` stays unset).

mod acquaintances;
mod admin;
mod age;
mod agreement;
mod archiving;
mod audit_sync;
mod barrier;
mod catching_up;
mod certificates;
mod clocks;
mod contact;
mod context;
mod convert;
mod error;
mod fault;
mod fencing;
#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod history;
mod identify;
mod leader;
mod leadership;
mod levels;
mod log_storage;
mod moving;
mod node;
mod observer;
pub mod peer;
mod presence;
mod proposer;
mod quorum_read;
mod read;
mod read_index;
mod readiness;
mod receipts;
pub mod recovery;
mod replica;
pub mod restoration;
mod retention;
mod room;
mod scrub;
mod stall;
mod state_machine;
mod status;
#[cfg(test)]
mod storage_suite;
pub(crate) mod stores;
mod timers;
mod trimming;
mod types;
mod voter_change;

/// The types that a [`Reading`] leads to. Services read state only through this folder, which decides when they may.
pub use crate::storage::state::{
    AppliedMark, AsOf, AsOfError, ChangeScan, FirstRevision, NameCursor, ReadError, Resolved, ScanLimit,
    StateView,
};
pub use error::Error;
pub use fault::Fault;
pub use node::{About, Node, StartError};
pub use read::{ReadMode, Reading};
