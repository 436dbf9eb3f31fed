//! Signals that end this process.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use signal_hook::consts::{SIGINT, SIGTERM};
use signal_hook::flag;

/// Whether the end was requested. A second Ctrl-C ends the process at once.
#[derive(Clone)]
pub struct Interrupt(Arc<AtomicBool>);

impl Interrupt {
    /// Starts to handle SIGINT and SIGTERM.
    pub fn watch() -> io::Result<Interrupt> {
        let asked = Arc::new(AtomicBool::new(false));
        diskeyval_host::exit_at_second_interrupt()?;
        for signal in [SIGINT, SIGTERM] {
            flag::register(signal, asked.clone())?;
        }
        Ok(Interrupt(asked))
    }

    /// Returns `true` if there was a signal since the last call.
    pub fn take(&self) -> bool {
        self.0.swap(false, Ordering::Relaxed)
    }
}
