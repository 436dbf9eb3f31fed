//! Group commit: transactions on one view that have used each other's changes are committed as one batch.
//!
//! Independent groups have batches of their own, so that a conflict over one key does not concern the clients of other keys.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use bytes::Bytes;

use super::sets::{Entry, Limits, ReadWriteSet, Size};

/// The changes of the transactions on one view so far.
#[derive(Debug, Default)]
pub(crate) struct Uncommitted {
    /// The read/write set of each group. That of a group that was merged into another one is empty.
    sets: Vec<ReadWriteSet>,
    /// The group of each key that has changed.
    groups: BTreeMap<Bytes, usize>,
}

impl Uncommitted {
    /// Returns the entry of a key that a transaction has changed.
    pub(super) fn get(&self, key: &[u8]) -> Option<&Entry> {
        self.sets[*self.groups.get(key)?].entries.get(key)
    }

    fn merge(&mut self, group: usize, mut later: ReadWriteSet) {
        let set = &mut self.sets[group];
        for (key, entry) in later.entries {
            if entry.has_change() {
                self.groups.insert(key.clone(), group);
            }
            let merged = set.replace(&key, None).unwrap_or_default().merge(entry);
            set.replace(&key, Some(merged));
        }
        set.events.append(&mut later.events);
    }
}

/// The groups of one view. A member is whatever waits for the commit of one transaction.
#[derive(Debug)]
pub(crate) struct Groups<M> {
    pub(crate) uncommitted: Uncommitted,
    members: Vec<Vec<M>>,
}

#[derive(Debug)]
pub(crate) struct Group<M> {
    pub(crate) set: ReadWriteSet,
    pub(crate) members: Vec<M>,
}

impl<M> Default for Groups<M> {
    fn default() -> Self {
        Groups { uncommitted: Uncommitted::default(), members: Vec::new() }
    }
}

impl<M> Groups<M> {
    /// Adds a transaction. Returns the member if its group would not fit into a batch.
    pub(crate) fn add(&mut self, member: M, set: ReadWriteSet, limits: Limits) -> Result<(), M> {
        let all = &mut self.uncommitted;
        let mut used: BTreeSet<usize> = set.keys().filter_map(|key| all.groups.get(key).copied()).collect();
        let mut size = set.size();
        for Size { entries, events, bytes } in used.iter().map(|group| all.sets[*group].size()) {
            size = Size {
                entries: size.entries + entries,
                events: size.events + events,
                bytes: size.bytes + bytes,
            };
        }
        for (key, former) in set.keys().filter_map(|key| Some((key, all.get(key)?))) {
            (size.entries, size.bytes) = (size.entries - 1, size.bytes - former.bytes(key));
        }
        let Some(group) = used.pop_first() else {
            all.groups.extend(set.write_set().map(|key| (key.clone(), all.sets.len())));
            all.sets.push(set);
            self.members.push(alloc::vec![member]);
            return Ok(());
        };
        if !size.can_be_shared(limits) {
            return Err(member);
        }
        for other in used {
            let (set, mut members) =
                (core::mem::take(&mut all.sets[other]), core::mem::take(&mut self.members[other]));
            all.merge(group, set);
            self.members[group].append(&mut members);
        }
        all.merge(group, set);
        self.members[group].push(member);
        Ok(())
    }

    /// Returns the groups, in the order of their first members.
    pub(crate) fn finish(self) -> impl Iterator<Item = Group<M>> {
        let groups =
            self.uncommitted.sets.into_iter().zip(self.members).map(|(set, members)| Group { set, members });
        groups.filter(|group| !group.members.is_empty())
    }
}
