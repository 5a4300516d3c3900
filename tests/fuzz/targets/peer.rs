//! Fuzzes the decoding of messages between nodes. The checks are in `dancu::testing::fuzz`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| dancu::testing::fuzz::run("peer", input));
