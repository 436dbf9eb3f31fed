//! A local copy of the keys with a prefix.
//!
//! 1. No thread or task belongs to a mirror: the driver applies each answer of its watch, and sends
//!    the next request. An answer has whole revisions, and readers see all of it or nothing.
//! 2. A reader deserializes a value when it first needs it. So the driver runs no deserializer of
//!    the program.

mod freshness;
mod view;

use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Mutant, is, mutate};
use diskeyval_proto::{Answer, Error, IntoBytes, KeyRange, Read, Request, Watched};
use event_listener::Event;
use serde::de::DeserializeOwned;

use super::pending::mismatched_answer;
use super::{Handle, KeepAlive, Promise, answered, lock, yield_if_due};
use crate::api::typed::{Decoder, Encoding};
use crate::driver::inbox::InboxMessage;
use crate::driver::node_state::StopReason;
use freshness::Freshness;
pub(super) use freshness::LatestRevision;
pub use view::MirrorView;

/// How long a watch waits for updates. Its answer shows that the copy has reached a revision.
const WATCH_TIMEOUT: Duration = Duration::from_secs(1);

/// The time limit of the read of the latest revision.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// A local copy of the keys with a prefix, which follows the store by itself
/// ([`Typed::mirror`](crate::store::Typed::mirror),
/// [`Store::mirror`](crate::store::Store::mirror)). This is the way to read configuration and
/// flags.
///
/// The copy is always of one revision: it never has a part of a batch. Any thread can read it
/// without waiting, also during an outage; [`age`](Mirror::age) says how stale it can be. A write
/// of this process may not be in it yet when the write returns.
///
/// Clones share the copy. A mirror keeps its client running, but not its node. After a
/// [gap](crate::WatchEvent::Gap), the node or client copies all its keys again, and does nothing
/// else meanwhile: mirror thousands of keys, not millions.
#[doc(alias = "cache")]
pub struct Mirror<T = Bytes> {
    shared: Arc<Shared<T>>,
    /// The number of changes up to the one that this clone has reported last.
    reported: u64,
    /// This is not in `shared`, which the driver may drop last.
    keeps: KeepAlive,
}

struct Shared<T> {
    handle: Handle,
    range: KeyRange,
    state: Mutex<State<T>>,
    changed: Event,
}

struct State<T> {
    view: MirrorView<T>,
    changes: u64,
    end: Option<Error>,
    freshness: Freshness,
}

impl Handle {
    /// Returns a local copy of the keys with a prefix.
    pub async fn mirror(&self, prefix: impl IntoBytes) -> Result<Mirror<Bytes>, Error> {
        self.mirror_with(KeyRange::prefix(prefix), |_, found| Ok(found.value.clone())).await
    }

    /// As [`mirror`](Handle::mirror), for values of a Rust type.
    pub async fn mirror_typed<T: DeserializeOwned + Send + Sync + 'static>(
        &self,
        prefix: impl IntoBytes,
        encoding: Encoding,
    ) -> Result<Mirror<T>, Error> {
        self.mirror_with(KeyRange::prefix(prefix), encoding.decoder()).await
    }

    async fn mirror_with<T: Send + Sync + 'static>(
        &self,
        range: KeyRange,
        decode: Decoder<T>,
    ) -> Result<Mirror<T>, Error> {
        let began = self.now();
        let request = Request::ViewOf { range: range.clone(), read: Read::Linearizable };
        let view = MirrorView::of(&self.ask(request, answered!(Viewed)).await?, &range, decode);
        let freshness = Freshness::new(began);
        let state = Mutex::new(State { view, changes: 0, end: None, freshness });
        let shared = Arc::new(Shared { handle: self.clone(), range, state, changed: Event::new() });
        self.shared.inbox.push(shared.next_watch());
        Ok(Mirror { shared, reported: 0, keeps: None })
    }
}

