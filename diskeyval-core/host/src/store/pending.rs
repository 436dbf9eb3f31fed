//! The answer to a request that was sent.

use std::fmt;
use std::future::{Future, poll_fn};
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use diskeyval_proto::Error;

use super::Store;
use crate::api::handle::{self, Handle, yield_if_due};

/// The pending answer to a request that was sent, for example by [`Store::submit`]. It can be
/// awaited on any executor.
///
/// The answer always arrives: within the time limit of the request, or when the node stops. It is
/// returned once. After that, awaiting it panics.
///
/// # Cancellation
/// The request was sent when this value was created. Dropping a `Pending`, polled or not, does not
/// withdraw the request. A write then counts as [`Error::Unknown`].
#[doc(alias = "future")]
#[doc(alias = "promise")]
#[must_use = "the request has been made; dropping this only means not to learn what became of it"]
pub struct Pending<T> {
    answer: handle::Pending<T>,
    /// Only its timers are used, which a panic leaves intact.
    handle: AssertUnwindSafe<Handle>,
}

impl<T> Pending<T> {
    pub(super) fn new<K>(answer: handle::Pending<T>, store: &Store<K>) -> Pending<T> {
        Pending { answer, handle: AssertUnwindSafe(store.handle.clone()) }
    }

    /// Returns the answer if it has arrived and was not returned before. Does not wait.
    pub fn try_take(&mut self) -> Option<Result<T, Error>> {
        self.answer.try_take()
    }

    /// Waits for the answer, for `span` at most. Returns `None` if it has not arrived; you can then
    /// wait again. If the answer was returned before, this waits for all of `span`.
    ///
    /// # Cancellation
    /// Dropping the future does not lose the answer: you can wait again.
    pub async fn wait_timeout(&mut self, span: Duration) -> Option<Result<T, Error>> {
        yield_if_due().await;
        self.handle.within(span, poll_fn(|context| self.answer.poll_answer(context))).await
    }
}

impl<T> Future for Pending<T> {
    type Output = Result<T, Error>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.answer).poll(context)
    }
}

impl<T> fmt::Debug for Pending<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Pending").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::Waker;

    use diskeyval_proto::{Answer, Limits, NodeId};

    use super::*;
    use crate::{Blocking, NodeInfo, NodeShared, Promise, wait};

    #[test]
    fn a_wait_that_ends_early_can_be_repeated() {
        let (promise, pending) =
            Promise::new(
                |answer| if let Answer::Snapshot(result) = answer { Some(result) } else { None },
            );
        let about = NodeInfo::client(NodeId::new("web").expect("a good name"));
        let node = NodeShared::new(about, &Limits::default(), None, Blocking, || ());
        let mut pending =
            Pending::new(pending, &Store::<()>::from(Handle::new(node.into(), Duration::ZERO)));
        wait(async {
            assert_eq!(pending.wait_timeout(Duration::ZERO).await, None);
            let mut context = Context::from_waker(Waker::noop());
            assert!(pin!(pending.wait_timeout(Duration::MAX)).poll(&mut context).is_pending());
            promise.answer(Ok(Answer::Snapshot(Ok(7))));
            assert_eq!(
                pending.wait_timeout(Duration::ZERO).await,
                Some(Ok(7)),
                "an answer goes before the end"
            );
            assert_eq!(
                pending.wait_timeout(Duration::from_millis(1)).await,
                None,
                "it is given out once"
            );
        });
    }
}
