//! Suites that every adapter has to pass, with nodes of all kinds in each cluster: on a thread of
//! mio's adapter, in a loop of the program's own, on smol, and on the example adapter for tokio.

use std::process::ExitCode;
use std::sync::{Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use diskeyval_core::host::Handle;
use diskeyval_core::{Answer, Config, Request};
use diskeyval_mio::Driver;
use diskeyval_sim::conformance::{self, Adapter, Node, duties};

#[path = "suites/adapter.rs"]
mod on_mio;
#[path = "../../diskeyval-smol/tests/suites/adapter.rs"]
mod on_smol;
#[path = "../../diskeyval-sim/tests/product/on_tokio.rs"]
mod on_tokio;
#[path = "../../diskeyval-sim/tests/product/suites.rs"]
mod suites;

fn main() -> ExitCode {
    suites::main(&[
        ("conformance", || conformance::main(&Mixed)),
        ("duties", || duties::main(&Mixed)),
    ])
}

struct Mixed;

enum Started {
    Mio(on_mio::Started),
    OwnLoop(on_mio::Started, Mutex<Option<JoinHandle<()>>>),
    Smol(on_smol::Started),
    Tokio(on_tokio::Started),
}

impl Adapter for Mixed {
    type Node = Started;

    fn start(&self, config: Config) -> Result<Started, String> {
        if let Some(discovery) = &config.discovery {
            // The first replica is the one that hands over.
            match discovery.names.iter().position(|name| name.port() == config.port) {
                Some(0) => return on_tokio::Tokio.start(config).map(Started::Tokio),
                Some(1) => return on_mio::Mio.start(config).map(Started::Mio),
                Some(2) => return on_smol::Smol.start(config).map(Started::Smol),
                _ => return start_in_own_loop(config),
            }
        }
        match config.node_id.as_str().bytes().last().map(|digit| digit % 3) {
            Some(0) => on_mio::Mio.start(config).map(Started::Mio),
            Some(1) => on_smol::Smol.start(config).map(Started::Smol),
            _ => start_in_own_loop(config),
        }
    }

    fn is_of_the_process(&self, thread: &str) -> bool {
        on_smol::Smol.is_of_the_process(thread)
    }
}

impl Node for Started {
    fn ask(&self, request: Request, budget: Duration) -> Answer {
        match self {
            Started::Mio(node) | Started::OwnLoop(node, _) => node.ask(request, budget),
            Started::Smol(node) => node.ask(request, budget),
            Started::Tokio(node) => node.ask(request, budget),
        }
    }

    fn stop(&self) {
        match self {
            Started::Mio(node) => node.stop(),
            Started::OwnLoop(node, looping) => {
                node.stop();
                if let Some(looping) = looping.lock().unwrap_or_else(PoisonError::into_inner).take()
                {
                    looping.join().expect("it does not panic");
                }
            }
            Started::Smol(node) => node.stop(),
            Started::Tokio(node) => node.stop(),
        }
    }
}

impl AsRef<Handle> for Started {
    fn as_ref(&self) -> &Handle {
        match self {
            Started::Mio(node) | Started::OwnLoop(node, _) => node.as_ref(),
            Started::Smol(node) => node.as_ref(),
            Started::Tokio(node) => node.as_ref(),
        }
    }
}

/// A loop as a program would have it, which turns no more often than it has to.
#[cfg(unix)]
fn run_loop(mut driver: Driver) {
    use mio::{Events, Interest, Poll, Token};

    let mut poll = Poll::new().expect("a poll");
    let mut events = Events::with_capacity(8);
    poll.registry().register(&mut driver, Token(0), Interest::READABLE).expect("registered");
    while driver.turn().is_continue() {
        match poll.poll(&mut events, driver.timeout()) {
            Err(error) if error.kind() != std::io::ErrorKind::Interrupted => panic!("{error}"),
            _ => {}
        }
    }
}

/// On this system, a driver is no event source, and waits by itself.
#[cfg(not(unix))]
fn run_loop(mut driver: Driver) {
    while driver.turn_within(Duration::from_secs(60)).is_continue() {}
}

fn start_in_own_loop(config: Config) -> Result<Started, String> {
    let is_kept = config.persistence.is_some();
    let (node, driver) =
        diskeyval_mio::Node::with_driver(config).map_err(|error| error.to_string())?;
    let looping = thread::spawn(move || run_loop(driver));
    if is_kept && let Err(fault) = node.wait_open() {
        looping.join().map_err(|_| "the loop panicked")?;
        return Err(fault.to_string());
    }
    Ok(Started::OwnLoop(on_mio::Started(node), Mutex::new(Some(looping))))
}
