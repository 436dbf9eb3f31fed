//! Reads one state of the store for a transaction.
//!
//! A node takes a view of all keys, which costs nothing. A client fetches keys and ranges as the
//! transaction asks for them. A fetched value is valid from the revision of its key to the revision
//! of the answer; a range, like an absent key, only at the latter. They are of one state if these
//! intervals overlap; otherwise all are fetched again. One request reads them from one state, so
//! only writes of these keys cause a further attempt.
//!
//! For a new state, a client fetches what the last run of the function has asked for, and what the
//! last complete run has used. Ranges that follow a cursor would otherwise pile up.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;
use std::ops::RangeInclusive;

use bytes::Bytes;
use diskeyval_proto::internal::{Lookup, RangeLookup, RangeQuery, mutate};
use diskeyval_proto::{Error, Instant, KeyRange, Read, Request, Timestamp, Versioned};

use super::footprint::Footprint;
use super::state::{State, Stored};
use crate::api::handle::{Handle, answered, yield_if_due};

/// What the function has asked for, and a client has not fetched yet.
#[derive(Default)]
pub(super) struct Missing {
    pub(super) keys: Vec<Bytes>,
    pub(super) ranges: Vec<RangeQuery>,
    /// The time of the cluster, which a node has to fetch, too.
    pub(super) time: bool,
}

impl Missing {
    pub(super) fn is_empty(&self) -> bool {
        self.keys.is_empty() && self.ranges.is_empty() && !self.time
    }
}

/// Keys and ranges, and the revisions at which all of them were like this. There may be none.
pub(super) struct Fetched {
    pub(super) keys: BTreeMap<Bytes, Option<Versioned>>,
    /// The revisions of the keys that were fetched without their values.
    listed: BTreeMap<Bytes, u64>,
    ranges: Vec<FetchedRange>,
    valid_from: u64,
    pub(super) valid_to: u64,
}

struct FetchedRange {
    query: RangeQuery,
    count: u64,
    /// They are among the fetched or the listed keys.
    first_keys: Vec<Bytes>,
}

impl Fetched {
    fn new() -> Fetched {
        Fetched {
            keys: BTreeMap::new(),
            listed: BTreeMap::new(),
            ranges: Vec::new(),
            valid_from: 0,
            valid_to: u64::MAX,
        }
    }

    pub(super) fn count(&self, range: &KeyRange) -> Option<u64> {
        self.ranges
            .iter()
            .find(|fetched| fetched.query.range == *range)
            .map(|fetched| fetched.count)
    }

    /// Returns the revision of a key if it exists, or `None` if that is not known.
    pub(super) fn revision_of(&self, key: &[u8]) -> Option<Option<u64>> {
        let fetched = self.keys.get(key).map(|found| found.as_ref().map(|found| found.revision));
        fetched.or_else(|| self.listed.get(key).copied().map(Some))
    }

    pub(super) fn first_keys(&self, query: &RangeQuery) -> Option<Vec<Bytes>> {
        let limit = query.limit as usize;
        let FetchedRange { count, first_keys, .. } =
            self.ranges.iter().find(|fetched| is_same(&fetched.query, query))?;
        let has_enough = first_keys.len() >= limit || first_keys.len() as u64 == *count;
        has_enough.then(|| first_keys.iter().take(limit).cloned().collect())
    }

    /// Adds a key of an answer. Returns the key if its value was left out.
    fn add(&mut self, key: Bytes, lookup: Lookup, revision: u64) -> Option<Bytes> {
        let found = match lookup {
            Lookup::Absent => None,
            Lookup::Found(found) => Some(found),
            Lookup::LeftOut => return Some(key),
        };
        // Nobody knows since when a key is absent.
        self.narrow(found.as_ref().map_or(revision, |found| found.revision)..=revision);
        self.keys.insert(key, found);
        None
    }

    /// Adds a range of an answer. Returns the keys whose values were left out.
    fn add_range(&mut self, query: RangeQuery, found: RangeLookup, revision: u64) -> Vec<Bytes> {
        let valid = revision..=revision;
        mutate!(valid, RangeOfAnotherState => 0..=u64::MAX);
        self.narrow(valid);
        let first_keys = found.pairs.iter().map(|(key, _)| key.clone()).collect();
        let keys_only = query.keys_only;
        self.ranges.push(FetchedRange { query, count: found.count, first_keys });
        let add = |(key, lookup)| match lookup {
            Lookup::Found(found) if keys_only => self.listed.insert(key, found.revision).and(None),
            lookup => self.add(key, lookup, revision),
        };
        found.pairs.into_iter().filter_map(add).collect()
    }

    fn narrow(&mut self, valid: RangeInclusive<u64>) {
        self.valid_from = self.valid_from.max(*valid.start());
        self.valid_to = self.valid_to.min(*valid.end());
    }

    fn is_of_one_state(&self) -> bool {
        let is_of_one_state = self.valid_from <= self.valid_to;
        mutate!(is_of_one_state, TransactionMixesStates => true);
        is_of_one_state
    }
}

/// Returns `true` if two queries differ only in their limits.
fn is_same(one: &RangeQuery, other: &RangeQuery) -> bool {
    one.range == other.range && one.reversed == other.reversed && one.keys_only == other.keys_only
}

/// Reads the states of one transaction.
pub(super) struct Reader {
    /// The keys that the transaction of a client has asked for so far. `None` at a node.
    asked: Option<BTreeSet<Bytes>>,
    /// The ranges that it has asked for, each with the most keys that it has needed.
    ranges: Vec<RangeQuery>,
    /// The keys and ranges among these that the last complete run has used.
    used: (BTreeSet<Bytes>, Vec<KeyRange>),
    /// The first read is linearizable. Local ones never go back, and include the write that has
    /// caused a conflict.
    read: Read,
}

