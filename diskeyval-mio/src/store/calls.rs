//! The calls of nodes and clients. Each blocks on the async call of the same name, which has the
//! documentation.

use std::time::{Duration, SystemTime};

use bytes::Bytes;
#[cfg(doc)]
use diskeyval_core::host::store::Store as Async;
use diskeyval_core::host::{
    Added, Commit, Deleted, Holder, RenewalError, StartError, Swap, Transaction, Watch, wait,
};
use diskeyval_core::{
    Batch, BatchResult, Command, Error, Expect, Expiry, Fault, IntoBytes, KeyRange, Metrics,
    NodeId, Outcome, Page, Read, Scan, Status, Timestamp, Versioned, View,
};

use super::Store;
use crate::{
    Campaign, Consumer, Every, HolderWatcher, Lease, Limiter, Lock, Mirror, Pending, Queue,
    ScanStream, Semaphore, SignalGuard, Typed, Watcher,
};

/// # Reading and writing keys
impl<K> Store<K> {
    /// Sets the value of a key. [Details](Async::set)
    #[doc(alias = "put")]
    pub fn set(&self, key: impl IntoBytes, value: impl IntoBytes) -> Result<Commit, Error> {
        wait(self.store.set(key, value))
    }

    /// Returns the value of a key, or `None` if there is no such key. [Details](Async::get)
    pub fn get(&self, key: impl IntoBytes) -> Result<Option<Bytes>, Error> {
        wait(self.store.get(key))
    }

    /// Removes a key. [Details](Async::delete)
    #[doc(alias = "del")]
    pub fn delete(&self, key: impl IntoBytes) -> Result<Deleted, Error> {
        wait(self.store.delete(key))
    }

    /// Sets the value of a key if the key is as expected. [Details](Async::compare_and_set)
    #[doc(alias = "cas")]
    #[doc(alias = "compare_and_swap")]
    pub fn compare_and_set(
        &self,
        key: impl IntoBytes,
        expect: Expect,
        value: impl IntoBytes,
    ) -> Result<Swap, Error> {
        wait(self.store.compare_and_set(key, expect, value))
    }

    /// Returns the value of a key with its revision, or `None` if there is no such key.
    /// [Details](Async::get_with)
    pub fn get_with(&self, key: impl IntoBytes, read: Read) -> Result<Option<Versioned>, Error> {
        wait(self.store.get_with(key, read))
    }

    /// Returns a handle to the same store for values of type `T`, which are stored as JSON.
    /// [Details](Async::typed_json)
    pub fn typed_json<T>(&self) -> Typed<'static, T> {
        Typed(self.store.typed_json())
    }

    /// Returns a handle for values that are serialized with postcard. **`T` must never change.**
    /// [Details](Async::typed_postcard)
    pub fn typed_postcard<T>(&self) -> Typed<'static, T> {
        Typed(self.store.typed_postcard())
    }
}

/// # Locks and leader election
impl<K> Store<K> {
    /// Takes a lock that one process of the cluster can hold at a time. [Details](Async::lock)
    #[doc(alias = "mutex")]
    pub fn lock(&self, name: impl IntoBytes, ttl: Duration) -> Result<Lock, Error> {
        wait(self.store.lock(name, ttl)).map(Lock::new)
    }

    /// Takes a lock if no process holds it or waits for it. [Details](Async::try_lock)
    pub fn try_lock(&self, name: impl IntoBytes, ttl: Duration) -> Result<Option<Lock>, Error> {
        Ok(wait(self.store.try_lock(name, ttl))?.map(Lock::new))
    }

    /// Takes a lock, but returns after `timeout` at the latest. [Details](Async::lock_timeout)
    pub fn lock_timeout(
        &self,
        name: impl IntoBytes,
        ttl: Duration,
        timeout: Duration,
    ) -> Result<Option<Lock>, Error> {
        Ok(wait(self.store.lock_timeout(name, ttl, timeout))?.map(Lock::new))
    }

    /// Takes part in elections, of which one process is the leader. [Details](Async::campaign)
    #[doc(alias = "election")]
    pub fn campaign(&self, name: impl IntoBytes, ttl: Duration) -> Campaign {
        Campaign(self.store.campaign(name, ttl))
    }

    /// Returns who holds a lock, or has won an election; `None` if nobody does.
    /// [Details](Async::holder)
    #[doc(alias = "leader")]
    pub fn holder(&self, name: impl IntoBytes) -> Result<Option<Holder>, Error> {
        wait(self.store.holder(name))
    }

    /// Follows who holds a lock, or has won an election. [Details](Async::watch_holder)
    #[doc(alias = "observe")]
    pub fn watch_holder(&self, name: impl IntoBytes) -> Result<HolderWatcher, Error> {
        wait(self.store.watch_holder(name)).map(HolderWatcher)
    }
}

