//! One sort for all lists whose speed does not matter.

use alloc::vec::Vec;
use core::cmp::Ordering;

/// Stable sorts like those of slices. They take O(n log n) comparisons, each through a pointer.
pub trait SmallSort<T> {
    fn small_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering);

    fn small_sort_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.small_sort_by(|one, other| key(one).cmp(&key(other)));
    }

    /// Computes each key once, in the order of the items, unless there are fewer than two items.
    fn small_sort_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K);

    fn small_sort(&mut self)
    where
        T: Ord,
    {
        self.small_sort_by(T::cmp);
    }
}

impl<T> SmallSort<T> for [T] {
    fn small_sort_by(&mut self, compare: impl Fn(&T, &T) -> Ordering) {
        let partners = swaps(self.len(), &|one, other| compare(&self[one], &self[other]));
        swap_all(self, &partners);
    }

    fn small_sort_by_cached_key<K: Ord>(&mut self, key: impl FnMut(&T) -> K) {
        if self.len() < 2 {
            return;
        }
        let keys: Vec<K> = self.iter().map(key).collect();
        swap_all(self, &swaps(keys.len(), &|one, other| keys[one].cmp(&keys[other])));
    }
}

fn swap_all<T>(items: &mut [T], partners: &[usize]) {
    for (at, &partner) in partners.iter().enumerate() {
        items.swap(at, partner);
    }
}

/// Returns, for each position in turn, the position with which it has to be swapped.
fn swaps(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    if (1..len).all(|at| compare(at - 1, at).is_le()) {
        return Vec::new();
    }
    let mut sources: Vec<usize> = (0..len).collect();
    sources.sort_by(|&one, &other| compare(one, other));
    for at in 0..len {
        // An earlier swap has moved the item away from an earlier position.
        while sources[at] < at {
            sources[at] = sources[sources[at]];
        }
    }
    sources
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    proptest! {
        #[test]
        fn the_small_sort_is_stable(keys in proptest::collection::vec(0..6u8, 0..80)) {
            let mut ours: Vec<(usize, u8)> = keys.into_iter().enumerate().collect();
            let (mut cached, mut standard) = (ours.clone(), ours.clone());
            cached.small_sort_by_cached_key(|item| item.1);
            ours.small_sort_by_key(|item| item.1);
            standard.sort_by_key(|item| item.1);
            assert_eq!([&ours, &cached], [&standard; 2]);
        }
    }
}
