//! The example adapter of the manual accepts exactly the valid certificates.

#[path = "product/on_tokio.rs"]
mod on_tokio;

use std::process::ExitCode;

use diskeyval_sim::conformance::certificates::{self, Log};

fn main() -> ExitCode {
    certificates::main(&on_tokio::Tokio, Log::Tracing)
}
