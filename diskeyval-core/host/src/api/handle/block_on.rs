//! Waits for a future on this thread.

use std::cell::Cell;
use std::future::Future;
use std::mem::DropGuard;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use super::{Runtime, Sleep, within};
use crate::blocking::{Latch, unblock};

thread_local! {
    /// When the future that this thread waits for must be polled at the latest.
    static DEADLINE: Cell<Option<Instant>> = const { Cell::new(None) };
    /// The address of the [`Parked`] whose waker the innermost [`wait`] of this thread polls with.
    static WAITER: Cell<Option<usize>> = const { Cell::new(None) };
    /// The waker of this thread. It is reused, since most waits are short.
    static PARKED: Cell<Option<(Arc<Parked>, Waker)>> = const { Cell::new(None) };
    /// This thread is a driver that runs a callback of the program.
    static MUST_NOT_WAIT: Cell<bool> = const { Cell::new(false) };
}

/// Runs a callback of the program on the thread of a driver. If the callback would [`wait`], it
/// panics instead: only this thread could end the wait.
///
/// # Errors
/// The callback has panicked.
pub fn without_waiting(callback: impl FnOnce()) -> thread::Result<()> {
    let outer = MUST_NOT_WAIT.replace(true);
    let result = catch_unwind(AssertUnwindSafe(callback));
    MUST_NOT_WAIT.set(outer);
    result
}

/// Returns `true` within [`without_waiting`].
#[inline]
pub(super) fn must_not_wait() -> bool {
    MUST_NOT_WAIT.get()
}

/// A thread that waits.
struct Parked {
    thread: Thread,
    is_woken: AtomicBool,
}

impl Wake for Parked {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        if !self.is_woken.swap(true, Ordering::Release) {
            self.thread.unpark();
        }
    }
}

/// Blocks this thread until the future is ready. Calls can be nested: a callback of the program may
/// call `wait` again.
pub fn wait<T>(future: impl Future<Output = T>) -> T {
    let (parked, waker) = PARKED.take().unwrap_or_else(|| {
        let parked =
            Arc::new(Parked { thread: thread::current(), is_woken: AtomicBool::new(false) });
        (parked.clone(), parked.into())
    });
    let outer = DEADLINE.take();
    let _restores =
        DropGuard::new(WAITER.replace(Some(waker.data().addr())), |outer| WAITER.set(outer));
    let found = wait_with(&parked, &waker, pin!(future));
    DEADLINE.set(outer);
    PARKED.set(Some((parked, waker)));
    found
}

fn wait_with<T>(
    parked: &Parked,
    waker: &Waker,
    mut future: Pin<&mut impl Future<Output = T>>,
) -> T {
    loop {
        DEADLINE.set(None);
        if let Poll::Ready(found) = future.as_mut().poll(&mut Context::from_waker(waker)) {
            return found;
        }
        let deadline = DEADLINE.take();
        while !parked.is_woken.swap(false, Ordering::Acquire) {
            assert!(
                !MUST_NOT_WAIT.get(),
                "a callback of `on_complete_inline` waits on the thread of a node: use \
                 `on_complete`, or a call that returns a `Pending`"
            );
            match deadline.map(|deadline| deadline.saturating_duration_since(Instant::now())) {
                None => thread::park(),
                Some(Duration::ZERO) => break,
                Some(left) => thread::park_timeout(left),
            }
        }
    }
}

/// A [`Runtime`] whose timers block the thread that [waits](wait) for them. A timer that an
/// executor polls needs a thread of its own.
#[derive(Clone, Copy, Debug, Default)]
pub struct Blocking;

impl Runtime for Blocking {
    fn sleep(&self, span: Duration) -> Sleep {
        // A span that overflows the clock never ends.
        Box::pin(Pause { until: Instant::now().checked_add(span), on_thread: None })
    }
}

struct Pause {
    until: Option<Instant>,
    on_thread: Option<Sleep>,
}

impl Future for Pause {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let Some(until) = self.until else { return Poll::Pending };
        if until <= Instant::now() {
            return Poll::Ready(());
        }
        if WAITER.get() == Some(context.waker().data().addr()) {
            DEADLINE.set(Some(DEADLINE.get().map_or(until, |deadline| deadline.min(until))));
            return Poll::Pending;
        }
        // A call like `try_next` wants no wake-up.
        if context.waker().will_wake(Waker::noop()) {
            return Poll::Pending;
        }
        self.on_thread
            .get_or_insert_with(|| Box::pin(sleep_on_thread(until)))
            .as_mut()
            .poll(context)
    }
}

async fn sleep_on_thread(until: Instant) {
    // Dropping the future opens the latch, which ends the thread.
    let (dropped, _opener) = Latch::new();
    let left = until.saturating_duration_since(Instant::now());
    unblock(move || wait(within(&Blocking, left, dropped.wait()))).await;
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::sync::mpsc;

    use super::*;

    #[test]
    fn a_thread_is_woken_by_another_one_and_by_the_end_of_a_pause() {
        let mut polls = 0;
        wait(poll_fn(|context| {
            polls += 1;
            let waker = context.waker().clone();
            thread::spawn(move || waker.wake());
            if polls == 100 { Poll::Ready(()) } else { Poll::Pending }
        }));
        wait(Blocking.sleep(Duration::from_millis(1)));
    }

    /// Tells a channel that it was woken.
    struct Task(mpsc::Sender<()>);

    impl Wake for Task {
        fn wake(self: Arc<Self>) {
            _ = self.0.send(());
        }
    }

    #[test]
    fn a_pause_wakes_the_task_of_an_executor_also_within_a_wait() {
        let execute = || {
            let (sender, woken) = mpsc::channel();
            let waker = Waker::from(Arc::new(Task(sender)));
            let mut pause = Blocking.sleep(Duration::from_millis(20));
            while pause.as_mut().poll(&mut Context::from_waker(&waker)).is_pending() {
                woken.recv_timeout(Duration::from_secs(60)).expect("the timer fires");
            }
        };
        execute();
        wait(async { execute() });
    }

    #[test]
    fn a_pause_needs_no_thread_in_a_blocking_call_or_one_that_does_not_wait() {
        let until = Some(Instant::now() + Duration::from_secs(3600));
        let mut pause = Pause { until, on_thread: None };
        let mut poll = |context: &mut Context<'_>| Pin::new(&mut pause).poll(context).is_pending();
        assert!(poll(&mut Context::from_waker(Waker::noop())));
        assert!(wait(poll_fn(|context| {
            wait(async {});
            Poll::Ready(poll(context))
        })));
        assert!(pause.on_thread.is_none());
    }

    #[test]
    fn a_wait_within_another_loses_no_wake_up() {
        let mut polls = 0;
        wait(poll_fn(|context| {
            polls += 1;
            let waker = context.waker().clone();
            thread::spawn(move || waker.wake()).join().expect("no panic");
            wait(Blocking.sleep(Duration::from_millis(1)));
            if polls == 10 { Poll::Ready(()) } else { Poll::Pending }
        }));
    }
}
