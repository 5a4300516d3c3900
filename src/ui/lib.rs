//! What the command line and the console share: the message catalogs, terminal output, exit codes, connection options, and
//! records, policies, accesses and cluster states in words.
//!
//! This crate reaches a cluster only through the client. It must not know a node's internals, file imports or any subcommand.

pub mod answer;
pub mod audit;
pub mod cluster;
pub mod connect;
pub mod difference;
pub mod failure;
pub mod figures;
pub mod history;
pub mod json;
pub mod language;
pub mod options;
pub mod output;
pub mod policy;
pub mod readiness;
pub mod signal;
pub mod time;
pub mod words;

pub use self::failure::Failure;
