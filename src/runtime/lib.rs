//! What every dancu process needs from its environment: TLS, configuration, metrics, logging, clocks and background threads.
//!
//! This crate must not depend on the protobuf types, the registry's rules, Raft or RocksDB. It also must not install a global
//! allocator or need a C++ compiler, because the client library depends on it.

pub mod activity;
pub mod background;
pub mod config;
pub mod cork;
pub mod diagnostics;
pub mod hooks;
pub mod http;
pub mod id_token;
pub mod load_shed;
pub mod machine;
pub mod memory;
pub mod metrics;
pub mod multiplex;
pub mod reads;
pub mod telemetry;
pub mod tls;
pub mod trace;
