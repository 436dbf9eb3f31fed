//! Read-only view of the store.

mod lent;

use alloc::format;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::num::NonZeroU32;
use core::ops::ControlFlow;
use core::time::Duration;

use bytes::Bytes;

use super::Expiries;
use super::deletions::Deletions;
use super::map::{Key, Map, Range, Slot};
use crate::mutants::mutate;
use crate::types::{
    Error, Found, KeyRange, Level, Lifetime, Position, Refusal, Update, Versioned, counter,
    state_bytes,
};
use lent::Lent;

/// Snapshot of all keys at one moment. Later writes do not change it. Creating and cloning one
/// copies no data.
///
/// A node packs pairs of less than 256 bytes. [`get`](View::get), [`range`](View::range) and
/// [`iter`](View::iter) copy each such pair that they return, and the view keeps the copy until it
/// is dropped: about 120 bytes besides key and value. To walk over many keys, use
/// [`for_each`](View::for_each), which copies and keeps nothing.
#[doc(alias = "snapshot")]
#[derive(Clone, Debug, Hash)]
pub struct View {
    pub(super) map: Map,
    pub(super) position: Position,
    pub(super) expiries: Arc<Expiries>,
    pub(super) deletions: Deletions,
    /// The replicated time (see `expiries.rs`) at which the view was created, in milliseconds.
    pub(super) time: u64,
    pub(super) level: Level,
    pub(crate) usage: Usage,
    pub(super) lent: Lent,
}

/// The memory of the state when a view was taken.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub struct Usage {
    /// The bytes that count for the quota.
    pub bytes: usize,
    /// The quota of the cluster, or 0 if there is none.
    pub quota: usize,
    /// The limit `bufferBytes`, if it has changed since the start of the node.
    pub new_buffer_bytes: Option<NonZeroU32>,
    /// The node is still loading its keys, so any key may be missing.
    pub is_incomplete: bool,
    /// The bytes that changes had replaced when the view was taken.
    pub(crate) replaced: u64,
}

impl View {
    /// Creates a view of keys that do not expire.
    #[cfg(test)]
    pub(crate) fn new(map: Map, position: Position) -> Self {
        Self { map, ..View::of([], position) }
    }

    /// Creates a view of keys that were read elsewhere. It does not know when they expire.
    pub(crate) fn of(
        pairs: impl IntoIterator<Item = (Bytes, Versioned)>,
        position: Position,
    ) -> View {
        let mut map = Map::default();
        for (key, found) in pairs {
            map.insert(&key, Slot::Loose { key: &key, value: &found });
        }
        let deletions = Deletions::restored(position.revision(), None);
        View {
            map,
            position,
            expiries: Arc::default(),
            deletions,
            time: 0,
            level: Level::Five,
            usage: Usage::default(),
            lent: Lent::default(),
        }
    }

    /// Returns a view with the keys after some updates. When those keys expire is not updated.
    pub(crate) fn with_updates(&self, updates: &[Update], position: Position) -> View {
        let mut view = View { position, lent: Lent::default(), ..self.clone() };
        for Update { key, value, revision, .. } in updates {
            match value.clone() {
                Some(value) => view.map.set(key, &Versioned { value, revision: *revision }),
                None => view.map.remove(key),
            };
        }
        view
    }

    /// Returns the revision of the last log entry that the view reflects.
    pub fn revision(&self) -> u64 {
        self.position.revision()
    }

    /// Returns the position of the view: a watch from there reports exactly what was changed since.
    pub fn position(&self) -> Position {
        self.position
    }

    /// Returns the number of keys.
    pub fn len(&self) -> usize {
        self.map.len()
    }

    /// Returns `true` if there are no keys.
    pub fn is_empty(&self) -> bool {
        self.map.is_empty()
    }

    /// Returns the value of a key and its revision, or `None` if the key does not exist.
    pub fn get(&self, key: &[u8]) -> Option<&Versioned> {
        self.map.get(key).map(|pair| self.lent.lend(pair).1)
    }

