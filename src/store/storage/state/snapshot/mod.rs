//! Creates snapshots, receives them from other nodes, and installs them.

pub(super) mod freeze;
pub(super) mod install;
pub(super) mod receive;
pub(super) mod reuse;
pub(super) mod rewrite;
