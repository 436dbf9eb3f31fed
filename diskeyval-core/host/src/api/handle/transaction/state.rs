//! Reads one state of the store for a transaction.
//!
//! A node takes a view of all keys, which costs nothing. A client fetches keys as the transaction asks for them. A fetched value is
//! valid from the revision of its key to the revision of the answer. Keys are of one state if these intervals overlap; otherwise all
//! are fetched again, at once.

use std::collections::{BTreeMap, BTreeSet};
use std::mem;

use bytes::Bytes;
use diskeyval_proto::internal::{Mutant, is};
use diskeyval_proto::{Error, Instant, KeyRange, Read, Request, Versioned, View};

use crate::api::handle::{Handle, answered};

/// Keys of one revision.
pub(super) enum State {
    All(View),
    Some(Fetched),
}

impl State {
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

    fn add(&mut self, key: Bytes, view: &View) {
        let found = view.get(&key).cloned();
        // Nobody knows since when a key is absent.
        self.valid_from = self.valid_from.max(found.as_ref().map_or(view.revision(), |found| found.revision));
        self.valid_to = self.valid_to.min(view.revision());
        self.keys.insert(key, found);
    }

    fn is_of_one_state(&self) -> bool {
        self.valid_from <= self.valid_to || is(Mutant::TransactionMixesStates)
    }
}

/// Reads the states of one transaction.
pub(super) struct Reader {
    scope: Scope,
    /// Only the first read is linearizable. Local ones never go back, and include the write that has caused a conflict.
    read: Read,
}

enum Scope {
    OneKey(Bytes),
    AllKeys,
    /// The keys that the transaction of a client has asked for so far.
    Asked(BTreeSet<Bytes>),
}

impl Reader {
    pub(super) fn of_one_key(key: Bytes) -> Reader {
        Reader { scope: Scope::OneKey(key), read: Read::Linearizable }
    }

    pub(super) fn of_any_keys(handle: &Handle) -> Reader {
        let scope = if handle.is_client() { Scope::Asked(BTreeSet::new()) } else { Scope::AllKeys };
        Reader { scope, read: Read::Linearizable }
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
                Ok(State::Some(Fetched::new([(key, found)].into())))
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
        if keys.is_empty() {
            return Ok(());
        }
        let read = self.next_read();
        let ask = |key: &Bytes| {
            handle.ask(Request::ViewOf { range: KeyRange::one(key.clone()), read }, answered!(Viewed))
        };
        let answers: Vec<_> = keys.iter().map(ask).collect();
        for (key, answer) in keys.iter().zip(answers) {
            fetched.add(key.clone(), &answer.await?);
        }
        Ok(())
    }
}
