//! cargo-fuzz target over `sextant_fuzz_targets::sql::fuzz_statements`, which the ordinary tests run as well.

#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| sextant_fuzz_targets::sql::fuzz_statements(data));
