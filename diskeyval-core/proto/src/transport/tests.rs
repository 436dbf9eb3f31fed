//! Two transports, connected by hand.

use alloc::string::ToString;
use alloc::vec;
use alloc::vec::Vec;
use core::assert_matches;

use super::*;
use crate::config::Config;
use crate::prng::Seed;
use crate::types::Seat;

/// A transport and its effects.
pub(super) struct Endpoint {
    pub(super) transport: Transport,
    pub(super) effects: VecDeque<Effect>,
}

pub(super) fn id(name: &str) -> NodeId {
    NodeId::new(name).expect("a good name")
}

fn settings(name: &str, peers: &[&str], cluster: &str) -> Settings {
    let mut config = Config::new(name).expect("a good name");
    config.cluster = cluster.into();
    for peer in peers {
        config = config.peer(peer, peer, 1).expect("a good name");
    }
    config.validate().expect("a good configuration")
}

/// Creates a node with some peers. `run` sets its incarnation, boot id and seed.
pub(super) fn end(name: &str, peers: &[&str], run: u64) -> Endpoint {
    end_of(&settings(name, peers, "test"), run)
}

fn end_of(settings: &Settings, run: u64) -> Endpoint {
    let prng = Prng::new(Seed::from_u64(run));
    let mut transport = Transport::new(settings, Incarnation(run.into()), run.into(), prng);
    transport.wake(Instant::ZERO + Duration::from_secs(10));
    Endpoint { transport, effects: VecDeque::new() }
}

impl Endpoint {
    fn flush(&mut self) {
        self.transport.flush(&mut self.effects);
    }

    /// Returns the dial that it has requested.
    pub(super) fn dial(&mut self) -> DialId {
        self.transport.tick();
        self.flush();
        let dial = self.effects.iter().find_map(|effect| match effect {
            Effect::Dial { dial, .. } => Some(*dial),
            _ => None,
        });
        dial.expect("a dial")
    }

    pub(super) fn sent_on(&mut self, conn: ConnId) -> Vec<Bytes> {
        self.flush();
        let sent = self.effects.iter().filter_map(|effect| match effect {
            Effect::Send { conn: on, bytes } if *on == conn => Some(bytes.clone()),
            _ => None,
        });
        let sent = sent.collect();
        self.effects
            .retain(|effect| !matches!(effect, Effect::Send { conn: on, .. } if *on == conn));
        sent
    }

    /// Returns why it has closed a connection, if it has.
    pub(super) fn closed(&mut self, conn: ConnId) -> Option<CloseReason> {
        self.flush();
        self.effects.iter().find_map(|effect| match effect {
            Effect::Close { conn: on, why } if *on == conn => Some(why.clone()),
            _ => None,
        })
    }

    fn linked(&self, peer: &str) -> bool {
        self.transport.is_linked(&id(peer))
    }
}

/// Connects `dialler` to `listener` with valid certificates. Both use the same connection id.
pub(super) fn connect(dialler: &mut Endpoint, listener: &mut Endpoint, conn: ConnId) {
    let dial = dialler.dial();
    let (from, to) = (dialler.transport.hello.node.clone(), listener.transport.hello.node.clone());
    dialler.transport.opened(conn, Identity::Node(to), Origin::Dialled(dial));
    listener.transport.opened(conn, Identity::Node(from), Origin::Accepted);
}

/// Delivers everything on a connection in both directions until nothing more is sent.
pub(super) fn carry(one: &mut Endpoint, other: &mut Endpoint, conn: ConnId) {
    loop {
        let (there, back) = (one.sent_on(conn), other.sent_on(conn));
        if there.is_empty() && back.is_empty() {
            return;
        }
        one.transport.drained(conn, there.iter().map(Bytes::len).sum());
        there.into_iter().for_each(|bytes| other.transport.received(conn, bytes));
        other.transport.drained(conn, back.iter().map(Bytes::len).sum());
        back.into_iter().for_each(|bytes| one.transport.received(conn, bytes));
    }
}

#[test]
fn a_link_is_up_when_hello_and_its_answer_have_crossed() {
    let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
    connect(&mut a, &mut b, ConnId(1));
    for bytes in a.sent_on(ConnId(1)) {
        b.transport.received(ConnId(1), bytes);
    }
    assert!(!a.linked("b") && !b.linked("a"), "a hello alone is no link");
    for bytes in b.sent_on(ConnId(1)) {
        a.transport.received(ConnId(1), bytes);
    }
    assert!(a.linked("b") && !b.linked("a"), "the listener waits for the dialler to be content");
    carry(&mut a, &mut b, ConnId(1));
    assert!(b.linked("a"));
}

#[test]
fn a_hello_may_arrive_in_any_pieces() {
    let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
    connect(&mut a, &mut b, ConnId(1));
    for bytes in a.sent_on(ConnId(1)) {
        for byte in bytes.chunks(1) {
            b.transport.received(ConnId(1), Bytes::copy_from_slice(byte));
        }
    }
    carry(&mut a, &mut b, ConnId(1));
    assert!(a.linked("b") && b.linked("a"));
}

