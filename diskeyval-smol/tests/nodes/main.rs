//! Tests with real and simulated nodes.
//!
//! They are one program, so that they are linked once and wait side by side.

mod axum_service;
#[path = "../common/mod.rs"]
mod common;
mod dropping;
mod examples;
mod local_reads;
mod no_threads;
mod parts;
mod port_checks;
mod recipes;
#[path = "../../../diskeyval-sim/tests/product/repeats.rs"]
mod repeats;
mod service_calls;
mod simulated;
mod simulated_calls;
mod simulated_clients;
mod simulated_processes;
mod simulated_proptest;
mod simulated_refusals;
mod simulated_service;
mod simulated_stories;
mod simulated_tokio;
mod verbs;
mod yielding;
