//! The way of log lines and notices: to stderr, or above the prompt.
//!
//! A node logs within its turns, and must not wait for a pipe that nobody reads. So its lines go
//! through a queue, which drops the oldest ones when it is full. Other commands write at once, and
//! keep the order with their answers.

use std::collections::VecDeque;
use std::io::{self, Write};
use std::mem;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use rustyline::ExternalPrinter;

use crate::log;

use diskeyval_host::spawn_thread;

const MAX_BYTES: usize = 1 << 20;

/// How long a process that ends waits for its last lines.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

type Printer = Arc<Mutex<dyn ExternalPrinter + Send>>;

struct Queue {
    is_started: bool,
    lines: VecDeque<String>,
    /// The bytes of the lines, with the one that is being written.
    bytes: usize,
    dropped: u64,
    /// Set while there is a prompt. On stderr, lines would appear in the middle of the input.
    prompt: Option<Printer>,
}

impl Queue {
    const fn new() -> Queue {
        Queue { is_started: false, lines: VecDeque::new(), bytes: 0, dropped: 0, prompt: None }
    }

    fn push(&mut self, line: &str) {
        self.bytes += line.len();
        while self.bytes > MAX_BYTES
            && let Some(oldest) = self.lines.pop_front()
        {
            self.bytes -= oldest.len();
            self.dropped += 1;
        }
        self.lines.push_back(line.to_owned());
    }
}

static QUEUE: Mutex<Queue> = Mutex::new(Queue::new());
static CHANGED: Condvar = Condvar::new();

fn lock<T: ?Sized>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// From now on, no caller of [`print()`] waits.
pub(crate) fn start_queue() -> io::Result<()> {
    let mut queue = lock(&QUEUE);
    if !queue.is_started {
        spawn_thread("notices", write_all)?;
        queue.is_started = true;
    }
    Ok(())
}

/// From now on, lines appear above the prompt.
pub(crate) fn print_by(printer: impl ExternalPrinter + Send + 'static) -> io::Result<()> {
    lock(&QUEUE).prompt = Some(Arc::new(Mutex::new(printer)));
    start_queue()
}

/// From now on, lines go to stderr again.
pub(crate) fn leave_prompt() {
    let prompt = lock(&QUEUE).prompt.take();
    if prompt.is_some() {
        // Starts a new line after the unfinished input.
        to_stderr("\n");
    }
}

/// Prints a line, which ends with a line feed.
pub(crate) fn print(line: &str) {
    let mut queue = lock(&QUEUE);
    if !queue.is_started {
        drop(queue);
        return to_stderr(line);
    }
    queue.push(line);
    CHANGED.notify_all();
}

/// Waits a moment until all lines are written.
pub(crate) fn flush() {
    drop(CHANGED.wait_timeout_while(lock(&QUEUE), FLUSH_TIMEOUT, |queue| queue.bytes > 0));
}

fn write_all() {
    loop {
        let mut queue = CHANGED
            .wait_while(lock(&QUEUE), |queue| queue.lines.is_empty())
            .unwrap_or_else(PoisonError::into_inner);
        let (line, dropped, prompt) = (
            queue.lines.pop_front().unwrap_or_default(),
            mem::take(&mut queue.dropped),
            queue.prompt.clone(),
        );
        drop(queue);
        for text in (dropped > 0).then(|| log::dropped_lines(dropped)).iter().chain([&line]) {
            if prompt.as_ref().is_none_or(|printer| lock(printer).print(text.clone()).is_err()) {
                to_stderr(text);
            }
        }
        lock(&QUEUE).bytes -= line.len();
        CHANGED.notify_all();
    }
}

fn to_stderr(text: &str) {
    // Stderr may be closed.
    let _ = io::stderr().write_all(text.as_bytes());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_queue_drops_and_counts_its_oldest_lines() {
        let mut queue = Queue::new();
        (0..1030).for_each(|nth| queue.push(&format!("{nth:1024}")));
        assert_eq!((queue.bytes, queue.dropped, queue.lines[0].trim()), (MAX_BYTES, 6, "6"));
    }
}
