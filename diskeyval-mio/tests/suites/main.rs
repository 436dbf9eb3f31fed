//! The suites that every adapter has to pass. They start this program again, so it has no test harness.

mod adapter;
mod api;
mod mixed;
#[path = "../../../diskeyval-sim/tests/product/suites.rs"]
mod suites;

use std::process::ExitCode;

use diskeyval_sim::conformance::{self, certificates};

fn main() -> ExitCode {
    let all: &[suites::Suite] = &[
        ("conformance", || conformance::main(&adapter::Mio)),
        ("api", || conformance::api::main(&api::calls::Tested)),
        ("certificates", || certificates::main(&adapter::Mio, certificates::Log::Tracing)),
        // A signal concerns the whole process.
        #[cfg(unix)]
        ("broken-pipe", || {
            conformance::api::break_connections(&api::calls::Tested);
            ExitCode::SUCCESS
        }),
    ];
    // `.ci/release` runs the cases of `conformance` once more, with all kinds of nodes in each cluster.
    suites::main(all, &[("mixed", || conformance::main(&mixed::Mixed))])
}
