//! The child process: a node with clients. It follows the orders of its parent, and ends with it.

use std::fs;
use std::net::TcpListener;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use diskeyval_checker::history::{self, Record};
use diskeyval_host::wait;
use diskeyval_mio::{CloseReason, Error, Event, Notice, Read, Refusal};
use diskeyval_processes::{Request, answer, end_with_parent, report, requests};
use serde::Deserialize;

use super::clients::{Client, Crew, tell, text};
use super::clock;
use super::messages::{MARK, Message, Order, Setup};
use super::node::{Events, Node};
use super::scenario::Equipment;
use super::store::Local;
use crate::exit::Failure;

/// The time that a node has to be admitted.
const PATIENCE: Duration = Duration::from_secs(60);

/// The time for a membership change. If the node that was asked is killed, another one is asked.
const CHANGE_WITHIN: Duration = Duration::from_secs(10);

/// The number of the client that writes marks. It is unique.
pub(super) const MARKER: u64 = 0;

/// Runs as a child.
pub fn run<E: Equipment>() -> Result<(), Failure> {
    live::<E>().map_err(|why| {
        report(&Message::Trouble(why.clone()));
        Failure::failed(why)
    })
}

fn live<E: Equipment>() -> Result<(), String> {
    end_with_parent().map_err(|error| error.to_string())?;
    let (setup, requests) = requests::<Setup, Order>()?;
    let equipment =
        Option::<E>::deserialize(&setup.equipment).map_err(|error| error.to_string())?;
    let equipment = equipment.unwrap_or_default();
    let at = setup.address;
    let listener =
        TcpListener::bind(at).map_err(|error| format!("cannot listen on {at}: {error}"))?;
    let node =
        equipment.start_node(listener, setup.config.clone()).map_err(|error| error.to_string())?;
    // The subscription starts before anything can be written.
    let events = node.subscribe().map_err(|error| error.to_string())?;
    let removed = Arc::new(AtomicBool::new(false));
    let telling = thread::spawn({
        let node = node.clone();
        let removed = removed.clone();
        move || tell_events(events, &*node, setup.run, &removed)
    });
    let waiting = node.clone();
    let patience = if setup.is_expected { PATIENCE } else { Duration::MAX };
    thread::spawn(move || match wait(waiting.handle().wait_ready(patience)) {
        Ok(()) => report(&Message::Ready),
        // The node was stopped before.
        Err(Error::Refused(Refusal::Stopped)) => {}
        Err(error) => report(&Message::Trouble(error.to_string())),
    });

    let mut marker = Client::new(MARKER, Box::new(Local(node.clone())));
    let mut crew = None;
    for Request { number, what } in requests {
        match what {
            Order::Go => {
                crew = Some(Crew::start(&node, &equipment, &setup.work, &removed)?);
                answer(number, &());
            }
            Order::Stop => {
                crew.take().map_or(Ok(()), Crew::stop)?;
                answer(number, &());
            }
            Order::Mark(value) => answer(number, &marker.set(MARK, value)),
            Order::Applied => {
                let status = wait(node.handle().status()).map_err(|error| error.to_string())?;
                answer(number, &(status.last_applied.0, format!("{:032x}", status.state_hash)));
            }
            Order::Change(change) => {
                let node = node.clone();
                // This must not delay other orders.
                thread::spawn(move || {
                    let changed = wait(node.handle().with_timeout(CHANGE_WITHIN).change(change));
                    answer(number, &changed.map_err(|error| error.to_string()));
                });
            }
            Order::Elections => answer(number, &node.handle().metrics().elections_started),
            Order::Record => answer(number, &record(&*node, &setup)),
            Order::End => break,
        }
    }
    let fault = node.finish();
    telling.join().map_err(|_| "the thread that reads events panicked")?;
    fault.map_or(Ok(()), |fault| Err(format!("the node halted: {fault}")))
}

/// Writes every change to the history. After dropped events, it starts a stream with another name.
fn tell_events(events: Events, node: &dyn Node, run: u64, removed: &AtomicBool) {
    let name = node.handle().id();
    let mut stream = if run == 1 { name.to_string() } else { format!("{name}#{run}") };
    let mut streams = 1;
    let mut another = || {
        streams += 1;
        format!("{name}#{run}.{streams}")
    };
    for notice in events {
        match notice {
            Notice::Event(Event::Change(change)) => {
                let key = text(&change.key);
                let value = change.value.as_ref().map(text);
                let mark = value.clone().filter(|_| key == MARK);
                let revision = change.revision;
                let event =
                    history::Event { node: stream.clone(), key, value, revision, at: clock::now() };
                tell(&Record::Event(event));
                if let Some(mark) = mark {
                    report(&Message::HasMark(mark));
                }
            }
            Notice::Event(Event::Leader { leader, term }) => {
                let leader = leader.map(|id| id.to_string());
                report(&Message::Leader { term: term.0, leader });
            }
            Notice::Lagged { missed } => {
                stream = another();
                report(&Message::Lagged(missed));
            }
            Notice::Resync { .. } => {
                stream = another();
                if let Ok(Some(mark)) = wait(node.handle().get_with(MARK, Read::Local)) {
                    report(&Message::HasMark(text(&mark.value)));
                }
            }
            Notice::Event(Event::Admitted) => removed.store(false, Ordering::Relaxed),
            Notice::Event(Event::Removed) => {
                removed.store(true, Ordering::Relaxed);
                report(&Message::Removed);
            }
            Notice::Event(Event::LinkDown { why: CloseReason::Goodbye(_), .. })
                if !node.handle().ready() =>
            {
                report(&Message::TurnedAway);
            }
            Notice::Damaged(damage) => report(&Message::Trouble(damage.to_string())),
            _ => {}
        }
    }
}

/// Writes the flight recording of this process beside its full recording.
fn record(node: &dyn Node, setup: &Setup) -> Result<(), String> {
    let (Some(dir), Some(recording)) = (&setup.config.record, node.handle().record()) else {
        return Ok(());
    };
    let path = Path::new(dir).join(format!("{}-run-{}.flight", setup.config.node_id, setup.run));
    fs::write(&path, recording.to_bytes())
        .map_err(|error| format!("cannot write {}: {error}", path.display()))
}
