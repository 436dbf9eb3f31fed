//! The end of a node's process: its reasons, and what it waits for.

use std::mem::DropGuard;
use std::process;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::Sender;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use diskeyval_host::spawn_thread;
use diskeyval_mio::Node;

use crate::terminal;

/// Why the process ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ending {
    /// Someone typed `quit`, or closed the input of the terminal.
    Quit,
    /// The process got a signal.
    Signal,
    /// The node has stopped by itself.
    Node,
    /// The node was a member, and was removed.
    Removed,
}

/// The data that the threads of the process share.
pub(crate) struct Session {
    endings: Sender<Ending>,
    ending: AtomicBool,
    busy: Mutex<bool>,
    idle: Condvar,
}

impl Session {
    pub(crate) fn new(endings: Sender<Ending>) -> Arc<Session> {
        let (ending, busy, idle) = (AtomicBool::new(false), Mutex::new(false), Condvar::new());
        Arc::new(Session { endings, ending, busy, idle })
    }

    /// Requests the end of the process. Returns `true` if it was already requested.
    pub(crate) fn end(&self, why: Ending) -> bool {
        let again = self.ending.swap(true, Ordering::AcqRel);
        if !again {
            // The receiver is only gone when the process ends anyway.
            let _ = self.endings.send(why);
        }
        again
    }

    /// Returns `true` if the end was requested.
    pub(crate) fn is_ending(&self) -> bool {
        self.ending.load(Ordering::Acquire)
    }

    /// Marks an answer in progress until the returned value is dropped.
    pub(crate) fn busy(&self) -> impl Sized {
        *self.lock() = true;
        DropGuard::new(self, |session| {
            *session.lock() = false;
            session.idle.notify_all();
        })
    }

    /// Waits until no answer is in progress, for `span` at most, since the client may not read it.
    pub(crate) fn wait_idle(&self, span: Duration) {
        let busy = self.lock();
        let _guard = self.idle.wait_timeout_while(busy, span, |busy| *busy);
    }

    fn lock(&self) -> MutexGuard<'_, bool> {
        self.busy.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// From now on, SIGINT and SIGTERM request an orderly end. A second SIGINT ends the process at
/// once.
#[cfg(unix)]
pub(crate) fn heed_signals(session: &Arc<Session>) -> std::io::Result<()> {
    end_on(&[signal_hook::consts::SIGINT, signal_hook::consts::SIGTERM], session)
}

/// From now on, closing the terminal requests an orderly end, too.
pub(crate) fn heed_hangup(session: &Arc<Session>) -> std::io::Result<()> {
    #[cfg(unix)]
    end_on(&[signal_hook::consts::SIGHUP], session)?;
    #[cfg(not(unix))]
    let _ = session;
    Ok(())
}

#[cfg(unix)]
fn end_on(signals: &[i32], session: &Arc<Session>) -> std::io::Result<()> {
    let mut signals = signal_hook::iterator::Signals::new(signals)?;
    let session = session.clone();
    spawn_thread("signals", move || {
        let mut was_interrupted = false;
        for signal in signals.forever() {
            session.end(Ending::Signal);
            if signal == signal_hook::consts::SIGINT
                && std::mem::replace(&mut was_interrupted, true)
            {
                terminal::restore();
                process::exit(128 + signal);
            }
        }
    })?;
    Ok(())
}

/// The SIGHUP handler. While it exists, the signal does not end the process, so it can be sent
/// during a long start.
#[cfg(unix)]
pub(crate) struct Hangups(signal_hook::iterator::Signals);

#[cfg(unix)]
impl Hangups {
    pub(crate) fn new() -> std::io::Result<Hangups> {
        signal_hook::iterator::Signals::new([signal_hook::consts::SIGHUP]).map(Hangups)
    }

    /// From now on, each SIGHUP reloads the certificate files. One that came before counts as well.
    pub(crate) fn reload(mut self, node: &Node) -> std::io::Result<()> {
        let node = node.clone();
        spawn_thread("hangups", move || {
            for _ in self.0.forever() {
                // The node logs the error itself.
                let _ = node.reload();
            }
        })?;
        Ok(())
    }
}

/// There is no SIGHUP on this system.
#[cfg(not(unix))]
pub(crate) struct Hangups;

#[cfg(not(unix))]
impl Hangups {
    pub(crate) fn new() -> std::io::Result<Hangups> {
        Ok(Hangups)
    }

    pub(crate) fn reload(self, _: &Node) -> std::io::Result<()> {
        Ok(())
    }
}

/// From now on, Ctrl-C requests an orderly end. The second one ends the process at once. This
/// system only sets a flag.
#[cfg(not(unix))]
pub(crate) fn heed_signals(session: &Arc<Session>) -> std::io::Result<()> {
    use signal_hook::consts::SIGINT;

    let (session, is_pressed) = (session.clone(), Arc::new(AtomicBool::new(false)));
    signal_hook::flag::register(SIGINT, is_pressed.clone())?;
    spawn_thread("signals", move || {
        while !(is_pressed.swap(false, Ordering::Relaxed) && session.end(Ending::Signal)) {
            std::thread::sleep(Duration::from_millis(100));
        }
        terminal::restore();
        process::exit(128 + SIGINT);
    })?;
    Ok(())
}
