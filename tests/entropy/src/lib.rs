//! Replaces the system's random number source with a seeded generator in threads that run a simulation.
//!
//! The standard library seeds its hash maps from `getrandom`, and tokio uses the same source of randomness to choose the order in
//! which it wakes waiting tasks. A simulation is reproducible only if it controls this source. This is a separate crate because
//! overriding a C library symbol requires unsafe code, and dancu's own crates contain none.

use std::cell::Cell;

thread_local! {
    /// The state of the generator; `None` until the thread has a seed.
    static STATE: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Seeds the random number source for this thread. Call it before anything else in the thread, because the thread's hash map keys
/// are generated only once.
pub fn seed(seed: u64) {
    STATE.set(Some(seed));
}

/// Overrides the C library's getrandom(2). The linker uses this function for the whole program.
#[unsafe(no_mangle)]
extern "C" fn getrandom(buffer: *mut u8, length: usize, _flags: u32) -> isize {
    if buffer.is_null() || length == 0 {
        return 0;
    }
    // SAFETY: callers of getrandom(2) pass a buffer that is writable for `length` bytes.
    let buffer = unsafe { std::slice::from_raw_parts_mut(buffer, length) };
    match STATE.get() {
        Some(mut state) => {
            for piece in buffer.chunks_mut(8) {
                piece.copy_from_slice(&next(&mut state).to_le_bytes()[..piece.len()]);
            }
            STATE.set(Some(state));
            isize::try_from(length).unwrap_or(isize::MAX)
        }
        None => match rustix::rand::getrandom(buffer, rustix::rand::GetRandomFlags::empty()) {
            Ok(filled) => isize::try_from(filled).unwrap_or(isize::MAX),
            Err(_) => -1,
        },
    }
}

/// SplitMix64 (Steele, Lea and Flood 2014).
fn next(state: &mut u64) -> u64 {
    *state = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let mut mixed = *state;
    mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    mixed ^ (mixed >> 31)
}