#[test]
fn a_hello_with_another_node_id_than_the_certificate_is_refused() {
    let (mut liar, mut b) = (end("a", &["b"], 1), end("b", &["a", "c"], 2));
    let dial = liar.dial();
    liar.transport.opened(ConnId(1), Identity::Node(id("b")), Origin::Dialled(dial));
    b.transport.opened(ConnId(1), Identity::Node(id("c")), Origin::Accepted);
    carry(&mut liar, &mut b, ConnId(1));
    assert_eq!(b.closed(ConnId(1)), Some(CloseReason::HelloMismatch { claimed: id("a") }));
    assert!(!b.linked("a") && !b.linked("c"));
}

/// | a node | has this node's own name | learn that |
/// | a client | | use the keys that the node allows it; without any, be refused |
#[test]
fn only_members_get_a_link() {
    let mut b = end("b", &["a"], 2);
    let cases = [
        (Identity::Client("a".into()), CloseReason::NotANode),
        (Identity::Node(id("b")), CloseReason::OwnName),
    ];
    for (conn, (who, why)) in (1..).map(ConnId).zip(cases) {
        b.transport.opened(conn, who, Origin::Accepted);
        assert_eq!(b.closed(conn), Some(why));
    }
    // An unknown node may still be a member, so its hello decides.
    let mut stranger = end("stranger", &["b"], 3);
    stranger.transport.hello.initial_members = b.transport.hello.initial_members;
    connect(&mut stranger, &mut b, ConnId(9));
    carry(&mut stranger, &mut b, ConnId(9));
    assert_eq!(b.closed(ConnId(9)), Some(CloseReason::NotAMember));
    assert!(!b.linked("stranger"));
}

/// A lagging node accepts those that have replaced its peers, but no node that knows less than
/// itself.
/// | a node | was removed | be told so, and be refused; if it claims a newer membership, the next row applies |
/// | a node | is in no membership that this node knows of | connect, and be refused; stay as a provisional peer, if it says that it belongs to this cluster and knows of a newer membership |
#[test]
fn an_unknown_node_with_a_newer_membership_becomes_a_provisional_peer() {
    let of = |ids: &[&str]| {
        let seat = |name: &&str| Seat { id: id(name), bound: Some(Incarnation(9)), address: None };
        Membership::of(ids.iter().map(seat).collect())
    };
    for (seated, expected) in [
        (Some(8), None),
        (Some(4), Some(CloseReason::Removed)),
        (None, Some(CloseReason::NotAMember)),
    ] {
        let (mut b, mut d) = (end("b", &["a"], 2), end("d", &["b"], 4));
        for node in [&mut b, &mut d] {
            node.transport.set_cluster(crate::types::ClusterId(1));
        }
        b.transport.set_members(Index(6), of(&["a", "b", "c"]));
        b.transport.set_latest_members(EntryId::new(6, 1), &of(&["a", "b", "c"]));
        d.transport.hello.named = seated.map(Index);
        d.transport.hello.configuration =
            seated.map_or(EntryId::default(), |index| EntryId::new(index, 1));
        connect(&mut d, &mut b, ConnId(1));
        carry(&mut d, &mut b, ConnId(1));
        assert_eq!(b.closed(ConnId(1)), expected, "seated by {seated:?}");
        assert_eq!(b.linked("d"), expected.is_none());
        let heard = b.transport.peers().find(|peer| peer.id.as_str() == "d").map(|peer| peer.state);
        assert_eq!(
            heard,
            expected.is_none().then_some(PeerState::InCluster(crate::types::ClusterId(1)))
        );
        b.transport.closed(ConnId(1), CloseReason::Silent);
        assert!(
            b.transport.peers().all(|peer| peer.id.as_str() != "d"),
            "a guest that is gone is forgotten"
        );
    }
}

/// Another process with the same node id is refused while the handshake of a provisional peer is in
/// progress.
#[test]
fn a_provisional_peer_stays_when_another_process_with_its_id_is_refused() {
    let (mut b, mut d) = (end("b", &["a"], 2), end("d", &["b"], 4));
    let mut namesake = end("d", &["b"], 5);
    for node in [&mut b, &mut d, &mut namesake] {
        node.transport.set_cluster(crate::types::ClusterId(1));
    }
    d.transport.hello.configuration = EntryId::new(8, 1);
    connect(&mut d, &mut b, ConnId(1));
    // Only the hello has arrived yet.
    let hello = d.sent_on(ConnId(1));
    hello.into_iter().for_each(|bytes| b.transport.received(ConnId(1), bytes));
    connect(&mut namesake, &mut b, ConnId(2));
    carry(&mut namesake, &mut b, ConnId(2));
    assert_eq!(b.closed(ConnId(2)), Some(CloseReason::NotAMember));
    carry(&mut b, &mut d, ConnId(1));
    assert!(b.linked("d") && d.linked("b"));
}

