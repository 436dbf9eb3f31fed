//! Progress output: on a terminal one line that is updated, otherwise one line per event.

use std::io::{self, IsTerminal, Write};
use std::time::Instant;

/// Prints the progress to stderr. Errors are ignored.
pub struct Progress {
    is_terminal: bool,
    start: Instant,
}

impl Default for Progress {
    fn default() -> Progress {
        Progress::new()
    }
}

impl Progress {
    pub fn new() -> Progress {
        Progress { is_terminal: io::stderr().is_terminal(), start: Instant::now() }
    }

    /// Prints a line that stays, even on a terminal.
    pub(super) fn announce(&self, what: &str) {
        let _ = writeln!(io::stderr(), "{what}");
    }

    /// Restarts the displayed time.
    pub fn restart(&mut self) {
        self.start = Instant::now();
    }

    /// Prints an event.
    pub fn event(&self, what: &str) {
        if self.is_terminal {
            self.refresh(what);
        } else {
            let _ = writeln!(io::stderr(), "{:6.1} s  {what}", self.start.elapsed().as_secs_f64());
        }
    }

    /// Updates the progress line on a terminal.
    pub fn refresh(&self, how: &str) {
        if self.is_terminal {
            let seconds = self.start.elapsed().as_secs_f64();
            // Return to the start of the line, and clear it.
            let _ = write!(io::stderr(), "\r\x1b[2K{seconds:6.1} s  {how}");
        }
    }

    /// Clears the progress line.
    pub fn clear(&self) {
        if self.is_terminal {
            let _ = write!(io::stderr(), "\r\x1b[2K");
        }
    }
}
