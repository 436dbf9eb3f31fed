//! A job that a worker has, and the ways in which that ends.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::{Error, Expect, Op};

use super::Queue;
use crate::api::handle::{Lease, Transaction};
use crate::parts::ack::{commit, fence_in};
use crate::parts::key_of;
use crate::parts::waiting::wait_out;

/// A job of a [`Queue`], which this worker has claimed. If it is dropped, it is free again at once.
#[must_use = "the job returns unless it is acknowledged"]
#[derive(Debug)]
pub struct Job<L = Lease> {
    claim: Claim,
    lease: L,
    /// The program may have attached keys to the lease, so it has to end with the job.
    is_lent: AtomicBool,
}

#[derive(Debug)]
pub(super) struct Claim {
    pub(super) queue: Queue,
    /// The key of the body.
    pub(super) key: Bytes,
    pub(super) id: Bytes,
    pub(super) body: Bytes,
    pub(super) attempt: u32,
    pub(super) token: u64,
}

impl Claim {
    fn key(&self, kind: &str) -> Bytes {
        self.queue.key(kind, &self.id)
    }

    /// Returns the keys that go with the job.
    fn keys(&self) -> [Bytes; 3] {
        [self.key.clone(), self.key("claims/"), self.key("tries/")]
    }
}

impl<L: Into<Lease>> Job<L> {
    pub(super) fn new(claim: Claim, lease: L) -> Job<L> {
        Job { claim, lease, is_lent: AtomicBool::new(false) }
    }

    /// Returns the id of the job, which is the same in all attempts. Give it to other systems, so
    /// that they can tell a repetition.
    pub fn id(&self) -> &Bytes {
        &self.claim.id
    }

    /// Returns what was pushed.
    pub fn body(&self) -> &Bytes {
        &self.claim.body
    }

    /// Returns how often the job was handed out, including this time.
    pub fn attempt(&self) -> u32 {
        self.claim.attempt
    }

    /// Returns the fencing token. Each later attempt has a higher one.
    pub fn token(&self) -> u64 {
        self.claim.token
    }

    /// Returns the lease of the claim. If it is lost, another worker may have the job. It ends with
    /// the job, which costs two more writes once this was called.
    pub fn lease(&self) -> &L {
        self.is_lent.store(true, Ordering::Relaxed);
        &self.lease
    }

    /// Ends the job, with these effects in the same write. So they apply once, however often the
    /// job was handed out. It waits out outages.
    ///
    /// Returns `false` if this worker has lost the job. Then nothing was changed.
    ///
    /// # Errors
    /// After any error, go on with the next job: this one has ended with its effects, or returns.
    /// - [`NotApplied`](diskeyval_proto::Refusal::NotApplied): an effect does not match.
    /// - [`Error::Unknown`]: an answer was lost, and the job is no longer with this worker.
    /// - As [`Queue::next`].
    ///
    /// # Cancellation
    /// The job ends with its effects, or returns.
    pub async fn ack(self, effects: impl IntoIterator<Item = Op>) -> Result<bool, Error> {
        let changes = self.claim.keys().map(Op::delete);
        self.end(&Vec::from_iter(effects), &changes).await
    }

    /// Ends the job with the commit of a transaction. Drop the job afterwards.
    ///
    /// # Errors
    /// [`LeaseEnded`](diskeyval_proto::Refusal::LeaseEnded) if this worker has lost the job, or as
    /// [`Transaction::get`]. Pass it on with `?`.
    pub fn ack_in(&self, transaction: &mut Transaction) -> Result<(), Error> {
        fence_in(transaction, &self.claim.key("claims/"), self.claim.token)?;
        self.claim.keys().into_iter().for_each(|key| transaction.delete(key));
        Ok(())
    }

    /// Gives the job back, to be handed out again after a delay. After its last attempt, the job is
    /// [dead](Queue::dead) instead. Returns `false` if this worker has lost the job.
    ///
    /// # Errors
    /// As [`ack`](Job::ack).
    ///
    /// # Cancellation
    /// The job may return without the delay.
    pub async fn retry(self, delay: Duration) -> Result<bool, Error> {
        let Claim { queue, key, id, body, attempt, .. } = &self.claim;
        if *attempt >= queue.attempts {
            return self.bury().await;
        }
        let now = loop {
            match queue.store.cluster_time().await {
                Ok(now) => break now,
                Err(error) => wait_out(&queue.store, error).await?,
            }
        };
        let later = key_of([&queue.prefix_of_jobs(Some(now + delay)), id]);
        let claim = self.claim.key("claims/");
        let changes = [Op::delete(key.clone()), Op::delete(claim), Op::set(later, body.clone())];
        self.end(&[], &changes).await
    }

    /// Moves the job to the dead ones.
    pub(super) async fn bury(self) -> Result<bool, Error> {
        let dead = Op::set(self.claim.key("dead/"), self.claim.body.clone());
        self.ack([dead]).await
    }

    async fn end(self, effects: &[Op], changes: &[Op]) -> Result<bool, Error> {
        let Job { claim, lease, is_lent } = self;
        let fence = Op::check(claim.key("claims/"), Expect::Revision(claim.token));
        let has_ended = commit(&claim.queue.store, &[fence], effects, changes).await?.is_none();
        if has_ended && !is_lent.into_inner() {
            claim.queue.keep_lease(lease.into());
        }
        Ok(has_ended)
    }

    /// Wraps the lease, for an adapter that has its own type.
    pub fn map_lease<M>(self, wrap: impl FnOnce(L) -> M) -> Job<M> {
        Job { claim: self.claim, lease: wrap(self.lease), is_lent: self.is_lent }
    }
}
