//! The answer to a request that was sent.

use std::fmt;
use std::future::{Future, poll_fn};
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use diskeyval_core::{Error, host};

use crate::store::Store;

/// The pending answer to a request that was sent, for example by [`Node::submit`](crate::Node::submit). It can be
/// awaited on any executor.
///
/// The answer always arrives: within the time limit of the request, or when the node stops. It is returned once. After
/// that, awaiting it panics.
///
/// # Cancellation
/// The request was sent when this value was created. Dropping a `Pending`, polled or not, does not withdraw the
/// request. A write then counts as [`Error::Unknown`].
#[doc(alias = "future")]
#[doc(alias = "promise")]
#[must_use = "the request has been made; dropping this only means not to learn what became of it"]
pub struct Pending<T> {
    answer: host::Pending<T>,
    /// Only its timers are used, which a panic leaves intact.
    handle: AssertUnwindSafe<host::Handle>,
}

impl<T> Pending<T> {
    pub(crate) fn new<K>(answer: host::Pending<T>, store: &Store<K>) -> Pending<T> {
        Pending { answer, handle: AssertUnwindSafe(store.handle.clone()) }
    }

    /// Returns the answer if it has arrived and was not returned before. Does not wait.
    pub fn try_take(&mut self) -> Option<Result<T, Error>> {
        self.answer.try_take()
    }

    /// Waits for the answer, for `span` at most. Returns `None` if it has not arrived; you can then wait again. If the
    /// answer was returned before, this waits for all of `span`.
    ///
    /// # Cancellation
    /// Dropping the future does not lose the answer: you can wait again.
    pub async fn wait_timeout(&mut self, span: Duration) -> Option<Result<T, Error>> {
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
    use diskeyval_core::{Answer, Limits, NodeId};
    use diskeyval_host::{Handle, NodeInfo, NodeShared, Promise};
    use futures_lite::future::{block_on, poll_once};

    use super::*;
    use crate::Node;
    use crate::timer::Timers;

    #[test]
    fn who_waits_for_some_time_only_may_wait_again() {
        let (promise, pending) =
            Promise::new(|answer| if let Answer::Snapshot(result) = answer { Some(result) } else { None });
        let about = NodeInfo::client(NodeId::new("web").expect("a good name"));
        let node = NodeShared::new(about, &Limits::default(), None, Timers, || ());
        let mut pending = Pending::new(pending, &Node::from(Handle::new(node.into(), Duration::ZERO)));
        block_on(async {
            assert_eq!(pending.wait_timeout(Duration::ZERO).await, None);
            assert_eq!(
                poll_once(pending.wait_timeout(Duration::MAX)).await,
                None,
                "dropped in the midst of it"
            );
            promise.keep(Ok(Answer::Snapshot(Ok(7))));
            assert_eq!(
                pending.wait_timeout(Duration::ZERO).await,
                Some(Ok(7)),
                "an answer goes before the end"
            );
            assert_eq!(pending.wait_timeout(Duration::from_millis(1)).await, None, "it is given out once");
        });
    }
}