#[test]
fn a_removed_member_stays_linked_until_its_removal_is_applied() {
    let seat = |name: &str| Seat { id: id(name), bound: Some(Incarnation(9)), address: None };
    let (both, one) = (Membership::of(vec![seat("a"), seat("b")]), Membership::of(vec![seat("b")]));
    let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
    connect(&mut a, &mut b, ConnId(1));
    carry(&mut a, &mut b, ConnId(1));
    b.transport.set_members(Index(1), both);
    b.transport.set_latest_members(EntryId::new(5, 1), &one);
    assert!(b.linked("a"), "that is not committed");
    b.transport.set_members(Index(5), one.clone());
    b.transport.set_latest_members(EntryId::new(5, 1), &one);
    assert_eq!(b.closed(ConnId(1)), Some(CloseReason::Removed));
    // The node is a member by entry 1. A lagging peer might report a removal from before that.
    a.transport.hello.named = Some(Index(1));
    carry(&mut b, &mut a, ConnId(1));
    let delivered = core::iter::from_fn(|| a.transport.next_delivery());
    assert!(delivered.into_iter().any(|delivery| matches!(
        delivery,
        Delivery::Removed { by: Index(5), by_provisional: false }
    )));
}

/// After a restart, a node knows the members in its log, but learns only later which of them are
/// committed.
#[test]
fn a_member_by_the_last_applied_entry_stays_a_peer() {
    let seat =
        |name: &str, run| Seat { id: id(name), bound: Some(Incarnation(run)), address: None };
    let (both, one) =
        (Membership::of(vec![seat("a", 1), seat("b", 2)]), Membership::of(vec![seat("b", 2)]));
    let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["c"], 2));
    for end in [&mut a, &mut b] {
        end.transport.set_cluster(ClusterId(1));
    }
    b.transport.set_latest_members(EntryId::new(5, 1), &one);
    b.transport.set_members(Index(3), both);
    b.transport.set_latest_members(EntryId::new(5, 1), &one);
    a.transport.hello.seated = Some(Index(1));
    connect(&mut a, &mut b, ConnId(1));
    carry(&mut a, &mut b, ConnId(1));
    assert!(a.linked("b") && b.linked("a"));
    assert!(b.transport.is_peer(&id("a")), "it is no guest");
}

#[test]
fn a_node_learns_from_a_goodbye_that_it_lost_entries() {
    let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
    connect(&mut a, &mut b, ConnId(1));
    carry(&mut a, &mut b, ConnId(1));
    a.transport.close_after_bad_message(&id("b"), CloseReason::WentBack { acknowledged: Index(7) });
    carry(&mut a, &mut b, ConnId(1));
    assert!(b.transport.has_lost_entries && !a.transport.has_lost_entries);
}

/// The log of a new node starts with members from before its leader joined, and no other node can
/// send it more.
#[test]
fn a_new_node_keeps_the_link_to_the_leader_that_sends_it_the_log() {
    let of = |ids: &[&str]| {
        let seat = |name: &&str| Seat { id: id(name), bound: Some(Incarnation(9)), address: None };
        Membership::of(ids.iter().map(seat).collect())
    };
    let (mut leader, mut newcomer) = (end("d", &["e"], 4), end("e", &["d"], 9));
    connect(&mut newcomer, &mut leader, ConnId(1));
    carry(&mut newcomer, &mut leader, ConnId(1));
    newcomer.transport.set_latest_members(EntryId::new(1, 1), &of(&["a", "b", "c"]));
    assert!(newcomer.linked("d"));
    // Once it is a member itself, the log decides.
    newcomer.transport.set_latest_members(EntryId::new(8, 1), &of(&["a", "b", "d", "e"]));
    assert!(newcomer.linked("d"));
    newcomer.transport.set_latest_members(EntryId::new(9, 1), &of(&["a", "b", "e"]));
    assert!(!newcomer.linked("d"));
}

#[test]
fn a_dialling_node_checks_the_identity_of_the_peer() {
    let mut a = end("a", &["b"], 1);
    let dial = a.dial();
    a.transport.opened(ConnId(1), Identity::Node(id("c")), Origin::Dialled(dial));
    let why = CloseReason::WrongPeer { wanted: id("b"), found: "c".into() };
    assert_eq!(a.closed(ConnId(1)), Some(why));
    assert!(
        a.transport.peers().any(|peer| peer
            .trouble
            .is_some_and(|trouble| trouble.to_string().contains("that of c")))
    );
}

