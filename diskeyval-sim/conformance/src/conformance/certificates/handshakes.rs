//! Cases in which the certificates are valid, but not the rest of the handshake.

use std::assert_matches;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};

use diskeyval_core::{Answer, MemberChange, NodeId, Request};

use super::HandshakeCase;
use super::cases::Verdict::{Linked, Refused};
use super::issuer::PEER;
use super::subject::{Subject, World};
use super::talk::Hello;
use super::test_peer::{Conversation, End, TestListener, receive};
use crate::conformance::LONG_TIMEOUT;
use crate::processes::{free_address, lock};

/// The number of random samples.
const MANY: usize = 1000;

pub(super) const CASES: &[HandshakeCase] = &[
    HandshakeCase {
        name: "another-name-in-the-hello",
        demand: "Each of 1000 random names that differ from the certificate is refused in a \
                 hello, and so is a wrong name in a welcome.",
        run: another_name_in_the_hello,
    },
    HandshakeCase {
        name: "damaged-certificates",
        demand: "Each of 1000 valid certificates with a few bytes changed, removed or duplicated \
                 is refused, and the node continues.",
        run: damaged_certificates,
    },
    HandshakeCase {
        name: "renewed-while-connected",
        demand: "A peer connects with a new certificate and key while its old connection is open: \
                 the new connection replaces the old one, which gets the reason.",
        run: renewed_while_connected,
    },
    HandshakeCase {
        name: "two-clusters-of-one-authority",
        demand: "A peer of a cluster with another name or id is refused in the handshake, in both \
                 directions, with the reason; one that claims our name and id is not.",
        run: two_clusters_of_one_authority,
    },
    HandshakeCase {
        name: "a-removed-member",
        demand: "A removed node still has a valid certificate, and learns that it was removed; a \
                 node that was never a member learns that.",
        run: a_removed_member,
    },
];

/// Pseudo-random numbers, the same in each run.
struct Draw(u64);

impl Draw {
    fn below(&mut self, bound: usize) -> usize {
        self.0 =
            self.0.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(self.0 >> 33).expect("31 bits") % bound
    }
}

fn another_name_in_the_hello(world: &World<'_>) {
    let name = "another-name-in-the-hello";
    let credentials = world.issuer.leaf(|_| {});
    // A dialled peer gives the wrong name in its welcome.
    let lie = Hello { node: "node-9".into(), ..Hello::of(PEER, [name, PEER]) };
    let ends = Arc::new(Mutex::new(Vec::new()));
    let listener = TestListener::new(receive(world.issuer.server(&credentials), lie, ends.clone()));
    let subject = Subject::start(world, name, listener.address);
    let config = Arc::new(world.issuer.client(Some(&credentials)));
    let (mut draw, mut tried) = (Draw(1), BTreeSet::new());
    for number in 0.. {
        if tried.len() == MANY {
            break;
        }
        let letters = b"ABCXYZabcxyz0189_.-";
        let claimed: String = match number {
            // Similar names, and that of the node itself.
            0 => name.to_owned(),
            1 => "Node-1".to_owned(),
            2 => "node-1.".to_owned(),
            3 => "node-11".to_owned(),
            4 => "node-".to_owned(),
            5..100 => format!("node-{}", number + 2),
            _ => (0..=draw.below(63))
                .map(|_| char::from(letters[draw.below(letters.len())]))
                .collect(),
        };
        // Reserved node ids are invalid, and no frame can contain one.
        if claimed == "client" || claimed == PEER || !tried.insert(claimed.clone()) {
            continue;
        }
        let hello = Hello { node: claimed.clone(), ..Hello::of(PEER, [name, PEER]) };
        let end =
            Conversation::dial(subject.address, config.clone()).handshake_until(&hello, || false);
        let expected = format!("its hello says {claimed}, its certificate does not");
        assert_eq!(end, Some(End::Goodbye(expected)), "number {number}");
    }
    subject.until("a liar that it has dialled is told", || !lock(&ends).is_empty());
    let expected = "its hello says node-9, its certificate does not";
    assert!(lock(&ends).iter().all(|end| *end == End::Goodbye(expected.into())), "{ends:?}");
    assert!(!subject.is_linked(PEER));
    drop(listener);
    subject.stop();
}

fn damaged_certificates(world: &World<'_>) {
    let name = "damaged-certificates";
    let listener = TestListener::new(|_, _| {});
    let subject = Subject::start(world, name, listener.address);
    let hello = Hello::of(PEER, [name, PEER]);
    let by_uri = world.issuer.leaf(|_| {});
    let by_cn = world.issuer.named(&[], Some(PEER));
    let mut draw = Draw(2);
    for number in 0..MANY {
        let good = if number % 2 == 0 { &by_uri } else { &by_cn };
        let damaged = good.clone().but(|der| {
            for _ in 0..=draw.below(4) {
                let at = draw.below(der.len());
                match draw.below(3) {
                    0 => der[at] ^= u8::try_from(1 + draw.below(255)).expect("a byte"),
                    1 => {
                        der.remove(at);
                    }
                    _ => der.insert(at, der[at]),
                }
            }
        });
        if damaged.chain == good.chain {
            continue;
        }
        let config = Arc::new(world.issuer.client(Some(&damaged)));
        let end = Conversation::dial(subject.address, config).handshake_until(&hello, || false);
        assert_matches!(end, Some(End::Alert(_)), "number {number}: {end:?}");
    }
    let mut good =
        Conversation::dial(subject.address, Arc::new(world.issuer.client(Some(&by_uri))));
    assert_eq!(good.handshake_until(&hello, || subject.is_linked(PEER)), None);
    drop((good, listener));
    subject.stop();
}

