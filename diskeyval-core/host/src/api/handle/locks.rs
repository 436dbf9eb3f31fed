//! Waits for locks and for leadership.

use std::fmt;
use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::sync::{Mutex, PoisonError};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{Mutant, is, mutate};
use diskeyval_proto::{Error, Instant, IntoBytes, Read, Refusal};
use futures_core::Stream;

use super::key_watches::KeyWatch;
use super::leases::Entered;
use super::predecessor::Search;
use super::{Handle, KeepAlive, Lease, Lock, Yielding};

/// The interval at which to check whether the caller of a command has disconnected. The check needs
/// no request.
pub(crate) const CALLER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// A function that returns whether the caller of a command still waits for the answer.
pub type Awaited<'a> = &'a (dyn Fn() -> bool + Sync);

/// How often a process that has lost its lease queues again. Reaching this limit means that the
/// time to live is too short.
const MAX_REQUEUES: u32 = 100;

/// The pause before a candidate tries again.
pub(super) const RETRY_PAUSE: Duration = Duration::from_millis(200);

/// How long a caller waits for a lock.
#[derive(Clone, Copy, Default)]
struct WaitLimit<'a> {
    end: Option<Instant>,
    /// `None`: the caller cannot leave, except by dropping the future.
    is_caller_waiting: Option<Awaited<'a>>,
}

impl WaitLimit<'_> {
    fn has_left(&self) -> bool {
        self.is_caller_waiting.is_some_and(|is_caller_waiting| !is_caller_waiting())
    }
}

impl Handle {
    /// Takes a lock that one process of the cluster can hold at a time. Waits its turn, in the
    /// order of the calls.
    pub async fn lock(&self, name: impl IntoBytes, ttl: Duration) -> Result<Lock, Error> {
        let name = name.into_bytes();
        loop {
            if let Some(lock) = self.enqueue(&name, ttl, WaitLimit::default()).await? {
                return Ok(lock);
            }
        }
    }

    /// Takes a lock, but returns after `timeout` at the latest. Without any time, this is
    /// [`try_lock`](Handle::try_lock).
    pub async fn lock_timeout(
        &self,
        name: impl IntoBytes,
        ttl: Duration,
        timeout: Duration,
    ) -> Result<Option<Lock>, Error> {
        let name = name.into_bytes();
        let taken = match timeout {
            Duration::ZERO => self.try_lock(name, ttl).await,
            _ => self.within(timeout, self.lock(name, ttl)).await.transpose(),
        };
        // The attempt ends its lease, so nothing of it stays.
        taken.map_err(super::keys::without_effect)
    }

    /// Takes a lock if no process holds it or waits for it.
    pub async fn try_lock(
        &self,
        name: impl IntoBytes,
        ttl: Duration,
    ) -> Result<Option<Lock>, Error> {
        let Entered { mut lease, place, revision, .. } =
            match self.enter_queue(&name.into_bytes(), ttl, true).await {
                Ok(Some(entered)) => entered,
                // After a restore, a holder from the former cluster may have the lock.
                Ok(None) | Err(Error::Refused(Refusal::NotYet { .. })) => return Ok(None),
                Err(error) => return Err(error),
            };
        let is_lost = lease.is_lost();
        mutate!(is_lost, LossUnnoticed => false);
        if is_lost {
            return Err(Refusal::LeaseEnded.into());
        }
        lease.depend_on(place.key(), revision);
        Lock::new(lease, revision).map(Some)
    }

    /// Waits for a lock until `end`. If the caller has left by its turn, the lock passes to the
    /// next process.
    ///
    /// A process that was cut off or paused for longer than `ttl` has lost its place, and queues
    /// again.
    pub async fn wait_for_lock(
        &self,
        name: &[u8],
        ttl: Duration,
        end: Option<Instant>,
        is_caller_waiting: Awaited<'_>,
    ) -> Result<Option<Lock>, Error> {
        self.enqueue(name, ttl, WaitLimit { end, is_caller_waiting: Some(is_caller_waiting) }).await
    }

    async fn enqueue(
        &self,
        name: &[u8],
        ttl: Duration,
        limit: WaitLimit<'_>,
    ) -> Result<Option<Lock>, Error> {
        for _ in 0..MAX_REQUEUES {
            let Some(mut entered) = self.enter_after_pause(name, ttl, limit).await? else {
                continue;
            };
            match self.wait_in_queue(&mut entered, limit).await {
                Ok(holds) => {
                    return holds.then(|| Lock::new(entered.lease, entered.revision)).transpose();
                }
                Err(Error::Refused(Refusal::LeaseEnded)) => {}
                Err(error) => return Err(error),
            }
        }
        Err(Refusal::LeaseEnded.into())
    }

