//! Fuzzes the parsing of import files: CSV, NDJSON and column mappings. The checks are in `dancu::testing::fuzz`.
#![no_main]

libfuzzer_sys::fuzz_target!(|input: &[u8]| dancu::testing::fuzz::run("import", input));
