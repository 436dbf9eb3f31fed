//! See `fuzz/src/recording.rs`.

#![no_main]

libfuzzer_sys::fuzz_target!(|bytes: &[u8]| diskeyval_fuzz::recording::run(bytes));
