//! A transaction: the keys as one client sees them on a view, with its read set and its write set.
//!
//! One transaction serves the next requests of a client's pipeline. Each request is kept or undone
//! as a whole. A transaction has one update for each key, so it ends before a request that changes
//! a key again.

mod chain;
mod delta;
mod edits;
mod events;
mod groups;
mod keyspace;
mod listing;
mod sets;

use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Change, ViewExt, mutate};
#[cfg(feature = "scripts")]
use diskeyval_proto::internal::{Mutant, is};
use diskeyval_proto::{Expiry, MAX_OPERATIONS, View};

use crate::protocol::Failure;
pub(crate) use chain::{Link, MAX_LINKS, PREDECESSOR};
use delta::Delta;
pub(crate) use delta::Edit;
pub(crate) use edits::Edited;
pub(crate) use events::{Event, events_of};
pub(crate) use groups::{Group, Groups, Uncommitted};
pub(crate) use keyspace::{DATABASES, Keyspace, RESERVED, locate};
use listing::Count;
use sets::Entry;
pub(crate) use sets::{Limits, OPERATION, ReadWriteSet};

pub(crate) struct Transaction<'t> {
    pub(crate) view: &'t View,
    pub(crate) limits: Limits,
    /// The changes of earlier transactions on the same view.
    uncommitted: &'t Uncommitted,
    set: ReadWriteSet,
    /// The entries as they were before this request, and before each of its scripts.
    undo_log: Vec<(Bytes, Option<Entry>)>,
    /// For the places in the undo log whose value was edited in place, the edit that restores it.
    inverses: Vec<(usize, Edit)>,
    /// The number of events before this request.
    events_before: usize,
    /// Counts requests and scripts. An entry is in the undo log once for each.
    savepoint: u64,
    /// The first savepoint of this request.
    first_savepoint: u64,
    /// Counts requests.
    request: u64,
    /// The number of entries with a change.
    changes: usize,
    /// The number of keys, once a command has asked for it.
    count: Option<Count>,
    /// Whether this request has read more keys than a commit can check. The read set lacks the
    /// later ones.
    has_read_too_many: bool,
    /// How many bytes edits have copied.
    pub(crate) copied: usize,
    /// Whether a request has asked when a key expires.
    pub(crate) has_read_expiry: bool,
    /// Whether the transaction has used keys that earlier transactions have changed, or has to
    /// follow one.
    pub(crate) depends_on_others: bool,
    /// Whether the view may be stale, so that a commit has to check all that was read.
    pub(crate) is_unconfirmed: bool,
    /// Whether this request has changed a key that an earlier request of the transaction has
    /// changed.
    pub(crate) changes_again: bool,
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
    pub(crate) fn new(
        view: &'t View,
        uncommitted: &'t Uncommitted,
        limits: Limits,
    ) -> Transaction<'t> {
        Transaction {
            view,
            limits,
            uncommitted,
            set: ReadWriteSet::default(),
            undo_log: Vec::new(),
            inverses: Vec::new(),
            events_before: 0,
            savepoint: 0,
            first_savepoint: 0,
            request: 0,
            changes: 0,
            count: None,
            has_read_too_many: false,
            changes_again: false,
            copied: 0,
            has_read_expiry: false,
            depends_on_others: false,
            is_unconfirmed: false,
            listings: 0,
            lacks_revision: false,
        }
    }

    fn change_of(&self, key: &[u8]) -> Option<&Change> {
        self.set.entries.get(key).and_then(|entry| entry.access.change.as_ref())
    }

    /// Returns a copy of the entry of a key, to change it.
    fn entry(&mut self, key: &[u8]) -> Entry {
        self.depends_on_others |= self.uncommitted.get(key).is_some();
        self.set.entries.get(key).cloned().unwrap_or_default()
    }

    /// Returns the value of a key from before this transaction, and notes in its entry that the
    /// commit has to check it.
    fn read(&self, key: &[u8], entry: &mut Entry) -> Option<Bytes> {
        if let Some(changed) = self.uncommitted.get(key) {
            entry.access.read = Some(changed.value.as_ref().map(|_| PREDECESSOR));
            entry.uncommitted.clone_from(&changed.value);
            return changed.value.clone();
        }
        let found = self.view.find(key);
        entry.access.read = Some(found.map(|found| found.revision));
        found.map(|found| found.to_bytes())
    }

    /// Returns `true` if this transaction or an earlier one has changed a key.
    fn is_changed(&self, key: &[u8]) -> bool {
        self.change_of(key).is_some() || self.uncommitted.get(key).is_some()
    }

    /// Notes that this request is about to change the key of an entry.
    fn note_change(&mut self, entry: &mut Entry, may_merge: bool) {
        if !entry.has_change() {
            entry.changed_by = self.request;
        }
        self.changes_again |= entry.changed_by != self.request && !may_merge;
    }

    /// Replaces or removes the entry of a key. Returns the former entry.
    fn replace(&mut self, key: &Bytes, next: Option<Entry>) -> Option<Entry> {
        let has_change =
            |entry: &Option<Entry>| usize::from(entry.as_ref().is_some_and(Entry::has_change));
        self.changes += has_change(&next);
        if self.count.is_some() {
            self.recount(key, next.as_ref());
        }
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
        if entry.has_change() {
            return entry.access.get(|| None);
        }
        let is_noted = entry.access.read.is_some();
        let value = self.read(key, &mut entry);
        if !is_noted && self.set.entries.len() > MAX_OPERATIONS {
            self.has_read_too_many = true;
        } else if !is_noted {
            self.record(key, entry);
        }
        value
    }

    /// Returns the revision of a key, or `None` if the key is absent.
    pub(crate) fn revision(&mut self, key: &Bytes) -> Result<Option<u64>, Failure> {
        let exists = self.get(key).is_some();
        if exists && self.is_changed(key) {
            self.lacks_revision = true;
            return Err("ERR the key gets its revision when this request commits: ask in a later \
                        request"
                .into());
        }
        Ok(self.view.find(key).map(|found| found.revision).filter(|_| exists))
    }

    /// Returns `true` if a watched key has not changed. The commit checks that again.
    pub(crate) fn is_unchanged(&mut self, WatchedKey { key, since, existed }: &WatchedKey) -> bool {
        self.get(key);
        if self.is_changed(key) {
            return false;
        }
        let Some(entry) = self.set.entries.get_mut(key) else { return !existed };
        entry.stays_absent |= !existed;
        match self.view.find(key) {
            Some(found) => found.revision <= *since,
            None => {
                let is_unchanged = !existed && self.view.is_absent_since(key, *since);
                mutate!(is_unchanged, WatchMissesDeletions => !existed);
                is_unchanged
            }
        }
    }

    /// Returns how long a key still lives, by the clock of the store. `None`: it does not expire,
    /// or is absent.
    pub(crate) fn expires_in(&mut self, key: &Bytes) -> Option<Duration> {
        self.has_read_expiry = true;
        let mut expiry = match self.change_of(key) {
            Some(Change::Set(_, expiry)) => *expiry,
            Some(Change::Deleted) => Expiry::Never,
            None => Expiry::Keep,
        };
        if let Some(changed) = self.uncommitted.get(key).filter(|_| expiry == Expiry::Keep) {
            (expiry, self.set.has_read_uncommitted_expiry) = (changed.expiry, true);
        }
        match expiry {
            Expiry::After(ttl) => Some(ttl),
            // The store lets a key live a millisecond longer than it was asked to.
            Expiry::Keep => {
                Some(self.view.expires_in(key)?.saturating_sub(Duration::from_millis(1)))
            }
            _ => None,
        }
    }

    /// Returns the revision of a key that no transaction has changed.
    pub(crate) fn committed_revision(&self, key: &[u8]) -> Option<u64> {
        self.view.find(key).filter(|_| !self.is_changed(key)).map(|found| found.revision)
    }

    pub(crate) fn set(&mut self, key: &Bytes, value: Bytes, expiry: Expiry, event: Event) {
        self.write(key, (value, None), expiry, event, false);
    }

    /// Changes when a key expires. Returns `false` if the key is absent.
    pub(crate) fn expire(&mut self, key: &Bytes, expiry: Expiry) -> bool {
        let Some(value) = self.get(key) else { return false };
        let event = if expiry == Expiry::Never { Event::Persist } else { Event::Expire };
        let delta = Delta::whole(value.len());
        self.write(key, (value, Some(delta)), expiry, event, false);
        true
    }

    /// `may_merge`: the change may share an update with that of an earlier request.
    fn write(
        &mut self,
        key: &Bytes,
        (value, delta): (Bytes, Option<Delta>),
        expiry: Expiry,
        event: Event,
        may_merge: bool,
    ) {
        let mut entry = self.entry(key);
        self.note_change(&mut entry, may_merge);
        let follows_change = entry.has_change();
        mutate!(
            follows_change,
            PatchKeepsChangedBytes => follows_change && (delta.is_none() || entry.delta.is_none())
        );
        if follows_change {
            entry.delta = entry.delta.zip(delta).map(|(first, second)| first.then(&second));
        } else {
            entry.delta = delta;
        }
        if expiry == Expiry::Keep && !entry.has_change() && entry.access.read.is_none() {
            // Later commands rely on the time to live that the key has had.
            self.read(key, &mut entry);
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
            self.note_change(&mut entry, false);
            let changed = self.uncommitted.get(key);
            if changed
                .map_or_else(|| self.view.find(key).is_none(), |changed| changed.value.is_none())
            {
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

    /// Returns `true` if the replies have to wait for a commit.
    pub(crate) fn needs_commit(&self) -> bool {
        let needs_commit = self.changes > 0 || self.depends_on_others;
        let may_be_stale = !needs_commit && self.is_unconfirmed;
        mutate!(may_be_stale, RedisTrustsLocalView => false);
        needs_commit || may_be_stale
    }

    /// Refuses to go on with a request whose changes no commit would take, before they fill the
    /// memory.
    pub(crate) fn check_memory(&self) -> Result<(), Failure> {
        match self.needs_commit() && self.set.bytes > 2 * self.limits.max_batch() {
            true => Err("ERR the keys and changes of the request take too many bytes: change \
                         less at once"
                .into()),
            false => Ok(()),
        }
    }

    /// Checks that the changes fit into a batch. `is_shared`: they are those of several requests.
    pub(crate) fn check_size(&self, is_shared: bool) -> Result<(), Failure> {
        let keys = self.set.entries.len();
        if !self.needs_commit() {
            Ok(())
        } else if self.has_read_too_many {
            Err(format!(
                "ERR a request can change {MAX_OPERATIONS} keys, and this one has more with those \
                 that it reads"
            )
            .into())
        } else if keys > MAX_OPERATIONS {
            Err(format!(
                "ERR a request can change {MAX_OPERATIONS} keys, and this one has {keys} with \
                 those that it reads"
            )
            .into())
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
        self.inverses.clear();
        if !self.needs_commit() {
            self.set.clear();
        }
        (self.savepoint, self.events_before) = (self.savepoint + 1, self.set.events.len());
        self.first_savepoint = self.savepoint;
        (self.listings, self.lacks_revision, self.changes_again) = (0, false, false);
        (self.request, self.has_read_too_many) = (self.request + 1, false);
    }

    /// Forgets what the present request has read and changed.
    pub(crate) fn undo(&mut self) {
        self.restore_undo_log();
        self.set.events.truncate(self.events_before);
        while let Some((key, former)) = self.undo_log.pop() {
            self.replace(&key, former);
        }
    }

    /// Returns what has to be committed, if anything.
    pub(crate) fn finish(self) -> Option<ReadWriteSet> {
        self.needs_commit().then_some(self.set)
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

    /// Ends a script. The changes of a failed one are undone. Its reads stay in the read set, since
    /// the error depends on them.
    pub(crate) fn end_script(&mut self, start: &Savepoint, has_failed: bool) {
        // The places in the undo log change below.
        self.restore_undo_log();
        if has_failed {
            self.set.events.truncate(start.events);
            for place in start.undo_log..self.undo_log.len() {
                let (key, former) = self.undo_log[place].clone();
                let former = former.unwrap_or_default();
                let mut entry = self.entry(&key);
                (entry.access.change, entry.delta) = (former.access.change, former.delta);
                self.replace(
                    &key,
                    Some(entry).filter(|entry| entry.access.read.is_some() || entry.has_change()),
                );
            }
        } else if self.changes > 0 && is(Mutant::ScriptChecksNothing) {
            let changed = self.set.entries.values_mut().filter(|entry| entry.has_change());
            changed.for_each(|entry| entry.access.read = None);
        }
        // The request needs only the first version of each entry. Many scripts could keep one each
        // of a large value.
        let mut own = self.undo_log.split_off(start.undo_log);
        own.retain(|(_, former)| {
            former.as_ref().is_none_or(|former| former.savepoint < self.first_savepoint)
        });
        self.undo_log.append(&mut own);
    }
}
