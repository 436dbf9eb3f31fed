//! Waits for a future on this thread.

use std::cell::Cell;
use std::future::Future;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};
use std::thread::{self, Thread};
use std::time::{Duration, Instant};

use super::{Runtime, Sleep};

thread_local! {
    /// When the future that this thread waits for must be polled at the latest.
    static DEADLINE: Cell<Option<Instant>> = const { Cell::new(None) };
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

/// A [`Runtime`] whose timers block the thread that [waits](wait) for them.
#[derive(Clone, Copy, Debug, Default)]
pub struct Blocking;

impl Runtime for Blocking {
    fn sleep(&self, span: Duration) -> Sleep {
        // A span that overflows the clock never ends.
        Box::pin(Pause { until: Instant::now().checked_add(span) })
    }
}

struct Pause {
    until: Option<Instant>,
}

impl Future for Pause {
    type Output = ();

    fn poll(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<()> {
        let Some(until) = self.until else { return Poll::Pending };
        if until <= Instant::now() {
            return Poll::Ready(());
        }
        DEADLINE.set(Some(DEADLINE.get().map_or(until, |deadline| deadline.min(until))));
        Poll::Pending
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;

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
