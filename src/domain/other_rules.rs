//! A test hook that simulates a build with different rules, as after a change in the law.
//!
//! Tests use it to run a cluster in which some nodes have the normal rules and others the changed ones. It has no effect without
//! debug assertions.

use std::cell::Cell;

thread_local! {
    static MARRIES_LATER: Cell<bool> = const { Cell::new(false) };
}

/// The years to add to the minimum marriage age: 2 in the simulated build, otherwise 0.
pub fn later_marriage() -> u32 {
    if cfg!(debug_assertions) && MARRIES_LATER.get() { 2 } else { 0 }
}

/// Runs `work` under the rules of the simulated build if `other` is true, and under the normal rules otherwise.
pub fn as_build<T>(other: bool, work: impl FnOnce() -> T) -> T {
    dancu_defects::require_hooks();
    let before = MARRIES_LATER.replace(other);
    let done = work();
    MARRIES_LATER.set(before);
    done
}
