//! Runs the targets without a fuzzer.

mod corpora;
mod splitting;
