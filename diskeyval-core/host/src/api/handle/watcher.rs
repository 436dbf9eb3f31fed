//! Watches of a range of keys.

use std::fmt;
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use diskeyval_proto::{Error, Position, Watched};

use super::{Handle, Pending, Sleep, answered};
use crate::api::watch::{WatchEvent, WatchState};

/// How long one request to the node waits for an update.
const WATCH_TIMEOUT: Duration = Duration::from_secs(10);

/// The pause before the node is asked again, if it could not answer.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// The updates of a range of keys, each once and in order.
pub struct Watcher {
    state: WatchState,
    handle: Handle,
    waiting: Waiting,
}

/// What a watcher without events waits for.
enum Waiting {
    /// The next request can be sent.
    Nothing,
    Answer(Pending<Watched>),
    Pause(Sleep),
}

impl Watcher {
    pub(super) fn new(state: WatchState, handle: &Handle) -> Watcher {
        Watcher { state, handle: handle.clone(), waiting: Waiting::Nothing }
    }

    /// Returns the position after the last event that was returned.
    pub fn position(&self) -> Position {
        self.state.position()
    }

    /// Returns `false` while there are present keys that were not returned yet, or further updates of the same batch.
    pub fn is_complete(&self) -> bool {
        self.state.is_complete()
    }

    /// Returns why the watch has ended, or `None` while it goes on.
    pub fn end(&self) -> Option<&Error> {
        self.state.end()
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
            if let Some(event) = self.state.next_event() {
                return Poll::Ready(Some(event));
            }
            if self.state.end().is_some() {
                return Poll::Ready(None);
            }
            self.waiting = match &mut self.waiting {
                Waiting::Nothing => {
                    self.handle.budget = self.handle.coalesced(WATCH_TIMEOUT);
                    Waiting::Answer(self.handle.ask(self.state.request(), answered!(Watched)))
                }
                Waiting::Answer(pending) => {
                    match self.state.answered(ready!(Pin::new(pending).poll(context))) {
                        true => Waiting::Nothing,
                        false => Waiting::Pause(self.handle.sleep(RETRY_PAUSE)),
                    }
                }
                Waiting::Pause(pause) => {
                    ready!(pause.as_mut().poll(context));
                    Waiting::Nothing
                }
            };
        }
    }
}

impl fmt::Debug for Watcher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Watcher").field("position", &self.state.position()).finish_non_exhaustive()
    }
}
