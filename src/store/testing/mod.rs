//! Test hooks, and the fixtures that the tests of this crate share with those of `dancu-node`. The hooks are active only in
//! builds with debug assertions. No command calls the fixtures, so the linker drops them.

pub mod counts;
pub mod failpoint;
pub mod keyrings;
pub mod memory_logs;
pub mod small_steps;
