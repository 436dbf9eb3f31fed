//! Claims a job, in one batch.
//!
//! Each claim has a lease of its own, which serves another claim only after a confirmed end. In
//! every other case it is dropped, and the store ends it, even after an outage. A lease that lived
//! on would block a job that nobody has.

use diskeyval_proto::internal::{Mutant, is};
use diskeyval_proto::{Error, Expect, Op, OpResult, Read, Refusal, Versioned};

use super::Queue;
use super::job::{Claim, Job};
use super::search::Picked;
use crate::api::handle::Lease;
use crate::parts::reading::Reading;
use crate::parts::{foreign_value, id_of};
use crate::sync::lock;

/// Takes the attempt of a claim back if this is dropped, since no worker has got the job. In an
/// outage that may fail.
struct Refund<'q> {
    queue: &'q Queue,
    batch: Option<[Op; 2]>,
}

impl Drop for Refund<'_> {
    fn drop(&mut self) {
        if let Some(batch) = self.batch.take() {
            drop(self.queue.store.submit_batch(batch));
        }
    }
}

impl Queue {
    /// Returns `None` if another worker came first, or the job has had its last attempt.
    pub(super) async fn claim(&self, picked: Picked<'_>) -> Result<Option<Job>, Error> {
        let lease = self.free_lease().await?;
        let (key, id) = (&picked.key, id_of(&picked.key));
        let [claim, tries] = ["claims/", "tries/"].map(|kind| self.key(kind, &id));
        let mark = format!("{:032x}", picked.mark);
        let batch = [
            Op::check(key.clone(), Expect::Revision(picked.revision)),
            Op::set(claim.clone(), mark.clone()).only_if(Expect::Absent).expires(&lease),
            Op::add(tries.clone(), 1),
            Op::get(key.clone()),
            Op::now(),
        ];
        // It is declared after the lease, so it is sent before the lease ends.
        let undo = [Op::delete(claim).only_if(Expect::value(mark)), Op::add(tries.clone(), -1)];
        let mut refund = Refund { queue: self, batch: Some(undo) };
        let asked_at = self.store.now();
        let result = match self.store.batch(batch).await {
            Ok(result) => result,
            Err(error) => {
                if matches!(error, Error::Refused(_)) || is(Mutant::LeaseReusedAfterUnknown) {
                    refund.batch = None;
                    self.keep_lease(lease);
                }
                return Err(error);
            }
        };
        let reading = Reading::new(&self.store, result.time().unwrap_or_default(), asked_at);
        lock(&self.shared.search).on_claim(result.applied, reading);
        let [_, _, OpResult::Value(attempt), ..] = result.results[..] else {
            refund.batch = None;
            return match result.failed() {
                Some((_, OpResult::Mismatch { .. })) => {
                    self.keep_lease(lease);
                    Ok(None)
                }
                Some((_, OpResult::NoSuchLease | OpResult::LeaseFull)) => {
                    Err(Refusal::LeaseEnded.into())
                }
                _ => Err(foreign_value(&tries)),
            };
        };
        let found = match result.got(3) {
            Ok(found) => found,
            Err(_) => self.store.get_with(key.clone(), Read::Local).await?,
        };
        let Some(Versioned { value: body, .. }) = found.filter(|_| !lease.is_lost()) else {
            return Ok(None);
        };
        refund.batch = None;
        let attempt = u32::try_from(attempt).unwrap_or(u32::MAX);
        let claim = Claim {
            queue: self.clone(),
            key: key.clone(),
            id,
            body,
            attempt,
            token: result.revision,
        };
        let job = Job::new(claim, lease);
        if attempt <= self.attempts {
            return Ok(Some(job));
        }
        // The worker of the last attempt has died, or has dropped the job.
        job.bury().await.map(|_| None)
    }

    async fn free_lease(&self) -> Result<Lease, Error> {
        let kept = {
            let mut leases = lock(&self.shared.leases);
            leases.retain(|(_, lease)| !lease.is_lost());
            let place = leases.iter().rposition(|(ttl, _)| *ttl == self.claim_ttl);
            place.map(|place| leases.swap_remove(place).1)
        };
        match kept {
            Some(lease) => Ok(lease),
            None => self.store.lease(self.claim_ttl).await,
        }
    }

    /// Keeps a lease that is known to have no claim.
    pub(super) fn keep_lease(&self, lease: Lease) {
        lock(&self.shared.leases).push((self.claim_ttl, lease));
    }
}
