//! Ends the nodes of a process in order when it gets SIGTERM or SIGINT.
//!
//! Signals belong to the process, so there is one thread for all nodes. Nothing is installed before
//! the first [`SignalGuard`].

mod receiver;

use std::ffi::c_int;
use std::future::{Future, poll_fn};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, Weak};
use std::task::Poll;
use std::time::Duration;
use std::{io, process, thread};

use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::{flag, low_level};

use crate::api::handle::{Blocking, Handle, NodeShared, shut_down, wait, within};
use crate::error::StartError;
use crate::fork::ForkGuard;
use crate::log::{self, info, warn};
use crate::sync::lock;
use crate::threads::spawn_thread;
pub(crate) use receiver::{EndedBy, Receiver};

const SIGNALS: [c_int; 2] = [SIGINT, SIGTERM];

/// A node that ends may hand over for any time, but it answers within this one, unless its driver
/// does not run.
const STOP_LIMIT: Duration = Duration::from_secs(15);

static PROCESS: Mutex<Process> = Mutex::new(Process { receiver: None, nodes: Vec::new() });

struct Process {
    /// `None` until the handlers are installed.
    receiver: Option<(Arc<Receiver>, ForkGuard)>,
    nodes: Vec<Weak<NodeShared>>,
}

/// The result of [`end_on_signals`](crate::store::Store::end_on_signals). Keep it in a variable of
/// `main`.
///
/// Before a signal, dropping it does nothing, and the handlers stay. After a signal, dropping it
/// ends the node as `end_on_signals` describes, and blocks until then. So a `main` that returns
/// because a call was refused does not cut the handover short. If the same thread polls the
/// `Driver`, await [`end`](crate::store::Store::end) before.
#[must_use = "keep it until `main` returns, as in `let _signals = node.end_on_signals()?;`"]
#[derive(Debug)]
pub struct SignalGuard {
    shared: Weak<NodeShared>,
    receiver: Arc<Receiver>,
    is_simulated: bool,
}

impl Handle {
    /// Ends this node or client, and then the process, at SIGTERM or SIGINT.
    /// [`Store::end_on_signals`](crate::store::Store::end_on_signals) has the details.
    ///
    /// # Errors
    /// [`StartError::Io`]: the operating system cannot create a thread or a file descriptor.
    pub fn end_on_signals(&self) -> Result<SignalGuard, StartError> {
        let shared = Arc::downgrade(self.shared());
        // A simulated node gets signals only from the simulator.
        #[cfg(feature = "inspect")]
        if let Some(mut system) = self.shared().simulated() {
            return Ok(SignalGuard {
                shared,
                receiver: system.signals.get_or_insert_default().clone(),
                is_simulated: true,
            });
        }
        let mut process = lock(&PROCESS);
        let receiver = match process.receiver.clone() {
            // A forked child lacks the thread.
            Some((receiver, installer)) if !installer.has_forked() => receiver,
            _ => install().map_err(|source| StartError::io("handle signals", source))?,
        };
        process.receiver = Some((receiver.clone(), ForkGuard::default()));
        process.nodes.retain(|shared| shared.strong_count() > 0);
        process.nodes.push(shared.clone());
        Ok(SignalGuard { shared, receiver, is_simulated: false })
    }
}

impl SignalGuard {
    /// Completes when the process gets SIGTERM or SIGINT, for a program with a graceful shutdown of
    /// its own.
    ///
    /// A signal that arrives while the future exists ends neither the node nor the process. The
    /// program finishes its work, and awaits [`end`](crate::store::Store::end). It keeps its locks
    /// meanwhile. A second Ctrl-C still ends the process at once.
    ///
    /// ```no_run
    /// # async fn example(
    /// #     node: diskeyval_smol::Node,
    /// #     listener: tokio::net::TcpListener,
    /// # ) -> Result<(), Box<dyn std::error::Error>> {
    /// let signals = node.end_on_signals()?;
    /// axum::serve(listener, axum::Router::new()).with_graceful_shutdown(signals.wait()).await?;
    /// node.end().await;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Cancellation
    /// While no future exists, a signal is kept for the next one for 5 s, so a loop with `select!`
    /// can finish its job. After that, the signal ends the node and the process. For longer jobs,
    /// pin one future outside the loop.
    pub fn wait(&self) -> impl Future<Output = ()> + Send + 'static + use<> {
        self.receiver.clone().wait()
    }
}

