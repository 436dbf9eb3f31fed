//! A transaction: the keys as one client sees them on a view, with its read set and its write set.
//!
//! One transaction serves the next requests of a client's pipeline. Each request is kept or undone as a whole.

mod delta;
mod events;
mod groups;
mod keyspace;
mod listing;
mod sets;

use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Change, Mutant, ViewExt, is};
use diskeyval_proto::{Expiry, MAX_OPERATIONS, View};

use crate::protocol::Failure;
use delta::Delta;
pub(crate) use delta::{Edited, Editor};
pub(crate) use events::{Event, events_of};
pub(crate) use groups::{Group, Groups, Uncommitted};
pub(crate) use keyspace::{DATABASES, Keyspace, RESERVED, locate};
use sets::Entry;
pub(crate) use sets::{Limits, OPERATION, ReadWriteSet};

pub(crate) struct Transaction<'t> {
    pub(crate) view: &'t View,
    pub(crate) limits: Limits,
    /// The changes of other clients on the same view. A key from there counts as an own change, since it is not committed yet.
    uncommitted: &'t Uncommitted,
    set: ReadWriteSet,
    /// The entries as they were before this request, and before each of its scripts.
    undo_log: Vec<(Bytes, Option<Entry>)>,
    /// The number of events before this request.
    events_before: usize,
    /// Counts requests and scripts. An entry is in the undo log once for each.
    savepoint: u64,
    /// The number of entries with a change.
    changes: usize,
    /// How many bytes edits have copied.
    pub(crate) copied: usize,
    /// Whether the transaction has used changes of other clients.
    pub(crate) depends_on_others: bool,
    /// How often this request has listed keys. No read set covers a list.
    pub(crate) listings: usize,
    /// Whether this request has asked for the revision of a change that is not committed.
    pub(crate) lacks_revision: bool,
}

/// A key of `WATCH`.
#[derive(Clone, Debug)]
pub(crate) struct WatchedKey {
    pub(crate) key: Bytes,
    /// The revision of the view on which the key was watched.
    pub(crate) since: u64,
    pub(crate) existed: bool,
}