/// | a node | belongs to a cluster of another name or id | learn which one this is |
#[test]
fn nodes_of_different_clusters_refuse_each_other_and_report_the_reason() {
    let ours = settings("a", &["b"], "test");
    let mut other_version = end("b", &["a"], 2);
    other_version.transport.hello.versions = (9, 10);
    let mut other_id = end("b", &["a"], 2);
    other_id.transport.set_cluster(ClusterId(2));
    let mut other_storage = end("b", &["a"], 2);
    other_storage.transport.hello.storage = crate::types::StorageKind::Disk;
    let other_members = end("b", &["a", "c"], 2);
    let cases = [
        (
            end_of(&settings("b", &["a"], "other"), 2),
            CloseReason::ClusterName { theirs: "other".into() },
        ),
        (other_version, CloseReason::Version { theirs: (9, 10) }),
        (other_id, CloseReason::OtherCluster { theirs: ClusterId(2), ours: ClusterId(1) }),
        (other_storage, CloseReason::OtherStorage { on_disk: true }),
    ];
    for (mut b, why) in cases {
        let mut a = end_of(&ours, 1);
        a.transport.set_cluster(ClusterId(1));
        connect(&mut a, &mut b, ConnId(1));
        carry(&mut a, &mut b, ConnId(1));
        assert_eq!(a.closed(ConnId(1)), Some(why));
        assert!(b.closed(ConnId(1)).is_some() && !b.linked("a"));
    }
    // Initial members are compared only while neither node belongs to a cluster.
    let (mut a, mut b) = (end_of(&ours, 1), other_members);
    connect(&mut a, &mut b, ConnId(1));
    carry(&mut a, &mut b, ConnId(1));
    assert_eq!(a.closed(ConnId(1)), Some(CloseReason::MembersDisagree));
    a.transport.set_cluster(ClusterId(1));
    a.transport.wake(Instant::ZERO + Duration::from_secs(20));
    a.effects.clear();
    connect(&mut a, &mut b, ConnId(2));
    carry(&mut a, &mut b, ConnId(2));
    assert!(a.linked("b") && b.linked("a"));
}

#[test]
fn a_node_that_is_too_old_is_refused_with_the_way_to_upgrade() {
    for (highest, is_refused) in [(6, true), (7, false)] {
        let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
        b.transport.hello.versions = (1, highest);
        b.transport.set_cluster(ClusterId(1));
        connect(&mut a, &mut b, ConnId(1));
        carry(&mut a, &mut b, ConnId(1));
        let peer = a.transport.peers().next().expect("a peer");
        assert_eq!(peer.linked, !is_refused);
        assert_eq!(
            peer.trouble.is_some_and(|trouble| trouble.to_string().contains("0.2.0 first")),
            is_refused
        );
        assert_eq!(peer.state, PeerState::InCluster(ClusterId(1)), "nobody bootstraps beside it");
    }
}

#[test]
fn a_goodbye_has_its_effect_in_each_mixture_of_releases() {
    let went_back = CloseReason::WentBack { acknowledged: Index(5) };
    for highest in [[7, 7], [7, 8], [8, 7], [8, 8]] {
        for why in [CloseReason::Stopping, CloseReason::Renewed, went_back.clone()] {
            let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
            [a.transport.hello.versions.1, b.transport.hello.versions.1] = highest;
            connect(&mut a, &mut b, ConnId(1));
            carry(&mut a, &mut b, ConnId(1));
            a.transport.close(ConnId(1), why.clone());
            let Some(Effect::Send { bytes, .. }) = a.transport.effects.front() else { panic!() };
            assert_eq!(bytes[frame::LENGTH], if highest == [8, 8] { 12 } else { 3 });

            carry(&mut a, &mut b, ConnId(1));
            assert_eq!(b.closed(ConnId(1)), Some(CloseReason::Goodbye(why.clone().into())));
            let Some(Delivery::Down { is_broken, .. }) = b.transport.delivered.pop_back() else {
                panic!("the link is down")
            };
            assert_eq!(is_broken, why == CloseReason::Stopping, "only that starts a failover");
            assert_eq!(b.transport.has_lost_entries, why == went_back);
        }
    }
}

/// A joining node has other initial members by design, so it must get another reason than a
/// disagreement.
#[test]
fn a_joining_node_learns_that_there_is_no_cluster_yet() {
    let mut joining = settings("d", &["a"], "test");
    joining.joins = true;
    let (mut a, mut d) = (end("a", &["b", "c"], 1), end_of(&joining, 4));
    connect(&mut d, &mut a, ConnId(1));
    carry(&mut d, &mut a, ConnId(1));
    assert_eq!(d.closed(ConnId(1)), Some(CloseReason::Unfounded));
    assert_eq!(a.closed(ConnId(1)), Some(CloseReason::Unfounded));
}

#[test]
fn if_both_ends_dial_the_link_of_the_smaller_id_is_kept() {
    for b_is_first in [false, true] {
        let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
        connect(&mut a, &mut b, ConnId(1));
        connect(&mut b, &mut a, ConnId(2));
        let order = if b_is_first { [ConnId(2), ConnId(1)] } else { [ConnId(1), ConnId(2)] };
        for conn in order {
            carry(&mut a, &mut b, conn);
        }
        carry(&mut a, &mut b, ConnId(1));
        carry(&mut a, &mut b, ConnId(2));
        for end in [&mut a, &mut b] {
            assert_eq!(
                end.transport.peers.values().next().and_then(|peer| peer.link),
                Some(ConnId(1))
            );
            assert_eq!(end.closed(ConnId(1)), None);
        }
    }
}

