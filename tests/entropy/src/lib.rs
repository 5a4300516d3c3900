//! Replaces the system's random numbers by seeded ones, for threads that run a simulation.
//!
//! The standard library uses `getrandom` for the keys of its hash maps, and tokio uses such a hash for the order in
//! which it wakes waiting tasks. A reproducible simulation must control both. This is a separate crate because it
//! defines a symbol of the C library, which needs unsafe code, and dancu has none.

use std::cell::Cell;

thread_local! {
    /// The state of the generator; `None` until the thread has a seed.
    static STATE: Cell<Option<u64>> = const { Cell::new(None) };
}

/// Seeds the system's random numbers for this thread. Must be called first in the thread, because the keys of its hash
/// maps are only generated once.
pub fn seed(seed: u64) {
    STATE.set(Some(seed));
}

/// Replaces getrandom(2) of the C library: the linker uses this function for the whole program.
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
