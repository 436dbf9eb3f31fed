//! What replicas keep in memory, and what they do when one of them gets less.

use core::assert_matches;

use super::*;
use crate::explain::problems::problems;

const MIB: usize = 1 << 20;

/// Returns `true` if any node has released entries that no snapshot contains.
fn has_released_early(fleet: &Fleet) -> bool {
    fleet
        .running()
        .map(|node| fleet.engine(node).raft.log())
        .any(|log| log.stored_bytes() > log.bytes())
}

/// Writes 900 kB, and returns `true` if any node has released entries early meanwhile.
fn releases_under_writes(fleet: &mut Fleet) -> bool {
    let mut has_released = false;
    for _ in 0..30 {
        fleet.fill(1);
        has_released |= has_released_early(fleet);
    }
    has_released
}

#[test]
fn the_log_stays_for_an_hour_after_the_last_observer() {
    let mut fleet = Fleet::of(1, true);
    fleet.pass(Duration::from_secs(3));
    assert!(!releases_under_writes(&mut fleet));
    fleet.kill(10);
    fleet.ask(9, Request::Stop);
    fleet.kill(9);
    fleet.pass(Duration::from_secs(5));
    assert!(
        !releases_under_writes(&mut fleet),
        "the cluster has room, but the observer may return"
    );

    fleet.world.now = fleet.world.now + Duration::from_secs(3600);
    fleet.pass(Duration::from_secs(10));
    assert!(releases_under_writes(&mut fleet));
}

#[test]
fn members_that_restart_keep_the_log_only_if_the_cluster_is_full() {
    for (replicas, is_full) in [(11, true), (3, false)] {
        let mut fleet = Fleet { has_disks: true, ..Fleet::default() };
        for _ in 0..replicas {
            fleet.start();
        }
        fleet.until(|fleet| fleet.running().all(|node| fleet.engine(node).is_ready()));
        let is_member = |node: &usize| fleet.engine(*node).status().standing != Standing::Observer;
        let members: Vec<usize> = fleet.running().filter(is_member).collect();
        for node in fleet.running() {
            fleet.kill(node);
        }
        for member in members {
            fleet.run(member);
        }
        fleet.until(|fleet| fleet.running().all(|node| fleet.engine(node).is_ready()));
        assert_eq!(releases_under_writes(&mut fleet), !is_full, "{replicas} replicas");
    }
}

#[test]
fn an_observer_that_was_away_gets_the_log() {
    let mut fleet = Fleet::of(1, true);
    fleet.pass(Duration::from_secs(3));
    fleet.changes(10);
    fleet.frozen = Some(10);
    for _ in 0..20 {
        fleet.fill(1);
    }
    fleet.pass(Duration::from_secs(5));
    fleet.frozen = None;
    let last = fleet.set(0, "back");
    fleet.until(|fleet| {
        fleet.engine(10).status().last_applied >= fleet.engine(0).status().last_applied
    });
    let changes = fleet.changes(10);
    assert!(!changes.contains(&0), "a snapshot would leave a gap: {changes:?}");
    assert_eq!((changes.len(), changes.last()), (21, Some(&last)));
}

#[test]
fn a_follower_with_less_memory_takes_all_entries_and_is_no_trouble_for_the_others() {
    let mut fleet = Fleet { has_disks: true, memory_bytes: Some(256 * MIB), ..Fleet::default() };
    for _ in 0..3 {
        fleet.start();
    }
    fleet.until(|fleet| fleet.running().all(|node| fleet.engine(node).is_ready()));
    let follower = (1..3).find(|node| !fleet.engine(*node).is_leader()).expect("a follower");
    let resize = |fleet: &mut Fleet, mebibytes: usize| {
        fleet.world.nodes[follower].inbox.push(Input::MemoryLimit(mebibytes * MIB));
        fleet.pass(Duration::from_secs(2));
        fleet.running().map(|node| fleet.engine(node).state.quota.of_cluster()).collect::<Vec<_>>()
    };
    assert_eq!(resize(&mut fleet, 256), [Some(64 * MIB); 3]);
    fleet.fill(1);
    assert_eq!(resize(&mut fleet, 128), [Some(32 * MIB); 3]);
    assert!(fleet.running().all(|node| problems(&fleet.engine(node).status()).is_empty()));

    fleet.fill(200);
    assert_eq!(resize(&mut fleet, 16), [Some(4 * MIB); 3]);
    let refused = fleet.ask(0, Request::Write(Command::set("new", "v")));
    assert_matches!(refused, Answer::Written(Err(Error::Refused(Refusal::OutOfMemory { .. }))));
    fleet.fill(200);
    assert_eq!(resize(&mut fleet, 256), [Some(64 * MIB); 3]);
    assert_eq!(fleet.engine(follower).status().state_hash, fleet.engine(0).status().state_hash);
    fleet.set(follower, "there is room again");
}
