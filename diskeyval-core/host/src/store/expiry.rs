//! Keys that expire, leases and locks.

use std::time::Duration;

use diskeyval_proto::{Error, Expiry, IntoBytes, Timestamp, Versioned};

use super::Store;
use crate::api::handle::{Campaign, Holder, HolderWatcher, Lease, Lock};
use crate::api::results::{Added, Commit};

/// # Locks and leader election
impl<K> Store<K> {
    /// Takes a lock that one process of the cluster can hold at a time. Waits its turn, in the
    /// order of the calls.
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
    /// If this process dies or is cut off, the next one gets the lock after `ttl`. The keys of
    /// locks begin with `lock/`, and [writes of them](diskeyval_proto::is_lock_key) are refused.
    /// After a restore or a recovery, the call waits for 60 s, since the former cluster may have
    /// promised the lock.
    ///
    /// # Errors
    /// As [`lease`](Store::lease).
    ///
    /// # Cancellation
    /// Dropping the future gives up the place in the queue, or the lock. In an outage, that happens
    /// once there is contact again.
    #[doc(alias = "mutex")]
    pub async fn lock(&self, name: impl IntoBytes, ttl: Duration) -> Result<Lock, Error> {
        self.handle.lock(name, ttl).await.map(|lock| lock.keeping(self.keep_client()))
    }

    /// Takes a lock if no process holds it or waits for it. For 60 s after a restore or a
    /// recovery, every lock counts as held.
    ///
    /// # Errors
    /// As [`lock`](Store::lock), and [`Refusal::LeaseEnded`](diskeyval_proto::Refusal::LeaseEnded)
    /// if `ttl` was over before the answer came.
    ///
    /// # Cancellation
    /// Dropping the future gives up the place in the queue, or the lock. In an outage, that happens
    /// once there is contact again.
    pub async fn try_lock(
        &self,
        name: impl IntoBytes,
        ttl: Duration,
    ) -> Result<Option<Lock>, Error> {
        Ok(self.handle.try_lock(name, ttl).await?.map(|lock| lock.keeping(self.keep_client())))
    }

    /// Takes a lock, as [`lock`](Store::lock) does, but returns after `timeout` at the latest: with
    /// `None`, if the lock was not free by then, or the cluster has not answered. With a `timeout`
    /// of zero, this is [`try_lock`](Store::try_lock).
    ///
    /// # Errors
    /// As [`lock`](Store::lock), but never [`Error::Unknown`].
    ///
    /// # Cancellation
    /// Dropping the future gives up the place in the queue, or the lock. In an outage, that happens
    /// once there is contact again.
    pub async fn lock_timeout(
        &self,
        name: impl IntoBytes,
        ttl: Duration,
        timeout: Duration,
    ) -> Result<Option<Lock>, Error> {
        Ok(self
            .handle
            .lock_timeout(name, ttl, timeout)
            .await?
            .map(|lock| lock.keeping(self.keep_client())))
    }

    /// Takes part in elections: of all processes that do so under the same name, one is the leader.
    /// Use it for work that has to run in one place only.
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
        self.handle.campaign(name, ttl).keeping(self.keep())
    }

    /// Returns who holds a lock, or has won an election; `None` if nobody does. The read is
    /// linearizable.
    ///
    /// # Errors
    /// As [`get`](Store::get).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    #[doc(alias = "leader")]
    pub async fn holder(&self, name: impl IntoBytes) -> Result<Option<Holder>, Error> {
        self.handle.holder(name).await
    }

    /// Follows who holds a lock, or has won an election.
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let mut leader = node.watch_holder("cleanup").await?;
    /// println!("now: {:?}", leader.current());
    /// loop {
    ///     println!("next: {:?}", leader.changed().await?);
    /// }
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`get`](Store::get).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    #[doc(alias = "observe")]
    pub async fn watch_holder(&self, name: impl IntoBytes) -> Result<HolderWatcher, Error> {
        self.handle.watch_holder(name).await.map(|watcher| watcher.keeping(self.keep_client()))
    }
}

