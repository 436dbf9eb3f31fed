//! The read set and the write set of a transaction, and the batch that commits them.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Access, Action, Change, Condition, Mutant, OpExt, is};
use diskeyval_proto::{Expect, Expiry, MAX_OPERATIONS, Op, Refusal};

use super::delta::Delta;
use super::events::{self, Event};
use crate::protocol::Failure;

/// The most bytes of an operation besides its key and value.
pub(crate) const OPERATION: usize = 64;

/// The longest value that a batch repeats in a condition. Logging a longer one costs more than the
/// round trip that it saves.
pub(super) const MAX_COMPARED: usize = 8 << 10;

/// The longest key and the longest value, in bytes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    pub(crate) max_key: usize,
    pub(crate) max_value: usize,
}

impl Limits {
    /// Returns how many bytes a batch can have.
    pub(crate) fn max_batch(self) -> usize {
        self.max_key + 2 * self.max_value
    }

    /// Checks the lengths of a key and a value. The node would refuse the whole batch.
    pub(crate) fn check(self, key: usize, value: usize) -> Result<(), Failure> {
        for (what, size, limit) in [("key", key, self.max_key), ("value", value, self.max_value)] {
            if size > limit {
                return Err(format!("ERR {}", Refusal::TooLarge { what, size, limit }).into());
            }
        }
        Ok(())
    }
}

/// What a transaction has done with one key. It becomes one operation.
#[derive(Clone, Debug, Default)]
pub(crate) struct Entry {
    pub(super) access: Access,
    /// How the new value derives from the one that was read, if it does.
    pub(super) delta: Option<Delta>,
    /// The key is watched and absent. It must not come and go before the commit.
    pub(super) stays_absent: bool,
    /// The value that was read, if an earlier transaction on the same view has set it.
    pub(super) uncommitted: Option<Bytes>,
    /// Whether the commit expects that value, in place of a revision.
    pub(super) compares_value: bool,
    /// The first request of the transaction that has changed the key.
    pub(super) changed_by: u64,
    /// The savepoint that has used the entry last.
    pub(super) savepoint: u64,
}

impl Entry {
    pub(super) fn has_change(&self) -> bool {
        self.access.change.is_some()
    }

    /// Returns the bytes of the operation with the whole value, which no patch exceeds.
    pub(super) fn bytes(&self, key: &[u8]) -> usize {
        let value =
            if let Some(Change::Set(value, _)) = &self.access.change { value.len() } else { 0 };
        let compared = self.uncommitted.as_ref().map(Bytes::len).filter(|len| *len <= MAX_COMPARED);
        key.len() + value + compared.unwrap_or(0) + OPERATION
    }

    /// Adds what a later transaction of the same batch has done with the key. Its read needs no
    /// check of its own.
    fn merge(mut self, later: Entry) -> Entry {
        self.stays_absent |= later.stays_absent;
        if later.has_change() {
            (self.access.change, self.delta) = (later.access.change, later.delta);
        }
        self
    }

    /// Returns the operation that checks and changes the key. `view` is the revision of the view.
    fn into_operation(mut self, key: Bytes, view: u64) -> Op {
        if self.has_change() && self.access.read.is_some() && is(Mutant::RedisChecksNothing) {
            self.access.read = None;
        }
        let condition = match self.access.expect() {
            Some(Expect::Absent) if self.stays_absent => Some(Condition::AbsentSince(view)),
            Some(_) if self.compares_value => {
                self.uncommitted.map(|value| Condition::Is(Expect::value(value)))
            }
            expect => expect.map(Condition::Is),
        };
        let delta = self.delta.filter(|_| matches!(self.access.read, Some(Some(_))));
        let action = match self.access.change {
            None => Action::Check,
            Some(Change::Deleted) => Action::Delete,
            Some(Change::Set(value, expiry)) => match delta {
                Some(delta) if expiry != Expiry::Keep && delta.keeps_all() => {
                    Action::Expire(expiry)
                }
                delta => match delta.and_then(|delta| delta.patch(&value)) {
                    Some(patch) => Action::Patch(patch, expiry),
                    None => Action::Set(value, expiry),
                },
            },
        };
        condition.into_iter().fold(Op::new(key, action), OpExt::with_condition)
    }
}

/// The keys that were read or changed, and the events of the changes in their order.
#[derive(Debug, Default)]
pub(crate) struct ReadWriteSet {
    pub(super) entries: BTreeMap<Bytes, Entry>,
    pub(super) events: Vec<(Bytes, Event)>,
    /// The bytes of all entries.
    pub(super) bytes: usize,
    /// Whether a result depends on the time to live of a key that an earlier transaction has
    /// changed.
    pub(super) has_read_uncommitted_expiry: bool,
}

/// What a read/write set takes of a batch.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Size {
    pub(super) entries: usize,
    pub(super) events: usize,
    pub(super) bytes: usize,
}