    /// Enters the queue. A restored cluster grants no lock at first, which fails only a caller that
    /// waits no longer.
    async fn enter_after_pause(
        &self,
        name: &[u8],
        ttl: Duration,
        limit: WaitLimit<'_>,
    ) -> Result<Option<Entered>, Error> {
        loop {
            let entered = self.enter_queue(name, ttl, false).await;
            let left = limit.end.map_or(Duration::MAX, |end| end.since(self.now()));
            let is_paused = matches!(entered, Err(Error::Refused(Refusal::NotYet { .. })));
            if !is_paused || left.is_zero() || limit.has_left() {
                return entered;
            }
            self.sleep(left.min(CALLER_POLL_INTERVAL)).await;
        }
    }

    /// Waits until no key is before the own one. Returns `false` if the caller waits no longer.
    async fn wait_in_queue(
        &self,
        entered: &mut Entered,
        limit: WaitLimit<'_>,
    ) -> Result<bool, Error> {
        let Entered { ref mut lease, ref place, revision, is_alone } = *entered;
        let own = lease.depend_on(place.key(), revision);
        if is_alone {
            return take_turn(lease, limit);
        }
        let mut search = Search::new(place, revision);
        loop {
            let found = self.get_with(place.key().clone(), Read::Local);
            let predecessor = search.predecessor(self).await?;
            if found.await?.is_none_or(|found| found.revision != revision) {
                return Err(Refusal::LeaseEnded.into());
            }
            let Some(predecessor) = predecessor else { return take_turn(lease, limit) };
            let before =
                self.watch_key((predecessor.key, predecessor.revision), predecessor.seen, None);
            if !self.wait_for_change(lease, [&before, &own], limit).await? {
                return Ok(false);
            }
        }
    }

    /// Waits until one of two keys changes. Returns `false` if the caller waits no longer.
    async fn wait_for_change(
        &self,
        lease: &Lease,
        [one, other]: [&KeyWatch; 2],
        limit: WaitLimit<'_>,
    ) -> Result<bool, Error> {
        let (mut one, mut other) = (pin!(one.wait()), pin!(other.wait()));
        loop {
            let left = limit.end.map_or(Duration::MAX, |end| end.since(self.now()));
            if left.is_zero() || limit.has_left() {
                return Ok(false);
            }
            let mut remaining = lease.time_left();
            if remaining.is_zero() && is(Mutant::LossUnnoticed) {
                remaining = CALLER_POLL_INTERVAL;
            }
            if remaining.is_zero() {
                return Err(Refusal::LeaseEnded.into());
            }
            let span = left
                .min(remaining)
                .min(limit.is_caller_waiting.map_or(Duration::MAX, |_| CALLER_POLL_INTERVAL));
            let changed = poll_fn(|context| match one.as_mut().poll(context) {
                Poll::Pending => other.as_mut().poll(context),
                ready => ready,
            });
            if let Some(changed) = self.within(span, changed).await {
                return changed.map(|()| true);
            }
        }
    }

    /// Takes part in elections.
    pub fn campaign(&self, name: impl IntoBytes, ttl: Duration) -> Campaign {
        Campaign {
            handle: self.clone(),
            name: name.into_bytes(),
            ttl,
            attempt: Mutex::default(),
            has_ended: false,
            yielding: Yielding::default(),
            keeps: None,
        }
    }

    async fn get_elected(self, name: Bytes, ttl: Duration) -> Elected {
        let (mut report_at, mut interval) = (self.deadline(), self.budget.max(RETRY_PAUSE));
        loop {
            let error = match self.lock(name.clone(), ttl).await {
                Err(Error::Refused(Refusal::Stopped)) => return None,
                // An attempt that fails has released the lock, so another one is safe.
                Err(error) if can_pass(&error) => error,
                result => return Some(result),
            };
            if self.now() >= report_at {
                if needs_attention(&error) {
                    return Some(Err(error));
                }
                crate::log::warn!(
                    target: crate::log::HANDLE, node = %self.id(), %error,
                    "a campaign cannot enter its queue, and keeps trying"
                );
                interval = interval.saturating_mul(2);
                report_at = self.now() + interval;
            }
            self.sleep(RETRY_PAUSE).await;
        }
    }
}

