//! One RocksDB database of the state, a *generation*: its settings, its caches, and the batches of rows that are written to it.

pub(super) mod generation;
pub(super) mod guess_filter;
pub(super) mod options;
pub(super) mod prepared;
pub(super) mod projection;
pub(super) mod row_cache;
pub(super) mod rows;
pub(super) mod scan_cache;
pub(super) mod staged;
pub(super) mod unseal;
pub(super) mod warm_up;