#[test]
fn a_second_link_replaces_the_first_which_delivers_nothing_more() {
    let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
    connect(&mut a, &mut b, ConnId(1));
    carry(&mut a, &mut b, ConnId(1));
    let ping = {
        let mut out = bytes::BytesMut::new();
        wire::write_service(&mut out, Service::Read { question: 1, by_lease: false }, &[]);
        out.freeze()
    };
    // `a` loses the link without `b` noticing it, and dials again.
    a.transport.closed(ConnId(1), CloseReason::Broken("gone".into()));
    a.transport.wake(Instant::ZERO + Duration::from_secs(11));
    a.effects.clear();
    connect(&mut a, &mut b, ConnId(2));
    carry(&mut a, &mut b, ConnId(2));
    assert_eq!(b.closed(ConnId(1)), Some(CloseReason::Replaced));
    while b.transport.next_delivery().is_some() {}
    b.transport.received(ConnId(1), ping.clone());
    assert!(b.transport.next_delivery().is_none(), "late bytes of the replaced link");
    b.transport.received(ConnId(2), ping);
    assert_matches!(b.transport.next_delivery(), Some(Delivery::Service(..)));
}

/// A node that has just started has applied little, and needs the vote of the incarnation that its
/// log names.
#[test]
fn the_incarnation_in_the_log_takes_precedence_over_the_applied_one() {
    let of = |run: u128| {
        Membership::of(vec![Seat { id: id("a"), bound: Some(Incarnation(run)), address: None }])
    };
    let mut b = end("b", &["a"], 2);
    b.transport.set_members(Index(1), of(1));
    b.transport.set_latest_members(EntryId::new(5, 1), &of(3));
    for (conn, run, is_refused) in [(1, 1, false), (2, 3, false), (3, 1, true)] {
        let mut a = end("a", &["b"], run);
        connect(&mut a, &mut b, ConnId(conn));
        carry(&mut a, &mut b, ConnId(conn));
        let why = is_refused.then_some(CloseReason::NameInUse { holder: Incarnation(3) });
        assert_eq!(b.closed(ConnId(conn)), why, "life {run}");
    }
}

/// A node that waits for a welcome rejects any other message, and would not learn why it is
/// refused.
#[test]
fn a_node_that_is_removed_during_the_handshake_is_notified_after_the_welcome() {
    let seat =
        |name: &str, run| Seat { id: id(name), bound: Some(Incarnation(run)), address: None };
    let cluster = Some(ClusterId(7));
    let both = Membership::of(vec![seat("a", 1), seat("b", 2)]);
    let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
    for end in [&mut a, &mut b] {
        end.transport.hello.cluster = cluster;
        end.transport.set_members(Index(2), both.clone());
        end.transport.set_latest_members(EntryId::new(1, 2), &both);
    }
    connect(&mut a, &mut b, ConnId(1));
    let alone = Membership::of(vec![seat("b", 2)]);
    b.transport.set_members(Index(3), alone.clone());
    b.transport.set_latest_members(EntryId::new(1, 3), &alone);
    carry(&mut a, &mut b, ConnId(1));
    assert_eq!(b.closed(ConnId(1)), Some(CloseReason::Removed));
    let mut told = core::iter::from_fn(|| a.transport.next_delivery());
    assert!(
        told.any(|told| matches!(told, Delivery::Removed { by: Index(3), by_provisional: false }))
    );
}

#[test]
fn a_node_that_is_admitted_again_ignores_a_goodbye_from_before() {
    let members = |run| {
        let seat =
            |name: &str, run| Seat { id: id(name), bound: Some(Incarnation(run)), address: None };
        Membership::of(vec![seat("a", run), seat("b", 2)])
    };
    for returns in [false, true] {
        let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
        for end in [&mut a, &mut b] {
            end.transport.hello.cluster = Some(ClusterId(7));
            end.transport.set_members(Index(2), members(1));
        }
        b.transport.set_members(Index(3), members(9));
        connect(&mut a, &mut b, ConnId(1));
        let hello = a.sent_on(ConnId(1));
        if returns {
            a.transport.set_members(Index(4), members(1));
        }
        hello.into_iter().for_each(|bytes| b.transport.received(ConnId(1), bytes));
        carry(&mut a, &mut b, ConnId(1));
        assert_eq!(b.closed(ConnId(1)), Some(CloseReason::Superseded));
        let mut told = core::iter::from_fn(|| a.transport.next_delivery());
        assert_eq!(told.any(|told| matches!(told, Delivery::Superseded { .. })), !returns);
    }
}