impl<'t> Transaction<'t> {
    pub(crate) fn new(view: &'t View, uncommitted: &'t Uncommitted, limits: Limits) -> Transaction<'t> {
        Transaction {
            view,
            limits,
            uncommitted,
            set: ReadWriteSet::default(),
            undo_log: Vec::new(),
            events_before: 0,
            savepoint: 0,
            changes: 0,
            copied: 0,
            depends_on_others: false,
            listings: 0,
            lacks_revision: false,
        }
    }

    fn change_of(&self, key: &[u8]) -> Option<&Change> {
        self.set.entries.get(key).and_then(|entry| entry.access.change.as_ref())
    }

    /// Returns a copy of the entry of a key, to change it.
    fn entry(&mut self, key: &[u8]) -> Entry {
        let of_others = || self.uncommitted.get(key).inspect(|_| self.depends_on_others = true);
        self.set.entries.get(key).or_else(of_others).cloned().unwrap_or_default()
    }

    /// Replaces or removes the entry of a key. Returns the former entry.
    fn replace(&mut self, key: &Bytes, next: Option<Entry>) -> Option<Entry> {
        let has_change = |entry: &Option<Entry>| usize::from(entry.as_ref().is_some_and(Entry::has_change));
        self.changes += has_change(&next);
        let former = self.set.replace(key, next);
        self.changes -= has_change(&former);
        former
    }

    /// Replaces the entry of a key, so that this can be undone.
    fn record(&mut self, key: &Bytes, next: Entry) {
        let former = self.replace(key, Some(Entry { savepoint: self.savepoint, ..next }));
        if former.as_ref().is_none_or(|former| former.savepoint != self.savepoint) {
            self.undo_log.push((key.clone(), former));
        }
    }

    pub(crate) fn get(&mut self, key: &Bytes) -> Option<Bytes> {
        // No batch could check such a key, and none can set it.
        if key.len() > self.limits.max_key && self.view.find(key).is_none() {
            return None;
        }
        let mut entry = self.entry(key);
        let value = entry.access.get(|| self.view.find(key));
        self.record(key, entry);
        value
    }

    /// Returns the revision of a key, or `None` if the key is absent.
    pub(crate) fn revision(&mut self, key: &Bytes) -> Result<Option<u64>, Failure> {
        let exists = self.get(key).is_some();
        if exists && self.change_of(key).is_some() {
            self.lacks_revision = true;
            return Err(
                "ERR the key gets its revision when this request commits: ask in a later request".into()
            );
        }
        Ok(self.view.find(key).map(|found| found.revision).filter(|_| exists))
    }

    /// Returns `true` if a watched key has not changed. The commit checks that again.
    pub(crate) fn is_unchanged(&mut self, WatchedKey { key, since, existed }: &WatchedKey) -> bool {
        self.get(key);
        let Some(entry) = self.set.entries.get_mut(key) else { return !existed };
        entry.stays_absent |= !existed;
        !entry.has_change()
            && match self.view.find(key) {
                Some(found) => found.revision <= *since,
                None => {
                    !existed && (self.view.is_absent_since(key, *since) || is(Mutant::WatchMissesDeletions))
                }
            }
    }

    /// Returns how long a key still lives, by the clock of the store. `None`: it does not expire, or is absent.
    pub(crate) fn expires_in(&self, key: &Bytes) -> Option<Duration> {
        match self.change_of(key) {
            Some(Change::Set(_, Expiry::After(ttl))) => Some(*ttl),
            // The store lets a key live a millisecond longer than it was asked to.
            Some(Change::Set(_, Expiry::Keep)) | None => {
                Some(self.view.expires_in(key)?.saturating_sub(Duration::from_millis(1)))
            }
            Some(_) => None,
        }
    }

    /// Returns the revision of a key that this transaction has not changed.
    pub(crate) fn committed_revision(&self, key: &[u8]) -> Option<u64> {
        self.view.find(key).filter(|_| self.change_of(key).is_none()).map(|found| found.revision)
    }

    pub(crate) fn set(&mut self, key: &Bytes, value: Bytes, expiry: Expiry, event: Event) {
        self.write(key, Edited { value, delta: None }, expiry, event);
    }

    /// Replaces the value that `get` has returned by an edited one, which expires as before.
    pub(crate) fn edit(&mut self, key: &Bytes, edited: Edited, event: Event) {
        self.copied += edited.value.len();
        self.write(key, edited, Expiry::Keep, event);
    }

    /// Changes when a key expires. Returns `false` if the key is absent.
    pub(crate) fn expire(&mut self, key: &Bytes, expiry: Expiry) -> bool {
        let Some(value) = self.get(key) else { return false };
        let event = if expiry == Expiry::Never { Event::Persist } else { Event::Expire };
        self.write(key, Edited { delta: Some(Delta::whole(value.len())), value }, expiry, event);
        true
    }

    fn write(&mut self, key: &Bytes, Edited { value, delta }: Edited, expiry: Expiry, event: Event) {
        let mut entry = self.entry(key);
        if entry.has_change()
            && !(delta.is_some() && entry.delta.is_some() && is(Mutant::PatchKeepsChangedBytes))
        {
            entry.delta = entry.delta.zip(delta).map(|(first, second)| first.then(&second));
        } else {
            entry.delta = delta;
        }
        if expiry == Expiry::Keep && !entry.has_change() {
            // Later commands take the time to live from the view.
            entry.access.read = Some(self.view.find(key).map(|found| found.revision));
        }
        entry.access.set(value, expiry);
        self.record(key, entry);
        self.report(key, event);
    }

    /// Deletes a key. Returns whether it existed.
    pub(crate) fn delete(&mut self, key: &Bytes, event: Event) -> bool {
        let exists = self.get(key).is_some();
        if exists {
            let mut entry = self.entry(key);
            if self.view.find(key).is_none() {
                // By this condition, the commit says that the key came and went.
                entry.access.read = Some(None);
            }
            (entry.access.change, entry.delta) = (Some(Change::Deleted), None);
            self.record(key, entry);
            self.report(key, event);
        }
        exists
    }

    /// Adds an event of a key that has just changed.
    pub(crate) fn report(&mut self, key: &Bytes, event: Event) {
        self.set.events.push((key.clone(), event));
    }

    pub(crate) fn has_changes(&self) -> bool {
        self.changes > 0
    }

    /// Refuses to go on with a request whose changes no commit would take, before they fill the memory.
    pub(crate) fn check_memory(&self) -> Result<(), Failure> {
        match self.has_changes() && self.set.bytes > 2 * self.limits.max_batch() {
            true => {
                Err("ERR the keys and changes of the request take too many bytes: change less at once".into())
            }
            false => Ok(()),
        }
    }

    /// Checks that the changes fit into a batch. `is_shared`: they are those of several requests.
    pub(crate) fn check_size(&self, is_shared: bool) -> Result<(), Failure> {
        let keys = self.set.entries.len();
        if !self.has_changes() {
            Ok(())
        } else if keys > MAX_OPERATIONS {
            Err(format!("ERR a request can change {MAX_OPERATIONS} keys, and this one has {keys} with those that it reads").into())
        } else if is_shared && !self.set.size().can_be_shared(self.limits) {
            // The node checks the bytes of a single request itself.
            Err("ERR the changes take too many bytes".into())
        } else {
            Ok(())
        }
    }

    /// Ends a request. Its read set is of no interest if nothing has changed so far.
    pub(crate) fn keep(&mut self) {
        self.undo_log.clear();
        if !self.has_changes() {
            self.set.clear();
        }
        (self.savepoint, self.events_before) = (self.savepoint + 1, self.set.events.len());
        (self.listings, self.lacks_revision) = (0, false);
    }

    /// Forgets what the present request has read and changed.
    pub(crate) fn undo(&mut self) {
        self.set.events.truncate(self.events_before);
        while let Some((key, former)) = self.undo_log.pop() {
            self.replace(&key, former);
        }
    }

    /// Returns what has to be committed: nothing, if no key has changed.
    pub(crate) fn finish(self) -> ReadWriteSet {
        if self.has_changes() { self.set } else { ReadWriteSet::default() }
    }
}

