//! The list of problems, and the failures that a cluster tolerates.

use alloc::format;
use alloc::string::String;

use super::*;
use crate::explain::problems::{problems, tolerated_failures};
use crate::types::DiscoveryStatus;

fn listed(status: &Status) -> Vec<String> {
    problems(status)
        .iter()
        .map(|problem| format!("{}: {}", problem.kind.name(), problem.text))
        .collect()
}

fn kinds(status: &Status) -> Vec<&'static str> {
    problems(status).iter().map(|problem| problem.kind.name()).collect()
}

fn discovering(number: usize) -> Status {
    let discovery = DiscoveryStatus {
        addresses: vec![],
        decisions: vec![],
        obstacles: vec![],
        voters: 3,
        other_cluster: None,
    };
    let mut status = Status { discovery: Some(discovery), ..node(number) };
    status
        .members
        .iter_mut()
        .zip(1..)
        .for_each(|(member, host)| member.address = format!("10.0.0.{host}:8050"));
    status
}

fn discovery(status: &mut Status) -> &mut DiscoveryStatus {
    status.discovery.as_mut().expect("it uses discovery")
}

fn add_member(status: &mut Status, name: &str, part: MemberRole) {
    status.members.push(MemberStatus { node_id: id(name), part, ..status.members[2].clone() });
}

fn disconnect(status: &mut Status, place: usize) {
    (status.members[place].linked, status.members[place].trouble) = (false, Some(REFUSED.into()));
}

fn place(status: &mut Status, zones: &[&str]) {
    status
        .members
        .iter_mut()
        .zip(zones)
        .for_each(|(member, zone)| member.zone = Some((*zone).into()));
}

/// Returns a fourth replica that serves through the second node.
fn observer() -> Status {
    let mut status = discovering(2);
    add_member(&mut status, "node-4", MemberRole::Stranger);
    (status.node_id, status.standing) = (id("node-4"), Standing::Observer);
    for (member, linked) in status.members.iter_mut().zip([false, true, false, true]) {
        (member.linked, member.seat) = (linked, None);
    }
    status
}

#[test]
fn two_clusters_and_other_obstacles_are_listed_once() {
    let mut status = discovering(2);
    assert_eq!(listed(&status), [""; 0]);
    discovery(&mut status).obstacles =
        vec!["the name does not resolve".into(), "there are two".into()];
    discovery(&mut status).other_cluster = Some("there are two".into());
    assert_eq!(
        listed(&status),
        ["two_clusters: there are two", "discovery: the name does not resolve"]
    );
    assert_eq!(
        explain(&[Status { discovery: status.discovery.clone(), ..node(1) }, status]).to_string(),
        "there is a leader, node-1, in term 7; there are two; the name does not resolve"
    );
}

#[test]
fn a_replica_that_waits_gives_its_reason_once() {
    let mut status = discovering(2);
    unfounded(core::slice::from_mut(&mut status));
    status.standing = Standing::Founding("a new cluster takes 3 replicas".into());
    discovery(&mut status).obstacles = vec!["a new cluster takes 3 replicas".into()];
    assert_eq!(
        listed(&status),
        [
            "no_quorum: no leader",
            "not_serving: node-2 waits for the bootstrap: a new cluster takes 3 replicas"
        ]
    );
    assert_eq!(tolerated_failures(&status), None);
    disconnect(&mut status, 2);
    assert!(
        listed(&status)[1].ends_with("replicas (node-3: connection refused)"),
        "{:?}",
        listed(&status)
    );
}

#[test]
fn too_few_voters_are_a_problem_only_with_discovery() {
    let mut status = discovering(2);
    status.members[2].part = MemberRole::Learner;
    assert_eq!(
        listed(&status),
        ["too_few_voters: the cluster has 2 of 3 voters: start more replicas"]
    );
    assert_eq!(tolerated_failures(&status), Some(0));
    assert_eq!(listed(&Status { discovery: None, ..status.clone() }), [""; 0]);
    status.members[2].part = MemberRole::Incoming;
    assert_eq!(listed(&status), [""; 0]);
}