/// The log names an incarnation whose entry was truncated, and the other one is the leader.
#[test]
fn two_processes_with_one_node_id_take_turns_without_a_leader() {
    let seat = Seat { id: id("a"), bound: Some(Incarnation(1)), address: None };
    let mut b = end("b", &["a"], 2);
    b.transport.set_latest_members(EntryId::new(1, 1), &Membership::of(vec![seat]));
    let ping = {
        let mut out = bytes::BytesMut::new();
        wire::write_ping(&mut out);
        out.freeze()
    };
    let mut a = end("a", &["b"], 1);
    connect(&mut a, &mut b, ConnId(1));
    carry(&mut a, &mut b, ConnId(1));
    for (seconds, has_leader, is_refused) in
        [(11, false, true), (60, true, true), (61, false, false)]
    {
        b.transport.wake(Instant::ZERO + Duration::from_secs(seconds));
        b.transport.received(ConnId(1), ping.clone());
        b.transport.set_leader(has_leader, false);
        let mut other = end("a", &["b"], 3);
        connect(&mut other, &mut b, ConnId(seconds));
        carry(&mut other, &mut b, ConnId(seconds));
        let why = is_refused.then_some(CloseReason::NameInUse { holder: Incarnation(1) });
        assert_eq!(b.closed(ConnId(seconds)), why, "after {seconds} s");
    }
    assert_eq!(b.closed(ConnId(1)), Some(CloseReason::Replaced));
}

#[test]
fn a_second_process_with_a_node_id_is_refused_until_the_first_is_silent() {
    let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
    connect(&mut a, &mut b, ConnId(1));
    carry(&mut a, &mut b, ConnId(1));
    let mut second = end("a", &["b"], 3);
    connect(&mut second, &mut b, ConnId(2));
    carry(&mut second, &mut b, ConnId(2));
    assert_eq!(b.closed(ConnId(2)), Some(CloseReason::NameInUse { holder: Incarnation(1) }));
    assert_eq!(b.closed(ConnId(1)), None);
    // The first process was silent for an election timeout. Followers only ping each other, less
    // often than that.
    b.transport.wake(Instant::ZERO + Duration::from_secs(11));
    b.transport.set_leader(true, false);
    let mut second = end("a", &["b"], 3);
    connect(&mut second, &mut b, ConnId(4));
    carry(&mut second, &mut b, ConnId(4));
    assert_eq!(b.closed(ConnId(4)), Some(CloseReason::NameInUse { holder: Incarnation(1) }));
    // Without a leader, any node may have to elect one.
    b.transport.set_leader(false, false);
    let mut third = end("a", &["b"], 4);
    connect(&mut third, &mut b, ConnId(3));
    carry(&mut third, &mut b, ConnId(3));
    assert_eq!(b.closed(ConnId(1)), Some(CloseReason::Replaced));
    assert!(b.linked("a"));
}

#[test]
fn invalid_frames_close_only_their_own_connection() {
    let hello_twice = |b: &mut Endpoint| {
        let mut out = bytes::BytesMut::new();
        wire::write_hello(&mut out, b.transport.hello.clone());
        out.freeze()
    };
    let (mut a, mut b) = (end("a", &["b", "c"], 1), end("b", &["a", "c"], 2));
    connect(&mut b, &mut a, ConnId(1));
    carry(&mut a, &mut b, ConnId(1));
    let cases = vec![
        (
            Bytes::from_static(&[255; 64]),
            CloseReason::FrameTooLarge { size: u32::MAX as usize, limit: 4096 },
        ),
        (Bytes::from_static(&[3, 0, 0, 0, 200, 1, 2]), CloseReason::Malformed),
        (Bytes::from_static(&[1, 0, 0, 0, 4]), CloseReason::OutOfPlace),
    ];
    for (conn, (bytes, why)) in (2..).map(ConnId).zip(cases) {
        a.transport.opened(conn, Identity::Node(id("c")), Origin::Accepted);
        a.transport.received(conn, bytes);
        assert_eq!(a.closed(conn), Some(why));
    }
    assert!(a.linked("b"), "nobody else suffers");
    let again = hello_twice(&mut b);
    a.transport.received(ConnId(1), again);
    assert_eq!(a.closed(ConnId(1)), Some(CloseReason::OutOfPlace));
}

/// A silent connection times out, before and after the handshake.
#[test]
fn silent_connections_time_out() {
    let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
    let dial = a.dial();
    a.transport.opened(ConnId(1), Identity::Node(id("b")), Origin::Dialled(dial));
    a.transport.wake(Instant::ZERO + Duration::from_secs(13));
    a.transport.tick();
    assert_eq!(a.closed(ConnId(1)), Some(CloseReason::Silent));
    b.transport.wake(Instant::ZERO + Duration::from_secs(13));
    a.transport.wake(Instant::ZERO + Duration::from_secs(14));
    a.effects.clear();
    connect(&mut a, &mut b, ConnId(2));
    carry(&mut a, &mut b, ConnId(2));
    assert!(a.linked("b"));
    // A ping after a third of the timeout keeps the link alive.
    for second in [15, 16, 17] {
        for end in [&mut a, &mut b] {
            end.transport.wake(Instant::ZERO + Duration::from_secs(second));
            end.transport.tick();
        }
        carry(&mut a, &mut b, ConnId(2));
    }
    assert!(a.linked("b") && b.linked("a"));
    a.transport.wake(Instant::ZERO + Duration::from_secs(21));
    a.transport.tick();
    assert_eq!(a.closed(ConnId(2)), Some(CloseReason::Silent));
}

