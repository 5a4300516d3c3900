//! Fuzzes the decoding and checking of signed verification receipts and their keys. The checks are in `dancu::testing::fuzz`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| dancu::testing::fuzz::run("receipt", input));
