//! What the clients of one view have changed, one on top of the other.
//!
//! Clients that have used each other's changes are a *group*, which is committed as one batch. Different groups have batches of
//! their own, so that a conflict over one key does not concern the clients of others.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::MAX_OPERATIONS;

use super::portion::Portion;
use super::transaction::{Key, Keys};
use crate::ClientId;

#[derive(Debug, Default)]
pub(super) struct Groups {
    /// Those that were merged into another one are empty.
    groups: Vec<Group>,
    /// The group of each key that has changed.
    changed: BTreeMap<Bytes, usize>,
}

#[derive(Debug, Default)]
pub(super) struct Group {
    pub(super) keys: Keys,
    pub(super) bytes: usize,
    /// The clients, with their requests.
    pub(super) portions: Vec<(ClientId, Portion)>,
}

impl Groups {
    /// Returns a key that a client has changed.
    pub(super) fn changed(&self, key: &[u8]) -> Option<&Key> {
        self.groups[*self.changed.get(key)?].keys.get(key)
    }

    /// Adds what a client has done. Returns its portion if its group would not fit into a batch.
    pub(super) fn add(
        &mut self,
        id: ClientId,
        portion: Portion,
        keys: Keys,
        max_batch: usize,
    ) -> Option<Portion> {
        let mut used: BTreeSet<usize> =
            keys.keys().filter_map(|key| self.changed.get(key).copied()).collect();
        let mut count: usize = used.iter().map(|place| self.groups[*place].keys.len()).sum();
        let mut bytes: usize = used.iter().map(|place| self.groups[*place].bytes).sum();
        for (key, known) in &keys {
            let former = self.changed(key);
            count += usize::from(former.is_none());
            bytes = bytes + known.bytes(key) - former.map_or(0, |former| former.bytes(key));
        }
        if !used.is_empty() && (count > MAX_OPERATIONS || bytes > max_batch) {
            return Some(portion);
        }
        let place = used.pop_first().unwrap_or_else(|| {
            self.groups.push(Group::default());
            self.groups.len() - 1
        });
        for other in used {
            let other = core::mem::take(&mut self.groups[other]);
            self.merge(place, other.keys, other.portions);
        }
        self.merge(place, keys, [(id, portion)]);
        self.groups[place].bytes = bytes;
        None
    }

    fn merge(&mut self, place: usize, keys: Keys, portions: impl IntoIterator<Item = (ClientId, Portion)>) {
        let group = &mut self.groups[place];
        for (key, known) in keys {
            if known.has_changed() {
                self.changed.insert(key.clone(), place);
            }
            group.keys.entry(key).or_default().merge(known);
        }
        group.portions.extend(portions);
    }

    /// Returns the groups, in the order of their first clients.
    pub(super) fn finish(self) -> impl Iterator<Item = Group> {
        self.groups.into_iter().filter(|group| !group.portions.is_empty())
    }
}
