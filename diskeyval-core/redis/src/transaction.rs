//! The keys as one client sees them while its requests are carried out: a view, with its own changes on top.
//!
//! Requests that read and then write commit their changes on condition that all keys that they have read are still the same.
//! If they are not, the requests are carried out again.

use alloc::borrow::Cow;
use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::ToString;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Access, Action, Change, Condition, KeyRangeExt, Mutant, OpExt, is};
use diskeyval_proto::{Expiry, KeyRange, MAX_OPERATIONS, Op, OpResult, View};

use super::command::{Way, Write};
use super::common::Common;
use super::groups::Groups;
use super::hashes::is_hash;
use super::reply::Reply;
use super::request::integer;
use super::round::OPERATION;
use super::space::{RESERVED, Space};

pub(super) struct Transaction<'t> {
    pub(super) view: &'t View,
    pub(super) common: &'t mut Common,
    /// What other clients have changed on the same view. A key from there counts as an own change: it is not committed yet.
    earlier: &'t Groups,
    /// What the present command sees.
    pub(super) space: Space,
    keys: Keys,
    /// What the keys of this request were before it, and before each of its scripts.
    former: Vec<(Bytes, Option<Key>)>,
    /// Counts requests and scripts.
    step: u64,
    /// The number of keys that have changed, and how many bytes all operations take.
    changes: usize,
    bytes: usize,
    /// Whether it has used changes of other clients.
    pub(super) depends: bool,
    /// How often this request has looked at all keys.
    pub(super) listings: usize,
    /// Whether this request has a script that takes too long to be carried out between other clients.
    pub(super) is_long: bool,
}

pub(super) type Keys = BTreeMap<Bytes, Key>;

/// A key that was read or changed. It takes one operation.
#[derive(Clone, Debug, Default)]
pub(super) struct Key {
    access: Access,
    /// The step that has used it last.
    step: u64,
}

impl Key {
    pub(super) fn bytes(&self, key: &[u8]) -> usize {
        let value = if let Some(Change::Set(value, _)) = &self.access.change { value.len() } else { 0 };
        key.len() + value + OPERATION
    }

    pub(super) fn has_changed(&self) -> bool {
        self.access.change.is_some()
    }

    /// Adds what a later request on the same view has done with the key.
    pub(super) fn merge(&mut self, later: Key) {
        self.access.read = self.access.read.or(later.access.read);
        self.access.change = later.access.change.or(self.access.change.take());
    }

    /// Returns for how long it lives, if that was set.
    pub(super) fn ttl(&self) -> Option<Duration> {
        if let Some(Change::Set(_, Expiry::After(ttl))) = self.access.change { Some(ttl) } else { None }
    }

    /// Returns the operation that checks and changes it.
    pub(super) fn into_operation(mut self, key: Bytes) -> Op {
        if self.has_changed() && self.access.read.is_some() && is(Mutant::RedisChecksNothing) {
            self.access.read = None;
        }
        self.access.into_operation(key)
    }
}

