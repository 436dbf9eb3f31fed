//! Runs the suites of an adapter side by side, each in a process of its own: they mostly wait, and
//! they count the threads and file descriptors of their process.
//!
//! `DISKEYVAL_SUITE=NAME` runs one suite. All arguments go to the suites, so the name of a case
//! selects that case. Plain `cargo test` runs a sample.

use std::io::{self, Write};
use std::process::{Command, ExitCode, Output};
use std::{env, thread};

#[path = "sample.rs"]
mod sample;

const SUITE: &str = "DISKEYVAL_SUITE";

/// The cases of the suite `api` run one after the other, so that suite runs as several shards.
const API_SHARDS: usize = 4;

/// A name, and the `main` of a suite.
pub(crate) type Suite = (&'static str, fn() -> ExitCode);

pub(crate) fn main(suites: &[Suite]) -> ExitCode {
    if let Ok(wanted) = env::var(SUITE) {
        let (_, run) =
            suites.iter().find(|(name, _)| *name == wanted).expect("a suite of this name");
        return run();
    }
    let shards = |name| if name == "api" { API_SHARDS } else { 1 };
    // The sample is a quarter of the calls of programs. What is asked for by name runs in full.
    let is_sample = sample::is_sample()
        && env!("CARGO_CRATE_NAME") == "suites"
        && env::args().skip(1).all(|word| word.starts_with('-'));
    let is_wanted = |part: &(&str, usize)| !is_sample || *part == ("api", 0);
    let outputs: Vec<Output> = thread::scope(|scope| {
        let parts =
            suites.iter().flat_map(|(name, _)| (0..shards(*name)).map(move |shard| (*name, shard)));
        let running: Vec<_> = parts
            .filter(is_wanted)
            .map(|(name, shard)| scope.spawn(move || run(name, shard)))
            .collect();
        running.into_iter().map(|thread| thread.join().expect("no panic")).collect()
    });
    if outputs.iter().all(|output| output.status.success()) {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    }
}

/// Runs a suite or one of its shards, and prints its output as a whole.
fn run(name: &str, shard: usize) -> Output {
    let mut command = Command::new(env::current_exe().expect("this program"));
    command
        .args(env::args().skip(1))
        .env(SUITE, name)
        .env("DISKEYVAL_API_SHARD", format!("{shard}/{API_SHARDS}"));
    let output = command.output().expect("this program starts again");
    let mut out = io::stdout().lock();
    out.write_all(&output.stdout).expect("an output");
    if !output.status.success() {
        let errors = String::from_utf8_lossy(&output.stderr);
        let status = output.status;
        writeln!(
            out,
            "{errors}\nthe suite `{name}` has failed ({status}): {SUITE}={name} runs it alone"
        )
        .expect("an output");
    }
    output
}
