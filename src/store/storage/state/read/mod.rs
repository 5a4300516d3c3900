//! Reads the state through a [`view::StateView`], which shows the data as of one revision. Nothing here writes.

pub(super) mod book;
pub(super) mod change_requests;
pub(super) mod feed;
pub(super) mod find;
pub(super) mod instant;
pub(super) mod parallel;
pub(super) mod residents;
pub(super) mod resolve;
pub(super) mod rosters;
pub(super) mod view;
