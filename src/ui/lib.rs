//! Presentation code that the command line and the web console share: message catalogs, terminal output, exit codes, connection
//! options, and human-readable descriptions of records, policies, audit records and cluster status.
//!
//! This crate reaches a cluster only through the client library. It must not depend on a node's internals, on the code that
//! imports files, or on any subcommand.

pub mod answer;
pub mod audit;
pub mod book;
pub mod cluster;
pub mod connect;
pub mod difference;
pub mod facts;
pub mod failure;
pub mod figures;
pub mod history;
pub mod json;
pub mod language;
pub mod officer;
pub mod options;
pub mod outcome;
pub mod output;
pub mod places;
pub mod policy;
pub mod protection;
pub mod readiness;
pub mod requests;
pub mod sandbox;
pub mod signal;
pub mod standing;
pub mod time;
pub mod words;

pub use self::failure::Failure;

/// The messages of this crate, generated from `locales/`.
mod m {
    include!(concat!(env!("OUT_DIR"), "/messages.rs"));
}
