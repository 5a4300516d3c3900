//! Test hooks inside the product: failpoints, and a simulated network and disk. Production code calls only the hooks for
//! failpoints. In a production build, those hooks do nothing.

#[cfg(any(test, feature = "test-util"))]
pub mod counts;
pub mod failpoint;
#[cfg(any(test, feature = "test-util"))]
pub mod keyrings;
#[cfg(any(test, feature = "test-util"))]
pub mod memory_logs;
#[cfg(any(test, feature = "test-util"))]
pub mod simulated;
