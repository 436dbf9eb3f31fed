//! What only a node can do, not a client.

mod init;
mod members;
mod recovery;

use std::net::{SocketAddr, TcpListener};
use std::time::Duration;

use diskeyval_core::record::FlightRecording;
use diskeyval_core::{BackupStream, Config, Error, Fault, NodeId, Peer, Read, StorageFault};
use diskeyval_host::{Backlog, NodeState, Notice, StartError, TooManyWatchers, bind, wait};

use crate::events::Events;
use crate::notifier::SubscriptionId;
use crate::own_loop::Driver;
use crate::start;
use crate::store::Node;

/// # Other ways to start, backups, and events
impl Node {
    /// Starts a node on a listener that is already bound, for programs that need to know the port before.
    ///
    /// The port of the listener replaces the configured one. So does its IP address, unless the configured `host` is a
    /// name.
    ///
    /// # Errors
    /// As [`start`](Node::start).
    pub fn start_on(listener: TcpListener, config: Config) -> Result<Node, StartError> {
        start::start_on(listener, config)
    }

    /// Creates a node that runs in an event loop of yours instead of the thread `dkv-<id>-io`. It listens at once, and
    /// makes progress only when the loop calls [`Driver::turn`].
    ///
    /// With `persistence`, [`wait_open`](Node::wait_open) returns whether the node could read its directory. Until
    /// then, any thread can cancel the start with [`stop`](Node::stop), [`end`](Node::end), or by dropping the last
    /// handle:
    ///
    /// ```no_run
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let config = diskeyval_mio::Config::new("node-1")?;
    /// let (node, driver) = diskeyval_mio::Node::with_driver(config)?;
    /// std::thread::spawn(move || driver.run());
    /// let starting = node.clone(); // another thread can call `starting.stop()`
    /// node.wait_open().map_err(diskeyval_mio::StartError::from)?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The configuration is invalid, or the address or the directory cannot be used. The files in the directory are
    /// read later: their errors come from [`wait_open`](Node::wait_open).
    pub fn with_driver(config: Config) -> Result<(Node, Driver), StartError> {
        Node::with_driver_on(bind(&config)?, config)
    }

    /// Creates a node on a listener that is already bound, as [`start_on`](Node::start_on) does, and leaves it to you
    /// to run it, as [`with_driver`](Node::with_driver) does.
    ///
    /// # Errors
    /// As [`with_driver`](Node::with_driver).
    pub fn with_driver_on(listener: TcpListener, config: Config) -> Result<(Node, Driver), StartError> {
        let (node, driving) = start::make_on(listener, config)?;
        Ok((node, Driver::new(driving)))
    }

    /// Writes a snapshot of this node's state to its disk now, and returns its revision. Blocks until the snapshot is
    /// durable; writes continue meanwhile.
    ///
    /// A node also writes snapshots by itself, to shorten its log. A memory-only node writes nothing, and shortens its
    /// log at once.
    ///
    /// # Errors
    /// - [`Error::Refused`]: this node has no data yet, or has stopped.
    /// - [`Error::Unknown`]: the snapshot was not finished within 10 minutes, or the time of
    ///   [`with_timeout`](Node::with_timeout), perhaps because the disk is full. The node continues to write it.
    #[doc(alias = "compact")]
    pub fn snapshot(&self) -> Result<u64, Error> {
        wait(self.handle.snapshot())
    }

    /// Returns what the flight recorder has kept of the last minutes, also after the node has ended. It has no key and no value,
    /// and `diskeyval timeline` shows it. `None` if [`Limits::flight_bytes`](crate::Limits::flight_bytes) is 0.
    ///
    /// ```
    /// # fn example(node: &diskeyval_mio::Node) -> std::io::Result<()> {
    /// if let Some(recording) = node.record() {
    ///     std::fs::write("node-1.flight", recording.to_bytes())?;
    /// }
    /// # Ok(()) }
    /// ```
    pub fn record(&self) -> Option<FlightRecording> {
        self.handle.record()
    }

    /// Returns a backup of all keys at one revision, as an iterator of its bytes. Writes continue meanwhile.
    ///
    /// The backup has its date, and every later release can read it. `diskeyval restore` or
    /// [`restore`](crate::restore) creates a node from it.
    ///
    /// ```no_run
    /// use diskeyval_mio::{Read, save_backup};
    ///
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::BackupError> {
    /// let revision = save_backup(node.backup(Read::Linearizable)?, "monday.dkv")?;
    /// println!("saved revision {revision}");
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`get`](Node::get).
    #[doc(alias = "snapshot")]
    pub fn backup(&self, read: Read) -> Result<BackupStream, Error> {
        wait(self.handle.backup(read))
    }

