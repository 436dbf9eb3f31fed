//! The fuzz targets. Each is a function, so that a plain test can run stored inputs without a
//! fuzzer. `docs/internals/testing.md` says how to run them.
//!
//! A target panics if a condition is violated. Inputs that it cannot use are ignored.

#![forbid(unsafe_code)]

pub mod certificate;
pub mod checker;
pub mod command;
pub mod corpus;
pub mod directory;
pub mod engine;
pub mod frames;
pub mod hello;
pub mod history;
pub mod leaf;
pub mod machine;
pub mod recording;
pub mod recovery;
pub mod redis;
pub mod schedule;
pub mod seeds;
pub mod simulator;
pub mod state;
pub mod words;
pub mod write;

/// The name of a target, and its function.
pub type Target = (&'static str, fn(&[u8]));

/// All targets. Each has a file in `fuzz_targets` and a folder in `corpus` with its name.
pub const TARGETS: &[Target] = &[
    ("certificate", certificate::run),
    ("checker", checker::run),
    ("command", command::run),
    ("engine", engine::run),
    ("frames", frames::run),
    ("hello", hello::run),
    ("history", history::run),
    ("leaf", leaf::run),
    ("machine", machine::run),
    ("recording", recording::run),
    ("recovery", recovery::run),
    ("redis", redis::run),
    ("schedule", schedule::run),
    ("simulator", simulator::run),
    ("state", state::run),
    ("words", words::run),
];
