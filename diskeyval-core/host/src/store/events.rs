//! The events of a node.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use futures_core::Stream;

use crate::api::handle::{Handle, Subscription, Yielding};
use crate::api::notice::{Backlog, Notice, TooManyWatchers};

/// The events of a node since the subscription, in order ([`Store::events`](super::Store::events)).
/// This stream ends when the node has stopped.
///
/// Up to 16,384 events, or 64 MiB of keys and values, wait for a slow reader. Further ones are
/// dropped, and one [`Notice::Lagged`] with their number takes their place.
#[doc(alias = "Subscription")]
#[doc(alias = "Watcher")]
#[must_use = "dropping this ends the subscription"]
#[derive(Debug)]
pub struct Events {
    subscription: Subscription,
    /// For its timers.
    handle: Handle,
    yielding: Yielding,
}

impl Events {
    pub(super) fn subscribe(handle: &Handle, backlog: Backlog) -> Result<Events, TooManyWatchers> {
        let subscription = handle.subscribe(Some(backlog))?;
        Ok(Events { subscription, handle: handle.clone(), yielding: Yielding::default() })
    }

    fn poll(&mut self, context: &mut Context<'_>) -> Poll<Option<Notice>> {
        match self.subscription.poll(context) {
            Poll::Ready(None) => self.yielding.poll_end(context),
            polled => polled,
        }
    }

    /// Waits for the next event and returns it, or `None` when the node has stopped.
    ///
    /// # Cancellation
    /// Dropping the future loses no event.
    pub async fn next(&mut self) -> Option<Notice> {
        poll_fn(|context| self.poll(context)).await
    }

    /// Waits for the next event, for `span` at most, and returns it. Returns `None` if there was
    /// none in time, or if the node has stopped ([`is_over`](Events::is_over)).
    ///
    /// # Cancellation
    /// As [`next`](Events::next).
    pub async fn next_timeout(&mut self, span: Duration) -> Option<Notice> {
        let handle = self.handle.clone();
        handle.within(span, self.next()).await?
    }

    /// Returns the next event if one is waiting. Does not wait.
    pub fn try_next(&mut self) -> Option<Notice> {
        self.subscription.try_next()
    }

    /// Returns `true` if the node has stopped and all its events were read.
    pub fn is_over(&self) -> bool {
        self.subscription.is_over()
    }
}

impl Stream for Events {
    type Item = Notice;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Notice>> {
        self.get_mut().poll(context)
    }
}