#[test]
fn a_peer_that_does_not_read_is_disconnected() {
    let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
    connect(&mut a, &mut b, ConnId(1));
    carry(&mut a, &mut b, ConnId(1));
    let limit = a.transport.limits.send_buffer;
    let payload = vec![0; 1 << 20];
    let mut queued = 0;
    while a.linked("b") {
        a.transport.send_service(&id("b"), Service::Write { seq: 1, attempt: 1 }, &payload);
        a.flush();
        queued += payload.len();
        assert!(queued <= limit + 2 * payload.len(), "memory grows without bound");
        assert_eq!(
            a.transport.has_credit(&id("b")),
            a.linked("b") && queued < FORWARDED.min(limit / 2),
            "credit at {queued}"
        );
    }
    assert_eq!(a.closed(ConnId(1)), Some(CloseReason::NotReading));
}

/// Members may have other limits, and their log entries have to reach every node.
#[test]
fn one_message_may_exceed_the_send_buffer() {
    let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
    a.transport.limits.send_buffer = 1 << 20;
    connect(&mut a, &mut b, ConnId(1));
    carry(&mut a, &mut b, ConnId(1));
    let payload = vec![0; 2 << 20];
    for is_linked in [true, false] {
        a.transport.send_service(&id("b"), Service::Write { seq: 1, attempt: 1 }, &payload);
        a.flush();
        assert_eq!(a.linked("b"), is_linked);
    }
}

/// Returns two linked nodes and a long frame.
fn pair_with_a_long_frame() -> (Endpoint, Endpoint, Bytes) {
    let (mut a, mut b) = (end("a", &["b"], 1), end("b", &["a"], 2));
    connect(&mut a, &mut b, ConnId(1));
    carry(&mut a, &mut b, ConnId(1));
    let mut frame = bytes::BytesMut::new();
    wire::write_service(&mut frame, Service::Write { seq: 1, attempt: 1 }, &vec![0; 1 << 20]);
    (a, b, frame.freeze())
}

#[test]
fn a_link_with_very_slow_frames_times_out() {
    for (piece, lives) in [(1, false), (3_000, false), (10_000, true)] {
        let (mut a, _, mut frame) = pair_with_a_long_frame();
        for _ in 0..20 {
            a.transport.wake(a.transport.now + Duration::from_secs(1));
            a.transport.received(ConnId(1), frame.split_to(piece));
            a.transport.tick();
            let sent = a.sent_on(ConnId(1)).iter().map(Bytes::len).sum();
            a.transport.drained(ConnId(1), sent);
        }
        let why = a.closed(ConnId(1));
        assert_eq!(why, (!lives).then_some(CloseReason::Silent), "{piece} bytes a second");
        assert_eq!(a.transport.metrics.links_silent, u64::from(!lives));
    }
}

#[test]
fn a_link_without_progress_in_sending_times_out() {
    for (piece, lives) in [(0, false), (1, false), (3_000, false), (10_000, true)] {
        let (mut a, mut b, _) = pair_with_a_long_frame();
        a.transport.send_service(
            &id("b"),
            Service::Write { seq: 1, attempt: 1 },
            &vec![0; 1 << 20],
        );
        for _ in 0..20 {
            a.transport.wake(a.transport.now + Duration::from_secs(1));
            // The peer still sends pings.
            wire::write_ping(&mut b.transport.links.get_mut(&ConnId(1)).expect("a link").out);
            b.sent_on(ConnId(1))
                .into_iter()
                .for_each(|bytes| a.transport.received(ConnId(1), bytes));
            a.transport.drained(ConnId(1), piece);
            a.transport.tick();
            a.flush();
        }
        let why = a.closed(ConnId(1));
        assert_eq!(why, (!lives).then_some(CloseReason::NotReading), "{piece} bytes a second");
        assert_eq!(a.transport.metrics.links_not_reading, u64::from(!lives));
    }
}

#[test]
fn the_number_of_connections_from_one_node_is_limited() {
    let mut a = end("a", &["b", "c"], 1);
    let limit = a.transport.limits.max_per_identity;
    for conn in (0..limit as u64).map(ConnId) {
        a.transport.opened(conn, Identity::Node(id("b")), Origin::Accepted);
        assert_eq!(a.closed(conn), None);
    }
    a.transport.opened(ConnId(100), Identity::Node(id("b")), Origin::Accepted);
    assert_eq!(a.closed(ConnId(100)), Some(CloseReason::CrowdedByOne { limit }));
    assert_eq!(a.transport.metrics.links_crowded, 1);
    // Other nodes are not affected, and a closed connection makes room.
    a.transport.opened(ConnId(101), Identity::Node(id("c")), Origin::Accepted);
    a.transport.closed(ConnId(0), CloseReason::Broken("gone".into()));
    a.transport.opened(ConnId(102), Identity::Node(id("b")), Origin::Accepted);
    assert_eq!((a.closed(ConnId(101)), a.closed(ConnId(102))), (None, None));
}

