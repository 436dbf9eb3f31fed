//! Checks the histories of the standard clients: the requests really overlap, some have an unknown
//! outcome, and two independent checkers agree on them.
//!
//! One checker observes the run and uses the committed log (`src/invariants/clients.rs`). It is
//! fast, since it need not search for an order. The other has only the history, and searches
//! (`src/linear.rs`).

use std::collections::BTreeMap;
use std::sync::LazyLock;

use diskeyval_sim::draw::Wishes;
use diskeyval_sim::history::{Action, Operation, Outcome};
use diskeyval_sim::internal::hunt::{Quarry, hunt, run_seed};
use diskeyval_sim::run::{Ran, Wanted};
use diskeyval_sim::{History, check};

use crate::repeats::repeats;

/// Some seeds with default options, except that no node forces a new cluster, so that there is one
/// history.
static RUNS: LazyLock<Vec<Ran>> = LazyLock::new(|| {
    let wanted = || Wanted { notes: None, history: true };
    (0..30)
        .map(|seed| run_seed(seed, &Wishes { whole: true, ..Wishes::default() }, wanted(), &[]))
        .collect()
});

fn operations(ran: &Ran) -> impl Iterator<Item = &Operation> {
    ran.history.iter().flat_map(History::operations).map(|operation| &operation.record)
}

/// Returns the largest number of answered operations that overlap.
fn most_in_flight(ran: &Ran) -> usize {
    let mut changes = BTreeMap::<u64, i64>::new();
    for operation in operations(ran) {
        let Some(returned) = operation.returned else { continue };
        *changes.entry(operation.call).or_default() += 1;
        *changes.entry(returned).or_default() -= 1;
    }
    let (mut now, mut most) = (0, 0);
    for change in changes.values() {
        now += change;
        most = most.max(now);
    }
    usize::try_from(most).expect("no fewer than none")
}

fn is_unknown(operation: &Operation) -> bool {
    match &operation.action {
        Action::Set { outcome, .. } => *outcome == Outcome::Unknown,
        Action::Get { .. } => false,
        Action::Delete { outcome } | Action::CompareAndSet { outcome, .. } => {
            *outcome == Outcome::Unknown
        }
    }
}

#[test]
fn standard_histories_are_concurrent_with_some_unknown_outcomes() {
    let concurrent = RUNS.iter().filter(|ran| most_in_flight(ran) >= 4).count();
    let doubtful = RUNS.iter().filter(|ran| operations(ran).any(is_unknown)).count();
    assert!(concurrent * 10 >= RUNS.len() * 9, "{concurrent} of {} are concurrent", RUNS.len());
    assert!(
        doubtful * 2 >= RUNS.len(),
        "{doubtful} of {} have outcomes that are unknown",
        RUNS.len()
    );
    let (asked, unknown): (u64, u64) =
        (RUNS.iter().map(|ran| ran.asked).sum(), RUNS.iter().map(|ran| ran.unknown).sum());
    assert!(asked / 50 < unknown + 1 && unknown < asked / 2, "{unknown} of {asked} are unknown");
}

#[test]
fn both_checkers_accept_standard_histories() {
    let mut silent = 0;
    for (seed, ran) in RUNS.iter().enumerate() {
        // The checkers of the run have used the log, step by step, and the search was done at the
        // end.
        assert_eq!(ran.violation, None, "seed {seed}");
        let report = check(ran.history.as_ref().expect("it was wanted"));
        assert!(report.is_clean(), "seed {seed}: {report}");
        assert!(
            report.undecided.is_empty(),
            "seed {seed}: a search that gives up judges nothing: {report}"
        );
        assert!(report.operations > 0, "seed {seed}: {report}");
        silent += usize::from(report.events == 0);
    }
    // In one of three runs, no program watches for changes. And if all clocks stop, nothing is
    // committed.
    assert!(silent * 2 <= RUNS.len(), "no change was reported in {silent} of {} runs", RUNS.len());
}

/// A search that accepts everything would be worthless, so it must find a single answer that was
/// changed.
#[test]
fn the_search_needs_no_log_to_find_a_wrong_answer() {
    let mut changed = 0;
    for (seed, ran) in RUNS.iter().enumerate() {
        let mut records: Vec<_> = ran.history.iter().flat_map(History::records).collect();
        // Changes a read of a key that was written and never deleted: it now finds nothing.
        let removes = |key: &str| {
            operations(ran).any(|operation| {
                operation.key == key && matches!(operation.action, Action::Delete { .. })
            })
        };
        let read = records.iter_mut().rev().find_map(|record| match record {
            diskeyval_sim::history::Record::Operation(read)
                if matches!(&read.action, Action::Get { outcome: Outcome::Ok(Some(_)) })
                    && !removes(&read.key) =>
            {
                Some(read)
            }
            _ => None,
        });
        let Some(read) = read else { continue };
        read.action = Action::Get { outcome: Outcome::Ok(None) };
        // Unless the first write of the key may still have been in progress.
        let call = read.call;
        let key = read.key.clone();
        let was_there = operations(ran).any(|write| {
            let is_set = matches!(
                &write.action,
                Action::Set { outcome: Outcome::Ok(()), .. }
                    | Action::CompareAndSet { outcome: Outcome::Ok(true), .. }
            );
            is_set && write.key == key && write.returned < Some(call)
        });
        let report = check(&records.into_iter().collect());
        assert_eq!(report.stale.is_empty(), !was_there, "seed {seed}: {report}");
        changed += u32::from(was_there);
    }
    assert!(changed >= 3, "only {changed} histories had such a read");
}

#[test]
fn a_hunt_can_check_all_histories() {
    let wishes = Wishes { hostile: Some(core::time::Duration::from_secs(3)), ..Wishes::default() };
    let (first, seeds) = repeats((1, 3), (100, 60));
    let quarry = Quarry {
        seeds: first..first + seeds,
        wishes,
        jobs: 2,
        enough: 1,
        searched: 1,
        off: Vec::new(),
    };
    let all = hunt(&quarry, &|_| true);
    let none = hunt(&Quarry { searched: 0, ..quarry }, &|_| true);
    assert_eq!((all.failed, all.seeds), (Vec::new(), seeds));
    assert_eq!((none.failed, none.digest), (Vec::new(), all.digest), "searching changes nothing");
}

#[test]
fn a_hunt_has_the_same_result_on_one_thread_and_on_three() {
    // Seed 0 has further runs of all kinds, which take long.
    let (first, seeds) = repeats((1, 5), (0, 12));
    let quarry = Quarry {
        seeds: first..first + seeds,
        wishes: Wishes { hostile: Some(core::time::Duration::from_secs(3)), ..Wishes::default() },
        jobs: 1,
        enough: 1,
        searched: 4,
        off: Vec::new(),
    };
    let one = hunt(&quarry, &|_| true);
    let three = hunt(&Quarry { jobs: 3, ..quarry }, &|_| true);
    assert_eq!(one.failed, []);
    assert_eq!((one.seeds, one.digest, &one.coverage), (seeds, three.digest, &three.coverage));
}
