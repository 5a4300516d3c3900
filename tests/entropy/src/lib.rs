//! Removes the system's sources of nondeterminism from threads that run a simulation: its random numbers
//! and its clocks. Libraries use them directly.
//!
//! - The standard library seeds its hash maps from `getrandom`, and tokio uses it to choose the order in
//!   which it wakes waiting tasks.
//! - h2 forgets a reset stream after one second of real time. It then responds to a late frame instead of
//!   ignoring it, so a run would depend on the speed of the machine.
//! - hyper adds the date to each response. The header's compressed size decides when the response arrives
//!   over a slow link.
//!
//! This is a separate crate because overriding a C library symbol requires unsafe code, and dancu's own
//! crates contain none.

use std::cell::Cell;
use std::mem::MaybeUninit;

use rustix::time::{ClockId, Timespec};

/// The wall clock of a seeded thread: January 2027.
const WALL_CLOCK: Timespec = Timespec { tv_sec: 1_800_000_000, tv_nsec: 0 };

thread_local! {
    /// The state of the generator; `None` until the thread has a seed.
    static STATE: Cell<Option<u64>> = const { Cell::new(None) };
    /// The time at which the monotonic clock stopped; `None` until the thread has a seed.
    static STOPPED_AT: Cell<Option<Timespec>> = const { Cell::new(None) };
}

/// Seeds the random numbers of this thread, and stops its system clocks. tokio's paused clocks still
/// advance. Call it before anything else in the thread, because the thread's hash map keys are generated
/// only once.
pub fn seed(seed: u64) {
    STATE.set(Some(seed));
    STOPPED_AT.set(Some(rustix::time::clock_gettime(ClockId::Monotonic)));
}

/// Overrides the C library's clock_gettime(2) for the whole program.
#[unsafe(no_mangle)]
extern "C" fn clock_gettime(clock: i32, time: Option<&mut MaybeUninit<Timespec>>) -> i32 {
    let (Ok(clock), Some(time)) = (ClockId::try_from(clock), time) else { return -1 };
    time.write(match (clock, STOPPED_AT.get()) {
        (ClockId::Monotonic, Some(stopped_at)) => stopped_at,
        (ClockId::Realtime, Some(_)) => WALL_CLOCK,
        _ => rustix::time::clock_gettime(clock),
    });
    0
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
