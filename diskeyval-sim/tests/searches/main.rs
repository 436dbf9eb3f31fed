//! The simulator finds deliberate bugs. These searches take long, so they run only by name:
//! `cargo test-all --test searches`.

#[path = "../tools/common.rs"]
#[expect(dead_code, reason = "these tests use a part")]
mod common;
mod images;
mod job_queue;
mod leases;
mod planted;
