//! Ranges of keys, for scans and watches.

use core::ops::Range;

use bytes::{BufMut, Bytes, BytesMut};
use serde::{Deserialize, Serialize};

use super::IntoBytes;
use super::batch::is_appended;
use crate::mutants::mutate;

/// Stands in the lower bound of a [`marked`](KeyRange::marked) range, before the length of the
/// feed's prefix. No entry has a zero byte after its prefix.
const FEED_MARK: &[u8] = b"\0\0feed\0";

/// A range of keys, in the order of their bytes.
///
/// ```
/// # use diskeyval_proto as diskeyval_core;
/// use diskeyval_core::KeyRange;
///
/// assert!(KeyRange::prefix("user/").contains(b"user/7"));
/// assert!(!KeyRange::between("a", "c").contains(b"c"));
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct KeyRange {
    start: Bytes,
    /// The first key after the range, or `None` if the range has no upper bound.
    end: Option<Bytes>,
    /// For a feed, the length of its prefix. Only its entries belong to the range then.
    #[serde(skip)]
    feed: Option<u32>,
}

/// `"a".."c"` is [`KeyRange::between`].
impl<T: IntoBytes> From<Range<T>> for KeyRange {
    fn from(range: Range<T>) -> KeyRange {
        KeyRange::between(range.start, range.end)
    }
}

impl KeyRange {
    /// All keys.
    pub fn all() -> KeyRange {
        KeyRange::new(Bytes::new(), None)
    }

    /// One key.
    pub fn one(key: impl IntoBytes) -> KeyRange {
        let start = key.into_bytes();
        // The next possible key is the same one with a zero byte after it.
        let mut end = BytesMut::with_capacity(start.len() + 1);
        end.put_slice(&start);
        end.put_u8(0);
        KeyRange::new(start, Some(end.freeze()))
    }

    /// All keys that begin with `prefix`. An empty prefix selects all keys.
    pub fn prefix(prefix: impl IntoBytes) -> KeyRange {
        let start = prefix.into_bytes();
        // The first key after them: the last byte that can be incremented is, and the range ends
        // there.
        let end = start.iter().rposition(|byte| *byte < u8::MAX).map(|last| {
            let mut end = BytesMut::from(start.get(..=last).unwrap_or_default());
            if let Some(byte) = end.last_mut() {
                *byte += 1;
            }
            end.freeze()
        });
        KeyRange::new(start, end)
    }

    /// All keys from `start` on that are less than `end`.
    ///
    /// If `end` is less than `start`, the range is reversed: it has no keys, and scans and watches
    /// refuse it.
    pub fn between(start: impl IntoBytes, end: impl IntoBytes) -> KeyRange {
        KeyRange::new(start.into_bytes(), Some(end.into_bytes()))
    }

    /// Returns the range of the keys that are [appended](crate::Op::append) with this prefix.
    ///
    /// An entry is the prefix and exactly 20 hexadecimal digits in lower case. All other keys are
    /// left out, also after [`after`](KeyRange::after) and [`before`](KeyRange::before). A range
    /// that was serialized has only its bounds.
    ///
    /// ```
    /// # use diskeyval_proto as diskeyval_core;
    /// use diskeyval_core::KeyRange;
    ///
    /// let feed = KeyRange::feed("audit/");
    /// assert!(feed.contains(b"audit/000000000000002a0000") && !feed.contains(b"audit/cursor"));
    /// ```
    pub fn feed(prefix: impl IntoBytes) -> KeyRange {
        let prefix = prefix.into_bytes();
        // The first two digits of a revision change only after 2^56 writes.
        let bounds = KeyRange::prefix([&prefix[..], b"00"].concat());
        bounds.of_feed(u32::try_from(prefix.len()).ok())
    }

    /// Returns the part of this range whose keys are greater than `key`. With the last key that was
    /// read, this is a cursor.
    ///
    /// ```
    /// # use diskeyval_proto as diskeyval_core;
    /// use diskeyval_core::KeyRange;
    ///
    /// let unread = KeyRange::prefix("feed/").after("feed/7");
    /// assert!(unread.contains(b"feed/8") && !unread.contains(b"feed/7"));
    /// ```
    #[must_use]
    #[doc(alias = "cursor")]
    pub fn after(self, key: impl IntoBytes) -> KeyRange {
        let next = KeyRange::one(key).end.unwrap_or_default();
        // A key above the range leaves an empty range, not a reversed one.
        let next = match &self.end {
            Some(end) => next.min(end.clone()),
            None => next,
        };
        KeyRange { start: self.start.max(next), ..self }
    }

