//! Leases, locks and elections.

use std::time::Duration;

use diskeyval_core::host::{self, Transaction, wait};
use diskeyval_core::{Error, Expiry, LeaseId, Op};
use diskeyval_host::Fence;

/// A lease: keys that are set with it are deleted when it ends. [Details](host::Lease)
#[must_use = "the lease ends when it is dropped"]
#[derive(Debug)]
pub struct Lease(pub(crate) host::Lease);

impl Lease {
    /// Returns the id of the lease. [Details](host::Lease::id)
    pub fn id(&self) -> LeaseId {
        self.0.id()
    }

    /// Returns how long the lease is valid at least. After this call, `end` treats it as a lock.
    /// [Details](host::Lease::remaining)
    pub fn remaining(&self) -> Duration {
        self.0.remaining()
    }

    /// Returns `true` if the lease may have ended. [Details](host::Lease::is_lost)
    pub fn is_lost(&self) -> bool {
        self.0.is_lost()
    }

    /// Waits until the lease is lost, for `span` at most. [Details](host::Lease::wait_lost)
    pub fn wait_lost(&self, span: Duration) -> bool {
        wait(self.0.wait_lost(span))
    }

    /// Waits until the lease is lost. [Details](host::Lease::lost)
    pub fn lost(&self) {
        wait(self.0.lost());
    }

    /// Ends the lease, and returns when its keys are deleted. [Details](host::Lease::revoke)
    pub fn revoke(self) -> Result<(), Error> {
        wait(self.0.revoke())
    }
}

impl From<Lease> for host::Lease {
    fn from(lease: Lease) -> host::Lease {
        lease.0
    }
}

impl From<&Lease> for Expiry {
    fn from(lease: &Lease) -> Expiry {
        Expiry::Lease(lease.id())
    }
}

/// A lock that this process holds, until it is dropped. **A process can lose its lock.**
/// [Details](host::Lock)
#[doc(alias = "Mutex")]
#[must_use = "the lock is released when it is dropped"]
#[derive(Debug)]
pub struct Lock {
    lease: Lease,
    token: u64,
    fence: Fence,
}

impl Lock {
    /// Takes the lock apart, so that [`lease`](Lock::lease) can return a lease that blocks.
    pub(crate) fn new(taken: host::Lock) -> Lock {
        let fence = Fence::from(&taken);
        let (lease, token) = taken.into_parts();
        Lock { lease: Lease(lease), token, fence }
    }

    /// Returns the fencing token. Each later holder has a higher one. [Details](host::Lock::token)
    pub fn token(&self) -> u64 {
        self.token
    }

    /// Returns the operation that lets a batch apply only while this process holds the lock.
    /// [Details](host::Lock::check)
    #[must_use = "only a batch checks it"]
    #[doc(alias = "IsOwner")]
    pub fn check(&self) -> Op {
        self.fence.check()
    }

    /// Lets a transaction commit only while this process holds the lock.
    /// [Details](host::Lock::check_in)
    pub fn check_in(&self, transaction: &mut Transaction) -> Result<(), Error> {
        self.fence.check_in(transaction)
    }

    /// Returns the lease of the lock. [Details](host::Lock::lease)
    pub fn lease(&self) -> &Lease {
        &self.lease
    }

    /// Returns `true` if another process may hold the lock. [Details](host::Lock::is_lost)
    pub fn is_lost(&self) -> bool {
        self.lease.is_lost()
    }

    /// Waits until the lock is lost, for `span` at most. [Details](host::Lock::wait_lost)
    pub fn wait_lost(&self, span: Duration) -> bool {
        self.lease.wait_lost(span)
    }

    /// Waits until the lock is lost. [Details](host::Lock::lost)
    pub fn lost(&self) {
        self.lease.lost();
    }

    /// Releases the lock, and returns when the next process can have it.
    /// [Details](host::Lock::unlock)
    pub fn unlock(self) -> Result<(), Error> {
        self.lease.revoke()
    }
}

/// The elections in which this process takes part. This iterator blocks until the process is
/// elected. [Details](host::Campaign)
#[derive(Debug)]
#[must_use = "a process is only elected while it is asked for"]
pub struct Campaign(pub(crate) host::Campaign);

impl Iterator for Campaign {
    type Item = Result<Lock, Error>;

    fn next(&mut self) -> Option<Result<Lock, Error>> {
        Some(wait(self.0.next())?.map(Lock::new))
    }
}
