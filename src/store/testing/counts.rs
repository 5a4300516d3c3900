//! Counts what the current thread does with rows, so that tests can bound the cost of a write or a read.

use std::cell::Cell;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Lookups of a row, in the row cache or in RocksDB.
    pub lookups: usize,
    /// Rows that an iterator has returned.
    pub scanned_rows: usize,
    pub decoded_rows: usize,
    pub encoded_rows: usize,
    /// Row-carrying entries that were decoded.
    pub parsed_entries: usize,
    /// Entries whose rows were hashed.
    pub hashed_entries: usize,
    /// Records that were read from audit segments.
    pub audit_records: usize,
}

thread_local! {
    static COUNTS: Cell<Counts> = Cell::default();
}

/// Adds one to a count.
#[inline]
pub(crate) fn add(count: fn(&mut Counts) -> &mut usize) {
    if cfg!(debug_assertions) {
        let mut counts = COUNTS.get();
        *count(&mut counts) += 1;
        COUNTS.set(counts);
    }
}

/// The counts of `work`.
pub fn of(work: impl FnOnce()) -> Counts {
    dancu_defects::require_hooks();
    COUNTS.take();
    work();
    COUNTS.take()
}