    /// Returns the part of this range whose keys are less than `key`: the cursor of a
    /// [reversed](crate::Scan::reversed) scan.
    #[must_use]
    pub fn before(self, key: impl IntoBytes) -> KeyRange {
        let key = key.into_bytes().max(self.start.clone());
        let end = match self.end {
            Some(end) => end.min(key),
            None => key,
        };
        KeyRange { end: Some(end), ..self }
    }

    /// Returns the part of this range from one of its keys on.
    pub(crate) fn starting_at(self, key: Bytes) -> KeyRange {
        KeyRange { start: key, ..self }
    }

    /// Creates a range from its lower bound, and its upper bound if it has one.
    pub(crate) fn new(start: Bytes, end: Option<Bytes>) -> KeyRange {
        KeyRange { start, end, feed: None }
    }

    /// Returns the same bounds, for the entries of a feed whose prefix has this length, or for all
    /// keys.
    pub(crate) fn of_feed(self, feed: Option<u32>) -> KeyRange {
        KeyRange { feed, ..self }
    }

    /// Returns the length of the prefix, if this is a part of a feed.
    pub(crate) fn feed_prefix_len(&self) -> Option<u32> {
        self.feed
    }

    /// Returns the range as a count in a batch names it: that of a feed says so in its lower bound,
    /// which thereby passes no entry.
    ///
    /// Programs of 0.2.0 make this call, so it must not raise the level. Below level 5, all keys
    /// within the bounds count.
    pub(crate) fn marked(self) -> KeyRange {
        let Some(prefix_len) = self.feed.filter(|_| self.mark().is_none()) else { return self };
        let start = Bytes::from([&self.start, FEED_MARK, &prefix_len.to_be_bytes()].concat());
        match &self.end {
            Some(end) if *end <= start => KeyRange { end: Some(self.start.clone()), ..self },
            _ => KeyRange { start, ..self },
        }
    }

    /// Returns the length of the feed's prefix, if the range is [`marked`](KeyRange::marked).
    pub(crate) fn mark(&self) -> Option<u32> {
        let (start, prefix_len) = self.start.split_last_chunk()?;
        let prefix_len = u32::from_be_bytes(*prefix_len);
        let prefix = start.strip_suffix(FEED_MARK)?.get(..prefix_len as usize)?;
        self.is_within(&KeyRange::feed(self.start.slice_ref(prefix))).then_some(prefix_len)
    }

    /// Returns `true` if a key within the bounds belongs to the range.
    #[inline]
    pub(crate) fn selects(&self, key: &[u8]) -> bool {
        let is_selected = self.feed.is_none_or(|prefix_len| is_appended(key, prefix_len as usize));
        mutate!(is_selected, FeedHasOtherKeys => true);
        is_selected
    }

    /// All keys from `start` on.
    pub(crate) fn from_key(start: Bytes) -> KeyRange {
        KeyRange::new(start, None)
    }

    /// Returns `true` if another range has all keys of this one.
    pub(crate) fn is_within(&self, other: &KeyRange) -> bool {
        let ends_within = match (&self.end, &other.end) {
            (_, None) => true,
            (None, Some(_)) => false,
            (Some(end), Some(other)) => end <= other,
        };
        other.start <= self.start && ends_within
    }

    /// Returns the lower bound. It belongs to the range.
    pub fn start(&self) -> &Bytes {
        &self.start
    }

    /// Returns the upper bound, which does not belong to the range, or `None` if there is none.
    pub fn end(&self) -> Option<&Bytes> {
        self.end.as_ref()
    }

    /// Returns `true` if the key is in the range.
    pub fn contains(&self, key: &[u8]) -> bool {
        self.start <= key && self.end.as_ref().is_none_or(|end| key < &end[..]) && self.selects(key)
    }

    /// Returns `true` if the range ends before it starts, which is a mistake.
    pub fn is_reversed(&self) -> bool {
        self.end.as_ref().is_some_and(|end| *end < self.start)
    }

