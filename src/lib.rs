//! dancu: a replicated population registry.
//!
//! The nodes store citizen records in a Raft-replicated key-value store on RocksDB. Central nodes are the Raft voters, and
//! provincial nodes are learners. Clients use gRPC, or JSON over HTTP, to read and write records and to verify their own data
//! against them. Verification is linearizable at every node.
//!
//! This crate only re-exports the workspace's crates under their stable public paths; `src/README.md` describes them. With
//! `default-features = false`, this crate provides only [`client`], the messages in [`proto`] and their dependencies, and does
//! not need RocksDB. The default feature `server` adds the rest. The library never installs a global allocator.

#[cfg(feature = "server")]
pub use dancu_cli as cli;
pub use dancu_client as client;
#[cfg(feature = "server")]
pub use dancu_domain as domain;
#[cfg(feature = "server")]
pub use dancu_node::{audit, backup, raft, receipt, service, storage, testing};
pub use dancu_proto as proto;
pub use dancu_runtime::{background, config, http, machine, metrics, telemetry, tls};
pub use dancu_sha256 as sha256;
