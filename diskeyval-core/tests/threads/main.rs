//! Runs the loans, the notifier, the inbox and the local reads under shuttle: a seed decides the
//! order of the threads.
//!
//! The source files of these parts are compiled here a second time, against the [`sync`] of this
//! program. The engine is real, too. Polls, the clock, the turns of the driver and the Redis port
//! are models. They have no heartbeat, so a lost wake-up is a deadlock.
//!
//! An argument selects the scenarios whose name contains it. `DISKEYVAL_SEEDS=FROM..TO` replaces
//! their seeds.

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "this program has no harness")]

mod clock;
#[cfg_attr(
    not(target_os = "linux"),
    expect(dead_code, reason = "only on Linux does a node watch the poll of a port")
)]
mod driver;
mod node;
#[cfg_attr(
    not(target_os = "linux"),
    expect(dead_code, reason = "only on Linux does a node watch the poll of a port")
)]
mod polls;
mod port;
#[path = "../../../diskeyval-sim/tests/product/repeats.rs"]
mod repeats;
mod scenarios;
mod scheduler;
mod sync;

#[path = "../../../diskeyval-mio/src"]
#[expect(
    dead_code,
    unused_imports,
    unreachable_pub,
    reason = "the unit tests of these files are left out"
)]
mod adapter {
    pub(crate) mod loan;
    pub(crate) mod notifier;
    pub(crate) mod threads;
}

#[path = "../../host/src/driver"]
#[expect(
    dead_code,
    unused_imports,
    unreachable_pub,
    reason = "the unit tests of these files are left out"
)]
mod host {
    pub(crate) mod inbox;
    pub(crate) mod local_reads;
}

/// The inbox names these three modules of the host.
mod fork {
    use crate::sync::{Mutex, MutexGuard, lock};

    /// No scenario forks.
    pub(crate) struct PerProcess<T>(Mutex<T>);

    impl<T> PerProcess<T> {
        pub(crate) fn new(own: T, _in_child: T) -> PerProcess<T> {
            PerProcess(Mutex::new(own))
        }

        pub(crate) fn lock(&self) -> MutexGuard<'_, T> {
            lock(&self.0)
        }
    }
}

mod troubles {
    #[derive(Default)]
    pub(crate) struct Troubles;
}

mod net {
    pub(crate) use diskeyval_host as renewal;
}

use std::cell::Cell;
use std::ops::Range;
use std::panic::{self, PanicHookInfo};
use std::time::Instant;
use std::{env, process};

// The included files expect these names at the root of their crate.
use adapter::{loan, notifier, threads};
use diskeyval_core::Limits;

use scenarios::{SCENARIOS, Scenario};

const SEEDS: &str = "DISKEYVAL_SEEDS";

thread_local! {
    /// The name of the present scenario.
    static RUNNING: Cell<&'static str> = const { Cell::new("") };
}

fn main() {
    panic::set_hook(Box::new(fail));
    let (mut filters, mut skipped, mut lists) = (Vec::new(), Vec::new(), false);
    let mut arguments = env::args().skip(1);
    // Cargo passes the same arguments to every test program.
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--ignored" => return,
            "--list" => lists = true,
            "--skip" => skipped.extend(arguments.next()),
            "--color" | "--format" | "--test-threads" => _ = arguments.next(),
            option if option.starts_with('-') => {}
            _ => filters.push(argument),
        }
    }
    for scenario in SCENARIOS {
        let is_among = |parts: &[String]| parts.iter().any(|part| scenario.name.contains(part));
        if is_among(&skipped) || !(filters.is_empty() || is_among(&filters)) {
            continue;
        }
        if lists {
            println!("{}: test", scenario.name);
        } else {
            run(scenario);
        }
    }
}

fn run(&Scenario { name, run, seeds, must_reach }: &Scenario) {
    RUNNING.set(name);
    let (chosen, began) = (chosen_seeds(), Instant::now());
    let seeds = chosen.clone().unwrap_or(0..repeats::repeats(seeds / 4, seeds));
    let reached = scheduler::explore(seeds.clone(), run);
    if chosen.is_none()
        && let Some(missed) = must_reach.iter().find(|state| !reached.contains_key(*state))
    {
        eprintln!(
            "test {name} ... FAILED: no seed reaches \"{missed}\". Change the scenario so that \
             some do."
        );
        process::exit(101);
    }
    println!("test {name} ... ok (seeds {seeds:?}, {:.1?})", began.elapsed());
    reached.iter().for_each(|(state, seeds)| println!("    {seeds:>6} seeds: {state}"));
}

/// Prints how to replay a failure, and ends the process: the notifier would catch a panic that
/// unwinds through a callback.
fn fail(panic: &PanicHookInfo<'_>) {
    let (name, seed) = (RUNNING.get(), scheduler::seed());
    eprintln!("{panic}\n\ntest {name} ... FAILED with seed {seed}. To replay it:");
    eprintln!("{SEEDS}={seed}..{} cargo test-all --test threads {name}", seed + 1);
    process::exit(101);
}

fn chosen_seeds() -> Option<Range<u64>> {
    let text = env::var(SEEDS).ok()?;
    let range =
        text.split_once("..").and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    if range.as_ref().is_none_or(Range::is_empty) {
        eprintln!("{SEEDS} is `{text}`: write a range that is not empty, such as 0..1000");
        process::exit(2);
    }
    range
}
