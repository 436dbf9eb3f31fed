//! The ready-made parts. Each call blocks on the async call of the same name.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::host::{Transaction, parts, wait};
use diskeyval_core::{Error, IntoBytes, KeyRange, Op, Timestamp};

use crate::{Allowance, Lease, Lock};

/// A rate limit that all processes share. [Details](parts::Limiter)
#[derive(Clone, Debug)]
pub struct Limiter(pub(crate) parts::Limiter);

impl Limiter {
    /// Lets one write take this many permits. [Details](parts::Limiter::share)
    #[must_use]
    pub fn share(self, permits: u64) -> Limiter {
        Limiter(self.0.share(permits))
    }

    /// Spends permits of a subject, if enough are left. [Details](parts::Limiter::try_acquire)
    pub fn try_acquire(&self, subject: impl IntoBytes, cost: u64) -> Result<Allowance, Error> {
        wait(self.0.try_acquire(subject, cost))
    }
}

/// Jobs that workers of any process take, each by one worker at a time. [Details](parts::Queue)
#[derive(Clone, Debug)]
pub struct Queue(pub(crate) parts::Queue);

impl Queue {
    /// Sets how often a job is handed out. [Details](parts::Queue::attempts)
    #[must_use]
    pub fn attempts(self, attempts: u32) -> Queue {
        Queue(self.0.attempts(attempts))
    }

    /// Sets when the job of a dead worker is free again. [Details](parts::Queue::claim_ttl)
    #[must_use]
    #[doc(alias = "visibility")]
    pub fn claim_ttl(self, claim_ttl: Duration) -> Queue {
        Queue(self.0.claim_ttl(claim_ttl))
    }

    /// Returns the same queue, with pushes that wait for a date. [Details](parts::Queue::at)
    #[must_use]
    #[doc(alias = "delay")]
    pub fn at(&self, due: Timestamp) -> Queue {
        Queue(self.0.at(due))
    }

    /// Adds a job. [Details](parts::Queue::push)
    pub fn push(&self, body: impl IntoBytes) -> Result<(), Error> {
        wait(self.0.push(body))
    }

    /// Returns the operation that adds a job. [Details](parts::Queue::push_op)
    #[must_use = "only a batch adds the job"]
    pub fn push_op(&self, body: impl IntoBytes) -> Op {
        self.0.push_op(body)
    }

    /// Adds a job with the commit of a transaction. [Details](parts::Queue::push_in)
    pub fn push_in(&self, transaction: &mut Transaction, body: impl IntoBytes) {
        self.0.push_in(transaction, body);
    }

    /// Waits for a job that is due and free, and claims it. [Details](parts::Queue::next)
    pub fn next(&self) -> Result<Job, Error> {
        Ok(Job(wait(self.0.next())?.map_lease(Lease)))
    }

    /// Returns the range of all jobs that wait or run. [Details](parts::Queue::jobs)
    pub fn jobs(&self) -> KeyRange {
        self.0.jobs()
    }

    /// Returns the range of the dead jobs. [Details](parts::Queue::dead)
    pub fn dead(&self) -> KeyRange {
        self.0.dead()
    }
}

/// A job that this worker has claimed. [Details](parts::Job)
#[must_use = "the job returns unless it is acknowledged"]
#[derive(Debug)]
pub struct Job(pub(crate) parts::Job<Lease>);

impl Job {
    /// Returns the id of the job. [Details](parts::Job::id)
    pub fn id(&self) -> &Bytes {
        self.0.id()
    }

    /// Returns what was pushed. [Details](parts::Job::body)
    pub fn body(&self) -> &Bytes {
        self.0.body()
    }

    /// Returns how often the job was handed out. [Details](parts::Job::attempt)
    pub fn attempt(&self) -> u32 {
        self.0.attempt()
    }

    /// Returns the fencing token. [Details](parts::Job::token)
    pub fn token(&self) -> u64 {
        self.0.token()
    }

    /// Returns the lease of the claim. [Details](parts::Job::lease)
    pub fn lease(&self) -> &Lease {
        self.0.lease()
    }

    /// Ends the job, with these effects in the same write. [Details](parts::Job::ack)
    pub fn ack(self, effects: impl IntoIterator<Item = Op>) -> Result<bool, Error> {
        wait(self.0.ack(effects))
    }

    /// Ends the job with the commit of a transaction. [Details](parts::Job::ack_in)
    pub fn ack_in(&self, transaction: &mut Transaction) -> Result<(), Error> {
        self.0.ack_in(transaction)
    }

    /// Gives the job back, for a later attempt. [Details](parts::Job::retry)
    pub fn retry(self, delay: Duration) -> Result<bool, Error> {
        wait(self.0.retry(delay))
    }
}

