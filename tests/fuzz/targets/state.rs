//! Fuzzes the decoding of the state machine's on-disk formats. The checks are in `dancu::testing::fuzz`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| dancu::testing::fuzz::run("state", input));
