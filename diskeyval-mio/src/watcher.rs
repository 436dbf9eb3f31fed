//! Watches of a range of keys.

use std::fmt;
use std::time::Duration;

use diskeyval_core::host::{self, WatchEvent, wait};
use diskeyval_core::{Error, Position, Update};

/// The updates of a range of keys, each once and in order. This iterator blocks until the next
/// event. [Details](host::Watcher)
#[doc(alias = "Subscription")]
#[must_use = "a watcher reports nothing unless it is asked for the next event"]
pub struct Watcher<U = Update>(pub(crate) host::Watcher<U>);

impl<U> Watcher<U> {
    /// Waits for the next event, for `span` at most, and returns it.
    /// [Details](host::Watcher::next_timeout)
    pub fn next_timeout(&mut self, span: Duration) -> Option<WatchEvent<U>> {
        wait(self.0.next_timeout(span))
    }

    /// Returns the next event if one has arrived. [Details](host::Watcher::try_next)
    pub fn try_next(&mut self) -> Option<WatchEvent<U>> {
        self.0.try_next()
    }

    /// Returns the position after the last event that was returned.
    /// [Details](host::Watcher::position)
    pub fn position(&self) -> Position {
        self.0.position()
    }

    /// Returns `true` if the events so far add up to one revision of the keys.
    /// [Details](host::Watcher::is_complete)
    pub fn is_complete(&self) -> bool {
        self.0.is_complete()
    }

    /// Returns `true` if the watch has ended, because the node has stopped for example, and all
    /// events were read. [Details](host::Watcher::is_over)
    pub fn is_over(&self) -> bool {
        self.0.is_over()
    }

    /// Returns why the watch has ended, or `None` while it goes on. [Details](host::Watcher::end)
    #[must_use = "this ends nothing: drop the watcher to end the watch"]
    pub fn end(&self) -> Option<&Error> {
        self.0.end()
    }
}

impl<U> Iterator for Watcher<U> {
    type Item = WatchEvent<U>;

    fn next(&mut self) -> Option<WatchEvent<U>> {
        wait(self.0.next())
    }
}

impl<U> fmt::Debug for Watcher<U> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
