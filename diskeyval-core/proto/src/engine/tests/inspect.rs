//! What a node reports about its membership and its followers.

use core::time::Duration;

use crate::config::Config;
use crate::engine::Engine;
use crate::engine::tests::harness::Node;
use crate::io::{Event, Request};
use crate::prng::Seed;
use crate::store::folder::Folder;
use crate::testkit::{self, World};
use crate::types::{Address, Index, MemberChange, NodeId};

/// The address in the options is only the first to dial. The member may have moved since.
#[test]
fn the_status_shows_the_address_in_the_log() {
    let config = Config::new("n1").expect("a good name").persist("its disk").bootstrap();
    let settings = config.clone().validate().expect("a good configuration");
    let mut node = Node::start(settings, Folder::default(), 1);
    let member = "n2=there:2".parse().expect("a member");
    node.ask(Request::ChangeMembers { change: MemberChange::AddLearner { member } });
    let config = config.peer("n2", "former", 1).expect("a good name");
    let node = Node::start(config.validate().expect("a good configuration"), node.folder, 2);
    let members = node.engine.status().members;
    assert_eq!((members[1].node_id.as_str(), members[1].address.as_str()), ("n2", "there:2"));
}

/// A snapshot may admit a node that has applied neither its removal nor the entry that added it
/// again.
#[test]
fn a_removed_node_reports_that_it_is_admitted_again() {
    let settings =
        Config::new("n1").expect("a good name").persist("its disk").bootstrap().validate();
    let mut node = Node::start(settings.expect("a good configuration"), Folder::default(), 1);
    assert_eq!(node.events.iter().filter(|event| **event == Event::Admitted).count(), 1);
    node.engine.admission.removed_by = Some(Index(1));
    let address = Address::new("n1", 1).expect("a good address");
    let node_id = node.engine.own.id.clone();
    node.ask(Request::ChangeMembers {
        change: MemberChange::UpdateAddress { node: node_id, address },
    });
    assert_eq!(node.events.iter().filter(|event| **event == Event::Admitted).count(), 2);
    assert_eq!(node.engine.admission.removed_by, None);
}

/// The simulator expects that a leader reports the commit index to its followers.
#[test]
fn a_stopped_leader_tells_its_followers_nothing() {
    let mut world = World::default();
    for (seed, name) in (1..).zip(["n1", "n2"]) {
        let mut config = Config::new(name).expect("a good name");
        if seed == 2 {
            config = config.peer("n1", "n1", 1).expect("a good name");
            config.join = true;
        }
        let mut node = testkit::Node::new(NodeId::new(name).expect("a good name"));
        node.engine =
            Some(Engine::open(config.validate().expect("it is good"), Seed::from_u64(seed)));
        world.nodes.push(node);
    }
    let run = |world: &mut World| {
        for _ in 0..1000 {
            world.now = world.now + Duration::from_millis(5);
            world.deliver_all();
            for node in 0..2 {
                for effect in world.turn(node) {
                    _ = world.perform(node, effect);
                }
            }
        }
        let leader = world.nodes[0].engine.as_ref().expect("it runs");
        (leader.is_leader(), leader.is_over(), leader.told().count())
    };
    let member = "n2=n2:1".parse().expect("a member");
    let change = MemberChange::AddLearner { member };
    world.ask(0, Request::ChangeMembers { change }, Duration::from_secs(5));
    assert_eq!(run(&mut world), (true, false, 1));
    // A learner cannot take over.
    world.ask(0, Request::Stop, Duration::ZERO);
    assert_eq!(run(&mut world), (true, true, 0));
}