/// # Keys that expire
impl<K> Store<K> {
    /// Returns the time of the cluster, which never goes back. [Details](Async::cluster_time)
    #[doc(alias = "clock")]
    pub fn cluster_time(&self) -> Result<Timestamp, Error> {
        wait(self.store.cluster_time())
    }

    /// Sets the value of a key, and lets the key expire. [Details](Async::set_with)
    #[doc(alias = "setex")]
    pub fn set_with(
        &self,
        key: impl IntoBytes,
        value: impl IntoBytes,
        expiry: impl Into<Expiry>,
    ) -> Result<Commit, Error> {
        wait(self.store.set_with(key, value, expiry))
    }

    /// Returns a handle whose writes give their keys this expiry. [Details](Async::with_expiry)
    #[must_use]
    #[doc(alias = "keepttl")]
    pub fn with_expiry(&self, expiry: impl Into<Expiry>) -> Store<K> {
        self.with(self.store.with_expiry(expiry))
    }

    /// Adds a number to a counter, which expires after `ttl` unless it has an expiry.
    /// [Details](Async::add_expiring)
    pub fn add_expiring(
        &self,
        key: impl IntoBytes,
        by: i64,
        ttl: Duration,
    ) -> Result<Added, Error> {
        wait(self.store.add_expiring(key, by, ttl))
    }

    /// Changes when a key expires, and not its value. [Details](Async::expire)
    #[doc(alias = "persist")]
    pub fn expire(&self, key: impl IntoBytes, expiry: impl Into<Expiry>) -> Result<bool, Error> {
        wait(self.store.expire(key, expiry))
    }

    /// Returns the value of a key, and changes when the key expires.
    /// [Details](Async::get_and_expire)
    #[doc(alias = "getex")]
    pub fn get_and_expire(
        &self,
        key: impl IntoBytes,
        expiry: impl Into<Expiry>,
    ) -> Result<Option<Versioned>, Error> {
        wait(self.store.get_and_expire(key, expiry))
    }

    /// Grants a lease that lives for `ttl`, and keeps it alive until it is dropped.
    /// [Details](Async::lease)
    pub fn lease(&self, ttl: Duration) -> Result<Lease, Error> {
        wait(self.store.lease(ttl)).map(Lease)
    }
}

/// # Limits, queues, consumers and periodic jobs
impl<K> Store<K> {
    /// Returns a rate limit: each subject gets `limit` permits in each `window`.
    /// [Details](Async::limiter)
    #[doc(alias = "rate_limit")]
    pub fn limiter(&self, prefix: impl IntoBytes, limit: u64, window: Duration) -> Limiter {
        Limiter(self.store.limiter(prefix, limit, window))
    }

    /// Returns a queue of jobs, each of which one worker has at a time. [Details](Async::queue)
    pub fn queue(&self, prefix: impl IntoBytes) -> Queue {
        Queue(self.store.queue(prefix))
    }

    /// Returns the consumer with this name of the feed with this prefix. [Details](Async::consumer)
    pub fn consumer(&self, feed: impl IntoBytes, name: impl IntoBytes) -> Result<Consumer, Error> {
        wait(self.store.consumer(feed, name)).map(Consumer)
    }

    /// Returns the ticks of a periodic job, each for one process. [Details](Async::every)
    #[doc(alias = "cron")]
    #[doc(alias = "interval")]
    pub fn every(&self, key: impl IntoBytes, period: Duration) -> Every {
        Every(self.store.every(key, period))
    }

    /// Returns a semaphore with `limit` permits. [Details](Async::semaphore)
    pub fn semaphore(&self, prefix: impl IntoBytes, limit: u64, ttl: Duration) -> Semaphore {
        Semaphore(self.store.semaphore(prefix, limit, ttl))
    }
}

/// # Batches and counters
impl<K> Store<K> {
    /// Carries out several operations as one write: all of them, or none if one does not match.
    /// [Details](Async::batch)
    pub fn batch(&self, batch: impl Into<Batch>) -> Result<BatchResult, Error> {
        wait(self.store.batch(batch))
    }

    /// Sends a batch and returns at once. [Details](Async::submit_batch)
    pub fn submit_batch(&self, batch: impl Into<Batch>) -> Pending<BatchResult> {
        self.pending(self.handle().batch(batch))
    }

    /// Adds a number to a counter, and returns the sum. [Details](Async::add)
    #[doc(alias = "increment")]
    pub fn add(&self, key: impl IntoBytes, by: i64) -> Result<Added, Error> {
        wait(self.store.add(key, by))
    }

