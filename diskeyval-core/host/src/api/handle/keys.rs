//! Calls about single keys, and batches.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{BatchExt, BatchResultExt, OpExt};
use diskeyval_proto::{
    Batch, BatchResult, Command, Doubt, Error, Expect, Expiry, Instant, IntoBytes, Op, OpResult,
    Outcome, Read, Refusal, Request, Timestamp, Versioned,
};

use super::{Handle, Pending, answered};
use crate::api::results::{Added, Commit, Deleted, Swap};
use crate::api::typed::wrong_type;

type Batched = Result<BatchResult, Error>;
type Found = Result<Option<Versioned>, Error>;

/// # Writes
impl Handle {
    /// Sends a write.
    pub fn submit(&self, command: Command) -> Pending<Outcome> {
        self.ask(Request::Write(command), answered!(Written))
    }

    /// Sets the value of a key.
    pub fn set(&self, key: impl IntoBytes, value: impl IntoBytes) -> Pending<Commit> {
        if let Some(expiry) = self.expiry {
            return self.set_with(key, value, expiry);
        }
        let command = Command::set(key, value);
        self.ask(
            Request::Write(command),
            answered!(Written, |result: Result<_, _>| result.map(Commit::from)),
        )
    }

    /// Removes a key.
    pub fn delete(&self, key: impl IntoBytes) -> Pending<Deleted> {
        let command = Command::delete(key);
        self.ask(
            Request::Write(command),
            answered!(Written, |result: Result<_, _>| result.map(Deleted::from)),
        )
    }

    /// Carries out several operations as one write.
    pub fn batch(&self, batch: impl Into<Batch>) -> Pending<BatchResult> {
        self.ask(Request::Batch(batch.into()), answered!(Batched))
    }

    /// Adds a number to a counter.
    pub fn add(&self, key: impl IntoBytes, by: i64) -> Pending<Added> {
        let key = key.into_bytes();
        let batch = match self.expiry {
            None | Some(Expiry::Keep) => Op::add(key, by).into(),
            Some(expiry) => [Op::add(key.clone(), by), Op::expire(key, expiry)].into(),
        };
        self.ask(
            Request::Batch(batch),
            answered!(Batched, |result| with_lease(result).map(Added::from)),
        )
    }

    /// Adds a number to a counter. If the counter has no expiry, it expires after `ttl`.
    pub fn add_expiring(&self, key: impl IntoBytes, by: i64, ttl: Duration) -> Pending<Added> {
        let batch = Batch::adding_expiring(key.into_bytes(), by, ttl);
        fn of_last(mut result: BatchResult) -> Added {
            result.results.reverse();
            result.into()
        }
        self.ask(Request::Batch(batch), answered!(Batched, |result: Batched| result.map(of_last)))
    }

    /// Returns the value of a counter.
    pub async fn counter(&self, key: impl IntoBytes) -> Result<i64, Error> {
        let key = key.into_bytes();
        let found = self.get_with(key.clone(), Read::Linearizable).await?;
        found
            .map_or(Some(0), |found| diskeyval_proto::internal::counter(&found.value))
            .ok_or_else(|| wrong_type(&key, "counter", "it is no decimal number"))
    }

    /// Sets the value of a key, and lets the key expire.
    pub fn set_with(
        &self,
        key: impl IntoBytes,
        value: impl IntoBytes,
        expiry: impl Into<Expiry>,
    ) -> Pending<Commit> {
        let batch = Op::set(key, value).expires(expiry).into();
        self.ask(
            Request::Batch(batch),
            answered!(Batched, |result: Batched| result.and_then(Commit::try_from)),
        )
    }

    /// Changes when a key expires. Returns whether the key exists.
    pub fn expire(&self, key: impl IntoBytes, expiry: impl Into<Expiry>) -> Pending<bool> {
        self.ask(Request::Batch(Op::expire(key, expiry).into()), answered!(Batched, key_found))
    }

    /// Deletes a key if it is as expected.
    pub fn compare_and_delete(&self, key: impl IntoBytes, expect: Expect) -> Pending<Swap> {
        let batch = Op::delete(key).only_if(expect).into();
        self.ask(
            Request::Batch(batch),
            answered!(Batched, |result: Batched| result.map(Swap::from)),
        )
    }

    /// Sets the value of a key if the key is as expected. The key keeps its expiry.
    pub async fn compare_and_set(
        &self,
        key: impl IntoBytes,
        expect: Expect,
        value: impl IntoBytes,
    ) -> Result<Swap, Error> {
        let expiry = self.expiry.unwrap_or(Expiry::Keep);
        let set = Op::set(key, value).expires(expiry).only_if(expect);
        with_lease(self.batch(set).await).map(Swap::from)
    }
}

