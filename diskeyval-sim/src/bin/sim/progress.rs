//! A line on a terminal that shows how far a command has come.

use std::io::{self, IsTerminal, Write};
use std::sync::Mutex;
use std::time::Instant;

pub(crate) struct Progress {
    is_terminal: bool,
    shown: Mutex<Option<Instant>>,
}

impl Progress {
    pub(crate) fn new() -> Progress {
        Progress { is_terminal: io::stderr().is_terminal(), shown: Mutex::new(None) }
    }

    /// Replaces the line, ten times a second at most.
    pub(crate) fn show(&self, line: impl FnOnce() -> String) {
        if !self.is_terminal {
            return;
        }
        let mut shown = self.shown.lock().expect("no thread panics");
        if shown.is_none_or(|shown| shown.elapsed().as_millis() >= 100) {
            *shown = Some(Instant::now());
            let _ = write!(io::stderr(), "\r\x1b[2K{}", line());
        }
    }

    pub(crate) fn clear(&self) {
        if self.is_terminal {
            let _ = write!(io::stderr(), "\r\x1b[2K");
        }
    }
}
