//! The suites that every adapter has to pass. They start this program again, so it has no test
//! harness.

mod adapter;
mod api;
mod blocking;
#[path = "../../../diskeyval-sim/tests/product/suites.rs"]
mod suites;

use std::process::ExitCode;

use diskeyval_sim::conformance::{self, certificates, duties};

fn main() -> ExitCode {
    let all: &[suites::Suite] = &[
        ("conformance", || conformance::main(&adapter::Mio)),
        ("api", || conformance::api::main(&adapter::Mio)),
        ("blocking", blocking::main),
        ("certificates", || certificates::main(&adapter::Mio, certificates::Log::Tracing)),
        ("duties", || duties::main(&adapter::Mio)),
        // A signal concerns the whole process.
        #[cfg(unix)]
        ("broken-pipe", || {
            conformance::api::break_connections(&adapter::Mio);
            ExitCode::SUCCESS
        }),
    ];
    suites::main(all)
}
