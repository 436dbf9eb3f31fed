//! Links with a damaged node at one end.

use core::assert_matches;

use crate::transport::Trouble;

use super::super::tests::{carry, connect, end, id};
use super::super::{Delivery, PeerState, Service};
use super::*;
use crate::identity::Identity;
use crate::io::Origin;
use crate::raft::DurableMessage;
use crate::transport::tests::Endpoint;
use crate::types::{Index, Term};

fn offer() -> Outgoing {
    Outgoing::LeaderMessage(LeaderMessage::Offer { term: Term(3) }, 0)
}

fn commit() -> Outgoing {
    Outgoing::LeaderMessage(LeaderMessage::Commit { term: Term(3), commit: Index(1) }, 0)
}

fn send(from: &mut Endpoint, to: &str, message: Outgoing) {
    from.transport.send_raft(&id(to), message, core::iter::empty());
}

/// Returns `a` and `b` with a link between them. `b` is damaged.
fn linked(cluster: Option<ClusterId>) -> (Endpoint, Endpoint) {
    let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
    b.transport.set_ready_as_damaged(Incarnation(2), cluster);
    connect(&mut a, &mut b, ConnId(1));
    carry(&mut a, &mut b, ConnId(1));
    (a, b)
}

fn heard(end: &Endpoint) -> (bool, Option<&Trouble>, PeerState) {
    let peer = end.transport.peers().next().expect("one peer");
    (peer.linked, peer.trouble, peer.state)
}

#[test]
fn a_link_to_a_damaged_node_carries_no_consensus() {
    let (mut a, b) = linked(Some(ClusterId(7)));
    let deliveries: Vec<Delivery> = core::iter::from_fn(|| a.transport.next_delivery()).collect();
    assert_matches!(&deliveries[..], [Delivery::UpDamaged(peer)] if *peer == id("b"));
    assert_eq!(heard(&a), (false, Some(&Trouble::Damaged), PeerState::InCluster(ClusterId(7))));
    assert!(!a.transport.is_linked(&id("b")) && b.transport.is_linked(&id("a")));
}

/// The damaged node may have belonged to a cluster without knowing it.
#[test]
fn a_damaged_node_without_a_cluster_id_may_belong_to_a_cluster() {
    let (a, _) = linked(None);
    assert_eq!(heard(&a).2, PeerState::Silence);
}

#[test]
fn a_damaged_node_only_gets_reset_permissions_and_the_member_list() {
    let (mut a, mut b) = linked(None);
    while b.transport.next_delivery().is_some() {}
    send(&mut a, "b", commit());
    assert!(!a.transport.send_service(
        &id("b"),
        Service::Read { question: 1, by_lease: false },
        &[]
    ));
    assert!(a.transport.send_service(&id("b"), Service::Members { known: Vec::new() }, &[]));
    send(&mut a, "b", offer());
    carry(&mut a, &mut b, ConnId(1));
    let deliveries: Vec<Delivery> = core::iter::from_fn(|| b.transport.next_delivery()).collect();
    let [Delivery::Service(_, Service::Members { .. }, _), Delivery::Raft(from, message)] =
        &deliveries[..]
    else {
        panic!("{deliveries:?}")
    };
    assert!(*from == id("a") && crate::raft::is_reset_permission(message), "{message:?}");
    // A node without damage must not receive a reset permission.
    send(&mut b, "a", offer());
    assert!(b.sent_on(ConnId(1)).is_empty());
}

#[test]
fn messages_of_a_damaged_node_are_refused() {
    let (mut a, mut b) = linked(None);
    send(
        &mut b,
        "a",
        Outgoing::DurableMessage(DurableMessage::Appended { term: Term(1), matched: Index(1) }),
    );
    let said = b.sent_on(ConnId(1));
    assert!(!said.is_empty(), "a mesh knows nothing of what is promised");
    said.into_iter().for_each(|bytes| a.transport.received(ConnId(1), bytes));
    assert_eq!(a.closed(ConnId(1)), Some(CloseReason::OutOfPlace));
}

#[test]
fn a_reset_node_closes_its_links_and_returns_with_a_new_incarnation() {
    let (mut a, mut b) = linked(Some(ClusterId(7)));
    b.transport.restart(9, CloseReason::Starting);
    carry(&mut b, &mut a, ConnId(1));
    assert_eq!(a.closed(ConnId(1)), Some(CloseReason::Goodbye(CloseReason::Starting.into())));
    assert_eq!(b.transport.deadline(), None);
    b.transport.set_ready(Incarnation(5));
    let hello = &b.transport.hello;
    assert_eq!(
        (hello.incarnation, hello.boot, hello.cluster, hello.damaged),
        (Incarnation(5), 9, None, false)
    );
    a.transport.wake(crate::types::Instant::ZERO + core::time::Duration::from_secs(12));
    a.effects.clear();
    connect(&mut a, &mut b, ConnId(2));
    carry(&mut a, &mut b, ConnId(2));
    assert!(a.transport.is_linked(&id("b")) && b.transport.is_linked(&id("a")));
}

/// A dropped dial may be the only way to reach that peer.
#[test]
fn a_dial_that_is_dropped_during_a_restart_is_repeated() {
    let mut a = end("a", &["b"], 1);
    let dial = a.dial();
    a.transport.close_all(&CloseReason::Starting);
    a.transport.opened(ConnId(1), Identity::Node(id("b")), Origin::Dialled(dial));
    a.transport.set_ready(Incarnation(1));
    a.effects.clear();
    assert_ne!(a.dial(), dial);
}