    /// Calls `function` for each event from now on, and returns an id for [`off`](Node::off). The events are those of
    /// [`events`](Node::events).
    ///
    /// All callbacks of a node run on its thread `dkv-<id>-events`, one after the other, so a slow one delays the
    /// others. It delays the node by 2 ms at most ([threads](Node#threads)). Callbacks can call the node, including
    /// [`off`](Node::off). If one panics, the panic is logged and its subscription ends.
    ///
    /// A callback that holds a handle of its own node keeps the node running until [`end`](Node::end).
    ///
    /// # Errors
    /// The node has the maximum number of callbacks and event readers already
    /// ([`Limits::max_watchers`](crate::Limits)).
    #[doc(alias = "subscribe")]
    pub fn on(
        &self,
        function: impl FnMut(&Notice) + Send + 'static,
    ) -> Result<SubscriptionId, TooManyWatchers> {
        Ok(self.inner.shared.hub.add_function(Box::new(function), Some(self.handle.subscribe(None)?)))
    }

    /// Ends a subscription of [`on`](Node::on). Does not wait for a running call of its function. If the subscription
    /// has already ended, nothing happens.
    #[doc(alias = "unsubscribe")]
    pub fn off(&self, id: SubscriptionId) {
        self.inner.shared.hub.remove_function(id);
    }

