//! Starts threads.

use std::io;
use std::thread::{Builder, JoinHandle};

/// Starts a thread with a name.
///
/// The work is boxed, because the standard library compiles about ten kilobytes of code for each
/// type of closure that it is given.
pub fn spawn_thread(
    name: &str,
    work: impl FnOnce() + Send + 'static,
) -> io::Result<JoinHandle<()>> {
    spawn_boxed(name, Box::new(work))
}

fn spawn_boxed(name: &str, work: Box<dyn FnOnce() + Send>) -> io::Result<JoinHandle<()>> {
    Builder::new().name(name.to_owned()).spawn(work)
}
