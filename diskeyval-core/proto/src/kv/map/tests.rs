use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;
use proptest::prelude::*;

use super::*;

/// As small as nodes may be, so that a few hundred keys make several levels.
type Small = Map<Versioned, 8, 8>;

impl<const LEAF: usize, const INNER: usize> Map<Versioned, LEAF, INNER> {
    /// Packs a small pair, unless its revision is a multiple of five.
    fn put(&mut self, key: Bytes, value: Versioned) -> Option<Versioned> {
        self.insert(&key, slot(&key, &value))
    }

    fn value(&self, key: &[u8]) -> Option<Versioned> {
        self.get(key).map(Pair::value)
    }

    fn pairs(&self) -> impl DoubleEndedIterator<Item = (Bytes, Versioned)> {
        self.iter().map(Pair::to_owned)
    }
}

fn slot<'a>(key: &'a Bytes, value: &'a Versioned) -> Slot<'a, Versioned> {
    match is_small(key.len(), value.value.len()) && !value.revision.is_multiple_of(5) {
        true => Slot::Packed { number: value.revision, bytes: &value.value },
        false => Slot::Loose { key, value },
    }
}

impl<V, const LEAF: usize, const INNER: usize> Node<V, LEAF, INNER> {
    /// Adds the addresses of this node and of all below it.
    fn addresses(&self, into: &mut Vec<*const ()>) {
        match &self.kind {
            Kind::Leaf(leaf) => into.push(Arc::as_ptr(leaf).cast()),
            Kind::Inner(inner) => {
                into.push(Arc::as_ptr(&inner.children).cast());
                inner.children.iter().for_each(|child| child.addresses(into));
            }
        }
    }
}

fn value(revision: u64) -> Versioned {
    value_of_length(revision, 8)
}

fn value_of_length(revision: u64, len: usize) -> Versioned {
    Versioned { value: revision.to_le_bytes().into_iter().cycle().take(len).collect(), revision }
}

fn number(key: u32) -> Bytes {
    Bytes::copy_from_slice(&key.to_be_bytes())
}

fn filled<const LEAF: usize, const INNER: usize>(
    keys: impl IntoIterator<Item = u32>,
) -> Map<Versioned, LEAF, INNER> {
    let mut map = Map::default();
    for key in keys {
        assert_eq!(map.put(number(key), value(key.into())), None);
    }
    map.check();
    map
}

/// The numbers below `count` in an order that jumps about; `count` must be a power of two.
fn jumbled(count: u32) -> impl Iterator<Item = u32> {
    (0..count).map(move |i| i.wrapping_mul(0x9e37_79b1) % count)
}

#[test]
fn an_empty_map_has_nothing() {
    let mut map = Small::default();
    map.check();
    assert!(map.is_empty());
    assert_eq!(map.value(b""), None);
    assert_eq!(map.remove(b"key"), None);
    assert_eq!(map.pairs().next(), None);
    assert!(map.range(b"key", None).next().is_none());
}

#[test]
fn the_empty_key_is_a_key() {
    let mut map = filled::<8, 8>(0..100);
    assert_eq!(map.put(Bytes::new(), value(7)), None);
    map.check();
    assert_eq!(map.value(b""), Some(value(7)));
    assert_eq!(map.pairs().next(), Some((Bytes::new(), value(7))));
    assert_eq!(map.remove(b""), Some(value(7)));
    map.check();
}

#[test]
fn keys_come_in_the_order_of_their_bytes() {
    let keys: [&[u8]; 7] = [b"", b"\0", b"\0\0", b"a", b"a\0", b"aa", b"\xff"];
    let mut map = Small::default();
    for key in keys.iter().rev() {
        map.put(Bytes::from_static(key), value(0));
    }
    assert!(map.pairs().map(|(key, _)| key).eq(keys));
}

