//! Reads one state of the store for a transaction.
//!
//! A node takes a view of all keys, which costs nothing. A client fetches keys as the transaction asks for them. A fetched value is
//! valid from the revision of its key to the revision of the answer. Keys are of one state if these intervals overlap; otherwise all
//! are fetched again. One request reads them from one state, so only writes of these keys cause a further attempt.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use bytes::Bytes;
use diskeyval_proto::internal::{Change, Found, Lookup, Mutant, ViewExt, is};
use diskeyval_proto::{Error, Instant, Read, Request, Versioned, View};

use super::Accesses;
use crate::api::handle::{Handle, answered};

/// Keys of one revision, with the changes of a chain on top.
pub(super) struct State {
    stored: Stored,
    /// The changes whose commits are on their way, each with the number of its commit. A value has the revision 0, which the leader
    /// replaces by that of the last commit.
    sent: BTreeMap<Bytes, (Option<Versioned>, usize)>,
    commits: usize,
}

enum Stored {
    All(View),
    Some(Fetched),
}

impl State {
    fn of(stored: Stored) -> State {
        State { stored, sent: BTreeMap::new(), commits: 0 }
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

    /// Returns `true` if it is known whether this key exists.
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

    /// Returns the keys that a client has fetched.
    pub(super) fn fetched_keys(&self) -> Vec<Bytes> {
        match &self.stored {
            Stored::All(_) => Vec::new(),
            Stored::Some(fetched) => fetched.keys.keys().cloned().collect(),
        }
    }

    /// Returns `true` if a commit can check all these reads. It cannot name the revision of any sent commit but the last.
    pub(super) fn can_check(&self, accesses: &Accesses) -> bool {
        let mut read = accesses.iter().filter(|(_, access)| access.read.flatten().is_some());
        read.all(|(key, _)| self.sent.get(key).is_none_or(|(_, commit)| *commit == self.commits))
    }

    /// Returns the state after the commit of these accesses.
    pub(super) fn after(mut self, accesses: &Accesses) -> State {
        if self.is_tentative() && is(Mutant::ChainForgetsEarlierLinks) {
            self.sent.clear();
        }
        self.commits += 1;
        for (key, access) in accesses {
            let sent = match &access.change {
                Some(Change::Set(value, _)) => Some(Versioned { value: value.clone(), revision: 0 }),
                Some(Change::Deleted) => None,
                None => continue,
            };
            self.sent.insert(key.clone(), (sent, self.commits));
        }
        self
    }
}

/// Keys, and the revisions at which all of them were like this. There may be none.
struct Fetched {
    keys: BTreeMap<Bytes, Option<Versioned>>,
    valid_from: u64,
    valid_to: u64,
}

impl Fetched {
    fn new() -> Fetched {
        Fetched { keys: BTreeMap::new(), valid_from: 0, valid_to: u64::MAX }
    }

    fn add(&mut self, key: Bytes, found: Option<Versioned>, revision: u64) {
        // Nobody knows since when a key is absent.
        self.valid_from = self.valid_from.max(found.as_ref().map_or(revision, |found| found.revision));
        self.valid_to = self.valid_to.min(revision);
        self.keys.insert(key, found);
    }

    fn is_of_one_state(&self) -> bool {
        self.valid_from <= self.valid_to || is(Mutant::TransactionMixesStates)
    }
}

/// Reads the states of one transaction.
pub(super) struct Reader {
    /// The keys that the transaction of a client has asked for so far. `None` at a node.
    asked: Option<BTreeSet<Bytes>>,
    /// The first read is linearizable. Local ones never go back, and include the write that has caused a conflict.
    read: Read,
}

impl Reader {
    /// `key` is one that the transaction is known to read.
    pub(super) fn new(handle: &Handle, key: Option<Bytes>) -> Reader {
        Reader {
            asked: handle.is_client().then(|| key.into_iter().collect()),
            read: if is(Mutant::FirstReadIsLocal) { Read::Local } else { Read::Linearizable },
        }
    }

    fn next_read(&mut self) -> Read {
        mem::replace(&mut self.read, Read::Local)
    }

    /// Returns a new state. A client also fetches the `optional` keys, as far as they fit into its first request.
    pub(super) async fn read(
        &mut self,
        handle: &Handle,
        optional: impl FnOnce() -> BTreeSet<Bytes>,
        end: Instant,
    ) -> Result<State, Error> {
        let Some(asked) = &self.asked else {
            return Ok(State::of(Stored::All(handle.until(end).view_with(self.next_read()).await?)));
        };
        let keys: Vec<Bytes> = asked.iter().cloned().collect();
        let mut optional = optional().difference(asked).cloned().collect();
        loop {
            let mut fetched = Fetched::new();
            self.fetch(&handle.until(end), keys.clone(), mem::take(&mut optional), &mut fetched).await?;
            if fetched.is_of_one_state() {
                return Ok(State::of(Stored::Some(fetched)));
            }
        }
    }

    /// Returns a state that also has the missing keys.
    pub(super) async fn extend(
        &mut self,
        handle: &Handle,
        state: State,
        missing: Vec<Bytes>,
        end: Instant,
    ) -> Result<State, Error> {
        if let (Some(asked), Stored::Some(mut fetched)) = (&mut self.asked, state.stored) {
            asked.extend(missing.iter().cloned());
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
        mut left: Vec<Bytes>,
        mut optional: Vec<Bytes>,
        fetched: &mut Fetched,
    ) -> Result<(), Error> {
        while !left.is_empty() {
            let (read, needed) = (self.next_read(), left.len());
            left.append(&mut optional);
            let answer = handle.ask(Request::LookUp(left.clone(), read), answered!(LookedUp)).await?;
            let mut lookups = answer.keys.into_iter();
            for (place, key) in mem::take(&mut left).into_iter().enumerate() {
                match lookups.next() {
                    Some(Lookup::Absent) => fetched.add(key, None, answer.revision),
                    Some(Lookup::Found(found)) => fetched.add(key, Some(found), answer.revision),
                    Some(Lookup::LeftOut) | None => left.extend((place < needed).then_some(key)),
                }
            }
        }
        Ok(())
    }
}
