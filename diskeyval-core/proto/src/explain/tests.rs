//! Changes a healthy cluster of three in one way after the other, and checks the explanations.

mod one;
mod problems;
mod properties;
mod several;

use alloc::string::ToString;
use alloc::vec;

use super::*;
use crate::internal::fixtures::{NAMES, life, node};
use crate::testkit::id;
use crate::types::{ClusterId, Incarnation, MemberRole, MemberStatus};

const REFUSED: &str = "connection refused";
const SILENT: &str = "no answer";

/// Returns the statuses of three admitted nodes. The first leads in term 7, and nothing is wrong.
fn three() -> Vec<Status> {
    (1..=3).map(node).collect()
}

/// Makes one node, by its number, lose its connection to another.
fn loses(all: &mut [Status], one: usize, other: usize, trouble: &str) {
    for seen in
        all[one - 1].members.iter_mut().filter(|seen| seen.node_id.as_str() == NAMES[other - 1])
    {
        seen.linked = false;
        seen.trouble = Some(trouble.into());
    }
}

/// Sets the admitted incarnation of a node, by its number, in all statuses.
fn seat(all: &mut [Status], number: usize, bound: Option<Incarnation>) {
    for status in all {
        status.members[number - 1].seat = bound;
    }
}

fn nobody_leads(all: &mut [Status]) {
    for status in all {
        status.role = RaftRole::Follower;
        status.leader = None;
    }
}

fn unfounded(all: &mut [Status]) {
    nobody_leads(all);
    for status in all {
        (status.cluster_id, status.term) = (None, Term(0));
        (status.last_index, status.last_term) = (Index(0), Term(0));
        (status.commit_index, status.last_applied) = (Index(0), Index(0));
        status.standing =
            Standing::Founding("the cluster is not bootstrapped yet; waiting for X".into());
        status.members.iter_mut().for_each(|member| member.seat = None);
    }
}

/// The change that a row makes to [`three`].
type Deed = fn(&mut Vec<Status>);

#[track_caller]
fn check(rows: &[(Deed, &str)]) {
    for (deed, text) in rows {
        let mut statuses = three();
        deed(&mut statuses);
        assert_eq!(explain(&statuses).to_string(), *text);
    }
}

#[test]
fn without_statuses_nothing_is_known() {
    assert_eq!(explain(&[]).findings, [Finding::NothingKnown]);
    assert_eq!(explain(&[]).to_string(), "nothing is known: no node has reported its status");
}

#[test]
fn a_full_disk_is_reported_from_any_status() {
    let full = |all: &mut Vec<Status>| {
        all.iter_mut().for_each(|status| status.members[1].disk_full = true)
    };
    let text = "there is a leader, node-1, in term 7; the disk of node-2 is full: free space on \
                it, unless its log says that too many files are open";
    check(&[(full, text)]);
    let mut one = three();
    full(&mut one);
    assert_eq!(explain(&one[2..]).to_string(), text);
}

#[test]
fn a_problem_of_a_machine_is_reported_for_its_node() {
    check(&[(
        |all| all[0].trouble = Some("this node listens on a loopback address".into()),
        "there is a leader, node-1, in term 7; node-1: this node listens on a loopback address",
    )]);
}

#[test]
fn a_status_without_a_hash_of_the_state_differs_from_none() {
    check(&[(
        |all| all[2].state_hash = 0,
        "there is a leader, node-1, in term 7, and nothing is wrong",
    )]);
}

#[test]
fn slow_voters_are_reported_if_a_majority_needs_them() {
    fn waits_for(all: &mut [Status], voters: &[&str]) {
        let slow = &mut all[0].latencies.slow;
        slow.election_timeout = Duration::from_millis(300);
        slow.peers = voters.iter().map(|voter| (id(voter), Duration::from_millis(410))).collect();
    }
    check(&[
        (
            |all| waits_for(all, &NAMES[2..]),
            "there is a leader, node-1, in term 7, and nothing is wrong",
        ),
        (
            |all| waits_for(all, &NAMES[1..]),
            "there is a leader, node-1, in term 7; node-1 has waited 410 ms for node-2 and node-3 \
             to store a vote or an entry, too long for the election timeout. That takes one fsync \
             there and a round trip: use a faster disk, or raise `electionTimeoutMs` from 300 to \
             1700 on all nodes",
        ),
    ]);
}

#[test]
fn the_least_quota_is_a_warning_at_80_percent_and_a_problem_at_95() {
    fn fill(all: &mut [Status], used: usize) {
        all.iter_mut().for_each(|status| status.state_bytes = used);
        all[0].members[0].quota_bytes = Some(2000);
        all[2].members[2].quota_bytes = Some(1000);
    }
    check(&[
        (|all| fill(all, 799), "there is a leader, node-1, in term 7, and nothing is wrong"),
        (
            |all| fill(all, 800),
            "there is a leader, node-1, in term 7, and nothing is wrong; the keys take 80 % of \
             the quota of node-3 (800 of 1000 bytes), and writes that do not fit are refused as \
             out of memory: delete keys (`usage` and `clients` show whose), or give node-3 more \
             memory",
        ),
        (
            |all| fill(all, 950),
            "there is a leader, node-1, in term 7; the keys take 95 % of the quota of node-3 (950 \
             of 1000 bytes), and writes that do not fit are refused as out of memory: delete keys \
             (`usage` and `clients` show whose), or give node-3 more memory",
        ),
    ]);
}