/// All of them have equal heads.
#[test]
fn keys_that_differ_late_are_told_apart() {
    let keys: Vec<Bytes> =
        (0..64 * 1024).step_by(1000).map(|len| Bytes::from(vec![0; len])).collect();
    let mut map = Small::default();
    for (revision, key) in (0..).zip(&keys) {
        map.put(key.clone(), value(revision));
        map.check();
    }
    assert!(map.pairs().map(|(key, _)| key).eq(keys.iter().cloned()));
    for (revision, key) in (0..).zip(&keys) {
        assert_eq!(map.value(&[&key[..], b"\0"].concat()), None);
        assert_eq!(map.remove(key), Some(value(revision)));
        map.check();
    }
}

#[test]
fn a_range_ends_before_its_upper_bound() {
    let map = filled::<8, 8>(0..1000);
    let range = |lower, upper| map.range(&number(lower), Some(&number(upper)));
    let revisions = |range: Range<'_, Versioned, 8, 8>| {
        range.map(|pair| pair.found().revision).collect::<Vec<_>>()
    };
    assert_eq!(revisions(range(10, 13)), [10, 11, 12]);
    assert!(range(100, 900).rev().map(|pair| pair.found().revision).eq((100..900).rev()));
    assert!(revisions(range(10, 10)).is_empty());
    assert!(revisions(range(900, 10)).is_empty(), "the bounds are the wrong way round");
    assert!(range(900, 10).next_back().is_none());
}

#[test]
fn grows_and_shrinks_in_any_order() {
    let ascending: Vec<u32> = (0..4096).collect();
    let descending: Vec<u32> = (0..4096).rev().collect();
    let orders = [ascending, descending, jumbled(4096).collect()];
    for inserted in &orders {
        for removed in &orders {
            let mut map = filled::<8, 8>(inserted.iter().copied());
            assert!(map.check() >= 4);
            for (count, &key) in removed.iter().enumerate() {
                assert_eq!(map.remove(&key.to_be_bytes()), Some(value(key.into())));
                if count % 64 == 0 || map.len() < 64 {
                    map.check();
                }
            }
            assert!(map.is_empty());
            assert_eq!(map.check(), 1);
        }
    }
}

#[test]
fn ascending_keys_fill_the_nodes() {
    let map = filled::<LEAF_WIDTH, INNER_WIDTH>(0..4096);
    let mut nodes = Vec::new();
    map.root.addresses(&mut nodes);
    assert!(nodes.len() <= 4096 / (LEAF_WIDTH * 3 / 4) + 8, "{} nodes", nodes.len());
}

#[test]
fn an_overwrite_by_a_loose_pair_takes_the_new_key() {
    let mut map = filled::<8, 8>(0..100);
    let both = Bytes::from_static(b"\0\0\0\x2anew value");
    let new = Versioned { value: both.slice(4..), revision: 1000 };
    assert_eq!(map.put(both.slice(..4), new.clone()), Some(value(42)));
    let (key, found) = map.get(&both[..4]).expect("the key").to_owned();
    assert_eq!(found, new);
    assert_eq!(key.as_ptr(), both.as_ptr());
    assert_eq!(map.len(), 100);
}

#[test]
fn nothing_holds_the_memory_of_a_key_that_is_gone() {
    let keys: Vec<Bytes> = (0..1000).map(number).collect();
    let mut map = Small::default();
    for key in &keys {
        map.put(key.clone(), value(0));
    }
    assert!(keys.iter().all(|key| !key.is_unique()));
    // Half of them are overwritten with an equal key, half are removed.
    for (i, key) in keys.iter().enumerate() {
        if i % 2 == 0 {
            map.put(Bytes::copy_from_slice(key), value(1));
        } else {
            map.remove(key);
        }
    }
    assert!(keys.iter().all(Bytes::is_unique));
}

#[test]
fn a_change_copies_one_path_and_no_more() {
    let fresh = |map: &Small, old: &Small| {
        let (mut now, mut before) = (Vec::new(), Vec::new());
        map.root.addresses(&mut now);
        old.root.addresses(&mut before);
        now.iter().filter(|node| !before.contains(node)).count()
    };
    let mut map = filled::<8, 8>(jumbled(1024));
    let clone = map.clone();
    assert_eq!(fresh(&map, &clone), 0);
    assert_eq!(map.remove(b"no such key"), None);
    assert_eq!(fresh(&map, &clone), 0);
    map.put(number(500), value(1));
    assert_eq!(fresh(&map, &clone), map.check());
    // What is no longer shared is changed in place.
    map.put(number(500), value(2));
    assert_eq!(fresh(&map, &clone), map.check());
    assert_eq!(clone.value(&500_u32.to_be_bytes()), Some(value(500)));
}

