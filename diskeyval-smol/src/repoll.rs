//! Polls a future again at once after it has woken itself.
//!
//! The driver and its connections are tasks that wake each other. If the program's executor learned
//! of each of these wake-ups, it would look for events of sockets every time, which takes several
//! system calls.

use std::future::Future;
use std::pin::Pin;
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};

use crate::lock;

/// After this many polls, other tasks of the program have their turn.
const ROUNDS: usize = 8;

/// The future is not polled at the moment. A wake-up goes to the executor.
const IDLE: u8 = 0;
/// The future is being polled.
const POLLED: u8 = 1;
/// The future is being polled, and was woken meanwhile.
const WOKEN: u8 = 2;

/// A future whose own wake-ups stay inside.
pub(crate) struct Repolled {
    inner: Pin<Box<dyn Future<Output = ()> + Send>>,
    relay: Arc<Relay>,
    waker: Waker,
}

struct Relay {
    state: AtomicU8,
    /// The waker of the executor.
    outer: Mutex<Waker>,
}

impl Repolled {
    pub(crate) fn new(inner: impl Future<Output = ()> + Send + 'static) -> Repolled {
        let relay = Arc::new(Relay {
            state: AtomicU8::new(IDLE),
            outer: Mutex::new(Waker::noop().clone()),
        });
        Repolled { inner: Box::pin(inner), waker: relay.clone().into(), relay }
    }
}

impl Future for Repolled {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        let Repolled { inner, relay, waker } = &mut *self;
        lock(&relay.outer).clone_from(context.waker());
        for _ in 0..ROUNDS {
            relay.state.store(POLLED, Ordering::SeqCst);
            if inner.as_mut().poll(&mut Context::from_waker(waker)).is_ready() {
                return Poll::Ready(());
            }
            if relay.state.swap(IDLE, Ordering::SeqCst) == POLLED {
                return Poll::Pending;
            }
        }
        context.waker().wake_by_ref();
        Poll::Pending
    }
}

impl Wake for Relay {
    fn wake(self: Arc<Self>) {
        self.wake_by_ref();
    }

    fn wake_by_ref(self: &Arc<Self>) {
        let noted = self.state.compare_exchange(POLLED, WOKEN, Ordering::SeqCst, Ordering::SeqCst);
        if noted == Err(IDLE) {
            // Woken outside the lock, or the woken thread would wait for it.
            let outer = lock(&self.outer).clone();
            outer.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::future::poll_fn;
    use std::sync::atomic::AtomicUsize;

    use super::*;

    /// Counts the wake-ups that the executor would see.
    #[derive(Default)]
    struct Counter(AtomicUsize);

    impl Wake for Counter {
        fn wake(self: Arc<Self>) {
            self.0.fetch_add(1, Ordering::SeqCst);
        }
    }

    /// Polls a future that wakes itself so many times. Returns how often the executor was woken,
    /// and whether the future is complete.
    fn polled(own_wakes: usize) -> (usize, bool) {
        let counter = Arc::new(Counter::default());
        let mut left = own_wakes;
        let mut future = Repolled::new(poll_fn(move |context| {
            if left == 0 {
                return Poll::Ready(());
            }
            left -= 1;
            context.waker().wake_by_ref();
            Poll::Pending
        }));
        let poll = Pin::new(&mut future).poll(&mut Context::from_waker(&counter.clone().into()));
        (counter.0.load(Ordering::SeqCst), poll.is_ready())
    }

    #[test]
    fn a_future_that_wakes_itself_continues_without_the_executor() {
        assert_eq!(polled(ROUNDS - 1), (0, true));
    }

    #[test]
    fn a_future_that_never_rests_lets_others_run() {
        assert_eq!(polled(usize::MAX), (1, false));
    }

    #[test]
    fn a_wake_up_between_two_polls_goes_to_the_last_executor() {
        let inside = Arc::new(Mutex::new(None::<Waker>));
        let seen = inside.clone();
        let mut future = Repolled::new(poll_fn(move |context| {
            *lock(&seen) = Some(context.waker().clone());
            Poll::Pending
        }));
        let (former, last) = (Arc::new(Counter::default()), Arc::new(Counter::default()));
        for counter in [&former, &last] {
            let waker = counter.clone().into();
            assert!(Pin::new(&mut future).poll(&mut Context::from_waker(&waker)).is_pending());
        }
        let waker = lock(&inside).take().expect("it was polled");
        waker.wake();
        assert_eq!((former.0.load(Ordering::SeqCst), last.0.load(Ordering::SeqCst)), (0, 1));
    }
}