impl<T: Send + Sync + 'static> Shared<T> {
    /// Returns a request whose answer is applied, as long as the program has this mirror.
    fn next_watch(self: &Arc<Self>) -> InboxMessage<Promise> {
        let (weak, after) = (Arc::downgrade(self), lock(&self.state).view.position());
        let reply = Promise::with_callback(move |answer| {
            if let Some(shared) = weak.upgrade() {
                shared.watched(answer);
            }
        });
        let request = Request::Watch { range: self.range.clone(), after, with_keys: true };
        InboxMessage::Request { request, budget: self.handle.coalesced(WATCH_TIMEOUT), reply }
    }

    fn watched(self: &Arc<Self>, answer: Result<Answer, Error>) {
        let inbox = &self.handle.shared.inbox;
        let watched = answer.and_then(|answer| match answer {
            Answer::Watched(watched) => watched,
            _ => Err(mismatched_answer()),
        });
        match watched {
            Ok(watched) => self.apply(watched),
            Err(error) if error.is_retryable() => return inbox.postpone(self.next_watch()),
            Err(error) => {
                lock(&self.state).end = Some(error);
                self.changed.notify(usize::MAX);
                return;
            }
        }
        inbox.push(self.next_watch());
        if lock(&self.handle.shared.latest_revision).begin_read(self.handle.now()) {
            self.read_latest_revision();
        }
    }

    /// Sends the read for all mirrors. This mirror may be dropped before the answer.
    fn read_latest_revision(&self) {
        let latest = self.handle.shared.latest_revision.clone();
        let reply = Promise::with_callback(move |answer| {
            lock(&latest).end_read(if let Ok(Answer::Viewed(Ok(view))) = answer {
                Some(view.position())
            } else {
                None
            });
        });
        let no_keys = KeyRange::between(self.range.start().clone(), self.range.start().clone());
        let read = Read::Linearizable;
        mutate!(read, MirrorIsFreshAtOnce => Read::Local);
        self.handle.shared.inbox.ask(Request::ViewOf { range: no_keys, read }, READ_TIMEOUT, reply);
    }

    /// Builds the next view without holding the mutex, so that readers never wait for that.
    fn apply(&self, mut watched: Watched) {
        let mut next = lock(&self.state).view.clone();
        let is_changed =
            !matches!(&watched, Watched::Updates { updates, .. } if updates.is_empty());
        if let Watched::Gap { view } = &watched
            && is(Mutant::MirrorIgnoresGap)
        {
            watched = Watched::Updates { updates: Vec::new(), position: view.position() };
        }
        match watched {
            Watched::Updates { updates, position } => next.apply(updates, position),
            Watched::Gap { view } => next.reload(&view, &self.range),
        }
        let mut state = lock(&self.state);
        state.freshness.update(next.position(), lock(&self.handle.shared.latest_revision).reading);
        state.changes += u64::from(is_changed);
        let _former = std::mem::replace(&mut state.view, next);
        drop(state);
        if is_changed {
            self.changed.notify(usize::MAX);
        }
    }
}

impl<T> Mirror<T> {
    pub(crate) fn keeping(self, keeps: KeepAlive) -> Mirror<T> {
        Mirror { keeps, ..self }
    }

    /// Returns the value of a key, with its prefix, or `None` if there is no such key. Does not
    /// wait. To read several keys of one revision, use [`view`](Mirror::view).
    ///
    /// # Errors
    /// [`Refusal::Codec`](diskeyval_proto::Refusal::Codec) if the value is not a `T`.
    pub fn get(&self, key: impl AsRef<[u8]>) -> Result<Option<T>, Error>
    where
        T: Clone,
    {
        Ok(self.view().get(key)?.cloned())
    }

    /// Returns all keys at one revision. Does not wait, and copies no data.
    #[doc(alias = "snapshot")]
    pub fn view(&self) -> MirrorView<T> {
        lock(&self.shared.state).view.clone()
    }

    /// Returns how stale the copy is at most: it has every write that was acknowledged longer ago.
    /// Does not wait.
    ///
    /// Updates arrive at once, but the mirror makes sure of that only about once a second. So the
    /// age is up to 3 s in a healthy cluster. It grows while there is no contact with a majority,
    /// and after the node has stopped.
    #[doc(alias = "fresh")]
    #[doc(alias = "staleness")]
    pub fn age(&self) -> Duration {
        let State { view, freshness, .. } = &mut *lock(&self.shared.state);
        let as_of = freshness
            .update(view.position(), lock(&self.shared.handle.shared.latest_revision).reading);
        self.shared.handle.now().since(as_of)
    }

    /// Waits until the keys have changed since this clone has last returned them here, or since the
    /// mirror was created. Returns the latest keys, so a slow reader skips revisions.
    ///
    /// # Errors
    /// The mirror follows the store no longer, for example because its node has stopped. An outage
    /// is no error.
    ///
    /// # Cancellation
    /// Dropping the future loses no change.
    pub async fn changed(&mut self) -> Result<MirrorView<T>, Error> {
        let end = match self.next_view().await {
            Ok(view) => return Ok(view),
            Err(end) => end,
        };
        yield_if_due().await;
        Err(end)
    }

    async fn next_view(&mut self) -> Result<MirrorView<T>, Error> {
        if self.shared.handle.is_forked() {
            return Err(StopReason::FORKED.refusal().into());
        }
        loop {
            // Listens before it reads, so that no change is missed.
            let changed = self.shared.changed.listen();
            {
                let state = lock(&self.shared.state);
                if state.changes != self.reported {
                    self.reported = state.changes;
                    return Ok(state.view.clone());
                }
                state.end.clone().map_or(Ok(()), Err)?;
            }
            changed.await;
        }
    }
}

impl<T> Clone for Mirror<T> {
    fn clone(&self) -> Self {
        Mirror { shared: self.shared.clone(), reported: self.reported, keeps: self.keeps.clone() }
    }
}

impl<T> fmt::Debug for Mirror<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Mirror").field("view", &self.view()).finish_non_exhaustive()
    }
}
