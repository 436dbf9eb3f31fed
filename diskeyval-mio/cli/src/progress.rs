//! Shows how far long work is, in one line of a terminal.

use std::io::{self, IsTerminal};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;
use std::time::Duration;

use diskeyval_host::command::text;
use diskeyval_host::spawn_thread;
use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

/// The time until the line appears, and between its updates.
const INTERVAL: Duration = Duration::from_millis(250);

/// The bar of work whose total is not known.
const MOVING: [&str; 7] =
    ["[=>    ]", "[ =>   ]", "[  =>  ]", "[   => ]", "[    =>]", "[>    =]", ""];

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
pub(crate) struct Progress(Option<ProgressBar>);

impl Progress {
    /// Shows what `describe` returns, with the time since the start. `describe` may block.
    pub(crate) fn start(mut describe: impl FnMut() -> String + Send + 'static) -> Progress {
        Progress::with(move |bar| {
            bar.set_message(text::one_line(&describe()));
            "{spinner} {elapsed} {wide_msg}"
        })
    }

    /// Shows a number of keys and its part of a total, below a label that is never cut. `measure`
    /// may block.
    pub(crate) fn of_keys(
        label: String,
        mut measure: impl FnMut() -> (u64, Option<u64>) + Send + 'static,
    ) -> Progress {
        Progress::with(move |bar| {
            let (done, total) = measure();
            bar.set_message(text::one_line(&label));
            bar.set_position(done);
            total.into_iter().for_each(|total| bar.set_length(total));
            match total {
                Some(_) => "{msg}\n[{bar:12}] {pos} of {len} keys, {eta} left",
                None => "{msg}\n{spinner} {pos} keys in {elapsed}",
            }
        })
    }

    /// Shows a number of bytes, and its part of `total`.
    pub(crate) fn of_bytes(verb: &'static str, bytes: &Counter, total: Option<u64>) -> Progress {
        let bytes = bytes.clone();
        Progress::with(move |bar| {
            bar.set_message(verb);
            bar.set_position(bytes.get());
            total.into_iter().for_each(|total| bar.set_length(total));
            match total {
                Some(_) => "[{bar:12}] {bytes} of {total_bytes} {msg}, {bytes_per_sec}, {eta} left",
                None => "{spinner} {bytes} {msg}, {bytes_per_sec}",
            }
        })
    }

    /// Calls `update` from time to time. It returns the template of the line.
    fn with(mut update: impl FnMut(&ProgressBar) -> &'static str + Send + 'static) -> Progress {
        if !io::stderr().is_terminal() {
            return Progress(None);
        }
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::hidden());
        let shown = bar.clone();
        let show = move || {
            loop {
                thread::sleep(INTERVAL);
                if shown.is_finished() {
                    return;
                }
                let style = ProgressStyle::with_template(update(&shown)).expect("it is valid");
                shown.set_style(style.tick_strings(&MOVING).progress_chars("=> "));
                if shown.is_hidden() && !shown.is_finished() {
                    shown.set_draw_target(ProgressDrawTarget::stderr());
                }
                shown.tick();
            }
        };
        // The work goes on without the line.
        let _ = spawn_thread("progress", show);
        Progress(Some(bar))
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        self.0.iter().for_each(ProgressBar::finish_and_clear);
    }
}