fn renewed_while_connected(world: &World<'_>) {
    let name = "renewed-while-connected";
    let listener = TestListener::new(|_, _| {});
    let subject = Subject::start(world, name, listener.address);
    let hello = Hello::of(PEER, [name, PEER]);
    let dial = || {
        let config = world.issuer.client(Some(&world.issuer.leaf(|_| {})));
        Conversation::dial(subject.address, Arc::new(config))
    };
    let mut old = dial();
    assert_eq!(old.handshake_until(&hello, || subject.is_linked(PEER)), None);
    let mut new = dial();
    let mut told = None;
    subject.until("the old one is told", || {
        let _ = new.step(&hello);
        told = old.next_message().err();
        told.is_some()
    });
    assert_eq!(told, Some(End::Goodbye("another connection to the same node is kept".into())));
    assert!(subject.is_linked(PEER));
    drop((old, new, listener));
    subject.stop();
}

/// Starts a cluster of two real nodes, and stops the second. Returns the remaining one, its hello,
/// and the address of the other.
fn with_stopped_peer(
    world: &World<'_>,
    name: &str,
    before: impl FnOnce(&Subject),
) -> (Subject, Hello, SocketAddr) {
    let (here, there) = (free_address(), free_address());
    let subject = Subject::start_at(world, name, here, (PEER, there));
    let peer = Subject::start_at(world, PEER, there, (name, here));
    subject.until("both are members", || {
        [&subject, &peer].iter().all(|one| one.status()["standing"]["is"] == "member")
    });
    before(&subject);
    peer.stop();
    subject.until("the other is gone", || !subject.is_linked(PEER));
    let config = world.issuer.client(Some(&world.issuer.leaf(|_| {})));
    let mut conversation = Conversation::dial(subject.address, Arc::new(config));
    // A node sends its own hello before it checks that of the peer.
    let asking = Hello { cluster_name: "?".into(), ..Hello::of(PEER, [name, PEER]) };
    conversation.handshake_until(&asking, || false);
    let its = conversation.theirs.clone().expect("a welcome");
    assert!(its.cluster.is_some(), "it is founded");
    (subject, its, there)
}

fn two_clusters_of_one_authority(world: &World<'_>) {
    let name = "two-clusters-of-one-authority";
    let (subject, its, place) = with_stopped_peer(world, name, |_| {});
    let credentials = world.issuer.leaf(|_| {});
    let ours =
        Hello { node: PEER.into(), incarnation: 79, boot: 80, seated: None, named: None, ..its };
    let by_name = Hello { cluster_name: "production".into(), ..ours.clone() };
    let by_id = Hello { cluster: Some(12345), ..ours.clone() };
    for (hello, words) in [
        (by_name, "it belongs to a cluster named \"production\""),
        (by_id, "they are separate clusters"),
    ] {
        let listener = TestListener::at(
            place,
            receive(world.issuer.server(&credentials), hello.clone(), Arc::default()),
        );
        subject.until("it is told", || {
            let status = subject.status();
            let trouble = status["members"]
                .as_array()
                .into_iter()
                .flatten()
                .find_map(|m| m["trouble"].as_str());
            trouble.is_some_and(|why| why.contains(words))
        });
        assert!(!subject.is_linked(PEER));
        drop(listener);
        let mut conversation =
            Conversation::dial(subject.address, Arc::new(world.issuer.client(Some(&credentials))));
        let end = conversation.handshake_until(&hello, || subject.is_linked(PEER));
        subject.check_inbound(Refused(words), end.as_ref());
    }
    // The cluster's name and id are no secrets.
    let mut liar =
        Conversation::dial(subject.address, Arc::new(world.issuer.client(Some(&credentials))));
    let end = liar.handshake_until(&ours, || subject.is_linked(PEER));
    subject.check_inbound(Linked, end.as_ref());
    drop(liar);
    subject.stop();
}

fn a_removed_member(world: &World<'_>) {
    let name = "a-removed-member";
    let (subject, its, _) = with_stopped_peer(world, name, |subject| {
        let node = NodeId::new(PEER).expect("a good name");
        let change = Request::ChangeMembers { change: MemberChange::Remove { node } };
        let answer = subject.node.ask(change, LONG_TIMEOUT);
        assert_matches!(answer, Answer::MembersChanged(Ok(_)));
    });
    let dial = |credentials| {
        Conversation::dial(subject.address, Arc::new(world.issuer.client(Some(&credentials))))
    };
    let was = Hello {
        node: PEER.into(),
        incarnation: 79,
        boot: 80,
        seated: Some(1),
        named: Some(1),
        configuration: (1, 1),
        ..its
    };
    let end = dial(world.issuer.leaf(|_| {})).handshake_until(&was, || subject.is_linked(PEER));
    subject.check_inbound(Refused("it was removed from this cluster"), end.as_ref());
    let never = Hello { node: "node-2".into(), seated: None, named: None, ..was };
    let end = dial(world.issuer.by_uri("spiffe://diskeyval/node-2"))
        .handshake_until(&never, || subject.is_linked("node-2"));
    subject.check_inbound(Refused("it is not a member of this cluster"), end.as_ref());
    subject.stop();
}
