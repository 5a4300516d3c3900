//! Has no code. Cargo compiles a dependency again, with everything above it, if a command selects other features of it. This
//! manifest enables the features that would differ, so that `cargo build`, `cargo test` and `cargo test -p CRATE` share one copy of
//! each library. `scripts/check` reports any that are missing.
//!
//! Production builds, `cargo install` and other users of the library select only the package `dancu`, so they do not get these
//! features.
