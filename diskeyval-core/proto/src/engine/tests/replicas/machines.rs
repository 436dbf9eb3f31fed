//! Replicas that are short of memory or stop, and watches that are ahead.

use core::assert_matches;

use super::*;
use crate::engine::own::Phase;
use crate::explain::problems::problems;
use crate::types::MemoryUsage;

#[test]
fn a_lowered_quota_names_its_replica_and_ends_with_it() {
    let mut fleet = Fleet::with_observers(1);
    let short = MemoryUsage { resident_bytes: 1 << 30, cgroup_bytes: None, available_bytes: 0 };
    let all_see = |fleet: &Fleet, quota, is_named| {
        fleet.running().filter(|node| *node != 5).all(|node| {
            let status = fleet.engine(node).status();
            let names = problems(&status)
                .iter()
                .any(|problem| problem.text.contains("n05") && problem.text.contains("memory"));
            status.quota().is_some_and(|(min_quota, _)| min_quota == quota) && names == is_named
        })
    };
    fleet.world.nodes[5].inbox.push(Input::Memory(short));
    fleet.until(|fleet| all_see(fleet, QUOTA / 8 * 5, true));
    // This replica first learns of the quota when it is already lowered.
    fleet.kill(4);
    fleet.run(4);
    fleet.until(|fleet| all_see(fleet, QUOTA / 8 * 5, true));
    fleet.kill(5);
    fleet.pass(Duration::from_secs(5));
    let statuses: Vec<Status> = fleet.running().map(|node| fleet.engine(node).status()).collect();
    let seen: Vec<_> = statuses.iter().map(|status| (status.quota(), problems(status))).collect();
    assert!(all_see(&fleet, QUOTA, false), "{seen:?}");
}

#[test]
fn a_watch_gets_a_gap_if_it_is_ahead_of_the_cluster_but_not_if_its_node_lags() {
    let mut fleet = Fleet::with_observers(1);
    let learner = (0..10)
        .find(|node| fleet.engine(*node).status().standing == Standing::Learner)
        .expect("a learner");
    let leader = (0..10).find(|node| fleet.engine(*node).is_leader()).expect("a leader");
    let cluster = fleet.engine(leader).status().cluster_id;
    let watch = |revision| Request::Watch {
        range: KeyRange::one("k"),
        after: Position::new(cluster, revision),
        with_keys: false,
    };
    for node in [learner, 10] {
        let last = fleet.set(leader, "a");
        let answer = fleet.ask(node, watch(last + 100));
        assert_matches!(
            answer,
            Answer::Watched(Ok(Watched::Gap { view })) if view.revision() >= last
        );

        fleet.frozen = Some(node);
        let last = fleet.set(leader, "b");
        let ticket = fleet.world.ask(node, watch(last), BUDGET);
        fleet.world.nodes[node].inbox.rotate_right(1);
        fleet.frozen = None;
        fleet.pass(Duration::from_millis(200));
        let next = fleet.set(leader, "c");
        let answer = fleet.answer(ticket);
        assert_matches!(
            answer,
            Answer::Watched(Ok(Watched::Updates { updates, .. })) if updates[0].revision == next
        );
    }
}

#[test]
fn a_replica_that_stops_without_a_handover_notifies_each_member_that_links() {
    let mut fleet = Fleet::with_observers(0);
    let learner = (1..10)
        .find(|node| fleet.engine(*node).status().standing == Standing::Learner)
        .expect("a learner");
    for is_ending in [false, true] {
        let engine = fleet.world.nodes[learner].engine.as_mut().expect("it runs");
        if is_ending {
            engine.phase =
                Phase::Stopping { stop_requests: Vec::new(), give_up_at: engine.now + BUDGET };
        }
        engine.autopilot.send_handover_notice(parts!(engine), &id("n00"));
        // The test asks the member while the link is still open.
        engine.phase = Phase::Serving;
        fleet.world.ask(learner, Request::Status, BUDGET);
        fleet.pass(STEP * 2);
        let (member, name) = (fleet.engine(0), &fleet.world.nodes[learner].id);
        assert_eq!(member.autopilot.notice_of(member.facts(), name).is_some(), is_ending);
    }
}
