//! The child process: a node with clients. It follows the orders of its parent, and ends with it.

use std::fs;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use diskeyval_host::wait;
use diskeyval_mio::{CloseReason, Error, Event, Notice, Read, Refusal};
use diskeyval_sim::history::{self, Record};
use diskeyval_sim::internal::processes::{Request, answer, report, requests};

use super::clients::{Client, Crew, tell, text};
use super::clock;
use super::messages::{MARK, Message, Order, Setup};
use super::node::{Events, Node};
use super::store::Store;
use crate::exit::Failure;

/// The time that a node has to be admitted.
const PATIENCE: Duration = Duration::from_secs(60);

/// The time for a membership change. If the node that was asked is killed, another one is asked.
const CHANGE_WITHIN: Duration = Duration::from_secs(10);

/// The number of the client that writes marks. It is unique.
pub(super) const MARKER: u64 = 0;

/// Runs as a child that listens on this address.
pub(crate) fn run(at: Option<SocketAddr>) -> Result<(), Failure> {
    live(at).map_err(|why| {
        report(&Message::Trouble(why.clone()));
        Failure::failed(why)
    })
}

fn live(at: Option<SocketAddr>) -> Result<(), String> {
    end_with_parent().map_err(|error| error.to_string())?;
    let (setup, requests) = requests::<Setup, Order>()?;
    let at = at.unwrap_or((Ipv4Addr::LOCALHOST, 0).into());
    let listener = TcpListener::bind(at).map_err(|error| format!("cannot listen on {at}: {error}"))?;
    let node = setup.adapter.start_on(listener, setup.config.clone()).map_err(|error| error.to_string())?;
    // The subscription starts before anything can be written.
    let events = node.events().map_err(|error| error.to_string())?;
    let (teller, run, removed) = (node.clone(), setup.run, Arc::new(AtomicBool::new(false)));
    let notes_removal = removed.clone();
    let telling = thread::spawn(move || tell_events(events, &teller, run, &notes_removal));
    let waiting = node.clone();
    let patience = if setup.is_expected { PATIENCE } else { Duration::MAX };
    thread::spawn(move || match wait(waiting.handle().wait_ready(patience)) {
        Ok(()) => report(&Message::Ready),
        // The node was stopped before.
        Err(Error::Refused(Refusal::Stopped)) => {}
        Err(error) => report(&Message::Trouble(error.to_string())),
    });

    let mut marker = Client::new(MARKER, Store::Node(node.clone()));
    let mut crew = None;
    for Request { number, what } in requests {
        match what {
            Order::Go => {
                crew = Some(Crew::start(&node, &setup.work, &removed)?);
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
            Order::Record => answer(number, &record(&node, &setup)),
            Order::End => break,
        }
    }
    let fault = node.fault();
    node.end();
    telling.join().map_err(|_| "the thread that reads events panicked")?;
    fault.map_or(Ok(()), |fault| Err(format!("the node halted: {fault}")))
}

/// Ends this process together with its parent, even while its threads are frozen. The signal depends on the
/// thread that started the process, which is the main thread. If the parent has ended before, the end of
/// the orders shows that.
#[cfg(any(target_os = "linux", target_os = "android", target_os = "freebsd"))]
pub(super) fn end_with_parent() -> io::Result<()> {
    Ok(rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL))?)
}

/// The kernel has no such signal. A frozen process ends after it continues.
#[cfg(not(any(target_os = "linux", target_os = "android", target_os = "freebsd")))]
pub(super) fn end_with_parent() -> io::Result<()> {
    Ok(())
}

/// Writes every change to the history. After dropped events, it starts a stream with another name.
fn tell_events(events: Events, node: &Node, run: u64, removed: &AtomicBool) {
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
                let (key, value) = (text(&change.key), change.value.as_ref().map(text));
                let mark = value.clone().filter(|_| key == MARK);
                let (node, revision, at) = (stream.clone(), change.revision, clock::now());
                tell(&Record::Event(history::Event { node, key, value, revision, at }));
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
            Notice::Event(Event::LinkDown { why: CloseReason::Goodbye(_), .. }) if !node.handle().ready() => {
                report(&Message::TurnedAway);
            }
            Notice::Damaged(damage) => report(&Message::Trouble(damage.to_string())),
            _ => {}
        }
    }
}

/// Writes the flight recording of this process beside its full recording.
fn record(node: &Node, setup: &Setup) -> Result<(), String> {
    let (Some(dir), Some(recording)) = (&setup.config.record, node.handle().record()) else { return Ok(()) };
    let path = Path::new(dir).join(format!("{}-run-{}.flight", setup.config.node_id, setup.run));
    fs::write(&path, recording.to_bytes())
        .map_err(|error| format!("cannot write {}: {error}", path.display()))
}
