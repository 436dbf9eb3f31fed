//! Optimistic transactions and updates: read, call a function of the program, and commit unless the
//! keys have changed.
//!
//! 1. The function sees one state of the store, with its own changes on top. It never waits, so it
//!    is the same in both adapters.
//! 2. Its changes are one batch, which expects the revisions of all keys that it has read, and the
//!    numbers of keys in the ranges (`ranges.rs`). After a conflict, the function runs again.
//! 3. The first read is linearizable, so every state has the writes that were acknowledged before
//!    the call.
//! 4. A transaction may start from the commit of the one before it in this process, while that is
//!    still on its way (`queues.rs`). Only its own commit can confirm such a state. After any other
//!    result, it waits for the end of the chain, and runs again.

mod blind;
mod footprint;
mod pauses;
mod queues;
mod ranges;
mod reader;
mod state;
mod trips;

use std::collections::BTreeSet;
use std::fmt;

use bytes::Bytes;
use diskeyval_proto::internal::{Access, BatchResultExt, Change, Mutant, contended, is, whole};
use diskeyval_proto::{Error, Expiry, IntoBytes, OpResult, Refusal, Scan, Timestamp, Versioned};
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::Handle;
use super::keys::with_lease;
use crate::api::results::Commit;
use crate::api::typed::Encoding;
pub(crate) use blind::key_in_the_way;
use footprint::Footprint;
pub(super) use queues::TransactionQueues;
use queues::{Failure, Places, Turn};
use reader::{Missing, Reader};
use state::State;

/// The keys as the function of a transaction sees them: one state of the store, with its own
/// changes on top.
///
/// Nothing is written before the function has returned `Ok`. A transaction that changes a key can
/// have 1024 operations: one for each key that it uses, for each range and for each append.
#[doc(alias = "txn")]
pub struct Transaction {
    state: State,
    footprint: Footprint,
    /// What was read, and is not in `state` yet.
    missing: Missing,
    /// Why the changes cannot be committed.
    mistake: Option<Refusal>,
    /// The expiry of the handle, if it has one.
    expiry: Option<Expiry>,
}

impl Transaction {
    /// Returns the value of a key, or `None` if there is no such key. The transaction commits only
    /// if the key is still the same.
    ///
    /// # Errors
    /// [`Refusal::NotFetched`], on a remote client only. Pass it on with `?`: the client fetches
    /// the key, and calls the function again. Each such call takes a round trip. To fetch many keys
    /// in one, ask for all of them before the first `?`:
    ///
    /// ```
    /// # fn example(tx: &mut diskeyval_host::Transaction) -> Result<(), diskeyval_proto::Error> {
    /// let asked: Vec<_> = (0..100).map(|number| tx.get(format!("jobs/{number}"))).collect();
    /// let jobs = asked.into_iter().collect::<Result<Vec<_>, _>>()?;
    /// # Ok(())
    /// # }
    /// ```
    pub fn get(&mut self, key: impl IntoBytes) -> Result<Option<Bytes>, Error> {
        let key = key.into_bytes();
        let is_changed =
            self.footprint.accesses.get(&key).is_some_and(|access| access.change.is_some());
        if !is_changed && !self.state.has(&key) {
            self.missing.keys.push(key);
            return Err(Refusal::NotFetched.into());
        }
        self.settle_sum(&key)?;
        Ok(self.footprint.accesses.entry(key.clone()).or_default().get(|| self.state.get(&key)))
    }

    /// Returns the revision that a key had before this transaction, or `None` if there was no such
    /// key. The transaction commits only if the key is still the same.
    ///
    /// # Errors
    /// As [`get`](Transaction::get). A node may return that error, too.
    pub fn revision(&mut self, key: impl IntoBytes) -> Result<Option<u64>, Error> {
        let key = key.into_bytes();
        let is_known = if self.footprint.sums.contains_key(&key) {
            self.state.has(&key)
        } else {
            self.state.knows(&key)
        };
        // A commit that is on its way has no revision yet.
        if !is_known || self.state.is_sent(&key) {
            self.missing.keys.push(key);
            return Err(Refusal::NotFetched.into());
        }
        self.settle_sum(&key)?;
        self.read_stored(&key);
        Ok(self.state.revision_of(&key))
    }

