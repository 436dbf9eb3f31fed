//! Replicas that the name does not list.

use super::*;

#[test]
fn blank_replicas_found_nothing_beside_an_unlisted_observer_and_recover_keeps_its_keys() {
    for has_disks in [false, true] {
        let mut fleet = Fleet::of(1, has_disks);
        fleet.fill(3);
        fleet.set(10, "last");
        fleet.unlisted = Some(10);
        for member in 0..10 {
            fleet.kill(member);
        }
        for _ in 0..3 {
            fleet.start();
        }
        // That is longer than memory-only replicas remember a cluster that is gone.
        for _ in 0..2 {
            fleet.pass(Duration::from_secs(18));
        }
        for blank in 11..14 {
            let standing = fleet.engine(blank).status().standing;
            assert!(
                matches!(&standing, Standing::Waiting(why) if why.ends_with("such as n10 at h10:1")),
                "{standing:?}"
            );
        }
        assert!(matches!(fleet.ask(10, Request::Recover), Answer::Recovered(Ok(_))));
        fleet.until(|fleet| fleet.running().all(|node| fleet.engine(node).is_ready()));
        assert_eq!(fleet.get(13, "k", Read::Linearizable).as_deref(), Some(&b"last"[..]));
        assert_eq!(fleet.engine(13).status().keys, 4);
    }
}
