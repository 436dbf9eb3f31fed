//! Runs the schedules in `tests/schedules`. Some reproduce a bug that a seed has found, shrunk by
//! `sim shrink`, with a comment on the bug; others have events that seeds hardly ever produce. All
//! of them have to pass.
//!
//! A schedule is text, so it keeps its meaning even if seeds no longer give the same plans.

use core::time::Duration;
use std::fs;
use std::path::PathBuf;

use diskeyval_core::RaftRole;
use diskeyval_sim::faults::Fault;
use diskeyval_sim::internal::notes::{Note, What};
use diskeyval_sim::observe::Time;
use diskeyval_sim::plan::Plan;
use diskeyval_sim::run::{Ran, Wanted, run};

use crate::repeats::repeats;

/// These take longer than all others together, so they run only before a release.
const LONG: &[&str] = &[
    "a-crowd-is-refused-beside-a-copy.schedule",
    "a-holder-works-through-a-stop.schedule",
    "a-lock-after-a-stopped-clock.schedule",
    "chains-of-three-processes.schedule",
    "dropped-writes-across-transfers.schedule",
    "lagging-member-keeps-observers.schedule",
    "many-scans-at-once.schedule",
    "removed-learners-return-together.schedule",
    "thirty-replicas-in-an-outage.schedule",
    "unknown-entry-stays.schedule",
    "unknown-session-is-served.schedule",
    "votes-wait-for-a-copy.schedule",
];

fn folder() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/schedules")
}

fn read(name: &str) -> Plan {
    let text = fs::read_to_string(folder().join(name)).expect(name);
    Plan::parse(&text).unwrap_or_else(|misread| panic!("{name}: {misread}"))
}

/// Runs a schedule. Returns its events.
fn replay(name: &str) -> (Ran, Vec<Note>) {
    let mut notes = Vec::new();
    let ran =
        run(&read(name), Wanted { notes: Some(Box::new(|note| notes.push(note))), history: true });
    assert_eq!(
        ran.violation, None,
        "{name}: cargo sim replay diskeyval-sim/tests/schedules/{name}"
    );
    (ran, notes)
}

/// Returns when something happened first.
fn first(notes: &[Note], is_it: impl Fn(&What) -> bool) -> Option<Time> {
    notes.iter().find(|note| is_it(&note.what)).map(|note| note.at)
}

fn at(millis: u64) -> Time {
    Time(0) + Duration::from_millis(millis)
}

fn is_seated(notes: &[Note], which: usize) -> Option<Time> {
    first(notes, |what| match what {
        What::Event { node, text } => *node == which && text == "is admitted",
        _ => false,
    })
}

/// Returns when a node first led in a term above `above`, and that term.
fn leads(notes: &[Note], above: u64) -> Option<(Time, u64)> {
    notes.iter().find_map(|note| match note.what {
        What::Role { role: RaftRole::Leader, term, .. } if term.0 > above => {
            Some((note.at, term.0))
        }
        _ => None,
    })
}

/// Returns the answer to a request, and when it came.
fn answer(notes: &[Note], which: u64) -> (Time, &str) {
    let answer = notes.iter().find_map(|note| match &note.what {
        What::Answer { ticket, text, .. } if *ticket == which => Some((note.at, text.as_str())),
        _ => None,
    });
    answer.unwrap_or_else(|| panic!("#{which} was not answered"))
}

/// Checks that a run comes to all of these.
#[track_caller]
fn comes_to(name: &str, ran: &Ran, wanted: &[&str]) {
    let rows = ran.coverage.rows();
    for wanted in wanted {
        let is_there = rows.iter().any(|(row, count)| row == wanted && *count > 0);
        assert!(is_there, "{name} never comes to {wanted:?}");
    }
}

#[test]
fn every_stored_schedule_passes() {
    let entries = fs::read_dir(folder()).expect("tests/schedules");
    let mut names: Vec<String> = entries
        .map(|entry| entry.expect("an entry").file_name().into_string().expect("a plain name"))
        .collect();
    names.sort();
    assert!(names.len() >= 4, "{names:?}");
    for (nth, name) in names.into_iter().enumerate() {
        assert!(name.ends_with(".schedule"), "{name} is no schedule");
        let text = fs::read_to_string(folder().join(&name)).expect(&name);
        let why = text.lines().nth(1).is_some_and(|line| line.starts_with("# "));
        assert!(why, "{name}: below its first line stands what it has found, or what it exercises");
        // A schedule that needs many requests at once cannot be smaller.
        assert!(read(&name).steps.len() <= 410, "{name}: make it small by `cargo sim shrink`");
        if nth % crate::stride() == 0 && !repeats(LONG, &[]).contains(&name.as_str()) {
            replay(&name);
        }
    }
}

#[test]
fn a_stored_schedule_has_every_fault() {
    let (ran, notes) = replay("every-fault.schedule");
    let name = "every-fault.schedule";
    // Changes of the members, and clients outside the cluster, have their own schedules. A minority
    // stays away by a setting, and only programs notice a wrong date.
    let others = [
        Fault::StaysAway,
        Fault::WrongDate,
        Fault::Reshape,
        Fault::LostClients,
        Fault::PausedClient,
    ];
    for fault in Fault::ALL.iter().filter(|fault| !others.contains(fault)) {
        comes_to(name, &ran, &[&format!("fault: {fault}")]);
    }
    // The faults must have an effect, too.
    comes_to(name, &ran, &["wipe: of an admitted node", "stop: graceful"]);
    let happens = |name: &str, is_it: &dyn Fn(&What) -> bool| {
        assert!(first(&notes, is_it).is_some(), "{name} never happens");
    };
    happens("a crash", &|what| matches!(what, What::Crash { wiped: false, .. }));
    happens("a lost disk", &|what| matches!(what, What::Crash { wiped: true, .. }));
    happens("a pause", &|what| matches!(what, What::Freeze { .. }));
    happens("a partition", &|what| matches!(what, What::Block { .. }));
    happens("a broken connection", &|what| matches!(what, What::Cut { .. }));
    let words = [
        "link from",
        "gets slow",
        "stalls",
        "runs at",
        "by 3600000 ms",
        "by -3600000 ms",
        "a Byzantine peer",
    ];
    for word in words {
        happens(word, &|what| matches!(what, What::Disturb { text, .. } if text.contains(word)));
    }
}

