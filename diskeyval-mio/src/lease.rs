//! Leases and locks that this process holds.

use std::time::Duration;

use diskeyval_core::{Error, Expiry, LeaseId, host};
use diskeyval_host::wait;

/// A lease: keys that are set with it ([`Node::set_with`](crate::Node::set_with)) are deleted when it ends.
///
/// The node renews it every third of its time to live. It ends when it is dropped or [revoked](Lease::revoke), when the node
/// stops, or when the node could not reach the cluster in time: then it [is lost](Lease::is_lost), and stays lost.
///
/// A lease does not keep its node running.
#[must_use = "the lease ends when it is dropped"]
#[derive(Debug)]
pub struct Lease(pub(crate) host::Lease);

impl Lease {
    /// Returns the id of the lease. Any node can set keys with it.
    pub fn id(&self) -> LeaseId {
        self.0.id()
    }

    /// Returns how long the lease is valid at least, if it is not renewed any more. Does not wait.
    pub fn remaining(&self) -> Duration {
        self.0.remaining()
    }

    /// Returns `true` if the lease may have ended. Then its keys may be gone, and other processes may have them. Does not wait.
    pub fn is_lost(&self) -> bool {
        self.0.is_lost()
    }

    /// Waits until the lease is lost, for `span` at most. Returns whether it is.
    pub fn wait_lost(&self, span: Duration) -> bool {
        wait(self.0.wait_lost(span))
    }

    /// Ends the lease, and returns when its keys are deleted.
    ///
    /// # Errors
    /// - [`Refusal::LeaseEnded`](crate::Refusal::LeaseEnded): the lease was lost before, and its keys were deleted then.
    /// - As [`Node::set`](crate::Node::set). The lease then ends with its time to live at the latest.
    pub fn revoke(self) -> Result<(), Error> {
        wait(self.0.revoke())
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
}

impl Lock {
    pub(crate) fn new(taken: host::Lock) -> Lock {
        let (lease, token) = taken.into_parts();
        Lock { lease: Lease(lease), token }
    }

    /// Returns the fencing token. Each later holder of the lock has a higher one.
    pub fn token(&self) -> u64 {
        self.token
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
    pub fn wait_lost(&self, span: Duration) -> bool {
        self.lease.wait_lost(span)
    }

    /// Releases the lock, and returns when the next process can have it.
    ///
    /// # Errors
    /// As [`Lease::revoke`]. After [`Refusal::LeaseEnded`](crate::Refusal::LeaseEnded), another process may have held the lock
    /// while this one relied on it.
    pub fn unlock(self) -> Result<(), Error> {
        self.lease.revoke()
    }
}