/// A named reader of a feed, whose position is in the store. [Details](parts::Consumer)
#[derive(Clone, Debug)]
pub struct Consumer(pub(crate) parts::Consumer);

impl Consumer {
    /// Lets it delete the entries that all have read. [Details](parts::Consumer::trimming)
    #[must_use]
    pub fn trimming(self) -> Consumer {
        Consumer(self.0.trimming())
    }

    /// Waits for entries, and returns up to 100. [Details](parts::Consumer::next)
    #[expect(clippy::should_implement_trait, reason = "it has the name of the async call")]
    pub fn next(&mut self) -> Result<Entries, Error> {
        wait(self.0.next()).map(Entries)
    }

    /// Removes the name. [Details](parts::Consumer::remove)
    pub fn remove(self) -> Result<(), Error> {
        wait(self.0.remove())
    }
}

/// The next entries of a feed. [Details](parts::Entries)
#[must_use = "the entries return unless they are acknowledged"]
#[derive(Debug)]
pub struct Entries(pub(crate) parts::Entries);

impl Entries {
    /// Returns the keys and values, in order. [Details](parts::Entries::pairs)
    pub fn pairs(&self) -> &[(Bytes, Bytes)] {
        self.0.pairs()
    }

    /// Ends this work, with these effects in the same write. [Details](parts::Entries::ack)
    pub fn ack(self, effects: impl IntoIterator<Item = Op>) -> Result<bool, Error> {
        wait(self.0.ack(effects))
    }

    /// Ends this work with the commit of a transaction. [Details](parts::Entries::ack_in)
    pub fn ack_in(&self, transaction: &mut Transaction) -> Result<(), Error> {
        self.0.ack_in(transaction)
    }
}

/// The ticks of a periodic job. [Details](parts::Every)
#[derive(Debug)]
pub struct Every(pub(crate) parts::Every);

impl Every {
    /// Waits until a tick is due that no other process has. [Details](parts::Every::next)
    #[expect(clippy::should_implement_trait, reason = "it has the name of the async call")]
    pub fn next(&mut self) -> Result<Tick, Error> {
        Ok(Tick(wait(self.0.next())?.map_lock(Lock::new)))
    }
}

/// One run of a periodic job. [Details](parts::Tick)
#[must_use = "the tick returns unless it is acknowledged"]
#[derive(Debug)]
pub struct Tick(pub(crate) parts::Tick<Lock>);

impl Tick {
    /// Returns the date of this tick. [Details](parts::Tick::due)
    pub fn due(&self) -> Timestamp {
        self.0.due()
    }

    /// Returns the number of ticks that were left out. [Details](parts::Tick::missed)
    pub fn missed(&self) -> u64 {
        self.0.missed()
    }

    /// Returns the lock that keeps other runs away. [Details](parts::Tick::lock)
    pub fn lock(&self) -> &Lock {
        self.0.lock()
    }

    /// Ends the run, with these effects in the same write. [Details](parts::Tick::ack)
    pub fn ack(self, effects: impl IntoIterator<Item = Op>) -> Result<bool, Error> {
        wait(self.0.ack(effects))
    }

    /// Ends the run with the commit of a transaction. [Details](parts::Tick::ack_in)
    pub fn ack_in(&self, transaction: &mut Transaction) -> Result<(), Error> {
        self.0.ack_in(transaction)
    }
}

/// Lets a limited number of processes do something at once. [Details](parts::Semaphore)
#[derive(Clone, Debug)]
pub struct Semaphore(pub(crate) parts::Semaphore);

impl Semaphore {
    /// Waits for a permit. [Details](parts::Semaphore::acquire)
    pub fn acquire(&self) -> Result<Permit, Error> {
        Ok(Permit(wait(self.0.acquire())?.map_lease(Lease)))
    }

    /// Takes a permit if one is free. [Details](parts::Semaphore::try_acquire)
    pub fn try_acquire(&self) -> Result<Option<Permit>, Error> {
        Ok(wait(self.0.try_acquire())?.map(|permit| Permit(permit.map_lease(Lease))))
    }
}

/// A permit of a semaphore, until it is dropped. [Details](parts::Permit)
#[must_use = "the permit is released when it is dropped"]
#[derive(Debug)]
pub struct Permit(pub(crate) parts::Permit<Lease>);

impl Permit {
    /// Returns the revision of the request. [Details](parts::Permit::token)
    pub fn token(&self) -> u64 {
        self.0.token()
    }

    /// Returns the operation that checks the permit. [Details](parts::Permit::check)
    #[must_use = "only a batch checks it"]
    pub fn check(&self) -> Op {
        self.0.check()
    }

    /// Returns the lease of the permit. [Details](parts::Permit::lease)
    pub fn lease(&self) -> &Lease {
        self.0.lease()
    }
}
