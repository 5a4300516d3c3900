//! Storage: a node's data on disk. This is the only module that uses RocksDB directly.
//!
//! A node has two databases with different guarantees. The *log* holds everything that the node has acknowledged to others. It is
//! synced before any acknowledgment and verified when it is opened. The *state* is derived from the log. It is written without a
//! sync, and after a crash the node applies the missing entries again. A single fsync therefore makes a write durable, and
//! concurrent writes share that fsync.
//!
//! # The data directory
//! ```text
//! path               content                                                           module
//! LOCK               locked by the process, so that no other uses the directory        data_dir
//! IDENTITY           cluster id, node id and name; assigned once                       data_dir
//! incarnations       ids that distinguish this directory from an older copy of it      incarnations
//! lineage            the predecessors of this cluster, if any                          lineage
//! LEVEL_HELD         exists while an operator holds back the cluster version           hold
//! raft/              RocksDB: entries, vote, commit and purge positions                log
//! raft.mark          the durability watermark: what this node has acknowledged         log::mark
//! state/CURRENT      the name of the generation in use; replaced atomically            state
//! state/g000001/     RocksDB: the registry as of the last applied entry                state
//! snapshots/<id>/    a complete snapshot: its files and MANIFEST.dancu                 state
//! incoming/<id>/     a snapshot being received; resumed after an interruption          state
//! keyring            the data keys, wrapped by the master key; replaced atomically     sealing
//! audit/<node>/      that node's audit log: this node's own, or a copy                 crate::audit
//! audit/seen/        RocksDB: the index of the audit logs                              audit_index
//! ```
//!
//! # Tables
//! ```text
//! database   table            key                             value
//! raft       log              index u64 BE                    seal(store.Entry)
//! raft       meta             "vote"                          store.Vote
//! raft       meta             "committed", "purged"           store.LogId
//! ```
//! Each value begins with a format byte, and `seal` adds a checksum (see [`codec`]). If the node has a master key, values with
//! personal data are encrypted at rest (see [`sealing`]).
//!
//! # When data becomes durable
//! ```text
//! entry, vote         before the callback receives Ok, by an fsync of the write-ahead log
//! truncation, purge   a few milliseconds after the call; if a crash loses one, it is repeated
//! committed           about 20 ms after the call; only a hint, which may lag but is never ahead of the entries
//! raft.mark           written after each fsync; synced with a vote, before a truncation, and at a clean shutdown
//! IDENTITY, CURRENT   before the call returns: temporary file, fsync, rename, fsync of the directory
//! incarnations        in the same way, before another node receives a new id
//! state               when RocksDB flushes; the log is purged only up to a durable snapshot
//! ```
//!
//! # Failures
//! Every [`error::StorageError`] affects only this machine and stops the node. The node never retries an fsync, never serves or
//! sends corrupt data, and refuses to open a directory that has less than the node has acknowledged. The other nodes have all the
//! data, so the remedy is to remove the node, empty its directory and add it again.
//!
//! # Deliberately absent
//! - Repair of corrupt data, because another node can send a snapshot.
//! - A storage trait, because there is only one implementation.

pub mod audit_index;
pub mod codec;
pub mod data_dir;
pub mod error;
pub mod files;
pub mod hold;
pub mod incarnations;
pub mod lineage;
pub mod log;
pub mod mark;
pub mod sealing;
pub mod state;
#[cfg(test)]
mod tests;
pub(crate) mod verify;
