//! A semaphore: a queue of leased keys, of which the first ones hold permits.
//!
//! Appends sort in the order of their commits, so the number of keys before one only falls. A stale
//! count is therefore never too low.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::{Error, Expect, KeyRange, Op, OpResult, Read, Refusal, Scan};

use super::waiting::{PAUSE, wait_for_change, wait_out};
use super::{Store, key_of};
use crate::api::handle::Lease;

/// Lets a limited number of processes do something at once, in the order of their calls
/// ([`Store::semaphore`](crate::store::Store::semaphore)).
///
/// All callers have to name the same limit; otherwise the highest one holds. For 60 s after a
/// restore or a recovery, no permit is given, since the former cluster may have promised it.
#[derive(Clone, Debug)]
pub struct Semaphore {
    store: Store,
    /// The prefix of the keys.
    permits: Bytes,
    limit: u64,
    ttl: Duration,
}

/// A permit of a [`Semaphore`]. It is released when it is dropped.
///
/// **A process can lose its permit**, as it can lose a lock. Then its
/// [`check`](Permit::check) does not match. Its [`lease`](Permit::lease) shows that, too, unless
/// somebody has deleted the key of the permit.
#[must_use = "the permit is released when it is dropped"]
#[derive(Debug)]
pub struct Permit<L = Lease> {
    key: Bytes,
    token: u64,
    lease: L,
}

impl<L> Permit<L> {
    /// Returns the revision at which the permit was requested. Several tokens are valid at once,
    /// so "the highest wins" cannot fence anything.
    pub fn token(&self) -> u64 {
        self.token
    }

    /// Returns the operation that lets a batch apply only while this process has the permit.
    #[must_use = "only a batch checks it"]
    pub fn check(&self) -> Op {
        Op::check(self.key.clone(), Expect::Revision(self.token))
    }

    /// Returns the lease of the permit.
    pub fn lease(&self) -> &L {
        &self.lease
    }

    /// Wraps the lease, for an adapter that has its own type.
    pub fn map_lease<M>(self, wrap: impl FnOnce(L) -> M) -> Permit<M> {
        Permit { key: self.key, token: self.token, lease: wrap(self.lease) }
    }
}

impl Semaphore {
    pub(crate) fn new(store: Store, prefix: Bytes, limit: u64, ttl: Duration) -> Semaphore {
        Semaphore { store, permits: key_of([&prefix, b"permits/"]), limit, ttl }
    }

    /// Waits for a permit. It waits out outages.
    ///
    /// # Errors
    /// An error that does not pass by itself, such as [`Refusal::OutOfMemory`] or
    /// [`Refusal::Stopped`].
    ///
    /// # Cancellation
    /// Dropping the future gives up the place in the queue.
    pub async fn acquire(&self) -> Result<Permit, Error> {
        loop {
            match self.enter_and_wait().await {
                Ok(permit) => return Ok(permit),
                Err(error) => wait_out(&self.store, error).await?,
            }
        }
    }

    /// Takes a permit if one is free, and no process waits for it.
    ///
    /// # Errors
    /// As [`Store::try_lock`](crate::store::Store::try_lock).
    ///
    /// # Cancellation
    /// Dropping the future gives up the permit.
    pub async fn try_acquire(&self) -> Result<Option<Permit>, Error> {
        let Some(most) = self.limit.checked_sub(1) else { return Ok(None) };
        let lease = self.store.lease(self.ttl).await?;
        let has_room = Op::check_count(KeyRange::feed(self.permits.clone()), 0..=most);
        let Some((key, token)) = self.enter(&lease, Some(has_room)).await? else { return Ok(None) };
        promised(Permit { key, token, lease }).map(Some)
    }

    /// Appends a key, and returns it with its revision. Returns `None` if the check does not match,
    /// and in the pause after a restore.
    async fn enter(&self, lease: &Lease, check: Option<Op>) -> Result<Option<(Bytes, u64)>, Error> {
        let name = self.store.id().as_str().to_owned();
        let append = Op::append(self.permits.clone(), name).expires(lease);
        let result = match self.store.batch(Vec::from_iter(check.into_iter().chain([append]))).await
        {
            Err(Error::Refused(Refusal::NotYet { .. })) => return Ok(None),
            result => result?,
        };
        match result.failed() {
            None => Ok(Some((result.appended(self.permits.clone(), 0), result.revision))),
            Some((_, OpResult::OutOfRange { .. })) => Ok(None),
            Some((_, OpResult::Mismatch { .. })) => Err(super::foreign_value(&self.permits)),
            Some(_) => Err(Refusal::LeaseEnded.into()),
        }
    }

    async fn enter_and_wait(&self) -> Result<Permit, Error> {
        let lease = self.store.lease(self.ttl).await?;
        let (key, token) = loop {
            match self.enter(&lease, None).await? {
                Some(entered) => break entered,
                None => self.store.sleep(PAUSE * 10).await,
            }
        };
        loop {
            match self.look_and_wait(&key).await {
                Ok(true) => return promised(Permit { key, token, lease }),
                Ok(false) => {}
                Err(error @ Error::Refused(Refusal::LeaseEnded)) => return Err(error),
                // The place in the queue outlasts a short outage.
                Err(error) => wait_out(&self.store, error).await?,
            }
        }
    }

    /// Returns `true` if this key holds a permit. Otherwise waits until that may have changed.
    async fn look_and_wait(&self, key: &Bytes) -> Result<bool, Error> {
        let all = KeyRange::feed(self.permits.clone());
        let before = Scan::from(all.clone().before(key.clone())).count_only();
        let before = self.store.scan(before, Read::Local).await?;
        if self.store.get_with(key.clone(), Read::Local).await?.is_none() {
            return Err(Refusal::LeaseEnded.into());
        }
        if before.count < self.limit {
            return Ok(true);
        }
        let up_to_own = all.before(key_of([key, b"\0"]));
        wait_for_change(&self.store, up_to_own, before.revision, Duration::MAX).await?;
        Ok(false)
    }
}

/// Returns the permit unless it is lost already. Reading the rest of its lease lets a shutdown wait
/// for it, as for a lock.
fn promised(permit: Permit) -> Result<Permit, Error> {
    if permit.lease.remaining().is_zero() { Err(Refusal::LeaseEnded.into()) } else { Ok(permit) }
}
