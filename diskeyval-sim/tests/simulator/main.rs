//! Tests of the store in the simulator. They are one program, so that they are linked once.

#[path = "../tools/common.rs"]
#[expect(dead_code, reason = "these tests use a part")]
mod common;
mod costs;
mod determinism;
mod distances;
mod recordings;
#[path = "../product/repeats.rs"]
mod repeats;
mod round_trips;
#[path = "../product/sample.rs"]
mod sample;
mod schedules;
mod strategies;
mod wipes;

/// Returns how many cases of a long search each case that runs stands for.
fn stride() -> usize {
    if sample::is_sample() { 10 } else { 1 }
}