impl<'t> Transaction<'t> {
    pub(super) fn new(view: &'t View, earlier: &'t Groups, common: &'t mut Common) -> Transaction<'t> {
        let (space, keys, former) = Default::default();
        Transaction {
            view,
            common,
            earlier,
            space,
            keys,
            former,
            step: 0,
            changes: 0,
            bytes: 0,
            depends: false,
            listings: 0,
            is_long: false,
        }
    }

    fn change_of(&self, key: &[u8]) -> Option<&Change> {
        self.keys.get(key).and_then(|key| key.access.change.as_ref())
    }

    /// Returns what is known of a key so far.
    fn known(&mut self, key: &[u8]) -> Key {
        let earlier = || self.earlier.changed(key).inspect(|_| self.depends = true);
        self.keys.get(key).or_else(earlier).cloned().unwrap_or_default()
    }

    /// Replaces what is known of a key.
    fn put(&mut self, key: &Bytes, next: Option<Key>) -> Option<Key> {
        let measure = |found: &Option<Key>| {
            found
                .as_ref()
                .map_or((0, 0), |found| (usize::from(found.access.change.is_some()), found.bytes(key)))
        };
        let (changes, bytes) = measure(&next);
        let former = match next {
            Some(next) => self.keys.insert(key.clone(), next),
            None => self.keys.remove(key),
        };
        let (former_changes, former_bytes) = measure(&former);
        self.changes = self.changes + changes - former_changes;
        self.bytes = self.bytes + bytes - former_bytes;
        former
    }

    fn note(&mut self, key: &Bytes, next: Key) {
        let former = self.put(key, Some(Key { step: self.step, ..next }));
        if former.as_ref().is_none_or(|former| former.step != self.step) {
            self.former.push((key.clone(), former));
        }
    }

    /// Expects that a key has this revision. Returns `false` if it has another one.
    pub(super) fn expect(&mut self, key: &Bytes, revision: Option<u64>) -> bool {
        self.get(key);
        self.keys.get(key).is_some_and(|known| !known.has_changed() && known.access.read == Some(revision))
    }

    pub(super) fn get(&mut self, key: &Bytes) -> Option<Bytes> {
        let mut known = self.known(key);
        let value = known.access.get(|| self.view.get(key));
        self.note(key, known);
        value
    }

    /// Returns for how long a key still lives, as a client asks for it. `None`: it does not expire, or does not exist.
    pub(super) fn expires_in(&self, key: &Bytes) -> Option<Duration> {
        match self.change_of(key) {
            Some(Change::Set(_, Expiry::After(ttl))) => Some(*ttl),
            Some(Change::Set(_, Expiry::Keep)) | None => {
                let left = self.view.expires_in(key)?;
                let revision = self.view.get(key).map(|found| found.revision);
                Some(match self.common.ends.get(key) {
                    Some((set, at)) if Some(*set) == revision => {
                        Duration::from_millis(at.saturating_sub(self.common.unix_ms))
                    }
                    // The store lets it live a millisecond longer.
                    _ => left.saturating_sub(Duration::from_millis(1)),
                })
            }
            Some(_) => None,
        }
    }

    pub(super) fn set(&mut self, key: &Bytes, value: Bytes, expiry: Expiry) {
        let mut found = self.known(key);
        if expiry == Expiry::Keep && !found.has_changed() {
            // Later commands take its time from the view.
            found.access.read = Some(self.view.get(key).map(|found| found.revision));
        }
        found.access.set(value, expiry);
        self.note(key, found);
    }

    /// Deletes a key. Returns whether it existed.
    pub(super) fn delete(&mut self, key: &Bytes) -> bool {
        let exists = self.get(key).is_some();
        if exists {
            let mut found = self.known(key);
            found.access.change = Some(Change::Deleted);
            self.note(key, found);
        }
        exists
    }

    /// Carries out a command that writes.
    pub(super) fn write(&mut self, write: Write, words: &[Bytes]) -> Result<Reply, Failure> {
        let mut ops = Vec::new();
        match write(words, self.common, &mut ops)? {
            Way::Directly(shape) => {
                let results: Vec<OpResult> = ops.into_iter().map(|op| self.apply(op)).collect();
                Ok(shape.reply(&results, |key| self.get(key).is_some_and(|value| is_hash(&value))))
            }
            Way::AfterReading(run) => run(self, words),
        }
    }

    /// Carries out an operation of a command.
    fn apply(&mut self, op: Op) -> OpResult {
        let (key, action, condition) = op.into_parts();
        // Commands have no other condition than whether the key exists.
        let exists = condition.map(|condition| condition == Condition::Exists);
        if exists.is_some_and(|exists| exists != self.get(&key).is_some()) {
            return OpResult::Mismatch { actual: None };
        }
        match action {
            Action::Set(value, expiry) => {
                self.set(&key, value, expiry);
                OpResult::Set
            }
            Action::Delete => OpResult::Deleted { found: self.delete(&key) },
            Action::Expire(expiry) => {
                let found = self.get(&key).map(|value| self.set(&key, value, expiry)).is_some();
                OpResult::Expires { found }
            }
            Action::Add { by, .. } => {
                let former = self.get(&key).map_or(Some(0), |value| integer(&value));
                let Some(value) = former else { return OpResult::NotANumber };
                let Some(sum) = value.checked_add(by) else { return OpResult::OutOfRange { value } };
                self.set(&key, sum.to_string().into(), Expiry::Keep);
                OpResult::Value(sum)
            }
            Action::Check | Action::CheckNone | Action::Lease(_) => OpResult::Skipped,
        }
    }

    /// Returns the number of keys that the connection sees.
    pub(super) fn len(&mut self) -> usize {
        if self.space.database > 0 || !self.space.may_read(b"") {
            return self.list(&Bytes::new(), None).count();
        }
        self.listings += 1;
        let changed =
            self.keys.iter().filter(|(key, found)| found.has_changed() && self.space.name(key).is_some());
        let is_set = |found: &Key| matches!(found.access.change, Some(Change::Set(..)));
        let stored = self.view.len() - self.view.range(&KeyRange::prefix(RESERVED)).count();
        changed.fold(stored, |len, (key, found)| {
            len + usize::from(is_set(found)) - usize::from(self.view.get(key).is_some())
        })
    }

    /// Returns the names with a prefix that the connection sees after a name, sorted, with their values.
    pub(super) fn list<'k>(
        &'k mut self,
        prefix: &Bytes,
        after: Option<Bytes>,
    ) -> impl Iterator<Item = (Bytes, &'k Bytes)> + use<'k, 't> {
        self.listings += 1;
        let (this, after) = (&*self, after.map(|after| self.space.stored(&after)));
        let ranges = this.space.ranges(prefix).filter_map(move |range| match &after {
            Some(after) if after >= range.start() => range.contains(after).then(|| range.rest(after, false)),
            _ => Some(range),
        });
        let found = ranges.flat_map(|range| this.range(range));
        found.filter_map(|(key, value)| Some((key.slice_ref(this.space.name(key)?), value)))
    }

