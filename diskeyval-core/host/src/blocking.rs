//! Lets a future wait for a thread, on any executor.

use std::panic::resume_unwind;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread;

use event_listener::Event;

use crate::sync::lock;

/// Runs work that may block on a thread of its own. The work begins at the first poll, and is
/// completed even if the future is dropped.
///
/// A thread for each call suits only rare work, such as the end of a node.
pub async fn unblock<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> T {
    // A failed `spawn` drops its closure, so the work is kept outside of it.
    let work = Arc::new(Mutex::new(Some(work)));
    let run = move || lock(&work).take().expect("the work runs once")();
    let (done, opener) = Latch::new();
    let run_on_thread = run.clone();
    let thread = thread::Builder::new().name("dkv-blocking".into()).spawn(move || {
        let _opener = opener;
        run_on_thread()
    });
    // Without a thread, blocking the executor is better than leaving a node half ended.
    let Ok(thread) = thread else { return run() };
    done.wait().await;
    thread.join().unwrap_or_else(|panic| resume_unwind(panic))
}

/// Opens for good when its [`Opener`] is dropped.
#[derive(Debug)]
pub(crate) struct Latch(Arc<State>);

/// Opens a [`Latch`] when it is dropped, even by a panic.
pub(crate) struct Opener(Arc<State>);

#[derive(Debug, Default)]
struct State {
    is_open: AtomicBool,
    opened: Event,
}

impl Latch {
    pub(crate) fn new() -> (Latch, Opener) {
        let state = Arc::<State>::default();
        (Latch(state.clone()), Opener(state))
    }

    pub(crate) async fn wait(&self) {
        // Listens before it reads, so that the opening is not missed.
        let opened = self.0.opened.listen();
        if !self.0.is_open.load(Ordering::Acquire) {
            opened.await;
        }
    }
}

impl Drop for Opener {
    fn drop(&mut self) {
        self.0.is_open.store(true, Ordering::Release);
        self.0.opened.notify(usize::MAX);
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::sync::mpsc;
    use std::task::{Context, Waker};

    use super::*;

    #[test]
    fn work_is_completed_although_its_future_is_dropped() {
        let (go_on, may_go_on) = mpsc::channel();
        let (done, is_done) = mpsc::channel();
        let work = move || may_go_on.recv().map(|()| done.send(()));
        assert!(pin!(unblock(work)).poll(&mut Context::from_waker(Waker::noop())).is_pending());
        go_on.send(()).expect("the work waits");
        assert_eq!(is_done.recv(), Ok(()));
    }
}
