//! Reads ranges in a transaction.
//!
//! The only condition on a range is the number of its keys. For `count`, that is all that the
//! function has seen. `range` also checks the revision of each key: if n keys are unchanged and the
//! range has n keys, it has no other.
//!
//! Both concern the stored keys, before the own changes. A stored key that an own change hides is
//! checked, too. Otherwise its deletion and the insertion of another key would cancel out.

use std::collections::BTreeSet;

use bytes::Bytes;
use diskeyval_proto::internal::{Change, KeyRangeExt, MAX_PAIRS, Mutant, RangeQuery, ScanExt, is};
use diskeyval_proto::{Error, KeyRange, Refusal, Scan, is_lock_key};

use super::Transaction;
use super::footprint::{Count, check_operations};
use super::state::first_keys;

impl Transaction {
    /// Returns the number of keys in a range. The transaction commits only if the number is still
    /// the same: new values of these keys are no conflict. The cost does not depend on the size of
    /// the range.
    ///
    /// ```
    /// # use diskeyval_proto::{Error, KeyRange};
    /// # fn take_seat(tx: &mut diskeyval_host::Transaction) -> Result<bool, Error> {
    /// let is_free = tx.count(KeyRange::prefix("seats/"))? < 10;
    /// if is_free {
    ///     tx.set("seats/ann", "");
    /// }
    /// # Ok(is_free)
    /// # }
    /// ```
    ///
    /// # Errors
    /// - [`Refusal::NotFetched`]: as [`get`](Transaction::get).
    /// - [`Refusal::ReversedRange`]: the range ends before it starts.
    /// - [`Refusal::BadBatch`]: the transaction has [appended](Transaction::append) to the range.
    pub fn count(&mut self, range: impl Into<KeyRange>) -> Result<u64, Error> {
        let range = range.into();
        self.check_range(&range)?;
        let range = range.marked();
        let changed: Vec<Bytes> = self.footprint.changed_in(&range).cloned().collect();
        // A key that a client has listed and then deleted needs no value.
        let unknown =
            |key: &&Bytes| !self.state.knows(key) || self.footprint.sums.contains_key(*key);
        let has_keys =
            self.require_keys(&changed.iter().filter(unknown).cloned().collect::<Vec<_>>());
        let Some(stored) = self.state.count(&range) else {
            return Err(self.miss_range(RangeQuery {
                range,
                reversed: false,
                limit: 0,
                keys_only: false,
            }));
        };
        has_keys?;

        let mut count = stored;
        for key in &changed {
            self.settle_sum(key)?;
            let was_stored = self.read_stored(key);
            count = (count + u64::from(!self.has_deleted(key))).saturating_sub(was_stored.into());
        }
        self.footprint.expect_count(Count { asked: range.clone(), checked: range, keys: stored });
        Ok(count)
    }

    /// Returns the keys and values of a range, with the changes of this transaction. It commits
    /// only if no key in the range was set or deleted meanwhile. Each key counts as one of its 1024
    /// operations.
    ///
    /// With a [`limit`](Scan::limit) of up to 1000, keys beyond the last one that is returned cause
    /// no conflict. Without one, the result is the whole range or an error, never a part.
    ///
    /// # Errors
    /// - As [`count`](Transaction::count).
    /// - [`Refusal::TooLarge`]: the range has more than 1000 keys, and the scan has no such limit.
    /// - [`Refusal::BadBatch`]: the scan only counts, or continues a page.
    #[doc(alias = "scan")]
    pub fn range(&mut self, scan: impl Into<Scan>) -> Result<Vec<(Bytes, Bytes)>, Error> {
        let scan = scan.into();
        let range = scan.range();
        let reversed = scan.is_descending();
        self.check_range(range)?;
        if !scan.is_first_page_of_pairs() {
            let why = "a transaction takes no scan that only counts or continues a page: use \
                       `count`, or `KeyRange::after`";
            return Err(self.fail(Refusal::BadBatch { why: why.into() }));
        }
        // One key more than the most shows that the range is too large.
        let wanted = scan.own_limit().unwrap_or(MAX_PAIRS + 1);
        if wanted == 0 {
            return Ok(Vec::new());
        }
        let (stored, keys) = self.keys_of(&scan, wanted)?;
        // The other keys between the entries of a feed are checked, too: they count.
        let range = &range.bounds();
        if keys.len() > MAX_PAIRS {
            return Err(self.fail(Refusal::TooLarge {
                what: "range",
                size: keys.len(),
                limit: MAX_PAIRS,
            }));
        }

        let checked = match keys.last().filter(|_| keys.len() == wanted) {
            None => range.clone(),
            Some(last) => up_to(range, last, reversed),
        };
        let mut count = 0;
        for key in stored.iter().filter(|key| checked.contains(key)) {
            count += 1;
            if !self.footprint.accesses.contains_key(key) && is(Mutant::RangeRevisionsAreNotChecked)
            {
                continue;
            }
            self.read_stored(key);
        }
        self.footprint.expect_count(Count { asked: range.clone(), checked, keys: count });
        let value_of =
            |key: &Bytes| if scan.has_values() { self.value_of(key) } else { Bytes::new() };
        Ok(keys.iter().map(|key| (key.clone(), value_of(key))).collect())
    }

