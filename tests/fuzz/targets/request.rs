//! Fuzzes the validation of client requests and page tokens. The checks are in `dancu::testing::fuzz`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| dancu::testing::fuzz::run("request", input));
