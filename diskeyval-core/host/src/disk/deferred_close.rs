//! Closes removed files, which releases their blocks. For a large file, that takes as long as
//! dozens of flushes, so it is done on a thread of its own.

use std::fs::File;
use std::sync::Arc;
use std::sync::mpsc::{self, Receiver, Sender};
use std::thread::{self, JoinHandle};

use crate::clock::Clock;
use crate::threads::spawn_thread;

type Queued = (File, Arc<()>);

/// A queue of files to close, and its thread.
#[derive(Debug, Default)]
pub(crate) struct DeferredClose {
    running: Option<(Sender<Queued>, JoinHandle<()>)>,
    /// Each queued file has a clone.
    queued: Arc<()>,
}

impl DeferredClose {
    /// Queues a file to be closed.
    pub(crate) fn close(&mut self, file: File) {
        if self.running.is_none() {
            let (files, received) = mpsc::channel();
            let name = "dkv-close";
            let thread = spawn_thread(name, move || close_all(&received));
            self.running = thread.ok().map(|thread| (files, thread));
        }
        // Without a thread, the file is closed here.
        if let Some((files, _)) = &self.running {
            let _ = files.send((file, self.queued.clone()));
        }
    }

    /// Returns `true` if all files are closed.
    pub(crate) fn is_idle(&self) -> bool {
        Arc::strong_count(&self.queued) == 1
    }

    /// Waits until all files are closed. Returns `false` if there were none since the last call.
    pub(crate) fn wait(&mut self) -> bool {
        let Some((files, thread)) = self.running.take() else { return false };
        drop(files);
        // The thread only closes files, so its result does not matter.
        let _ = thread.join();
        true
    }
}

/// Closes each file that arrives, and then sleeps for as long as that took. A snapshot removes
/// dozens of files, and the node needs the processor as well.
fn close_all(files: &Receiver<Queued>) {
    let clock = Clock::new();
    for file in files {
        let begin = clock.now();
        drop(file);
        thread::sleep(clock.now().since(begin));
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::io::Read as _;
    use std::os::fd::OwnedFd;
    use std::os::unix::net::UnixStream;

    use super::*;

    #[test]
    fn waiting_ends_when_all_are_closed() {
        let mut closer = DeferredClose::default();
        for _ in 0..2 {
            assert!(!closer.wait());
            let pairs = [(); 3].map(|()| UnixStream::pair().expect("a pair"));
            let others = pairs.map(|(one, other)| {
                closer.close(OwnedFd::from(one).into());
                other
            });
            assert!(closer.wait());
            for mut other in others {
                // Otherwise it would fail, as nothing is there to read.
                other.set_nonblocking(true).expect("an open socket");
                assert_eq!(other.read_to_end(&mut Vec::new()).expect("closed"), 0);
            }
        }
    }
}
