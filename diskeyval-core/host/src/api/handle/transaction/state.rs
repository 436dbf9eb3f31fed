//! Reads one state of the store for a transaction.
//!
//! A node takes a view of all keys, which costs nothing. A client fetches keys as the transaction asks for them. A fetched value is
//! valid from the revision of its key to the revision of the answer. Keys are of one state if these intervals overlap; otherwise all
//! are fetched again. One request reads them from one state, so only writes of these keys cause a further attempt.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use bytes::Bytes;
use diskeyval_proto::internal::{Access, Lookup, Mutant, is};
use diskeyval_proto::{Error, Instant, KeyRange, Read, Refusal, Request, Versioned, View};

use crate::api::handle::{Handle, answered};

/// Keys of one revision.
pub(super) enum State {
    All(View),
    Some(Fetched),
}

impl State {
    pub(super) fn of_one_key(key: Bytes, found: Option<Versioned>) -> State {
        State::Some(Fetched::new([(key, found)].into()))
    }

    /// Returns `true` if the keys that were read still have the same revisions.
    pub(super) fn agrees_with(&self, accesses: &BTreeMap<Bytes, Access>) -> bool {
        let revision = |key| self.get(key).map(|found| found.revision);
        accesses.iter().all(|(key, access)| self.has(key) && access.read == Some(revision(key)))
    }

    /// Returns `true` if it is known whether this key exists.
    pub(super) fn has(&self, key: &[u8]) -> bool {
        match self {
            State::All(_) => true,
            State::Some(fetched) => fetched.keys.contains_key(key),
        }
    }

    pub(super) fn get(&self, key: &[u8]) -> Option<&Versioned> {
        match self {
            State::All(view) => view.get(key),
            State::Some(fetched) => fetched.keys.get(key)?.as_ref(),
        }
    }
}

/// Keys, and the revisions at which all of them were like this. There may be none.
pub(super) struct Fetched {
    keys: BTreeMap<Bytes, Option<Versioned>>,
    valid_from: u64,
    valid_to: u64,
}

impl Fetched {
    fn new(keys: BTreeMap<Bytes, Option<Versioned>>) -> Fetched {
        Fetched { keys, valid_from: 0, valid_to: u64::MAX }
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
    scope: Scope,
    /// At most one read is linearizable. Local ones never go back, and include the write that has caused a conflict.
    read: Read,
    /// Whether the next state has all writes that were acknowledged before the transaction began.
    is_current: bool,
}

enum Scope {
    OneKey(Bytes),
    AllKeys,
    /// The keys that the transaction of a client has asked for so far.
    Asked(BTreeSet<Bytes>),
}

impl Reader {
    pub(super) fn of_one_key(handle: &Handle, key: Bytes) -> Reader {
        Reader::of(handle, Scope::OneKey(key))
    }

    pub(super) fn of_any_keys(handle: &Handle) -> Reader {
        Reader::of(handle, if handle.is_client() { Scope::Asked(BTreeSet::new()) } else { Scope::AllKeys })
    }

    /// A client has to ask its node anyway, so its first read is linearizable.
    fn of(handle: &Handle, scope: Scope) -> Reader {
        let is_current = handle.is_client();
        Reader { scope, read: if is_current { Read::Linearizable } else { Read::Local }, is_current }
    }

    /// Returns the key of an update.
    pub(super) fn only_key(&self) -> Option<&Bytes> {
        if let Scope::OneKey(key) = &self.scope { Some(key) } else { None }
    }

    pub(super) fn is_current(&self) -> bool {
        self.is_current
    }

    /// Notes that a commit has had a conflict. Its entry is after the beginning of the transaction.
    pub(super) fn note_conflict(&mut self) {
        self.is_current = true;
    }

    /// Returns a state that has all writes that were acknowledged before the transaction began.
    pub(super) async fn read_current(&mut self, handle: &Handle, end: Instant) -> Result<State, Error> {
        if !mem::replace(&mut self.is_current, true) {
            self.read = Read::Linearizable;
        }
        self.read(handle, end).await
    }

    fn next_read(&mut self) -> Read {
        mem::replace(&mut self.read, Read::Local)
    }

    /// Returns a new state.
    pub(super) async fn read(&mut self, handle: &Handle, end: Instant) -> Result<State, Error> {
        match &self.scope {
            Scope::AllKeys => handle.until(end).view_with(self.next_read()).await.map(State::All),
            Scope::OneKey(key) => {
                let key = key.clone();
                let found = handle.until(end).get_with(key.clone(), self.next_read()).await?;
                Ok(State::of_one_key(key, found))
            }
            Scope::Asked(keys) => {
                let keys: Vec<Bytes> = keys.iter().cloned().collect();
                loop {
                    let mut fetched = Fetched::new(BTreeMap::new());
                    self.fetch(&handle.until(end), &keys, &mut fetched).await?;
                    if fetched.is_of_one_state() {
                        return Ok(State::Some(fetched));
                    }
                }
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
        if let (Scope::Asked(keys), State::Some(mut fetched)) = (&mut self.scope, state) {
            keys.extend(missing.iter().cloned());
            self.fetch(&handle.until(end), &missing, &mut fetched).await?;
            if fetched.is_of_one_state() {
                return Ok(State::Some(fetched));
            }
        }
        self.read(handle, end).await
    }

    async fn fetch(&mut self, handle: &Handle, keys: &[Bytes], fetched: &mut Fetched) -> Result<(), Error> {
        let mut left = keys.to_vec();
        while !left.is_empty() {
            let read = self.next_read();
            let answer = match handle.ask(Request::LookUp(left.clone(), read), answered!(LookedUp)).await {
                Err(Error::Refused(Refusal::NotYet { .. })) => {
                    return fetch_each(handle, &left, read, fetched).await;
                }
                answer => answer?,
            };
            let mut lookups = answer.keys.into_iter();
            for key in mem::take(&mut left) {
                match lookups.next() {
                    Some(Lookup::Absent) => fetched.add(key, None, answer.revision),
                    Some(Lookup::Found(found)) => fetched.add(key, Some(found), answer.revision),
                    Some(Lookup::LeftOut) | None => left.push(key),
                }
            }
        }
        Ok(())
    }
}

/// Fetches keys from a node of 0.1.3 or earlier, which takes one request for each.
async fn fetch_each(handle: &Handle, keys: &[Bytes], read: Read, fetched: &mut Fetched) -> Result<(), Error> {
    let ask = |key: &Bytes| {
        handle.ask(Request::ViewOf { range: KeyRange::one(key.clone()), read }, answered!(Viewed))
    };
    let answers: Vec<_> = keys.iter().map(ask).collect();
    for (key, answer) in keys.iter().zip(answers) {
        let view = answer.await?;
        fetched.add(key.clone(), view.get(key).cloned(), view.revision());
    }
    Ok(())
}
