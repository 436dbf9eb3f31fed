use super::*;
use crate::fleet::replicas::tests::{MEMBER, address, answer_with, at, listing, probe};
use crate::types::ClusterId;

#[test]
fn of_up_to_six_replicas_one_founds_and_only_if_all_are_blank() {
    let (ids, states) = (
        ["a", "b", "c", "d", "e", "f"],
        [Some(ReplicaState::Blank), Some(ReplicaState::Waiting), Some(MEMBER), None],
    );
    for (count, digits) in
        (1..=6).flat_map(|count| (0..1 << (2 * count)).map(move |digits| (count, digits)))
    {
        let replica = |nth: usize| {
            Some((nth + 1, ids[nth], probe(nth as u128, states[digits >> (2 * nth) & 3]?)))
        };
        let running: Vec<_> = (0..count).filter_map(replica).collect();
        // The name omits the last one, which peers report.
        let mut replicas = listing(count - 1);
        for second in 0..5 {
            replicas.learn([(address(count), 0)].into(), at(second));
            answer_with(&mut replicas, second, &running);
        }
        let founds = |(_, id, own): &&(usize, &str, Probe)| {
            let (id, own, grace) =
                (&NodeId::new(id).expect("a name"), own.clone(), Duration::from_secs(2));
            Founding {
                id,
                own,
                replicas: &replicas,
                voters: 3,
                grace,
                is_one_address: false,
                now: at(4),
            }
            .check()
            .is_ok()
        };
        assert_eq!(
            running.iter().filter(founds).count(),
            usize::from(count >= 3 && digits == 0),
            "{running:?}"
        );
    }
}

#[test]
fn a_cluster_is_forgotten_only_after_its_data_is_gone_for_long() {
    let mut replicas = listing(1);
    replicas.met = Some((NodeId::new("a").expect("a name"), ClusterId(1)));
    let forgotten = (0..200).find(|second| {
        answer_with(
            &mut replicas,
            *second,
            &[(1, "a", probe(1, if *second < 100 { MEMBER } else { ReplicaState::Waiting }))],
        );
        replicas.forget_vanished_cluster(at(*second))
    });
    assert_eq!((forgotten, replicas.met), (Some(130), None));
}

#[test]
fn a_silent_address_may_be_the_own_one_until_that_has_answered() {
    let id = &NodeId::new("a").expect("a name");
    for (running, may_be_own) in [
        ((1, "a", probe(0, ReplicaState::Blank)), false),
        ((2, "b", probe(1, ReplicaState::Blank)), true),
    ] {
        let mut replicas = listing(2);
        answer_with(&mut replicas, 0, &[running]);
        let (own, grace) = (probe(0, ReplicaState::Blank), Duration::ZERO);
        let founding = Founding {
            id,
            own,
            replicas: &replicas,
            voters: 2,
            grace,
            is_one_address: false,
            now: at(0),
        };
        let why = founding.check().expect_err("one address is silent");
        assert!(
            why.contains("gives no answer") && why.contains("reach itself") == may_be_own,
            "{why}"
        );
    }
}

#[test]
fn a_silent_address_blocks_and_listen_is_named_only_if_the_other_family_works() {
    let hosts = ["10.0.0.1", "10.0.0.2", "10.0.0.3", "fd00::1", "fd00::2", "fd00::3"];
    let ids = ["a", "b", "c"].map(|id| NodeId::new(id).expect("a name"));
    for (silent, remedy) in [
        // A firewall does not keep a replica from reaching itself.
        (&hosts[4..], Some("`--listen 0.0.0.0:1`")),
        (&hosts[3..], Some("`--listen 0.0.0.0:1`")),
        (&hosts[1..3], Some("`--listen [ITS-IPV6-ADDRESS]:1`")),
        (&hosts[2..], None),
        (&["10.0.0.3", "fd00::3"], None),
    ] {
        let mut replicas = listing(0);
        replicas.list(
            hosts.map(|host| Address::new(host, 1).expect("an address")).into(),
            None,
            at(0),
        );
        for now in (0..3).map(at) {
            for (dial, to) in replicas.begin_probes(now, (7, &mut 0), |_| false) {
                let nth = hosts.iter().position(|host| *host == to.host()).expect("a host") % 3;
                let answer =
                    (ids[nth].clone(), probe(nth as u128, ReplicaState::Blank), Default::default());
                let answer =
                    if silent.contains(&to.host()) { Err("silent".into()) } else { Ok(answer) };
                replicas.end_probe(dial, answer, now);
            }
        }
        let (id, own, grace) = (&ids[0], probe(0, ReplicaState::Blank), Duration::ZERO);
        let founding = Founding {
            id,
            own,
            replicas: &replicas,
            voters: 3,
            grace,
            is_one_address: false,
            now: at(2),
        };
        let why = founding.check().expect_err("an address is silent");
        assert_eq!(why.contains("--listen"), remedy.is_some(), "{why}");
        assert!(why.contains(remedy.unwrap_or("every listed replica must run")), "{why}");
    }
}
