//! The allocator of the command.

use std::time::Duration;
use std::{io, thread};

use mimalloc::MiMalloc;

/// That of glibc keeps the memory of deleted keys for ever, and is slower under load.
#[global_allocator]
static ALLOCATOR: MiMalloc = MiMalloc;

const INTERVAL: Duration = Duration::from_secs(1);

/// Starts a thread that returns pages to the system once they have been free for some seconds.
///
/// By itself, mimalloc does that only after thousands of further allocations. An idle node would
/// keep the memory of deleted keys, and a node that refuses writes for lack of memory is nearly
/// idle.
pub(crate) fn return_free_pages() -> io::Result<()> {
    let collect = || {
        loop {
            thread::sleep(INTERVAL);
            mimalloc::collect(false);
        }
    };
    thread::Builder::new().name("allocator".into()).spawn(collect).map(drop)
}
