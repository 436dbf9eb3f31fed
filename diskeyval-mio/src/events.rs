//! The events of a node.

use std::time::Duration;

use diskeyval_core::host::{Notice, store, wait};

/// The events of a node since the subscription, in order. This iterator blocks until the next
/// event. [Details](store::Events)
#[doc(alias = "Subscription")]
#[doc(alias = "Watcher")]
#[must_use = "dropping this ends the subscription"]
#[derive(Debug)]
pub struct Events(pub(crate) store::Events);

impl Events {
    /// Waits for the next event, for `span` at most, and returns it.
    /// [Details](store::Events::next_timeout)
    pub fn next_timeout(&mut self, span: Duration) -> Option<Notice> {
        wait(self.0.next_timeout(span))
    }

    /// Returns the next event if one is waiting. [Details](store::Events::try_next)
    pub fn try_next(&mut self) -> Option<Notice> {
        self.0.try_next()
    }

    /// Returns `true` if the node has stopped and all its events were read.
    /// [Details](store::Events::is_over)
    pub fn is_over(&self) -> bool {
        self.0.is_over()
    }
}

impl Iterator for Events {
    type Item = Notice;

    fn next(&mut self) -> Option<Notice> {
        wait(self.0.next())
    }
}
