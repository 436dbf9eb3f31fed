//! The example adapter of the manual passes the conformance suite for adapters, and that for the
//! calls of programs.

#[path = "product/on_tokio.rs"]
mod on_tokio;
#[path = "product/suites.rs"]
mod suites;

use std::process::ExitCode;

use diskeyval_sim::conformance;

fn main() -> ExitCode {
    suites::main(&[
        ("conformance", || conformance::main(&on_tokio::Tokio)),
        ("api", || conformance::api::main(&on_tokio::Tokio)),
    ])
}
