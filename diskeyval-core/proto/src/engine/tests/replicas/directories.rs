//! What an observer stores: restarts, admission, recovery, and bad disks.

use core::assert_matches;

use super::*;
use crate::explain::problems::{ProblemKind, problems};
use crate::types::FileName;

impl Fleet {
    pub(super) fn heal_disk(&mut self) {
        let (node, waiting) = self.hung.take().expect("a disk hangs");
        for (op, what) in waiting {
            self.perform(node, Effect::Disk { op, what });
        }
    }

    fn restart_damaged(&mut self, node: usize) {
        self.ask(node, Request::Snapshot);
        self.kill(node);
        self.disks[node].files.retain(|file, _| !matches!(file, FileName::Snapshot(_)));
        self.run(node);
        self.until(|fleet| fleet.engine(node).phase.is_damaged());
    }
}

#[test]
fn a_restart_and_an_admission_send_nothing_that_the_observer_has() {
    let mut fleet = Fleet::of(1, true);
    fleet.fill(3);
    fleet.set(10, "before");
    fleet.pass(Duration::from_millis(100));
    fleet.largest_send = 0;
    fleet.kill(10);
    fleet.set(0, "meanwhile");
    fleet.run(10);
    fleet.until_it_is(10, &Standing::Observer);
    assert_eq!(fleet.get(10, "k", Read::Local), Some("meanwhile".into()));
    let conns = fleet.world.conns(10);
    fleet.pass(Duration::from_secs(3));
    assert_eq!(fleet.world.conns(10).iter().filter(|conn| conns.contains(conn)).count(), 1);

    fleet.world.ask(9, Request::Stop, BUDGET);
    while fleet.engine(10).observer.is_active() {
        fleet.set(0, "load");
    }
    fleet.set(10, "after");
    assert!(fleet.largest_send < 30_000, "{}", fleet.largest_send);
}

#[test]
fn a_former_leader_gives_up_entries_that_were_never_committed() {
    // Its log is shorter than that of the members, or longer.
    for writes in [1, 200] {
        let mut fleet = Fleet::of(1, true);
        let leader = (0..3).find(|node| fleet.engine(*node).is_leader()).expect("a leader");
        fleet.set(leader, "committed");
        fleet.pass(Duration::from_millis(100));
        for _ in 0..writes {
            fleet.world.ask(leader, Request::Write(Command::set("k", "lost")), BUDGET);
        }
        for effect in fleet.world.turn(leader) {
            fleet.perform(leader, effect);
        }
        let last = fleet.engine(leader).raft.log().last();
        fleet.kill(leader);
        fleet.until_it_is(10, &Standing::Learner);
        fleet.run(leader);
        fleet.until(|fleet| fleet.engine(leader).raft.log().last() == last);
        fleet.until_it_is(leader, &Standing::Observer);
        assert_eq!(fleet.get(leader, "k", Read::Linearizable), Some("committed".into()));
        assert!(!fleet.engine(leader).raft.log().holds(last));
    }
}

#[test]
fn an_observer_is_recovered_with_all_that_it_has_served_and_the_others_follow() {
    for (has_disks, restarts) in [(false, false), (true, false), (true, true)] {
        let mut fleet = Fleet::of(3, has_disks);
        let revision = fleet.set(10, "served");
        assert_matches!(
            fleet.ask(10, Request::Recover),
            Answer::Recovered(Err(_)),
            "there is a leader"
        );
        for node in 0..9 {
            fleet.kill(node);
        }
        fleet.pass(Duration::from_secs(2));
        for node in (10..13).filter(|_| restarts) {
            fleet.kill(node);
            fleet.run(node);
        }
        fleet.pass(Duration::from_secs(1));
        assert_matches!(fleet.ask(10, Request::Recover), Answer::Recovered(Ok(_)));
        assert_eq!(fleet.get(10, "k", Read::Linearizable), Some("served".into()));

        // While a member of their cluster runs, the others keep their data.
        fleet.pass(Duration::from_secs(3));
        assert_eq!(fleet.engine(11).status().cluster_id, fleet.engine(9).status().cluster_id);
        fleet.kill(9);
        for node in 10..13 {
            fleet.until_it_is(node, &Standing::Member);
        }
        assert_eq!(fleet.get(12, "k", Read::Linearizable), Some("served".into()));
        assert!(fleet.set(11, "next") > revision);
        assert_eq!(!fleet.disks[11].aside.is_empty(), has_disks);
    }
}

#[test]
fn a_damaged_observer_resets_once_a_leader_confirms_that_it_has_no_place() {
    let mut fleet = Fleet::of(1, true);
    fleet.set(10, "v");
    for node in 0..2 {
        fleet.kill(node);
    }
    fleet.restart_damaged(10);
    fleet.pass(Duration::from_secs(5));
    assert!(fleet.engine(10).phase.is_damaged() && fleet.disks[10].aside.is_empty());
    for node in 0..2 {
        fleet.run(node);
    }
    fleet.until_it_is(10, &Standing::Observer);
    assert_eq!(fleet.get(10, "k", Read::Local), Some("v".into()));
}

