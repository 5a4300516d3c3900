//! Test support that several crates share. It must not depend on a node's internals, so that the tests of `dancu-domain` do not
//! need RocksDB.
//!
//! ```text
//! fixtures, people   sample records                    events     random life events, and a model that predicts outcomes
//! check              the linearizability checkers      image      crash images of a data directory
//! workbooks          spreadsheets to import
//!
//! with the feature `network`:
//! workload           clients whose history is checked  requests   builders for API requests
//! raw                calls with raw bytes as messages  s3         an in-process S3 server
//! liveness           checks of writes and status during a fault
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
