//! The working state of one write: its context, its drafts, and the registry as its writer may see it.

pub(super) mod context;
pub(super) mod drafts;
pub(super) mod history;
pub(super) mod links;
pub(super) mod redacted;
pub(super) mod rosters;
pub(super) mod versions;
