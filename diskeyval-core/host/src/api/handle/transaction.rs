//! Optimistic transactions and updates: read, call a function of the program, and commit unless the keys have changed.
//!
//! 1. The function sees one state of the store, with its own changes on top. It never waits, so it is the same in both adapters.
//! 2. Its changes are one batch, which expects the revisions of all keys that it has read. After a conflict, the function runs again.
//! 3. A result without changes needs no commit: the state was read linearizably.

mod state;

use std::collections::BTreeMap;
use std::fmt;

use bytes::Bytes;
use diskeyval_proto::internal::{Access, Change, Mutant, contended, is, whole};
use diskeyval_proto::{Error, Expiry, Instant, IntoBytes, Op, OpResult, Refusal, Versioned};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Handle;
use super::update_queues::Places;
use crate::{Commit, Encoding, Swap};
use state::{Reader, State};

type Accesses = BTreeMap<Bytes, Access>;

/// The keys as the function of a transaction sees them: one state of the store, with its own changes on top.
///
/// Nothing is written before the function has returned `Ok`. A transaction that changes a key can use 1024 keys.
#[doc(alias = "txn")]
pub struct Transaction {
    state: State,
    accesses: Accesses,
    /// The keys that were read, and are not in `state` yet.
    missing: Vec<Bytes>,
    /// Why the changes cannot be committed.
    mistake: Option<Refusal>,
}

impl Transaction {
    /// Returns the value of a key, or `None` if there is no such key. The transaction commits only if the key is still the same.
    ///
    /// # Errors
    /// [`Refusal::NotFetched`], on a remote client only. Pass it on with `?`: the client fetches the key, and calls the function again.
    pub fn get(&mut self, key: impl IntoBytes) -> Result<Option<Bytes>, Error> {
        let key = key.into_bytes();
        let is_changed = self.accesses.get(&key).is_some_and(|access| access.change.is_some());
        if !is_changed && !self.state.has(&key) {
            self.missing.push(key);
            return Err(Refusal::NotFetched.into());
        }
        Ok(self.accesses.entry(key.clone()).or_default().get(|| self.state.get(&key)))
    }

    /// Sets the value of a key. The key then never expires.
    pub fn set(&mut self, key: impl IntoBytes, value: impl IntoBytes) {
        self.set_with(key, value, Expiry::Never);
    }

    /// Sets the value of a key, and lets the key expire. With [`Expiry::Keep`], it expires when it would have.
    pub fn set_with(&mut self, key: impl IntoBytes, value: impl IntoBytes, expiry: impl Into<Expiry>) {
        let mut expiry = expiry.into();
        if let Expiry::After(ttl) = &mut expiry {
            match whole(*ttl) {
                Some(whole) => *ttl = whole,
                None => self.mistake = Some(Refusal::BadTtl { given: *ttl }),
            }
        }
        self.accesses.entry(key.into_bytes()).or_default().set(value.into_bytes(), expiry);
    }

    /// Removes a key, if it exists.
    pub fn delete(&mut self, key: impl IntoBytes) {
        self.accesses.entry(key.into_bytes()).or_default().change = Some(Change::Deleted);
    }
}

impl fmt::Debug for Transaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transaction").field("keys", &self.accesses.len()).finish_non_exhaustive()
    }
}

impl Encoding {
    /// Reads a value of a Rust type in a transaction.
    ///
    /// # Errors
    /// As [`Transaction::get`] and [`decode`](Encoding::decode).
    pub fn get_in<T: DeserializeOwned>(
        self,
        transaction: &mut Transaction,
        key: impl IntoBytes,
    ) -> Result<Option<T>, Error> {
        let key = key.into_bytes();
        let found = transaction.get(key.clone())?;
        found.map(|value| self.decoder()(&key, &Versioned { value, revision: 0 })).transpose()
    }
}

/// How one call of the function has ended.
enum Attempt<T> {
    Fetch(State, Vec<Bytes>),
    Commit(T, Accesses),
}

/// # Transactions
impl Handle {
    /// Reads and changes several keys as one write. Calls `body` again after a conflict.
    pub async fn transaction<T, E: From<Error>>(
        &self,
        body: impl FnMut(&mut Transaction) -> Result<T, E>,
    ) -> Result<T, E> {
        let (value, _) = self.run(Reader::of_any_keys(self), body).await?;
        Ok(value)
    }

    /// Replaces the value of a key, unless `change` refuses. It returns the new value, and a result for the caller.
    pub async fn try_update<V: IntoBytes, T, E: From<Error>>(
        &self,
        key: impl IntoBytes,
        mut change: impl FnMut(Option<&[u8]>) -> Result<(V, T), E>,
    ) -> Result<T, E> {
        let key = key.into_bytes();
        let (value, _) =
            self.run_on(key, move |transaction, key| change(transaction.get(key)?.as_deref())).await?;
        Ok(value)
    }

    /// As [`try_update`](Handle::try_update), for a value of a Rust type.
    pub async fn try_update_typed<V: Serialize + DeserializeOwned, T, E: From<Error>>(
        &self,
        key: impl IntoBytes,
        encoding: Encoding,
        mut change: impl FnMut(Option<V>) -> Result<(V, T), E>,
    ) -> Result<T, E> {
        let change = move |transaction: &mut Transaction, key| {
            let (next, value) = change(encoding.get_in(transaction, key)?)?;
            Ok::<_, E>((encoding.encode(&next)?, value))
        };
        let (value, _) = self.run_on(key.into_bytes(), change).await?;
        Ok(value)
    }

