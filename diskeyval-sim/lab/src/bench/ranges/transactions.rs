//! Measures counts of ranges, appends, and transactions that only add.

use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Instant;

use diskeyval::bench::drive::{Counted, Span, VALUE, key, value};
use diskeyval::bench::load::WARM_UP;
use diskeyval::bench::row::Row;
use diskeyval_mio::{Batch, Error, KeyRange, Node, Op, Transaction};

use super::super::taken::Taken;
use super::{RangesArgs, What, comparison};

const FEW: &str = "count-thousand";
const MANY: &str = "count-million";
const SET: &str = "set";
const APPEND: &str = "append";

/// The counts of one batch: so many that their cost outweighs that of the commit.
const COUNTS: u32 = 1_000;

/// How often each count is measured in a round.
const TIMES: usize = 50;

pub(super) fn measure_counts(node: &Node, round: u16) -> Result<Vec<Row>, Error> {
    let mut rows = Vec::new();
    for _ in 0..TIMES {
        for (case, keys) in [(FEW, 1_000), (MANY, What::Counts.keys())] {
            let count = Op::check_count(KeyRange::between(key(0), key(keys)), keys..=keys);
            let batch = Batch::from(vec![count; COUNTS as usize]);
            let began = Instant::now();
            let result = node.batch(batch)?;
            let micros = (began.elapsed() / COUNTS).as_secs_f64() * 1e6;
            assert!(result.applied, "the range has {keys} keys");
            rows.push(Row::ours(case, "time", "us", round, Some(micros)));
        }
    }
    Ok(rows)
}

pub(super) fn compare_counts(taken: &Taken) -> Vec<Row> {
    let ratio = taken.both(MANY, FEW, "time").map(|(many, few)| many / few);
    comparison("million/thousand", "time-ratio", "x", ratio).into_iter().collect()
}

pub(super) fn measure_appends(
    args: &RangesArgs,
    node: &Node,
    round: u16,
) -> Result<Vec<Row>, Error> {
    let value = value(VALUE);
    let rate = |case, counted: Counted| {
        Row::ours(case, "ops", "1/s", round, Some(counted.ops_per_second()))
    };
    // Like appends, these writes add a key each.
    let numbers = AtomicU64::new(u64::from(round) << 32);
    let set = |_| node.set(key(numbers.fetch_add(1, Ordering::Relaxed)), value.clone()).map(drop);
    let mut rows = vec![
        rate(SET, call(args, set)?),
        rate(APPEND, call(args, |_| node.append("feed/", value.clone()).map(drop))?),
    ];

    type Body<'b> = &'b (dyn Fn(&mut Transaction, u16) -> Result<(), Error> + Sync);
    let add: Body<'_> = &|tx, _| {
        tx.add("counter", 1);
        Ok(())
    };
    let update: Body<'_> = &|tx, caller| {
        let own = format!("own/{caller}");
        tx.get(&own)?;
        tx.set(own, value.clone());
        Ok(())
    };
    for (case, body) in [("transaction-adds", add), ("transaction-updates", update)] {
        let conflicts = AtomicU64::new(0);
        let counted = call(args, |caller| {
            let mut runs = 0;
            node.transaction(|tx| {
                runs += 1;
                body(tx, caller)
            })?;
            conflicts.fetch_add(runs - 1, Ordering::Relaxed);
            Ok(())
        })?;
        rows.push(rate(case, counted));
        rows.push(Row::ours(case, "conflicts", "", round, Some(conflicts.into_inner() as f64)));
    }
    Ok(rows)
}

pub(super) fn compare_appends(taken: &Taken) -> Vec<Row> {
    let ratio = taken.both(APPEND, SET, "ops").map(|(append, set)| append / set);
    comparison("append/set", "ops-ratio", "x", ratio).into_iter().collect()
}

/// Lets each of several threads make one call after the other.
fn call(
    args: &RangesArgs,
    once: impl Fn(u16) -> Result<(), Error> + Sync,
) -> Result<Counted, Error> {
    let span = Span::of(args.seconds, WARM_UP);
    let repeat = |caller| {
        let mut ended = Vec::new();
        while !span.is_over() {
            let began = Instant::now();
            once(caller)?;
            span.note(began, &mut ended);
        }
        Ok::<_, Error>(ended)
    };
    thread::scope(|scope| {
        let threads: Vec<_> =
            (0..args.in_flight).map(|caller| scope.spawn(move || repeat(caller))).collect();
        let mut ended = Vec::new();
        for thread in threads {
            ended.extend(thread.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?);
        }
        Ok(Counted::new(span, ended))
    })
}
