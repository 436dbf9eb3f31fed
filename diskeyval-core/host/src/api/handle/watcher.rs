//! Watches of a range of keys.

use std::fmt;
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use diskeyval_proto::{Error, Position, Watched};

use super::{Handle, Pending, Sleep, answered};
use crate::{Feed, WatchEvent};

/// How long one request to the node waits for an update.
const WAIT: Duration = Duration::from_secs(10);

/// The pause before the node is asked again, if it could not answer.
const PAUSE: Duration = Duration::from_millis(50);

/// The updates of a range of keys, each once and in order.
pub struct Watcher {
    feed: Feed,
    handle: Handle,
    waits_for: WaitsFor,
}

/// What has to happen before there can be another event.
enum WaitsFor {
    /// Nothing: the node is to be asked.
    Nothing,
    Answer(Pending<Watched>),
    Pause(Sleep),
}

impl Watcher {
    pub(super) fn new(feed: Feed, handle: &Handle) -> Watcher {
        Watcher { feed, handle: handle.with_timeout(WAIT), waits_for: WaitsFor::Nothing }
    }

    /// Returns the position after the last event that was returned.
    pub fn position(&self) -> Position {
        self.feed.position()
    }

    /// Returns `false` while there are present keys that were not returned yet.
    pub fn is_complete(&self) -> bool {
        self.feed.is_complete()
    }

    /// Returns why the watch has ended, or `None` while it goes on.
    pub fn end(&self) -> Option<&Error> {
        self.feed.end()
    }

    /// Waits for the next event. Returns `None` when the watch has ended.
    pub async fn next(&mut self) -> Option<WatchEvent> {
        poll_fn(|context| self.poll_next(context)).await
    }

    /// Waits for the next event, for `span` at most.
    pub async fn next_timeout(&mut self, span: Duration) -> Option<WatchEvent> {
        let handle = self.handle.clone();
        handle.within(span, self.next()).await.flatten()
    }

    /// Polls for the next event. `None` means that the watch has ended.
    pub fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<Option<WatchEvent>> {
        loop {
            if let Some(event) = self.feed.next_event() {
                return Poll::Ready(Some(event));
            }
            if self.feed.end().is_some() {
                return Poll::Ready(None);
            }
            self.waits_for = match &mut self.waits_for {
                WaitsFor::Nothing => {
                    WaitsFor::Answer(self.handle.ask(self.feed.request(), answered!(Watched)))
                }
                WaitsFor::Answer(pending) => {
                    match self.feed.answered(ready!(Pin::new(pending).poll(context))) {
                        true => WaitsFor::Nothing,
                        false => WaitsFor::Pause(self.handle.sleep(PAUSE)),
                    }
                }
                WaitsFor::Pause(pause) => {
                    ready!(pause.as_mut().poll(context));
                    WaitsFor::Nothing
                }
            };
        }
    }
}

impl fmt::Debug for Watcher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Watcher").field("position", &self.feed.position()).finish_non_exhaustive()
    }
}
