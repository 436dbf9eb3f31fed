//! The suites that every adapter has to pass. They start this program again, so it has no test harness.

mod adapter;
mod api;
#[path = "../../../diskeyval-sim/tests/product/suites.rs"]
mod suites;

use std::process::ExitCode;

use diskeyval_sim::conformance::{self, certificates, duties};

fn main() -> ExitCode {
    let all: &[suites::Suite] = &[
        ("conformance", || conformance::main(&adapter::Mio)),
        ("api", || conformance::api::main(&api::calls::Tested)),
        ("certificates", || certificates::main(&adapter::Mio, certificates::Log::Tracing)),
        ("duties", || duties::main(&adapter::Mio)),
        // A signal concerns the whole process.
        #[cfg(unix)]
        ("broken-pipe", || {
            conformance::api::break_connections(&api::calls::Tested);
            ExitCode::SUCCESS
        }),
    ];
    suites::main(all)
}
