//! Every log that any node ever had, as one tree.
//!
//! The parent of an entry is the entry before it in the log. So a place in the tree is an entry
//! *and* everything before it, payloads included: two logs are equal up to an index if they are at
//! the same place there, and a whole log is identified by the place of its last entry.

use bytes::Bytes;
use diskeyval_proto::inspect::What;

/// An entry with everything before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Place(u32);

/// The empty log.
pub(crate) const EMPTY: Place = Place(0);

#[derive(Clone, Debug, Hash)]
pub(crate) struct Entry {
    pub(crate) index: u64,
    pub(crate) term: u64,
    pub(crate) bytes: Bytes,
    pub(crate) what: What,
    /// The last entry up to this one that lists the members; [`EMPTY`] if there is none.
    pub(crate) configuration: Place,
    /// Whether there are only genesis entries up to here.
    pub(crate) is_unfounded: bool,
    parent: Place,
    /// An earlier entry, so that distant ones are found in few steps.
    jump: Place,
    child: Option<Place>,
    sibling: Option<Place>,
}

#[derive(Clone, Debug, Hash)]
pub(crate) struct Tree {
    entries: Vec<Entry>,
}

impl Default for Tree {
    fn default() -> Tree {
        let nothing = Entry {
            index: 0,
            term: 0,
            bytes: Bytes::new(),
            what: What::Noop,
            configuration: EMPTY,
            is_unfounded: true,
            parent: EMPTY,
            jump: EMPTY,
            child: None,
            sibling: None,
        };
        Tree { entries: vec![nothing] }
    }
}

impl Tree {
    pub(crate) fn entry(&self, place: Place) -> &Entry {
        &self.entries[place.0 as usize]
    }

    pub(crate) fn index(&self, place: Place) -> u64 {
        self.entry(place).index
    }

    pub(crate) fn parent(&self, place: Place) -> Place {
        self.entry(place).parent
    }

    /// Returns the place of these bytes after another entry, if any log ever had them there.
    pub(crate) fn find(&self, after: Place, bytes: &Bytes) -> Option<Place> {
        let mut next = self.entry(after).child;
        while let Some(place) = next {
            let entry = self.entry(place);
            if entry.bytes == *bytes {
                return Some(place);
            }
            next = entry.sibling;
        }
        None
    }

    /// Adds a new entry after another.
    pub(crate) fn grow(&mut self, after: Place, term: u64, what: What, bytes: Bytes) -> Place {
        let place = Place(u32::try_from(self.entries.len()).expect("no run has so many entries"));
        let parent = self.entry(after);
        let is_genesis = matches!(what, What::Genesis { .. });
        let names_members = is_genesis || matches!(what, What::Members { .. });
        let entry = Entry {
            index: parent.index + 1,
            term,
            bytes,
            what,
            configuration: if names_members { place } else { parent.configuration },
            is_unfounded: parent.is_unfounded && is_genesis,
            parent: after,
            jump: self.jump_after(after),
            child: None,
            sibling: parent.child,
        };
        self.entries.push(entry);
        self.entries[after.0 as usize].child = Some(place);
        place
    }

    /// Adds an entry without a predecessor at any index: a cluster continues from there.
    pub(crate) fn root(&mut self, index: u64, term: u64, what: What) -> Place {
        let place = self.grow(EMPTY, term, what, Bytes::new());
        let root = &mut self.entries[place.0 as usize];
        (root.index, root.is_unfounded) = (index, false);
        place
    }

    /// Chooses the length of a jump, so that every earlier entry can be reached in a logarithmic
    /// number of steps (Myers, 1983).
    fn jump_after(&self, parent: Place) -> Place {
        let once = self.entry(parent).jump;
        let twice = self.entry(once).jump;
        let (from, middle, to) = (self.index(parent), self.index(once), self.index(twice));
        if from - middle == middle - to { twice } else { parent }
    }

    /// Returns the entry at an index of the log that ends with `last`; `None` if that log has no
    /// such entry.
    pub(crate) fn at(&self, last: Place, index: u64) -> Option<Place> {
        if index > self.index(last) {
            return None;
        }
        let mut place = last;
        while self.index(place) > index {
            let entry = self.entry(place);
            place = if self.index(entry.jump) >= index { entry.jump } else { entry.parent };
        }
        (self.index(place) == index).then_some(place)
    }

    /// Returns whether the log that ends with `last` contains this entry, with everything before
    /// it.
    pub(crate) fn holds(&self, last: Place, entry: Place) -> bool {
        self.at(last, self.index(entry)) == Some(entry)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_entry_before_is_found() {
        let mut tree = Tree::default();
        let mut log = vec![EMPTY];
        for n in 0..300u16 {
            let last = *log.last().expect("it begins with one");
            log.push(tree.grow(last, 1, What::Noop, Bytes::copy_from_slice(&n.to_le_bytes())));
        }
        for (last, &place) in log.iter().enumerate() {
            for (index, &expected) in log.iter().enumerate() {
                let found = tree.at(place, index as u64);
                assert_eq!(found, (index <= last).then_some(expected));
            }
        }
    }

    #[test]
    fn equal_entries_after_different_ones_have_different_places() {
        let mut tree = Tree::default();
        let grow = |tree: &mut Tree, after, bytes: &'static [u8]| {
            tree.grow(after, 1, What::Noop, Bytes::from_static(bytes))
        };
        let (one, other) = (grow(&mut tree, EMPTY, b"a"), grow(&mut tree, EMPTY, b"b"));
        let (left, right) = (grow(&mut tree, one, b"c"), grow(&mut tree, other, b"c"));
        assert_ne!(left, right);
        assert_eq!(tree.find(one, &Bytes::from_static(b"c")), Some(left));
        assert_eq!(tree.find(other, &Bytes::from_static(b"c")), Some(right));
        assert_eq!(tree.find(left, &Bytes::from_static(b"c")), None);
        assert!(tree.holds(left, one) && !tree.holds(left, other));
    }
}
