//! The calls that only a node has.

use std::net::SocketAddr;
use std::time::Duration;

#[cfg(doc)]
use diskeyval_core::host::store::Store as Async;
use diskeyval_core::host::{Notice, TooManyWatchers, wait};
use diskeyval_core::record::FlightRecording;
use diskeyval_core::{
    Address, Backup, BackupStream, Error, Fault, Member, MemberChange, MemberStatus, NodeId, Peer,
    Read, Recovery, StorageFault,
};

use super::Node;
use crate::{Events, Pending, SubscriptionId};

/// # Backups, events and status
impl Node {
    /// Writes a snapshot of this node's state to its disk now, and returns its revision.
    /// [Details](Async::snapshot)
    #[doc(alias = "compact")]
    pub fn snapshot(&self) -> Result<u64, Error> {
        wait(self.store.snapshot())
    }

    /// Returns what the flight recorder has kept of the last minutes. [Details](Async::record)
    pub fn record(&self) -> Option<FlightRecording> {
        self.store.record()
    }

    /// Returns a backup of all keys at one revision, as an iterator of its bytes.
    /// [Details](Async::backup)
    #[doc(alias = "snapshot")]
    pub fn backup(&self, read: Read) -> Result<BackupStream, Error> {
        wait(self.store.backup(read))
    }

    /// Calls `function` for each event from now on, and returns an id for [`off`](Node::off). The
    /// events are those of [`events`](Node::events).
    ///
    /// All callbacks of a node run on its thread `dkv-<id>-events`, one after the other, so a slow
    /// one delays the others. It delays the node by 2 ms at most ([threads](Node#threads)).
    /// Callbacks can call the node, including [`off`](Node::off). If one panics, the panic is
    /// logged and its subscription ends.
    ///
    /// A callback that holds a handle of its own node keeps the node running until
    /// [`end`](Node::end).
    ///
    /// # Errors
    /// The node has the maximum number of callbacks and event readers already
    /// ([`Limits::max_watchers`](crate::Limits)).
    #[doc(alias = "subscribe")]
    pub fn on(
        &self,
        function: impl FnMut(&Notice) + Send + 'static,
    ) -> Result<SubscriptionId, TooManyWatchers> {
        Ok(self.threads.hub.add_function(Box::new(function), Some(self.handle().subscribe(None)?)))
    }

    /// Ends a subscription of [`on`](Node::on). Does not wait for a running call of its function.
    /// If the subscription has already ended, nothing happens.
    #[doc(alias = "unsubscribe")]
    pub fn off(&self, id: SubscriptionId) {
        self.threads.hub.remove_function(id);
    }

    /// Returns a blocking iterator of the events of this node from now on. [Details](Async::events)
    #[doc(alias = "subscribe")]
    pub fn events(&self) -> Result<Events, TooManyWatchers> {
        self.store.events().map(Events)
    }

    /// Returns the events of this node, without the changes of keys.
    /// [Details](Async::events_without_changes)
    pub fn events_without_changes(&self) -> Result<Events, TooManyWatchers> {
        self.store.events_without_changes().map(Events)
    }

    /// Returns the address on which this node listens. [Details](Async::local_addr)
    pub fn local_addr(&self) -> SocketAddr {
        self.store.local_addr()
    }

    /// Returns the address of the monitor, if one is configured. [Details](Async::monitor_addr)
    pub fn monitor_addr(&self) -> Option<SocketAddr> {
        self.store.monitor_addr()
    }

    /// Returns the address for Redis clients, if one is configured. [Details](Async::redis_addr)
    pub fn redis_addr(&self) -> Option<SocketAddr> {
        self.store.redis_addr()
    }

    /// Returns the address of the sentinel port, if one is configured.
    /// [Details](Async::redis_sentinel_addr)
    pub fn redis_sentinel_addr(&self) -> Option<SocketAddr> {
        self.store.redis_sentinel_addr()
    }

    /// Returns the peers from the configuration of this node. [Details](Async::peers)
    pub fn peers(&self) -> Vec<Peer> {
        self.store.peers()
    }

    /// Returns `true` if this node is the Raft leader, as far as it knows. This is not a lock.
    /// [Details](Async::is_leader)
    #[doc(alias = "isLeader")]
    pub fn is_leader(&self) -> bool {
        self.store.is_leader()
    }

    /// Returns the id of the leader, or `None` if this node knows none. [Details](Async::leader_id)
    #[doc(alias = "leaderId")]
    pub fn leader_id(&self) -> Option<NodeId> {
        self.store.leader_id()
    }

