//! What the tests of several crates share. It must not know a node's internals, so that the tests of `dancu-domain` need no RocksDB.
//!
//! ```text
//! fixtures, people   records to write                  events     random life events, with a model of their outcomes
//! check              the linearizability checker       image      a copy of a data directory, as after a crash
//! workbooks          spreadsheets to import
//!
//! with the feature `network`:
//! workload           clients whose history is checked  requests   requests of the API
//! raw                calls with messages as bytes      s3         an S3 store in this process
//! liveness           writes and the status during a fault
//! ```

#![allow(clippy::unwrap_used)]

pub mod check;
pub mod events;
pub mod fixtures;
pub mod image;
#[cfg(feature = "network")]
pub mod liveness;
pub mod people;
#[cfg(feature = "network")]
pub mod raw;
#[cfg(feature = "network")]
pub mod requests;
#[cfg(feature = "network")]
pub mod s3;
pub mod workbooks;
#[cfg(feature = "network")]
pub mod workload;
