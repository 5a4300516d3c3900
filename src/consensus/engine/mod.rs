//! openraft, instantiated with dancu's types and stores.
//!
//! | file | contents |
//! |---|---|
//! | `types`, `convert` | openraft's type parameters, and conversion to and from the protobuf types |
//! | `config` | openraft's settings |
//! | `log_storage`, `state_machine` | adapters from the stores to openraft's traits |
//! | `leader` | the leader and the members, as this node knows them |
//! | `agreement` | finding out which node has diverged |
//! | `history` | checking that the leader's log is consistent with the entries applied here |
//! | `hooks` | what a simulation observes and delays |

pub mod agreement;
pub mod config;
pub mod convert;
pub mod history;
pub mod hooks;
pub mod leader;
pub mod log_storage;
pub mod state_machine;
#[cfg(test)]
mod storage_suite;
pub mod types;
