//! Has no code. Its manifest enables the features that tests need in the program's dependencies, so that `cargo build --release`
//! and the tests share one compiled copy of each dependency. `scripts/check` verifies that.
//!
//! Production builds, `cargo install` and other users of the library select only the package `dancu`, so they do not get these
//! features.
