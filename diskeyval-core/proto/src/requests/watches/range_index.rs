//! Finds the ranges that contain a key: an interval tree.
//!
//! It is an AVL tree in the order of the ranges' starts. Each node knows the highest end below it,
//! so a search skips the subtrees that end before the key. A search without a result takes a
//! logarithmic number of steps, however the ranges overlap.

use alloc::boxed::Box;
use core::cmp::Ordering;

use bytes::Bytes;

use crate::types::KeyRange;

const LEFT: usize = 0;
const RIGHT: usize = 1;

/// Ranges, each with an id of its own.
#[derive(Clone, Debug, Hash)]
pub(super) struct RangeIndex<T>(Option<Box<Node<T>>>);

#[derive(Clone, Debug, Hash)]
struct Node<T> {
    range: KeyRange,
    id: T,
    children: [RangeIndex<T>; 2],
    height: u8,
    /// The highest end in this subtree. `None` is above all keys.
    reach: Option<Bytes>,
}

impl<T: Copy + Ord> RangeIndex<T> {
    pub(super) fn new() -> RangeIndex<T> {
        RangeIndex(None)
    }

    pub(super) fn insert(&mut self, range: &KeyRange, id: T) {
        let Some(node) = &mut self.0 else {
            let (children, reach) = ([RangeIndex(None), RangeIndex(None)], range.end().cloned());
            return self.0 =
                Some(Box::new(Node { range: range.clone(), id, children, height: 1, reach }));
        };
        node.children[node.side_of(range, id).unwrap_or(RIGHT)].insert(range, id);
        self.balance();
    }

    pub(super) fn remove(&mut self, range: &KeyRange, id: T) {
        let Some(node) = &mut self.0 else { return };
        match node.side_of(range, id) {
            Some(side) => node.children[side].remove(range, id),
            None => match node.children[RIGHT].take_first() {
                Some(next) => (node.range, node.id) = (next.range, next.id),
                None => self.0 = node.children[LEFT].0.take(),
            },
        }
        self.balance();
    }

    /// Calls `found` for each range that contains the key. Returns the number of nodes that it has
    /// visited.
    pub(super) fn find(&self, key: &[u8], found: &mut impl FnMut(T)) -> u64 {
        let Some(node) = &self.0 else { return 0 };
        let is_before = |end: Option<&Bytes>| end.is_none_or(|end| key < &end[..]);
        if !is_before(node.reach.as_ref()) {
            return 1;
        }
        let steps = 1 + node.children[LEFT].find(key, found);
        if key < &node.range.start()[..] {
            return steps;
        }
        if is_before(node.range.end()) {
            found(node.id);
        }
        steps + node.children[RIGHT].find(key, found)
    }

    fn take_first(&mut self) -> Option<Box<Node<T>>> {
        if let Some(first) = self.0.as_mut()?.children[LEFT].take_first() {
            self.balance();
            return Some(first);
        }
        let mut first = self.0.take()?;
        self.0 = first.children[RIGHT].0.take();
        Some(first)
    }

    fn height(&self) -> u8 {
        self.0.as_ref().map_or(0, |node| node.height)
    }

    /// Restores the balance, after the height of one subtree has changed by one at most.
    fn balance(&mut self) {
        let Some(node) = &mut self.0 else { return };
        let Some(side) = node.higher_side(2) else { return node.update() };
        let child = &mut node.children[side];
        if child.0.as_ref().and_then(|child| child.higher_side(1)) == Some(1 - side) {
            child.lift(1 - side);
        }
        self.lift(side);
    }

    /// Makes the child on one side the root.
    fn lift(&mut self, side: usize) {
        let mut root = self.0.take().expect("the tree has a higher side");
        let mut child = root.children[side].0.take().expect("this is the higher side");
        root.children[side].0 = child.children[1 - side].0.take();
        root.update();
        child.children[1 - side].0 = Some(root);
        child.update();
        self.0 = Some(child);
    }
}

impl<T: Copy + Ord> Node<T> {
    /// Returns where an entry belongs, or `None` if this node has it.
    fn side_of(&self, range: &KeyRange, id: T) -> Option<usize> {
        match (range.start(), id).cmp(&(self.range.start(), self.id)) {
            Ordering::Less => Some(LEFT),
            Ordering::Equal => None,
            Ordering::Greater => Some(RIGHT),
        }
    }

    fn higher_side(&self, by: u8) -> Option<usize> {
        [LEFT, RIGHT]
            .into_iter()
            .find(|side| self.children[*side].height() >= self.children[1 - side].height() + by)
    }

    fn update(&mut self) {
        let [left, right] = &self.children;
        self.height = 1 + left.height().max(right.height());
        let mut children = left.0.iter().chain(&right.0);
        let reach = self.range.end().and_then(|own| {
            children.try_fold(own, |most, child| Some(most.max(child.reach.as_ref()?)))
        });
        // Compared by address: equal bytes of a removed range would keep its memory alive.
        let address = |end: &Bytes| end.as_ptr_range();
        if reach.map(address) != self.reach.as_ref().map(address) {
            self.reach = reach.cloned();
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::select;

    use super::*;

    fn keys() -> impl Strategy<Value = Vec<u8>> {
        vec(select(&[0, 1, 254, 255][..]), 0..4)
    }

    fn ranges() -> impl Strategy<Value = KeyRange> {
        prop_oneof![
            keys().prop_map(KeyRange::one),
            keys().prop_map(KeyRange::prefix),
            (keys(), keys()).prop_map(|(start, end)| KeyRange::between(start, end)),
        ]
    }

    fn checked_height(tree: &RangeIndex<usize>) -> u8 {
        let Some(node) = &tree.0 else { return 0 };
        let [left, right] = node.children.each_ref().map(checked_height);
        assert!(left.abs_diff(right) <= 1);
        1 + left.max(right)
    }

    proptest! {
        #[test]
        fn the_index_finds_what_a_plain_scan_finds(
            steps in vec((ranges(), 0..150_usize, keys()), 0..200),
        ) {
            let (mut index, mut all) = (RangeIndex::new(), Vec::new());
            for (id, (range, removed, key)) in steps.into_iter().enumerate() {
                index.insert(&range, id);
                all.push((range, id));
                if removed < all.len() {
                    let (range, id) = all.remove(removed);
                    index.remove(&range, id);
                }
                let mut found = Vec::new();
                let visited = index.find(&key, &mut |id| found.push(id));
                found.sort_unstable();
                let containing = all.iter().filter(|(range, _)| range.contains(&key));
                prop_assert!(found.iter().eq(containing.map(|(_, id)| id)));
                let height = u64::from(checked_height(&index));
                prop_assert!(visited <= 2 * height * (1 + found.len()) as u64);
            }
        }
    }
}
