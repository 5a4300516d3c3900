//! A build whose rules differ, as after a change of the law: for tests of clusters with both builds. Only tests have it.

#[cfg(feature = "test-util")]
use std::cell::Cell;

#[cfg(feature = "test-util")]
thread_local! {
    static MARRIES_LATER: Cell<bool> = const { Cell::new(false) };
}

/// Years that the other build adds to the marriage age; 0 in this one.
#[cfg(feature = "test-util")]
pub fn later_marriage() -> u32 {
    if MARRIES_LATER.get() { 2 } else { 0 }
}

/// The same outside of tests, where there is no other build.
#[cfg(not(feature = "test-util"))]
pub fn later_marriage() -> u32 {
    0
}

/// Does the work of a node of the other build, if `other`, or of this one.
#[cfg(feature = "test-util")]
pub fn as_build<T>(other: bool, work: impl FnOnce() -> T) -> T {
    let before = MARRIES_LATER.replace(other);
    let done = work();
    MARRIES_LATER.set(before);
    done
}
