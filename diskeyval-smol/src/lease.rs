//! Leases and locks that this process holds.

use std::time::Duration;

use diskeyval_core::{Error, Expiry, LeaseId, Op, host};
use diskeyval_host::{Fence, Transaction};

use crate::store::{KeepsClient, Store};

/// A lease: keys that are set with it ([`Node::set_with`](crate::Node::set_with)) are deleted when it ends.
///
/// The node renews it at least every third of its time to live. It ends when it is dropped or [revoked](Lease::revoke), when the node
/// stops, or when the node could not reach the cluster in time: then it [is lost](Lease::is_lost), and stays lost.
///
/// Dropping a lease in an outage is fine: it ends as soon as there is contact again.
///
/// A lease keeps its client running, but not its node.
#[must_use = "the lease ends when it is dropped"]
#[derive(Debug)]
pub struct Lease {
    lease: host::Lease,
    /// This is dropped after the lease.
    _keeps: KeepsClient,
}

impl Lease {
    pub(crate) fn new<K>(lease: host::Lease, store: &Store<K>) -> Lease {
        Lease { lease, _keeps: store.keep_client() }
    }

    /// Returns the id of the lease. Any node can set keys with it.
    pub fn id(&self) -> LeaseId {
        self.lease.id()
    }

    /// Returns how long the lease is valid at least, if it is not renewed any more. Does not wait.
    ///
    /// That is a promise: after this call, [`end`](Store::end) and [`end_on_signals`](Store::end_on_signals) treat the lease as a lock. It
    /// is lost then, but its keys stay until the program drops it. [`is_lost`](Lease::is_lost) promises nothing.
    pub fn remaining(&self) -> Duration {
        self.lease.remaining()
    }

    /// Returns `true` if the lease may have ended. Then its keys may be gone, and other processes may have them. Does not wait.
    pub fn is_lost(&self) -> bool {
        self.lease.is_lost()
    }

    /// Waits until the lease is lost, for `span` at most. Returns whether it is.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn wait_lost(&self, span: Duration) -> bool {
        self.lease.wait_lost(span).await
    }

    /// Waits until the lease is lost.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn lost(&self) {
        self.lease.lost().await;
    }

    /// Ends the lease, and returns when its keys are deleted.
    ///
    /// # Errors
    /// - [`Refusal::LeaseEnded`](crate::Refusal::LeaseEnded): the lease was lost before, and its keys were deleted then.
    /// - As [`Node::set`](crate::Node::set). The lease then ends as soon as there is contact again.
    ///
    /// # Cancellation
    /// The lease also ends if the future is dropped.
    pub async fn revoke(self) -> Result<(), Error> {
        self.lease.revoke().await
    }
}

impl From<&Lease> for Expiry {
    fn from(lease: &Lease) -> Expiry {
        Expiry::Lease(lease.id())
    }
}

/// A lock that this process holds ([`Node::lock`](crate::Node::lock)). It is released when it is dropped.
///
/// **A process can lose its lock**, for example because it slept for longer than the time to live, or because somebody has
/// deleted or overwritten its key below `lock/`. Its lease is lost with it. Pass the
/// [`token`](Lock::token) along with everything that the lock protects, and refuse lower tokens there.
#[doc(alias = "Mutex")]
#[must_use = "the lock is released when it is dropped"]
#[derive(Debug)]
pub struct Lock {
    lease: Lease,
    token: u64,
    fence: Fence,
}

impl Lock {
    pub(crate) fn new<K>(taken: host::Lock, store: &Store<K>) -> Lock {
        let fence = Fence::from(&taken);
        let (lease, token) = taken.into_parts();
        Lock { lease: Lease::new(lease, store), token, fence }
    }

    /// Returns the fencing token. Each later holder of the lock has a higher one.
    pub fn token(&self) -> u64 {
        self.token
    }

    /// Returns the operation that lets a batch apply only while this process holds the lock. Put it first.
    ///
    /// The cluster checks it with the write, so a former holder cannot change the store, however long it was paused.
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
        self.fence.check()
    }

    /// Lets a transaction commit only while this process holds the lock.
    ///
    /// # Errors
    /// [`Refusal::LeaseEnded`](crate::Refusal::LeaseEnded) if the lock is lost, or as [`Transaction::get`]. Pass it on with `?`.
    pub fn check_in(&self, transaction: &mut Transaction) -> Result<(), Error> {
        self.fence.check_in(transaction)
    }

    /// Returns the lease of the lock. Keys that are set with it are deleted when the lock is released or lost.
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
    /// As [`Lease::revoke`]. After [`Refusal::LeaseEnded`](crate::Refusal::LeaseEnded), another process may have held the lock
    /// while this one relied on it.
    ///
    /// # Cancellation
    /// As [`Lease::revoke`].
    pub async fn unlock(self) -> Result<(), Error> {
        self.lease.revoke().await
    }
}
