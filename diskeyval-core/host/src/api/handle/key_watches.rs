//! Watches of the keys in the queues of locks: a process watches its own key, and the key that it
//! waits for.
//!
//! 1. A watch ends with the first change of its key. No thread or task waits for that: the driver
//!    handles each answer, and sends the next request.
//! 2. All callers that watch a key share one request. So callers that give up leave one request at
//!    most, which ends with the key.
//! 3. A node takes a limited number of requests from a client, which needs some to renew its
//!    leases. So the keys beyond [`MAX_SEPARATE`] share one request for the queues of all locks.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::ViewExt;
use diskeyval_proto::{Answer, Error, KeyRange, Position, Read, Request, Update, View, Watched};
use event_listener::Event;

use super::{Handle, NodeShared, Promise, lock};
use crate::api::lock_queue::QUEUES;
use crate::driver::inbox::InboxMessage;

/// The largest number of keys that have a request of their own.
const MAX_SEPARATE: usize = 256;

/// How long one request waits for a change.
const WATCH_TIMEOUT: Duration = Duration::from_secs(60);

/// The time limit of all other requests.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(5);

/// The watch of one key at one revision.
#[derive(Debug, Default)]
pub(super) struct KeyWatch {
    end: OnceLock<Result<(), Error>>,
    ended: Event,
}

impl KeyWatch {
    /// Returns `true` if the key has changed, or cannot be watched any more.
    pub(super) fn has_ended(&self) -> bool {
        self.end.get().is_some()
    }

    /// Returns `true` if the key is known to have changed.
    pub(super) fn is_changed(&self) -> bool {
        matches!(self.end.get(), Some(Ok(())))
    }

    /// Waits until the key has changed. Returns an error if the key cannot be watched any more.
    pub(super) async fn wait(&self) -> Result<(), Error> {
        loop {
            // Listens before it reads, so that no change is missed.
            let ended = self.ended.listen();
            if let Some(end) = self.end.get() {
                return end.clone();
            }
            ended.await;
        }
    }
}

/// The keys that a node or client watches for its locks.
#[derive(Default)]
pub(super) struct KeyWatches(Mutex<State>);

/// A key and its revision.
type Version = (Bytes, u64);

#[derive(Default)]
struct State {
    /// The keys that have a request of their own.
    separate: BTreeMap<Version, Entry>,
    /// The keys that share a request.
    shared: BTreeMap<Version, Entry>,
    /// The revision up to which the shared request has reported. `None`: there is no such request.
    shared_up_to: Option<u64>,
    /// The client has no right to read the queues of all locks.
    is_sharing_refused: bool,
}

#[derive(Default)]
struct Entry {
    watch: Arc<KeyWatch>,
    /// The number of the lease of this process that is lost when the key changes.
    lease: Option<u64>,
}

/// The keys that a request is for.
enum Scope {
    Separate(Version),
    Shared,
    /// A key that joins the shared request, and may have changed before. No other request follows.
    Joining(Version),
}

/// The request that comes next.
enum NextRequest {
    /// Waits for updates after a position.
    Watch(Position),
    /// Reads the keys.
    Read,
    /// Reads the keys after a pause.
    ReadLater,
}

/// How a watched key has changed.
#[derive(Clone)]
enum KeyChange {
    Deleted,
    Overwritten,
    Unknown(Error),
}

/// The consequences of an answer. They are carried out after the mutex is released, since a request
/// can be refused at once.
#[derive(Default)]
struct Actions {
    ended: Vec<(Bytes, Entry, KeyChange)>,
    requests: Vec<(Scope, NextRequest)>,
}

impl Handle {
    /// Watches a key that still had its revision at `seen`. The lease with the number `lease` is
    /// ended when the key changes.
    pub(super) fn watch_key(
        &self,
        version: Version,
        seen: Position,
        lease: Option<u64>,
    ) -> Arc<KeyWatch> {
        let mut actions = Actions::default();
        let watch = lock(&self.shared.key_watches.0).add(version, seen, lease, &mut actions);
        actions.perform(&self.shared);
        watch
    }
}

