//! Runs the targets without a fuzzer.

mod corpora;
#[path = "../../../diskeyval-sim/tests/product/repeats.rs"]
mod repeats;
mod splitting;
mod writer;