/// # Keys that expire
///
/// Use [`set_with`](Store::set_with) to write a key with a TTL, and [`expire`](Store::expire) to
/// change the TTL later. A plain [`set`](Store::set) removes the TTL; [`update`](Store::update) and
/// [`add`](Store::add) keep it.
impl<K> Store<K> {
    /// Returns the time of the cluster: one date for all nodes and clients, which never goes back.
    /// It follows the clocks of a majority of the voters. This takes a log entry.
    ///
    /// ```no_run
    /// use std::time::Duration;
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let tomorrow = node.cluster_time().await? + Duration::from_secs(86_400);
    /// node.set_with("offer", "10 %", tomorrow).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The refusals of [`batch`](Store::batch). A client needs permission to write some key.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    #[doc(alias = "clock")]
    pub async fn cluster_time(&self) -> Result<Timestamp, Error> {
        self.handle.cluster_time().await
    }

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
    /// A key never expires early, and is gone soon after its time. A later [`set`](Store::set) lets
    /// it stay for good.
    ///
    /// # Errors
    /// As [`batch`](Store::batch), and
    /// [`Refusal::LeaseEnded`](diskeyval_proto::Refusal::LeaseEnded) or
    /// [`Refusal::LeaseFull`](diskeyval_proto::Refusal::LeaseFull).
    ///
    /// # Cancellation
    /// As [`set`](Store::set).
    #[doc(alias = "setex")]
    pub async fn set_with(
        &self,
        key: impl IntoBytes,
        value: impl IntoBytes,
        expiry: impl Into<Expiry>,
    ) -> Result<Commit, Error> {
        self.handle.set_with(key, value, expiry).await
    }

    /// Returns a handle whose writes give their keys this expiry: a TTL, a lease, [`Expiry::Keep`]
    /// or [`Expiry::Never`].
    ///
    /// It applies to `set`, `add`, `compare_and_set`, `update` and `try_update`, to `set` in
    /// transactions, and to the typed handles that are made from it. Calls that name an expiry,
    /// batches and `submit` stay as they are.
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// let carts = node.with_expiry(std::time::Duration::from_secs(1800)).typed_json::<u32>();
    /// carts.update("cart/7", |items| items.unwrap_or(0) + 1).await?;
    /// # Ok(())
    /// # }
    /// ```
    #[must_use]
    #[doc(alias = "keepttl")]
    pub fn with_expiry(&self, expiry: impl Into<Expiry>) -> Store<K> {
        Store { handle: self.handle.with_expiry(expiry), ..self.clone() }
    }

    /// Adds a number to a counter, as [`add`](Store::add) does. If the counter has no expiry, it
    /// expires after `ttl`; later additions do not prolong it. For a rate limit, use
    /// [`limiter`](Store::limiter).
    ///
    /// In an upgraded cluster, only a counter that this call creates gets the expiry, until
    /// `finish-upgrade`.
    ///
    /// # Errors
    /// As [`batch`](Store::batch).
    ///
    /// # Cancellation
    /// As [`set`](Store::set).
    pub async fn add_expiring(
        &self,
        key: impl IntoBytes,
        by: i64,
        ttl: Duration,
    ) -> Result<Added, Error> {
        self.handle.add_expiring(key, by, ttl).await
    }

    /// Changes when a key expires, and not its value. Returns whether the key exists.
    ///
    /// # Errors
    /// As [`set_with`](Store::set_with).
    ///
    /// # Cancellation
    /// As [`set`](Store::set).
    #[doc(alias = "persist")]
    pub async fn expire(
        &self,
        key: impl IntoBytes,
        expiry: impl Into<Expiry>,
    ) -> Result<bool, Error> {
        self.handle.expire(key, expiry).await
    }

    /// Returns the value of a key, and changes when the key expires, as one operation: a session
    /// that is used stays alive. Returns `None` if there is no such key. It takes one request, and
    /// a second one for a value of more than 64 KiB.
    ///
    /// # Errors
    /// As [`set_with`](Store::set_with), and [`Doubt::NoResult`](diskeyval_proto::Doubt::NoResult)
    /// if the second request fails.
    ///
    /// # Cancellation
    /// As [`set`](Store::set).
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
    /// // The key is gone within 10 s if this process dies.
    /// node.set_with("workers/7", "10.0.0.7:80", &alive).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`batch`](Store::batch), and [`Refusal::BadTtl`](diskeyval_proto::Refusal::BadTtl) or
    /// [`Refusal::LeaseFull`](diskeyval_proto::Refusal::LeaseFull).
    ///
    /// # Cancellation
    /// Dropping the future ends the lease.
    pub async fn lease(&self, ttl: Duration) -> Result<Lease, Error> {
        self.handle.lease(ttl).await.map(|lease| lease.keeping(self.keep_client()))
    }
}
