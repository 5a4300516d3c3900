//! A node: its storage, consensus, API, audit log and backups.
//!
//! ```text
//! service   gRPC and JSON for agencies and operators: requests in, statuses out
//! raft      consensus: the only module that names openraft
//! backup    encrypted backups of the state and the log, and their restoration
//! receipt   signed responses to verifications
//! audit     the record of every access: logs, Merkle trees, proofs
//! storage   disk: the only module that names rocksdb
//! ```
//!
//! A module uses only those below it; `tests/it/tidy` checks that. They share a crate because the simulation, the failpoints and
//! the injected bugs run through all of them. Outside its tests, this crate must not know the client, the command line or any
//! translation.

pub mod audit;
pub mod backup;
pub mod raft;
pub mod receipt;
pub mod service;
#[cfg(test)]
mod simulation;
pub mod storage;
pub mod testing;
