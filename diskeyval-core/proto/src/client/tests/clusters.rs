//! A client that comes from one cluster to another. Numbers of the former one can mean something else there.

use super::*;
use crate::types::LeaseAction;

/// All nodes of a memory-only cluster restart, and found another one. A lease of the client has the number of its next session.
#[test]
fn a_lease_ends_with_its_cluster() {
    let mut cluster = web();
    for number in 0..20 {
        assert!(cluster.batch(Op::set("k", number.to_string())).is_ok());
    }
    let ttl = Duration::from_secs(30);
    let Answer::Leased(Ok(lease)) = cluster.answer(Request::Lease { handle: 7, ttl }) else { panic!() };
    assert!(cluster.batch(Op::set("lock", "mine").expires(lease)).is_ok());
    let former = cluster.status(0).cluster_id;
    cluster.is_unreachable = true;
    (0..3).for_each(|node| cluster.world.nodes[node].engine = None);
    (0..3).for_each(|node| cluster.restart(node, 100 + node as u64));
    cluster.run(Duration::from_secs(3));
    assert!(cluster.status(0).cluster_id.is_some_and(|present| Some(present) != former));
    // Others write there until the next revision is the number of the lease.
    let leader = cluster.leader();
    while cluster.status(leader).last_applied.0 + 1 < lease.0 {
        cluster.world.ask(leader, Request::Write(Command::set("other", "x")), WITHIN);
        cluster.run(Duration::from_millis(20));
    }
    // This write names the lease, and has not left the client.
    let late = cluster.ask(Request::Batch(Op::set("lock", "mine").expires(lease).into()));
    cluster.run(Duration::from_millis(50));
    cluster.is_unreachable = false;
    let Answer::Batched(Err(error)) = cluster.answer_to(late) else { panic!() };
    assert!(matches!(error, Error::Refused(Refusal::LeaseEnded)), "{error}");
    assert_eq!(cluster.valid_until[&7], None, "it is reported as lost at once");
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    assert_eq!(cluster.get("lock"), None);
}

/// A client of an earlier release keeps its leases and goes on to renew them. So a node has to know the difference.
#[test]
fn a_node_takes_no_session_for_a_lease_and_no_lease_for_a_session() {
    let mut cluster = web();
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    let session = cluster.client.uplink.session.open.expect("it has written").id;
    let ops = [Op::set("a", "1").expires(session), Op::lease(LeaseAction::Renew(session)), Op::set("b", "1")];
    let none = OpResult::NoSuchLease;
    assert_eq!(cluster.batch(Batch::from(ops).independent()).ok(), Some([none, none, OpResult::Set].into()));

    let ttl = Duration::from_secs(30);
    let Answer::Leased(Ok(lease)) = cluster.answer(Request::Lease { handle: 7, ttl }) else { panic!() };
    assert!(cluster.batch(Op::set("lock", "mine").expires(lease)).is_ok());
    let now = cluster.world.now;
    let open = cluster.client.uplink.session.open.as_mut().expect("it has written");
    (open.id, open.renew_at) = (lease, now);
    cluster.run(Duration::from_millis(100));
    assert!(
        cluster.client.uplink.session.open.is_none_or(|open| open.id != lease),
        "it was told that this has ended"
    );
}
