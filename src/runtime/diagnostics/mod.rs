//! What a node contributes to a support bundle: its recent log lines (`log.rs`) and its effective configuration (`config.rs`).
//!
//! A bundle leaves the organization that runs the cluster, so it must contain less than the node's own log and files do. dancu
//! never logs the content of a record. `redact.rs` also removes the text that dancu does not control: the IDs that callers choose,
//! the names of operators and officers, and the credentials that URLs and the responses of object stores may contain.
//!
//! Deliberately absent: environment variables, the content of files, and the audit trail.

mod config;
mod log;
mod redact;

pub use config::configuration;
pub use log::{RecentLog, Recorder};
pub use redact::without_credentials;
