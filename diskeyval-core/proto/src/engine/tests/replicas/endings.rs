//! Temporary voters end, with a long grace, beside a voter or a learner that is silent.

use super::*;

fn three_voters() -> Fleet {
    let mut fleet = Fleet { stop_grace: Some(Duration::from_secs(120)), ..Fleet::default() };
    (0..3).for_each(|_| fleet.start());
    fleet.until(|fleet| {
        let is_voter = |node| fleet.engine(node).status().standing == Standing::Member;
        fleet.running().all(|node| fleet.engine(node).is_ready() && is_voter(node))
    });
    fleet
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
