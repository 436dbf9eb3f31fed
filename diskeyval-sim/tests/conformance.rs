//! The example adapter of the manual passes the conformance suite for adapters.

#[path = "product/on_tokio.rs"]
mod on_tokio;

use std::process::ExitCode;

use diskeyval_sim::conformance;

fn main() -> ExitCode {
    conformance::main(&on_tokio::Tokio)
}
