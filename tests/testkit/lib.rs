//! Test support that several crates share. It must not depend on a node's internals, so that the tests of `dancu-domain` do not
//! need RocksDB.
//!
//! | Module | Contents |
//! |---|---|
//! | `fixtures`, `people` | Sample records |
//! | `seeds` | The seeds of randomized tests |
//! | `events` | Random life events, and a model that predicts their outcomes |
//! | `check` | The linearizability checkers |
//! | `image` | Copies of a data directory as a crash would leave it |
//! | `workbooks` | Spreadsheets to import |
//! | `simulated` | The network, disk delays and random numbers of the simulation |
//! | `workload` | Clients that record their calls for the linearizability checkers |
//! | `requests` | Builders for API requests |
//! | `raw` | gRPC calls with raw bytes as messages |
//! | `waiting` | Waiting for a condition |
//! | `s3` | An in-process S3 server |
//! | `liveness` | Checks that writes resume during a fault, and that the cluster status reports the fault |

#![allow(clippy::unwrap_used, clippy::print_stdout, clippy::print_stderr)]

pub mod check;
pub mod events;
pub mod fixtures;
pub mod image;
pub mod liveness;
pub mod people;
pub mod raw;
pub mod requests;
pub mod s3;
pub mod seeds;
pub mod simulated;
pub mod waiting;
pub mod workbooks;
pub mod workload;