    /// Returns `true` if this node is admitted, and knows of no membership change in progress.
    /// [Details](Async::ready)
    pub fn ready(&self) -> bool {
        self.store.ready()
    }

    /// Returns why the node halted by itself, or `None` if it did not. [Details](Async::fault)
    pub fn fault(&self) -> Option<Fault> {
        self.store.fault()
    }

    /// Waits until this node knows a leader, and returns its id. [Details](Async::wait_leader)
    pub fn wait_leader(&self, timeout: Duration) -> Result<NodeId, Error> {
        wait(self.store.wait_leader(timeout))
    }

    /// Waits until this node has read its directory. [Details](Async::wait_open)
    pub fn wait_open(&self) -> Result<(), StorageFault> {
        wait(self.store.wait_open())
    }

    /// Waits until this node is [ready](Node::ready). [Details](Async::wait_ready)
    pub fn wait_ready(&self, timeout: Duration) -> Result<(), Error> {
        wait(self.store.wait_ready(timeout))
    }

    /// Transfers leadership to `to`, or to the most up-to-date other voter if `None`.
    /// [Details](Async::transfer_leadership)
    #[doc(alias = "step_down")]
    #[doc(alias = "move_leader")]
    pub fn transfer_leadership(&self, to: Option<&NodeId>, timeout: Duration) -> Result<(), Error> {
        wait(self.store.transfer_leadership(to, timeout))
    }
}

/// # Starting a cluster
impl Node {
    /// Starts a new, empty cluster. **Do not call this at each start.** [Details](Async::init)
    #[doc(alias = "bootstrap")]
    pub fn init(&self) -> Result<bool, Error> {
        wait(self.store.init())
    }

    /// Starts a new cluster with the keys of a backup. [Details](Async::init_from)
    #[doc(alias = "load")]
    #[doc(alias = "restore")]
    pub fn init_from(&self, backup: Backup) -> Result<Recovery, Error> {
        wait(self.store.init_from(backup))
    }
}

/// # Members
impl Node {
    /// Replaces the set of voters. [Details](Async::reconfigure)
    #[doc(alias = "setPeers")]
    #[doc(alias = "set_voters")]
    pub fn reconfigure(&self, members: impl IntoIterator<Item = Member>) -> Result<u64, Error> {
        wait(self.store.reconfigure(members))
    }

    /// Adds a node that receives all data, but does not vote. [Details](Async::add_learner)
    #[doc(alias = "member_add")]
    pub fn add_learner(&self, member: Member) -> Result<u64, Error> {
        wait(self.store.add_learner(member))
    }

    /// Makes a learner a voter, once it has caught up. [Details](Async::promote)
    #[doc(alias = "member_promote")]
    pub fn promote(&self, node: &NodeId) -> Result<u64, Error> {
        wait(self.store.promote(node))
    }

    /// Removes a voter or a learner, which may be the leader or this node, and need not run.
    /// [Details](Async::remove)
    #[doc(alias = "member_remove")]
    pub fn remove(&self, node: &NodeId) -> Result<u64, Error> {
        wait(self.store.remove(node))
    }

    /// Removes this node from its cluster, and then ends it. [Details](Async::leave)
    pub fn leave(&self) {
        self.handle().leave();
        self.end();
    }

    /// Sets the address at which the other members connect to a node.
    /// [Details](Async::update_address)
    #[doc(alias = "member_update")]
    pub fn update_address(&self, node: &NodeId, address: Address) -> Result<u64, Error> {
        wait(self.store.update_address(node, address))
    }

    /// Requests a membership change and returns at once. [Details](Async::submit_change)
    pub fn submit_change(&self, change: MemberChange) -> Pending<u64> {
        self.pending(self.handle().change(change))
    }

    /// Returns the members as this node knows them. [Details](Async::members)
    #[doc(alias = "member_list")]
    #[doc(alias = "getPeers")]
    pub fn members(&self) -> Result<Vec<MemberStatus>, Error> {
        wait(self.store.members())
    }
}

/// # Disaster recovery
impl Node {
    /// Restarts the cluster from this node alone. **Writes that only other nodes have are lost.**
    /// [Details](Async::recover_accepting_data_loss)
    #[doc(alias = "unsafe_recover")]
    #[doc(alias = "force_new_cluster")]
    pub fn recover_accepting_data_loss(&self, timeout: Duration) -> Result<Recovery, Error> {
        wait(self.store.recover_accepting_data_loss(timeout))
    }
}