/// A client certificate or a wrong address must not fill the logs.
#[test]
fn refused_connections_are_reported_once() {
    let mut b = end("b", &["a"], 1);
    for conn in (0..100).map(ConnId) {
        b.transport.opened(conn, Identity::Client("a".into()), Origin::Accepted);
        assert_eq!(b.closed(conn), Some(CloseReason::NotANode));
    }
    let told =
        b.effects.iter().filter(|effect| matches!(effect, Effect::Event(Event::LinkDown { .. })));
    assert_eq!(told.count(), 1);
}

/// If another node answers at the old address of a member, the new address has to be tried.
#[test]
fn if_another_node_answers_the_next_address_is_dialled() {
    let mut a = end("a", &["b"], 1);
    let moved = crate::Address::new("moved", 1).expect("a good address");
    let seat = Seat { id: id("b"), bound: None, address: Some(moved.clone()) };
    a.transport.set_latest_members(EntryId::new(1, 1), &Membership::of(vec![seat]));
    let dial = a.dial();
    a.transport.opened(ConnId(1), Identity::Node(id("c")), Origin::Dialled(dial));
    assert_matches!(a.closed(ConnId(1)), Some(CloseReason::WrongPeer { .. }));
    a.effects.clear();
    a.transport.wake(Instant::ZERO + Duration::from_secs(20));
    a.dial();
    let tried =
        |effect: &Effect| matches!(effect, Effect::Dial { address, .. } if *address == moved);
    assert!(a.effects.iter().any(tried));
}

#[test]
fn a_connection_from_another_cluster_is_reported() {
    let mut a = end_of(&settings("a", &["b"], "blue"), 1);
    let mut stranger = end_of(&settings("stranger", &["a"], "green"), 2);
    connect(&mut stranger, &mut a, ConnId(1));
    carry(&mut stranger, &mut a, ConnId(1));
    let why = CloseReason::ClusterName { theirs: "green".into() };
    let told = Event::LinkDown { peer: Identity::Node(id("stranger")), why };
    assert!(
        a.effects.iter().any(|effect| matches!(effect, Effect::Event(event) if *event == told))
    );
}

/// Otherwise it would be dialled forever at the address that it has reported.
#[test]
fn a_provisional_peer_is_dropped_with_its_link() {
    let (mut a, mut b) = (end("a", &["b"], 1), end("guest", &["a"], 2));
    for end in [&mut a, &mut b] {
        end.transport.hello.cluster = Some(ClusterId(7));
    }
    b.transport.hello.configuration = EntryId::new(9, 9);
    b.transport.hello.address = "elsewhere:1".parse().ok();
    connect(&mut b, &mut a, ConnId(1));
    carry(&mut a, &mut b, ConnId(1));
    assert!(a.linked("guest"));
    b.transport.close(ConnId(1), CloseReason::Replaced);
    carry(&mut a, &mut b, ConnId(1));
    assert!(!a.transport.peers.contains_key(&id("guest")));
}

/// With little room, two nodes that dial each other at the same time must not both be refused.
#[test]
fn outbound_connections_do_not_count_towards_the_limit() {
    let mut a = end("a", &["b", "c"], 1);
    a.transport.limits.max_strangers = 1;
    let dial = a.dial();
    a.transport.opened(ConnId(1), Identity::Node(id("b")), Origin::Dialled(dial));
    a.transport.opened(ConnId(2), Identity::Node(id("c")), Origin::Accepted);
    assert_eq!(a.closed(ConnId(2)), None);
    a.transport.opened(ConnId(3), Identity::Node(id("c")), Origin::Accepted);
    assert_eq!(a.closed(ConnId(3)), Some(CloseReason::Crowded { limit: 1 }));
}

#[test]
fn dials_back_off() {
    let mut a = end("a", &["b"], 1);
    let mut now = Instant::ZERO + Duration::from_secs(10);
    let mut pauses = Vec::new();
    for _ in 0..8 {
        let dial = a.dial();
        a.effects.clear();
        a.transport.dial_failed(dial, DialError::Refused);
        let at = a.transport.deadline().expect("another dial").at;
        pauses.push(at.since(now));
        now = at;
        a.transport.wake(now);
    }
    assert!(pauses[0] < MIN_BACK_OFF * 2 && pauses[7] >= MAX_BACK_OFF, "{pauses:?}");
    assert!(
        pauses.iter().all(|pause| *pause >= MIN_BACK_OFF && *pause < MAX_BACK_OFF * 2),
        "{pauses:?}"
    );
}
