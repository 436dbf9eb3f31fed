//! Keys that expire, leases and locks.

use std::time::Duration;

use diskeyval_core::{Error, Expiry, IntoBytes, Versioned, host};
use diskeyval_host::Commit;

use super::{Node, Store};
use crate::lease::{Lease, Lock};

impl<K> Store<K> {
    /// Sets the value of a key, and lets the key expire.
    ///
    /// ```no_run
    /// use std::time::Duration;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// node.set_with("session/7", "ann", Duration::from_secs(1800)).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// A key never expires early, and is gone soon after its time. A later [`set`](Node::set) lets it stay for good.
    ///
    /// # Errors
    /// As [`batch`](Node::batch), and [`Refusal::LeaseEnded`](crate::Refusal::LeaseEnded) or [`Refusal::LeaseFull`](crate::Refusal::LeaseFull).
    ///
    /// # Cancellation
    /// As [`set`](Node::set).
    #[doc(alias = "setex")]
    pub async fn set_with(
        &self,
        key: impl IntoBytes,
        value: impl IntoBytes,
        expiry: impl Into<Expiry>,
    ) -> Result<Commit, Error> {
        self.handle.set_with(key, value, expiry).await
    }

    /// Changes when a key expires, and not its value. Returns whether the key exists.
    ///
    /// # Errors
    /// As [`set_with`](Node::set_with).
    ///
    /// # Cancellation
    /// As [`set`](Node::set).
    #[doc(alias = "persist")]
    pub async fn expire(&self, key: impl IntoBytes, expiry: impl Into<Expiry>) -> Result<bool, Error> {
        self.handle.expire(key, expiry).await
    }

    /// Returns the value of a key, and changes when the key expires, as one operation: a session that is used stays alive. Returns
    /// `None` if there is no such key. It takes one request, and a second one for a value of more than 64 KiB.
    ///
    /// # Errors
    /// As [`set_with`](Node::set_with).
    ///
    /// # Cancellation
    /// As [`set`](Node::set).
    #[doc(alias = "getex")]
    pub async fn get_and_expire(
        &self,
        key: impl IntoBytes,
        expiry: impl Into<Expiry>,
    ) -> Result<Option<Versioned>, Error> {
        self.handle.get_and_expire(key, expiry).await
    }

    /// Grants a lease that lives for `ttl`, and keeps it alive until it is dropped.
    ///
    /// ```no_run
    /// use std::time::Duration;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let alive = node.lease(Duration::from_secs(10)).await?;
    /// node.set_with("workers/7", "10.0.0.7:80", &alive).await?; // gone within 10 s if this process dies
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`batch`](Node::batch), and [`Refusal::BadTtl`](crate::Refusal::BadTtl) or [`Refusal::LeaseFull`](crate::Refusal::LeaseFull).
    ///
    /// # Cancellation
    /// Dropping the future ends the lease.
    pub async fn lease(&self, ttl: Duration) -> Result<Lease, Error> {
        self.handle.lease(ttl).await.map(Lease)
    }

    /// Takes a lock that one process of the cluster can hold at a time. Waits its turn, in the order of the calls.
    ///
    /// ```no_run
    /// use std::time::Duration;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let lock = node.lock("invoices", Duration::from_secs(10)).await?;
    /// println!("no other process writes invoices now; the token is {}", lock.token());
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// If this process dies or is cut off, the next one gets the lock after `ttl`. The keys of locks begin with `lock/`.
    ///
    /// # Errors
    /// As [`lease`](Node::lease).
    ///
    /// # Cancellation
    /// Dropping the future gives up the place in the queue.
    #[doc(alias = "mutex")]
    pub async fn lock(&self, name: impl IntoBytes, ttl: Duration) -> Result<Lock, Error> {
        self.handle.lock(name, ttl).await.map(Lock::new)
    }

    /// Takes a lock, as [`lock`](Node::lock) does, but waits for `timeout` at most. Returns `None` if it was not free by then.
    ///
    /// # Errors
    /// As [`lock`](Node::lock).
    ///
    /// # Cancellation
    /// Dropping the future gives up the place in the queue.
    pub async fn lock_timeout(
        &self,
        name: impl IntoBytes,
        ttl: Duration,
        timeout: Duration,
    ) -> Result<Option<Lock>, Error> {
        Ok(self.handle.lock_timeout(name, ttl, timeout).await?.map(Lock::new))
    }

    /// Takes a lock if no process holds it or waits for it.
    ///
    /// # Errors
    /// As [`lock`](Node::lock), and [`Refusal::LeaseEnded`](crate::Refusal::LeaseEnded) if `ttl` was over before the answer came.
    ///
    /// # Cancellation
    /// Dropping the future gives up the place in the queue.
    pub async fn try_lock(&self, name: impl IntoBytes, ttl: Duration) -> Result<Option<Lock>, Error> {
        Ok(self.handle.try_lock(name, ttl).await?.map(Lock::new))
    }

    /// Takes part in elections: of all processes that do so under the same name, one is the leader. Use it for work that has to
    /// run in one place only.
    ///
    /// ```no_run
    /// use std::time::Duration;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let mut campaign = node.campaign("cleanup", Duration::from_secs(10));
    /// while let Some(elected) = campaign.next().await {
    ///     let leadership = elected?;
    ///     while !leadership.wait_lost(Duration::from_secs(60)).await {
    ///         println!("this process cleans up");
    ///     }
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// Leadership is a [`Lock`] with this name and time to live.
    #[doc(alias = "election")]
    pub fn campaign(&self, name: impl IntoBytes, ttl: Duration) -> Campaign {
        Campaign { campaign: self.handle.campaign(name, ttl), _node: self.as_node() }
    }
}

/// The elections in which this process takes part ([`Node::campaign`]).
#[derive(Debug)]
#[must_use = "a process is only elected while it is asked for"]
pub struct Campaign {
    campaign: host::Campaign,
    /// It runs as long as its process is a candidate.
    _node: Node,
}

impl Campaign {
    /// Waits until this process is elected. Returns the lock that makes it the leader, until that is lost or dropped, or `None` if
    /// the node has stopped.
    ///
    /// It repeats what fails for a temporary reason, such as an outage, and returns other errors.
    ///
    /// # Cancellation
    /// Dropping the future gives up the place in the queue.
    pub async fn next(&mut self) -> Option<Result<Lock, Error>> {
        self.campaign.next().await.map(|elected| elected.map(Lock::new))
    }
}