impl State {
    fn add(
        &mut self,
        version: Version,
        seen: Position,
        lease: Option<u64>,
        actions: &mut Actions,
    ) -> Arc<KeyWatch> {
        if let Some(entry) = self.separate.get_mut(&version).or(self.shared.get_mut(&version)) {
            entry.lease = entry.lease.or(lease);
            return entry.watch.clone();
        }
        let watch = Arc::<KeyWatch>::default();
        let entry = Entry { watch: watch.clone(), lease };
        if self.separate.len() < MAX_SEPARATE || self.is_sharing_refused {
            self.separate.insert(version.clone(), entry);
            actions.requests.push((Scope::Separate(version), NextRequest::Watch(seen)));
            return watch;
        }
        self.shared.insert(version.clone(), entry);
        match self.shared_up_to {
            None => {
                self.shared_up_to = Some(seen.revision());
                actions.requests.push((Scope::Shared, NextRequest::Watch(seen)));
            }
            Some(up_to) if up_to > seen.revision() => {
                actions.requests.push((Scope::Joining(version), NextRequest::Read));
            }
            Some(_) => {}
        }
        watch
    }

    fn keys_of(&mut self, scope: &Scope) -> &mut BTreeMap<Version, Entry> {
        match scope {
            Scope::Separate(_) => &mut self.separate,
            Scope::Shared | Scope::Joining(_) => &mut self.shared,
        }
    }

    /// Ends the watches of a scope whose keys have changed, and drops the watches that have no
    /// caller any more.
    fn end_if(
        &mut self,
        scope: &Scope,
        actions: &mut Actions,
        change: impl Fn(&Version) -> Option<KeyChange>,
    ) {
        let versions: Vec<Version> = match scope {
            Scope::Separate(version) | Scope::Joining(version) => [version.clone()].into(),
            Scope::Shared => self.shared.keys().cloned().collect(),
        };
        let keys = self.keys_of(scope);
        for version in versions {
            if let Some(change) = change(&version) {
                actions.ended.extend(keys.remove(&version).map(|entry| (version.0, entry, change)));
            } else if keys.get(&version).is_some_and(|entry| Arc::strong_count(&entry.watch) == 1) {
                keys.remove(&version);
            }
        }
    }

    fn apply_updates(&mut self, scope: &Scope, updates: Vec<Update>, actions: &mut Actions) {
        if updates.is_empty() {
            return self.end_if(scope, actions, |_| None);
        }
        for Update { key, value, revision, .. } in updates {
            let change = if value.is_some() { KeyChange::Overwritten } else { KeyChange::Deleted };
            let earlier =
                self.keys_of(scope).extract_if((key.clone(), 0)..(key, revision), |_, _| true);
            actions.ended.extend(earlier.map(|((key, _), entry)| (key, entry, change.clone())));
        }
    }

    fn apply_view(&mut self, scope: &Scope, view: &View, actions: &mut Actions) {
        self.end_if(scope, actions, |(key, revision)| match view.find(key) {
            _ if view.revision() < *revision => None,
            Some(found) => (found.revision != *revision).then_some(KeyChange::Overwritten),
            None => Some(KeyChange::Deleted),
        });
    }

