//! Ends the nodes of a process in order when it gets SIGTERM or SIGINT.
//!
//! Signals belong to the process, so there is one thread for all nodes. Nothing is installed before the first [`SignalGuard`].

use std::ffi::c_int;
use std::future::Future;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;
use std::{io, process, thread};

use event_listener::Event;
use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::{flag, low_level};
use tracing::{info, warn};

use crate::sync::lock;
use crate::{Blocking, Link, StartError, log, wait, within};

const SIGNALS: [c_int; 2] = [SIGINT, SIGTERM];

/// How long a node may take to stop after its handover. It takes longer only if its driver does not run.
const STOP_LIMIT: Duration = Duration::from_secs(15);

static STATE: Mutex<State> =
    Mutex::new(State { is_installed: false, links: Vec::new(), waiters: 0, ended_by: None });
static RECEIVED: Event = Event::new();

struct State {
    is_installed: bool,
    links: Vec<Weak<Link>>,
    /// The number of places at which the program waits for the signal.
    waiters: usize,
    /// Who ends the process, once there was a signal.
    ended_by: Option<EndedBy>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum EndedBy {
    Library,
    Program,
}

/// Keeps a thread from going on after a signal before its node has ended. The adapters document it.
#[derive(Debug)]
pub struct SignalGuard {
    link: Weak<Link>,
    is_simulated: bool,
}

impl SignalGuard {
    /// Ends a node at the first signal. Installs the handlers unless that was done before.
    ///
    /// # Errors
    /// The operating system cannot create a thread or a file descriptor.
    pub fn new(link: &Arc<Link>) -> Result<SignalGuard, StartError> {
        let mut state = lock(&STATE);
        if !state.is_installed {
            install().map_err(|source| StartError::io("handle signals", source))?;
            state.is_installed = true;
        }
        state.links.retain(|link| link.strong_count() > 0);
        state.links.push(Arc::downgrade(link));
        Ok(SignalGuard { link: Arc::downgrade(link), is_simulated: false })
    }

    /// Returns the guard of a node that something else drives. It gets signals only from the simulator.
    pub fn simulated(link: &Arc<Link>) -> SignalGuard {
        #[cfg(feature = "inspect")]
        link.simulated().into_iter().for_each(|mut system| system.has_signal_handler = true);
        SignalGuard { link: Arc::downgrade(link), is_simulated: true }
    }

    /// Completes at the first signal. If the future exists at that time, the program has to end its nodes and the process.
    pub fn wait(&self) -> impl Future<Output = ()> + Send + 'static + use<> {
        let waiter = (!self.is_simulated).then(Waiter::new);
        #[cfg(feature = "inspect")]
        let simulated =
            self.link.upgrade().and_then(|link| Some((link.simulated()?.wait_for_signal(), link.clone())));
        async move {
            #[cfg(feature = "inspect")]
            if let Some((_waiter, link)) = simulated {
                return link.published.wait(|_| link.simulated()?.has_signal.then_some(())).await;
            }
            let Some(_waiter) = waiter else { return std::future::pending().await };
            loop {
                let received = RECEIVED.listen();
                if lock(&STATE).ended_by.is_some() {
                    return;
                }
                received.await;
            }
        }
    }
}

impl Drop for SignalGuard {
    fn drop(&mut self) {
        if self.is_simulated {
            return;
        }
        let ended_by = lock(&STATE).ended_by;
        match ended_by {
            None => {}
            Some(EndedBy::Program) => end_all(self.link.upgrade().as_slice()),
            // If `main` returned, the process would end in the middle of the handover.
            Some(EndedBy::Library) => loop {
                thread::park();
            },
        }
    }
}

/// Counts in [`State::waiters`].
struct Waiter;

impl Waiter {
    fn new() -> Waiter {
        lock(&STATE).waiters += 1;
        Waiter
    }
}

impl Drop for Waiter {
    fn drop(&mut self) {
        lock(&STATE).waiters -= 1;
    }
}

fn install() -> io::Result<()> {
    let had_signal = Arc::new(AtomicBool::new(false));
    let first_signal = first_signal()?;
    thread::Builder::new().name("dkv-signals".into()).spawn(move || handle(first_signal()))?;
    for signal in SIGNALS {
        // In this order, the first signal does not count as the second.
        flag::register_conditional_shutdown(signal, 128 + signal, had_signal.clone())?;
        flag::register(signal, had_signal.clone())?;
    }
    Ok(())
}

/// Returns a function that blocks until there was a signal.
#[cfg(unix)]
fn first_signal() -> io::Result<impl FnOnce() -> c_int + Send> {
    let mut signals = signal_hook::iterator::Signals::new(SIGNALS)?;
    Ok(move || signals.forever().next().unwrap_or(SIGTERM))
}

/// Returns a function that blocks until there was a signal. On this system, a handler can only set a flag.
#[cfg(not(unix))]
fn first_signal() -> io::Result<impl FnOnce() -> c_int + Send> {
    let flags = SIGNALS.map(|signal| (signal, Arc::new(AtomicBool::new(false))));
    for (signal, is_set) in &flags {
        flag::register(*signal, is_set.clone())?;
    }
    Ok(move || {
        loop {
            match flags.iter().find(|(_, is_set)| is_set.load(std::sync::atomic::Ordering::Relaxed)) {
                Some((signal, _)) => return *signal,
                None => thread::sleep(Duration::from_millis(100)),
            }
        }
    })
}

fn handle(signal: c_int) {
    let mut state = lock(&STATE);
    let ended_by = if state.waiters > 0 { EndedBy::Program } else { EndedBy::Library };
    state.ended_by = Some(ended_by);
    let links: Vec<_> = state.links.iter().filter_map(Weak::upgrade).collect();
    drop(state);
    RECEIVED.notify(usize::MAX);
    if ended_by == EndedBy::Library {
        let name = low_level::signal_name(signal).unwrap_or("a signal");
        info!(target: log::SIGNALS, "received {name}: the process ends after its nodes, or at a second signal");
        end_all(&links);
        // The first process of a container cannot die of its own signal.
        if process::id() != 1 {
            let _ = low_level::emulate_default_handler(signal);
        }
        low_level::exit(128 + signal);
    }
}

fn end_all(links: &[Arc<Link>]) {
    links.iter().for_each(|link| link.stop());
    for link in links {
        let limit = link.handover.get().copied().unwrap_or_default() + STOP_LIMIT;
        let ended = link.published.wait(|state| state.end.as_ref().map(drop));
        if wait(within(&Blocking, limit, ended)).is_none() {
            warn!(target: log::SIGNALS, "a node has not ended within {limit:?}: keep its driver running until it has");
        }
    }
}