#[test]
fn a_majority_in_one_zone_is_a_problem_if_the_members_have_another_zone() {
    for (zones, is_problem) in [
        (&[][..], false),
        (&["a", "a"], false),
        (&["a", "a", "a", "a"], false),
        (&["a", "b", "c", "a"], false),
        (&["a", "b", "a"], true),
        (&["a", "a", "a", "b"], true),
    ] {
        let mut status = discovering(2);
        add_member(&mut status, "node-4", MemberRole::Learner);
        place(&mut status, zones);
        assert_eq!(
            kinds(&status),
            Vec::from_iter(is_problem.then_some("majority_in_zone")),
            "{zones:?}"
        );
    }
    let mut status = discovering(1);
    place(&mut status, &["a", "b", "a"]);
    assert!(listed(&status)[0].contains("the zone a has 2 of 3 voters (node-1, node-3)"));
}

#[test]
fn a_majority_on_one_machine_is_a_problem_if_the_members_have_another_machine() {
    let on = |machines: &[&str]| {
        let mut status = discovering(2);
        add_member(&mut status, "node-4", MemberRole::Learner);
        status
            .members
            .iter_mut()
            .zip(machines)
            .for_each(|(member, machine)| member.machine = Some((*machine).into()));
        listed(&status)
    };
    for machines in [&[][..], &["a", "a"], &["a", "a", "a", "a"], &["a", "b", "c", "a"]] {
        assert_eq!(on(machines), [""; 0], "{machines:?}");
    }
    assert_eq!(on(&["a", "a", "a", "b"]).len(), 1);
    let expected = "majority_on_machine: the machine a has 2 of 3 voters (node-1, node-3), so its \
                    loss would stop the cluster: the voters need three machines or more";
    assert_eq!(on(&["a", "b", "a"]), [expected]);
}

#[test]
fn a_hung_disk_is_listed_beside_another_trouble() {
    let mut status = node(2);
    status.latencies.slow.election_timeout = Duration::from_millis(300);
    status.latencies.slow.fsync = Some(Duration::from_secs(12));
    let hangs = "slow_disk: node-2: an fsync takes 12000 ms on the disk of this node, which \
                 hangs: check the disk, or move this node to another machine";
    status.trouble = status.latencies.slow.trouble();
    assert_eq!(listed(&status), [hangs]);
    status.trouble = Some("memory is short".into());
    assert_eq!(listed(&status), [hangs, "machine: node-2: memory is short"]);
    status.add_trouble("a file is empty");
    assert_eq!(listed(&status), [hangs, "machine: node-2: a file is empty; memory is short"]);
    status.trouble = status.latencies.slow.trouble();
    status.add_trouble("a file is empty");
    assert_eq!(listed(&status), [hangs, "machine: node-2: a file is empty"]);
    assert_eq!(tolerated_failures(&status), Some(0));
}

#[test]
fn a_replica_that_waits_names_no_voters_to_start() {
    let mut status = Status { leader: None, ..discovering(2) };
    disconnect(&mut status, 0);
    disconnect(&mut status, 2);
    assert!(listed(&status)[0].contains("has to start with its data"), "{:?}", listed(&status));
    status.standing = Standing::Waiting("ask a member".into());
    assert_eq!(kinds(&status)[..2], ["no_quorum", "not_serving"]);
    assert!(!listed(&status).concat().contains("to start with"), "{:?}", listed(&status));
}

#[test]
fn a_quota_is_near_and_then_full() {
    for (used, expected) in [(799, &[][..]), (800, &["quota_near"]), (950, &["quota_full"])] {
        let mut status = Status { state_bytes: used, ..node(1) };
        status.members[2].quota_bytes = Some(1000);
        assert_eq!(kinds(&status), expected);
    }
}

#[test]
fn the_leader_lists_a_learner_that_is_down() {
    for (number, expected) in [(1, &["member_down"][..]), (2, &[])] {
        let mut status = node(number);
        add_member(&mut status, "node-4", MemberRole::Learner);
        disconnect(&mut status, 3);
        assert_eq!((&kinds(&status)[..], tolerated_failures(&status)), (expected, Some(1)));
    }
}

