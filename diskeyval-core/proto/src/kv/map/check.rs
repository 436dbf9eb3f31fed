//! Checks the invariants of a map, for tests and the fuzzer.

use super::{Kind, Map, Node, Value};

impl<V: Value, const LEAF: usize, const INNER: usize> Map<V, LEAF, INNER> {
    /// Checks the invariants of the type; the numbers are those of its documentation. Returns the
    /// height of the tree.
    pub(crate) fn check(&self) -> usize {
        if let Kind::Inner(root) = &self.root.kind {
            assert!(root.children.len() >= 2, "4: a root with an only child");
        }
        self.root.check(None, None)
    }
}

impl<V: Value, const LEAF: usize, const INNER: usize> Node<V, LEAF, INNER> {
    /// Checks the node and all below it, whose keys must be `from <= key < below`; returns its
    /// height.
    fn check(&self, from: Option<&[u8]>, below: Option<&[u8]>) -> usize {
        assert_eq!(self.earliest, self.kind.earliest(), "5");
        match &self.kind {
            Kind::Leaf(leaf) => {
                leaf.check();
                assert!(leaf.len() < LEAF, "4: {LEAF} pairs");
                assert_eq!(self.len, leaf.len(), "5");
                for key in leaf
                    .pairs()
                    .take(1)
                    .chain(leaf.pairs().last())
                    .map(|pair| pair.key().to_bytes())
                {
                    assert!(
                        from.is_none_or(|from| from <= &key[..]),
                        "2: {key:?} is left of {from:?}"
                    );
                    assert!(
                        below.is_none_or(|below| &key[..] < below),
                        "2: {key:?} is right of {below:?}"
                    );
                }
                1
            }
            Kind::Inner(inner) => {
                let separators = inner.separators.keys();
                inner.separators.heads.check(separators);
                assert!(inner.children.len() <= INNER, "4: too many children");
                assert_eq!(separators.len() + 1, inner.children.len(), "2");
                assert_eq!(
                    self.len,
                    inner.children.iter().map(|child| child.len).sum::<usize>(),
                    "5"
                );
                let separators = || separators.iter().map(|separator| Some(&separator[..]));
                let bounds =
                    core::iter::once(from).chain(separators()).zip(separators().chain([below]));
                let mut heights =
                    inner.children.iter().zip(bounds).map(|(child, (from, below))| {
                        assert!(!child.is_underfull(), "4: too few items");
                        child.check(from, below)
                    });
                let height = heights.next().expect("2: a child");
                assert!(heights.all(|other| other == height), "3");
                height + 1
            }
        }
    }
}