    fn apply_answer(
        &mut self,
        scope: Scope,
        answer: Result<Watched, Error>,
        actions: &mut Actions,
    ) {
        let next = match answer {
            Ok(Watched::Updates { updates, position }) => {
                self.apply_updates(&scope, updates, actions);
                NextRequest::Watch(position)
            }
            Ok(Watched::Gap { view }) => {
                self.apply_view(&scope, &view, actions);
                NextRequest::Watch(view.position())
            }
            Err(error) if error.is_retryable() => NextRequest::ReadLater,
            Err(_) if matches!(scope, Scope::Shared) => return self.stop_sharing(actions),
            Err(error) => {
                return self.end_if(&scope, actions, |_| Some(KeyChange::Unknown(error.clone())));
            }
        };
        let is_needed = match (&scope, &next) {
            (Scope::Separate(version), _) => self.separate.contains_key(version),
            (Scope::Joining(_), NextRequest::Watch(_)) => false,
            (Scope::Joining(version), NextRequest::Read | NextRequest::ReadLater) => {
                self.shared.contains_key(version)
            }
            (Scope::Shared, _) if self.shared.is_empty() => {
                self.shared_up_to = None;
                false
            }
            (Scope::Shared, NextRequest::Watch(position)) => {
                self.shared_up_to = Some(position.revision());
                true
            }
            (Scope::Shared, NextRequest::Read | NextRequest::ReadLater) => true,
        };
        actions.requests.extend(is_needed.then_some((scope, next)));
    }

    /// Gives each key a request of its own.
    fn stop_sharing(&mut self, actions: &mut Actions) {
        (self.is_sharing_refused, self.shared_up_to) = (true, None);
        let requests =
            self.shared.keys().map(|version| (Scope::Separate(version.clone()), NextRequest::Read));
        actions.requests.extend(requests);
        self.separate.append(&mut self.shared);
    }
}

impl Actions {
    fn perform(self, shared: &Arc<NodeShared>) {
        for (key, Entry { watch, lease }, change) in self.ended {
            let end =
                if let KeyChange::Unknown(error) = &change { Err(error.clone()) } else { Ok(()) };
            watch.end.get_or_init(|| end);
            watch.ended.notify(usize::MAX);
            let Some(number) = lease else { continue };
            shared.published.wake_lease(number);
            // The key may still hold the lock, so only the program releases it.
            if matches!(change, KeyChange::Unknown(_)) {
                continue;
            }
            // The answers are not needed: a lease that is not renewed expires.
            let handle = Handle::new(shared.clone(), REQUEST_TIMEOUT);
            // After an unlock, the node has given up the lease before it reports the deletion.
            if shared.published.read(|state| state.keeps_lease(number)) {
                drop(handle.end_lease(number));
            }
            if matches!(change, KeyChange::Overwritten) {
                // The key may have left its lease, and would block the lock for ever.
                drop(handle.delete(key));
            }
        }
        for (scope, step) in self.requests {
            send(shared, scope, &step);
        }
    }
}

fn send(shared: &Arc<NodeShared>, scope: Scope, step: &NextRequest) {
    let range = match &scope {
        Scope::Separate((key, _)) | Scope::Joining((key, _)) => KeyRange::one(key.clone()),
        Scope::Shared => KeyRange::prefix(QUEUES),
    };
    let (request, budget) = match step {
        NextRequest::Watch(after) => {
            (Request::Watch { range, after: *after, with_keys: true }, WATCH_TIMEOUT)
        }
        NextRequest::Read | NextRequest::ReadLater => {
            (Request::ViewOf { range, read: Read::Local }, REQUEST_TIMEOUT)
        }
    };
    // The shared state owns its waiting requests.
    let weak = Arc::downgrade(shared);
    let reply = Promise::with_callback(move |answer| handle_answer(&weak, scope, answer));
    match step {
        NextRequest::Watch(_) | NextRequest::Read => shared.inbox.ask(request, budget, reply),
        NextRequest::ReadLater => {
            shared.inbox.postpone(InboxMessage::Request { request, budget, reply })
        }
    }
}

fn handle_answer(shared: &Weak<NodeShared>, scope: Scope, answer: Result<Answer, Error>) {
    let Some(shared) = shared.upgrade() else { return };
    let answer = answer.and_then(|answer| match answer {
        Answer::Watched(watched) => watched,
        Answer::Viewed(view) => view.map(|view| Watched::Gap { view }),
        _ => Err(super::pending::mismatched_answer()),
    });
    let mut actions = Actions::default();
    lock(&shared.key_watches.0).apply_answer(scope, answer, &mut actions);
    actions.perform(&shared);
}
