//! A node: the API and the background tasks, around `dancu-consensus` and on top of `dancu-store`.
//!
//! The main modules, from the top layer to the bottom layer, are:
//!
//! - `service` is the gRPC and JSON API for agencies and operators.
//! - `raft` is what `service` and other crates see of the layers below, under the paths that were released.
//! - `host` assembles a node from consensus and the tasks, serves its peers and reports its status.
//! - `tasks` writes backups, recovers clusters and does a node's housekeeping.
//! - `stores` opens a data directory.
//!
//! A module may use only the modules listed below it, which `tests/it/tidy` checks. Outside its tests, this crate must
//! not depend on the client library, the command-line tool or the translations of messages.

// The futures of the API's methods are nested too deeply for the default.
#![recursion_limit = "256"]

mod host;
pub mod raft;
pub mod service;
#[cfg(test)]
mod simulation;
mod stores;
mod tasks;
pub mod testing;

pub use dancu_store::{audit, backup, receipt, storage};
