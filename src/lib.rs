//! dancu: a replicated population registry.
//!
//! Central and provincial nodes keep citizen records in a Raft-replicated key-value store on RocksDB. Services read,
//! write and verify by gRPC, or by JSON over HTTP; a verification is linearizable at every node.
//!
//! This crate only re-exports the crates of the workspace under their released paths; `src/README.md` describes them. With
//! `default-features = false` it offers [`client`], the messages in [`proto`] and what those need, without RocksDB. The default
//! feature `server` adds the rest. The library never installs an allocator.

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
