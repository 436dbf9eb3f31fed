//! Checks the history of a cluster with concurrent clients: nothing is lost, duplicated or stale.

use std::sync::Mutex;
use std::thread;
use std::time::Instant;

use diskeyval_core::host::store::Events;
use diskeyval_core::host::{Notice, Swap, wait};
use diskeyval_core::{Error, Event, Expect, Read};

use super::super::fixture::{Fixture, end_all, leader};
use super::super::{LONG_TIMEOUT, Node};
use crate::processes::lock;
use diskeyval_checker::history::{Action, Event as Reply, History, Operation, Outcome, Record};
use diskeyval_checker::report::check;

const CLIENTS: u64 = 9;
const OPERATIONS: u64 = 150;

/// Records the operations of all clients, and all events.
struct Recorder {
    records: Mutex<Vec<Record>>,
    zero: Instant,
}

impl Recorder {
    fn now(&self) -> u64 {
        u64::try_from(self.zero.elapsed().as_nanos()).expect("a short test")
    }

    fn write(&self, record: Record) {
        lock(&self.records).push(record);
    }
}

fn outcome<T>(result: Result<T, Error>) -> Outcome<T> {
    match result {
        Ok(answer) => Outcome::Ok(answer),
        Err(Error::Refused(_)) => Outcome::Refused,
        Err(Error::Unknown(_)) => Outcome::Unknown,
    }
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8(bytes.to_vec()).expect("this test writes text")
}

/// Runs one client. Its choices depend only on its number.
async fn client(number: u64, node: &Node, recorder: &Recorder) {
    let mut choice = number.wrapping_mul(0x9e37_79b9_7f4a_7c15) | 1;
    for serial in 0..OPERATIONS {
        choice ^= choice << 13;
        choice ^= choice >> 7;
        choice ^= choice << 17;
        let key = format!("k{}", choice % 7);
        let value = format!("c{number}-{serial}");
        let call = recorder.now();
        let (action, revision) = match choice / 7 % 8 {
            0..=2 => {
                let result = node.set(key.clone(), value.clone()).await;
                let revision = result.as_ref().ok().map(|commit| commit.revision);
                (Action::Set { value, outcome: outcome(result.map(drop)) }, revision)
            }
            3..=5 => {
                let result = node.get_with(key.clone(), Read::Linearizable).await;
                let revision = result
                    .as_ref()
                    .ok()
                    .and_then(|found| found.as_ref().map(|found| found.revision));
                let result = result.map(|found| found.map(|found| text(&found.value)));
                (Action::Get { outcome: outcome(result) }, revision)
            }
            6 => {
                let result = node.delete(key.clone()).await;
                let revision = result
                    .as_ref()
                    .ok()
                    .filter(|deleted| deleted.found)
                    .map(|deleted| deleted.revision);
                (Action::Delete { outcome: outcome(result.map(|deleted| deleted.found)) }, revision)
            }
            _ => {
                let result = node.compare_and_set(key.clone(), Expect::Absent, value.clone()).await;
                let (result, revision) = match result {
                    Ok(Swap::Swapped { revision }) => (Ok(true), Some(revision)),
                    Ok(Swap::Mismatch { .. }) => (Ok(false), None),
                    Err(error) => (Err(error), None),
                };
                let outcome = outcome(result);
                (Action::CompareAndSet { expect: None, value: Some(value), outcome }, revision)
            }
        };
        let returned = Some(recorder.now());
        recorder.write(Record::Operation(Operation {
            client: number,
            key,
            action,
            call,
            returned,
            revision,
        }));
    }
}

/// Records the events of a node until the node has ended.
async fn read_events(node: &Node, mut events: Events, recorder: &Recorder) {
    let name = node.id().to_string();
    while !events.is_over() {
        match events.next_timeout(LONG_TIMEOUT).await {
            Some(Notice::Event(Event::Change(change))) => recorder.write(Record::Event(Reply {
                node: name.clone(),
                key: text(&change.key),
                value: change.value.as_deref().map(text),
                revision: change.revision,
                at: recorder.now(),
            })),
            Some(Notice::Lagged { missed }) => panic!("{missed} events missed"),
            Some(_) => {}
            None => break,
        }
    }
}

pub(super) async fn many_clients(fixture: &Fixture<'_>) {
    let nodes = fixture.dev(|config| config).nodes;
    let recorder = Recorder { records: Mutex::default(), zero: Instant::now() };
    for node in &nodes {
        node.wait_ready(LONG_TIMEOUT).await.expect("admitted");
    }
    thread::scope(|scope| {
        for node in &nodes {
            let (events, recorder) = (node.events().expect("room for a reader"), &recorder);
            scope.spawn(move || wait(read_events(node, events, recorder)));
        }
        let clients: Vec<_> = (0..CLIENTS)
            .map(|number| {
                let node = &nodes[usize::try_from(number % 3).expect("small")];
                let recorder = &recorder;
                scope.spawn(move || wait(client(number, node, recorder)))
            })
            .collect();
        let leader = &nodes[wait(leader(&nodes))];
        // This happens when a good part of the operations is done.
        while lock(&recorder.records).len() < 500 {
            thread::yield_now();
        }
        wait(leader.end());
        for client in clients {
            client.join().expect("no client panics");
        }
        wait(end_all(&nodes));
    });
    let history: History = lock(&recorder.records).drain(..).collect();
    let report = check(&history);
    assert!(report.is_clean() && report.undecided.is_empty(), "{report}");
    assert_eq!(report.operations as u64, CLIENTS * OPERATIONS);
    assert!(report.ok > 500 && report.events > 500, "{report}");
}
