//! Runs with discovery are plans like any other.

use std::fs;

use diskeyval_sim::faults::Fault;
use diskeyval_sim::internal::draw::{WITH_DISCOVERY, Wishes, plan_of};
use diskeyval_sim::plan::Plan;
use diskeyval_sim::run::{Ran, Wanted, run};

use crate::common::{prints, scratch};
use crate::repeats::repeats;

const FIRST: u64 = WITH_DISCOVERY.start;

fn parse(lines: &str) -> Result<Plan, String> {
    Plan::parse(&format!("diskeyval schedule 2\n{lines}\n")).map_err(|misread| misread.to_string())
}

fn passes(plan: &Plan) -> Ran {
    let ran = run(plan, Wanted { notes: None, history: true });
    assert_eq!(ran.violation, None, "{plan}");
    ran
}

fn count(ran: &Ran, name: &str) -> u64 {
    ran.coverage.rows().into_iter().find(|(row, _)| row == name).expect(name).1
}

#[test]
fn the_schedule_of_a_seed_replays_its_run() {
    for seed in FIRST..FIRST + repeats(1, 3) {
        let plan = plan_of(seed, &Wishes::default());
        let read = Plan::parse(&plan.to_string()).expect("a schedule");
        assert_eq!(passes(&read).digest, passes(&plan).digest);
    }
}

#[test]
fn a_seed_has_the_faults_that_are_asked_for() {
    let wishes = |faults: &[Fault]| Wishes { faults: Some(faults.to_vec()), ..Wishes::default() };
    let cuts =
        |faults: &[Fault]| count(&passes(&plan_of(FIRST, &wishes(faults))), "fault: power-cut");
    assert!(cuts(&[Fault::PowerCut]) > 0);
    assert_eq!(cuts(&[]), 0);
}

#[test]
fn a_run_has_a_page_and_a_history_with_the_nodes_that_come_later() {
    let lines = "memory\ndiscovery scenario steady replicas 3 haste 10 after 0\nat 3s reschedule \
                 n1 for 100ms\nat 6s client 1 asks n1 set k0 within 2s\nat 7s client 1 asks n2 \
                 get k0 within 2s";
    let [schedule, page, history] =
        ["schedule", "html", "jsonl"].map(|kind| scratch(&format!("discovery.{kind}")));
    fs::write(&schedule, parse(lines).expect("a schedule").to_string()).expect("it is written");
    let [schedule, page, history] =
        [&schedule, &page, &history].map(|file| file.to_str().expect("a plain path"));
    prints(0, &["replay", schedule, "--html", page, "--history", history]);
    assert!(
        fs::read_to_string(page).expect("a page").contains("-n4"),
        "the new id is in the cluster"
    );
    let recorded = fs::read_to_string(history).expect("a history");
    assert!(
        recorded.contains(r#""op":"get""#) && recorded.contains(r#""outcome":"ok""#),
        "{recorded}"
    );
    prints(0, &["check", history]);
}

#[test]
fn more_replicas_than_members_found_one_cluster() {
    let plan = parse("hostile 1s\nmemory\ndiscovery scenario steady replicas 11 haste 10 after 0")
        .expect("a schedule");
    assert!(count(&passes(&plan), "answer: set, ok") > 0);
}

#[test]
fn an_impossible_schedule_is_refused_with_the_remedy() {
    let line = |scenario: &str| format!("discovery scenario {scenario} replicas 3 haste 1 after 0");
    for (lines, expected) in [
        (line("storm"), "is no scenario: say steady, founding"),
        (format!("ruin\n{}", line("steady")), "need fixed peers"),
        (format!("election-timeout 2s\n{}", line("steady")), "at most 500ms"),
        (
            format!("memory\n{}\nat 1s client 1001 asks n1 get k0 within 1s", line("restart-all")),
            "two clusters",
        ),
    ] {
        let why = parse(&lines).expect_err(&lines);
        assert!(why.contains(expected), "{lines}: {why}");
    }
}
