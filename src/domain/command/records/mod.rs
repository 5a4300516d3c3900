//! The writes that edit records directly, and those of personal ids, documents and protections.

pub(super) mod create;
pub(super) mod credential;
pub(super) mod eid;
pub(super) mod merge;
pub(super) mod numbers;
pub(super) mod protection;
pub(super) mod replace;
pub(super) mod status;
mod union;