impl Drop for SignalGuard {
    fn drop(&mut self) {
        match (self.receiver.stop_keeping(), self.is_simulated) {
            (Some(EndedBy::Program), false) => end_all(self.shared.upgrade().as_slice()),
            // If `main` returned, the process would end in the middle of the handover.
            (Some(EndedBy::Library), false) => loop {
                thread::park();
            },
            #[cfg(feature = "inspect")]
            (Some(EndedBy::Program), true) => {
                self.shared
                    .upgrade()
                    .iter()
                    .filter_map(|shared| shared.simulated())
                    .for_each(|mut system| system.shut_down());
            }
            _ => {}
        }
    }
}

fn install() -> io::Result<Arc<Receiver>> {
    let (first_signal, receiver) = (first_signal()?, Arc::<Receiver>::default());
    let of_thread = receiver.clone();
    spawn_thread("dkv-signals", move || handle(first_signal(), &of_thread))?;
    exit_at_second_interrupt()?;
    Ok(receiver)
}

/// Lets a second Ctrl-C end the process at once. SIGTERM never does: a start script and its
/// platform may each send one.
///
/// # Errors
/// The handler cannot be installed.
pub fn exit_at_second_interrupt() -> io::Result<()> {
    let had_one = Arc::new(AtomicBool::new(false));
    // In this order, the first signal does not count as the second.
    flag::register_conditional_shutdown(SIGINT, 128 + SIGINT, had_one.clone())?;
    flag::register(SIGINT, had_one).map(drop)
}

/// Returns a function that blocks until there was a signal.
#[cfg(unix)]
fn first_signal() -> io::Result<impl FnOnce() -> c_int + Send> {
    let mut signals = signal_hook::iterator::Signals::new(SIGNALS)?;
    Ok(move || signals.forever().next().unwrap_or(SIGTERM))
}

/// Returns a function that blocks until there was a signal. On this system, a handler can only set
/// a flag.
#[cfg(not(unix))]
fn first_signal() -> io::Result<impl FnOnce() -> c_int + Send> {
    let flags = SIGNALS.map(|signal| (signal, Arc::new(AtomicBool::new(false))));
    for (signal, is_set) in &flags {
        flag::register(*signal, is_set.clone())?;
    }
    Ok(move || {
        loop {
            match flags.iter().find(|(_, is_set)| is_set.load(std::sync::atomic::Ordering::Relaxed))
            {
                Some((signal, _)) => return *signal,
                None => thread::sleep(Duration::from_millis(100)),
            }
        }
    })
}

fn handle(signal: c_int, receiver: &Receiver) {
    receiver.receive();
    if wait(receiver.ended_by(&Blocking)) == EndedBy::Library {
        let name = low_level::signal_name(signal).unwrap_or("a signal");
        info!(
            target: log::SIGNALS,
            "received {name}: the process ends after its nodes, or at a second Ctrl-C"
        );
        let nodes: Vec<_> = lock(&PROCESS).nodes.iter().filter_map(Weak::upgrade).collect();
        end_all(&nodes);
        // The first process of a container cannot die of its own signal.
        if process::id() != 1 {
            let _ = low_level::emulate_default_handler(signal);
        }
        low_level::exit(128 + signal);
    }
}

fn end_all(nodes: &[Arc<NodeShared>]) {
    let mut shutdowns: Vec<_> =
        nodes.iter().map(|shared| Box::pin(shut_down(shared.clone()))).collect();
    wait(poll_fn(|context| {
        shutdowns.retain_mut(|shutdown| shutdown.as_mut().poll(context).is_pending());
        if shutdowns.is_empty() { Poll::Ready(()) } else { Poll::Pending }
    }));
    for shared in nodes {
        let handle = Handle::new(shared.clone(), STOP_LIMIT);
        let ended = || shared.published.wait(|state| state.end.as_ref().map(drop));
        while wait(within(&Blocking, STOP_LIMIT, ended())).is_none() {
            if wait(within(&Blocking, STOP_LIMIT, handle.status())).is_none() {
                warn!(
                    target: log::SIGNALS,
                    "a node has not ended, and does not answer: keep its driver running until it \
                     has ended"
                );
                break;
            }
        }
    }
}
