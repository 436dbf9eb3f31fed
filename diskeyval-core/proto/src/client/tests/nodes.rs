//! Nodes that move, and nodes that are silent.

use core::assert_matches;

use super::*;
use crate::config::MAX_FRAME;
use crate::transport::{Frame, FrameDecoder, write_client};
use crate::types::Member;

/// Each node gets another address when it restarts, like a pod. The leader is the last one.
#[test]
fn a_client_finds_the_nodes_after_a_rolling_restart_with_new_addresses() {
    let mut cluster = web();
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    let leader = cluster.leader();
    cluster.connect_to(|node| node == leader);
    for node in (0..3).filter(|node| *node != leader).chain([leader]) {
        cluster.has_moved[node] = true;
        cluster.restart(node, 100 + node as u64);
        cluster.run(Duration::from_secs(10));
    }
    let written = cluster.batch(Op::set("k", "2"));
    assert!(written.is_ok(), "{written:?}");
}

#[test]
fn a_new_client_is_served_beside_a_silent_node() {
    let mut cluster = web();
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    for frozen in 0..3 {
        cluster.frozen = Some(frozen);
        cluster.run(Duration::from_secs(5));
        for seed in 0..8 {
            cluster.replace_client(seed);
            let begun = cluster.world.now;
            assert_eq!(cluster.get("k").as_deref(), Some("1"));
            let took = cluster.world.now.since(begun);
            assert!(took < Duration::from_millis(500), "{took:?}");
        }
        cluster.frozen = None;
        cluster.run(Duration::from_secs(5));
    }
}

#[test]
fn a_client_that_is_too_old_is_told_how_to_upgrade() {
    let mut cluster = web();
    // What nodes send to clients stays on its way.
    cluster.delay_to_client = Duration::from_secs(3600);
    let (old, new) = (ConnId(FIRST_CONN * 2), ConnId(FIRST_CONN * 2 + 1));
    let leader = cluster.leader();
    for (conn, highest) in [(old, 7), (new, 8)] {
        let who = Identity::Client("web".into());
        let inbox = &mut cluster.world.nodes[leader].inbox;
        inbox.push(Input::Opened { conn, who, origin: Origin::Accepted });
        let mut bytes = bytes::BytesMut::new();
        write_client(
            &mut bytes,
            ClientMessage::Hello { versions: (1, highest), key: ClientKey(7) },
        );
        inbox.push(Input::Received { conn, bytes: bytes.freeze() });
    }
    cluster.run(Duration::from_millis(50));
    let first_frame = |conn: ConnId| {
        let mut decoder = FrameDecoder::new(MAX_FRAME);
        for (_, input) in &cluster.to_client {
            if let Input::Received { conn: to, bytes } = input
                && *to == conn
            {
                decoder.push(bytes.clone());
            }
        }
        Frame::parse(&decoder.next().expect("a good frame").expect("an answer"))
            .expect("a good message")
    };
    assert_matches!(first_frame(new), Frame::Client(ClientMessage::Welcome { version: 8, .. }));
    assert_matches!(
        first_frame(old),
        Frame::Goodbye { reason } if reason.to_string().contains("upgrade the older program")
    );
}

#[test]
fn a_client_gets_the_status_of_its_node() {
    let mut cluster = web();
    cluster.batch(Op::set("a", "1")).expect("a write");
    cluster.run(Duration::from_secs(2));
    let Answer::Status(told) = cluster.answer(Request::Status) else { panic!("no status") };
    let own = cluster.status(cluster.link().expect("a connection").1);
    assert_eq!((&told.node_id, told.keys, told.state_bytes), (&own.node_id, 1, own.state_bytes));
    assert!(
        told.members
            .iter()
            .map(|member| (member.version.is_some(), member.lag))
            .eq([(true, Some(0)); 3])
    );
    assert_matches!(
        told.revision_ages.of(told.last_applied.0),
        crate::types::Age::About(age) if age.as_secs() >= 1
    );
}

#[test]
fn a_removed_node_sends_its_client_away_before_it_has_applied_the_removal() {
    let mut cluster = web();
    let leader = cluster.leader();
    let node = cluster.connect_to(|node| node != leader);
    // Without an acknowledgement, the leader tells the node nothing of the commit.
    cluster.late = Some(node);
    let request = Request::ChangeMembers {
        change: crate::MemberChange::Remove { node: cluster.status(node).node_id },
    };
    cluster.world.nodes[leader].inbox.push(Input::Ask {
        ticket: Ticket(1),
        request,
        budget: WITHIN,
    });
    cluster.run(Duration::from_millis(200));
    assert!(cluster.status(node).last_applied < cluster.status(leader).last_applied);
    assert!(cluster.link().is_none_or(|(_, present)| present != node));
}

