//! The state that the function of a transaction sees: the store at one revision, and the commits
//! before it in its chain.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use diskeyval_proto::internal::{
    Change, Found, Mutant, RangeQuery, ViewExt, appended_key, is, mutate,
};
use diskeyval_proto::{KeyRange, Timestamp, Versioned, View};

use super::blind::sum_of;
use super::footprint::{Footprint, within};
use super::reader::Fetched;

/// The commit number of what is only predicted: a sum, or the name of an appended key. No commit
/// has it, so none can check such a key.
const PREDICTED: usize = 0;

/// Keys of one revision, with the changes of a chain on top.
pub(super) struct State {
    pub(super) stored: Stored,
    /// The changes whose commits are on their way, each with the number of its commit. A value has
    /// the revision 0, which the leader replaces by that of the last commit.
    sent: BTreeMap<Bytes, (Option<Versioned>, usize)>,
    /// The keys that these commits add to, and that a client has not fetched.
    unknown_sums: BTreeSet<Bytes>,
    commits: usize,
    /// The time of the cluster, and the revision at which it was read. No key is newer.
    pub(super) time: Option<(Timestamp, u64)>,
}

pub(super) enum Stored {
    All(View),
    Some(Fetched),
}

/// Returns the first of some ascending keys, or the last ones in descending order.
pub(super) fn first_keys(
    keys: impl DoubleEndedIterator<Item = Bytes>,
    reversed: bool,
    limit: usize,
) -> Vec<Bytes> {
    if reversed { keys.rev().take(limit).collect() } else { keys.take(limit).collect() }
}

/// These return `None` if a client has not fetched the answer.
impl Stored {
    fn contains(&self, key: &[u8]) -> Option<bool> {
        match self {
            Stored::All(view) => Some(view.find(key).is_some()),
            Stored::Some(fetched) => fetched.revision_of(key).map(|revision| revision.is_some()),
        }
    }

    fn count(&self, range: &KeyRange) -> Option<u64> {
        match self {
            Stored::All(view) => Some(view.count(range) as u64),
            Stored::Some(fetched) => fetched.count(range),
        }
    }

    fn keys(&self, query: &RangeQuery) -> Option<Vec<Bytes>> {
        let RangeQuery { range, reversed, limit, .. } = query;
        match self {
            Stored::All(view) => Some(first_keys(
                view.pairs(range).map(|(key, _)| key.to_bytes()),
                *reversed,
                *limit as usize,
            )),
            Stored::Some(fetched) => fetched.first_keys(query),
        }
    }
}

impl State {
    pub(super) fn of(stored: Stored) -> State {
        State {
            stored,
            sent: BTreeMap::new(),
            unknown_sums: BTreeSet::new(),
            commits: 0,
            time: None,
        }
    }

    /// Returns the revision of the stored keys.
    pub(super) fn revision(&self) -> u64 {
        match &self.stored {
            Stored::All(view) => view.revision(),
            Stored::Some(fetched) => fetched.valid_to,
        }
    }

    /// Returns `true` if this state has changes that may never be committed.
    pub(super) fn is_tentative(&self) -> bool {
        self.commits > 0
    }

    /// Returns `true` if the revision of this key is known, or that it is absent.
    pub(super) fn knows(&self, key: &[u8]) -> bool {
        self.is_sent(key) || self.stored.contains(key).is_some()
    }

    /// Returns `true` if a commit that is on its way changes this key.
    pub(super) fn is_sent(&self, key: &[u8]) -> bool {
        self.sent.contains_key(key)
    }

    /// Returns the revision of a key that the state [knows](State::knows), if the key exists.
    pub(super) fn revision_of(&self, key: &[u8]) -> Option<u64> {
        match &self.stored {
            Stored::Some(fetched) if !self.is_sent(key) => fetched.revision_of(key)?,
            _ => self.get(key).map(|found| found.revision),
        }
    }

    /// Returns `true` if the value of this key is known, or that it is absent.
    pub(super) fn has(&self, key: &[u8]) -> bool {
        match &self.stored {
            Stored::All(_) => true,
            Stored::Some(fetched) => fetched.keys.contains_key(key) || self.sent.contains_key(key),
        }
    }

