//! The explorer, as a library. `.ci/run` explores the ready-made scopes, and `.ci/release` lets it
//! find mutants.

use std::assert_matches;
use std::time::Duration;

use diskeyval_sim::internal::explore::{Bounds, Counts, End, Move, Scope, explore};
use diskeyval_sim::internal::shrink::shrink;
use diskeyval_sim::plan::Plan;
use diskeyval_sim::run::{Wanted, run};

/// One write on three nodes.
const WRITE: &str = "diskeyval schedule 2
    # moves 200ms 201ms
    hostile 600ms
    election-timeout 120ms
    heartbeat 40ms
    delay 100us 100us
    disk 200us 200us
    at 200ms client 1 asks n1 set k0 within 500ms";

fn write() -> Scope {
    Scope::parse(WRITE).expect("a scope")
}

fn without_recovery(moves: u32) -> Bounds {
    Bounds { moves, recovering: 0, ..Bounds::default() }
}

fn finished(scope: &Scope, bounds: &Bounds) -> Counts {
    let explored = explore(scope, bounds, &|_| true);
    assert_matches!(explored.end, End::Finished, "{explored:?}");
    explored.counts
}

#[test]
fn each_ready_made_scope_passes_without_a_move() {
    for name in Scope::names() {
        let counts = finished(
            &Scope::named(name).expect("it is listed"),
            &Bounds { moves: 0, ..Bounds::default() },
        );
        assert!(counts.runs == 1 && counts.states > 50, "{name}: {counts:?}");
    }
}

#[test]
fn the_counts_do_not_depend_on_the_threads() {
    let scope = write().with_moves([Move::Delay, Move::Cut]);
    let one = finished(&scope, &without_recovery(2));
    assert_eq!(one, finished(&scope, &Bounds { jobs: 3, ..without_recovery(2) }));
    assert!(one.merged > 0 && one.merged < one.runs, "{one:?}");
}

/// Two appends, two acknowledgements and two commit messages travel, each pair at one time.
#[test]
fn each_message_is_a_place_for_a_move() {
    assert_eq!(finished(&write().with_moves([Move::Hold]), &without_recovery(1)).runs, 1 + 6);
    assert_eq!(finished(&write().with_moves([]), &without_recovery(3)).runs, 1);
}

#[test]
fn a_budget_ends_the_search() {
    let end = |bounds: Bounds, go_on: bool| explore(&write(), &bounds, &|_| go_on).end;
    assert_matches!(end(Bounds { states: 500, ..without_recovery(3) }, true), End::OutOfStates);
    assert_matches!(end(Bounds { memory: 3_000, ..without_recovery(3) }, true), End::OutOfMemory);
    assert_matches!(end(without_recovery(3), false), End::Cancelled);
}

/// A round trip takes longer than an election timeout, so the recovery phase finds no leader.
#[test]
fn a_violation_is_a_schedule_that_can_be_replayed_and_shrunk() {
    let scope = Scope::parse(&WRITE.replace("delay 100us 100us", "delay 2s 2s")).expect("a scope");
    let End::Violated(plan, violation) = explore(&scope, &Bounds::default(), &|_| true).end else {
        panic!("the cluster cannot work");
    };
    let plan = Plan::parse(&plan.to_string()).expect("a schedule");
    assert_eq!(run(&plan, Wanted::default()).violation.as_ref(), Some(&violation));
    assert_eq!(shrink(&plan, &[], &mut |_| true).expect("it fails").violation.rule, violation.rule);
}

#[test]
fn moves_have_names_in_a_schedule() {
    let lines = "at 120ms time-out n2 for 0s\nat 300ms hold n1 for 1ms to n2\n";
    let plan =
        Plan::parse(&format!("diskeyval schedule 2\nexact\nnoise 1\n{lines}")).expect("a schedule");
    let text = plan.to_string();
    assert!(
        plan.setting.exact && text.contains("noise 1\nexact\n") && text.ends_with(lines),
        "{text}"
    );
}

#[test]
fn a_short_timeout_changes_the_leader() {
    let leader = |lines: &str| {
        let plan = Plan::parse(&format!("{WRITE}\nexact\n{lines}")).expect("a schedule");
        let mut trace = String::new();
        let notes = Box::new(|note| trace += &format!("{note}\n"));
        assert_eq!(run(&plan, Wanted { notes: Some(notes), history: false }).violation, None);
        let line = trace.lines().find(|line| line.contains("is leader")).expect("a leader");
        line.split_whitespace().nth(1).expect("a node").to_owned()
    };
    let frozen = "at 100ms freeze n1 for 300ms";
    assert_eq!(leader(""), "n1");
    assert_eq!(leader(frozen), "n2");
    assert_eq!(leader(&format!("{frozen}\nat 130ms time-out n3 for 0s")), "n3");
    assert_eq!(leader(&format!("{frozen}\nat 110ms time-out n3 for 0s")), "n2", "too early");
}

#[test]
fn an_impossible_scope_is_refused() {
    let plan = Plan::parse(WRITE).expect("a schedule");
    let why = Scope::new(plan, Duration::ZERO..Duration::from_secs(1)).expect_err("too long");
    assert!(why.contains("fault phase"), "{why}");
    assert!(Scope::parse(&WRITE.replace("201ms", "soon")).is_err());
    assert!(Scope::parse(&format!("{WRITE}\nprograms")).is_err());
}
