use alloc::format;

use super::*;

const SECOND: Duration = Duration::from_secs(1);

pub(in crate::fleet) fn address(nth: usize) -> Address {
    Address::new(&format!("10.0.0.{nth}"), 1).expect("an address")
}

pub(in crate::fleet) fn at(seconds: u32) -> Instant {
    Instant::ZERO + SECOND * seconds
}

pub(in crate::fleet) fn listing(count: usize) -> Replicas {
    let mut replicas = Replicas::new(None, SECOND, SECOND * 10, SECOND * 3);
    replicas.list((1..=count).map(address).collect(), None, at(0));
    replicas
}

pub(in crate::fleet) const MEMBER: ReplicaState =
    ReplicaState::InCluster { id: ClusterId(1), is_full: true };

pub(in crate::fleet) fn probe(boot: u128, state: ReplicaState) -> Probe {
    Probe {
        cluster_name: "c".into(),
        incarnation: Incarnation(1),
        boot,
        storage: StorageKind::Memory,
        state,
    }
}

/// Begins the probes that are due in a second. The address of each number is answered with an id
/// and a probe, and others refuse.
pub(in crate::fleet) fn answer_with(
    replicas: &mut Replicas,
    second: u32,
    running: &[(usize, &str, Probe)],
) {
    for (dial, to) in replicas.begin_probes(at(second), (7, &mut 0), |_| false) {
        let found = running.iter().find(|(nth, ..)| address(*nth) == to);
        let answer = found.map(|(_, id, said)| {
            (NodeId::new(id).expect("a name"), said.clone(), Introduction::default())
        });
        replicas.end_probe(dial, answer.ok_or("refused".into()), at(second));
    }
}

fn answer(address: &Address) -> Result<(NodeId, Probe, Introduction), String> {
    let said = probe(1, MEMBER);
    Ok((
        NodeId::new(&address.host().replace('.', "-")).expect("a name"),
        said,
        Introduction::default(),
    ))
}

/// Probes during `seconds`, and returns the number of probes. The addresses up to `running` answer,
/// as members of the cluster 1.
fn run(replicas: &mut Replicas, seconds: core::ops::Range<u32>, running: usize) -> u64 {
    let mut dials = 0;
    for step in seconds.start * 20..seconds.end * 20 {
        let now = Instant::ZERO + SECOND / 20 * step;
        for (dial, to) in replicas.begin_probes(now, (7, &mut dials), |_| false) {
            let runs = (1..=running).any(|nth| address(nth) == to);
            replicas.end_probe(dial, if runs { answer(&to) } else { Err("refused".into()) }, now);
        }
    }
    dials
}

#[test]
fn only_the_fastest_pace_grows_with_the_fleet() {
    let probes = |pace, count| {
        let mut replicas = listing(count);
        replicas.set_pace(pace, Vec::new(), at(0));
        run(&mut replicas, 0..10, count);
        run(&mut replicas, 10..30, count)
    };
    assert_eq!(
        [Pace::Calm, Pace::Leading, Pace::Searching].map(|pace| probes(pace, 50)),
        [10, 10, 10]
    );
    assert_eq!(
        [probes(Pace::Calm, 5), probes(Pace::All, 5), probes(Pace::All, 50)],
        [10, 100, 1000]
    );
}

#[test]
fn an_omitted_address_stays_while_it_answers() {
    let mut replicas = listing(3);
    run(&mut replicas, 0..2, 2);
    replicas.list(alloc::vec![address(1)], None, at(2));
    run(&mut replicas, 2..11, 2);
    assert_eq!(replicas.targets.len(), 3);
    run(&mut replicas, 11..60, 2);
    assert!(replicas.targets.keys().eq(&[address(1), address(2)]));
    assert_eq!(replicas.disturbed_at, at(2));
}

#[test]
fn peers_do_not_keep_a_dead_address_alive_for_each_other() {
    let (mut one, mut other) = (listing(2), listing(1));
    one.list(alloc::vec![address(1)], None, at(0));
    for second in 1..20 {
        other.learn(one.details(&probe(9, ReplicaState::Blank), at(second)).addresses, at(second));
        one.learn(other.details(&probe(9, ReplicaState::Blank), at(second)).addresses, at(second));
        assert!(second > 1 || other.targets.len() == 2);
        for replicas in [&mut one, &mut other] {
            run(replicas, second..second + 1, 1);
        }
    }
    assert_eq!((one.targets.len(), other.targets.len()), (1, 1));
}

#[test]
fn the_name_means_the_cluster_of_its_addresses() {
    let name_means_cluster = |replicas: &Replicas, id| {
        replicas.name_means_cluster("c", |replica| replica.probe.cluster() == Some(ClusterId(id)))
    };
    let (mut running, mut stopped) = (listing(2), listing(2));
    assert!(!name_means_cluster(&running, 2), "no address was probed yet");
    run(&mut running, 0..1, 1);
    run(&mut stopped, 0..1, 0);
    assert_eq!(
        [
            name_means_cluster(&running, 1),
            name_means_cluster(&running, 2),
            name_means_cluster(&stopped, 2)
        ],
        [true, false, true]
    );
}

#[test]
fn a_search_begins_promptly_and_slows_down_in_a_large_fleet() {
    let probes = |pace, count| {
        let mut replicas = listing(count);
        run(&mut replicas, 0..10, 0);
        replicas.set_pace(pace, Vec::new(), at(10));
        let first = run(&mut replicas, 10..12, 0);
        run(&mut replicas, 12..50, 0);
        [first / 2, run(&mut replicas, 50..150, 0) / 100]
    };
    assert_eq!([probes(Pace::Searching, 100), probes(Pace::Isolated, 100)], [[4, 0], [100, 4]]);
    assert_eq!(probes(Pace::Isolated, 5), [5, 5]);
}

#[test]
fn a_full_table_takes_and_keeps_the_address_of_a_member() {
    let many = |from: u16| {
        (from..from + 300).map(|port| Address::new("a", port).expect("an address")).collect()
    };
    let mut replicas = listing(0);
    replicas.list(many(1), None, at(0));
    replicas.members = alloc::vec![address(1)];
    replicas.learn(alloc::vec![(address(1), 0), (address(2), 0)], at(1));
    replicas.list(many(1000), None, at(2));
    assert_eq!([1, 2].map(|nth| replicas.targets.contains_key(&address(nth))), [true, false]);
    assert_eq!(replicas.targets.len(), MAX_ADDRESSES);
}

#[test]
fn an_address_is_forgotten_beside_an_empty_name_and_kept_if_all_names_fail() {
    for (listed, left) in [(alloc::vec![address(1)], 1), (Vec::new(), 3)] {
        let mut replicas = listing(3);
        replicas.list(listed, Some("a name does not resolve".into()), at(1));
        run(&mut replicas, 1..20, 1);
        assert_eq!(replicas.targets.len(), left);
    }
}