    /// Subscribes to the events of this node: returns a blocking iterator of what happens from now on.
    ///
    /// Every node reports each committed change once, in the order of revisions, and also changes of the leader and of
    /// connections. [`Notice::Resync`] and [`Notice::Lagged`] say that single changes were left out: read the store
    /// again with [`view`](Node::view).
    ///
    /// **Each write then wakes this program on its node**, and the leader tells that node of each write at once. If changes do not
    /// matter to you, use [`events_without_changes`](Node::events_without_changes).
    ///
    /// ```no_run
    /// use diskeyval_mio::{Event, Notice};
    ///
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), Box<dyn std::error::Error>> {
    /// for notice in node.events()? {
    ///     match notice {
    ///         Notice::Event(Event::Change(change)) => println!("{:?} = {:?}", change.key, change.value),
    ///         Notice::Resync { .. } | Notice::Lagged { .. } => println!("{} keys now", node.view()?.len()),
    ///         _ => {}
    ///     }
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The node has the maximum number of callbacks and event readers already
    /// ([`Limits::max_watchers`](crate::Limits)).
    #[doc(alias = "subscribe")]
    pub fn events(&self) -> Result<Events, TooManyWatchers> {
        self.handle.subscribe(Some(Backlog::default())).map(Events)
    }

    /// Subscribes to the events of this node, as [`events`](Node::events) does, but not to changes of keys. Use it to follow leaders
    /// and members: it costs writes nothing.
    ///
    /// # Errors
    /// As [`events`](Node::events).
    pub fn events_without_changes(&self) -> Result<Events, TooManyWatchers> {
        self.handle.subscribe(Some(Backlog::without_changes())).map(Events)
    }

    /// Returns the address on which this node listens. If port 0 was configured, it has the real port.
    pub fn local_addr(&self) -> SocketAddr {
        self.inner.local_addr
    }

    /// Returns the address of the monitor, if one is configured ([`Config::monitor`](crate::Config::monitor)). If port 0 was
    /// configured, it has the real port.
    pub fn monitor_addr(&self) -> Option<SocketAddr> {
        self.inner.ports.monitor_addr()
    }

    /// Returns the address for Redis clients, if one is configured ([`Config::redis`](crate::Config::redis)). If port 0 was
    /// configured, this has the real port.
    pub fn redis_addr(&self) -> Option<SocketAddr> {
        self.inner.ports.redis_addr()
    }

    /// Returns the address of the sentinel port, if one is configured ([`Redis::sentinel`](crate::Redis::sentinel)). If port 0 was
    /// configured, this has the real port.
    pub fn redis_sentinel_addr(&self) -> Option<SocketAddr> {
        self.inner.ports.redis_sentinel_addr()
    }

    /// Returns the peers from the configuration of this node. For the present members, use [`members`](Node::members).
    pub fn peers(&self) -> Vec<Peer> {
        self.handle.peers()
    }

    /// Returns `true` if this node is the Raft leader, as far as it knows. Does not wait.
    ///
    /// This is not a lock, because two nodes can return `true` for a while. For work that only one process may do,
    /// use [`campaign`](Node::campaign) or [`lock`](Node::lock).
    #[doc(alias = "isLeader")]
    pub fn is_leader(&self) -> bool {
        self.handle.shared().published.read(|news| news.is_leader)
    }

    /// Returns the id of the leader, or `None` if this node knows none. Does not wait.
    #[doc(alias = "leaderId")]
    pub fn leader_id(&self) -> Option<NodeId> {
        self.handle.leader_id()
    }

    /// Returns `true` if this node is an admitted member (voter or learner) and knows of no membership change in
    /// progress. Does not wait.
    ///
    /// For a readiness probe, use [`readiness`](Node::readiness) instead.
    pub fn ready(&self) -> bool {
        self.handle.ready()
    }

    /// Returns why the node halted by itself, or `None` if it did not. Does not wait.
    pub fn fault(&self) -> Option<Fault> {
        self.handle.shared().published.read(NodeState::fault)
    }

    /// Waits until this node knows a leader, and returns its id.
    ///
    /// Before your service takes traffic, use [`wait_serving`](Node::wait_serving) instead.
    ///
    /// # Errors
    /// - [`Refusal::NoQuorum`](crate::Refusal::NoQuorum): no leader was known in time. The error says what is wrong with each member.
    /// - [`Refusal::Stopped`](crate::Refusal::Stopped) or [`Refusal::Halted`](crate::Refusal::Halted): the node has stopped.
    pub fn wait_leader(&self, timeout: Duration) -> Result<NodeId, Error> {
        wait(self.handle.wait_leader(timeout))
    }

    /// Waits until this node has read its directory. [`start`](Node::start) does this by itself; call it after
    /// [`with_driver`](Node::with_driver).
    ///
    /// Before your service takes traffic, use [`wait_serving`](Node::wait_serving) instead.
    ///
    /// Returns `Ok` at once for a memory-only node, and also if the node is stopped meanwhile: later calls are then
    /// refused ([`Refusal::Stopped`](crate::Refusal::Stopped)).
    ///
    /// # Errors
    /// The files in the directory belong to another node or cluster, or cannot be read. The node has then stopped.
    pub fn wait_open(&self) -> Result<(), StorageFault> {
        wait(self.handle.wait_open())
    }

    /// Waits until this node is an admitted member and knows of no membership change in progress
    /// ([`ready`](Node::ready)). In a rolling restart, wait for this before you restart the next node.
    ///
    /// Before your service takes traffic, use [`wait_serving`](Node::wait_serving) instead.
    ///
    /// A node that joins an existing cluster is not ready before it was added with [`add_learner`](Node::add_learner).
    ///
    /// ```no_run
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// node.wait_ready(std::time::Duration::from_secs(10))?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// - [`Refusal::NotAdmitted`](crate::Refusal::NotAdmitted): the node was not ready in time. The error says what it waits for.
    /// - [`Refusal::Stopped`](crate::Refusal::Stopped) or [`Refusal::Halted`](crate::Refusal::Halted): the node has stopped.
    pub fn wait_ready(&self, timeout: Duration) -> Result<(), Error> {
        wait(self.handle.wait_ready(timeout))
    }

    /// Transfers leadership to `to`, or to the most up-to-date other voter if `None`. Works on any node. Returns once
    /// this node sees the new leader, or at once if `to` leads already.
    ///
    /// Writes wait meanwhile. If the other node has not taken over within an election timeout, the leader continues.
    ///
    /// ```no_run
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// node.transfer_leadership(None, std::time::Duration::from_secs(5))?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// - [`Refusal::NotTransferred`](crate::Refusal::NotTransferred): the leader stays. Its [`Hindrance`](crate::Hindrance) says why: for example, the
    ///   other node is not connected to the leader, or has not caught up.
    /// - [`Refusal::NoQuorum`](crate::Refusal::NoQuorum) or [`Refusal::NotAdmitted`](crate::Refusal::NotAdmitted): this node knew no leader in time.
    /// - [`Error::Unknown`]: leadership was not transferred in time, but may still move. You can repeat the call.
    #[doc(alias = "step_down")]
    #[doc(alias = "move_leader")]
    pub fn transfer_leadership(&self, to: Option<&NodeId>, timeout: Duration) -> Result<(), Error> {
        wait(self.handle.with_timeout(timeout).transfer_leadership(to))
    }
}