#[derive(Clone, Debug)]
enum Step {
    /// With the bytes of key and value together.
    Insert(Bytes, usize),
    Remove(Bytes),
    CopyLeaves(Bytes, Bytes),
    /// Removes so many keys from the first one on that is not less: empties whole nodes.
    Cut(Bytes, usize),
    Get(Bytes),
    /// Reads between two keys from both ends by turns: forwards where a bit is set, or else
    /// backwards.
    Range(Bytes, Option<Bytes>, u64),
    Clone,
    /// Goes on with an older clone in place of the newest map.
    GoBack(prop::sample::Index),
}

/// Keys of few different bytes, so that many collide, share prefixes, or are prefixes of each
/// other. Some differ only after more bytes than a head has.
fn key() -> impl Strategy<Value = Bytes> {
    let few = || prop::collection::vec(prop::sample::select(vec![0, 1, b'a', 0xff]), 0..6);
    let long =
        (prop::sample::select(vec![0, b'a']), prop_oneof![6..30_usize, 245..260_usize], few());
    prop_oneof![
        2 => few().prop_map(Bytes::from),
        2 => (0..600_u32).prop_map(number),
        1 => long.prop_map(|(byte, count, end)| Bytes::from([vec![byte; count], end].concat())),
    ]
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        60 => (key(), prop_oneof![0..40_usize, 250..260_usize, 0..300_usize])
            .prop_map(|(key, len)| Step::Insert(key, len)),
        20 => key().prop_map(Step::Remove),
        1 => (key(), key()).prop_map(|(one, other)| {
            Step::CopyLeaves(one.clone().min(other.clone()), one.max(other))
        }),
        2 => (key(), 0..150_usize).prop_map(|(from, count)| Step::Cut(from, count)),
        5 => key().prop_map(Step::Get),
        5 => (key(), prop::option::of(key()), any::<u64>())
            .prop_map(|(lower, upper, turns)| Step::Range(lower, upper, turns)),
        2 => Just(Step::Clone),
        1 => any::<prop::sample::Index>().prop_map(Step::GoBack),
    ]
}

type Oracle = BTreeMap<Bytes, Versioned>;

fn same<const LEAF: usize, const INNER: usize>(map: &Map<Versioned, LEAF, INNER>, oracle: &Oracle) {
    map.check();
    assert_eq!(map.len(), oracle.len());
    assert!(map.pairs().eq(oracle.clone()));
    assert!(map.pairs().rev().eq(oracle.clone().into_iter().rev()));
}

fn same_range<const LEAF: usize, const INNER: usize>(
    map: &Map<Versioned, LEAF, INNER>,
    oracle: &Oracle,
    lower: &[u8],
    upper: Option<&[u8]>,
    turns: u64,
) {
    let mut expected = oracle
        .iter()
        .filter(|(key, _)| lower <= &key[..] && upper.is_none_or(|upper| &key[..] < upper));
    let mut range = map.range(lower, upper);
    for turn in 0.. {
        let forwards = turns >> (turn % 64) & 1 == 1;
        let (found, expected) = if forwards {
            (range.next(), expected.next())
        } else {
            (range.next_back(), expected.next_back())
        };
        let found = found.map(Pair::to_owned);
        assert_eq!(found.as_ref().map(|(key, value)| (key, value)), expected);
        if found.is_none() {
            break;
        }
    }
    assert!(range.next().is_none() && range.next_back().is_none(), "and so it stays");
}

