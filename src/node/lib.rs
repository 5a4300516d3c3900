//! A node: its storage, consensus, API, audit log and backups.
//!
//! ```text
//! service   the gRPC and JSON API for agencies and operators
//! raft      consensus; the only module that uses openraft
//! backup    encrypted backups of the state and the log, and restoring from them
//! receipt   signed responses to verifications
//! audit     the record of every access: logs, Merkle trees, proofs
//! storage   everything on disk; the only module that uses rocksdb
//! ```
//!
//! A module may use only the modules listed below it, which `tests/it/tidy` checks. They share a crate because the simulation,
//! the failpoints and the injected bugs cut across all of them. Outside its tests, this crate must not depend on the client, the
//! command line or any translation.

pub mod audit;
pub mod backup;
pub mod raft;
pub mod receipt;
pub mod service;
#[cfg(test)]
mod simulation;
pub mod storage;
pub mod testing;
