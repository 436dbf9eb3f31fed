//! Lets the release of a dropped lease or lock leave the process before that exits.
//!
//! The drop itself only sends a request, since it must not block an executor. The wait for the
//! answer comes later, where an exit may follow: when the last handle is dropped, and when the
//! thread that has dropped the lease ends. The second covers a handle that is never dropped, such
//! as one in a `static`, on systems that run the destructors of the main thread.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use diskeyval_proto::Request;
use event_listener::{Event, Listener};

use super::{NodeShared, Promise};
use crate::sync::lock;

/// For how long after a drop its release is waited for. In an outage, the lease is then left to its
/// time to live.
pub(super) const LIMIT: Duration = Duration::from_secs(1);

thread_local! {
    static OF_THREAD: OfThread = const { OfThread(RefCell::new(VecDeque::new())) };
    /// A thread that runs a driver must not wait for it.
    static RUNS_DRIVER: Cell<bool> = const { Cell::new(false) };
}

/// Notes that this thread takes turns of a node or client.
pub(crate) fn note_driver_thread() {
    RUNS_DRIVER.set(true);
}

/// The end of one lease.
struct Release {
    is_answered: AtomicBool,
    answered: Event,
    deadline: Instant,
}

impl Release {
    fn is_answered(&self) -> bool {
        self.is_answered.load(Ordering::Acquire)
    }

    fn block(&self) {
        let answered = self.answered.listen();
        if !self.is_answered() && !RUNS_DRIVER.get() {
            answered.wait_deadline(self.deadline);
        }
    }
}

/// Adds a release, and forgets the oldest ones that need no wait any more.
fn add(releases: &mut VecDeque<Arc<Release>>, new: &Arc<Release>) {
    while releases
        .pop_front_if(|old| old.is_answered() || old.deadline + LIMIT <= new.deadline)
        .is_some()
    {}
    releases.push_back(new.clone());
}

/// The releases that one thread has begun.
struct OfThread(RefCell<VecDeque<Arc<Release>>>);

impl Drop for OfThread {
    fn drop(&mut self) {
        self.0.get_mut().iter().for_each(|release| release.block());
    }
}

/// The releases of a node or client.
#[derive(Default)]
pub(super) struct Releases {
    open: Mutex<VecDeque<Arc<Release>>>,
    /// The last handle is gone, so a drop has to wait itself.
    is_abandoned: AtomicBool,
}

impl Releases {
    /// Blocks until the present releases are answered, and lets later ones block, too.
    pub(super) fn abandon(&self) {
        self.is_abandoned.store(true, Ordering::Relaxed);
        let open = lock(&self.open).clone();
        open.iter().for_each(|release| release.block());
    }

    /// Waits until the present releases are answered.
    pub(super) async fn answered(&self) {
        let open = lock(&self.open).clone();
        for release in open {
            let answered = release.answered.listen();
            if !release.is_answered() {
                answered.await;
            }
        }
    }
}

impl NodeShared {
    /// Ends the lease that was requested with this number. The engine repeats that until the lease
    /// has ended.
    pub(super) fn release(&self, number: u64, budget: Duration) {
        let request = Request::EndLease { handle: number };
        #[cfg(feature = "inspect")]
        if self.simulated().is_some() {
            self.inbox.ask(request, budget, Promise::new::<()>(|_| None).0);
            return self.forget_lease(number);
        }
        let deadline = Instant::now() + LIMIT;
        let release = Arc::new(Release {
            is_answered: AtomicBool::new(false),
            answered: Event::new(),
            deadline,
        });
        add(&mut lock(&self.releases.open), &release);
        let of_driver = release.clone();
        let promise = Promise::with_callback(move |_| {
            of_driver.is_answered.store(true, Ordering::Release);
            of_driver.answered.notify(usize::MAX);
        });
        self.inbox.ask(request, budget, promise);
        // The node may stop as soon as this is done.
        self.forget_lease(number);
        // Windows ends all other threads before it runs the destructors of the main thread.
        let is_too_late =
            cfg!(unix) && OF_THREAD.try_with(|own| add(&mut own.0.borrow_mut(), &release)).is_err();
        if is_too_late || self.releases.is_abandoned.load(Ordering::Relaxed) {
            release.block();
        }
    }
}
