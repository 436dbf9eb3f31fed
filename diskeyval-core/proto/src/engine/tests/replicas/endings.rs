//! Temporary voters end, with a long grace, beside a voter or a learner that is silent, or whose
//! disk hangs or is full.

use super::*;

fn three_voters() -> Fleet {
    with_three_voters(Fleet { stop_grace: Some(Duration::from_secs(120)), ..Fleet::default() })
}

fn with_three_voters(mut fleet: Fleet) -> Fleet {
    (0..3).for_each(|_| fleet.start());
    fleet.until(|fleet| {
        let is_voter = |node| fleet.engine(node).status().standing == Standing::Member;
        fleet.running().all(|node| fleet.engine(node).is_ready() && is_voter(node))
    });
    fleet
}

/// Returns three voters with temporary disks. The third is a follower.
fn three_voters_with_disks(stop_grace: Option<Duration>) -> Fleet {
    let fleet = with_three_voters(Fleet {
        stop_grace,
        has_disks: true,
        is_temporary: true,
        ..Fleet::default()
    });
    assert!(!fleet.engine(2).is_leader());
    fleet
}

/// Returns three temporary voters. The disk of the third hangs, and lacks the last write.
fn two_voters_and_a_hung_one(stop_grace: Option<Duration>) -> Fleet {
    let mut fleet = three_voters_with_disks(stop_grace);
    fleet.hung = Some((2, Vec::new()));
    fleet.set(0, "last");
    fleet
}

/// Checks what the log and the status of a node give as the reason why the node has not stopped.
#[track_caller]
fn assert_names_the_third_voter_once(fleet: &Fleet, node: usize) {
    let is_reason = |why: &String| {
        why.contains("waits for a successor: n02 is a voter, but this node is not removed yet")
    };
    let is_logged = |event: &&Event| matches!(event, Event::Obstacle { why } if is_reason(why));
    assert_eq!(
        fleet.events[&node].iter().filter(is_logged).count(),
        1,
        "{:?}",
        fleet.events[&node]
    );
    assert!(
        fleet
            .engine(node)
            .status()
            .discovery
            .expect("it discovers")
            .obstacles
            .iter()
            .any(is_reason)
    );
}

/// Asks some nodes to stop, and lets some seconds pass. Returns which nodes have stopped by then.
fn stop_and_wait(fleet: &mut Fleet, nodes: &[usize], seconds: u64) -> [bool; 3] {
    for node in nodes {
        fleet.world.ask(*node, Request::Stop, Duration::from_secs(3600));
    }
    let end = fleet.world.now + Duration::from_secs(seconds);
    while fleet.world.now < end {
        fleet.step();
    }
    [0, 1, 2].map(|node| fleet.engine(node).is_over())
}

#[test]
fn they_wait_for_a_paused_voter_which_then_keeps_the_cluster() {
    let mut fleet = three_voters();
    fleet.frozen = Some(2);
    assert_eq!(stop_and_wait(&mut fleet, &[0, 1], 40), [false; 3]);
    fleet.frozen = None;
    assert_eq!(stop_and_wait(&mut fleet, &[], 20), [true, true, false]);
    assert!(fleet.engine(2).is_leader());
}

#[test]
fn they_do_not_wait_for_a_voter_that_has_ended() {
    let mut fleet = three_voters();
    assert_eq!(stop_and_wait(&mut fleet, &[0], 3), [false; 3]);
    assert_eq!(stop_and_wait(&mut fleet, &[1, 2], 8), [true, false, false]);
    assert_eq!(stop_and_wait(&mut fleet, &[], 3), [true; 3]);
}

#[test]
fn they_do_not_wait_for_a_dead_learner_after_the_third_voter_was_away() {
    let mut fleet = three_voters();
    fleet.start();
    fleet.until(|fleet| fleet.engine(3).is_ready());
    fleet.vanished = Some(3);
    fleet.frozen = Some(2);
    assert_eq!(stop_and_wait(&mut fleet, &[0, 1], 6), [false; 3]);
    fleet.frozen = None;
    assert_eq!(stop_and_wait(&mut fleet, &[], 3), [true, true, false]);
    assert!(fleet.engine(2).is_leader());
}

#[test]
fn they_wait_for_a_voter_whose_disk_hangs_which_then_keeps_the_last_write() {
    for grace in [None, Some(Duration::from_secs(120))] {
        let mut fleet = two_voters_and_a_hung_one(grace);
        assert_eq!(stop_and_wait(&mut fleet, &[0, 1], 40), [false; 3]);
        assert_names_the_third_voter_once(&fleet, 0);
        fleet.heal_disk();
        assert_eq!(stop_and_wait(&mut fleet, &[], 2), [true, true, false]);
        assert_eq!(fleet.get(2, "k", Read::Linearizable).as_deref(), Some(&b"last"[..]));
    }
}

#[test]
fn they_wait_no_longer_once_the_voter_whose_disk_hangs_has_crashed_or_ends() {
    for crashes in [true, false] {
        let mut fleet = two_voters_and_a_hung_one(Some(Duration::from_secs(120)));
        assert_eq!(stop_and_wait(&mut fleet, &[0, 1], 20), [false; 3]);
        if crashes {
            fleet.kill(2);
        } else {
            fleet.world.ask(2, Request::Stop, Duration::from_secs(3600));
        }
        fleet.pass(Duration::from_secs(14));
        assert!(fleet.engine(0).is_over() && fleet.engine(1).is_over(), "crashes: {crashes}");
    }
}

#[test]
fn they_wait_for_a_voter_whose_disk_is_full_which_then_keeps_the_last_write() {
    let mut fleet = three_voters_with_disks(Some(Duration::from_secs(120)));
    fleet.full = Some(2);
    for _ in 0..20 {
        fleet.fill(10);
    }
    fleet.set(0, "last");
    assert!(fleet.engine(0).raft.is_disk_full(&id("n02")));
    assert_eq!(stop_and_wait(&mut fleet, &[0, 1], 40), [false; 3]);
    assert_names_the_third_voter_once(&fleet, 0);
    fleet.full = None;
    assert_eq!(stop_and_wait(&mut fleet, &[], 5), [true, true, false]);
    assert_eq!(fleet.get(2, "k", Read::Linearizable).as_deref(), Some(&b"last"[..]));
}

#[test]
fn a_leader_says_why_it_waits_also_after_it_has_begun_its_removal() {
    let mut fleet = three_voters_with_disks(None);
    fleet.pass(Duration::from_secs(1));
    fleet.kill(1);
    fleet.hung = Some((2, Vec::new()));
    fleet.world.ask(0, Request::Stop, Duration::from_secs(3600));
    fleet.pass(Duration::from_secs(20));
    assert!(fleet.engine(0).is_leader() && fleet.engine(0).raft.members_to_change().is_none());
    assert_names_the_third_voter_once(&fleet, 0);
}
