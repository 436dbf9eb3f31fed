//! The suites that every adapter has to pass. They start this program again, so it has no test
//! harness.

mod adapter;
#[path = "../common/mod.rs"]
mod common;
mod leaks;
#[path = "../../../diskeyval-sim/tests/product/suites.rs"]
mod suites;

use std::process::ExitCode;

use diskeyval_sim::conformance::{self, certificates, duties};

fn main() -> ExitCode {
    let all: &[suites::Suite] = &[
        ("conformance", || conformance::main(&adapter::Smol)),
        ("api", || conformance::api::main(&adapter::Smol)),
        ("certificates", || certificates::main(&adapter::Smol, certificates::Log::Tracing)),
        ("duties", || duties::main(&adapter::Smol)),
        // A signal concerns the whole process.
        #[cfg(unix)]
        ("broken-pipe", || {
            conformance::api::break_connections(&adapter::Smol);
            ExitCode::SUCCESS
        }),
        ("leaks", leaks::main),
    ];

    suites::main(all)
}
