//! The events of a node.

use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

use diskeyval_host::{Notice, Subscription, within};
use futures_lite::Stream;

use crate::start::Timers;

/// The events of a node since the subscription, in order ([`Node::events`](crate::Node::events)). This stream ends when
/// the node has stopped.
///
/// Up to 16,384 events, or 64 MiB of keys and values, wait for a slow reader. Further ones are dropped, and one
/// [`Notice::Lagged`] with their number takes their place.
#[doc(alias = "Subscription")]
#[doc(alias = "Watcher")]
#[must_use = "dropping this ends the subscription"]
#[derive(Debug)]
pub struct Events(pub(crate) Subscription);

impl Events {
    /// Waits for the next event and returns it, or `None` when the node has stopped.
    ///
    /// # Cancellation
    /// Dropping the future loses no event.
    pub async fn next(&mut self) -> Option<Notice> {
        poll_fn(|context| self.0.poll(context)).await
    }

    /// Waits for the next event, for `span` at most, and returns it. Returns `None` if there was none in time, or if
    /// the node has stopped ([`is_over`](Events::is_over)).
    ///
    /// # Cancellation
    /// As [`next`](Events::next).
    pub async fn next_timeout(&mut self, span: Duration) -> Option<Notice> {
        within(&Timers, span, self.next()).await?
    }

    /// Returns the next event if one is waiting. Does not wait.
    pub fn try_next(&mut self) -> Option<Notice> {
        self.0.try_next()
    }

    /// Returns `true` if the node has stopped and all its events were read.
    pub fn is_over(&self) -> bool {
        self.0.is_over()
    }
}

impl Stream for Events {
    type Item = Notice;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Notice>> {
        self.0.poll(context)
    }
}