    /// Returns the keys of a range of the store, sorted, with their values.
    fn range(&self, range: KeyRange) -> impl Iterator<Item = (&Bytes, &Bytes)> {
        let stored = self.view.range(&range).map(|(key, found)| (key, &found.value));
        let mut stored = stored.filter(|(key, _)| self.change_of(key).is_none()).peekable();
        let set = self.keys.iter().filter_map(move |(key, found)| match &found.access.change {
            Some(Change::Set(value, _)) if range.contains(key) => Some((key, value)),
            _ => None,
        });
        let mut set = set.peekable();
        core::iter::from_fn(move || match (set.peek(), stored.peek()) {
            (Some(new), Some(old)) if new > old => stored.next(),
            (Some(_), _) => set.next(),
            (None, _) => stored.next(),
        })
    }

    pub(super) fn has_changes(&self) -> bool {
        self.changes > 0
    }

    /// Checks that the changes of the last request can be committed, and with those before it (`others`).
    pub(super) fn check(&self, others: bool) -> Result<(), Failure> {
        if !self.has_changes() {
            return Ok(());
        }
        for (key, _) in &self.former {
            let value = if let Some(Change::Set(value, _)) = self.change_of(key) { value.len() } else { 0 };
            self.common.settings.check(key.len(), value)?;
        }
        if self.keys.len() > MAX_OPERATIONS {
            let keys = self.keys.len();
            return Err(format!("ERR a request can change {MAX_OPERATIONS} keys, and this one has {keys} with those that it reads").into());
        }
        // The node itself checks how many bytes one request has.
        let fits = !others || self.bytes <= self.common.settings.max_batch();
        fits.then_some(()).ok_or_else(|| "ERR the changes take too many bytes".into())
    }

    /// Ends a request. What it has read is of no interest if nothing has changed so far.
    pub(super) fn keep(&mut self) {
        self.former.clear();
        (self.step, self.listings) = (self.step + 1, 0);
        if !self.has_changes() {
            self.keys.clear();
            self.bytes = 0;
        }
    }

    /// Forgets what the last request has read and changed.
    pub(super) fn undo(&mut self) {
        while let Some((key, former)) = self.former.pop() {
            self.put(&key, former);
        }
    }

    /// Returns all keys that were read or changed, if any has changed.
    pub(super) fn into_keys(self) -> Keys {
        if self.has_changes() { self.keys } else { Keys::new() }
    }
}

#[cfg(feature = "scripts")]
impl Transaction<'_> {
    /// Returns how many bytes its keys and changes take.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Runs a script. If it fails, its changes are taken back. What it has read is still checked: the error depends on that.
    pub(super) fn all_or_nothing(
        &mut self,
        script: impl FnOnce(&mut Self) -> Result<Reply, Failure>,
    ) -> Result<Reply, Failure> {
        self.step += 1;
        let start = self.former.len();
        let result = script(self);
        if result.is_err() {
            for place in start..self.former.len() {
                let (key, former) = self.former[place].clone();
                let change = former
                    .as_ref()
                    .or(self.earlier.changed(&key))
                    .and_then(|former| former.access.change.clone());
                let mut known = self.known(&key);
                known.access.change = change;
                self.put(
                    &key,
                    Some(known).filter(|known| known.access.read.is_some() || known.has_changed()),
                );
            }
        } else if is(Mutant::ScriptChecksNothing) {
            self.keys.values_mut().filter(|key| key.has_changed()).for_each(|key| key.access.read = None);
        }
        result
    }
}

/// An error of a command, with the word that it begins with.
pub(super) type Failure = Cow<'static, str>;
