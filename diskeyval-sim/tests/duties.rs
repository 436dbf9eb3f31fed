//! The example adapter of the manual has all duties of a node.

#[path = "product/on_tokio.rs"]
mod on_tokio;

use std::process::ExitCode;

use diskeyval_sim::conformance::duties;

fn main() -> ExitCode {
    duties::main(&on_tokio::Tokio)
}
