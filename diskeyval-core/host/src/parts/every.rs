//! A periodic job.
//!
//! Its key has the date of the last tick that was acknowledged. A process sleeps until the next
//! date, takes the lock with the name of the key, and then reads key and time in one batch.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::{Error, Expect, Expiry, Op, Read, Timestamp};

use super::ack::{commit, fence_in};
use super::reading::Reading;
use super::waiting::wait_out;
use super::{Store, checked_millis, number_in};
use crate::api::handle::{Fence, Lock, Transaction};

/// After how long the tick of a process that has died passes on.
const LOCK_TTL: Duration = Duration::from_secs(10);

/// The pause before a process takes a tick that it has dropped.
const PAUSE_AFTER_DROP: Duration = Duration::from_secs(1);

/// The ticks of a periodic job ([`Store::every`](crate::store::Store::every)).
///
/// Ticks are the multiples of the period since 1970, in the time of the cluster, so a restart
/// shifts nothing. The first one comes after the first call of [`next`](Every::next) by any
/// process. Runs never overlap, unless a process has lost its [`lock`](Tick::lock).
#[derive(Debug)]
pub struct Every {
    store: Store,
    key: Bytes,
    period: Duration,
    reading: Option<Reading>,
    /// The revision of the key when this process got its last tick.
    handed_out: Option<u64>,
    /// The local time before which this process takes no tick.
    not_before: Duration,
}

/// One run of a periodic job. Unless it is acknowledged, it returns.
#[must_use = "the tick returns unless it is acknowledged"]
#[derive(Debug)]
pub struct Tick<L = Lock> {
    run: Run,
    lock: L,
}

#[derive(Debug)]
struct Run {
    store: Store,
    key: Bytes,
    revision: u64,
    due: Timestamp,
    missed: u64,
    fence: Fence,
}

impl Every {
    pub(crate) fn new(store: Store, key: Bytes, period: Duration) -> Every {
        Every { store, key, period, reading: None, handed_out: None, not_before: Duration::ZERO }
    }

    /// Waits until a tick is due that no other process has. It waits out outages.
    ///
    /// # Errors
    /// As [`Queue::next`](super::Queue::next), and
    /// [`Refusal::BadTtl`](diskeyval_proto::Refusal::BadTtl) if the period is not between 10 ms and
    /// 10 years.
    ///
    /// # Cancellation
    /// Dropping the future loses no tick.
    pub async fn next(&mut self) -> Result<Tick, Error> {
        let period = checked_millis(self.period)?;
        loop {
            match self.step(period).await {
                Ok(Some(tick)) => return Ok(tick),
                Ok(None) => {}
                Err(error) => wait_out(&self.store, error).await?,
            }
        }
    }

    async fn step(&mut self, period: u64) -> Result<Option<Tick>, Error> {
        let Some(last) = self.store.get_with(self.key.clone(), Read::Local).await? else {
            return self.create(period).await.map(|()| None);
        };
        let now = self.store.now();
        if self.handed_out.take() == Some(last.revision) {
            self.not_before = now + PAUSE_AFTER_DROP;
        }
        let next = next_after(number_in(&self.key, &last.value)?, period);
        let until_due = match self.reading {
            Some(reading) if reading.time < next => reading.wait_for(next, now),
            _ => Duration::ZERO,
        };
        let wait = until_due.max(self.not_before.saturating_sub(now));
        if wait.is_zero() {
            return self.take(period).await;
        }
        self.store.sleep(wait).await;
        Ok(None)
    }

    async fn create(&mut self, period: u64) -> Result<(), Error> {
        let reading = Reading::take_as_writer_of(&self.store, self.key.clone()).await?;
        let time = self.reading.insert(reading).time.as_millis();
        let first = Op::set(self.key.clone(), (time - time % period).to_string());
        self.store.batch(first.only_if(Expect::Absent)).await.map(drop)
    }

    /// Takes the lock, and returns the latest tick if one is due.
    async fn take(&mut self, period: u64) -> Result<Option<Tick>, Error> {
        let lock = self.store.lock(self.key.clone(), LOCK_TTL).await?;
        let asked_at = self.store.now();
        let result = self.store.batch([lock.check(), Op::get(self.key.clone()), Op::now()]).await?;
        let time = result.time().unwrap_or_default();
        self.reading = Some(Reading::new(&self.store, time, asked_at));
        let last = if result.applied { result.got(1)? } else { None };
        let Some(last) = last else { return Ok(None) };
        let next = next_after(number_in(&self.key, &last.value)?, period);
        if time < next || lock.is_lost() {
            return Ok(None);
        }
        let missed = (time.as_millis() - next.as_millis()) / period;
        self.handed_out = Some(last.revision);
        let run = Run {
            store: self.store.clone(),
            key: self.key.clone(),
            revision: last.revision,
            due: Timestamp::from_millis(next.as_millis() + missed * period),
            missed,
            fence: Fence::from(&lock),
        };
        Ok(Some(Tick { run, lock }))
    }
}

/// Returns the first multiple of the period after a date.
fn next_after(last: u64, period: u64) -> Timestamp {
    Timestamp::from_millis((last - last % period).saturating_add(period))
}

impl<L> Tick<L> {
    /// Returns the date of this tick: the latest one that has come.
    pub fn due(&self) -> Timestamp {
        self.run.due
    }

    /// Returns the number of ticks between the last acknowledged one and this one. They are not
    /// handed out.
    pub fn missed(&self) -> u64 {
        self.run.missed
    }

    /// Returns the lock that keeps other runs away.
    pub fn lock(&self) -> &L {
        &self.lock
    }

    /// Ends the run, with these effects in the same write, as [`Job::ack`](super::Job::ack) does.
    ///
    /// # Errors
    /// As [`Job::ack`](super::Job::ack).
    ///
    /// # Cancellation
    /// The tick is acknowledged with its effects, or returns.
    pub async fn ack(self, effects: impl IntoIterator<Item = Op>) -> Result<bool, Error> {
        let Run { store, key, revision, due, fence, .. } = &self.run;
        let fence = [fence.check(), Op::check(key.clone(), Expect::Revision(*revision))];
        let done = Op::set(key.clone(), due.as_millis().to_string());
        Ok(commit(store, &fence, &Vec::from_iter(effects), &[done]).await?.is_none())
    }

    /// Ends the run with the commit of a transaction. Drop the tick afterwards.
    ///
    /// # Errors
    /// As [`Job::ack_in`](super::Job::ack_in).
    pub fn ack_in(&self, transaction: &mut Transaction) -> Result<(), Error> {
        let Run { key, revision, due, fence, .. } = &self.run;
        // A client fetches both keys in one round trip.
        let is_held = fence.check_in(transaction);
        fence_in(transaction, key, *revision).and(is_held)?;
        let date = due.as_millis().to_string();
        transaction.set_with(key.clone(), date, Expiry::Never);
        Ok(())
    }

    /// Wraps the lock, for an adapter that has its own type.
    pub fn map_lock<M>(self, wrap: impl FnOnce(L) -> M) -> Tick<M> {
        Tick { run: self.run, lock: wrap(self.lock) }
    }
}
