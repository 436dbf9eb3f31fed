//! A client that meets another cluster.

use core::assert_matches;

use super::*;
use crate::types::LeaseAction;

impl Cluster {
    /// Replaces all nodes by empty ones, which found another cluster.
    fn found_anew(&mut self) {
        (0..3).for_each(|node| self.world.nodes[node].engine = None);
        (0..3).for_each(|node| self.restart(node, 100 + node as u64));
        self.run(Duration::from_secs(3));
        assert!(
            self.status(0).cluster_id.is_some_and(|present| Some(present) != self.client.cluster)
        );
    }

    /// Cuts a node off, and forces a new cluster there. The client reaches no node meanwhile.
    fn recover(&mut self, node: usize) {
        (self.is_unreachable, self.cut_off) = (true, Some(node));
        self.cut();
        self.run(Duration::from_secs(4));
        self.world.ask(node, Request::Recover, WITHIN);
        self.run(Duration::from_secs(1));
        assert!(
            self.status(node)
                .cluster_id
                .is_some_and(|present| Some(present) != self.client.cluster)
        );
    }

    fn error_of_a_read(&mut self) -> String {
        match self.answer(Request::Get { key: "k".into(), read: Read::Local }) {
            Answer::Read(Err(error @ Error::Refused(Refusal::NoQuorum { .. }))) => {
                error.to_string()
            }
            other => panic!("{other:?}"),
        }
    }
}

/// The other cluster has more revisions than the client has seen, and is no successor all the same.
#[test]
fn a_client_refuses_a_cluster_that_began_empty_and_says_why() {
    let mut cluster = web();
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    cluster.found_anew();
    let leader = cluster.leader();
    while cluster.status(leader).last_applied.0 <= cluster.client.uplink.seen {
        cluster.world.ask(leader, Request::Write(Command::set("other", "x")), WITHIN);
        cluster.run(Duration::from_millis(20));
    }
    let revision = cluster.status(leader).last_applied;

    let error = cluster.error_of_a_read();
    assert!(error.contains("no successor") && error.contains("restart the client"), "{error}");
    assert_matches!(cluster.batch(Op::set("k", "2")), Err(Error::Refused(_)));
    assert_eq!(cluster.status(leader).last_applied, revision, "nothing was written there");

    cluster.replace_client(10);
    assert_eq!(cluster.get("k"), None);
}

#[test]
fn a_client_follows_a_recovery_and_does_not_go_back() {
    let mut cluster = Cluster::new("web", &["web=k".parse().expect("a rule")]);
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    cluster.run(Duration::from_millis(100));
    cluster.recover(0);
    // Only the survivor answers. The client makes no call there, so no answer tells it a revision.
    let former = [1, 2].map(|node| cluster.world.nodes[node].engine.take());
    cluster.is_unreachable = false;
    cluster.connect_to(|node| node == 0);

    cluster.frozen = Some(0);
    (1..).zip(former).for_each(|(node, engine)| cluster.world.nodes[node].engine = engine);
    cluster.cut();
    cluster.run(Duration::from_secs(3));
    assert!(cluster.error_of_a_read().contains("no successor"));

    cluster.frozen = None;
    assert_eq!(cluster.get("k").as_deref(), Some("1"));
    assert!(cluster.batch(Op::set("k", "2")).is_ok());
}

#[test]
fn a_lease_ends_with_its_cluster() {
    let mut cluster = web();
    let ttl = Duration::from_secs(30);
    let Answer::Leased(Ok(lease)) = cluster.answer(Request::Lease { handle: 7, ttl }) else {
        panic!()
    };
    cluster.recover(0);
    (1..3).for_each(|node| cluster.world.nodes[node].engine = None);
    // This write names the lease, and has not left the client.
    let late = cluster.ask(Request::Batch(Op::set("lock", "mine").expires(lease).into()));
    cluster.run(Duration::from_millis(50));
    cluster.is_unreachable = false;
    let Answer::Batched(Err(error)) = cluster.answer_to(late) else { panic!() };
    assert_matches!(error, Error::Refused(Refusal::LeaseEnded));
    assert_eq!(cluster.valid_until[&7], None, "it is reported as lost at once");
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    assert_eq!(cluster.get("lock"), None);
}

/// A client of an earlier release keeps its leases and goes on to renew them. So a node has to know
/// the difference.
#[test]
fn a_node_takes_no_session_for_a_lease_and_no_lease_for_a_session() {
    let mut cluster = web();
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    let session = cluster.client.uplink.session.open.expect("it has written").id;
    let ops = [
        Op::set("a", "1").expires(session),
        Op::lease(LeaseAction::Renew(session)),
        Op::set("b", "1"),
    ];
    let none = OpResult::NoSuchLease;
    assert_eq!(
        cluster.batch(Batch::from(ops).independent()).ok(),
        Some([none, none, OpResult::Set].into())
    );

    let ttl = Duration::from_secs(30);
    let Answer::Leased(Ok(lease)) = cluster.answer(Request::Lease { handle: 7, ttl }) else {
        panic!()
    };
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
