//! Everything that a node stores: its databases, audit logs, receipt keys and backups.
//!
//! The modules, from the top layer to the bottom layer, are:
//!
//! - `backup` writes encrypted backups of the database and the Raft log, and restores from them.
//! - `receipt` signs the results of verifications.
//! - `audit` records every access in logs, with Merkle trees and proofs that make tampering evident.
//! - `storage` manages the data directory. It is the only module that uses RocksDB.
//!
//! A module may use only the modules listed below it, which `tests/it/tidy` checks. This crate must not depend on openraft, the
//! node's API or the client library. Items marked `#[doc(hidden)]` are for `dancu-node` alone, and may change in any release.

pub mod audit;
pub mod backup;
pub mod receipt;
pub mod storage;
#[doc(hidden)]
pub mod testing;
