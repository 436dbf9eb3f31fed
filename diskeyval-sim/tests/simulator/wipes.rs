//! Nodes that lose their whole state are admitted again.
//!
//! Disks are deleted at every step of a run, not only at random ones: one of three, or two of five,
//! with or without the leader. `WIPE_EVERY=1 cargo test --release -p diskeyval-sim --test simulator
//! wipes` tries every step; otherwise some are skipped. And nodes in memory are restarted one after
//! the other, for `ROLLING_SECONDS` simulated seconds.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};
use std::env;

use diskeyval_sim::choice::Choices;

use diskeyval_sim::internal::notes::{Note, What as Happened};
use diskeyval_sim::observe::Time;
use diskeyval_sim::plan::{Action, Ask, Plan, Request, Setting, Step, Target, What};
use diskeyval_sim::run::{Wanted, run};

use crate::repeats::repeats;

/// Until this time, clients send requests, and nodes lose their disks.
const WORK: Duration = Duration::from_millis(1_600);
/// From this time on, everything has to work normally.
const AFTER: Duration = Duration::from_secs(4);
const END: Duration = Duration::from_secs(6);

/// Returns a cluster in use: writes, reads, swaps and deletes, by clients on all nodes.
fn canonical(nodes: usize) -> Plan {
    let mut setting = Setting::plain(nodes);
    // The checkers of clients and of the log still apply.
    (setting.doomed, setting.hostile) = (true, END);
    setting.draw_noise(5);
    let ask = |at: Duration, node: usize, key: u64, request| {
        let ask =
            Ask { client: node as u64 + 1, node, key, request, budget: Duration::from_secs(2) };
        Step { at, what: What::Ask(ask) }
    };
    let requests = [
        Request::Set,
        Request::Create,
        Request::Get,
        Request::Swap,
        Request::Delete,
        Request::SwapRevision,
    ];
    let nth = |nth: usize| {
        let at = Duration::from_millis(400 + 50 * nth as u64);
        ask(at, nth % nodes, nth as u64 % 3, requests[nth % requests.len()])
    };
    let mut steps: Vec<Step> = (0..24).map(nth).collect();
    for node in 0..nodes {
        for (later, request) in [(0, Request::Set), (300, Request::Get)] {
            steps.push(ask(AFTER + Duration::from_millis(later), node, node as u64 % 3, request));
        }
    }
    steps.sort_by_key(|step| step.at);
    Plan { setting, steps }
}

/// Returns all times at which something happened, from the first time at which a node knew the
/// genesis to be committed.
fn steps(plan: &Plan) -> Vec<Time> {
    let (mut moments, mut founded) = (BTreeSet::new(), false);
    let tell = |note: Note| {
        founded |= matches!(note.what, Happened::Commit { .. });
        if founded && note.at < Time(0) + WORK {
            moments.insert(note.at.0);
        }
    };
    let ran = run(plan, Wanted { notes: Some(Box::new(tell)), history: false });
    assert_eq!(ran.violation, None);
    moments.into_iter().map(Time).collect()
}

/// Runs the plan and deletes some disks at this time. All requests at the end have to succeed.
fn lose(plan: &Plan, at: Time, victims: &[usize]) {
    let mut plan = plan.clone();
    for victim in victims {
        let wipe = Action::Wipe { node: Target::Node(*victim).into() };
        plan.steps.push(wipe.at(at.since(Time(0)), Duration::from_millis(100)));
    }
    plan.steps.sort_by_key(|step| step.at);
    let (mut open, mut served, mut wiped, mut back) = (BTreeMap::new(), 0, 0, BTreeSet::new());
    let tell = |note: Note| match note.what {
        Happened::Ask { ticket, node, .. } if note.at >= Time(0) + AFTER => {
            open.insert(ticket, node);
        }
        Happened::Answer { ticket, text, .. } if open.remove(&ticket).is_some() => {
            assert!(
                !text.starts_with("refused") && !text.starts_with("unknown"),
                "{at:?} {victims:?}: {text}"
            );
            served += 1;
        }
        Happened::Crash { wiped: true, .. } => wiped += 1,
        Happened::Event { node, text } if text.contains("is admitted") && note.at > at => {
            back.insert(node);
        }
        _ => {}
    };
    let ran = run(&plan, Wanted { notes: Some(Box::new(tell)), history: true });
    assert_eq!(ran.violation, None, "disks of {victims:?} lost at {at:?}");
    assert_eq!(wiped, victims.len(), "{at:?}");
    assert!(
        victims.iter().all(|victim| back.contains(victim)),
        "{at:?} {victims:?}: only {back:?} are back"
    );
    assert!(open.is_empty(), "{at:?} {victims:?}: {open:?} is not answered");
    assert_eq!(served, 2 * plan.setting.nodes);
}

fn every(otherwise: usize) -> usize {
    env::var("WIPE_EVERY").map_or(otherwise, |every| every.parse().expect("a number of steps"))
}

#[test]
fn one_of_three_may_lose_its_disk_at_any_step() {
    let plan = canonical(3);
    let steps = steps(&plan);
    assert!(steps.len() > 300, "{} steps", steps.len());
    for at in steps.iter().step_by(every(repeats(25, 5) * crate::stride())) {
        for victim in 0..3 {
            lose(&plan, *at, &[victim]);
        }
    }
}

#[test]
fn two_of_five_may_lose_their_disks_at_any_step() {
    let plan = canonical(5);
    let steps = steps(&plan);
    for at in steps.iter().step_by(every(repeats(200, 40) * crate::stride())) {
        for one in 0..5 {
            for other in one + 1..5 {
                lose(&plan, *at, &[one, other]);
            }
        }
    }
}

/// Rolling restarts in any order, under load: a node is stopped only when all others are admitted.
#[test]
fn rolling_restarts_of_memory_nodes_lose_no_write() {
    let seconds = env::var("ROLLING_SECONDS")
        .map_or(repeats(100, 300), |seconds| seconds.parse().expect("a number"));
    let mut setting = Setting::plain(3);
    (setting.memory, setting.hostile) = (true, Duration::from_secs(seconds));
    setting.draw_noise(11);
    let mut choices = Choices::from_seed(11);
    let mut steps = Vec::new();
    for tenth in 10..seconds * 10 {
        let at = Duration::from_millis(tenth * 100 + choices.below(100));
        let request = *choices.pick(&[Request::Set, Request::Get, Request::Swap, Request::Create]);
        let (node, key) = (choices.place(3), choices.below(5));
        let budget = Duration::from_secs(2);
        let ask = Ask { client: node as u64 + 1, node, key, request, budget };
        steps.push(Step { at, what: What::Ask(ask) });
        if tenth % 20 == 0 {
            let node = Target::Node(choices.place(3)).into();
            let ends = [Action::Crash { node }, Action::Stop { node }, Action::Vanish { node }];
            steps.push(choices.pick(&ends).at(at, Duration::from_millis(choices.between(10, 700))));
        }
    }
    steps.sort_by_key(|step| step.at);
    let mut deaths = 0;
    let tell = |note: Note| deaths += usize::from(matches!(note.what, Happened::Crash { .. }));
    let ran = run(&Plan { setting, steps }, Wanted { notes: Some(Box::new(tell)), history: true });
    assert_eq!(ran.violation, None);
    assert!(deaths as u64 > seconds / 4, "only {deaths} restarts");
}