    /// Works like [`get`](View::get), but keeps no copy.
    #[inline]
    pub(crate) fn find(&self, key: &[u8]) -> Option<Found<'_>> {
        self.map.find(key)
    }

    /// Works like [`range`](View::range), but keeps no copies.
    pub(crate) fn pairs(&self, range: &KeyRange) -> Pairs<'_> {
        Pairs(self.map_range(range))
    }

    fn map_range(&self, range: &KeyRange) -> Range<'_> {
        self.map.range(range.start(), range.end().map(|end| &end[..]))
    }

    /// Works like [`pairs`](View::pairs), and leaves out the other keys between a feed's entries.
    pub(super) fn selected_pairs(
        &self,
        range: &KeyRange,
    ) -> impl DoubleEndedIterator<Item = (Key<'_>, Found<'_>)> + use<'_> {
        let selects = selector(range);
        self.pairs(range).filter(move |(key, _)| selects(*key))
    }

    /// Returns the value of a counter. A key that does not exist counts as 0.
    ///
    /// # Errors
    /// [`Refusal::Codec`] if the value is no counter.
    pub fn counter(&self, key: impl AsRef<[u8]>) -> Result<i64, Error> {
        let key = key.as_ref();
        self.find(key).map_or(Some(0), |found| counter(found.value)).ok_or_else(|| {
            let key = key.escape_ascii();
            let why = format!("the key \"{key}\" holds no counter (it is no decimal number)");
            Refusal::Codec { why }.into()
        })
    }

    /// Returns how long a key still lived when the view was created. `None`: it does not expire, or
    /// does not exist.
    #[doc(alias = "ttl")]
    pub fn expires_in(&self, key: &[u8]) -> Option<Duration> {
        self.expiries.time_left(key, self.time).map(Duration::from_millis)
    }

    /// Loads these keys into the CPU cache ([`Map::prefetch`]).
    pub(crate) fn prefetch<'k>(&self, keys: impl Iterator<Item = &'k [u8]>) {
        self.map.prefetch(keys);
    }

    /// Loads the expiry of these keys into the CPU cache.
    pub(crate) fn prefetch_expiries<'k>(&self, keys: impl Iterator<Item = &'k [u8]>) {
        self.expiries.prefetch(keys);
    }

    /// Returns `true` if a key ends with a lease.
    pub(crate) fn has_lease(&self, key: &[u8]) -> bool {
        matches!(self.expiries.get(key), Some(super::expiries::KeyExpiry::With(_)))
    }

    /// Returns for how long the previous value of an update would still live.
    pub(crate) fn lifetime_before(&self, update: &Update) -> Lifetime {
        update.previous_end.left(self.time)
    }

    /// Returns what a key with its value counts for the quota.
    pub(crate) fn bytes_of(&self, key: &[u8], value: &[u8]) -> usize {
        let expiry = self.expiries.get(key).map_or(0, |_| state_bytes::of_expiry(key.len()));
        state_bytes::of_pair(key.len(), value.len()) + expiry
    }

    /// Returns `true` if an operation adds a key, or makes a value longer.
    pub(crate) fn grows_by(&self, op: &crate::types::Op) -> bool {
        super::Growth::of_op(op, &self.map, &self.expiries).pairs > 0
    }

    /// Returns `true` if a key is absent, and is known to have been absent ever since a revision.
    pub(crate) fn is_absent_since(&self, key: &[u8], revision: u64) -> bool {
        self.map.get(key).is_none() && self.deletions.excludes(key, revision)
    }

    /// Returns `true` if no deletion after a revision has been forgotten.
    pub(crate) fn knows_deletions_since(&self, revision: u64) -> bool {
        self.deletions.is_complete_since(revision)
    }

    /// Returns `true` if it is known that no entry after one revision, up to another, has deleted a
    /// key.
    pub(crate) fn has_no_deletions(&self, after: u64, until: u64) -> bool {
        self.deletions.is_complete_since(after) && !self.deletions.has_any(after, until)
    }

    /// Returns for each key how often it is known to have been deleted after a revision. Old
    /// deletions are forgotten.
    pub(crate) fn count_deletions(&self, keys: &[&[u8]], since: u64) -> Vec<usize> {
        self.deletions.count_since(keys, since)
    }

    /// Returns the number of keys in a range. The time does not depend on that number.
    pub(crate) fn count(&self, range: &KeyRange) -> usize {
        count_range(&self.map, self.level, range)
    }

    /// Returns the number of keys in a range that expire, like [`count`](View::count).
    pub(crate) fn count_expiring(&self, range: &KeyRange) -> usize {
        self.expiries.count(range.start(), range.end().map(|end| &end[..]))
    }

    /// Returns the key at a position in a range, counted from 0, without walking over the keys
    /// before it.
    pub(crate) fn nth(&self, range: &KeyRange, position: usize) -> Option<Bytes> {
        let before = self.map.count(&[], Some(range.start()));
        self.map
            .nth(before + position)
            .map(|pair| pair.key().to_bytes())
            .filter(|key| range.contains(key))
    }

    /// Calls `each` with key, value and revision of each pair in a range, sorted by the bytes of
    /// the keys, until it returns [`ControlFlow::Break`].
    ///
    /// This is the quickest way to walk over many keys: it allocates nothing for a pair, and the
    /// view keeps no copies.
    ///
    /// ```
    /// # use diskeyval_proto as diskeyval_core;
    /// # fn example(view: &diskeyval_core::View) {
    /// use core::ops::ControlFlow;
    /// use diskeyval_core::KeyRange;
    ///
    /// let mut bytes = 0;
    /// view.for_each(&KeyRange::prefix("user/"), |key, value, _revision| {
    ///     bytes += key.len() + value.len();
    ///     ControlFlow::Continue(())
    /// });
    /// # }
    /// ```
    #[doc(alias = "walk")]
    pub fn for_each(
        &self,
        range: &KeyRange,
        mut each: impl FnMut(&[u8], &[u8], u64) -> ControlFlow<()>,
    ) {
        let mut joined_key = Vec::new();
        self.map_range(range).walk(|pair| {
            let (key, found) = (pair.key().join(&mut joined_key), pair.found());
            if range.selects(key) {
                each(key, found.value, found.revision)
            } else {
                ControlFlow::Continue(())
            }
        });
    }

    /// Returns the keys of a range with their values, sorted by the bytes of the keys. The iterator
    /// goes in both directions. [`for_each`](View::for_each) is several times quicker.
    ///
    /// ```
    /// # use diskeyval_proto as diskeyval_core;
    /// # fn example(view: &diskeyval_core::View) {
    /// use diskeyval_core::KeyRange;
    ///
    /// for (key, found) in view.range(&KeyRange::prefix("user/")).rev() {
    ///     println!("{key:?} = {:?}", found.value);
    /// }
    /// # }
    /// ```
    #[doc(alias = "scan")]
    pub fn range(
        &self,
        range: &KeyRange,
    ) -> impl DoubleEndedIterator<Item = (&Bytes, &Versioned)> + use<'_> {
        let selects = selector(range);
        self.map_range(range)
            .filter(move |pair| selects(pair.key()))
            .map(|pair| self.lent.lend(pair))
    }

    /// Returns all keys with their values, sorted by the bytes of the keys.
    /// [`for_each`](View::for_each) is several times quicker.
    pub fn iter(&self) -> impl Iterator<Item = (&Bytes, &Versioned)> {
        self.map.iter().map(|pair| self.lent.lend(pair))
    }
}

