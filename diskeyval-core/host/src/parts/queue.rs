//! A queue of jobs.
//!
//! | Key after the prefix | Value |
//! |---|---|
//! | `jobs/now/ID`, `jobs/at/DATE/ID` | the body |
//! | `claims/ID` | a random number; it ends with the lease of its worker |
//! | `tries/ID` | the number of claims so far |
//! | `dead/ID` | the body, after the last attempt |
//!
//! A job without a claim is free, so nothing has to rescue the job of a worker that has died.

mod claims;
mod job;
mod search;

use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::OpExt;
use diskeyval_proto::{Error, Expiry, IntoBytes, KeyRange, Op, Timestamp};

use super::turns::Turns;
use super::waiting::wait_out;
use super::{Store, key_of};
use crate::api::handle::{Lease, Transaction};
use crate::api::part_keys::DATE_DIGITS;
pub use job::Job;
use search::Search;

/// Jobs that workers of any process take, each by one worker at a time
/// ([`Store::queue`](crate::store::Store::queue)).
///
/// A job stays in the queue until it is acknowledged. If its worker drops it, dies or is cut off,
/// the job goes to the next worker. So **work outside the store may be done twice**, and only the
/// effects of [`ack`](Job::ack) apply once.
///
/// Jobs whose dates have come go first. One worker gets the others in the order of their pushes;
/// several processes take them roughly in that order. Give the workers of one process clones of one
/// queue, so that they do not compete.
///
/// A full quota refuses claims. So bound the pushes by `Op::check_count(queue.jobs(), 0..=most)`.
#[derive(Clone, Debug)]
pub struct Queue {
    store: Store,
    prefix: Bytes,
    attempts: u32,
    claim_ttl: Duration,
    /// The date for which pushes wait.
    due: Option<Timestamp>,
    shared: Arc<Shared>,
}

/// What the clones of a queue share.
#[derive(Debug, Default)]
struct Shared {
    /// One clone at a time looks for jobs, and waits for them.
    turns: Turns,
    search: Mutex<Search>,
    /// Leases without a claim, each with its time to live.
    leases: Mutex<Vec<(Duration, Lease)>>,
}

impl Queue {
    pub(crate) fn new(store: Store, prefix: Bytes) -> Queue {
        let claim_ttl = Duration::from_secs(10);
        Queue { store, prefix, attempts: 5, claim_ttl, due: None, shared: Arc::default() }
    }

    /// Sets how often a job is handed out before it is [dead](Queue::dead): 5 times by default, and
    /// at least once.
    #[must_use]
    pub fn attempts(self, attempts: u32) -> Queue {
        Queue { attempts: attempts.max(1), ..self }
    }

    /// Sets after how long the job of a worker that has died or is cut off is free again: 10 s by
    /// default. A living worker keeps its job for any time.
    #[must_use]
    #[doc(alias = "visibility")]
    pub fn claim_ttl(self, claim_ttl: Duration) -> Queue {
        Queue { claim_ttl, ..self }
    }

    /// Returns the same queue, with pushes whose jobs wait for a date of the
    /// [cluster's time](crate::store::Store::cluster_time).
    #[must_use]
    #[doc(alias = "delay")]
    pub fn at(&self, due: Timestamp) -> Queue {
        Queue { due: Some(due), ..self.clone() }
    }

    /// Adds a job.
    ///
    /// # Errors
    /// As [`Store::append`](crate::store::Store::append).
    ///
    /// # Cancellation
    /// The job may be added.
    pub async fn push(&self, body: impl IntoBytes) -> Result<(), Error> {
        self.store.append(self.prefix_of_jobs(self.due), body).await.map(drop)
    }

    /// Returns the operation that adds a job with the other changes of a batch. With an expiry, the
    /// batch is refused: a job stays until it is acknowledged or dead.
    #[must_use = "only a batch adds the job"]
    pub fn push_op(&self, body: impl IntoBytes) -> Op {
        Op::append(self.prefix_of_jobs(self.due), body).lasting(
            "lets a job expire: put the deadline into its body, and let the worker acknowledge a \
             late job without its effects",
        )
    }

    /// Adds a job with the commit of a transaction.
    pub fn push_in(&self, transaction: &mut Transaction, body: impl IntoBytes) {
        transaction.append_with(self.prefix_of_jobs(self.due), body, Expiry::Never);
    }

    /// Waits for a job that is due and free, and claims it. It waits out outages.
    ///
    /// # Errors
    /// An error that does not pass by itself: [`Stopped`](diskeyval_proto::Refusal::Stopped),
    /// [`OutOfMemory`](diskeyval_proto::Refusal::OutOfMemory),
    /// [`AccessDenied`](diskeyval_proto::Refusal::AccessDenied), or
    /// [`NotYet`](diskeyval_proto::Refusal::NotYet) while a member runs 0.2.0.
    ///
    /// # Cancellation
    /// Dropping the future loses no job. In an outage, it may use up one attempt of a job.
    pub async fn next(&self) -> Result<Job, Error> {
        loop {
            let claimed = match self.pick().await {
                Ok(picked) => self.claim(picked).await,
                Err(error) => Err(error),
            };
            match claimed {
                Ok(Some(job)) => return Ok(job),
                Ok(None) => {}
                Err(error) => wait_out(&self.store, error).await?,
            }
        }
    }

    /// Returns the range of all jobs that wait or run.
    pub fn jobs(&self) -> KeyRange {
        KeyRange::prefix(self.key("jobs/", b""))
    }

    /// Returns the range of the jobs that have had their last attempt. They stay until they are
    /// deleted.
    pub fn dead(&self) -> KeyRange {
        KeyRange::prefix(self.key("dead/", b""))
    }

    fn key(&self, kind: &str, id: &[u8]) -> Bytes {
        key_of([&self.prefix, kind.as_bytes(), id])
    }

    fn prefix_of_jobs(&self, due: Option<Timestamp>) -> Bytes {
        match due {
            None => self.key("jobs/now/", b""),
            Some(due) => {
                self.key("jobs/at/", format!("{:0DATE_DIGITS$}/", due.as_millis()).as_bytes())
            }
        }
    }
}
