//! Measures writes, with and without watches or backups at the same time.

use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;

use diskeyval::bench::drive::{Counted, Load, Span, To, VALUE, key, set, value};
use diskeyval::bench::load::{WARM_UP, still_leads};
use diskeyval::bench::row::Row;
use diskeyval::bench::{By, Op};
use diskeyval::exit::Failure;
use diskeyval_mio::{Error, KeyRange, Node, Read};

use super::super::taken::Taken;
use super::{RangesArgs, What, comparison};

/// How many keys are watched, each by a thread.
const WATCHED: u64 = 1_000;

/// The stack of a thread that only watches.
const STACK: usize = 64 << 10;

pub(super) fn measure(
    what: What,
    args: &RangesArgs,
    leader: &Node,
    round: u16,
) -> Result<Vec<Row>, Failure> {
    let write = || {
        let span = Span::of(args.seconds, WARM_UP);
        let load = Load {
            to: To::Node(leader.clone()),
            op: Op::Put,
            keys: what.keys(),
            value: value(VALUE),
            span,
        };
        load.run(By::Calls, args.in_flight.into())
    };
    let quiet = write().map_err(failed)?;
    let busy = match what {
        What::Watches => watched(leader, write)?,
        _ => backed_up(leader, write)?,
    };
    still_leads(leader, &what)?;
    Ok([rows(&without(what), &quiet, round), rows(&with(what), &busy, round)].concat())
}

fn with(what: What) -> String {
    format!("writes-with-{what}")
}

fn without(what: What) -> String {
    format!("writes-without-{what}")
}

fn rows(case: &str, counted: &Counted, round: u16) -> Vec<Row> {
    let row = |metric: &str, unit: &str, value| Row::ours(case, metric, unit, round, value);
    let millis = |share| counted.micros(share).map(|micros| micros / 1e3);
    vec![
        row("ops", "1/s", Some(counted.ops_per_second())),
        row("p50", "ms", millis(0.5)),
        row("p99", "ms", millis(0.99)),
        row("longest", "ms", millis(1.0)),
    ]
}

/// Runs the load while one thread for each of some keys watches it.
fn watched<T>(node: &Node, load: impl FnOnce() -> Result<T, Error>) -> Result<T, Failure> {
    let is_over = &AtomicBool::new(false);
    thread::scope(|scope| {
        let watch = |number| {
            let mut watcher = node.watch(KeyRange::one(key(number))).map_err(failed)?;
            let watching =
                move || while watcher.next().is_some() && !is_over.load(Ordering::Relaxed) {};
            let started = thread::Builder::new().stack_size(STACK).spawn_scoped(scope, watching);
            let cannot =
                |error| Failure::failed(format!("cannot start {WATCHED} threads: {error}"));
            started.map(drop).map_err(cannot)
        };
        let done = (0..WATCHED).try_for_each(watch).and_then(|()| load().map_err(failed));
        is_over.store(true, Ordering::Relaxed);
        // Each has to see one more update.
        let last: Vec<_> = (0..WATCHED).map(|number| node.submit(set(number))).collect();
        last.into_iter().try_for_each(|write| write.wait().map(drop)).map_err(failed).and(done)
    })
}

/// Runs the load while backups are made, one after the other.
fn backed_up<T>(node: &Node, load: impl FnOnce() -> Result<T, Error>) -> Result<T, Failure> {
    let is_over = &AtomicBool::new(false);
    thread::scope(|scope| {
        let backups = scope.spawn(|| {
            while !is_over.load(Ordering::Relaxed) {
                for piece in node.backup(Read::Linearizable).map_err(failed)? {
                    piece.map_err(Failure::failed)?;
                }
            }
            Ok(())
        });
        let done = load().map_err(failed);
        is_over.store(true, Ordering::Relaxed);
        match backups.join() {
            Ok(backups) => backups.and(done),
            Err(panic) => std::panic::resume_unwind(panic),
        }
    })
}

fn failed(error: Error) -> Failure {
    Failure::failed(format!("a write, watch or backup failed: {error}"))
}

/// Returns the cost of the watches or backups: the medians of both cases, compared.
pub(super) fn compared(what: What, taken: &Taken) -> Vec<Row> {
    let (with, without) = (with(what), without(what));
    let cases = format!("with/without-{what}");
    let both = |metric| taken.both(&with, &without, metric);
    let ratio = both("ops").map(|(with, without)| with / without);
    let longer = both("longest").map(|(with, without)| with - without);
    let rows = [
        comparison(&cases, "ops-ratio", "x", ratio),
        comparison(&cases, "longest-more", "ms", longer),
    ];
    rows.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use diskeyval_mio::Cluster;

    use super::*;
    use diskeyval::bench::load::lead;

    #[test]
    fn writes_are_counted_in_both_cases() {
        let args = RangesArgs {
            what: Vec::new(),
            rounds: 1,
            nodes: 1,
            in_flight: 4,
            seconds: Duration::from_millis(100),
            json: false,
        };
        let cluster = Cluster::dev(1).expect("a cluster");
        let leader = lead(&cluster).expect("it leads");
        for what in [What::Watches, What::Backups] {
            let mut taken = Taken::default();
            taken.add(measure(what, &args, leader, 0).expect("it runs")).expect("kept");
            let compared = compared(what, &taken);
            assert_eq!(compared.len(), 2, "{compared:?}");
            assert!(compared[0].value.is_some_and(|ratio| ratio > 0.0), "{compared:?}");
        }
        cluster.end();
    }
}