    /// Returns the time of the cluster. It was read after all keys that the function sees, and may
    /// be a little older than the commit. Reading it takes a log entry.
    ///
    /// # Errors
    /// [`Refusal::NotFetched`], also at a node. Pass it on with `?`: the time is fetched, and the
    /// function is called again.
    pub fn now(&mut self) -> Result<Timestamp, Error> {
        self.missing.time |= self.state.time.is_none();
        Ok(self.state.time.ok_or(Refusal::NotFetched)?.0)
    }

    /// Changes when a key expires, and not its value. Returns whether the key exists. This reads
    /// and sets the key.
    ///
    /// # Errors
    /// As [`get`](Transaction::get).
    pub fn expire(
        &mut self,
        key: impl IntoBytes,
        expiry: impl Into<Expiry>,
    ) -> Result<bool, Error> {
        let key = key.into_bytes();
        let Some(value) = self.get(key.clone())? else { return Ok(false) };
        self.set_with(key, value, expiry);
        Ok(true)
    }

    /// Sets the value of a key. The key then never expires, unless the handle was made by
    /// `with_expiry`.
    pub fn set(&mut self, key: impl IntoBytes, value: impl IntoBytes) {
        self.set_with(key, value, self.expiry.unwrap_or_default());
    }

    /// Sets the value of a key, and lets the key expire. With [`Expiry::Keep`], it expires when it
    /// would have.
    pub fn set_with(
        &mut self,
        key: impl IntoBytes,
        value: impl IntoBytes,
        expiry: impl Into<Expiry>,
    ) {
        let mut expiry = expiry.into();
        if let Expiry::After(ttl) = &mut expiry {
            match whole(*ttl) {
                Some(whole) => *ttl = whole,
                None => self.mistake = Some(Refusal::BadTtl { given: *ttl }),
            }
        }
        self.overwrite(key.into_bytes()).set(value.into_bytes(), expiry);
    }

    /// Removes a key, if it exists.
    pub fn delete(&mut self, key: impl IntoBytes) {
        self.overwrite(key.into_bytes()).change = Some(Change::Deleted);
    }

    /// Returns the access for a change that replaces the value of a key, and with it earlier
    /// additions.
    fn overwrite(&mut self, key: Bytes) -> &mut Access {
        self.footprint.sums.remove(&key);
        self.footprint.counter_ttls.remove(&key);
        self.footprint.accesses.entry(key).or_default()
    }

    /// Returns an error for the function. Nothing is written even if the function ignores it.
    pub(crate) fn fail(&mut self, refusal: Refusal) -> Error {
        self.mistake = Some(refusal.clone());
        refusal.into()
    }

    /// Lets the transaction commit only while the key of a lock has this revision.
    pub(super) fn check_lock(&mut self, key: &Bytes, revision: u64) -> Result<(), Error> {
        self.get(key.clone())?;
        if self
            .footprint
            .accesses
            .get(key)
            .is_some_and(|access| access.read == Some(Some(revision)))
        {
            return Ok(());
        }
        Err(self.fail(Refusal::LeaseEnded))
    }
}

impl fmt::Debug for Transaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transaction")
            .field("keys", &self.footprint.accesses.len())
            .finish_non_exhaustive()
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

    /// Reads a range with values of a Rust type in a transaction.
    ///
    /// # Errors
    /// As [`Transaction::range`] and [`decode`](Encoding::decode).
    pub fn range_in<T: DeserializeOwned>(
        self,
        transaction: &mut Transaction,
        scan: impl Into<Scan>,
    ) -> Result<Vec<(Bytes, T)>, Error> {
        let decode = |(key, value): (Bytes, Bytes)| {
            let value = self.decoder()(&key, &Versioned { value, revision: 0 })?;
            Ok((key, value))
        };
        transaction.range(scan)?.into_iter().map(decode).collect()
    }
}

/// How one call of the function has ended.
enum Attempt<T> {
    Fetch(State, Missing, Footprint),
    Commit(T, State, Footprint),
    /// It has changed nothing.
    Done(T),
    /// It has seen a state that may never exist, and no commit can confirm that state.
    Repeat,
}