#[test]
fn a_client_stays_with_its_node_while_a_large_write_crosses_a_narrow_link() {
    let mut cluster = web();
    assert!(cluster.batch(Op::set("k", "opens the session")).is_ok());
    let link = cluster.link();
    cluster.delay_to_node = STEP;
    let write = cluster.ask(Request::Batch(Op::set("k", alloc::vec![0; 1 << 20]).into()));
    cluster.step();
    let Some((at, node, Input::Received { conn, bytes })) = cluster.to_node.pop_back() else {
        panic!("no write")
    };
    for (nth, piece) in (0..).zip(bytes.chunks(16 << 10)) {
        let input = Input::Received { conn, bytes: bytes.slice_ref(piece) };
        cluster.to_node.push_back((at + Duration::from_millis(60) * nth, node, input));
    }
    assert_matches!(cluster.answer_to(write), Answer::Batched(Ok(_)));
    assert_eq!(cluster.link(), link);
}

#[test]
fn a_frozen_node_is_called_silent_and_one_without_a_quorum_is_not() {
    for is_frozen in [true, false] {
        let mut cluster = web();
        let node = cluster.connect_to(|_| true);
        // There is no other node to dial.
        let sole = Member { node: NodeId::new("sole").expect("a good name"), address: None };
        cluster.client.uplink.nodes.learn(alloc::vec![sole]);
        *if is_frozen { &mut cluster.frozen } else { &mut cluster.late } = Some(node);
        // The time limit of production, which ends when the client gives its node up.
        let request = Request::Get { key: "k".into(), read: Read::Linearizable };
        cluster.inbox.push(Input::Ask {
            ticket: Ticket(0),
            request,
            budget: Duration::from_secs(2),
        });
        let Answer::Read(Err(error)) = cluster.answer_to(Ticket(0)) else { panic!() };
        assert_matches!(error, Error::Refused(Refusal::NoQuorum { .. }));
        let says = |reason: CloseReason| error.to_string().contains(&reason.to_string());
        assert_eq!(
            [CloseReason::Silent, CloseReason::NotServing].map(says),
            [is_frozen, !is_frozen],
            "{error}"
        );
    }
}

#[test]
fn a_node_without_a_leader_sends_a_waiting_client_on_and_keeps_an_idle_one() {
    for (leads, waits) in [(true, true), (false, true), (false, false)] {
        let mut cluster = web();
        assert!(cluster.batch(Op::set("k", "1")).is_ok());
        let leader = cluster.leader();
        let node = cluster.connect_to(|node| (node == leader) == leads);
        cluster.cut_off = Some(node);
        if waits {
            // The time limit of production.
            let request = Request::Batch(Op::set("k", "2").into());
            cluster.inbox.push(Input::Ask {
                ticket: Ticket(0),
                request,
                budget: Duration::from_secs(2),
            });
            let answer = cluster.answer_to(Ticket(0));
            assert_matches!(answer, Answer::Batched(Ok(_)));
        } else {
            cluster.run(Duration::from_secs(2));
        }
        assert_eq!(cluster.link().is_some_and(|(_, other)| other == node), !waits);
    }
}

#[test]
fn a_call_leaves_a_frozen_follower_within_a_second() {
    let mut cluster = web();
    let leader = cluster.leader();
    let node = cluster.connect_to(|node| node != leader);
    cluster.frozen = Some(node);
    let (request, budget) = (Request::Batch(Op::add("k", 1).into()), Duration::from_secs(1));
    cluster.inbox.push(Input::Ask { ticket: Ticket(0), request, budget });
    assert_matches!(cluster.answer_to(Ticket(0)), Answer::Batched(Ok(_)));
    cluster.frozen = None;
    cluster.run(Duration::from_secs(1));
    assert_eq!(cluster.get("k").as_deref(), Some("1"), "the write is applied once");
}

#[test]
fn a_watcher_leaves_a_node_that_is_cut_off_and_stays_through_an_election() {
    for is_own_node in [true, false] {
        let mut cluster = web();
        let leader = cluster.leader();
        let node = cluster.connect_to(|node| node != leader);
        let dials = cluster.client.uplink.connections;
        let after = crate::types::Position::new(None, cluster.status(node).last_applied.0);
        let request = Request::Watch { range: KeyRange::all(), after, with_keys: false };
        let budget = Duration::from_secs(30);
        cluster.inbox.push(Input::Ask { ticket: Ticket(0), request, budget });
        cluster.cut_off = Some(if is_own_node { node } else { leader });
        cluster.run(Duration::from_millis(1500));
        assert_eq!(cluster.client.uplink.connections, dials + u64::from(is_own_node));
        assert_eq!(cluster.link().is_some_and(|(_, at)| at == node), !is_own_node);
    }
}