    /// Deletes the keys of a range, but for those of locks. Returns their number. The transaction
    /// commits only if no key in the range was set or deleted meanwhile.
    ///
    /// # Errors
    /// As [`range`](Transaction::range): the range may have 1000 keys.
    pub fn delete_range(&mut self, range: impl Into<KeyRange>) -> Result<u64, Error> {
        let pairs = self.range(Scan::from(range.into()).keys_only())?;
        let mut deleted = 0;
        for (key, _) in pairs.into_iter().filter(|(key, _)| !is_lock_key(key)) {
            self.delete(key);
            deleted += 1;
        }
        Ok(deleted)
    }

    fn check_range(&mut self, range: &KeyRange) -> Result<(), Error> {
        if range.is_reversed() {
            return Err(self.fail(Refusal::ReversedRange));
        }
        // Each range is compared with each append, and appends cannot be taken back.
        if !self.footprint.appends.is_empty() {
            check_operations(self.footprint.appends.len() + self.footprint.counts.len())
                .map_err(|why| self.fail(why))?;
        }
        if self.footprint.appends_to(range) {
            let why = "the transaction reads a range that it has appended to, and that key has no \
                       name yet: read first, then append";
            return Err(self.fail(Refusal::BadBatch { why: why.into() }));
        }
        Ok(())
    }

    /// Returns the first keys of a range without the own changes, and the `wanted` first ones with
    /// them. The first list reaches at least as far as the second.
    fn keys_of(&mut self, scan: &Scan, wanted: usize) -> Result<(Vec<Bytes>, Vec<Bytes>), Error> {
        let (range, reversed) = (&scan.range().bounds(), scan.is_descending());
        let changed: Vec<Bytes> = self.footprint.changed_in(range).cloned().collect();
        let sums: Vec<Bytes> =
            changed.iter().filter(|key| self.footprint.sums.contains_key(*key)).cloned().collect();
        let has_sums = self.require_keys(&sums);
        // Each own deletion may hide one of the stored keys.
        let needed = wanted + changed.iter().filter(|key| self.has_deleted(key)).count();
        let limit = u32::try_from(needed).unwrap_or(u32::MAX);
        let mut query =
            RangeQuery { range: range.clone(), reversed, limit, keys_only: !scan.has_values() };
        let stored = loop {
            let Some(stored) = self.state.keys(&query) else { return Err(self.miss_range(query)) };
            let others = stored.iter().filter(|key| !scan.range().contains(key)).count();
            if stored.len() < query.limit as usize || stored.len() - others >= needed {
                break stored;
            }
            check_operations(others).map_err(|why| self.fail(why))?;
            query.limit = query.limit.saturating_mul(2);
        };
        has_sums?;
        sums.iter().try_for_each(|key| self.settle_sum(key))?;

        let merged: BTreeSet<&Bytes> = stored
            .iter()
            .chain(&changed)
            .filter(|key| !self.has_deleted(key) && scan.range().contains(key))
            .collect();
        let keys = first_keys(merged.into_iter().cloned(), reversed, wanted);
        Ok((stored, keys))
    }

    /// Notes all of these keys that a client has to fetch, so that one round trip brings them.
    fn require_keys(&mut self, keys: &[Bytes]) -> Result<(), Error> {
        let before = self.missing.keys.len();
        self.missing.keys.extend(keys.iter().filter(|key| !self.state.has(key)).cloned());
        if self.missing.keys.len() > before { Err(Refusal::NotFetched.into()) } else { Ok(()) }
    }

    fn miss_range(&mut self, query: RangeQuery) -> Error {
        self.missing.ranges.push(query);
        Refusal::NotFetched.into()
    }

    /// Lets the commit check the stored key, even if an own change hides it. Returns whether there
    /// is such a key.
    pub(super) fn read_stored(&mut self, key: &Bytes) -> bool {
        let revision = self.state.revision_of(key);
        let access = self.footprint.accesses.entry(key.clone()).or_default();
        if access.read.is_none() && access.change.is_some() && is(Mutant::HiddenKeyIsNotChecked) {
            return revision.is_some();
        }
        access.read = Some(revision);
        revision.is_some()
    }

    fn change_of(&self, key: &Bytes) -> Option<&Change> {
        self.footprint.accesses.get(key)?.change.as_ref()
    }

    fn has_deleted(&self, key: &Bytes) -> bool {
        matches!(self.change_of(key), Some(Change::Deleted))
    }

    /// Returns the value of a key that exists.
    fn value_of(&self, key: &Bytes) -> Bytes {
        match self.change_of(key) {
            Some(Change::Set(value, _)) => value.clone(),
            Some(Change::Deleted) | None => {
                self.state.get(key).map(|found| found.to_bytes()).unwrap_or_default()
            }
        }
    }
}

/// Returns the part of a range that a scan has passed when it has returned the key `last`.
fn up_to(range: &KeyRange, last: &Bytes, reversed: bool) -> KeyRange {
    if !reversed {
        let above = KeyRange::all().after(last.clone());
        return range.clone().before(above.start().clone());
    }
    match range.end() {
        Some(end) => KeyRange::between(last.clone(), end.clone()),
        None => KeyRange::from_key(last.clone()),
    }
}
