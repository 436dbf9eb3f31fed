//! Shows how far long work is, in one line of a terminal.

use std::io::{self, IsTerminal, Write};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread;
use std::time::{Duration, Instant};

use diskeyval_host::command::text;
use diskeyval_host::spawn_thread;

use crate::table::size;

/// The time until the line appears, and between its updates.
const INTERVAL: Duration = Duration::from_millis(500);

/// A longer line could wrap, and only its end would be replaced.
const LONGEST: usize = 70;

/// A number that the work raises and the line shows.
#[derive(Clone, Default)]
pub(crate) struct Counter(Arc<AtomicU64>);

impl Counter {
    pub(crate) fn add(&self, more: usize) {
        self.0.fetch_add(more as u64, Ordering::Relaxed);
    }

    pub(crate) fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

/// The line on stderr, if that is a terminal. It is erased when this value is dropped.
pub(crate) struct Progress(Arc<Mutex<Line>>);

enum Line {
    /// So many characters are on the screen.
    Shown(usize),
    Erased,
}

impl Progress {
    /// Shows what `describe` returns, with the seconds since the start. `describe` may block.
    pub(crate) fn start(mut describe: impl FnMut() -> String + Send + 'static) -> Progress {
        let progress = Progress(Arc::new(Mutex::new(Line::Shown(0))));
        let (line, start) = (progress.0.clone(), Instant::now());
        let show = move || {
            loop {
                thread::sleep(INTERVAL);
                let text: String = text::one_line(&describe()).chars().take(LONGEST).collect();
                let text = format!("{text} ({} s)", start.elapsed().as_secs());
                let Line::Shown(width) = &mut *line.lock().unwrap_or_else(PoisonError::into_inner)
                else {
                    return;
                };
                *width = text.chars().count().max(*width);
                // The terminal may be gone.
                let _ = write!(io::stderr(), "\r{text:0$}", *width);
            }
        };
        if io::stderr().is_terminal() {
            // The work goes on without the line.
            let _ = spawn_thread("progress", show);
        }
        progress
    }

    /// Shows a number of bytes, and its part of `total`.
    pub(crate) fn of_bytes(verb: &'static str, bytes: &Counter, total: Option<u64>) -> Progress {
        let (bytes, total) =
            (bytes.clone(), total.map_or_default(|total| format!(" of {}", size(total))));
        Progress::start(move || format!("{}{total} {verb}", size(bytes.get())))
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        let mut line = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Line::Shown(width @ 1..) = std::mem::replace(&mut *line, Line::Erased) {
            let _ = write!(io::stderr(), "\r{:width$}\r", "");
        }
    }
}
