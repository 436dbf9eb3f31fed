//! A map on sorted lists.

use alloc::vec::{self, Vec};
use core::borrow::Borrow;
use core::iter::Zip;
use core::ops::Index;
use core::{fmt, mem, slice};

use super::SmallSet;

/// A map with a few entries. It behaves like a `BTreeMap`, and so iterates in the order of the
/// keys.
///
/// The keys have a list of their own, so that all maps with one type of key share the code that
/// searches them.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct SmallMap<K, V> {
    keys: SmallSet<K>,
    values: Vec<V>,
}

impl<K, V> SmallMap<K, V> {
    pub const fn new() -> Self {
        SmallMap { keys: SmallSet::new(), values: Vec::new() }
    }

    pub fn len(&self) -> usize {
        self.values.len()
    }

    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    pub fn keys(&self) -> slice::Iter<'_, K> {
        self.keys.iter()
    }

    pub fn values(&self) -> slice::Iter<'_, V> {
        self.values.iter()
    }

    pub fn values_mut(&mut self) -> slice::IterMut<'_, V> {
        self.values.iter_mut()
    }

    pub fn into_values(self) -> vec::IntoIter<V> {
        self.values.into_iter()
    }

    pub fn iter(&self) -> Zip<slice::Iter<'_, K>, slice::Iter<'_, V>> {
        self.keys.iter().zip(&self.values)
    }

    pub fn iter_mut(&mut self) -> Zip<slice::Iter<'_, K>, slice::IterMut<'_, V>> {
        self.keys.iter().zip(&mut self.values)
    }

    pub fn retain(&mut self, mut keeps: impl FnMut(&K, &mut V) -> bool) {
        self.remove_if(|key, value| !keeps(key, value));
    }

    /// Removes some entries, and returns their values.
    pub fn remove_if(&mut self, mut goes: impl FnMut(&K, &mut V) -> bool) -> Vec<V> {
        let (mut at, mut removed) = (0, Vec::new());
        while at < self.len() {
            if goes(&self.keys.0[at], &mut self.values[at]) {
                removed.push(self.remove_at(at));
            } else {
                at += 1;
            }
        }
        removed
    }

    pub fn clear(&mut self) {
        self.keys.clear();
        self.values.clear();
    }

    fn insert_at(&mut self, at: usize, key: K, value: V) {
        self.keys.0.insert(at, key);
        self.values.insert(at, value);
    }

    fn remove_at(&mut self, at: usize) -> V {
        self.keys.0.remove(at);
        self.values.remove(at)
    }
}

impl<K: Ord, V> SmallMap<K, V> {
    pub fn contains_key<Q: Ord + ?Sized>(&self, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.keys.contains(key)
    }

    pub fn get<Q: Ord + ?Sized>(&self, key: &Q) -> Option<&V>
    where
        K: Borrow<Q>,
    {
        self.values.get(self.keys.position(key)?)
    }

    pub fn get_mut<Q: Ord + ?Sized>(&mut self, key: &Q) -> Option<&mut V>
    where
        K: Borrow<Q>,
    {
        self.values.get_mut(self.keys.position(key)?)
    }

    /// Returns the former value. The former key stays.
    pub fn insert(&mut self, key: K, value: V) -> Option<V> {
        match self.keys.search(&key) {
            Ok(at) => Some(mem::replace(&mut self.values[at], value)),
            Err(at) => {
                self.insert_at(at, key, value);
                None
            }
        }
    }

    pub fn remove(&mut self, key: &K) -> Option<V> {
        let at = self.keys.search(key).ok()?;
        Some(self.remove_at(at))
    }

    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        Entry { map: self, key }
    }
}

/// A key that may have no value yet.
pub struct Entry<'m, K, V> {
    map: &'m mut SmallMap<K, V>,
    key: K,
}

impl<'m, K: Ord, V> Entry<'m, K, V> {
    pub fn or_insert_with(self, value: impl FnOnce() -> V) -> &'m mut V {
        let Entry { map, key } = self;
        let at = match map.keys.search(&key) {
            Ok(at) => at,
            Err(at) => {
                map.insert_at(at, key, value());
                at
            }
        };
        &mut map.values[at]
    }

    pub fn or_insert(self, value: V) -> &'m mut V {
        self.or_insert_with(|| value)
    }

    pub fn or_default(self) -> &'m mut V
    where
        V: Default,
    {
        self.or_insert_with(V::default)
    }
}

impl<K: Ord, V> Index<&K> for SmallMap<K, V> {
    type Output = V;

    fn index(&self, key: &K) -> &V {
        self.get(key).expect("the map has this key")
    }
}

impl<K, V> Default for SmallMap<K, V> {
    fn default() -> Self {
        SmallMap::new()
    }
}

impl<K: fmt::Debug, V: fmt::Debug> fmt::Debug for SmallMap<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_map().entries(self).finish()
    }
}

impl<K: Ord, V> FromIterator<(K, V)> for SmallMap<K, V> {
    fn from_iter<I: IntoIterator<Item = (K, V)>>(entries: I) -> Self {
        let mut map = SmallMap::new();
        for (key, value) in entries {
            map.insert(key, value);
        }
        map
    }
}

impl<K, V> IntoIterator for SmallMap<K, V> {
    type Item = (K, V);
    type IntoIter = Zip<vec::IntoIter<K>, vec::IntoIter<V>>;

    fn into_iter(self) -> Self::IntoIter {
        self.keys.into_iter().zip(self.values)
    }
}

impl<'m, K, V> IntoIterator for &'m SmallMap<K, V> {
    type Item = (&'m K, &'m V);
    type IntoIter = Zip<slice::Iter<'m, K>, slice::Iter<'m, V>>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<'m, K, V> IntoIterator for &'m mut SmallMap<K, V> {
    type Item = (&'m K, &'m mut V);
    type IntoIter = Zip<slice::Iter<'m, K>, slice::IterMut<'m, V>>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter_mut()
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeMap;
    use alloc::format;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_small_map_behaves_like_a_tree(
            first in vec((0..16u8, any::<u8>()), 0..12),
            steps in vec((0..6u8, 0..16u8, any::<u8>()), 0..60),
        ) {
            let mut map = SmallMap::from_iter(first.clone());
            let mut tree = BTreeMap::from_iter(first);
            for (step, key, value) in steps {
                match step {
                    0 | 1 => assert_eq!(map.insert(key, value), tree.insert(key, value)),
                    2 => assert_eq!(map.remove(&key), tree.remove(&key)),
                    3 => assert_eq!(
                        map.entry(key).or_insert(value),
                        tree.entry(key).or_insert(value)
                    ),
                    4 => assert_eq!(map.get(&key), tree.get(&key)),
                    _ => {
                        // Each entry is visited once, in order.
                        let keeps = || {
                            let mut visits = value;
                            move |_: &u8, value: &mut u8| {
                                visits = visits.wrapping_add(1);
                                *value ^= visits;
                                !value.is_multiple_of(3)
                            }
                        };
                        map.retain(keeps());
                        tree.retain(keeps());
                    }
                }
                assert_eq!(format!("{map:?}"), format!("{tree:?}"));
            }
        }
    }
}
