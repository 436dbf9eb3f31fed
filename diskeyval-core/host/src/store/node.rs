//! What only a node can do, not a client.

mod init;
mod members;
mod recovery;
mod status;

use std::time::Duration;

use diskeyval_proto::record::FlightRecording;
use diskeyval_proto::{BackupStream, Error, NodeId, Read};

use super::{Events, Store, kind};
use crate::api::notice::{Backlog, TooManyWatchers};

/// # Backups, events and leadership
impl<A> Store<kind::Node<A>> {
    /// Writes a snapshot of this node's state to its disk now, and returns its revision. Waits
    /// until the snapshot is durable; writes continue meanwhile.
    ///
    /// A node also writes snapshots by itself, to shorten its log. A memory-only node writes
    /// nothing, and shortens its log at once.
    ///
    /// # Errors
    /// - [`Error::Refused`]: this node has no data yet, or has stopped.
    /// - [`Error::Unknown`]: the snapshot was not finished within 10 minutes, or the time of
    ///   [`with_timeout`](Store::with_timeout), perhaps because the disk is full. The node
    ///   continues to write it.
    ///
    /// # Cancellation
    /// The snapshot is requested when the future is first polled. Dropping the future later does
    /// not stop it.
    #[doc(alias = "compact")]
    pub async fn snapshot(&self) -> Result<u64, Error> {
        self.handle.snapshot().await
    }

    /// Returns what the flight recorder has kept of the last minutes, also after the node has
    /// ended. It has no key and no value, and `diskeyval timeline` shows it. `None` if
    /// [`Limits::flight_bytes`](diskeyval_proto::Limits::flight_bytes) is 0.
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

    /// Returns a backup of all keys at one revision, as an iterator of its bytes. Writes continue
    /// meanwhile.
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
    /// As [`get`](Store::get).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    #[doc(alias = "snapshot")]
    pub async fn backup(&self, read: Read) -> Result<BackupStream, Error> {
        self.handle.backup(read).await
    }

    /// Subscribes to the events of this node: returns a stream of what happens from now on.
    ///
    /// Every node reports each committed change once, in the order of revisions, and also changes
    /// of the leader and of connections. [`Notice::Resync`](crate::Notice::Resync) and
    /// [`Notice::Lagged`](crate::Notice::Lagged) say that single changes were left out: read the
    /// store again with [`view`](Store::view).
    ///
    /// **Each write then wakes this program on its node**, and the leader tells that node of each
    /// write at once. If changes do not matter to you, use
    /// [`events_without_changes`](Store::events_without_changes).
    ///
    /// ```no_run
    /// use diskeyval_smol::{Event, Notice};
    ///
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), Box<dyn std::error::Error>> {
    /// let mut events = node.events()?;
    /// while let Some(notice) = events.next().await {
    ///     match notice {
    ///         Notice::Event(Event::Change(change)) => {
    ///             println!("{:?} = {:?}", change.key, change.value)
    ///         }
    ///         Notice::Resync { .. } | Notice::Lagged { .. } => {
    ///             println!("{} keys now", node.view().await?.len())
    ///         }
    ///         _ => {}
    ///     }
    /// }
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The node has the maximum number of event readers already
    /// ([`Limits::max_watchers`](diskeyval_proto::Limits)).
    #[doc(alias = "subscribe")]
    pub fn events(&self) -> Result<Events, TooManyWatchers> {
        Events::subscribe(&self.handle, Backlog::default())
    }

    /// Subscribes to the events of this node, as [`events`](Store::events) does, but not to changes
    /// of keys. Use it to follow leaders and members: it costs writes nothing.
    ///
    /// # Errors
    /// As [`events`](Store::events).
    pub fn events_without_changes(&self) -> Result<Events, TooManyWatchers> {
        Events::subscribe(&self.handle, Backlog::without_changes())
    }

    /// Transfers leadership to `to`, or to the most up-to-date other voter if `None`. Works on any
    /// node. Returns once this node sees the new leader, or at once if `to` leads already.
    ///
    /// Writes wait meanwhile. If the other node has not taken over within an election timeout, the
    /// leader continues.
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// node.transfer_leadership(None, std::time::Duration::from_secs(5)).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// - [`Refusal::NotTransferred`](diskeyval_proto::Refusal::NotTransferred): the leader stays.
    ///   Its [`Hindrance`](diskeyval_proto::Hindrance) says why: for example, the other node is not
    ///   connected to the leader, or has not caught up.
    /// - [`Refusal::NoQuorum`](diskeyval_proto::Refusal::NoQuorum) or
    ///   [`Refusal::NotAdmitted`](diskeyval_proto::Refusal::NotAdmitted): this node knew no leader
    ///   in time.
    /// - [`Error::Unknown`]: leadership was not transferred in time, but may still move. You can
    ///   repeat the call.
    ///
    /// # Cancellation
    /// The transfer is requested when the future is first polled. Dropping the future later does
    /// not withdraw it.
    #[doc(alias = "step_down")]
    #[doc(alias = "move_leader")]
    pub async fn transfer_leadership(
        &self,
        to: Option<&NodeId>,
        timeout: Duration,
    ) -> Result<(), Error> {
        self.handle.with_timeout(timeout).transfer_leadership(to).await
    }
}
