//! Leases and locks that this process holds.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::internal::{BatchResultExt, LockEntry, Mutant, is};
use diskeyval_proto::{Error, Expect, Expiry, LeaseId, Op, OpResult, Refusal, Request};

use super::key_watches::KeyWatch;
use super::{Handle, KeepAlive, Pending, Transaction, answered, yield_if_due, yield_on_error};
use crate::api::lock_queue::{LockPlace, queue_prefix};

/// A lease: keys that are set with it ([`Store::set_with`](crate::store::Store::set_with)) are
/// deleted when it ends.
///
/// The node renews it at least every third of its time to live. It ends when it is dropped or
/// [revoked](Lease::revoke), when the node stops, or when the node could not reach the cluster in
/// time: then it [is lost](Lease::is_lost), and stays lost.
///
/// Dropping a lease in an outage is fine: it ends as soon as there is contact again.
///
/// A lease keeps its client running, but not its node.
#[must_use = "the lease ends when it is dropped"]
#[derive(Debug)]
pub struct Lease {
    guard: Guard,
    id: LeaseId,
    /// The lease of a lock is lost with its key in the queue.
    key: Option<QueueKey>,
    /// This is dropped after the guard, whose release needs a running client.
    _keeps: KeepAlive,
}

/// The key of this process in the queue of a lock.
#[derive(Debug)]
struct QueueKey {
    key: Bytes,
    revision: u64,
    watch: Arc<KeyWatch>,
}

/// A process that has entered the queue of a lock.
pub(super) struct Entered {
    /// The program does not have it yet.
    pub(super) lease: Lease,
    pub(super) place: LockPlace,
    /// The revision of its key.
    pub(super) revision: u64,
    /// The node has found no other key in the queue. Otherwise the process has to search for a
    /// predecessor.
    pub(super) is_alone: bool,
}

/// Ends a lease when it is dropped, even before the lease was granted.
#[derive(Debug)]
struct Guard {
    handle: Handle,
    /// The number with which the lease was requested.
    number: u64,
    /// The node has confirmed the end of the lease.
    has_ended: bool,
}

impl Drop for Guard {
    fn drop(&mut self) {
        // Frees the event of the lease.
        self.handle.shared.published.wake_lease(self.number);
        if self.has_ended {
            return self.handle.shared.forget_lease(self.number);
        }
        if is(Mutant::DroppedLockIsKept) && !self.handle.shared.held_leases.contains(self.number) {
            return;
        }
        self.handle.shared.release(self.number, self.handle.budget);
    }
}

impl Handle {
    /// Grants a lease that lives for `ttl`, and keeps it alive until it is dropped.
    pub async fn lease(&self, ttl: Duration) -> Result<Lease, Error> {
        let guard = yield_on_error(self.next_guard()).await?;
        let id = self.ask(Request::Lease { handle: guard.number, ttl }, answered!(Leased)).await?;
        Lease::new(guard, id).held()
    }

    fn next_guard(&self) -> Result<Guard, Refusal> {
        if self.shared.held_leases.are_recalled() {
            return Err(Refusal::Stopped);
        }
        Ok(Guard { handle: self.clone(), number: self.shared.inbox.next_lease(), has_ended: false })
    }

    /// Enters the queue of a lock with a new lease. Returns `None` if the queue had to be empty and
    /// was not.
    pub(super) async fn enter_queue(
        &self,
        name: &[u8],
        ttl: Duration,
        only_if_free: bool,
    ) -> Result<Option<Entered>, Error> {
        let guard = yield_on_error(self.next_guard()).await?;
        let end = self.deadline();
        let (queue, own_name) = (queue_prefix(name).into(), self.id().as_str().to_owned().into());
        let entry = LockEntry { handle: guard.number, ttl, queue, name: own_name, only_if_free };
        let mut written = self.ask(Request::Lock(Box::new(entry)), answered!(Batched)).await?;
        let id = LeaseId(written.revision);
        let place = LockPlace::new(name, id);
        match written.results[..] {
            [OpResult::Mismatch { .. }, ..] => return Ok(None),
            [.., OpResult::Set] => {}
            _ if written.results.contains(&OpResult::LeaseFull) => {
                return Err(Refusal::LeaseFull.into());
            }
            // The write has only granted the lease, as that of a client does if the lease outlives
            // its session.
            _ => written = self.until(end).batch(place.enter(self.id(), only_if_free)).await?,
        }
        let has_entered = LockPlace::has_entered(&written.results)?;
        let lease = Lease::new(guard, id);
        Ok(has_entered.then(|| Entered {
            lease,
            place,
            revision: written.revision,
            is_alone: written.holds_lock(),
        }))
    }

    /// Ends the lease that was requested with this number.
    pub(super) fn end_lease(&self, number: u64) -> Pending<()> {
        self.ask(Request::EndLease { handle: number }, answered!(LeaseEnded))
    }
}

