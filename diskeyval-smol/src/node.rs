//! What only a node can do, not a client.

mod init;
mod knowledge;
mod members;
mod recovery;

use std::net::TcpListener;
use std::time::Duration;

use diskeyval_core::record::FlightRecording;
use diskeyval_core::{BackupStream, Config, Error, NodeId, Read};
use diskeyval_host::{Backlog, StartError, TooManyWatchers};

use crate::driver::Driver;
use crate::events::Events;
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
    ///
    /// # Cancellation
    /// As [`start`](Node::start).
    pub async fn start_on(listener: TcpListener, config: Config) -> Result<Node, StartError> {
        check_executor()?;
        Node::spawn(Node::with_driver_on(listener, config).await?).await
    }

    /// Creates a node and the future that runs it, for programs that spawn this future on an executor of their own. The
    /// node listens at once, and makes progress only while its [`Driver`] is polled.
    ///
    /// With `persistence`, [`wait_open`](Node::wait_open) returns whether the node could read its directory. Until
    /// then, [`stop`](Node::stop) cancels the start.
    ///
    /// # Errors
    /// The configuration is invalid, or the address or the directory cannot be used. The files in the directory are
    /// read later: their errors come from [`wait_open`](Node::wait_open).
    ///
    /// # Cancellation
    /// Dropping the future cancels the start and releases everything that it has opened.
    pub async fn with_driver(config: Config) -> Result<(Node, Driver), StartError> {
        let (node, driver) = start::start(None, config).await?;
        Ok((node, driver))
    }

    /// Creates a node on a listener that is already bound, as [`start_on`](Node::start_on) does, and leaves it to you
    /// to run it, as [`with_driver`](Node::with_driver) does.
    ///
    /// # Errors
    /// As [`with_driver`](Node::with_driver).
    ///
    /// # Cancellation
    /// As [`with_driver`](Node::with_driver).
    pub async fn with_driver_on(listener: TcpListener, config: Config) -> Result<(Node, Driver), StartError> {
        let (node, driver) = start::start(Some(listener), config).await?;
        Ok((node, driver))
    }

    /// Writes a snapshot of this node's state to its disk now, and returns its revision. Waits until the snapshot is
    /// durable; writes continue meanwhile.
    ///
    /// A node also writes snapshots by itself, to shorten its log. A memory-only node writes nothing, and shortens its
    /// log at once.
    ///
    /// # Errors
    /// - [`Error::Refused`]: this node has no data yet, or has stopped.
    /// - [`Error::Unknown`]: the snapshot was not finished within 10 minutes, or the time of
    ///   [`with_timeout`](Node::with_timeout), perhaps because the disk is full. The node continues to write it.
    ///
    /// # Cancellation
    /// The snapshot is requested when the future is first polled. Dropping the future later does not stop it.
    #[doc(alias = "compact")]
    pub async fn snapshot(&self) -> Result<u64, Error> {
        self.handle.snapshot().await
    }

    /// Returns what the flight recorder has kept of the last minutes, also after the node has ended. It has no key and no value,
    /// and `diskeyval timeline` shows it. `None` if [`Limits::flight_bytes`](crate::Limits::flight_bytes) is 0.
    ///
    /// ```
    /// # async fn example(node: &diskeyval_smol::Node) -> std::io::Result<()> {
    /// if let Some(recording) = node.record() {
    ///     smol::unblock(move || std::fs::write("node-1.flight", recording.to_bytes())).await?;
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
    /// use diskeyval_smol::{Read, save_backup};
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::BackupError> {
    /// let backup = node.backup(Read::Linearizable).await?;
    /// // Files block the thread.
    /// let revision = smol::unblock(|| save_backup(backup, "monday.dkv")).await?;
    /// println!("saved revision {revision}");
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// As [`get`](Node::get).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    #[doc(alias = "snapshot")]
    pub async fn backup(&self, read: Read) -> Result<BackupStream, Error> {
        self.handle.backup(read).await
    }

    /// Subscribes to the events of this node: returns a stream of what happens from now on.
    ///
    /// Every node reports each committed change once, in the order of revisions, and also changes of the leader and of
    /// connections. [`Notice::Resync`](crate::Notice::Resync) and [`Notice::Lagged`](crate::Notice::Lagged) say that
    /// single changes were left out: read the store again with [`view`](Node::view).
    ///
    /// **Each write then wakes this program on its node**, and the leader tells that node of each write at once. If changes do not
    /// matter to you, use [`events_without_changes`](Node::events_without_changes).
    ///
    /// ```no_run
    /// use diskeyval_smol::{Event, Notice};
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), Box<dyn std::error::Error>> {
    /// let mut events = node.events()?;
    /// while let Some(notice) = events.next().await {
    ///     match notice {
    ///         Notice::Event(Event::Change(change)) => println!("{:?} = {:?}", change.key, change.value),
    ///         Notice::Resync { .. } | Notice::Lagged { .. } => println!("{} keys now", node.view().await?.len()),
    ///         _ => {}
    ///     }
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The node has the maximum number of event readers already ([`Limits::max_watchers`](crate::Limits)).
    #[doc(alias = "subscribe")]
    pub fn events(&self) -> Result<Events, TooManyWatchers> {
        self.handle
            .subscribe(Some(Backlog::default()))
            .map(|subscription| Events { subscription, handle: self.handle.clone() })
    }

    /// Subscribes to the events of this node, as [`events`](Node::events) does, but not to changes of keys. Use it to follow leaders
    /// and members: it costs writes nothing.
    ///
    /// # Errors
    /// As [`events`](Node::events).
    pub fn events_without_changes(&self) -> Result<Events, TooManyWatchers> {
        self.handle
            .subscribe(Some(Backlog::without_changes()))
            .map(|subscription| Events { subscription, handle: self.handle.clone() })
    }

    /// Transfers leadership to `to`, or to the most up-to-date other voter if `None`. Works on any node. Returns once
    /// this node sees the new leader, or at once if `to` leads already.
    ///
    /// Writes wait meanwhile. If the other node has not taken over within an election timeout, the leader continues.
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// node.transfer_leadership(None, std::time::Duration::from_secs(5)).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// - [`Refusal::NotTransferred`](crate::Refusal::NotTransferred): the leader stays. Its
    ///   [`Hindrance`](crate::Hindrance) says why: for example, the other node is not connected to the leader, or has
    ///   not caught up.
    /// - [`Refusal::NoQuorum`](crate::Refusal::NoQuorum) or [`Refusal::NotAdmitted`](crate::Refusal::NotAdmitted): this
    ///   node knew no leader in time.
    /// - [`Error::Unknown`]: leadership was not transferred in time, but may still move. You can repeat the call.
    ///
    /// # Cancellation
    /// The transfer is requested when the future is first polled. Dropping the future later does not withdraw it.
    #[doc(alias = "step_down")]
    #[doc(alias = "move_leader")]
    pub async fn transfer_leadership(&self, to: Option<&NodeId>, timeout: Duration) -> Result<(), Error> {
        self.handle.with_timeout(timeout).transfer_leadership(to).await
    }
}

/// Checks that the executor of smol has a thread: without one, a node would never run.
pub(crate) fn check_executor() -> Result<(), StartError> {
    let threads = std::env::var("SMOL_THREADS").ok().and_then(|threads| threads.parse::<i32>().ok());
    if threads.is_none_or(|threads| threads > 0) {
        return Ok(());
    }
    let why = "the variable SMOL_THREADS gives smol's executor no thread: unset it, set it to 1 or more, or have another \
               executor poll the driver (`Node::with_driver`)";
    Err(StartError::io("drive the node", std::io::Error::other(why)))
}