    /// Sets a new key that sorts after all that were appended with this prefix, and returns it.
    /// [Details](Async::append)
    pub fn append(&self, prefix: impl IntoBytes, value: impl IntoBytes) -> Result<Bytes, Error> {
        wait(self.store.append(prefix, value))
    }

    /// Returns the value of a counter, linearizably. [Details](Async::counter)
    pub fn counter(&self, key: impl IntoBytes) -> Result<i64, Error> {
        wait(self.store.counter(key))
    }

    /// Deletes a key if it is as expected. [Details](Async::compare_and_delete)
    pub fn compare_and_delete(&self, key: impl IntoBytes, expect: Expect) -> Result<Swap, Error> {
        wait(self.store.compare_and_delete(key, expect))
    }
}

/// # Transactions
impl<K> Store<K> {
    /// Reads and changes several keys as one write. `body` may run several times.
    /// [Details](Async::transaction)
    #[doc(alias = "txn")]
    pub fn transaction<T, E: From<Error>>(
        &self,
        body: impl FnMut(&mut Transaction) -> Result<T, E>,
    ) -> Result<T, E> {
        wait(self.store.transaction(body))
    }

    /// Runs a transaction, and also returns its commit. [Details](Async::transaction_with_commit)
    pub fn transaction_with_commit<T, E: From<Error>>(
        &self,
        body: impl FnMut(&mut Transaction) -> Result<T, E>,
    ) -> Result<(T, Option<Commit>), E> {
        wait(self.store.transaction_with_commit(body))
    }

    /// Replaces the value of a key, unless `change` refuses. It may run several times.
    /// [Details](Async::try_update)
    pub fn try_update<V: IntoBytes, T, E: From<Error>>(
        &self,
        key: impl IntoBytes,
        change: impl FnMut(Option<&[u8]>) -> Result<(V, T), E>,
    ) -> Result<T, E> {
        wait(self.store.try_update(key, change))
    }

    /// Replaces the value of a key by the result of `change`, which may run several times.
    /// [Details](Async::update)
    #[doc(alias = "fetch_update")]
    pub fn update<V: IntoBytes>(
        &self,
        key: impl IntoBytes,
        change: impl FnMut(Option<&[u8]>) -> V,
    ) -> Result<Commit, Error> {
        wait(self.store.update(key, change))
    }
}

/// # Scans, watches and mirrors
impl<K> Store<K> {
    /// Returns all keys and values with the consistency of `read`, frozen at one revision.
    /// [Details](Async::view_with)
    pub fn view_with(&self, read: Read) -> Result<View, Error> {
        wait(self.store.view_with(read))
    }

    /// Returns the keys of a range with their values, all of one revision.
    /// [Details](Async::scan_stream)
    pub fn scan_stream(&self, scan: impl Into<Scan>, read: Read) -> ScanStream {
        ScanStream(self.store.scan_stream(scan, read))
    }

    /// Returns the keys of a range, one page at a time: 1000 pairs at most. [Details](Async::scan)
    pub fn scan(&self, scan: impl Into<Scan>, read: Read) -> Result<Page, Error> {
        wait(self.store.scan(scan, read))
    }

    /// Returns `true` if the key exists. [Details](Async::exists)
    pub fn exists(&self, key: impl IntoBytes) -> Result<bool, Error> {
        wait(self.store.exists(key))
    }

    /// Returns the number of keys in a range. [Details](Async::count)
    pub fn count(&self, range: impl Into<KeyRange>) -> Result<u64, Error> {
        wait(self.store.count(range))
    }

    /// Deletes all keys of a range, but for those of locks. [Details](Async::delete_range)
    #[doc(alias = "delete_prefix")]
    pub fn delete_range(&self, range: impl Into<KeyRange>) -> Result<u64, Error> {
        wait(self.store.delete_range(range))
    }

    /// Returns the number of keys. [Details](Async::len)
    pub fn len(&self) -> Result<usize, Error> {
        wait(self.store.len())
    }

    /// Returns `true` if there are no keys. [Details](Async::is_empty)
    pub fn is_empty(&self) -> Result<bool, Error> {
        wait(self.store.is_empty())
    }

    /// Reports every update of a range of keys, each once and in order. [Details](Async::watch)
    #[doc(alias = "subscribe")]
    pub fn watch(&self, watch: impl Into<Watch>) -> Result<Watcher, Error> {
        wait(self.store.watch(watch)).map(Watcher)
    }

    /// Reports the present keys with a prefix, then every update of them.
    /// [Details](Async::watch_prefix)
    pub fn watch_prefix(&self, prefix: impl IntoBytes) -> Result<Watcher, Error> {
        wait(self.store.watch_prefix(prefix)).map(Watcher)
    }