/// Returns the number of keys in a range, in a state of this level.
pub(super) fn count_range(map: &Map, level: Level, range: &KeyRange) -> usize {
    let (start, end) = (range.start(), range.end().map(|end| &end[..]));
    let knows_marks = level >= Level::Five;
    mutate!(knows_marks, CountOfFeedHasOtherKeys => false);
    let feed = range.mark().map_or(range.feed_prefix_len(), |feed| knows_marks.then_some(feed));
    match feed {
        Some(prefix_len) => map.count_entries(start, end, prefix_len),
        None => map.count(start, end),
    }
}

/// Returns the test whether a key within the bounds of a range belongs to it.
fn selector(range: &KeyRange) -> impl Fn(Key<'_>) -> bool + use<> {
    let feed = range.feed_prefix_len().map(|_| range.clone());
    move |key| feed.as_ref().is_none_or(|feed| feed.selects(key.join(&mut Vec::new())))
}

/// The pairs of a range, as their leaves hold them.
#[derive(Clone)]
pub struct Pairs<'a>(Range<'a>);

impl<'a> Iterator for Pairs<'a> {
    type Item = (Key<'a>, Found<'a>);

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        self.0.next().map(|pair| (pair.key(), pair.found()))
    }
}

impl DoubleEndedIterator for Pairs<'_> {
    #[inline]
    fn next_back(&mut self) -> Option<Self::Item> {
        self.0.next_back().map(|pair| (pair.key(), pair.found()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_writes_do_not_change_a_view() {
        let (key, other) = (Bytes::from_static(b"key"), Bytes::from_static(b"other"));
        let old = Versioned { value: Bytes::from_static(b"old"), revision: 7 };
        let new = Versioned { value: Bytes::from_static(b"new"), revision: 8 };
        let mut map = Map::default();
        map.set(&key, &old);
        let view = View::new(map.clone(), 7.into());
        map.set(&key, &new);
        map.set(&other, &new);
        assert_eq!((view.revision(), view.len(), view.is_empty()), (7, 1, false));
        assert_eq!(view.get(b"key"), Some(&old));
        assert!(view.iter().eq([(&key, &old)]));
    }

    fn packed(count: u64) -> View {
        let mut map = Map::default();
        for revision in 0..count {
            let key = Bytes::from(alloc::format!("key{revision:05}"));
            map.set(&key, &Versioned { value: key.slice(3..), revision });
        }
        View::new(map, count.into())
    }

    #[test]
    fn a_view_copies_a_packed_pair_once() {
        let view = packed(5_000);
        let all: Vec<_> = view.iter().collect();
        assert!(all.iter().map(|(_, found)| found.revision).eq(0..5_000));
        for ((key, found), (same, _)) in all.iter().rev().zip(view.range(&KeyRange::all()).rev()) {
            assert_eq!(key[3..], found.value);
            assert!(
                core::ptr::eq(*key, same)
                    && view.get(key).is_some_and(|again| core::ptr::eq(again, *found))
            );
        }
    }

    #[test]
    fn a_walk_sees_what_a_range_returns_keeps_nothing_and_can_stop() {
        let mut view = packed(5_000);
        view.map.set(
            &"key02500/large".into(),
            &Versioned { value: alloc::vec![7; 1000].into(), revision: 9 },
        );
        let walk = |range: &KeyRange, limit: usize| {
            let mut seen = Vec::new();
            view.for_each(range, |key, value, revision| {
                let value = Bytes::copy_from_slice(value);
                seen.push((Bytes::copy_from_slice(key), Versioned { value, revision }));
                if seen.len() == limit { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
            });
            seen
        };
        // These ranges begin and end at each place of a leaf, and of a batch of leaves.
        let key = |number: usize| Bytes::from(alloc::format!("key{number:05}"));
        let ranges = (0..250).map(|number| KeyRange::between(key(number), key(2 * number)));
        for range in
            ranges.chain([KeyRange::all(), KeyRange::prefix("key025"), KeyRange::prefix("none")])
        {
            let (seen, other) = (walk(&range, usize::MAX), view.clone());
            assert!(seen.iter().map(|(key, found)| (key, found)).eq(other.range(&range)));
        }
        assert_eq!(walk(&KeyRange::all(), 3).len(), 3);
        assert!(view.lent.is_empty());
    }

    #[test]
    fn only_lending_keeps_copies_and_a_clone_has_none() {
        let view = packed(100);
        assert!(
            view.find(b"key00007").is_some() && view.scan(&KeyRange::all().into()).count == 100
        );
        assert!(view.lent.is_empty());
        assert!(
            view.get(b"key00007").is_some()
                && !view.lent.is_empty()
                && view.clone().lent.is_empty()
        );
    }
}
