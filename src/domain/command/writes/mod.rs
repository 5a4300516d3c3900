//! Runs the writes of a command: one, a set, a check, or a step of a change request.

pub(super) mod check_write;
pub(super) mod requests;
pub(super) mod set;
pub(super) mod subscriptions;
pub(super) mod trail;
pub(super) mod write;
