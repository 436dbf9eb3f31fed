use alloc::string::{String, ToString};

use super::*;
use crate::explain::explain;
use crate::script::{World, run_command};
use crate::types::FileName;

const TIMEOUT: Duration = Duration::from_millis(300);

fn at(millis: u64) -> Instant {
    Instant::ZERO + Duration::from_millis(millis)
}

fn request(times: &mut DiskTimes, op: u64, millis: u64) {
    times.requested(&[(OpId(op), DiskOp::Sync { file: FileName::Segment(1) })], at(millis));
}

fn reported(times: &DiskTimes, millis: u64) -> Option<u128> {
    times.too_slow(at(millis), TIMEOUT, None).fsync.map(|took| took.as_millis())
}

/// Returns what is reported `idle` milliseconds after fsyncs that took these times.
fn after(fsyncs: &[u64], idle: u64) -> Option<u128> {
    let (mut times, mut now) = (DiskTimes::default(), 0);
    for (op, took) in (1..).zip(fsyncs) {
        request(&mut times, op, now);
        now += took;
        times.done(OpId(op), at(now));
    }
    reported(&times, now + idle)
}

#[test]
fn one_fsync_of_a_timeout_is_too_slow_and_so_are_two_of_half_that() {
    assert_eq!([after(&[1, 300], 0), after(&[150, 160], 0)], [Some(300), Some(160)]);
    assert_eq!([after(&[], 0), after(&[1, 299], 0), after(&[149, 149, 149], 0)], [None; 3]);
}

#[test]
fn a_fast_fsync_or_an_idle_time_ends_the_report() {
    assert_eq!(
        [after(&[400, 400], 4999), after(&[400, 400], 5000), after(&[400, 400, 1], 0)],
        [Some(400), None, None]
    );
}

#[test]
fn an_fsync_that_does_not_end_is_reported_and_the_wait_for_another_is_not() {
    let mut times = DiskTimes::default();
    for op in 1..=4 {
        request(&mut times, op, 0);
    }
    assert_eq!([reported(&times, 299), reported(&times, 60_000)], [None, Some(60_000)]);
    for op in 1..=4 {
        times.done(OpId(op), at(100 * op));
    }
    assert_eq!(reported(&times, 400), None);
}

fn run(world: &mut World, commands: &[&str]) {
    for command in commands {
        run_command(world, command);
    }
}

/// Returns the explanation of a node by its own status alone.
fn explained(world: &mut World, node: &str) -> String {
    explain(&[world.engine(node).expect("it runs").status()]).to_string()
}

/// Starts three nodes, and lets these disks take 700 ms, longer than any election may, for a while.
fn with_slow_disks(nodes: &str) -> World {
    let mut world = World::default();
    run(&mut world, &["cluster 3", "disk", "start", "elect n2"]);
    let (hold, release) =
        (alloc::format!("hold-disk {nodes}"), alloc::format!("release-disk {nodes}"));
    for _ in 0..6 {
        run(&mut world, &[&hold, "set n2 k v", "advance 700ms", &release]);
    }
    world
}

fn recovers(mut world: World) {
    run(&mut world, &["release-disk", "advance 7s"]);
    let text = explained(&mut world, "n2");
    assert!(
        text.contains("leaders in a row were lost") && !text.contains("`electionTimeoutMs`"),
        "{text}"
    );
    run(&mut world, &["advance 4s"]);
    for node in ["n1", "n2", "n3"] {
        let text = explained(&mut world, node);
        assert!(text.contains("nothing is wrong"), "{node}: {text}");
    }
}

#[test]
fn each_node_names_its_slow_disk_until_the_disk_is_fast_again() {
    let mut world = with_slow_disks("n1 n2 n3");
    run(&mut world, &["hold-disk", "set n2 k v", "advance 1500ms"]);
    for node in ["n1", "n2", "n3"] {
        let text = explained(&mut world, node);
        assert!(
            text.contains("an fsync takes") && text.contains("raise `electionTimeoutMs` from 300"),
            "{text}"
        );
    }
    recovers(world);
}

#[test]
fn a_node_with_a_fast_disk_names_the_slow_voters() {
    let mut world = with_slow_disks("n2 n3");
    let text = explained(&mut world, "n1");
    assert!(
        text.contains("for n2 and n3 to store") && text.contains("`electionTimeoutMs`"),
        "{text}"
    );
    assert!(!text.contains("an fsync takes"), "{text}");
    recovers(world);
}

#[test]
fn a_leader_names_the_followers_that_a_write_waits_for() {
    let mut world = World::default();
    run(
        &mut world,
        &["cluster 3", "disk", "start", "elect n2", "hold-disk n1", "set n2 k v", "advance 400ms"],
    );
    assert!(!explained(&mut world, "n2").contains("has waited"), "a majority is fast");
    run(&mut world, &["hold-disk n3", "set n2 k v", "advance 400ms"]);
    assert!(explained(&mut world, "n2").contains("for n1 and n3 to store"), "while it waits");
    run(&mut world, &["release-disk", "run"]);
    assert!(explained(&mut world, "n2").contains("for n1 and n3 to store"), "afterwards");
    run(&mut world, &["set n2 k v"]);
    assert!(explained(&mut world, "n2").contains("nothing is wrong"), "after a fast write");
}

#[test]
fn a_vote_is_measured_although_the_next_election_has_begun() {
    let (mut times, voter) = (DiskTimes::default(), crate::testkit::id("n2"));
    times.link_up(&voter);
    for (term, millis) in [(1, 0), (2, 500)] {
        let (last, configuration) = (EntryId::new(1, 1), EntryId::new(1, 1));
        let request = crate::raft::VoteRequest {
            term: Term(term),
            pre: false,
            last,
            handed_over: false,
            configuration,
        };
        times.sent(
            &voter,
            &Outgoing::DurableMessage(DurableMessage::VoteRequest(request)),
            at(millis),
        );
    }
    let vote = DurableMessage::VoteReply { term: Term(1), pre: false, granted: true };
    times.received(&voter, &vote, at(700));
    assert_eq!(
        times.too_slow(at(700), TIMEOUT, None).peers,
        [(voter.clone(), Duration::from_millis(700))]
    );
    times.link_down(&voter);
    assert_eq!(times.too_slow(at(700), TIMEOUT, None).peers, []);
}