    /// Returns a local copy of the keys with a prefix, which follows the store by itself.
    /// [Details](Async::mirror)
    pub fn mirror(&self, prefix: impl IntoBytes) -> Result<Mirror, Error> {
        wait(self.store.mirror(prefix)).map(Mirror)
    }
}

/// # Services
impl<K> Store<K> {
    /// Keeps a key in the store for as long as this process runs. [Details](Async::register)
    #[doc(alias = "ephemeral")]
    pub fn register(
        &self,
        key: impl IntoBytes,
        value: impl IntoBytes,
        ttl: Duration,
    ) -> Result<(), Error> {
        wait(self.store.register(key, value, ttl))
    }

    /// Waits until this node or client has ended, and does not end it. [Details](Async::ended)
    pub fn ended(&self) -> Result<(), Fault> {
        wait(self.store.ended())
    }

    /// Returns the time of day of this machine. [Details](Async::time_of_day)
    pub fn time_of_day(&self) -> SystemTime {
        self.store.time_of_day()
    }

    /// Returns 128 bits from the secure generator of the operating system.
    /// [Details](Async::random_id)
    pub fn random_id(&self) -> u128 {
        self.store.random_id()
    }
}

/// # Probes and metrics for a router of your own
impl<K> Store<K> {
    /// Answers a readiness probe, as `/ready` of the monitor does. [Details](Async::readiness)
    pub fn readiness(&self) -> Result<(), Error> {
        wait(self.store.readiness())
    }

    /// Returns status and counters in the text format of Prometheus (`text/plain`).
    /// [Details](Async::prometheus)
    pub fn prometheus(&self) -> Result<String, Error> {
        wait(self.store.prometheus())
    }

    /// Returns the counters of this node or client since its start. [Details](Async::metrics)
    #[doc(alias = "getMetrics")]
    pub fn metrics(&self) -> Metrics {
        self.store.metrics()
    }

    /// Returns the state of this node, and what it knows about its peers. [Details](Async::status)
    pub fn status(&self) -> Result<Status, Error> {
        wait(self.store.status())
    }
}

/// # Certificates
impl<K> Store<K> {
    /// Replaces certificate, key and CAs, each given as PEM text. [Details](Async::reload_tls)
    #[doc(alias = "renew_certificates")]
    pub fn reload_tls(&self, cert: &str, key: &str, ca: &str) -> Result<(), RenewalError> {
        wait(self.store.reload_tls(cert, key, ca))
    }

    /// Reads the certificate files, and those of the Redis port, again. [Details](Async::reload)
    #[doc(alias = "reload_certificates")]
    pub fn reload(&self) -> Result<(), RenewalError> {
        wait(self.store.reload())
    }
}

/// # Graceful shutdown
impl<K> Store<K> {
    /// Ends this node or client, and then the process, at SIGTERM or SIGINT.
    /// [Details](Async::end_on_signals)
    #[doc(alias = "SIGTERM")]
    #[doc(alias = "graceful_shutdown")]
    pub fn end_on_signals(&self) -> Result<SignalGuard, StartError> {
        self.store.end_on_signals().map(SignalGuard)
    }
}

/// # Readiness, time limits, and calls that do not wait
impl<K> Store<K> {
    /// Waits until a linearizable read is answered. [Details](Async::wait_serving)
    pub fn wait_serving(&self, timeout: Duration) -> Result<(), Error> {
        wait(self.store.wait_serving(timeout))
    }

    /// Returns a handle whose calls take `budget` at most. [Details](Async::with_timeout)
    #[must_use]
    pub fn with_timeout(&self, budget: Duration) -> Store<K> {
        self.with(self.store.with_timeout(budget))
    }

    /// Returns the id of this node, or the name of this client. [Details](Async::id)
    #[doc(alias = "nodeId")]
    pub fn id(&self) -> &NodeId {
        self.store.id()
    }

    /// Sends a write and returns at once. [Details](Async::submit)
    #[doc(alias = "propose")]
    pub fn submit(&self, command: Command) -> Pending<Outcome> {
        self.pending(self.handle().submit(command))
    }

    /// Sends a read and returns at once. [Details](Async::submit_get)
    pub fn submit_get(&self, key: impl IntoBytes, read: Read) -> Pending<Option<Versioned>> {
        self.pending(self.handle().get_with(key, read))
    }

    /// Returns all keys and values as this node has applied them, frozen at one revision.
    /// [Details](Async::view)
    #[doc(alias = "state")]
    pub fn view(&self) -> Result<View, Error> {
        wait(self.store.view())
    }
}