/// Does the same to a map and to the oracle, and compares all that comes of it.
fn run<const LEAF: usize, const INNER: usize>(steps: Vec<Step>) {
    let mut map = Map::<Versioned, LEAF, INNER>::default();
    let mut oracle = Oracle::new();
    let mut clones = vec![(map.clone(), oracle.clone())];
    for (revision, step) in (1..).zip(steps) {
        match step {
            Step::Insert(key, len) => {
                let value = value_of_length(revision, len.saturating_sub(key.len()));
                assert_eq!(map.put(key.clone(), value.clone()), oracle.insert(key, value));
            }
            Step::Remove(key) => assert_eq!(map.remove(&key), oracle.remove(&key)),
            Step::CopyLeaves(first, last) => map.copy_leaves(&first, &last),
            Step::Cut(from, count) => {
                let keys: Vec<Bytes> =
                    oracle.range(from..).take(count).map(|(key, _)| key.clone()).collect();
                for key in keys {
                    assert_eq!(map.remove(&key), oracle.remove(&key));
                }
            }
            Step::Get(key) => assert_eq!(map.value(&key).as_ref(), oracle.get(&key)),
            Step::Range(lower, upper, turns) => {
                same_range(&map, &oracle, &lower, upper.as_deref(), turns)
            }
            Step::Clone => clones.push((map.clone(), oracle.clone())),
            Step::GoBack(which) => {
                let older = which.get(&clones).clone();
                clones.push((mem::replace(&mut map, older.0), mem::replace(&mut oracle, older.1)));
            }
        }
        map.check();
    }
    same(&map, &oracle);
    for (map, oracle) in &clones {
        same(map, oracle);
        same_emptied(map.clone(), oracle);
        same(map, oracle);
    }
    let keys: Vec<Bytes> = oracle.into_keys().collect();
    for key in keys {
        assert!(map.remove(&key).is_some());
        map.check();
    }
    assert!(map.is_empty());
    // Emptying the map has not touched the clones either.
    for (map, oracle) in &clones {
        same(map, oracle);
    }
    for (map, oracle) in clones {
        // The last of them are held by nobody else.
        same_emptied(map, &oracle);
    }
}

/// Reads a map to its end while it is let go.
fn same_emptied<const LEAF: usize, const INNER: usize>(
    map: Map<Versioned, LEAF, INNER>,
    oracle: &Oracle,
) {
    let mut left = Emptied::new(map);
    for expected in oracle.clone() {
        assert_eq!(left.next().map(Pair::to_owned), Some(expected));
    }
    assert!(left.next().is_none());
    assert!(left.next().is_none(), "and so it stays");
}

const STEPS: usize = if cfg!(feature = "long-tests") { 800 } else { 100 };

proptest! {
    #[test]
    fn does_what_a_btreemap_does(steps in prop::collection::vec(step(), 0..STEPS)) {
        run::<8, 8>(steps);
    }

    #[test]
    fn does_so_with_odd_sizes(steps in prop::collection::vec(step(), 0..STEPS)) {
        run::<11, 9>(steps);
    }

    #[test]
    fn does_so_as_shipped(steps in prop::collection::vec(step(), 0..STEPS)) {
        run::<LEAF_WIDTH, INNER_WIDTH>(steps);
    }
}

#[test]
fn a_map_that_is_built_in_order_is_the_same_map() {
    for count in (0..300).chain([1_000, 5_000]) {
        let mut ascending = Ascending::<Versioned, 8, 8>::default();
        for key in 0..count {
            let (key, value) = (number(key), value(key.into()));
            assert!(ascending.push(&key, slot(&key, &value)));
            assert!(!ascending.push(&key, slot(&key, &value)), "equal keys do not ascend");
        }
        let mut map = ascending.finish();
        map.check();
        assert!(map.pairs().eq(filled::<8, 8>(0..count).pairs()));
        map.put(number(count), value(1));
        map.remove(&number(0));
        map.check();
    }
}