#[test]
fn an_observer_with_a_hung_disk_says_so_takes_no_more_and_recovers() {
    let mut fleet = Fleet::of(1, true);
    fleet.hung = Some((10, Vec::new()));
    fleet.fill(25);
    fleet.pass(Duration::from_secs(3));
    let status = fleet.engine(10).status();
    assert_matches!(
        &status.standing,
        Standing::Waiting(why) if why.contains("its disk"),
        "{:?}",
        status.standing
    );
    assert!(problems(&status).iter().any(|problem| problem.kind == ProblemKind::SlowDisk));
    assert!(
        status.log_bytes < 256 << 10
            && (0..10).all(|node| !fleet.engine(node).transport.clients.has_observers())
    );
    fleet.heal_disk();
    assert!(fleet.get(10, "large/24", Read::Linearizable).is_some());
}

#[test]
fn a_new_observer_is_ready_once_it_has_stored_the_state_and_keeps_its_member_until_then() {
    let mut fleet = Fleet::of(0, true);
    fleet.start();
    fleet.until(|fleet| fleet.engine(10).observer.uplink().is_some_and(Uplink::is_connected));
    let conn = fleet.engine(10).observer.uplink().and_then(Uplink::conn);
    fleet.hung = Some((10, Vec::new()));
    let write = fleet.world.ask(10, Request::Write(Command::set("k", "v")), BUDGET * 2);
    fleet.pass(BUDGET);
    assert!(!fleet.engine(10).is_ready());
    fleet.heal_disk();
    fleet.until_it_is(10, &Standing::Observer);
    assert_matches!(fleet.answer(write), Answer::Written(Ok(_)));
    assert_eq!(fleet.engine(10).observer.uplink().and_then(Uplink::conn), conn);
}

#[test]
fn a_member_that_cannot_store_sends_its_observers_away() {
    let mut fleet = Fleet::of(3, true);
    let observer = fleet.observer_at_a_learner();
    fleet.hung = Some((fleet.member_of(observer), Vec::new()));
    fleet.fill(10);
    fleet.pass(Duration::from_secs(4));
    assert!(fleet.get(observer, "large/9", Read::Local).is_some());
}

#[test]
fn an_observer_keeps_the_last_copy_beside_a_newly_founded_cluster() {
    let mut fleet = Fleet::of(1, true);
    fleet.set(10, "served");
    for node in 0..11 {
        fleet.kill(node);
    }
    for _ in 0..3 {
        fleet.start();
    }
    for _ in 0..100 {
        fleet.set(11, "of the empty cluster");
    }
    fleet.run(10);
    fleet.pass(BUDGET);
    for node in [10, 11] {
        assert!(
            problems(&fleet.engine(node).status())
                .iter()
                .any(|problem| problem.kind == ProblemKind::TwoClusters)
        );
    }
    assert_matches!(fleet.ask(10, Request::Recover), Answer::Recovered(Ok(_)));
    assert_eq!(fleet.get(10, "k", Read::Linearizable), Some("served".into()));
}

/// Only the session of a member ends the session of its previous process.
#[test]
fn a_restarted_member_of_a_full_cluster_never_writes_through_another_one() {
    let mut fleet = Fleet::of(0, true);
    for node in [0, 1, 9] {
        fleet.kill(node);
    }
    fleet.pass(Duration::from_secs(3));
    fleet.run(9);
    fleet.until(|fleet| fleet.engine(9).observer.is_active());
    assert!(fleet.engine(9).observer.uplink().is_none());
    fleet.run(0);
    fleet.set(9, "v");
}

#[test]
fn a_restarted_voter_is_a_member_while_it_lacks_a_majority_but_not_while_it_catches_up() {
    let mut fleet = Fleet::of(0, true);
    let with = |fleet: &Fleet, standing: Standing| -> Vec<usize> {
        fleet.running().filter(|node| fleet.engine(*node).status().standing == standing).collect()
    };
    let (voters, learner) = (with(&fleet, Standing::Member), with(&fleet, Standing::Learner)[0]);
    let follower =
        *voters.iter().find(|node| !fleet.engine(**node).is_leader()).expect("three voters");
    fleet.kill(follower);
    fleet.run(follower);
    fleet.until(|fleet| {
        let engine = fleet.engine(follower);
        assert_eq!(engine.status().standing == Standing::Member, engine.is_member());
        engine.is_member()
    });

    for node in fleet.running() {
        fleet.kill(node);
    }
    for node in [follower, learner] {
        fleet.run(node);
    }
    fleet.until(|fleet| fleet.engine(follower).status().standing == Standing::Member);
    let write = Request::Write(Command::set("k", "v"));
    let answer = fleet.ask(follower, write);
    assert_matches!(answer, Answer::Written(Err(Error::Refused(Refusal::NoQuorum { .. }))));
    assert!(!fleet.engine(follower).is_ready());
    assert_matches!(fleet.engine(learner).status().standing, Standing::Waiting(_));
}
