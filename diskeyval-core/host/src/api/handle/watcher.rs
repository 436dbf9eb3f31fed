//! Watches of a range of keys.

use std::fmt;
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::task::{Context, Poll, Waker, ready};
use std::time::Duration;

use diskeyval_proto::{Error, Position, Update, Watched};
use futures_core::Stream;

use super::{Handle, KeepAlive, Pending, Sleep, Yielding, answered};
use crate::api::watch::{WatchEvent, WatchState};

/// How long one request to the node waits for an update.
const WATCH_TIMEOUT: Duration = Duration::from_secs(10);

/// The pause before the node is asked again, if it could not answer.
const RETRY_PAUSE: Duration = Duration::from_millis(50);

/// The updates of a range of keys, each once and in order
/// ([`Store::watch`](crate::store::Store::watch)). This stream ends when the node has stopped, or
/// with another error that stays ([`end`](Watcher::end)).
///
/// A slow reader costs the node nothing: it continues from its [`position`](Watcher::position), and
/// gets a [`Gap`](WatchEvent::Gap) if the node no longer has all updates since
/// ([`Limits::history_bytes`](diskeyval_proto::Limits::history_bytes)).
///
/// The updates of a typed watch ([`Typed::watch`](crate::store::Typed::watch)) are
/// [`TypedUpdate`](crate::TypedUpdate)s.
///
/// A watcher keeps its client running, but not its node.
#[doc(alias = "Subscription")]
#[must_use = "a watcher reports nothing unless it is asked for the next event"]
pub struct Watcher<U = Update> {
    state: WatchState,
    handle: Handle,
    waiting: Waiting,
    yielding: Yielding,
    convert: fn(Update) -> U,
    keeps: KeepAlive,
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
        Watcher {
            state,
            handle: handle.clone(),
            waiting: Waiting::Nothing,
            yielding: Yielding::default(),
            convert: |update| update,
            keeps: None,
        }
    }

    pub(crate) fn keeping(self, keeps: KeepAlive) -> Watcher {
        Watcher { keeps, ..self }
    }

    /// Returns a watcher that passes each update through a function.
    pub(crate) fn converting<U>(self, convert: fn(Update) -> U) -> Watcher<U> {
        let Watcher { state, handle, waiting, yielding, keeps, .. } = self;
        Watcher { state, handle, waiting, yielding, convert, keeps }
    }
}

impl<U> Watcher<U> {
    /// Returns the position after the last event that was returned. Store it to continue later, on
    /// any node of the cluster, with [`Watch::after`](crate::Watch::after).
    pub fn position(&self) -> Position {
        self.state.position()
    }

    /// Returns `true` if the events so far add up to one revision of the keys. That is not so after
    /// a part of a batch, nor while there are [present keys](crate::Watch::with_present) that were
    /// not returned yet, at the beginning and after a [`Gap`](WatchEvent::Gap).
    pub fn is_complete(&self) -> bool {
        self.state.is_complete()
    }

    /// Returns why the watch has ended, or `None` while it goes on. An error that passes, such as a
    /// lost quorum, ends no watch.
    #[must_use = "this ends nothing: drop the watcher to end the watch"]
    pub fn end(&self) -> Option<&Error> {
        self.state.end()
    }

    /// Waits for the next event and returns it, or `None` when the watch has ended
    /// ([`end`](Watcher::end)).
    ///
    /// # Cancellation
    /// Dropping the future loses no event.
    pub async fn next(&mut self) -> Option<WatchEvent<U>> {
        poll_fn(|context| self.poll_next(context)).await
    }

    /// Waits for the next event, for `span` at most, and returns it. Returns `None` if there was
    /// none in time, or if the watch has ended ([`is_over`](Watcher::is_over)).
    ///
    /// # Cancellation
    /// As [`next`](Watcher::next).
    pub async fn next_timeout(&mut self, span: Duration) -> Option<WatchEvent<U>> {
        let handle = self.handle.clone();
        handle.within(span, self.next()).await.flatten()
    }

    /// Returns the next event if one has arrived. Does not wait.
    pub fn try_next(&mut self) -> Option<WatchEvent<U>> {
        match self.poll_next(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(event) => event,
            Poll::Pending => None,
        }
    }

    /// Returns `true` if the watch has ended, because the node has stopped for example, and all
    /// events were read.
    pub fn is_over(&self) -> bool {
        self.end().is_some()
    }

    /// Polls for the next event. `None` means that the watch has ended.
    pub fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<Option<WatchEvent<U>>> {
        loop {
            if let Some(event) = self.state.next_event() {
                return Poll::Ready(Some(event.map(self.convert)));
            }
            if self.state.end().is_some() {
                return self.yielding.poll_end(context);
            }
            self.waiting = match &mut self.waiting {
                Waiting::Nothing => {
                    self.handle.budget = self.handle.coalesced(WATCH_TIMEOUT);
                    Waiting::Answer(self.handle.ask(self.state.request(), answered!(Watched)))
                }
                Waiting::Answer(pending) => {
                    let answer = ready!(Pin::new(pending).poll(context));
                    if self.state.answered(answer) {
                        Waiting::Nothing
                    } else {
                        // The node may refuse at once, so a retry without a pause would spin.
                        Waiting::Pause(self.handle.sleep(RETRY_PAUSE))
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

impl<U> Stream for Watcher<U> {
    type Item = WatchEvent<U>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<WatchEvent<U>>> {
        Watcher::poll_next(self.get_mut(), context)
    }
}

impl<U> fmt::Debug for Watcher<U> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Watcher").field("position", &self.state.position()).finish_non_exhaustive()
    }
}
