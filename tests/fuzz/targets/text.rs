//! Fuzzes the parsing of names, dates, numbers and the configuration. The checks are in `dancu::testing::fuzz`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| dancu::testing::fuzz::run("text", input));