impl Size {
    /// Returns the most operations and bytes of the note of the events.
    fn note(self, limits: Limits) -> (usize, usize) {
        let len = events::max_note_len(self.events);
        (len.div_ceil(limits.max_key), len + len.div_ceil(limits.max_key) * OPERATION)
    }

    /// Returns `true` if a batch has room for the entries, the note of the events, and the end of a
    /// reservation.
    pub(super) fn can_be_shared(self, limits: Limits) -> bool {
        let (operations, bytes) = self.note(limits);
        self.entries + operations < MAX_OPERATIONS
            && self.bytes + bytes + 2 * OPERATION <= limits.max_batch()
    }
}

impl ReadWriteSet {
    pub(super) fn size(&self) -> Size {
        Size { entries: self.entries.len(), events: self.events.len(), bytes: self.bytes }
    }

    /// Returns `true` if one batch has room for both sets.
    pub(super) fn can_take(&self, other: &ReadWriteSet, limits: Limits) -> bool {
        let (entries, events) =
            (self.entries.len() + other.entries.len(), self.events.len() + other.events.len());
        Size { entries, events, bytes: self.bytes + other.bytes }.can_be_shared(limits)
    }

    /// Adds a later transaction that changes other keys.
    pub(super) fn merge(&mut self, mut later: ReadWriteSet) {
        for (key, entry) in later.entries {
            let merged = match self.replace(&key, None) {
                Some(earlier) => earlier.merge(entry),
                None => entry,
            };
            self.replace(&key, Some(merged));
        }
        self.events.append(&mut later.events);
    }

    pub(super) fn clear(&mut self) {
        self.entries.clear();
        self.bytes = 0;
    }

    /// Replaces or removes the entry of a key. Returns the former entry.
    pub(super) fn replace(&mut self, key: &Bytes, next: Option<Entry>) -> Option<Entry> {
        self.bytes += next.as_ref().map_or(0, |next| next.bytes(key));
        let former = match next {
            Some(next) => self.entries.insert(key.clone(), next),
            None => self.entries.remove(key),
        };
        self.bytes -= former.as_ref().map_or(0, |former| former.bytes(key));
        former
    }

    /// Returns the keys of both sets.
    pub(crate) fn keys(&self) -> impl Iterator<Item = &Bytes> {
        self.entries.keys()
    }

    /// Returns the keys that were read, except for values that earlier transactions have set.
    pub(crate) fn read_set(&self) -> impl Iterator<Item = &Bytes> {
        let is_read = |entry: &Entry| entry.access.read.is_some() && entry.uncommitted.is_none();
        self.entries.iter().filter(move |(_, entry)| is_read(entry)).map(|(key, _)| key)
    }

    pub(crate) fn write_set(&self) -> impl Iterator<Item = &Bytes> {
        self.entries.iter().filter(|(_, entry)| entry.has_change()).map(|(key, _)| key)
    }

    /// Returns the keys of both sets, and whether each is changed.
    pub(crate) fn accesses(&self) -> impl Iterator<Item = (&Bytes, bool)> {
        self.entries.iter().map(|(key, entry)| (key, entry.has_change()))
    }

    pub(super) fn changes(&self, key: &[u8]) -> bool {
        self.entries.get(key).is_some_and(Entry::has_change)
    }

    /// Returns `true` if the commit leaves a key with its revision.
    pub(crate) fn sets_any(&self) -> bool {
        self.entries.values().any(|entry| matches!(entry.access.change, Some(Change::Set(..))))
    }

    /// Returns the most bytes that the operations take.
    pub(crate) fn max_batch_bytes(&self, limits: Limits) -> usize {
        self.bytes + self.size().note(limits).1
    }

    /// Returns the keys that get a time to live, with that time.
    pub(crate) fn times_to_live(&self) -> impl Iterator<Item = (&Bytes, Duration)> {
        self.entries.iter().filter_map(|(key, entry)| match entry.access.change {
            Some(Change::Set(_, Expiry::After(ttl))) => Some((key, ttl)),
            _ => None,
        })
    }

    /// Returns the operations of the commit. `view` is the revision of the view.
    ///
    /// The note of the events comes first. If a single request leaves no room for it, subscribers
    /// get one event for each key.
    pub(crate) fn into_operations(self, limits: Limits, view: u64) -> Vec<Op> {
        let keys: Vec<&Bytes> = self.entries.keys().collect();
        let place = |key| keys.binary_search(&key).ok();
        let note =
            events::note(self.events.iter().filter_map(|(key, event)| Some((place(key)?, *event))));
        let mut ops: Vec<Op> =
            note.chunks(limits.max_key).map(|part| Op::read_back(note.slice_ref(part))).collect();
        let bytes = self.bytes + note.len() + ops.len() * OPERATION;
        if ops.len() + keys.len() > MAX_OPERATIONS || bytes > limits.max_batch() {
            ops.clear();
        }
        ops.extend(self.entries.into_iter().map(|(key, entry)| entry.into_operation(key, view)));
        ops
    }
}