/// Ends the wait of a process that has no predecessor. Returns `false` if the caller waits no
/// longer.
fn take_turn(lease: &Lease, limit: WaitLimit<'_>) -> Result<bool, Error> {
    // A node that was cut off does not know that others have the lock.
    let is_lost = lease.is_lost();
    mutate!(is_lost, LossUnnoticed => false);
    if is_lost {
        return Err(Refusal::LeaseEnded.into());
    }
    Ok(!limit.has_left())
}

type Elected = Option<Result<Lock, Error>>;

/// The elections in which this process takes part
/// ([`Store::campaign`](crate::store::Store::campaign)). As a stream, it returns what
/// [`next`](Campaign::next) does.
///
/// From its first poll until it is elected, the process has a place in the queue. Keep polling it,
/// or drop it: others wait behind it.
#[must_use = "a process is only elected while it is asked for"]
pub struct Campaign {
    handle: Handle,
    name: Bytes,
    ttl: Duration,
    /// The mutex is never locked: it only makes this type `Sync`.
    attempt: Mutex<Option<Pin<Box<dyn Future<Output = Elected> + Send>>>>,
    /// An error that cannot pass is returned only once, so that a loop that ignores errors ends.
    has_ended: bool,
    yielding: Yielding,
    keeps: KeepAlive,
}

impl Campaign {
    pub(crate) fn keeping(self, keeps: KeepAlive) -> Campaign {
        Campaign { keeps, ..self }
    }

    /// Waits until this process is elected. Returns the lock that makes it the leader, until that
    /// is lost or dropped, or `None` if the node has stopped.
    ///
    /// It repeats what fails for a temporary reason, such as an outage, and logs a warning.
    ///
    /// # Errors
    /// - [`Refusal::OutOfMemory`], [`Refusal::LeaseFull`] or [`Refusal::Damaged`], if that lasts
    ///   for the time limit of a call. The campaign goes on.
    /// - An error that cannot pass, such as a bad name or time to live, denied access, or
    ///   [`Refusal::Halted`]. It is returned once, and the campaign ends.
    ///
    /// # Cancellation
    /// Dropping the future keeps the place in the queue, so this can be a branch of `select!` in a
    /// loop. Dropping the campaign gives it up.
    pub async fn next(&mut self) -> Option<Result<Lock, Error>> {
        poll_fn(|context| self.poll_next(context)).await
    }

    /// Polls for the result of [`next`](Campaign::next).
    pub fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<Lock, Error>>> {
        if self.has_ended {
            return self.yielding.poll_end(context);
        }
        let attempt = self.attempt.get_mut().unwrap_or_else(PoisonError::into_inner);
        let begin = || Box::pin(self.handle.clone().get_elected(self.name.clone(), self.ttl)) as _;
        let elected = ready!(attempt.get_or_insert_with(begin).as_mut().poll(context));
        *attempt = None;
        self.has_ended = elected
            .as_ref()
            .is_none_or(|elected| elected.as_ref().is_err_and(|error| !can_pass(error)));
        // A campaign keeps its node running, but a lock does so only for a client.
        let keeps = self.keeps.clone().filter(|_| self.handle.is_client());
        Poll::Ready(elected).map_ok(|lock| lock.keeping(keeps))
    }
}

impl Stream for Campaign {
    type Item = Result<Lock, Error>;

    fn poll_next(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        Campaign::poll_next(self.get_mut(), context)
    }
}

impl fmt::Debug for Campaign {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Campaign")
            .field("name", &self.name)
            .field("ttl", &self.ttl)
            .finish_non_exhaustive()
    }
}

pub(super) fn is_lost_attempt(error: &Error) -> bool {
    matches!(error, Error::Unknown(_) | Error::Refused(Refusal::LeaseEnded))
}

/// Returns `true` if a later attempt of a campaign can succeed.
fn can_pass(error: &Error) -> bool {
    error.is_retryable() || is_lost_attempt(error) || needs_attention(error)
}

/// Returns `true` if an error can pass, but may last until the program or an operator acts.
fn needs_attention(error: &Error) -> bool {
    matches!(
        error,
        Error::Refused(Refusal::OutOfMemory { .. } | Refusal::LeaseFull | Refusal::Damaged(_))
    )
}
