//! A node: its storage, consensus, API, audit log and backups.
//!
//! The main modules, from the top layer to the bottom layer, are:
//!
//! - `service` is the gRPC and JSON API for agencies and operators.
//! - `raft` implements consensus. It is the only module that uses openraft.
//! - `backup` writes encrypted backups of the database and the Raft log, and restores from them.
//! - `receipt` signs the results of verifications.
//! - `audit` records every access in logs, with Merkle trees and proofs that make tampering evident.
//! - `storage` manages everything on disk. It is the only module that uses RocksDB.
//!
//! A module may use only the modules listed below it, which `tests/it/tidy` checks. The modules share a crate because they all
//! take part in the same test machinery: the simulation, the failpoints and the injected bugs. Outside its tests, this crate must
//! not depend on the client library, the command-line tool or the translations of messages.

// The futures of the API's methods are nested too deeply for the default.
#![recursion_limit = "256"]

pub mod audit;
pub mod backup;
pub mod raft;
pub mod receipt;
pub mod service;
#[cfg(test)]
mod simulation;
pub mod storage;
pub mod testing;
