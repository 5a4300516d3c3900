//! A test hook that simulates a build with different rules, as after a change in the law.
//!
//! Tests use it to run a cluster in which some nodes have the normal rules and others the changed ones. It has no effect without
//! the `test-util` feature.

#[cfg(feature = "test-util")]
use std::cell::Cell;

#[cfg(feature = "test-util")]
thread_local! {
    static MARRIES_LATER: Cell<bool> = const { Cell::new(false) };
}

/// The years to add to the minimum marriage age: 2 in the simulated build, otherwise 0.
#[cfg(feature = "test-util")]
pub fn later_marriage() -> u32 {
    if MARRIES_LATER.get() { 2 } else { 0 }
}

/// The years to add to the minimum marriage age. Always 0 outside tests.
#[cfg(not(feature = "test-util"))]
pub fn later_marriage() -> u32 {
    0
}

/// Runs `work` under the rules of the simulated build if `other` is true, and under the normal rules otherwise.
#[cfg(feature = "test-util")]
pub fn as_build<T>(other: bool, work: impl FnOnce() -> T) -> T {
    let before = MARRIES_LATER.replace(other);
    let done = work();
    MARRIES_LATER.set(before);
    done
}
