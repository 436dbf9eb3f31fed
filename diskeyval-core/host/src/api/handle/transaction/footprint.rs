//! What a transaction has read and what it changes, and the batch that commits it.
//!
//! The batch has the counts first, since they concern the keys before any own change. Then come the
//! keys that were read or set, and last the additions and appends, which check nothing. So if one
//! of those fails, all reads were still valid, and the failure is final.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Access, Mutant, appended_from, appended_key, is};
use diskeyval_proto::{Expiry, KeyRange, MAX_OPERATIONS, Op, Refusal};

#[derive(Default)]
pub(super) struct Footprint {
    pub(super) accesses: BTreeMap<Bytes, Access>,
    pub(super) counts: Vec<Count>,
    /// The bounds and the number of each count, to find a repeated one.
    distinct_counts: BTreeSet<([Option<Bytes>; 4], u64)>,
    /// The sums that are added to keys without an access.
    pub(super) sums: BTreeMap<Bytes, i64>,
    /// The times to live that counters get if they have none.
    pub(super) counter_ttls: BTreeMap<Bytes, Duration>,
    /// Prefixes, values and expiries, in order.
    pub(super) appends: Vec<(Bytes, Bytes, Expiry)>,
}

/// The number of keys that a range had.
pub(super) struct Count {
    /// The range that the program has named.
    pub(super) asked: KeyRange,
    /// The part of it that the result depends on.
    pub(super) checked: KeyRange,
    pub(super) keys: u64,
}

/// Returns the entries of a map whose keys are in a range.
pub(super) fn within<'m, V>(
    map: &'m BTreeMap<Bytes, V>,
    range: &'m KeyRange,
) -> impl Iterator<Item = (&'m Bytes, &'m V)> {
    let from_start = map.range::<Bytes, _>(range.start()..);
    let within_bounds = from_start.take_while(|(key, _)| range.end().is_none_or(|end| *key < end));
    within_bounds.filter(|(key, _)| range.contains(key))
}

/// Returns an error if a commit cannot have so many operations.
pub(super) fn check_operations(total: usize) -> Result<(), Refusal> {
    if total <= MAX_OPERATIONS {
        return Ok(());
    }
    let why = format!(
        "the transaction has {total} operations, and the limit is {MAX_OPERATIONS}: each key that \
         it reads or changes is one, so split it, or use `count` where the keys of a range do not \
         matter"
    );
    Err(Refusal::BadBatch { why })
}

impl Footprint {
    pub(super) fn has_changes(&self) -> bool {
        self.accesses.values().any(|access| access.change.is_some())
            || !self.sums.is_empty()
            || !self.appends.is_empty()
    }

    /// Returns a key that was read, or the start of a range: something on which the commit can
    /// conflict.
    #[cfg(feature = "inspect")]
    pub(super) fn first_read(&self) -> Option<&Bytes> {
        let key =
            self.accesses.iter().find(|(_, access)| access.read.is_some()).map(|(key, _)| key);
        key.or_else(|| Some(self.counts.first()?.asked.start()))
    }

    /// Returns the keys in a range that are set, deleted or added to.
    pub(super) fn changed_in<'f>(&'f self, range: &'f KeyRange) -> impl Iterator<Item = &'f Bytes> {
        let changed = within(&self.accesses, range).filter(|(_, access)| access.change.is_some());
        changed.map(|(key, _)| key).chain(within(&self.sums, range).map(|(key, _)| key))
    }

    /// Adds a count, unless it has the same already.
    pub(super) fn expect_count(&mut self, count: Count) {
        let Count { asked, checked, keys } = &count;
        let bounds = [Some(asked.start()), asked.end(), Some(checked.start()), checked.end()];
        if self.distinct_counts.insert((bounds.map(Option::<&Bytes>::cloned), *keys)) {
            self.counts.push(count);
        }
    }

    /// Returns `true` if the key of an append may lie in a range.
    pub(super) fn appends_to(&self, range: &KeyRange) -> bool {
        self.appends.iter().any(|(prefix, ..)| {
            let appended = appended_from(appended_key(prefix, 0, 0));
            let starts_before =
                |one: &KeyRange, other: &KeyRange| other.end().is_none_or(|end| one.start() < end);
            starts_before(range, &appended) && starts_before(&appended, range)
        })
    }

    /// Returns the operations that check nothing. `expiry` is that of the handle, if it has one.
    pub(super) fn blind_operations(&self, expiry: Option<Expiry>) -> Vec<Op> {
        let expiry = expiry.filter(|expiry| *expiry != Expiry::Keep);
        let mut operations = Vec::new();
        for (key, by) in &self.sums {
            operations.push(Op::add(key.clone(), *by));
            operations.extend(expiry.map(|expiry| Op::expire(key.clone(), expiry)));
        }
        for (key, ttl) in &self.counter_ttls {
            operations.push(Op::add(key.clone(), 0).expires(*ttl));
        }
        for (prefix, value, expiry) in &self.appends {
            operations.push(Op::append(prefix.clone(), value.clone()).expires(*expiry));
        }
        operations
    }

    /// Returns all operations of the commit, which end with the `blind` ones.
    pub(super) fn into_operations(mut self, blind: &[Op]) -> Result<Vec<Op>, Refusal> {
        if !self.counts.is_empty() && is(Mutant::CountIsNotChecked) {
            self.counts.clear();
        }
        let total = self.counts.len() + self.accesses.len() + blind.len();
        check_operations(total)?;
        let mut operations = Vec::with_capacity(total);
        operations.extend(
            self.counts
                .into_iter()
                .map(|count| Op::check_count(count.checked, count.keys..=count.keys)),
        );
        operations
            .extend(self.accesses.into_iter().map(|(key, access)| access.into_operation(key)));
        operations.extend_from_slice(blind);
        Ok(operations)
    }
}
