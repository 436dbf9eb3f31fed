//! What one process of a client has sent, and the next one.

use super::*;
use crate::transport::write_client;
use crate::types::Address;

fn instance(cluster: &mut Cluster, name: &str, seed: u64) {
    cluster.settings.instance = Some(name.into());
    cluster.replace_client(seed);
}

/// A write of the first process is late at its node, and the next process uses another node. Returns the last value.
fn after_a_late_write(first: &str, next: &str) -> Option<String> {
    let mut cluster = web();
    instance(&mut cluster, first, 10);
    let leader = cluster.leader();
    let follower = cluster.connect_to(|node| node != leader);
    assert!(cluster.batch(Op::set("k", "0")).is_ok());
    cluster.late = Some(follower);
    cluster.ask(Request::Batch(Op::set("k", "old").into()));
    cluster.run(Duration::from_millis(50));
    instance(&mut cluster, next, 11);
    cluster.connect_to(|node| node != follower);
    assert!(cluster.batch(Op::set("k", "new")).is_ok());
    assert_eq!(cluster.get("k").as_deref(), Some("new"));
    cluster.late = None;
    cluster.run(Duration::from_millis(500));
    cluster.get("k")
}

#[test]
fn the_next_process_of_an_instance_settles_the_writes_of_the_former_one() {
    assert_eq!(after_a_late_write("a", "a").as_deref(), Some("new"));
}

/// Processes with the same certificate do not cut each other off.
#[test]
fn other_instances_keep_their_sessions() {
    assert_eq!(after_a_late_write("a", "b").as_deref(), Some("old"));
}

#[test]
fn the_leases_of_a_former_process_live_as_long_as_without_it() {
    let mut cluster = web();
    instance(&mut cluster, "a", 10);
    let ttl = Duration::from_secs(10);
    let Answer::Leased(Ok(lease)) = cluster.answer(Request::Lease { handle: 7, ttl }) else { panic!() };
    assert!(cluster.batch(Op::set("lock", "mine").expires(lease)).is_ok());
    instance(&mut cluster, "a", 11);
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    assert_eq!(cluster.get("lock").as_deref(), Some("mine"), "its process may be alive, and rely on it");
    cluster.run(Duration::from_secs(12));
    assert_eq!(cluster.get("lock"), None);
}

/// A node of 0.1.1 has version 1 of these messages.
#[test]
fn an_instance_uses_no_node_of_an_earlier_release() {
    let node = NodeId::new("n1").expect("a good name");
    for (name, is_served) in [(None, true), (Some("a"), false)] {
        let mut settings = settings("web");
        settings.instance = name.map(String::from);
        settings.nodes.truncate(1);
        let mut client = ClientEngine::open(settings, Seed::from_u64(1));
        let mut now = Instant::ZERO;
        let mut turn = |inputs: Vec<Input>| {
            now = now + STEP;
            let mut turn = client.turn(now);
            inputs.into_iter().for_each(|input| turn.input(input));
            turn.end().collect::<Vec<Effect>>()
        };
        let effects = turn(Vec::new());
        let [Effect::Dial { dial, .. }] = effects[..] else { panic!("{effects:?}") };
        let (conn, origin) = (ConnId(1), Origin::Dialled(dial));
        turn(alloc::vec![Input::Opened { conn, who: Identity::Node(node.clone()), origin }]);
        let mut bytes = bytes::BytesMut::new();
        let other =
            Member { node: NodeId::new("n2").expect("a good name"), address: Address::new("n2", 1).ok() };
        let members = alloc::vec![other];
        let welcome = ClientMessage::Welcome { version: 1, cluster: ClusterId(1), members };
        write_client(&mut bytes, welcome);
        let effects = turn(alloc::vec![Input::Received { conn, bytes: bytes.freeze() }]);
        let is_closed = effects
            .iter()
            .any(|effect| matches!(effect, Effect::Close { why: CloseReason::NoInstances, .. }));
        assert_eq!(is_closed, !is_served, "{effects:?}");
        let is_other =
            |effect: &Effect| matches!(effect, Effect::Dial { address, .. } if address.host() == "n2");
        assert_eq!(effects.iter().any(is_other), !is_served, "another member may run a later release");
        assert_eq!(client.is_connected(), is_served);
        let why = client.uplink.obstacles();
        assert_eq!(why.contains("earlier release"), !is_served, "{why}");
    }
}
