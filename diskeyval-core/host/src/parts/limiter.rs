//! A rate limit with fixed windows.
//!
//! 1. Each subject has a counter for each window, `PREFIX START+LENGTH/SUBJECT`. A permit counts
//!    only if the batch that adds it finds the time of the cluster within that window. So no window
//!    grants more than the limit, whatever the local clock shows.
//! 2. A counter only grows, so a stale read that says "full" is right.
//! 3. Spare permits of a share lapse before their window can have ended.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Mutant, is, mutate};
use diskeyval_proto::{Error, IntoBytes, Op, OpResult, Read, Refusal, Timestamp};
use event_listener::Event;

use super::reading::Reading;
use super::{Store, checked_millis, foreign_value, key_of, number_in};
use crate::sync::lock;

/// For how long a counter outlives its window, since the calendar may be corrected a little.
const GRACE: Duration = Duration::from_secs(5);

/// No denial relies on an older reading of the time.
const MAX_READING_AGE: Duration = Duration::from_secs(60);

/// How often a call may find the cluster in another window. Only a window that is shorter than a
/// round trip gets there.
const MAX_MISSES: u32 = 4;

/// A rate limit that all processes share ([`Store::limiter`](crate::store::Store::limiter)).
///
/// Windows are multiples of their length in the time of the cluster. No window grants more than the
/// limit; a span across the end of one can see twice that.
///
/// Clones share what they know, so create a limiter once, and clone it.
#[derive(Clone, Debug)]
pub struct Limiter {
    store: Store,
    prefix: Bytes,
    limit: u64,
    window: Duration,
    share: u64,
    known: Arc<Mutex<Known>>,
}

/// The answer of a [`Limiter`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
#[must_use = "the request may be denied"]
pub enum Allowance {
    /// The permits are spent.
    Granted,
    /// The window has too few permits left, and none was spent.
    Denied {
        /// The time until the next window.
        retry_after: Duration,
    },
}

impl Allowance {
    /// Returns `true` if the permits are spent.
    pub fn is_granted(&self) -> bool {
        *self == Allowance::Granted
    }
}

/// What this process knows of one window.
#[derive(Debug, Default)]
struct Known {
    reading: Option<Reading>,
    window: Window,
    subjects: BTreeMap<Bytes, Subject>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Window {
    start: u64,
    end: Timestamp,
}

#[derive(Debug, Default)]
struct Subject {
    /// The counter is at least this.
    used: u64,
    /// Permits that are counted and not spent, and the local time at which they lapse.
    spare: (u64, Duration),
    /// The latest refill, and how many of its permits no caller waits for yet.
    refill: Option<(Arc<Refill>, u64)>,
}

/// A request for a share, for which other callers can wait.
#[derive(Debug, Default)]
struct Refill {
    outcome: OnceLock<Result<(), Error>>,
    ended: Event,
}

/// Ends a refill, also if its call is dropped.
struct Refilling(Arc<Refill>);

impl Drop for Refilling {
    fn drop(&mut self) {
        _ = self.0.outcome.set(Ok(()));
        self.0.ended.notify(usize::MAX);
    }
}

impl Refill {
    async fn wait(&self) -> Result<(), Error> {
        loop {
            let ended = self.ended.listen();
            match self.outcome.get() {
                Some(outcome) => return outcome.clone(),
                None => ended.await,
            }
        }
    }
}

/// What a call does next.
enum Step {
    Grant,
    Deny,
    Wait(Arc<Refill>),
    Ask(Option<Refilling>),
}

/// What the cluster has answered.
enum Asked {
    Granted,
    TooFewLeft,
    OtherWindow,
}

impl Limiter {
    pub(crate) fn new(store: Store, prefix: Bytes, limit: u64, window: Duration) -> Limiter {
        let limit = limit.min(i64::MAX.cast_unsigned());
        Limiter { store, prefix, limit, window, share: 1, known: Arc::default() }
    }

    /// Lets one write take this many permits, which later calls of this process spend without a
    /// message. Spare permits lapse with their window, so each process may deny that many early.
    #[must_use]
    pub fn share(self, permits: u64) -> Limiter {
        Limiter { share: permits, ..self }
    }