/// # Transactions
impl Handle {
    /// Reads and changes several keys as one write. Calls `body` again after a conflict.
    pub async fn transaction<T, E: From<Error>>(
        &self,
        body: impl FnMut(&mut Transaction) -> Result<T, E>,
    ) -> Result<T, E> {
        let (value, _) = self.run(Reader::new(self, None), body).await?;
        Ok(value)
    }

    /// As [`transaction`](Handle::transaction), and also returns the commit, if the transaction has
    /// changed anything.
    pub async fn transaction_with_commit<T, E: From<Error>>(
        &self,
        body: impl FnMut(&mut Transaction) -> Result<T, E>,
    ) -> Result<(T, Option<Commit>), E> {
        let (value, revision) = self.run(Reader::new(self, None), body).await?;
        Ok((value, (revision != 0).then_some(Commit { revision })))
    }

    /// Replaces the value of a key, unless `change` refuses. It returns the new value, and a result
    /// for the caller.
    pub async fn try_update<V: IntoBytes, T, E: From<Error>>(
        &self,
        key: impl IntoBytes,
        mut change: impl FnMut(Option<&[u8]>) -> Result<(V, T), E>,
    ) -> Result<T, E> {
        let key = key.into_bytes();
        let (value, _) = self
            .run_on(key, move |transaction, key| change(transaction.get(key)?.as_deref()))
            .await?;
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

    /// Replaces the value of a key by the result of `change`. Retries if another process has
    /// changed the key meanwhile.
    pub async fn update<V: IntoBytes>(
        &self,
        key: impl IntoBytes,
        mut change: impl FnMut(Option<&[u8]>) -> V,
    ) -> Result<Commit, Error> {
        let change = move |transaction: &mut Transaction, key| {
            Ok((change(transaction.get(key)?.as_deref()), ()))
        };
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
            Ok((
                encoding
                    .encode_for(encoding.decoder(), &change(encoding.get_in(transaction, key)?))?,
                (),
            ))
        };
        self.run_on(key.into_bytes(), change).await.map(|((), revision)| Commit { revision })
    }

    /// Runs a transaction that replaces the value of one key. The key keeps its expiry.
    async fn run_on<V: IntoBytes, T, E: From<Error>>(
        &self,
        key: Bytes,
        mut change: impl FnMut(&mut Transaction, Bytes) -> Result<(V, T), E>,
    ) -> Result<(T, u64), E> {
        let reader = Reader::new(self, Some(key.clone()));
        let body = move |transaction: &mut Transaction| {
            let (next, value) = change(transaction, key.clone())?;
            transaction.set_with(key.clone(), next, self.expiry.unwrap_or(Expiry::Keep));
            Ok(value)
        };
        self.run(reader, body).await
    }