    /// Replaces the value of a key by the result of `change`. Retries if another process has changed the key meanwhile.
    pub async fn update<V: IntoBytes>(
        &self,
        key: impl IntoBytes,
        mut change: impl FnMut(Option<&[u8]>) -> V,
    ) -> Result<Commit, Error> {
        let change =
            move |transaction: &mut Transaction, key| Ok((change(transaction.get(key)?.as_deref()), ()));
        self.run_on(key.into_bytes(), change).await.map(|((), revision)| Commit { revision })
    }

    /// As [`update`](Handle::update), for a value of a Rust type.
    pub async fn update_typed<T: Serialize + DeserializeOwned>(
        &self,
        key: impl IntoBytes,
        encoding: Encoding,
        mut change: impl FnMut(Option<T>) -> T,
    ) -> Result<Commit, Error> {
        let change = move |transaction: &mut Transaction, key| {
            Ok((encoding.encode(&change(encoding.get_in(transaction, key)?))?, ()))
        };
        self.run_on(key.into_bytes(), change).await.map(|((), revision)| Commit { revision })
    }

    /// Runs a transaction that replaces the value of one key. The key keeps its expiry.
    async fn run_on<V: IntoBytes, T, E: From<Error>>(
        &self,
        key: Bytes,
        mut change: impl FnMut(&mut Transaction, Bytes) -> Result<(V, T), E>,
    ) -> Result<(T, u64), E> {
        let reader = Reader::of_one_key(key.clone());
        let body = move |transaction: &mut Transaction| {
            let (next, value) = change(transaction, key.clone())?;
            transaction.set_with(key.clone(), next, Expiry::Keep);
            Ok(value)
        };
        self.run(reader, body).await
    }

    /// Runs a transaction. Returns its result and the revision of its commit, or 0 if it has changed nothing.
    async fn run<T, E: From<Error>>(
        &self,
        mut reader: Reader,
        mut body: impl FnMut(&mut Transaction) -> Result<T, E>,
    ) -> Result<(T, u64), E> {
        let end = self.deadline();
        // A commit that begins later would too often end as unknown.
        let last_commit = self.now() + (self.budget - self.budget / 4);
        let (mut places, mut conflicts) = (None, 0);
        let mut state = reader.read(self, end).await?;
        loop {
            let attempt = attempt(state, &mut body)?;
            let (value, accesses) = match attempt {
                Attempt::Fetch(known, missing) => {
                    state = reader.extend(self, known, missing, end).await?;
                    continue;
                }
                Attempt::Commit(value, accesses)
                    if accesses.values().all(|access| access.change.is_none()) =>
                {
                    return Ok((value, 0));
                }
                Attempt::Commit(value, accesses) => (value, accesses),
            };
            let updated = accesses.iter().filter(|(_, access)| access.change.is_some());
            let updated: Vec<_> =
                updated.filter_map(|(key, access)| Some((key.clone(), access.read?))).collect();
            let is_first = places.is_none();
            let places: &Places<'_> = match &places {
                Some(places) => places,
                None => {
                    places.insert(self.queue_up(&updated, last_commit).await.ok_or_else(|| contended(0))?)
                }
            };
            if !(is_first && places.is_stale(&updated)) {
                let began = self.now();
                if let Some(revision) = self.until(end).commit(accesses).await? {
                    places.committed(&updated, revision, began, conflicts > 0);
                    return Ok((value, revision));
                }
                conflicts += 1;
                self.check_time(last_commit, conflicts)?;
            }
            state = reader.read(self, end).await?;
        }
    }

    fn check_time(&self, last_commit: Instant, conflicts: u32) -> Result<(), Error> {
        if self.now() < last_commit { Ok(()) } else { Err(contended(conflicts)) }
    }

    /// Returns the revision of the commit, or `None` after a conflict.
    async fn commit(&self, mut accesses: Accesses) -> Result<Option<u64>, Error> {
        if is(Mutant::UpdateOverwrites) {
            accesses.retain(|_, access| access.change.is_some());
            accesses.values_mut().for_each(|access| access.read = None);
        }
        if let (1, Some((key, access))) = (accesses.len(), accesses.first_key_value())
            && let (Some(expect), Some(Change::Set(value, Expiry::Keep))) = (access.expect(), &access.change)
        {
            // This also works before the cluster takes batches.
            let swap = self.compare_and_set(key.clone(), expect, value.clone()).await?;
            return Ok(if let Swap::Swapped { revision } = swap { Some(revision) } else { None });
        }
        let operations: Vec<Op> =
            accesses.into_iter().map(|(key, access)| access.into_operation(key)).collect();
        let result = self.batch(operations).await?;
        match result.results.iter().find(|result| !result.is_applied() && **result != OpResult::Skipped) {
            None => Ok(Some(result.revision)),
            Some(OpResult::NoSuchLease) => Err(Refusal::LeaseEnded.into()),
            Some(OpResult::LeaseFull) => Err(Refusal::LeaseFull.into()),
            Some(_) => Ok(None),
        }
    }
}

/// Calls the function once. If it has missed a key, its result does not count.
fn attempt<T, E: From<Error>>(
    state: State,
    body: &mut impl FnMut(&mut Transaction) -> Result<T, E>,
) -> Result<Attempt<T>, E> {
    let mut transaction =
        Transaction { state, accesses: Accesses::new(), missing: Vec::new(), mistake: None };
    let result = body(&mut transaction);
    let Transaction { state, accesses, missing, mistake } = transaction;
    if !missing.is_empty() {
        return Ok(Attempt::Fetch(state, missing));
    }
    let value = result?;
    mistake.map_or(Ok(Attempt::Commit(value, accesses)), |mistake| Err(Error::from(mistake).into()))
}