impl Lease {
    fn new(guard: Guard, id: LeaseId) -> Lease {
        Lease { guard, id, key: None, _keeps: None }
    }

    pub(crate) fn keeping(self, keeps: KeepAlive) -> Lease {
        Lease { _keeps: keeps, ..self }
    }

    /// Notes that the program gets this lease.
    fn held(self) -> Result<Lease, Error> {
        let key = self.key.as_ref().map(|key| key.key.clone());
        self.guard.handle.shared.held_leases.add(self.guard.number, key)?;
        Ok(self)
    }

    /// Returns the id of the lease. Any node can set keys with it.
    pub fn id(&self) -> LeaseId {
        self.id
    }

    /// Returns how long the lease is valid at least, if it is not renewed any more. Does not wait.
    ///
    /// That is a promise: after this call, [`end`](crate::store::Store::end) and
    /// [`end_on_signals`](crate::store::Store::end_on_signals) treat the lease as a lock. It is
    /// lost then, but its keys stay until the program drops it. [`is_lost`](Lease::is_lost)
    /// promises nothing.
    pub fn remaining(&self) -> Duration {
        if self.key.is_none() {
            self.guard.handle.shared.held_leases.promise(self.guard.number);
        }
        self.time_left()
    }

    /// Returns the same, and promises nothing.
    pub(super) fn time_left(&self) -> Duration {
        if self.is_withdrawn() {
            return Duration::ZERO;
        }
        self.guard.handle.shared.published.read(|state| state.lease_left(self.guard.number))
    }

    /// Returns `true` if the lease may have ended. Then its keys may be gone, and other processes
    /// may have them. Does not wait.
    pub fn is_lost(&self) -> bool {
        self.time_left().is_zero()
    }

    /// Returns `true` if the lease has ended or its key is gone. A lease that is lost only by a
    /// shutdown still excludes others.
    pub(crate) fn is_void(&self) -> bool {
        self.key.as_ref().is_some_and(|key| key.watch.is_changed())
            || self
                .guard
                .handle
                .shared
                .published
                .read(|state| state.lease_left(self.guard.number))
                .is_zero()
    }

    /// Waits until the lease is lost, for `span` at most. Returns whether it is.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn wait_lost(&self, span: Duration) -> bool {
        yield_if_due().await;
        let handle = &self.guard.handle;
        let end = handle.now() + span;
        loop {
            // Listens before it reads, so that no change is missed.
            let lost = handle.shared.published.listen_to_lease(self.guard.number);
            let remaining = self.time_left();
            let left = end.since(handle.now());
            if remaining.is_zero() || left.is_zero() {
                return remaining.is_zero();
            }
            // The node reports only that a lease has ended, not that its time passes without a
            // renewal.
            handle.within(left.min(remaining), lost).await;
        }
    }

    /// Waits until the lease is lost.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn lost(&self) {
        while !self.wait_lost(Duration::MAX).await {}
    }

    /// Ends the lease, and returns when its keys are deleted.
    ///
    /// # Errors
    /// - [`Refusal::LeaseEnded`](diskeyval_proto::Refusal::LeaseEnded): the lease was lost before,
    ///   and its keys were deleted then.
    /// - As [`Store::set`](crate::store::Store::set). The lease then ends as soon as there is
    ///   contact again.
    ///
    /// # Cancellation
    /// The lease also ends if the future is dropped.
    pub async fn revoke(mut self) -> Result<(), Error> {
        let Guard { handle, number, .. } = &self.guard;
        if let Some(QueueKey { key, revision, .. }) = &self.key {
            // The watch may not have reported a deletion yet, and cannot tell one from the deletion
            // by this call.
            let released =
                handle.ask(Request::Unlock(*number, key.clone(), *revision), answered!(LeaseEnded));
            handle.shared.forget_lease(*number);
            released.await?;
        } else {
            handle.end_lease(*number).await?;
        }
        // After an error, the request may not have reached the node, which would go on renewing the
        // lease.
        self.guard.has_ended = true;
        Ok(())
    }

    /// Marks the lease as lost as soon as this key is deleted or overwritten. The key has just been
    /// set with the lease.
    pub(super) fn depend_on(&mut self, key: &Bytes, revision: u64) -> Arc<KeyWatch> {
        let Guard { handle, number, .. } = &self.guard;
        if is(Mutant::DeletedLockIsKept) {
            return self
                .key
                .insert(QueueKey { key: key.clone(), revision, watch: Arc::default() })
                .watch
                .clone();
        }
        let watch = handle.watch_key((key.clone(), revision), revision.into(), Some(*number));
        self.key = Some(QueueKey { key: key.clone(), revision, watch: watch.clone() });
        watch
    }

    /// Returns `true` if the lease counts as lost, whatever time it has left.
    fn is_withdrawn(&self) -> bool {
        self.guard.handle.shared.held_leases.are_recalled()
            || self.key.as_ref().is_some_and(|key| key.watch.has_ended())
    }
}