    /// Spends `cost` permits of a subject, if the present window has that many left.
    ///
    /// # Errors
    /// As [`Store::batch`](crate::store::Store::batch); nothing is granted then. Also
    /// [`Refusal::TooLarge`] if the cost is above the limit, and [`Refusal::BadTtl`] if the window
    /// is not between 10 ms and 10 years.
    ///
    /// # Cancellation
    /// The permits may be spent.
    pub async fn try_acquire(
        &self,
        subject: impl IntoBytes,
        cost: u64,
    ) -> Result<Allowance, Error> {
        let (subject, length) = (subject.into_bytes(), checked_millis(self.window)?);
        if cost > self.limit {
            let [size, limit] = [cost, self.limit].map(|it| it.try_into().unwrap_or(usize::MAX));
            return Err(Refusal::TooLarge { what: "cost", size, limit }.into());
        }
        let mut misses = 0;
        loop {
            let now = self.store.now();
            let Some(reading) = lock(&self.known).reading else {
                self.read_time(&subject).await?;
                continue;
            };
            // A guess that is too early wastes only a permit of a window that is over.
            let time = if misses == 0 { reading.at_least(now) } else { reading.predicted(now) };
            let start = time.as_millis() - time.as_millis() % length;
            let window =
                Window { start, end: Timestamp::from_millis(start.saturating_add(length)) };
            let step = if misses < MAX_MISSES {
                self.step(window, &subject, cost, now)
            } else {
                Step::Deny
            };
            match step {
                Step::Grant => return Ok(Allowance::Granted),
                Step::Deny if now.saturating_sub(reading.answered_at) > MAX_READING_AGE => {
                    self.read_time(&subject).await?
                }
                Step::Deny => return Ok(Allowance::Denied { retry_after: window.end.since(time) }),
                Step::Wait(refill) => refill.wait().await?,
                Step::Ask(refilling) => {
                    let asked = self.ask(window, &subject, cost).await;
                    if let (Some(Refilling(refill)), Err(error)) = (&refilling, &asked) {
                        _ = refill.outcome.set(Err(error.clone()));
                    }
                    match asked? {
                        Asked::Granted => return Ok(Allowance::Granted),
                        Asked::TooFewLeft => {}
                        Asked::OtherWindow => misses += 1,
                    }
                }
            }
        }
    }

    async fn read_time(&self, subject: &Bytes) -> Result<(), Error> {
        // The window of 1970 has no counter.
        let reading = Reading::take_as_writer_of(&self.store, self.key(0, subject)).await?;
        lock(&self.known).reading = Some(reading);
        Ok(())
    }

    fn key(&self, start: u64, subject: &Bytes) -> Bytes {
        // With its length, so that limits for a second and for a minute can have one prefix.
        let name = format!("{start}+{}/", self.window.as_millis());
        key_of([&self.prefix, name.as_bytes(), subject])
    }

    /// Decides by what this process knows.
    fn step(&self, window: Window, subject: &Bytes, cost: u64, now: Duration) -> Step {
        let known = &mut *lock(&self.known);
        if known.window != window {
            known.window = window;
            match is(Mutant::ShareOutlivesItsWindow) {
                true => known.subjects.values_mut().for_each(|subject| subject.used = 0),
                false => known.subjects.clear(),
            }
        }
        let has_share = self.share > cost;
        if !has_share && !known.subjects.contains_key(subject) {
            return if cost == 0 { Step::Grant } else { Step::Ask(None) };
        }
        let subject = known.subjects.entry(subject.clone()).or_default();
        let (spare, lapses_at) = &mut subject.spare;
        let is_valid = now < *lapses_at;
        mutate!(is_valid, ShareOutlivesItsWindow => true);
        *spare = if is_valid { *spare } else { 0 };
        if cost <= *spare {
            *spare -= cost;
            return Step::Grant;
        }
        if let Some((refill, room)) = &mut subject.refill
            && refill.outcome.get().is_none()
            && cost <= *room
        {
            *room -= cost;
            return Step::Wait(refill.clone());
        }
        if cost > self.limit.saturating_sub(subject.used) {
            return Step::Deny;
        }
        Step::Ask(has_share.then(|| {
            Refilling(subject.refill.insert((Arc::default(), self.share - cost)).0.clone())
        }))
    }

    /// Takes the cost from the counter, and the rest of a share if there is room.
    async fn ask(&self, window: Window, subject: &Bytes, cost: u64) -> Result<Asked, Error> {
        let key = self.key(window.start, subject);
        let found = self.store.get_with(key.clone(), Read::Local).await?;
        let used = found.map_or(Ok(0), |found| number_in(&key, &found.value))?;
        let taken = self.share.max(cost).min(self.limit.saturating_sub(used));
        if taken < cost {
            self.note(window, subject, |subject| subject.used = subject.used.max(used));
            return Ok(Asked::TooFewLeft);
        }
        let add = Op::add(key.clone(), taken.cast_signed()).within(0..=self.limit.cast_signed());
        let asked_at = self.store.now();
        let result = self.store.batch([Op::now(), add.expires(window.end + GRACE)]).await?;
        let [OpResult::Time(time), added] = result.results[..] else {
            return Err(foreign_value(&key));
        };
        lock(&self.known).reading = Some(Reading::new(&self.store, time, asked_at));
        if time.as_millis() < window.start || time >= window.end {
            return Ok(Asked::OtherWindow);
        }
        match added {
            OpResult::Value(_) if taken == cost => Ok(Asked::Granted),
            OpResult::Value(_) => {
                // Two clocks may run apart by a tenth.
                let left = window.end.since(time);
                let lapses_at = asked_at + (left - left / 10);
                self.note(window, subject, |Subject { spare, .. }| {
                    let lapses_at = if spare.0 > 0 { lapses_at.min(spare.1) } else { lapses_at };
                    *spare = (spare.0 + (taken - cost), lapses_at);
                });
                Ok(Asked::Granted)
            }
            // The next read has the writes that came first.
            OpResult::OutOfRange { value: 0.. } => Ok(Asked::TooFewLeft),
            _ => Err(foreign_value(&key)),
        }
    }

    /// Changes what is known of a subject, unless another window has begun.
    fn note(&self, window: Window, subject: &Bytes, change: impl FnOnce(&mut Subject)) {
        let known = &mut *lock(&self.known);
        if known.window == window {
            change(known.subjects.entry(subject.clone()).or_default());
        }
    }
}
