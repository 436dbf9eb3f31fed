//! Replicas that the name does not list.

use core::assert_matches;

use super::*;
use crate::fleet::replicas::{Probe, ReplicaState};
use crate::identity::Identity;
use crate::io::Origin;
use crate::transport::wire::write_probe;
use crate::types::{CloseReason, ConnId};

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
            assert_matches!(
                &standing,
                Standing::Waiting(why) if why.ends_with("such as n10 at h10:1")
            );
        }
        assert_matches!(fleet.ask(10, Request::Recover), Answer::Recovered(Ok(_)));
        fleet.until(|fleet| fleet.running().all(|node| fleet.engine(node).is_ready()));
        assert_eq!(fleet.get(13, "k", Read::Linearizable).as_deref(), Some(&b"last"[..]));
        assert_eq!(fleet.engine(13).status().keys, 4);
    }
}

/// The probe ends after its first frame, as that of a very old node does, or one whose connection
/// breaks. So it reports no addresses.
#[test]
fn a_probe_of_a_blank_replica_with_a_lower_id_prevents_the_bootstrap() {
    for (rival, is_bootstrapped) in [("a", false), ("z", true)] {
        let mut fleet = Fleet::default();
        (0..3).for_each(|_| fleet.start());
        let said =
            Probe { boot: 1, state: ReplicaState::Blank, ..fleet.engine(0).transport.own_probe() };
        for conn in (1000..1040).map(ConnId) {
            let mut bytes = bytes::BytesMut::new();
            write_probe(&mut bytes, said.clone());
            fleet.world.nodes[0].inbox.extend([
                Input::Opened { conn, who: Identity::Node(id(rival)), origin: Origin::Accepted },
                Input::Received { conn, bytes: bytes.freeze() },
                Input::Closed { conn, why: CloseReason::Broken("reset".into()) },
            ]);
            fleet.pass(Duration::from_millis(50));
        }
        assert_eq!(fleet.engine(0).status().cluster_id.is_some(), is_bootstrapped, "{rival}");
    }
}
