//! Turns a group into a chain: batches that are sent at once, of which each applies only if the one
//! before has.
//!
//! A batch has one update for each key. So a transaction that changes a key again begins the next
//! batch, or *link*. What a link expects of a key depends on who has changed that key last:
//!
//! | Changed last | The link expects |
//! |---|---|
//! | before the view | the revision in the view |
//! | by the link before | the revision of that link, which the leader fills in |
//! | by an earlier link | the value, since the leader fills in no other revision |
//! | by any link, which has deleted it | that the key is absent |
//!
//! Each link but the first expects the revision of its predecessor of at least one key. A
//! transaction that fits no link ends the chain, and runs again with those after it.

use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;
use diskeyval_proto::internal::{Change, mutate};

use super::groups::Group;
use super::sets::{Entry, Limits, MAX_COMPARED, ReadWriteSet};

/// The most links of a chain: a position has eight bits.
pub(crate) const MAX_LINKS: usize = 256;

/// The revision that stands for that of the link before.
pub(crate) const PREDECESSOR: u64 = 0;

/// Transactions that share a batch.
#[derive(Debug)]
pub(crate) struct Link<M> {
    pub(crate) set: ReadWriteSet,
    pub(crate) members: Vec<M>,
}

struct Chain<M> {
    earlier: Vec<Link<M>>,
    last: Link<M>,
    /// The position of the earlier link that has changed each key last.
    changed_at: BTreeMap<Bytes, usize>,
    /// Whether a link expects a value. Another writer can have changed the time to live of that
    /// key, and the link still applies.
    compares_values: bool,
    limits: Limits,
    max_links: usize,
}

impl<M> Group<M> {
    /// Returns at least one link and at most `max_links`, and the members after them.
    pub(crate) fn into_chain(self, limits: Limits, max_links: usize) -> (Vec<Link<M>>, Vec<M>) {
        let mut transactions = self.0.into_iter();
        let (member, set) = transactions.next().expect("a group has a member");
        let mut chain = Chain {
            earlier: Vec::new(),
            last: Link { set, members: vec![member] },
            changed_at: BTreeMap::new(),
            compares_values: false,
            limits,
            max_links: max_links.min(MAX_LINKS),
        };
        let first_left = transactions.find_map(|(member, set)| chain.add(member, set).err());
        chain.earlier.push(chain.last);
        (
            chain.earlier,
            first_left.into_iter().chain(transactions.map(|(member, _)| member)).collect(),
        )
    }
}

impl<M> Chain<M> {
    /// Adds a transaction to the last link or to a new one. Returns its member if it fits neither.
    fn add(&mut self, member: M, mut set: ReadWriteSet) -> Result<(), M> {
        let changes_again = set.write_set().any(|key| self.last.set.changes(key));
        mutate!(changes_again, RedisMergesCommits => false);
        let is_new = changes_again || !self.last.set.can_take(&set, self.limits);
        let position = self.earlier.len() + usize::from(is_new);
        for (key, entry) in set.entries.iter_mut().filter(|(key, _)| !self.last.set.changes(key)) {
            let Some(value) = &entry.uncommitted else { continue };
            entry.compares_value =
                self.changed_at.get(key).is_some_and(|changed_at| changed_at + 1 < position);
            if entry.compares_value && value.len() > MAX_COMPARED {
                return Err(member);
            }
            self.compares_values |= entry.compares_value;
        }
        if position >= self.max_links || self.compares_values && set.has_read_uncommitted_expiry {
            return Err(member);
        }
        if is_new {
            let Some(next) = self.next_link(&set) else { return Err(member) };
            let last = core::mem::replace(&mut self.last, next);
            self.changed_at
                .extend(last.set.write_set().map(|key| (key.clone(), self.earlier.len())));
            self.earlier.push(last);
        }
        self.last.set.merge(set);
        self.last.members.push(member);
        Ok(())
    }

    /// Returns an empty link for a transaction, which applies only after the last link. There is
    /// none if that leaves no key with its revision.
    fn next_link(&self, first: &ReadWriteSet) -> Option<Link<M>> {
        let is_set = |key: &&Bytes| {
            self.last
                .set
                .entries
                .get(*key)
                .is_some_and(|entry| matches!(entry.access.change, Some(Change::Set(..))))
        };
        let key = first.keys().chain(self.last.set.keys()).find(is_set)?;
        let (mut set, mut entry) = (ReadWriteSet::default(), Entry::default());
        entry.access.read = Some(Some(PREDECESSOR));
        set.replace(key, Some(entry));
        set.can_take(first, self.limits).then_some(Link { set, members: Vec::new() })
    }
}
