//! A snapshot arrives while another one is being installed.

use alloc::string::String;

use bytes::Bytes;

use crate::config::Config;
use crate::engine::tests::harness::Node;
use crate::identity::Identity;
use crate::inspect::forge::{self, Mask};
use crate::inspect::state::State;
use crate::io::{Input, Origin};
use crate::store::folder::Folder;
use crate::testkit::id;
use crate::types::{ClusterId, ConnId, EntryId, Incarnation, Index, Term};

const CLUSTER: ClusterId = ClusterId(7);

/// A peer becomes leader and sends its whole state at once.
fn send_snapshot(
    node: &mut Node,
    initial_members: Option<u64>,
    conn: u64,
    peer: &str,
    term: u64,
    last: u64,
) {
    let conn = ConnId(conn);
    let mut state =
        State::founded_by(CLUSTER, &[(id("n2"), Incarnation(2)), (id("n3"), Incarnation(3))]);
    while state.applied() < last {
        state.pass();
    }
    let bytes = state.snapshot(1 << 20).expect("it adds up");
    let hello = forge::hello(&Mask {
        node: id(peer),
        cluster_name: String::from("diskeyval"),
        cluster: None,
        incarnation: Incarnation(term.into()),
        on_disk: true,
        initial_members,
        is_damaged: false,
        configuration: EntryId::default(),
        leader_priority: 0,
    });
    let term = Term(term);
    let last = EntryId::new(last, 1);
    let piece = forge::piece(term, CLUSTER, last, 0, true, bytes);
    node.inputs.push(Input::Opened {
        conn,
        who: Identity::Node(id(peer)),
        origin: Origin::Accepted,
    });
    let messages: [Bytes; 4] = [hello, forge::confirm(), forge::heartbeat(term, 0), piece];
    node.inputs.extend(messages.map(|bytes| Input::Received { conn, bytes }));
}

/// A new leader may not know yet how much is committed. Its snapshot must not replace a newer one
/// that is already durable, because the log before that is gone.
#[test]
fn an_older_snapshot_does_not_replace_a_newer_one_in_progress() {
    for turns in 0..12 {
        let config = Config::new("n1").expect("a good name").persist("its disk").bootstrap();
        let config = config.peer("n2", "n2", 1).and_then(|config| config.peer("n3", "n3", 1));
        let settings = config.expect("good names").validate().expect("a good configuration");
        let initial_members = forge::initial_members(&settings);
        let mut node = Node::start(settings, Folder::default(), 1);
        send_snapshot(&mut node, initial_members, 1, "n2", 2, 100);
        for _ in 0..turns {
            node.turn();
        }
        send_snapshot(&mut node, initial_members, 2, "n3", 3, 95);
        node.settle();
        assert_eq!(
            (node.engine.vitals().applied, node.halted.clone()),
            (Index(100), None),
            "{turns} turns"
        );
        let node = node.restart();
        assert!(!node.is_damaged());
        assert_eq!(node.engine.vitals().applied, Index(100), "{turns} turns");
    }
}
