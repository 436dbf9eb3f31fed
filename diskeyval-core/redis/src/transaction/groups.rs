//! Group commit: transactions on one view that have used each other's keys are committed together,
//! as one chain.
//!
//! Independent groups have chains of their own, so that a conflict over one key does not concern
//! the clients of other keys.

use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::Expiry;
use diskeyval_proto::internal::Change;
use hashbrown::HashTable;
use xxhash_rust::xxh3::xxh3_64;

use super::chain::MAX_LINKS;
use super::sets::ReadWriteSet;

/// The most bytes of values that transactions on one view have set and replaced again. They are all
/// held until the commit.
const MAX_REPLACED: usize = 8 << 20;

/// The changes of the transactions on one view so far. Every access to a key looks here first, so
/// this is no tree.
#[derive(Debug, Default)]
pub(crate) struct Uncommitted(HashTable<(Bytes, Changed)>);

/// A key after its last change.
#[derive(Debug)]
pub(super) struct Changed {
    /// `None` after a deletion.
    pub(super) value: Option<Bytes>,
    /// `Keep`: as in the view.
    pub(super) expiry: Expiry,
    /// The place of the transaction that has made the change.
    by: usize,
    /// How many transactions have changed the key.
    count: usize,
}

impl Uncommitted {
    pub(super) fn get(&self, key: &[u8]) -> Option<&Changed> {
        self.0.find(xxh3_64(key), |(other, _)| other == key).map(|(_, changed)| changed)
    }

    fn get_or_insert(&mut self, key: &Bytes, unchanged: Changed) -> &mut Changed {
        let entry =
            self.0.entry(xxh3_64(key), |(other, _)| other == key, |(other, _)| xxh3_64(other));
        &mut entry.or_insert_with(|| (key.clone(), unchanged)).into_mut().1
    }
}

/// The transactions on one view, in their order. A member is whatever waits for the commit of one
/// transaction.
#[derive(Debug)]
pub(crate) struct Groups<M> {
    pub(crate) uncommitted: Uncommitted,
    transactions: Vec<(M, ReadWriteSet)>,
    /// For each transaction, the place of an earlier one of its group. The first of a group has its
    /// own.
    earlier: Vec<usize>,
    replaced_bytes: usize,
}

/// Transactions in the order in which they have run.
#[derive(Debug)]
pub(crate) struct Group<M>(pub(crate) Vec<(M, ReadWriteSet)>);

impl<M> Default for Groups<M> {
    fn default() -> Self {
        Groups {
            uncommitted: Uncommitted::default(),
            transactions: Vec::new(),
            earlier: Vec::new(),
            replaced_bytes: 0,
        }
    }
}

impl<M> Groups<M> {
    /// Returns `true` if a key can change once more before the commit.
    pub(crate) fn has_room_for(&self, key: &[u8]) -> bool {
        self.uncommitted
            .get(key)
            .is_none_or(|changed| changed.count < MAX_LINKS && self.replaced_bytes < MAX_REPLACED)
    }

    /// Adds a transaction. `follows_last`: it must not take effect before the one that was added
    /// last.
    ///
    /// Returns the member with a key for which there is no room.
    pub(crate) fn add(
        &mut self,
        member: M,
        set: ReadWriteSet,
        follows_last: bool,
    ) -> Result<(), (M, Bytes)> {
        if let Some(key) = set.write_set().find(|key| !self.has_room_for(key)) {
            return Err((member, key.clone()));
        }
        let place = self.transactions.len();
        self.earlier.push(place);
        if follows_last {
            self.join(place - 1, place);
        }
        for (key, entry) in &set.entries {
            let Some(change) = &entry.access.change else {
                if let Some(changed) = self.uncommitted.get(key) {
                    self.join(changed.by, place);
                }
                continue;
            };
            let unchanged = Changed { value: None, expiry: Expiry::Keep, by: place, count: 0 };
            let before = self.uncommitted.get_or_insert(key, unchanged);
            let (value, expiry) = match change {
                Change::Set(value, Expiry::Keep) => (Some(value.clone()), before.expiry),
                Change::Set(value, expiry) => (Some(value.clone()), *expiry),
                Change::Deleted => (None, Expiry::Never),
            };
            let before = core::mem::replace(
                before,
                Changed { value, expiry, by: place, count: before.count + 1 },
            );
            self.replaced_bytes += before.value.map_or(0, |value| value.len());
            self.join(before.by, place);
        }
        self.transactions.push((member, set));
        Ok(())
    }

    fn first_of_group(&mut self, mut place: usize) -> usize {
        while self.earlier[place] != place {
            self.earlier[place] = self.earlier[self.earlier[place]];
            place = self.earlier[place];
        }
        place
    }

    fn join(&mut self, one: usize, other: usize) {
        let (one, other) = (self.first_of_group(one), self.first_of_group(other));
        self.earlier[one.max(other)] = one.min(other);
    }

    /// Returns the groups, in the order of their first members.
    pub(crate) fn finish(mut self) -> impl Iterator<Item = Group<M>> {
        let mut groups = Vec::new();
        for (place, transaction) in core::mem::take(&mut self.transactions).into_iter().enumerate()
        {
            groups.push(Vec::new());
            groups[self.first_of_group(place)].push(transaction);
        }
        groups.into_iter().filter(|group| !group.is_empty()).map(Group)
    }
}

impl<M> Group<M> {
    pub(crate) fn members(&self) -> impl Iterator<Item = &M> {
        self.0.iter().map(|(member, _)| member)
    }

    pub(crate) fn into_members(self) -> impl Iterator<Item = M> {
        self.0.into_iter().map(|(member, _)| member)
    }

    pub(crate) fn sets(&self) -> impl Iterator<Item = &ReadWriteSet> {
        self.0.iter().map(|(_, set)| set)
    }
}
