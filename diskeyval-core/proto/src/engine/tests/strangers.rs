//! What a node that is no member can achieve with its certificate. It claims to know newer members,
//! becomes a provisional peer, and sends false messages.

use core::time::Duration;

use bytes::{Bytes, BytesMut};

use crate::config::{Config, Settings};
use crate::engine::tests::harness::Node;
use crate::identity::Identity;
use crate::inspect::forge::{self, Mask};
use crate::io::{Event, Input, Origin};
use crate::raft::{Append, DurableMessage, Heartbeat, LeaderMessage, Outgoing, VoteRequest};
use crate::store::folder::Folder;
use crate::transport::wire;
use crate::types::{
    CloseReason, ClusterId, ConnId, EntryId, FileName, Incarnation, Index, NodeId, RaftRole, Term,
};

const NEWER: EntryId = EntryId { index: Index(1 << 40), term: Term(1 << 40) };

fn settings(peers: &[&str]) -> Settings {
    let mut config = Config::new("n1").expect("a good name").persist("its disk").bootstrap();
    for peer in peers {
        config = config.peer(peer, peer, 1).expect("a good name");
    }
    config.validate().expect("a good configuration")
}

fn encode(write: impl FnOnce(&mut BytesMut)) -> Bytes {
    let mut bytes = BytesMut::new();
    write(&mut bytes);
    bytes.freeze()
}

fn raft_frame(message: Outgoing) -> Bytes {
    encode(|out| wire::write_raft(out, message, core::iter::empty()))
}

/// Opens an inbound connection with the certificate of a node.
fn connect(node: &mut Node, conn: u64, who: &str) {
    let who = Identity::Node(NodeId::new(who).expect("a good name"));
    node.inputs.push(Input::Opened { conn: ConnId(conn), who, origin: Origin::Accepted });
}

/// Sends a hello as a node of the same cluster, followed by these messages.
fn send_after_hello(
    node: &mut Node,
    cluster: Option<ClusterId>,
    conn: u64,
    who: &str,
    frames: &[Bytes],
) {
    let hello = forge::hello(&Mask {
        node: NodeId::new(who).expect("a good name"),
        cluster_name: "diskeyval".into(),
        cluster,
        incarnation: Incarnation(99),
        on_disk: true,
        initial_members: None,
        is_damaged: false,
        configuration: NEWER,
        leader_priority: 0,
    });
    for bytes in [hello, forge::confirm()].iter().chain(frames) {
        node.inputs.push(Input::Received { conn: ConnId(conn), bytes: bytes.clone() });
    }
    node.settle();
}

#[test]
fn a_leader_ignores_the_claims_of_a_provisional_peer() {
    let mut node = Node::start(settings(&[]), Folder::default(), 1);
    node.set("k", 1).expect("it leads");
    node.advance(Duration::from_secs(10));
    let term = Term(1_000);
    let cluster = node.engine.status().cluster_id;
    let log = cluster.expect("it is founded");
    let last = EntryId::new(1_000, 1_000);
    let lies = [
        raft_frame(Outgoing::LeaderMessage(
            LeaderMessage::Heartbeat(Heartbeat {
                term,
                configuration: NEWER,
                commit: Index(0),
                round: 1,
                compare_at: Index(0),
                verdict: Some(crate::raft::HashVerdict { at: Index(0), agreed: None }),
            }),
            0,
        )),
        raft_frame(Outgoing::LeaderMessage(
            LeaderMessage::Append(Append {
                term,
                log,
                configuration: NEWER,
                prev: EntryId::default(),
                commit: Index(9),
            }),
            0,
        )),
        raft_frame(Outgoing::DurableMessage(DurableMessage::VoteRequest(VoteRequest {
            term,
            pre: false,
            last,
            handed_over: true,
            configuration: NEWER,
        }))),
        encode(|out| wire::write_removed(out, Index(u64::MAX))),
        forge::goodbye(&CloseReason::Superseded),
    ];
    for (conn, lie) in (1..).zip(&lies) {
        connect(&mut node, conn, "stranger");
        send_after_hello(&mut node, cluster, conn, "stranger", core::slice::from_ref(lie));
        assert_eq!(
            (node.halted.clone(), node.engine.status().role),
            (None, RaftRole::Leader),
            "{lie:x?}"
        );
    }
    assert!(!node.events.contains(&Event::Removed));
    assert!(node.engine.status().term < term);
    node.set("k", 2).expect("it still leads");
}

/// A member's certificate would make the claim credible, but only after a hello.
#[test]
fn a_goodbye_before_the_hello_cannot_replace_a_node() {
    let mut node = Node::start(settings(&[]), Folder::default(), 1);
    node.set("k", 1).expect("it leads");
    connect(&mut node, 1, "n2");
    let bytes = forge::goodbye(&CloseReason::Superseded);
    node.inputs.push(Input::Received { conn: ConnId(1), bytes });
    node.settle();
    assert_eq!(node.halted, None);
}

#[test]
fn a_damaged_node_accepts_a_reset_permission_of_a_provisional_peer_only_without_members() {
    let mut previous = Node::start(settings(&[]), Folder::default(), 1);
    for _ in 0..9 {
        previous.set("k", 1).expect("it leads");
    }
    let cluster = previous.engine.status().cluster_id;
    let mut folder = previous.folder;
    folder.files.get_mut(&FileName::Segment(1)).expect("a log")[3 * 4096 + 85] ^= 1;
    let mut node = Node::start(settings(&["n2", "n3"]), folder, 2);
    assert!(node.is_damaged());
    let permission = raft_frame(Outgoing::LeaderMessage(LeaderMessage::Offer { term: Term(9) }, 0));
    let has_begun =
        |node: &Node| node.events.iter().any(|event| matches!(event, Event::BegunAnew { .. }));
    // The known members may still link.
    connect(&mut node, 1, "stranger");
    send_after_hello(&mut node, cluster, 1, "stranger", core::slice::from_ref(&permission));
    assert!(!has_begun(&node));
    connect(&mut node, 2, "n2");
    send_after_hello(&mut node, cluster, 2, "n2", &[]);
    node.advance(Duration::from_millis(1_500));
    connect(&mut node, 3, "stranger");
    send_after_hello(&mut node, cluster, 3, "stranger", core::slice::from_ref(&permission));
    assert!(!has_begun(&node));
    // All known members may have been replaced.
    node.inputs.push(Input::Closed { conn: ConnId(2), why: CloseReason::Broken("gone".into()) });
    node.settle();
    node.advance(Duration::from_secs(2));
    connect(&mut node, 4, "stranger");
    send_after_hello(&mut node, cluster, 4, "stranger", core::slice::from_ref(&permission));
    node.advance(Duration::from_millis(10));
    assert!(has_begun(&node));
}
