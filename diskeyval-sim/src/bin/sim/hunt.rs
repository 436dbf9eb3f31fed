//! `sim hunt`: runs many seeds.

use std::process::ExitCode;
use std::thread::{self, available_parallelism};
use std::time::{Duration, Instant};

use diskeyval_sim::internal::draw::FIRST_UNDER_LOAD;
use diskeyval_sim::internal::draw::kinds::Seed;
use diskeyval_sim::internal::hunt::{Bag, Quarry, hunt as hunt_seeds};

use crate::args::{HuntArgs, list_faults};
use crate::exit::{Failure, VIOLATED, say};
use crate::progress::Progress;

/// Every n-th seed has its whole history checked for linearizability, in addition to the checks of
/// every step.
pub(crate) const SEARCHED: u64 = 50;

pub(crate) fn hunt(args: &HuntArgs) -> Result<ExitCode, Failure> {
    let Some(wishes) = args.wishes.wishes()? else {
        list_faults();
        return Ok(ExitCode::SUCCESS);
    };
    // Runs under load, and programs on the nodes, do not come to everything that the standard runs
    // do.
    let all = wishes == Default::default() && args.seeds.0.start < FIRST_UNDER_LOAD;
    let quarry = Quarry {
        seeds: args.seeds.0.clone(),
        wishes,
        jobs: jobs(args.jobs),
        enough: args.failures.max(1),
        searched: SEARCHED,
        off: Vec::new(),
    };
    let started = Instant::now();
    let total = quarry.seeds.end - quarry.seeds.start;
    let progress = Progress::new();
    let bag = hunt_seeds(&quarry, &|bag| {
        progress.show(|| bar(bag, total, started, args.time_limit));
        // However short the time is, a hunt runs a seed.
        bag.seeds == 0 || args.time_limit.is_none_or(|limit| started.elapsed() < limit)
    });
    progress.clear();
    let real = started.elapsed().as_secs_f64();
    say(&bag.coverage);
    say(format_args!(
        "{} seeds in {real:.1} s on {} threads ({:.1} a second), {:.1} simulated hours: {:.0} \
         simulated seconds per second and thread",
        bag.seeds,
        quarry.jobs,
        bag.seeds as f64 / real,
        bag.simulated.as_secs_f64() / 3600.0,
        bag.simulated.as_secs_f64() / real / quarry.jobs as f64,
    ));
    say(format_args!(
        "{} requests, {} ended as unknown; at least 4 in flight in {} runs; digest of all runs \
         {:032x}",
        bag.asked, bag.unknown, bag.concurrent, bag.digest
    ));
    let mut passed = true;
    for (seed, violation) in &bag.failed {
        passed = false;
        let seed = Seed(*seed);
        say(format_args!("seed {seed}: {}", violation.to_string().replace('\n', " ")));
        say(format_args!("replay: cargo sim run --seed {seed}{}", args.wishes.typed()));
    }
    let unhit = bag.coverage.unhit();
    let wished = quarry.wishes.faults.iter().flatten().map(|fault| fault.name());
    let unused: Vec<&str> =
        wished.filter(|name| unhit.contains(&format!("fault: {name}"))).collect();
    if !unused.is_empty() {
        say(format_args!("none of these seeds has had: {}", unused.join(", ")));
    }
    if !unhit.is_empty() && (all || args.require_coverage) && passed {
        say(format_args!("never reached: {}", unhit.join("; ")));
        passed = !args.require_coverage;
    }
    if bag.seeds < total && bag.failed.is_empty() {
        // Seeds are started in order, and each that was started has ended.
        let first = Seed(quarry.seeds.start);
        let (_, number) = first.split();
        let count = bag.seeds;
        say(format_args!(
            "the time limit was reached after {count} seeds: {first}..{}",
            number + count
        ));
    }
    if passed {
        say("no rule is violated");
        return Ok(ExitCode::SUCCESS);
    }
    Ok(ExitCode::from(VIOLATED))
}

/// Returns the number of threads: as requested, or one for each core.
pub(crate) fn jobs(wanted: Option<u16>) -> usize {
    wanted.map_or_else(|| available_parallelism().map_or(1, Into::into), Into::into)
}

/// Divides cases into as many parts as there are threads. `check` gets the number of its part, and
/// that of all parts.
pub(crate) fn in_parts<T: Send>(jobs: usize, check: impl Fn((u64, u64)) -> T + Sync) -> Vec<T> {
    let (parts, check) = (jobs as u64, &check);
    thread::scope(|scope| {
        let threads: Vec<_> =
            (0..parts).map(|part| scope.spawn(move || check((part, parts)))).collect();
        threads
            .into_iter()
            .map(|thread| thread.join().expect("panics of nodes are caught"))
            .collect()
    })
}

/// Describes how far a hunt has come towards its `total` of seeds or its time limit, whichever is
/// nearer.
fn bar(bag: &Bag, total: u64, started: Instant, limit: Option<Duration>) -> String {
    let of_time = limit.map_or(0.0, |limit| started.elapsed().div_duration_f64(limit));
    let part = of_time.max(bag.seeds as f64 / total as f64);
    let bar: String =
        (1..=30).map(|place| if f64::from(place) <= part * 30.0 { '#' } else { '.' }).collect();
    format!(
        "[{bar}] {} seeds, {:.1} simulated hours, {:.0} seeds a second, {} failed",
        bag.seeds,
        bag.simulated.as_secs_f64() / 3600.0,
        bag.seeds as f64 / started.elapsed().as_secs_f64().max(0.001),
        bag.failed.len(),
    )
}