    /// Runs a transaction. Returns its result and the revision of its commit, or 0 if it has
    /// changed nothing.
    async fn run<T, E: From<Error>>(
        &self,
        mut reader: Reader,
        mut body: impl FnMut(&mut Transaction) -> Result<T, E>,
    ) -> Result<(T, u64), E> {
        let end = self.deadline();
        // A commit that begins later would too often end as unknown.
        let last_commit = self.now() + (self.budget - self.budget / 4);
        let (mut places, mut conflicts) = (None::<Places<'_>>, 0);
        let mut trips = trips::Trips::default();
        let mut state = reader.read(self, BTreeSet::new, end).await?;
        loop {
            let attempt = attempt(self, state, &mut body)?;
            match attempt {
                Attempt::Done(value) => return Ok((value, 0)),
                Attempt::Fetch(known, missing, footprint) => {
                    reader.forget_unused(&footprint);
                    let began = self.now();
                    let extended = reader.extend(self, known, missing, end).await;
                    trips.note(self, began);
                    state = extended.map_err(|error| trips.explain(error, self, began))?;
                    continue;
                }
                Attempt::Repeat => {}
                #[cfg(feature = "inspect")]
                Attempt::Commit(_, same, footprint)
                    if let Some(key) = footprint.first_read()
                        && self.draw_conflict(key, !self.is_explicit)? =>
                {
                    state = same;
                    continue;
                }
                Attempt::Commit(value, state, footprint) => {
                    reader.keep_used(&footprint);
                    let updated = queues::updated(&footprint);
                    let has_turn = places.is_some();
                    let places = places
                        .get_or_insert_with(|| Places::enter(self, &updated, &state, &footprint));
                    if has_turn || places.may_commit_at_once() {
                        let began = self.now();
                        let failure = match self.until(end).commit(state, footprint, places).await {
                            Ok(Ok(revision)) => {
                                places.committed(&updated, revision, began, conflicts > 0);
                                return Ok((value, revision));
                            }
                            Ok(Err(conflict)) => conflict,
                            // The refusal may concern a value that the function would never have
                            // made of a stored state.
                            Err(Error::Refused(_))
                                if places.has_predecessor() && self.now() < last_commit =>
                            {
                                Failure::Refused
                            }
                            Err(error) => return Err(trips.explain(error, self, began).into()),
                        };
                        conflicts += u32::from(matches!(failure, Failure::Conflict(_)));
                        places.failed(failure);
                        if self.now() >= last_commit {
                            return Err(contended(conflicts).into());
                        }
                    }
                }
            }
            let places = places.as_mut().expect("only a transaction in a queue runs again");
            let turn =
                places.wait_for_turn(last_commit).await.ok_or_else(|| contended(conflicts))?;
            state = match turn {
                Turn::Chained(state) => state,
                Turn::First => reader.read(self, || places.keys_of_successors(), end).await?,
            };
        }
    }

    /// Sends the changes that were made in a state. Returns their revision, or the conflict.
    async fn commit(
        &self,
        state: State,
        mut footprint: Footprint,
        places: &mut Places<'_>,
    ) -> Result<Result<u64, Failure>, Error> {
        if is(Mutant::UpdateOverwrites) {
            footprint.accesses.retain(|_, access| access.change.is_some());
            footprint.accesses.values_mut().for_each(|access| access.read = None);
        }
        let after = state.after(&footprint);
        let blind = footprint.blind_operations(self.expiry);
        let operations =
            footprint.into_operations(&blind).inspect_err(|why| self.note_invalid(why))?;
        let first_blind = operations.len() - blind.len();
        let written = places.send(operations.into(), after, |batch| self.batch(batch)).await;
        let result = with_lease(written)?;
        places.give_way(result.advised_pause());
        let Some((place, failed)) = result.failed() else { return Ok(Ok(result.revision)) };
        let blind_op = place.checked_sub(first_blind).and_then(|nth| blind.get(nth));
        match (blind_op, failed) {
            (Some(op), failed) => Err(blind::refusal_of(op, failed).into()),
            (None, OpResult::Mismatch { actual }) => Ok(Err(Failure::Conflict(actual))),
            (None, _) => Ok(Err(Failure::Conflict(None))),
        }
    }
}

/// Calls the function once. If it has missed a key, its result does not count.
fn attempt<T, E: From<Error>>(
    handle: &Handle,
    state: State,
    body: &mut impl FnMut(&mut Transaction) -> Result<T, E>,
) -> Result<Attempt<T>, E> {
    let mut transaction = Transaction {
        state,
        footprint: Footprint::default(),
        missing: Missing::default(),
        mistake: None,
        expiry: handle.expiry,
    };
    let result = body(&mut transaction);
    let Transaction { state, footprint, missing, mistake, .. } = transaction;
    // The size of a range depends on the store, and only a final state shows what the call does.
    if let Some(why) = &mistake
        && !matches!(why, Refusal::TooLarge { .. })
        && !state.is_tentative()
        && missing.is_empty()
    {
        handle.note_invalid(why);
    }
    match (result, mistake) {
        (Ok(value), None)
            if footprint.has_changes() && missing.is_empty() && state.can_check(&footprint) =>
        {
            Ok(Attempt::Commit(value, state, footprint))
        }
        _ if state.is_tentative() => Ok(Attempt::Repeat),
        _ if !missing.is_empty() => Ok(Attempt::Fetch(state, missing, footprint)),
        (Ok(value), None) => Ok(Attempt::Done(value)),
        (Ok(_), Some(mistake)) => Err(Error::from(mistake).into()),
        (Err(error), _) => Err(error),
    }
}