impl From<&Lease> for Expiry {
    fn from(lease: &Lease) -> Expiry {
        Expiry::Lease(lease.id)
    }
}

/// A lock that this process holds ([`Store::lock`](crate::store::Store::lock)). It is released when
/// it is dropped.
///
/// **A process can lose its lock**, for example because it slept for longer than the time to live,
/// or because an operator has taken it by `unlock --force`. Its lease is lost with it.
/// Pass the [`token`](Lock::token) along with everything that the lock protects, and refuse lower
/// tokens there.
#[doc(alias = "Mutex")]
#[must_use = "the lock is released when it is dropped"]
#[derive(Debug)]
pub struct Lock {
    lease: Lease,
    token: u64,
}

impl Lock {
    pub(super) fn new(lease: Lease, token: u64) -> Result<Lock, Error> {
        Ok(Lock { lease: lease.held()?, token })
    }

    pub(crate) fn keeping(self, keeps: KeepAlive) -> Lock {
        Lock { lease: self.lease.keeping(keeps), ..self }
    }

    /// Notes that another process works under this lock.
    pub(crate) fn lend(&self) {
        self.lease.guard.handle.shared.held_leases.lend(self.lease.guard.number);
    }

    /// Returns the lease and the fencing token. The lock is held until the lease is dropped.
    pub fn into_parts(self) -> (Lease, u64) {
        (self.lease, self.token)
    }

    /// Returns the fencing token. Each later holder of the lock has a higher one.
    pub fn token(&self) -> u64 {
        self.token
    }

    /// Returns the operation that lets a batch apply only while this process holds the lock. Put it
    /// first.
    ///
    /// The cluster checks it with the write, so a former holder cannot change the store, however
    /// long it was paused.
    ///
    /// ```no_run
    /// # use diskeyval_smol::{Error, Lock, Node, Op};
    /// # async fn example(node: &Node, lock: Lock) -> Result<(), Error> {
    /// if !node.batch([lock.check(), Op::set("report", "done")]).await?.applied {
    ///     println!("the lock is lost, and nothing was written");
    /// }
    /// # Ok(())
    /// # }
    /// ```
    #[must_use = "only a batch checks it"]
    #[doc(alias = "IsOwner")]
    pub fn check(&self) -> Op {
        Fence::from(self).check()
    }

    /// Lets a transaction commit only while this process holds the lock.
    ///
    /// # Errors
    /// [`Refusal::LeaseEnded`](diskeyval_proto::Refusal::LeaseEnded) if the lock is lost, or as
    /// [`Transaction::get`]. Pass it on with `?`.
    pub fn check_in(&self, transaction: &mut Transaction) -> Result<(), Error> {
        Fence::from(self).check_in(transaction)
    }

    /// Returns the lease of the lock. Keys that are set with it are deleted when the lock is
    /// released or lost.
    pub fn lease(&self) -> &Lease {
        &self.lease
    }

    /// Returns `true` if another process may hold the lock. Does not wait.
    pub fn is_lost(&self) -> bool {
        self.lease.is_lost()
    }

    /// Waits until the lock is lost, for `span` at most. Returns whether it is.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn wait_lost(&self, span: Duration) -> bool {
        self.lease.wait_lost(span).await
    }

    /// Waits until the lock is lost.
    ///
    /// ```no_run
    /// # async fn work() {}
    /// # async fn example(lock: diskeyval_smol::Lock) {
    /// tokio::select! {
    ///     () = lock.lost() => println!("another process may have the lock"),
    ///     () = work() => {}
    /// }
    /// # }
    /// ```
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn lost(&self) {
        self.lease.lost().await;
    }

    /// Releases the lock, and returns when the next process can have it.
    ///
    /// # Errors
    /// As [`Lease::revoke`]. After [`Refusal::LeaseEnded`](diskeyval_proto::Refusal::LeaseEnded),
    /// another process may have held the lock while this one relied on it.
    ///
    /// # Cancellation
    /// As [`Lease::revoke`].
    pub async fn unlock(self) -> Result<(), Error> {
        self.lease.revoke().await
    }
}

/// The condition that a lock is held. The holder's key is the first in the queue for as long as it
/// has its revision.
#[derive(Debug)]
pub struct Fence {
    key: Bytes,
    revision: u64,
}

impl From<&Lock> for Fence {
    fn from(lock: &Lock) -> Fence {
        let QueueKey { key, revision, .. } =
            lock.lease.key.as_ref().expect("a lock has entered its queue");
        Fence { key: key.clone(), revision: *revision }
    }
}

impl Fence {
    /// As [`Lock::check`].
    pub fn check(&self) -> Op {
        Op::check(self.key.clone(), Expect::Revision(self.revision))
    }

    /// As [`Lock::check_in`].
    pub fn check_in(&self, transaction: &mut Transaction) -> Result<(), Error> {
        transaction.check_lock(&self.key, self.revision)
    }
}
