//! Storage: a node's data on disk. This is the only module that uses RocksDB directly.
//!
//! A node has two databases with different guarantees:
//!
//! - The Raft *log* holds everything that the node has acknowledged to others: the entries, and the *vote* (the term and the
//!   candidate that the node last voted for). The log is synced before any acknowledgment, and verified when it is opened.
//! - The *state database* belongs to the Raft state machine, and holds the result of applying the log. It is written without a
//!   sync, and after a crash the node applies the missing entries again.
//!
//! A single fsync of the log therefore makes a write durable, and concurrent writes share that fsync.
//!
//! # The data directory
//! ```text
//! path               content                                                           module
//! LOCK               locked so that no second process uses the directory               data_dir
//! IDENTITY           cluster id, node id and name; assigned once                       data_dir
//! incarnations       ids that distinguish this directory from an older copy of it      incarnations
//! lineage            the earlier clusters whose registry this one continues, if any    lineage
//! LEVEL_HELD         exists while an operator blocks upgrades of the cluster version   hold
//!                    (which identifiers call the "level")
//! raft/              RocksDB: entries, vote, commit index and last purged entry        log
//! raft.mark          what this node has acknowledged; reveals a loss of log data       log::mark
//! state/CURRENT      the name of the live state database; replaced atomically          state
//! state/g000001/     RocksDB: the registry as of the last applied entry                state
//! snapshots/<id>/    a complete snapshot: its files and MANIFEST.dancu                 state
//! incoming/<id>/     a snapshot being received; resumed after an interruption          state
//! outgoing/<node id> names the snapshot that is being sent to that node                state
//! keyring            encryption keys, wrapped by the master key; replaced atomically   sealing
//! audit/<node id>/   this node's own audit log, or a copy of another node's            crate::audit
//! audit/lookup/      RocksDB: the index of the audit logs                              audit_index
//! receipts/          the private key that signs receipts                               crate::receipt
//! ```
//!
//! # Tables of the log
//! The tables of the state database are described in the `state` module. The log has these tables:
//!
//! ```text
//! table   key                     value
//! log     entry index, u64 BE     store.Entry, with a checksum
//! meta    "vote"                  store.Vote
//! meta    "committed", "purged"   store.LogId
//! ```
//! Each value begins with a format byte (see [`codec`]).
//!
//! # Encryption at rest
//! A node with a master key encrypts its files. [`sealing`] manages the keys, and [`encryption`] lists the files that are covered
//! and rewrites those that are not under the active key.
//!
//! # When data becomes durable
//! - An entry or a vote is synced before the caller's callback receives `Ok`.
//! - A truncation or purge is durable a few milliseconds after the call. If a crash loses the operation, it is repeated after
//!   the restart.
//! - The commit index is durable about 20 ms after the call. The stored index is only a hint: it may lag, but it is never ahead
//!   of the stored entries.
//! - `raft.mark` is written after each fsync of the log. It is itself synced only when the vote changes, before a truncation, and
//!   at a clean shutdown.
//! - `IDENTITY` and `CURRENT` are durable before the call returns. The node writes a temporary file, syncs it, renames it, and
//!   syncs the directory.
//! - `incarnations` is written in the same way, before a new id is sent to another node.
//! - The state database is durable when RocksDB flushes it. The log is purged only up to a durable snapshot.
//!
//! # Failures
//! Every [`error::StorageError`] affects only this machine and stops the node. The node never retries an fsync, and never serves
//! or sends corrupt data. It refuses to open a directory that has lost acknowledged data. The other nodes have all the data, so
//! the remedy is to remove the node, salvage its audit log, empty its directory and add it again.
//!
//! # Deliberately absent
//! - Repair of corrupt data, because another node can send a snapshot.
//! - A storage trait, because there is only one implementation.

pub mod audit_index;
pub mod codec;
pub mod data_dir;
pub mod encryption;
pub mod error;
pub mod files;
pub mod hold;
pub mod incarnations;
pub mod lineage;
pub mod log;
pub mod mark;
#[doc(hidden)]
pub mod ranges;
pub mod sealing;
mod stale_tables;
pub mod state;
#[cfg(test)]
mod tests;
#[doc(hidden)]
pub mod verify;
