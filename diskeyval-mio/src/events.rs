//! The events of a node.

use std::future::poll_fn;
use std::time::Duration;

use diskeyval_host::{Blocking, Notice, Subscription, wait, within};

/// The events of a node since the subscription, in order ([`Node::events`](crate::Node::events)). This iterator blocks
/// until the next event, and ends when the node has stopped.
///
/// Up to 16,384 events, or 64 MiB of keys and values, wait for a slow reader. Further ones are dropped, and one
/// [`Notice::Lagged`] with their number takes their place.
#[doc(alias = "Subscription")]
#[doc(alias = "Watcher")]
#[must_use = "dropping this ends the subscription"]
#[derive(Debug)]
pub struct Events(pub(crate) Subscription);

impl Events {
    /// Waits for the next event, for `span` at most, and returns it. Returns `None` if there was none in time, or if
    /// the node has stopped ([`is_over`](Events::is_over)).
    pub fn next_timeout(&mut self, span: Duration) -> Option<Notice> {
        wait(within(&Blocking, span, poll_fn(|context| self.0.poll(context))))?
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

impl Iterator for Events {
    type Item = Notice;

    fn next(&mut self) -> Option<Notice> {
        wait(poll_fn(|context| self.0.poll(context)))
    }
}