#[test]
fn without_a_majority_the_voters_to_start_come_before_recovery() {
    let remedy = |status: &Status| {
        problems(status)[0].text.rsplit_once("; ").expect("a remedy").1.to_string()
    };
    let mut status = discovering(2);
    status.leader = None;
    disconnect(&mut status, 0);
    assert!(!listed(&status).concat().contains("recover"), "an election is due");
    disconnect(&mut status, 2);
    assert_eq!(
        remedy(&status),
        "start as many replicas as before: 1 of the voters node-1 at 10.0.0.1:8050 and node-3 at \
         10.0.0.3:8050 has to start with its data, and be reachable. Only if that is impossible, \
         recover one node (`recover`)"
    );

    // The voters come back without their data.
    (status.discovery, status.members[0].linked) = (None, true);
    assert!(remedy(&status).starts_with("the voter node-3 at 10.0.0.3:8050 has to start"));
    status.members[2].linked = true;
    assert!(remedy(&status).starts_with("too few voters are left"));
}

#[test]
fn only_voters_that_work_count_for_the_tolerated_failures() {
    let faults: [fn(&mut Status); 8] = [
        |status| disconnect(status, 1),
        |status| status.members[1].seat = None,
        |status| status.members[1].disk_full = true,
        |status| status.members[1].lag = Some(5),
        |status| status.members[1].heard = Some(LONG),
        |status| status.latencies.slow.peers = vec![(id("node-2"), LONG)],
        |status| status.latencies.slow.fsync = Some(LONG),
        // The old voters are three, and the new ones five.
        |status| {
            status.members[3..].iter_mut().for_each(|member| member.part = MemberRole::Incoming)
        },
    ];
    let mut five = node(1);
    assert_eq!(tolerated_failures(&five), Some(1));
    add_member(&mut five, "node-4", MemberRole::Voter);
    add_member(&mut five, "node-5", MemberRole::Voter);
    assert_eq!(tolerated_failures(&five), Some(2));
    for (row, fault) in faults.into_iter().enumerate() {
        let mut status = five.clone();
        fault(&mut status);
        assert_eq!(tolerated_failures(&status), Some(1), "row {row}");
    }
    nobody_leads(core::slice::from_mut(&mut five));
    assert_eq!(tolerated_failures(&five), Some(0));
}

#[test]
fn an_observer_needs_one_link_and_blames_no_member() {
    let mut status = observer();
    assert_eq!((listed(&status), tolerated_failures(&status)), (vec![], None));
    let other = Status { node_id: id("node-5"), ..observer() };
    for all in [vec![observer(), other], vec![observer(), node(1)]] {
        assert!(explain(&all).to_string().contains("nothing is wrong"), "{}", explain(&all));
    }
    status.leader = None;
    assert_eq!(listed(&status), ["no_quorum: no leader"]);
}

#[test]
fn a_client_finds_the_problems_of_its_node() {
    let mut status = discovering(1);
    place(&mut status, &["a", "b", "a"]);
    discovery(&mut status).other_cluster = Some("there are two".into());
    status.latencies.slow.fsync = Some(LONG);
    let at_client = crate::transport::ClientReply::of_status(status).status().expect("a status");
    assert_eq!(kinds(&at_client), ["two_clusters", "slow_disk", "majority_in_zone"]);
}

#[test]
fn a_rotation_is_a_problem_once_it_stands_still_and_names_its_replicas() {
    let mut status = crate::internal::fixtures::node(1);
    status.members.iter_mut().for_each(|member| member.secrets.push("new".into()));
    let observer = crate::types::Description {
        host_name: Some("web".into()),
        secrets: ["new".into(), "old".into()].into(),
        ..Default::default()
    };
    status.observers.push(observer.into_observer(crate::NodeId::new("n-9").expect("an id")));
    assert_eq!(problems(&status), []);
    status.activity.are_secrets_settled = true;
    let at_client =
        crate::transport::ClientReply::of_status(status.clone()).status().expect("a status");
    assert!(problems(&at_client)[0].text.contains("since n-9 on web still trusts more"));
    status.observers[0].secrets.pop();
    assert_eq!(problems(&status), []);
}
