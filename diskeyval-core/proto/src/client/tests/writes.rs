//! How writes and leases of a client end.

use core::assert_matches;

use super::*;
use crate::types::{BatchResult, LeaseId};

/// The lease of a program that holds a lock.
fn locked(cluster: &mut Cluster) -> LeaseId {
    let ttl = Duration::from_secs(30);
    let Answer::Leased(Ok(lease)) = cluster.answer(Request::Lease { handle: 7, ttl }) else {
        panic!()
    };
    assert!(cluster.batch(Op::set("lock", "mine").expires(lease)).is_ok());
    lease
}

/// Returns the number of keys, as the nodes have them.
fn keys(cluster: &Cluster) -> Vec<usize> {
    cluster
        .world
        .nodes
        .iter()
        .filter_map(|node| Some(node.engine.as_ref()?.status().keys))
        .collect()
}

#[test]
fn a_lock_is_free_when_the_client_has_stopped() {
    for is_released in [false, true] {
        let mut cluster = web();
        locked(&mut cluster);
        let released = is_released.then(|| cluster.ask(Request::EndLease { handle: 7 }));
        assert_matches!(cluster.answer(Request::Stop), Answer::Stopped);
        cluster.run(Duration::from_millis(20));
        assert_eq!(keys(&cluster), [0; 3]);
        if let Some(ticket) = released {
            assert_matches!(cluster.answer_to(ticket), Answer::LeaseEnded(Ok(())));
        }
    }
}

#[test]
fn a_client_without_a_node_stops_soon() {
    let mut cluster = web();
    locked(&mut cluster);
    cluster.is_unreachable = true;
    cluster.cut();
    let begin = cluster.world.now;
    assert_matches!(cluster.answer(Request::Stop), Answer::Stopped);
    assert!(cluster.world.now.since(begin) < Duration::from_secs(1));
    assert!(cluster.client.deadline().is_none());
}

/// The node has sent it again after a change of leaders, when the client had given up its number.
#[test]
fn a_late_copy_of_an_ended_write_does_not_end_the_session() {
    let mut cluster = web();
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    let session = |cluster: &Cluster| cluster.client.uplink.session.open.map(|open| open.id);
    let before = session(&cluster);
    let ticket = cluster.ask(Request::Batch(Op::set("k", "2").into()));
    cluster.step();
    let without_effect = || BatchResult::new(99, false, Vec::new());
    cluster.client.uplink.written(1, 1, Ok(without_effect()), &mut cluster.client.requests);
    assert_eq!(session(&cluster), before);
    assert_matches!(cluster.answer_to(ticket), Answer::Batched(Ok(_)), "nor any other write");
    // For a write that is still pending, it means that the session has ended.
    cluster.is_mute = true;
    let ticket = cluster.ask(Request::Batch(Op::set("k", "3").into()));
    cluster.step();
    cluster.client.uplink.written(3, 1, Ok(without_effect()), &mut cluster.client.requests);
    assert_eq!(session(&cluster), None);
    cluster.is_mute = false;
    assert_matches!(cluster.answer_to(ticket), Answer::Batched(Ok(_)));
}

#[test]
fn the_answer_to_a_write_has_the_value_that_is_read_back() {
    let mut cluster = web();
    assert!(cluster.batch(Op::set("k", "v")).is_ok());
    let result =
        cluster.answer(Request::Batch([Op::expire("k", WITHIN), Op::read_back("k")].into()));
    assert_matches!(result, Answer::Batched(Ok(result)) if result.value == Some("v".into()));
}

#[test]
fn a_write_beyond_the_largest_frame_is_refused_and_disturbs_no_other() {
    let mut cluster = web();
    assert!(cluster.batch(Op::set("largest", alloc::vec![1; 1 << 20])).is_ok());
    let connections = cluster.client.uplink.connections;
    let [before, large, after] = [1, 3 << 20, 1]
        .map(|len| cluster.ask(Request::Batch(Op::set("k", alloc::vec![1; len]).into())));
    let Answer::Batched(Err(Error::Refused(why))) = cluster.answer_to(large) else {
        panic!("it is refused")
    };
    assert_matches!(why, Refusal::TooLarge { what: "write", size, .. } if size > 3 << 20);
    assert!(
        [before, after]
            .into_iter()
            .all(|write| matches!(cluster.answer_to(write), Answer::Batched(Ok(_))))
    );
    assert_eq!(cluster.client.uplink.connections, connections);
}

#[test]
fn a_node_guards_the_keys_of_locks_against_a_client_that_does_not() {
    let mut cluster = web();
    let lease = locked(&mut cluster);
    let key = crate::types::key_in_queue(b"lock/1/a/", lease);
    // A client of the release before sends whatever its program writes.
    let mut send = |ops: &[Op]| {
        let operations = Batch::from(ops.to_vec()).into_operations().expect("no mistake");
        let unchecked = crate::types::Operations { names_queue: false, ..operations };
        cluster.batch(unchecked)
    };
    assert_eq!(send(&[Op::set(key.clone(), "web").expires(lease)]), Ok([OpResult::Set].into()));
    for op in [Op::delete(key.clone()), Op::set(key.clone(), "v"), Op::set("lock/1/a/42", "v")] {
        assert_matches!(send(&[op]), Err(Error::Refused(Refusal::BadBatch { .. })));
    }
    let revoke = Op::lease(crate::types::LeaseAction::Revoke(lease));
    assert_eq!(
        send(&[revoke, Op::delete(key)]),
        Ok([OpResult::Deleted { found: true }, OpResult::Deleted { found: false }].into())
    );
}
