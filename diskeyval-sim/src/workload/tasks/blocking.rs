//! Runs the closures of `spawn_blocking` while nothing else runs, so that a seed repeats.
//!
//! Tokio gets one thread for them, which ends as soon as it has no work. A new thread waits until
//! the simulator lets it begin, and the simulator waits until the thread has ended.

use core::cell::Cell;
use core::time::Duration;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Mutex};

use tokio::runtime::Builder;

use crate::workload::caught;
use crate::workload::libraries::{self, Sources};

thread_local!(static IS_THIS_THREAD: Cell<bool> = const { Cell::new(false) });

/// Returns `true` within such a closure.
pub(super) fn is_this_thread() -> bool {
    IS_THIS_THREAD.get()
}

pub(super) struct BlockingThread {
    is_waiting: Arc<AtomicBool>,
    begin: Sender<Option<Sources>>,
    /// With the message of a panic.
    ended: Receiver<Option<String>>,
}

impl BlockingThread {
    pub(super) fn install(builder: &mut Builder) -> BlockingThread {
        let ((begin, may_begin), (end, ended)) = (channel(), channel());
        let (is_waiting, may_begin) = (Arc::<AtomicBool>::default(), Mutex::new(may_begin));
        let flag = is_waiting.clone();
        builder.max_blocking_threads(1).thread_keep_alive(Duration::ZERO);
        // Tokio calls this within `spawn_blocking`.
        builder.thread_name_fn(move || {
            flag.store(true, Ordering::Relaxed);
            "simulated-blocking".into()
        });
        builder.on_thread_start(move || {
            IS_THIS_THREAD.set(true);
            caught::adopt_thread();
            libraries::adopt(may_begin.lock().ok().and_then(|may_begin| may_begin.recv().ok()?));
        });
        builder.on_thread_stop(move || _ = end.send(caught::swallowed()));
        BlockingThread { is_waiting, begin, ended }
    }

    pub(super) fn has_work(&self) -> bool {
        self.is_waiting.load(Ordering::Relaxed)
    }

    /// Runs the closures that wait. Returns `false` if they take longer than this, in real time.
    pub(super) fn run(&self, limit: Duration) -> bool {
        self.is_waiting.store(false, Ordering::Relaxed);
        _ = self.begin.send(libraries::fork());
        let simulated = libraries::adopt(None);
        let ended = self.ended.recv_timeout(limit);
        libraries::adopt(simulated);
        ended.map(|panic| panic.into_iter().for_each(caught::report)).is_ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_closure_that_waits_for_the_simulation_is_given_up() {
        let mut builder = Builder::new_current_thread();
        let thread = BlockingThread::install(&mut builder);
        let runtime = builder.build().expect("a runtime");
        let (_never, waits) = channel::<()>();
        assert!(!thread.has_work());
        runtime.spawn_blocking(move || waits.recv());
        assert!(thread.has_work() && !thread.run(Duration::from_millis(1)));
    }
}
