//! Storage: a node's data on disk. The only folder that names RocksDB.
//!
//! A node has two databases with different guarantees. The *log* has everything that the node has acknowledged to others. It is
//! synced before any acknowledgement, and checked when opened. The *state* is derived from the log. It is written without a
//! sync, and after a crash the missing entries are applied again. So a single fsync makes a write durable, and concurrent
//! writes share it.
//!
//! # The data folder
//! ```text
//! LOCK                     held by the process, so that only one uses the folder    data_dir
//! IDENTITY                 cluster, node id, name; assigned once                  data_dir
//! incarnations             distinguishes this folder from an older copy of itself  incarnations
//! lineage                  the earlier clusters of this register, if any          lineage
//! LEVEL_HELD               while an operator holds the level of the cluster       hold
//! raft/                    RocksDB: entries, vote, committed, purged              log
//! raft.mark                what this node has acknowledged, outside the database  log::mark
//! state/CURRENT            names the generation in use; replaced atomically       state
//! state/g000001/           RocksDB: the register as of the last applied entry     state
//! snapshots/<id>/          a complete snapshot: files and MANIFEST.dancu          state
//! incoming/<id>/           a snapshot being received; resumed after interruptions  state
//! keyring                  the encryption keys, wrapped; replaced atomically      sealing
//! audit/<node>/            the audit log of that node: its own, or a copy         crate::audit
//! audit/seen/              RocksDB: the index of the audit logs                   audit_index
//! ```
//!
//! # Tables
//! ```text
//! database   table            key                             value
//! raft       log              index u64 BE                    seal(store.Entry)
//! raft       meta             "vote"                          store.Vote
//! raft       meta             "committed", "purged"           store.LogId
//! ```
//! A format byte precedes each value, and a seal adds a checksum: see [`codec`]. Values with personal data are encrypted on
//! disk when the node has a master key: see [`sealing`].
//!
//! # When data becomes durable
//! ```text
//! entry, vote              before the callback returns Ok: fsync of the write-ahead log
//! truncation, purge        some milliseconds after the call: repeated if lost
//! committed                some 20 ms after the call: a hint that may be older, never newer than the entries
//! raft.mark                written after each fsync; synced with a vote, before a truncation, and at a clean stop
//! IDENTITY, CURRENT        before the call returns: temporary file, fsync, rename, fsync of the folder
//! incarnations             the same, before another node receives a new id
//! state                    when RocksDB flushes; the log is purged only behind a durable snapshot
//! ```
//!
//! # Failures
//! Every error here ([`error::StorageError`]) concerns this machine alone and stops the node. No fsync is retried, no damaged
//! data is served or sent, and a folder with less than the node has acknowledged is not opened. The other nodes have
//! everything: remove the node, empty the folder and add it again.
//!
//! # Deliberately absent
//! Repair of damaged data, since another node can send a snapshot; a storage interface with several implementations, since
//! there is only one.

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
