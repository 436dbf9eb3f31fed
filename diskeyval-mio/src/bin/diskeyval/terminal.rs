//! The terminal: its original settings, and output besides the prompt.

use std::io::{self, IsTerminal, Write};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, SyncSender};
use std::sync::{Mutex, PoisonError};
use std::thread;

use rustyline::ExternalPrinter;

use crate::args::When;

static IS_PRETTY: AtomicBool = AtomicBool::new(false);

/// Decides whether answers are printed for people.
pub(crate) fn set_pretty(when: When) {
    IS_PRETTY
        .store(when == When::Always || when == When::Auto && io::stdout().is_terminal(), Ordering::Relaxed);
}

pub(crate) fn is_pretty() -> bool {
    IS_PRETTY.load(Ordering::Relaxed)
}

/// Returns `true` if stdin is `/dev/null`, as that of a service or a scheduled job is.
pub(crate) fn is_stdin_a_null_device() -> bool {
    #[cfg(unix)]
    {
        use rustix::fs::{FileType, fstat};
        let is_device =
            fstat(io::stdin()).is_ok_and(|found| FileType::from_raw_mode(found.st_mode).is_char_device());
        is_device && !io::stdin().is_terminal()
    }
    #[cfg(not(unix))]
    false
}

/// The largest number of notices that wait for the prompt.
const MAX_WAITING: usize = 1024;

/// The receiver of notices while there is a prompt. If they were written to stderr, they would appear in
/// the middle of the input.
static BESIDE_THE_PROMPT: Mutex<Option<SyncSender<String>>> = Mutex::new(None);

/// From now on, `printer` prints the notices. It may wait for the person at the prompt, so it has its own
/// thread, and the node never waits for it.
pub(crate) fn print_by(mut printer: impl ExternalPrinter + Send + 'static) -> io::Result<()> {
    let (sender, receiver) = mpsc::sync_channel::<String>(MAX_WAITING);
    thread::Builder::new().name("notices".to_owned()).spawn(move || {
        for notice in receiver {
            if printer.print(notice.clone()).is_err() {
                to_stderr(&notice);
            }
        }
    })?;
    *BESIDE_THE_PROMPT.lock().unwrap_or_else(PoisonError::into_inner) = Some(sender);
    Ok(())
}

/// Prints a notice, which ends with a line feed: above the prompt if there is one, otherwise to stderr.
pub(crate) fn notice(text: &str) {
    let prompt = BESIDE_THE_PROMPT.lock().unwrap_or_else(PoisonError::into_inner);
    match &*prompt {
        Some(sender) if sender.try_send(text.to_owned()).is_ok() => {}
        _ => to_stderr(text),
    }
}

fn to_stderr(text: &str) {
    // Stderr may be closed.
    let _ = io::stderr().write_all(text.as_bytes());
}

#[cfg(unix)]
static FOUND: Mutex<Option<rustix::termios::Termios>> = Mutex::new(None);

/// Returns `true` if a shell runs this process in the background (`&`). Reading from the terminal would
/// stop the process then.
pub(crate) fn is_in_background() -> bool {
    #[cfg(unix)]
    {
        rustix::termios::tcgetpgrp(io::stdin()).is_ok_and(|front| front != rustix::process::getpgrp())
    }
    #[cfg(not(unix))]
    false
}

/// Stores the settings of the terminal.
pub(crate) fn remember() {
    #[cfg(unix)]
    {
        let found = rustix::termios::tcgetattr(io::stdin()).ok();
        *FOUND.lock().unwrap_or_else(PoisonError::into_inner) = found;
    }
}

/// Leaves the prompt: notices go to stderr, and the terminal gets its original settings. You can call this
/// more than once, and without a prompt.
pub(crate) fn restore() {
    let prompt = BESIDE_THE_PROMPT.lock().unwrap_or_else(PoisonError::into_inner).take();
    #[cfg(unix)]
    if let Some(found) = &*FOUND.lock().unwrap_or_else(PoisonError::into_inner) {
        use rustix::termios::{OptionalActions, tcsetattr};
        // The terminal may be gone.
        let _ = tcsetattr(io::stdin(), OptionalActions::Now, found);
    }
    if prompt.is_some() {
        // Starts a new line after the unfinished input.
        to_stderr("\n");
    }
}
