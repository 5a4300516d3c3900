//! Shrinks the steps in which the state is encrypted again, so that a test reaches many steps with little data. The unit tests of
//! this crate always take small steps.

use std::sync::atomic::{AtomicBool, Ordering};

static ENABLED: AtomicBool = AtomicBool::new(cfg!(test));

/// Makes every store in this process take small steps.
pub fn enable() {
    dancu_defects::require_hooks();
    ENABLED.store(true, Ordering::Relaxed);
}

pub(crate) fn is_enabled() -> bool {
    cfg!(any(test, debug_assertions)) && ENABLED.load(Ordering::Relaxed)
}
