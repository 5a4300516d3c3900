//! A node: consensus, the API and the background tasks, on top of `dancu-store`.
//!
//! The main modules, from the top layer to the bottom layer, are:
//!
//! - `service` is the gRPC and JSON API for agencies and operators.
//! - `tasks` writes backups, recovers clusters and does a node's housekeeping.
//! - `raft` implements consensus. It is the only module that uses openraft.
//!
//! A module may use only the modules listed below it, except that the files of `raft` that assemble a node also start its tasks.
//! `tests/it/tidy` checks this. Outside its tests, this crate must not depend on the client library, the
//! command-line tool or the translations of messages.

// The futures of the API's methods are nested too deeply for the default.
#![recursion_limit = "256"]

pub mod raft;
pub mod service;
#[cfg(test)]
mod simulation;
mod tasks;
pub mod testing;

pub use dancu_store::{audit, backup, receipt, storage};