impl Reader {
    /// `key` is one that the transaction is known to read.
    pub(super) fn new(handle: &Handle, key: Option<Bytes>) -> Reader {
        let read = Read::Linearizable;
        mutate!(read, FirstReadIsLocal => Read::Local);
        Reader {
            asked: handle.is_client().then(|| key.into_iter().collect()),
            ranges: Vec::new(),
            used: Default::default(),
            read,
        }
    }

    /// Notes what a complete run has used, and forgets the rest.
    pub(super) fn keep_used(&mut self, footprint: &Footprint) {
        if self.asked.is_some() {
            self.used = Default::default();
            self.forget_unused(footprint);
            let ranges = self.ranges.iter().map(|query| query.range.clone()).collect();
            self.used = (self.asked.clone().unwrap_or_default(), ranges);
        }
    }

    /// Forgets what neither this run nor the last complete one has used.
    pub(super) fn forget_unused(&mut self, footprint: &Footprint) {
        let (Some(asked), (keys, ranges)) = (&mut self.asked, &self.used) else { return };
        asked.retain(|key| {
            footprint.accesses.contains_key(key)
                || footprint.sums.contains_key(key)
                || keys.contains(key)
        });
        let counted = footprint.counts.iter().map(|count| &count.asked);
        let used: BTreeSet<_> =
            counted.chain(ranges).map(|range| (range.start(), range.end())).collect();
        self.ranges.retain(|query| used.contains(&(query.range.start(), query.range.end())));
    }

    fn next_read(&mut self) -> Read {
        mem::replace(&mut self.read, Read::Local)
    }

    /// Returns a new state. A client also fetches the `optional` keys, as far as they fit into its
    /// first request.
    pub(super) async fn read(
        &mut self,
        handle: &Handle,
        optional: impl FnOnce() -> BTreeSet<Bytes>,
        end: Instant,
    ) -> Result<State, Error> {
        let Some(asked) = &self.asked else {
            return Ok(State::of(Stored::All(
                handle.until(end).view_with(self.next_read()).await?,
            )));
        };
        if asked.is_empty() && self.ranges.is_empty() {
            // Nothing is fetched, and the function may fail or end without a request.
            yield_if_due().await;
        }
        let keys: Vec<Bytes> = asked.iter().cloned().collect();
        let mut optional = optional().difference(asked).cloned().collect();
        loop {
            let mut fetched = Fetched::new();
            let all = Missing { keys: keys.clone(), ranges: self.ranges.clone(), time: false };
            self.fetch(&handle.until(end), all, mem::take(&mut optional), &mut fetched).await?;
            if fetched.is_of_one_state() {
                return Ok(State::of(Stored::Some(fetched)));
            }
        }
    }

    /// Returns a state that also has what is missing.
    pub(super) async fn extend(
        &mut self,
        handle: &Handle,
        mut state: State,
        missing: Missing,
        end: Instant,
    ) -> Result<State, Error> {
        let needs_time = missing.time || state.time.is_some();
        if !missing.keys.is_empty() || !missing.ranges.is_empty() {
            let time = state.time;
            state = self.add_keys(handle, state, missing, end).await?;
            let is_after_keys = |(_, revision): &(Timestamp, u64)| match &state.stored {
                Stored::Some(fetched) => fetched.valid_from <= *revision,
                _ => false,
            };
            state.time = time.filter(is_after_keys);
        }
        if needs_time && state.time.is_none() {
            state.time = Some(handle.until(end).time_and_revision().await?);
        }
        Ok(state)
    }

    async fn add_keys(
        &mut self,
        handle: &Handle,
        state: State,
        missing: Missing,
        end: Instant,
    ) -> Result<State, Error> {
        if let Some(asked) = &mut self.asked {
            asked.extend(missing.keys.iter().cloned());
        }
        for query in &missing.ranges {
            match self.ranges.iter_mut().find(|known| is_same(known, query)) {
                Some(known) => known.limit = known.limit.max(query.limit),
                None => self.ranges.push(query.clone()),
            }
        }
        // A range would fit the known keys only if nothing at all was written since, so it is
        // fetched together with them.
        if let Stored::Some(mut fetched) = state.stored
            && missing.ranges.is_empty()
        {
            self.fetch(&handle.until(end), missing, Vec::new(), &mut fetched).await?;
            if fetched.is_of_one_state() {
                return Ok(State::of(Stored::Some(fetched)));
            }
        }
        self.read(handle, BTreeSet::new, end).await
    }

    async fn fetch(
        &mut self,
        handle: &Handle,
        Missing { keys: mut left, mut ranges, .. }: Missing,
        mut optional: Vec<Bytes>,
        fetched: &mut Fetched,
    ) -> Result<(), Error> {
        while !left.is_empty() || !ranges.is_empty() {
            let needed = left.len();
            left.append(&mut optional);
            let request = Request::LookUp(left.clone(), ranges.clone(), self.next_read());
            let answer = handle.ask(request, answered!(LookedUp)).await?;
            let mut lookups = answer.keys.into_iter();
            for (place, key) in mem::take(&mut left).into_iter().enumerate() {
                let left_out =
                    fetched.add(key, lookups.next().unwrap_or(Lookup::LeftOut), answer.revision);
                left.extend(left_out.filter(|_| place < needed));
            }
            for (query, found) in mem::take(&mut ranges).into_iter().zip(answer.ranges) {
                left.extend(fetched.add_range(query, found, answer.revision));
            }
        }
        Ok(())
    }
}