    pub(super) fn get(&self, key: &[u8]) -> Option<Found<'_>> {
        match (self.sent.get(key), &self.stored) {
            (Some((sent, _)), _) => sent.as_ref().map(Found::from),
            (None, Stored::All(view)) => view.find(key),
            (None, Stored::Some(fetched)) => fetched.keys.get(key)?.as_ref().map(Found::from),
        }
    }

    /// Returns the number of keys in a range, or `None` if a client does not know it.
    pub(super) fn count(&self, range: &KeyRange) -> Option<u64> {
        if self.has_unknown_sum_in(range) {
            return None;
        }
        let mut count = self.stored.count(range)?;
        for (key, (sent, _)) in within(&self.sent, range) {
            count = (count + u64::from(sent.is_some()))
                .saturating_sub(self.stored.contains(key)?.into());
        }
        Some(count)
    }

    /// Returns the first keys of a range, or `None` if a client does not know them.
    pub(super) fn keys(&self, query: &RangeQuery) -> Option<Vec<Bytes>> {
        let range = &query.range;
        if self.has_unknown_sum_in(range) {
            return None;
        }
        let deletions = within(&self.sent, range).filter(|(_, (sent, _))| sent.is_none()).count();
        let limit = query.limit.saturating_add(u32::try_from(deletions).unwrap_or(u32::MAX));
        let mut keys =
            BTreeSet::from_iter(self.stored.keys(&RangeQuery { limit, ..query.clone() })?);
        for (key, (sent, _)) in within(&self.sent, range) {
            if sent.is_some() {
                keys.insert(key.clone());
            } else {
                keys.remove(key);
            }
        }
        Some(first_keys(keys.into_iter(), query.reversed, query.limit as usize))
    }

    fn has_unknown_sum_in(&self, range: &KeyRange) -> bool {
        self.unknown_sums.iter().any(|key| range.contains(key))
    }

    /// Returns the keys that a client has to fetch for a chain with this transaction: those that it
    /// has now, and those that it changes in its ranges. Without these, the next link could not
    /// count.
    pub(super) fn keys_for_chain(&self, footprint: &Footprint) -> Vec<Bytes> {
        let Stored::Some(fetched) = &self.stored else { return Vec::new() };
        let changed = footprint.counts.iter().flat_map(|count| footprint.changed_in(&count.asked));
        fetched.keys.keys().chain(changed).cloned().collect()
    }

    /// Returns `true` if a commit can check all these reads. It cannot name the revision of any
    /// sent commit but the last.
    pub(super) fn can_check(&self, footprint: &Footprint) -> bool {
        let mut read =
            footprint.accesses.iter().filter(|(_, access)| access.read.flatten().is_some());
        read.all(|(key, _)| self.sent.get(key).is_none_or(|(_, commit)| *commit == self.commits))
    }

    /// Returns the state after the commit of a transaction.
    pub(super) fn after(mut self, footprint: &Footprint) -> State {
        if self.is_tentative() && is(Mutant::ChainForgetsEarlierLinks) {
            self.sent.clear();
        }
        self.commits += 1;
        self.time = None;
        for (key, access) in &footprint.accesses {
            match &access.change {
                Some(Change::Set(value, _)) => {
                    self.send(key.clone(), Some(value.clone()), self.commits)
                }
                Some(Change::Deleted) => self.send(key.clone(), None, self.commits),
                None => {}
            }
        }
        for (key, by) in &footprint.sums {
            self.predict_sum(key, *by);
        }
        for (nth, (prefix, value, _)) in (0..=u16::MAX).zip(&footprint.appends) {
            let key =
                appended_key(prefix, self.revision().saturating_add(self.commits as u64), nth);
            if let Stored::Some(fetched) = &mut self.stored {
                fetched.keys.entry(key.clone()).or_insert(None);
            }
            self.send(key, Some(value.clone()), PREDICTED);
        }
        self
    }

    /// Another process may add to the key before this commit does. The key then has the expected
    /// revision, but another sum.
    fn predict_sum(&mut self, key: &Bytes, by: i64) {
        if !self.has(key) {
            self.unknown_sums.insert(key.clone());
        } else if let Ok(sum) = sum_of(key, self.get(key).map(|found| found.value), by) {
            let commit = PREDICTED;
            mutate!(commit, PredictedSumIsTrusted => self.commits);
            self.send(key.clone(), Some(sum.to_string().into()), commit);
        }
    }

    fn send(&mut self, key: Bytes, value: Option<Bytes>, commit: usize) {
        self.sent.insert(key, (value.map(|value| Versioned { value, revision: 0 }), commit));
    }
}
