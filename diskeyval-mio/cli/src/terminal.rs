//! The terminal: its original settings, and whether a person reads the answers.

use std::io::{self, IsTerminal};
use std::sync::atomic::{AtomicBool, AtomicU8, Ordering};
#[cfg(unix)]
use std::sync::{Mutex, PoisonError};

use crate::args::When;

static IS_PRETTY: AtomicBool = AtomicBool::new(false);

/// Decides whether answers are printed for people.
pub(crate) fn set_pretty(when: When) {
    IS_PRETTY.store(
        when == When::Always || when == When::Auto && io::stdout().is_terminal(),
        Ordering::Relaxed,
    );
}

/// What the answers to commands look like.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Style {
    /// One line for each command, which begins with its outcome.
    Lines,
    /// Only what was asked for.
    Data,
    Json,
}

static STYLE: AtomicU8 = AtomicU8::new(Style::Lines as u8);

pub(crate) fn set_style(style: Style) {
    STYLE.store(style as u8, Ordering::Relaxed);
}

pub(crate) fn style() -> Style {
    [Style::Lines, Style::Data, Style::Json][usize::from(STYLE.load(Ordering::Relaxed))]
}

pub(crate) fn is_pretty() -> bool {
    IS_PRETTY.load(Ordering::Relaxed)
}

/// Returns `true` if stdin is `/dev/null`, as that of a service or a scheduled job is.
pub(crate) fn is_stdin_a_null_device() -> bool {
    cfg_select! {
        unix => {
            use rustix::fs::{FileType, fstat};
            let is_device = fstat(io::stdin())
                .is_ok_and(|found| FileType::from_raw_mode(found.st_mode).is_char_device());
            is_device && !io::stdin().is_terminal()
        }
        _ => false,
    }
}

/// Returns `true` if stderr leads to the same file or pipe as stdout, as after `2>&1` or under
/// `nohup`. A terminal does not count.
pub(crate) fn is_stderr_in_stdout() -> bool {
    cfg_select! {
        unix => {
            use rustix::fs::fstat;
            let (Ok(out), Ok(errors)) = (fstat(io::stdout()), fstat(io::stderr())) else {
                return false;
            };
            (out.st_dev, out.st_ino) == (errors.st_dev, errors.st_ino)
                && !io::stdout().is_terminal()
        }
        _ => false,
    }
}

/// Returns `true` if a program has written stdin, and no longer reads stdout.
pub(crate) fn has_caller_left() -> bool {
    cfg_select! {
        unix => {
            use rustix::event::{PollFd, PollFlags, Timespec, poll};
            use rustix::fs::{FileType, fstat};
            let is_file = fstat(io::stdin())
                .is_ok_and(|found| FileType::from_raw_mode(found.st_mode).is_file());
            let stdout = io::stdout();
            let mut polled = [PollFd::new(&stdout, PollFlags::OUT)];
            !is_file
                && poll(&mut polled, Some(&Timespec { tv_sec: 0, tv_nsec: 0 })).is_ok()
                && polled[0].revents().intersects(PollFlags::HUP | PollFlags::ERR)
        }
        _ => false,
    }
}

#[cfg(unix)]
static FOUND: Mutex<Option<rustix::termios::Termios>> = Mutex::new(None);

/// Returns `true` if a shell runs this process in the background (`&`). Reading from the terminal
/// would stop the process then.
pub(crate) fn is_in_background() -> bool {
    cfg_select! {
        unix => {
            rustix::termios::tcgetpgrp(io::stdin())
                .is_ok_and(|front| front != rustix::process::getpgrp())
        }
        _ => false,
    }
}

/// Stores the settings of the terminal.
pub(crate) fn remember() {
    #[cfg(unix)]
    {
        let found = rustix::termios::tcgetattr(io::stdin()).ok();
        *FOUND.lock().unwrap_or_else(PoisonError::into_inner) = found;
    }
}

/// Leaves the prompt: notices go to stderr, and the terminal gets its original settings. You can
/// call this more than once, and without a prompt.
pub(crate) fn restore() {
    #[cfg(unix)]
    if let Some(found) = &*FOUND.lock().unwrap_or_else(PoisonError::into_inner) {
        use rustix::termios::{OptionalActions, tcsetattr};
        // The terminal may be gone.
        let _ = tcsetattr(io::stdin(), OptionalActions::Now, found);
    }
    crate::notices::leave_prompt();
}

/// Returns a word that a shell takes as it is.
pub(crate) fn for_shell(word: &str) -> String {
    if cfg!(windows) {
        let is_plain =
            word.chars().all(|char| char.is_ascii_alphanumeric() || r"/._-\:".contains(char));
        return if is_plain { word.into() } else { format!("\"{}\"", word.replace('"', "\"\"")) };
    }
    shlex::Quoter::new().allow_nul(true).quote(word).expect("only NUL can be refused").into()
}
