//! What a service needs around its keys.

use std::time::{Duration, SystemTime};

use diskeyval_core::{Error, Fault, IntoBytes, Metrics, Status};
use diskeyval_host::wait;

use super::Store;

/// # Services
impl<K> Store<K> {
    /// Keeps a key in the store for as long as this process runs, as a registry of replicas needs. Returns when the node ends.
    ///
    /// The key has a [lease](Store::lease). It disappears `ttl` after the process has died or was cut off, and returns when the process
    /// has contact again. If the key is deleted, it is set again. Of two processes that register one key, the newer one has it, and
    /// the other takes over when that one ends.
    ///
    /// ```no_run
    /// # fn example(store: diskeyval_mio::AnyStore) {
    /// // Each replica needs its own key. All clients of one name have the same `id()`.
    /// let (address, ttl) = ("10.0.0.7:80", std::time::Duration::from_secs(10));
    /// std::thread::spawn(move || store.register(format!("replicas/{address}"), address, ttl));
    /// # }
    /// ```
    ///
    /// # Errors
    /// A refusal that does not pass by itself, such as a key that is too long, or [`Refusal::Halted`](crate::Refusal::Halted) if
    /// the node has halted. Outages are waited out.
    #[doc(alias = "ephemeral")]
    pub fn register(&self, key: impl IntoBytes, value: impl IntoBytes, ttl: Duration) -> Result<(), Error> {
        wait(self.handle.register(key, value, ttl))
    }

    /// Waits until this node or client has ended, and does not end it. A service should exit then, so that its platform restarts it.
    ///
    /// # Errors
    /// The node has halted by itself, for example after an error of its disk or a panic.
    pub fn ended(&self) -> Result<(), Fault> {
        wait(self.handle.ended())
    }

    /// Returns the time of day of this machine. In the simulator it repeats with the seed, and is sometimes wrong.
    pub fn time_of_day(&self) -> SystemTime {
        self.handle.time_of_day()
    }

    /// Returns 128 bits from the secure generator of the operating system. In the simulator they repeat with the seed.
    ///
    /// # Panics
    /// If the operating system no longer gives random numbers.
    pub fn random_id(&self) -> u128 {
        self.handle.random_id()
    }
}

/// # Probes and metrics for a router of your own
impl<K> Store<K> {
    /// Answers a readiness probe, as `/ready` of the monitor does. It waits for 1 s, or for 5 s if a replica has been ready before, so
    /// that an election does not make it unready. A client is ready if its node reaches a quorum, and waits for 5 s if it is connected.
    ///
    /// # Errors
    /// Why the replica should get no traffic, and a rollout must wait.
    pub fn readiness(&self) -> Result<(), Error> {
        wait(self.handle.readiness())
    }

    /// Returns status and counters in the text format of Prometheus (`text/plain`). Your own metrics may come before or after them.
    ///
    /// A client has only its own counters, and `diskeyval_client_connected`.
    ///
    /// # Errors
    /// The node has ended.
    pub fn prometheus(&self) -> Result<String, Error> {
        wait(self.handle.prometheus())
    }

    /// Returns the counters of this node or client since its start. Does not wait.
    #[doc(alias = "getMetrics")]
    pub fn metrics(&self) -> Metrics {
        self.handle.metrics()
    }

    /// Returns the state of this node, and what it knows about its peers. Does not ask other nodes. A client returns the status of the
    /// node that serves it.
    ///
    /// # Errors
    /// [`Error::Refused`] if the node has stopped, or no node answers the client.
    pub fn status(&self) -> Result<Status, Error> {
        wait(self.handle.status())
    }
}
