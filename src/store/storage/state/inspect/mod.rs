//! Examines the state as a whole: for status, backups and recovery, and for tests.

pub(super) mod digest;
pub(super) mod falsify;
pub mod fuzz;
pub(super) mod memory;
pub(super) mod outlook;
pub(super) mod withdrawn;
