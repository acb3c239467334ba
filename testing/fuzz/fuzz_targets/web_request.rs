//! cargo-fuzz target over `sextant_fuzz_targets::web::fuzz_web_request`, which the ordinary tests run as well.

#![no_main]

libfuzzer_sys::fuzz_target!(|data: &[u8]| sextant_fuzz_targets::web::fuzz_web_request(data));