/// The start of a script within its request.
#[cfg(feature = "scripts")]
pub(crate) struct Savepoint {
    undo_log: usize,
    events: usize,
}

#[cfg(feature = "scripts")]
impl Transaction<'_> {
    pub(crate) fn begin_script(&mut self) -> Savepoint {
        self.savepoint += 1;
        Savepoint { undo_log: self.undo_log.len(), events: self.set.events.len() }
    }

    /// Ends a script. The changes of a failed one are undone. Its reads stay in the read set, since the error depends on them.
    pub(crate) fn end_script(&mut self, start: &Savepoint, has_failed: bool) {
        if has_failed {
            self.set.events.truncate(start.events);
            for place in start.undo_log..self.undo_log.len() {
                let (key, former) = self.undo_log[place].clone();
                let former = former.or_else(|| self.uncommitted.get(&key).cloned()).unwrap_or_default();
                let mut entry = self.entry(&key);
                (entry.access.change, entry.delta) = (former.access.change, former.delta);
                self.replace(
                    &key,
                    Some(entry).filter(|entry| entry.access.read.is_some() || entry.has_change()),
                );
            }
        } else if self.has_changes() && is(Mutant::ScriptChecksNothing) {
            let changed = self.set.entries.values_mut().filter(|entry| entry.has_change());
            changed.for_each(|entry| entry.access.read = None);
        }
    }
}
