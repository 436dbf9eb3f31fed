//! What nodes and clients answer while they stop, and afterwards.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::assert_matches;
use core::mem::discriminant;
use core::time::Duration;

use crate::client::ClientEngine;
use crate::config::{ClientConfig, Config};
use crate::engine::Engine;
use crate::io::{Answer, Effect, Input, Read, Request};
use crate::prng::Seed;
use crate::turn::Turn;
use crate::types::{
    Batch, Command, Error, Instant, KeyRange, MemberChange, Op, Position, Refusal, Ticket,
};

fn node() -> Engine {
    let settings =
        Config::new("n1").and_then(|config| config.validate()).expect("a good configuration");
    Engine::open(settings, Seed::from_u64(1))
}

fn client() -> ClientEngine {
    let config =
        ClientConfig::new("web").and_then(|config| config.node("n1", 1)).expect("good names");
    ClientEngine::open(config.validate().expect("a good configuration"), Seed::from_u64(1))
}

/// Returns the answers to requests that come in one turn.
fn answers(mut turn: Turn<'_>, requests: impl IntoIterator<Item = Request>) -> Vec<Answer> {
    for (ticket, request) in (1..).map(Ticket).zip(requests) {
        turn.input(Input::Ask { ticket, request, budget: Duration::from_secs(1) });
    }
    let mut answers: Vec<(Ticket, Answer)> = turn
        .end()
        .filter_map(|effect| match effect {
            Effect::Answer { ticket, answer } => Some((ticket, answer)),
            _ => None,
        })
        .collect();
    answers.sort_by_key(|(ticket, _)| *ticket);
    answers.into_iter().map(|(_, answer)| answer).collect()
}

fn local_reads() -> [Request; 5] {
    let read = Read::Local;
    [
        Request::Get { key: "k".into(), read },
        Request::ViewWith { read },
        Request::ViewOf { range: KeyRange::all(), read },
        Request::Scan { scan: Box::new(KeyRange::all().into()), read },
        Request::Backup { read },
    ]
}

/// The request to stop, and others in the same turn.
fn stop_and(requests: impl IntoIterator<Item = Request>) -> Vec<Request> {
    core::iter::once(Request::Stop).chain(requests).collect()
}

#[test]
fn a_stopping_node_serves_all_local_reads() {
    let mut node = node();
    let set = Request::Write(Command::set("k", "v"));
    assert_matches!(answers(node.turn(Instant::ZERO), [set])[..], [Answer::Written(Ok(_))]);
    let answers = answers(node.turn(Instant::ZERO), stop_and(local_reads()));
    let served = matches!(
        &answers[..],
        [
            Answer::Stopped,
            Answer::Read(Ok(Some(_))),
            Answer::Viewed(Ok(_)),
            Answer::Viewed(Ok(_)),
            Answer::Scanned(Ok(_)),
            Answer::Backup(Ok(_))
        ]
    );
    assert!(served, "{answers:?}");
}

#[test]
fn nodes_and_clients_that_stop_refuse_alike() {
    let requests = || {
        [
            Request::Write(Command::delete("k")),
            Request::Batch(Batch::from(Op::delete("k"))),
            Request::Lease { handle: 1, ttl: Duration::from_secs(9) },
            Request::EndLease { handle: 1 },
            Request::Get { key: "k".into(), read: Read::Linearizable },
            Request::View,
            Request::ViewWith { read: Read::Linearizable },
            Request::Scan { scan: Box::new(KeyRange::all().into()), read: Read::Linearizable },
            Request::Backup { read: Read::Linearizable },
            Request::Watch { range: KeyRange::all(), after: Position::from(0), with_keys: true },
            Request::Snapshot,
            Request::TransferLeadership { to: None },
            Request::ChangeMembers { change: MemberChange::Reconfigure { members: Vec::new() } },
            Request::Recover,
            Request::RenewLinks,
            Request::Stop,
        ]
    };
    let (mut node, mut client) = (node(), client());
    let is_refused = |answer: &Answer| {
        matches!(answer, Answer::LeaseEnded(Err(Error::Refused(Refusal::Stopped))))
    };
    // The first turn stops the engine, and the second one finds it stopped.
    for requests in [stop_and(requests()), requests().into()] {
        let of_node = answers(node.turn(Instant::ZERO), requests.clone());
        let of_client = answers(client.turn(Instant::ZERO), requests.clone());
        assert_eq!((of_node.len(), of_client.len()), (requests.len(), requests.len()));
        for ((request, one), other) in requests.iter().zip(&of_node).zip(&of_client) {
            assert_eq!(discriminant(one), discriminant(other), "{request:?}: {one:?}, {other:?}");
            if matches!(request, Request::EndLease { .. }) {
                assert!(is_refused(one) && is_refused(other), "{one:?}, {other:?}");
            }
        }
    }
}
