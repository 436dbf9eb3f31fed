//! What a service needs around its keys.

use std::time::{Duration, SystemTime};

use diskeyval_proto::{Error, Fault, IntoBytes, Metrics, Status};

use super::Store;
use crate::api::signals::SignalGuard;
use crate::error::StartError;

/// # Graceful shutdown
impl<K> Store<K> {
    /// Ends this node or client, and then the process, at SIGTERM or SIGINT (Ctrl-C). No handler is
    /// installed without this call.
    ///
    /// 1. All locks and leases count as lost, and campaigns and waits for locks end. Reads and
    ///    writes go on.
    /// 2. Each lock passes on when the program drops it. The node waits for that for a quarter of
    ///    [`handover`](diskeyval_proto::Discovery::handover), 2.5 s by default. **A lock that is
    ///    never dropped passes on after its time to live.** The same holds for a lease whose
    ///    [`remaining`](crate::Lease::remaining) the program has read. Other leases end at once.
    /// 3. The node refuses further calls and hands its role over. Then the process dies of the
    ///    signal, as it would without a handler.
    ///
    /// A node that runs alone releases its program's locks at once. A second Ctrl-C ends the
    /// process at once, with the exit code 130; a second SIGTERM changes nothing. If several nodes
    /// of a process have made this call, all end at the same time.
    ///
    /// ```no_run
    /// # async fn example(
    /// #     config: diskeyval_smol::Config,
    /// # ) -> Result<(), diskeyval_smol::StartError> {
    /// let node = diskeyval_smol::Node::start(config).await?;
    /// let _signals = node.end_on_signals()?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// To finish work of your own first, use [`SignalGuard::wait`]. A program that handles signals
    /// itself calls `end` instead.
    ///
    /// # Errors
    /// [`StartError::Io`]: the operating system cannot create a thread or a file descriptor.
    #[doc(alias = "SIGTERM")]
    #[doc(alias = "graceful_shutdown")]
    pub fn end_on_signals(&self) -> Result<SignalGuard, StartError> {
        self.handle.end_on_signals()
    }
}

/// # Services
impl<K> Store<K> {
    /// Keeps a key in the store for as long as this process runs, as a registry of replicas needs.
    /// Returns when the node ends.
    ///
    /// The key has a [lease](Store::lease). It disappears `ttl` after the process has died or was
    /// cut off, and returns when the process has contact again. If the key is deleted, it is set
    /// again. Of two processes that register one key, the newer one has it, and the other takes
    /// over when that one ends.
    ///
    /// ```no_run
    /// # fn example(store: diskeyval_smol::AnyStore) {
    /// // Each replica needs its own key. All clients of one name have the same `id()`.
    /// let (address, ttl) = ("10.0.0.7:80", std::time::Duration::from_secs(10));
    /// let key = format!("replicas/{address}");
    /// tokio::spawn(async move { store.register(key, address, ttl).await });
    /// # }
    /// ```
    ///
    /// # Errors
    /// A refusal that does not pass by itself, such as a key that is too long, or
    /// [`Refusal::Halted`](diskeyval_proto::Refusal::Halted) if the node has halted. Outages are
    /// waited out.
    ///
    /// # Cancellation
    /// Dropping the future deletes the key.
    #[doc(alias = "ephemeral")]
    pub async fn register(
        &self,
        key: impl IntoBytes,
        value: impl IntoBytes,
        ttl: Duration,
    ) -> Result<(), Error> {
        self.handle.register(key, value, ttl).await
    }

    /// Waits until this node or client has ended, and does not end it. A service should exit then,
    /// so that its platform restarts it.
    ///
    /// # Errors
    /// The node has halted by itself, for example after an error of its disk or a panic.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn ended(&self) -> Result<(), Fault> {
        self.handle.ended().await
    }

    /// Returns the time of day of this machine. In the simulator it repeats with the seed, and is
    /// sometimes wrong. All replicas agree on [`cluster_time`](Store::cluster_time).
    pub fn time_of_day(&self) -> SystemTime {
        self.handle.time_of_day()
    }

    /// Returns 128 bits from the secure generator of the operating system. In the simulator they
    /// repeat with the seed.
    ///
    /// # Panics
    /// If the operating system no longer gives random numbers.
    pub fn random_id(&self) -> u128 {
        self.handle.random_id()
    }
}

/// # Probes and metrics for a router of your own
impl<K> Store<K> {
    /// Answers a readiness probe, as `/ready` of the monitor does. It waits for 1 s, or for 5 s if
    /// a replica has been ready before, so that an election does not make it unready. A client is
    /// ready if its node reaches a quorum, and waits for 5 s if it is connected.
    ///
    /// # Errors
    /// Why the replica should get no traffic, and a rollout must wait.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn readiness(&self) -> Result<(), Error> {
        self.handle.readiness().await
    }

    /// Returns status and counters in the text format of Prometheus (`text/plain`). Your own
    /// metrics may come before or after them.
    ///
    /// A client has only its own counters, and `diskeyval_client_connected`.
    ///
    /// # Errors
    /// The node has ended.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn prometheus(&self) -> Result<String, Error> {
        self.handle.prometheus().await
    }

    /// Returns the counters of this node or client since its start. Does not wait.
    #[doc(alias = "getMetrics")]
    pub fn metrics(&self) -> Metrics {
        self.handle.metrics()
    }

    /// Returns the state of this node, and what it knows about its peers. Does not ask other nodes.
    /// A client returns the status of the node that serves it.
    ///
    /// # Errors
    /// [`Error::Refused`] if the node has stopped, or no node answers the client.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn status(&self) -> Result<Status, Error> {
        self.handle.status().await
    }
}
