//! What replicas keep in memory, and what they do when one of them gets less.

use super::*;
use crate::explain::problems::problems;

const MIB: usize = 1 << 20;

/// Returns `true` if any node has released entries that no snapshot contains.
fn has_released_early(fleet: &Fleet) -> bool {
    fleet.running().map(|node| fleet.engine(node).raft.log()).any(|log| log.stored_bytes() > log.bytes())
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
    fleet.pass(Duration::from_secs(5));
    assert!(!releases_under_writes(&mut fleet), "discovery no longer lists the observer, but it may return");

    fleet.world.now = fleet.world.now + Duration::from_secs(3600);
    fleet.pass(Duration::from_secs(10));
    assert!(releases_under_writes(&mut fleet));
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
    assert!(matches!(refused, Answer::Written(Err(Error::Refused(Refusal::OutOfMemory { .. })))));
    fleet.fill(200);
    assert_eq!(resize(&mut fleet, 256), [Some(64 * MIB); 3]);
    assert_eq!(fleet.engine(follower).status().state_hash, fleet.engine(0).status().state_hash);
    fleet.set(follower, "there is room again");
}
