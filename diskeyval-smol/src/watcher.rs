//! Watches of a range of keys.

use std::fmt;
use std::pin::Pin;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use diskeyval_core::host::{self, WatchEvent};
use diskeyval_core::{Error, Position, Update};
use futures_lite::Stream;

use crate::store::{KeepsClient, Store};

/// The updates of a range of keys, each once and in order ([`Node::watch`](crate::Node::watch)). This stream ends when the node has
/// stopped, or with another error that stays ([`end`](Watcher::end)).
///
/// A slow reader costs the node nothing: it continues from its [`position`](Watcher::position), and gets a
/// [`Gap`](WatchEvent::Gap) if the node no longer has all updates since
/// ([`Limits::history_bytes`](crate::Limits::history_bytes)).
///
/// The updates of a typed watch ([`Typed::watch`](crate::Typed::watch)) are [`TypedUpdate`](crate::TypedUpdate)s.
///
/// A watcher keeps its client running, but not its node.
#[doc(alias = "Subscription")]
#[must_use = "a watcher reports nothing unless it is asked for the next event"]
pub struct Watcher<U = Update> {
    watcher: host::Watcher,
    convert: fn(Update) -> U,
    _keeps: KeepsClient,
}

impl<U: From<Update>> Watcher<U> {
    pub(crate) fn new<K>(watcher: host::Watcher, convert: fn(Update) -> U, store: &Store<K>) -> Watcher<U> {
        Watcher { watcher, convert, _keeps: store.keep_client() }
    }

    /// Waits for the next event and returns it, or `None` when the watch has ended ([`end`](Watcher::end)).
    ///
    /// # Cancellation
    /// Dropping the future loses no event.
    pub async fn next(&mut self) -> Option<WatchEvent<U>> {
        self.watcher.next().await.map(|event| event.map(self.convert))
    }

    /// Waits for the next event, for `span` at most, and returns it. Returns `None` if there was none in time, or if the watch
    /// has ended ([`is_over`](Watcher::is_over)).
    ///
    /// # Cancellation
    /// As [`next`](Watcher::next).
    pub async fn next_timeout(&mut self, span: Duration) -> Option<WatchEvent<U>> {
        self.watcher.next_timeout(span).await.map(|event| event.map(self.convert))
    }

    /// Returns the next event if one has arrived. Does not wait.
    pub fn try_next(&mut self) -> Option<WatchEvent<U>> {
        match self.watcher.poll_next(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(event) => event.map(|event| event.map(self.convert)),
            Poll::Pending => None,
        }
    }

    /// Returns the position after the last event that was returned. Store it to continue later, on any node of the cluster, with
    /// [`Watch::after`](crate::Watch::after).
    pub fn position(&self) -> Position {
        self.watcher.position()
    }

    /// Returns `true` if the events so far add up to one revision of the keys. That is not so after a part of a batch, nor while there
    /// are [present keys](crate::Watch::with_present) that were not returned yet, at the beginning and after a [`Gap`](WatchEvent::Gap).
    pub fn is_complete(&self) -> bool {
        self.watcher.is_complete()
    }

    /// Returns `true` if the watch has ended, because the node has stopped for example, and all events were read.
    pub fn is_over(&self) -> bool {
        self.watcher.end().is_some()
    }

    /// Returns why the watch has ended, or `None` while it goes on. An error that passes, such as a lost quorum, ends no watch.
    #[must_use = "this ends nothing: drop the watcher to end the watch"]
    pub fn end(&self) -> Option<&Error> {
        self.watcher.end()
    }
}

impl<U: From<Update>> Stream for Watcher<U> {
    type Item = WatchEvent<U>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<WatchEvent<U>>> {
        self.watcher.poll_next(context).map(|event| event.map(|event| event.map(self.convert)))
    }
}

impl<U> fmt::Debug for Watcher<U> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Watcher").field("position", &self.watcher.position()).finish_non_exhaustive()
    }
}