#[test]
fn a_survived_disaster_ends_with_a_recovery_and_another_run_does_not() {
    let name = "a-survived-disaster.schedule";
    comes_to(name, &replay(name).0, &["discovery: a replica is recovered after a disaster"]);
    let (ran, _) = replay("voters-are-lowered.schedule");
    assert!(
        ran.coverage.unhit().contains(&"discovery: a disaster has taken the majority".to_owned())
    );
}

#[test]
fn stored_schedules_have_load_and_a_quota() {
    let name = "load-at-a-quota.schedule";
    let wanted = [
        "fault: load",
        "fault: burst",
        "fault: far-link",
        "answer: write, refused at the quota",
        "answer: write, refused because the queue takes too long",
        "run: the state has reached its quota",
    ];
    comes_to(name, &replay(name).0, &wanted);
    let name = "a-far-member-under-steady-writes.schedule";
    comes_to(name, &replay(name).0, &["run: a far member has caught up under load"]);
}

#[test]
fn a_stored_schedule_has_clients_outside_the_cluster() {
    let name = "clients-outside.schedule";
    let wanted = [
        "fault: lost-clients",
        "fault: paused-client",
        "client: restarted",
        "client: connected",
        "client: write, ok",
        "client: write, unknown",
        "client: read, ok",
        "client: watch",
        "client: lease",
        "client: page",
    ];
    comes_to(name, &replay(name).0, &wanted);
}

#[test]
fn a_stored_schedule_has_every_change_of_the_members() {
    let name = "members-change.schedule";
    let wanted = [
        "members: reconfigure",
        "members: add a learner",
        "members: promote",
        "members: remove",
        "members: change of voters in progress",
        "members: with learners",
        "members: changed",
        "members: a removed node learns of its removal",
    ];
    comes_to(name, &replay(name).0, &wanted);
}

#[test]
fn a_new_cluster_can_be_forced_from_a_running_node_and_from_a_directory() {
    for (name, wanted) in [
        ("goes-on-alone.schedule", "recovery: of a running node"),
        ("goes-on-alone-by-its-directory.schedule", "recovery: of a directory"),
    ] {
        let (ran, notes) = replay(name);
        comes_to(name, &ran, &[wanted]);
        let alone =
            |what: &What| matches!(what, What::Role { node: 2, role: RaftRole::Leader, .. });
        assert!(first(&notes, alone).is_some(), "{name}: it leads itself");
    }
}

#[test]
fn a_majority_bootstraps_without_disconnected_nodes() {
    let (_, notes) = replay("founding-under-partition.schedule");
    let healed = at(16_000);
    for node in 2..5 {
        assert!(
            is_seated(&notes, node) < Some(healed),
            "n{} waits for those who are cut off",
            node + 1
        );
    }
    for node in 0..2 {
        assert!(
            is_seated(&notes, node) > Some(healed),
            "n{} has a seat that nobody can have given it",
            node + 1
        );
    }
    let (when, text) = answer(&notes, 1);
    assert!(when < healed && text.starts_with("ok"), "{when}: {text}");
    assert!(
        answer(&notes, 2).1.starts_with("refused: no quorum"),
        "two of five have founded something"
    );
    assert!(
        answer(&notes, 5).1.starts_with("v1"),
        "who was cut off does not read what was written without it"
    );
}

#[test]
fn a_restarted_node_is_admitted_although_its_first_incarnation_never_was() {
    let (_, notes) = replay("wiped-before-its-seat.schedule");
    let wiped = first(&notes, |what| matches!(what, What::Crash { node: 2, wiped: true }))
        .expect("it loses its disk");
    assert!(is_seated(&notes, 0) < Some(wiped), "there is no cluster yet");
    assert!(is_seated(&notes, 2) > Some(wiped), "it had a seat already");
    // The node's vote counts: without the leader, two of three elect another.
    let (when, term) = leads(&notes, 1).expect("another leader");
    assert!(when > at(18_000) && term == 2, "{when}: term {term}");
    let (when, text) = answer(&notes, 3);
    assert!(when < at(21_000) && text.starts_with("ok"), "{when}: {text}");
}

#[test]
fn no_leader_is_elected_while_votes_wait_for_disks() {
    let (_, notes) = replay("stalled-disk-at-an-election.schedule");
    let stands = |what: &What| match what {
        What::Role { role: RaftRole::Candidate, term, .. } => term.0 == 2,
        _ => false,
    };
    let stood = first(&notes, stands).expect("somebody stands for election");
    let (led, _) = leads(&notes, 1).expect("another leader");
    assert!(at(3_100) < stood && stood < at(4_000), "{stood}");
    assert!(
        at(4_500) <= led && led < at(5_600),
        "{led}: by votes that were not durable, or by the one who was dead"
    );
}
