//! See `fuzz/src/leaf.rs`.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| diskeyval_fuzz::leaf::run(bytes));
