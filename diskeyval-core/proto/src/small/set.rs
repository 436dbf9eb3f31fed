//! A set on a sorted list.

use alloc::vec::Vec;
use core::borrow::Borrow;
use core::{fmt, slice};

/// A set of a few items. It behaves like a `BTreeSet`.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct SmallSet<T>(pub(super) Vec<T>);

impl<T> SmallSet<T> {
    pub const fn new() -> Self {
        SmallSet(Vec::new())
    }

    pub fn len(&self) -> usize {
        self.0.len()
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn iter(&self) -> slice::Iter<'_, T> {
        self.0.iter()
    }

    pub fn retain(&mut self, keeps: impl FnMut(&T) -> bool) {
        self.0.retain(keeps);
    }

    pub fn clear(&mut self) {
        self.0.clear();
    }
}

impl<T: Ord> SmallSet<T> {
    /// Returns the position of an item, or as an error the position at which it would be inserted.
    pub(super) fn search<Q: Ord + ?Sized>(&self, item: &Q) -> Result<usize, usize>
    where
        T: Borrow<Q>,
    {
        self.0.binary_search_by(|other| other.borrow().cmp(item))
    }

    /// Returns the position of an item. A test for equality is cheaper than a comparison, so short
    /// lists are walked.
    #[inline(always)]
    pub(super) fn position<Q: Ord + ?Sized>(&self, item: &Q) -> Option<usize>
    where
        T: Borrow<Q>,
    {
        match self.0.len() {
            ..=8 => self.0.iter().position(|other| other.borrow() == item),
            _ => self.position_in_long_list(item),
        }
    }

    #[inline(never)]
    fn position_in_long_list<Q: Ord + ?Sized>(&self, item: &Q) -> Option<usize>
    where
        T: Borrow<Q>,
    {
        self.search(item).ok()
    }

    pub fn contains<Q: Ord + ?Sized>(&self, item: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.position(item).is_some()
    }

    /// Returns `true` if the item is new.
    pub fn insert(&mut self, item: T) -> bool {
        self.search(&item).map_err(|at| self.0.insert(at, item)).is_err()
    }

    /// Returns `true` if the item was there.
    pub fn remove(&mut self, item: &T) -> bool {
        self.search(item).map(|at| self.0.remove(at)).is_ok()
    }
}

impl<T> Default for SmallSet<T> {
    fn default() -> Self {
        SmallSet::new()
    }
}

impl<T: fmt::Debug> fmt::Debug for SmallSet<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self).finish()
    }
}

impl<T: Ord> FromIterator<T> for SmallSet<T> {
    fn from_iter<I: IntoIterator<Item = T>>(items: I) -> Self {
        let mut set = SmallSet::new();
        set.extend(items);
        set
    }
}

impl<T: Ord> Extend<T> for SmallSet<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, items: I) {
        for item in items {
            self.insert(item);
        }
    }
}

impl<T> IntoIterator for SmallSet<T> {
    type Item = T;
    type IntoIter = alloc::vec::IntoIter<T>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}

impl<'s, T> IntoIterator for &'s SmallSet<T> {
    type Item = &'s T;
    type IntoIter = slice::Iter<'s, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

#[cfg(test)]
mod tests {
    use alloc::collections::BTreeSet;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn a_small_set_behaves_like_a_tree(
            first in vec(0..16u8, 0..8),
            steps in vec((0..4u8, 0..16u8), 0..60),
        ) {
            let mut set = SmallSet::from_iter(first.clone());
            let mut tree = BTreeSet::from_iter(first);
            for (step, item) in steps {
                match step {
                    0 | 1 => assert_eq!(set.insert(item), tree.insert(item)),
                    2 => assert_eq!(set.remove(&item), tree.remove(&item)),
                    _ => assert_eq!(set.contains(&item), tree.contains(&item)),
                }
                assert!(set.iter().eq(&tree));
            }
        }
    }
}