#[test]
fn what_was_read_of_a_map_that_is_let_go_is_held_no_more() {
    let map = filled::<8, 8>(0..1_000);
    let mut left = Emptied::new(map.clone());
    let mut node = &map.root;
    let leaf = loop {
        match &node.kind {
            Kind::Inner(inner) => node = &inner.children[0],
            Kind::Leaf(leaf) => break leaf,
        }
    };
    left.next();
    assert_eq!(Arc::strong_count(leaf), 2, "it is being read");
    (0..8).for_each(|_| _ = left.next());
    assert_eq!(Arc::strong_count(leaf), 1, "only by the map");
    assert_eq!(map.value(&number(0)), Some(value(0)));
}

#[test]
fn keys_are_counted_and_found_by_their_place() {
    let key = |number: usize| Bytes::from(alloc::format!("{number:04}"));
    let mut map = Small::default();
    (0..3000).for_each(|number| _ = map.put(key(number * 7 % 3000), value(1)));
    (0..3000).step_by(3).for_each(|number| _ = map.remove(&key(number)));
    for (lower, upper) in [(0, 3000), (1, 2), (3, 4), (700, 2222), (9, 5)] {
        assert_eq!(
            map.count(&key(lower), Some(&key(upper))),
            map.range(&key(lower), Some(&key(upper))).count()
        );
    }
    assert!((0..).map_while(|position| map.nth(position)).map(Pair::to_owned).eq(map.pairs()));
}

#[test]
fn a_prefix_has_its_keys_and_no_others() {
    let keys: [&[u8]; 7] = [b"", b"a", b"a\xff", b"a\xff\xff", b"b", b"\xff", b"\xff\xff"];
    let mut map = Small::default();
    keys.iter().for_each(|key| _ = map.put(Bytes::from_static(key), value(1)));
    for prefix in keys {
        let found = map.with_prefix(prefix).map(|pair| pair.key().to_bytes());
        assert!(found.eq(keys.into_iter().filter(|key| key.starts_with(prefix))), "{prefix:?}");
    }
}

/// Otherwise the survivors of a deletion would pin the pages of the allocator.
#[test]
fn copied_leaves_have_new_memory() {
    let mut map = filled::<8, 8>(0..1_000);
    let address = |map: &Small, key| map.get(&number(key)).expect("a key").found().value.as_ptr();
    let before = [11, 301, 601, 901].map(|key| (key, address(&map, key)));
    let frozen = map.clone();
    map.copy_leaves(&number(301), &number(601));
    assert_eq!(
        before.map(|(key, before)| address(&map, key) != before),
        [false, true, true, false]
    );
    assert!(map.pairs().eq(frozen.pairs()));
}

proptest! {
    #[test]
    fn entries_of_a_feed_are_counted_after_each_change_also_in_a_clone(
        changes in prop::collection::vec((0..300_u64, 0..4_usize, any::<bool>()), 0..400),
        bounds in (0..300_u64, 0..300_u64),
    ) {
        let key = |revision, kind: usize| {
            let entry = crate::types::appended_key(b"f/", revision, 0);
            let forms = [&entry[..], &entry, &[&entry[..], b"0"].concat(), &entry[..21]];
            Bytes::copy_from_slice(forms[kind])
        };
        let (lower, upper) = (key(bounds.0, 0), key(bounds.1, 0));
        let (mut map, mut earlier) = (Small::default(), Small::default());
        for (nth, (revision, kind, is_set)) in changes.into_iter().enumerate() {
            match is_set || nth < 150 {
                true => map.put(key(revision, kind), value(revision)),
                false => map.remove(&key(revision, kind)),
            };
            if nth % 50 == 0 {
                earlier = map.clone();
            }
            let prefix_len = if nth % 7 == 0 { 3 } else { 2 };
            for map in [&map, &earlier] {
                let entries = map.pairs().filter(|(key, _)| key.len() == prefix_len as usize + 20);
                let entries: Vec<Bytes> = entries.map(|(key, _)| key).collect();
                let within = entries.iter().filter(|key| (&lower..&upper).contains(key)).count();
                prop_assert_eq!(map.count_entries(b"", None, prefix_len), entries.len());
                prop_assert_eq!(map.count_entries(&lower, Some(&upper), prefix_len), within);
            }
        }
    }
}
