//! Optimistic transactions and updates: read, call a function of the program, and commit unless the keys have changed.
//!
//! 1. The function sees one state of the store, with its own changes on top. It never waits, so it is the same in both adapters.
//! 2. Its changes are one batch, which expects the revisions of all keys that it has read. After a conflict, the function runs again.
//! 3. So a node reads its own state first, however old that is. An error, or a result without changes, has no commit that would check
//!    the reads: it counts only once a linearizable read has confirmed them.
//! 4. An update may start from the value of the one before it in this process, while that is still on its way (`update_queues.rs`).

mod state;

use std::collections::BTreeMap;
use std::fmt;

use bytes::Bytes;
use diskeyval_proto::internal::{Access, Change, Mutant, contended, is, whole};
use diskeyval_proto::{Command, Error, Expect, Expiry, Instant, IntoBytes, Op, OpResult, Refusal, Versioned};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Handle;
use super::keys::with_lease;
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
    /// The expiry of a plain `set`.
    expiry: Expiry,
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

    /// Sets the value of a key. The key then never expires, unless the handle was made by `with_expiry`.
    pub fn set(&mut self, key: impl IntoBytes, value: impl IntoBytes) {
        self.set_with(key, value, self.expiry);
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

    /// Lets the transaction commit only while the key of a lock has this revision.
    pub(super) fn check_lock(&mut self, key: &Bytes, revision: u64) -> Result<(), Error> {
        self.get(key.clone())?;
        if self.accesses.get(key).is_some_and(|access| access.read == Some(Some(revision))) {
            return Ok(());
        }
        // Nothing is written even if the function ignores the error.
        self.mistake = Some(Refusal::LeaseEnded);
        Err(Refusal::LeaseEnded.into())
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
    /// It has changed nothing.
    Done(T, Accesses),
    /// It has failed, in a state that may be outdated or may never exist.
    Repeat,
}

/// How a commit has ended.
enum Committed {
    At(u64),
    /// With the revision that the first key without a match had.
    Conflict(Option<u64>),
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
            Ok::<_, E>((encoding.encode_for(encoding.decoder(), &next)?, value))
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
            Ok((encoding.encode_for(encoding.decoder(), &change(encoding.get_in(transaction, key)?))?, ()))
        };
        self.run_on(key.into_bytes(), change).await.map(|((), revision)| Commit { revision })
    }

    /// Runs a transaction that replaces the value of one key. The key keeps its expiry.
    async fn run_on<V: IntoBytes, T, E: From<Error>>(
        &self,
        key: Bytes,
        mut change: impl FnMut(&mut Transaction, Bytes) -> Result<(V, T), E>,
    ) -> Result<(T, u64), E> {
        let reader = Reader::of_one_key(self, key.clone());
        let body = move |transaction: &mut Transaction| {
            let (next, value) = change(transaction, key.clone())?;
            transaction.set_with(key.clone(), next, self.expiry.unwrap_or(Expiry::Keep));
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
        let (mut places, mut conflicts) = (None::<Places<'_>>, 0);
        let mut state = reader.read(self, end).await?;
        loop {
            let is_chained = places.as_ref().is_some_and(Places::has_predecessor);
            let is_final = !is_chained && (reader.is_current() || is(Mutant::StaleResultIsReturned));
            let attempt = attempt(state, self.expiry.unwrap_or(Expiry::Never), &mut body, is_final)?;
            let (value, accesses) = match attempt {
                Attempt::Commit(value, accesses) => (value, accesses),
                Attempt::Fetch(known, missing) => {
                    state = reader.extend(self, known, missing, end).await?;
                    continue;
                }
                Attempt::Done(value, _) if is_final => return Ok((value, 0)),
                Attempt::Done(value, accesses) => {
                    state = reader.read_current(self, end).await?;
                    if state.agrees_with(&accesses) {
                        return Ok((value, 0));
                    }
                    continue;
                }
                Attempt::Repeat => {
                    // Its turn passes on: the caller may not need it any more.
                    places = None;
                    state = reader.read_current(self, end).await?;
                    continue;
                }
            };
            let updated = accesses.iter().filter(|(_, access)| access.change.is_some());
            let updated: Vec<_> =
                updated.filter_map(|(key, access)| Some((key.clone(), access.read?))).collect();
            let is_first = places.is_none();
            let places = match &mut places {
                Some(places) => places,
                None => {
                    let queued = self.queue_up(&updated, reader.only_key().cloned(), last_commit).await;
                    places.insert(queued.ok_or_else(|| contended(conflicts))?)
                }
            };
            if !(is_first && places.is_stale(&updated)) {
                let began = self.now();
                match self.until(end).commit(accesses, places).await {
                    Ok(Committed::At(revision)) => {
                        places.committed(&updated, revision, began, conflicts > 0);
                        return Ok((value, revision));
                    }
                    Ok(Committed::Conflict(actual)) => {
                        conflicts += 1;
                        reader.note_conflict();
                        places.failed(actual);
                    }
                    // The refusal may concern a value that the update would never have made by itself.
                    Err(Error::Refused(_)) if is_chained && self.now() < last_commit => places.failed(None),
                    Err(error) => return Err(error.into()),
                }
                self.check_time(last_commit, conflicts)?;
                places.wait_again(last_commit).await.ok_or_else(|| contended(conflicts))?;
            }
            state = match places.expected() {
                Some((key, value)) => State::of_one_key(key, Some(Versioned { value, revision: 0 })),
                None => reader.read(self, end).await?,
            };
        }
    }

    fn check_time(&self, last_commit: Instant, conflicts: u32) -> Result<(), Error> {
        if self.now() < last_commit { Ok(()) } else { Err(contended(conflicts)) }
    }

    async fn commit(&self, mut accesses: Accesses, places: &mut Places<'_>) -> Result<Committed, Error> {
        if is(Mutant::UpdateOverwrites) {
            accesses.retain(|_, access| access.change.is_some());
            accesses.values_mut().for_each(|access| access.read = None);
        }
        let (swap, end) = (as_swap(&accesses), self.deadline());
        let operations: Vec<Op> =
            accesses.into_iter().map(|(key, access)| access.into_operation(key)).collect();
        let value = swap.as_ref().map(|(.., value)| value);
        let written = places.send(operations.into(), value, |batch| self.batch(batch)).await;
        let result = match (written, swap) {
            // Before all members are upgraded to batches, no key expires.
            (Err(Error::Refused(Refusal::NotYet { .. })), Some((key, expect, Expiry::Keep, value)))
                if !places.has_predecessor() =>
            {
                let swap = self.until(end).submit(Command::compare_and_set(key, expect, value)).await?;
                return Ok(match Swap::from(swap) {
                    Swap::Swapped { revision } => Committed::At(revision),
                    _ => Committed::Conflict(None),
                });
            }
            (written, _) => with_lease(written)?,
        };
        match result.results.iter().find(|result| !result.is_applied() && **result != OpResult::Skipped) {
            None => Ok(Committed::At(result.revision)),
            Some(OpResult::Mismatch { actual }) => Ok(Committed::Conflict(*actual)),
            Some(_) => Ok(Committed::Conflict(None)),
        }
    }
}

/// Returns the key, the condition, the expiry and the new value, if a commit only replaces the value of one key.
fn as_swap(accesses: &Accesses) -> Option<(Bytes, Expect, Expiry, Bytes)> {
    let (key, access) = accesses.first_key_value().filter(|_| accesses.len() == 1)?;
    let Some(Change::Set(value, expiry)) = &access.change else { return None };
    Some((key.clone(), access.expect()?, *expiry, value.clone()))
}

/// Calls the function once. If it has missed a key, its result does not count. An error counts only if the state `is_final`.
fn attempt<T, E: From<Error>>(
    state: State,
    expiry: Expiry,
    body: &mut impl FnMut(&mut Transaction) -> Result<T, E>,
    is_final: bool,
) -> Result<Attempt<T>, E> {
    let mut transaction =
        Transaction { state, accesses: Accesses::new(), missing: Vec::new(), mistake: None, expiry };
    let result = body(&mut transaction);
    let Transaction { state, accesses, missing, mistake, .. } = transaction;
    match (result, mistake) {
        _ if !missing.is_empty() => Ok(Attempt::Fetch(state, missing)),
        (Ok(value), None) if accesses.values().any(|access| access.change.is_some()) => {
            Ok(Attempt::Commit(value, accesses))
        }
        (Ok(value), None) => Ok(Attempt::Done(value, accesses)),
        // An error of the program need not be `Send`, so none is kept across a read.
        _ if !is_final => Ok(Attempt::Repeat),
        (Ok(_), Some(mistake)) => Err(Error::from(mistake).into()),
        (Err(error), _) => Err(error),
    }
}