/// # Reads
impl Handle {
    /// Returns the value of a key.
    pub fn get(&self, key: impl IntoBytes) -> Pending<Option<Bytes>> {
        self.ask(
            linearizable(key),
            answered!(Read, |read: Found| read.map(|found| found.map(|found| found.value))),
        )
    }

    /// Returns the value of a key with its revision.
    pub fn get_with(&self, key: impl IntoBytes, read: Read) -> Pending<Option<Versioned>> {
        let request = Request::Get { key: key.into_bytes(), read };
        match read == Read::Local && !self.is_client() {
            true => self.ask(request, answered!(Read, explain_loading)),
            false => self.ask(request, answered!(Read)),
        }
    }

    /// Returns the value of a key, and changes when the key expires, as one operation.
    pub async fn get_and_expire(
        &self,
        key: impl IntoBytes,
        expiry: impl Into<Expiry>,
    ) -> Result<Option<Versioned>, Error> {
        let (key, expiry) = (key.into_bytes(), expiry.into());
        let end = self.deadline();
        let result =
            self.batch([Op::expire(key.clone(), expiry), Op::read_back(key.clone())]).await?;
        if !key_found(Ok(result.clone()))? {
            return Ok(None);
        }
        self.value_after_expire(key, expiry, result, end).await.map_err(after_effect)
    }

    /// Returns the value of a key whose expiry the batch with this result has changed.
    async fn value_after_expire(
        &self,
        key: Bytes,
        expiry: Expiry,
        mut result: BatchResult,
        end: Instant,
    ) -> Result<Option<Versioned>, Error> {
        loop {
            let (value, revision) = (result.value_mut().take(), result.revision);
            if !matches!(result.results[..], [OpResult::Mismatch { .. }])
                && (!key_found(Ok(result))? || value.is_some())
            {
                return Ok(value.map(|value| Versioned { value, revision }));
            }
            // The answer has no value: it is large, or the key has changed since.
            let found = match self.until(end).get_with(key.clone(), Read::Linearizable).await? {
                Some(found) if found.revision != revision => found,
                found => return Ok(found),
            };
            result = self
                .until(end)
                .batch(Op::expire(key.clone(), expiry).only_if(Expect::Revision(found.revision)))
                .await?;
            *result.value_mut() = Some(found.value);
        }
    }

    /// Returns the time of the cluster.
    pub async fn cluster_time(&self) -> Result<Timestamp, Error> {
        Ok(self.time_and_revision().await?.0)
    }

    /// Returns the time of the cluster, and the revision at which it was read.
    pub(super) async fn time_and_revision(&self) -> Result<(Timestamp, u64), Error> {
        let result = self.batch(Op::now()).await.map_err(without_effect)?;
        Ok((result.time().ok_or_else(super::pending::mismatched_answer)?, result.revision))
    }

    /// Returns whether a key exists.
    pub fn exists(&self, key: impl IntoBytes) -> Pending<bool> {
        self.ask(
            linearizable(key),
            answered!(Read, |read: Found| read.map(|found| found.is_some())),
        )
    }
}

fn linearizable(key: impl IntoBytes) -> Request {
    Request::Get { key: key.into_bytes(), read: Read::Linearizable }
}

/// Turns the refusal of a later step into the error of a call that has had an effect.
pub(in crate::api) fn after_effect(error: Error) -> Error {
    match error {
        Error::Refused(why) => Error::Unknown(Doubt::NoResult { why: why.to_string() }),
        unknown => unknown,
    }
}

/// Turns the doubt about a write into a refusal, for a call that has no effect either way.
pub(super) fn without_effect(error: Error) -> Error {
    match error {
        Error::Unknown(Doubt::Stopped) => Refusal::Stopped.into(),
        Error::Unknown(Doubt::Halted(fault)) => Refusal::Halted(fault).into(),
        Error::Unknown(doubt) => Refusal::NoQuorum { why: doubt.to_string() }.into(),
        refused => refused,
    }
}

/// Says why a local read of a node has needed a quorum.
pub(super) fn explain_loading<T>(result: Result<T, Error>) -> Result<T, Error> {
    result.map_err(|mut error| {
        if let Error::Refused(Refusal::NoQuorum { why } | Refusal::NotAdmitted { why }) = &mut error
        {
            why.insert_str(
                0,
                "the keys of this node are incomplete until it has had a leader, or is recovered; ",
            );
        }
        error
    })
}

/// Turns the result into a refusal if a lease could not take a key.
pub(super) fn with_lease(result: Batched) -> Batched {
    match result? {
        result if result.results.contains(&OpResult::NoSuchLease) => {
            Err(Refusal::LeaseEnded.into())
        }
        result if result.results.contains(&OpResult::LeaseFull) => Err(Refusal::LeaseFull.into()),
        result => Ok(result),
    }
}

fn key_found(result: Batched) -> Result<bool, Error> {
    let result = result?;
    let found = result.results.first() == Some(&OpResult::Expires { found: true });
    Commit::try_from(result).map(|_| found)
}
