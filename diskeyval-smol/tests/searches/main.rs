//! The simulator finds deliberate bugs and rare outcomes in programs. These searches take long, so
//! they run only by name: `cargo test-all --test searches`.

mod aimed_faults;
mod five_bugs;
mod late_writes;
mod planted;
mod simulated_outcomes;