    /// The part of the range after a key, or before it.
    pub(crate) fn rest(&self, key: &Bytes, reversed: bool) -> KeyRange {
        if reversed { self.clone().before(key.clone()) } else { self.clone().after(key.clone()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_selects_exactly_the_keys_that_begin_with_it() {
        let keys: &[&[u8]] = &[
            b"",
            b"a",
            b"a\0",
            b"a\xfe",
            b"a\xff",
            b"a\xff\0",
            b"a\xff\xff",
            b"a\xff\xff\x01",
            b"b",
            b"\xff",
            b"\xff\xff",
        ];
        for prefix in keys {
            let range = KeyRange::prefix(*prefix);
            for key in keys {
                assert_eq!(range.contains(key), key.starts_with(prefix), "{prefix:?} {key:?}");
            }
        }
    }

    #[test]
    fn a_feed_has_only_its_entries_also_after_a_cursor() {
        let feed = KeyRange::feed("f/").after("f/00000000000000010000").before("f/1");
        assert!(feed.contains(b"f/00000000000000020000"));
        for other in ["f/00000000000000020000/note", "f/00ab", "f/0000000000000002000A"] {
            assert!(!feed.contains(other.as_bytes()), "{other}");
        }
    }

    #[test]
    fn a_mark_names_the_feed_and_passes_no_entry() {
        let entries = ["f/00000000000000000000", "f/00000000000000000001"];
        let feed = KeyRange::feed("f/");
        for range in [feed.clone(), feed.clone().after(entries[0]), feed.clone().before(entries[1])]
        {
            let marked = range.clone().marked();
            assert_eq!((range.mark(), marked.mark()), (None, Some(2)));
            assert_eq!(marked.clone().marked(), marked);
            for entry in entries.map(str::as_bytes) {
                assert_eq!(marked.contains(entry), range.contains(entry));
            }
        }
        assert!(!feed.after("g").marked().is_reversed());
        assert_eq!(KeyRange::prefix("f/00").marked(), KeyRange::prefix("f/00"));
    }

    #[test]
    fn one_key_is_one_key() {
        let range = KeyRange::one("a");
        assert!(range.contains(b"a") && !range.contains(b"a\0") && !range.contains(b""));
    }

    #[test]
    fn a_range_is_reversed_only_if_it_ends_before_it_starts() {
        assert!(KeyRange::between("b", "a").is_reversed());
        assert!(
            !KeyRange::between("a", "a").is_reversed()
                && !KeyRange::between("a", "a").contains(b"a")
        );
    }

    #[test]
    fn a_range_is_within_another_that_has_all_its_keys() {
        let jobs = KeyRange::prefix("jobs/");
        for within in [
            KeyRange::one("jobs/"),
            KeyRange::prefix("jobs/a"),
            KeyRange::between("jobs/a", "jobs0"),
        ] {
            assert!(within.is_within(&jobs) && within.is_within(&KeyRange::all()), "{within:?}");
        }
        for other in [KeyRange::all(), KeyRange::one("jobs"), KeyRange::from_key("jobs/a".into())] {
            assert!(!other.is_within(&jobs), "{other:?}");
        }
    }

    #[test]
    fn a_cursor_never_widens_or_reverses_a_range() {
        let keys = ["", "a", "b", "b\0", "c", "d", "e"];
        for range in [KeyRange::between("b", "d"), KeyRange::from_key("b".into())] {
            for cursor in keys {
                let after = range.clone().after(cursor);
                let before = range.clone().before(cursor);
                assert!(!after.is_reversed() && !before.is_reversed(), "{cursor:?}");
                for key in keys {
                    let is_inside = range.contains(key.as_bytes());
                    assert_eq!(after.contains(key.as_bytes()), is_inside && key > cursor);
                    assert_eq!(before.contains(key.as_bytes()), is_inside && key < cursor);
                }
            }
        }
        let mistake = KeyRange::between("d", "b");
        assert!(mistake.clone().after("c").is_reversed() && mistake.before("c").is_reversed());
    }

    #[test]
    fn the_rest_has_all_but_the_key_and_those_passed() {
        let range = KeyRange::between("a", "d");
        let key = Bytes::from_static(b"b");
        let (after, before) = (range.rest(&key, false), range.rest(&key, true));
        assert!(
            !after.contains(b"b")
                && after.contains(b"b\0")
                && after.contains(b"c")
                && !after.contains(b"d")
        );
        assert!(!before.contains(b"b") && before.contains(b"a\xff") && before.contains(b"a"));
    }
}
