//! Wakes the driver when another task or thread has something for it.

use std::future::poll_fn;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll, Wake, Waker};

use crate::lock;

/// A wake-up for one waiting task. It is stored until that task sees it, so none is lost.
#[derive(Default)]
pub(crate) struct DriverWaker(Mutex<State>);

#[derive(Default)]
struct State {
    woken: bool,
    listener: Option<Waker>,
}

impl DriverWaker {
    pub(crate) fn notify(&self) {
        let mut state = lock(&self.0);
        state.woken = true;
        let listener = state.listener.take();
        // Woken outside the lock, or the woken thread would wait for it.
        drop(state);
        if let Some(listener) = listener {
            listener.wake();
        }
    }

    /// Waits until `notify` was called since the last wait.
    pub(crate) async fn woken(&self) {
        poll_fn(|context| self.poll_woken(context)).await;
    }

    fn poll_woken(&self, context: &mut Context<'_>) -> Poll<()> {
        let mut state = lock(&self.0);
        if std::mem::take(&mut state.woken) {
            return Poll::Ready(());
        }
        state.listener = Some(context.waker().clone());
        Poll::Pending
    }
}

impl Wake for DriverWaker {
    fn wake(self: Arc<Self>) {
        self.notify();
    }
}

#[cfg(test)]
mod tests {
    use futures_lite::future::{block_on, poll_once};

    use super::*;

    #[test]
    fn a_wake_up_is_seen_once_whether_it_comes_before_or_during_the_wait() {
        let waker = DriverWaker::default();
        waker.notify();
        waker.notify();
        block_on(async {
            waker.woken().await;
            let mut woken = std::pin::pin!(waker.woken());
            assert_eq!(poll_once(&mut woken).await, None);
            waker.notify();
            assert_eq!(poll_once(&mut woken).await, Some(()));
        });
    }

    #[test]
    fn a_cancelled_wait_loses_no_wake_up() {
        let waker = DriverWaker::default();
        block_on(async {
            assert_eq!(poll_once(waker.woken()).await, None);
            waker.notify();
            assert_eq!(poll_once(waker.woken()).await, Some(()));
        });
    }
}
