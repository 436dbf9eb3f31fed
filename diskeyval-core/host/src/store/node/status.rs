//! The status of a node: its state, its leader and its peers.

use std::net::SocketAddr;
use std::time::Duration;

use diskeyval_proto::{Error, Fault, NodeId, Peer, StorageFault};

use crate::adapter::NO_ADDRESS;
use crate::driver::node_state::NodeState;
use crate::store::{Store, kind};

/// # Status
impl<A> Store<kind::Node<A>> {
    /// Returns the address on which this node listens. If port 0 was configured, it has the real
    /// port.
    pub fn local_addr(&self) -> SocketAddr {
        self.owner.as_ref().map_or(NO_ADDRESS, |owner| owner.local_addr)
    }

    /// Returns the address of the monitor, if one is configured
    /// ([`Config::monitor`](diskeyval_proto::Config::monitor)). If port 0 was configured, it has
    /// the real port.
    pub fn monitor_addr(&self) -> Option<SocketAddr> {
        self.owner.as_ref()?.ports.monitor_addr()
    }

    /// Returns the address for Redis clients, if one is configured
    /// ([`Config::redis`](diskeyval_proto::Config::redis)). If port 0 was configured, this has the
    /// real port.
    pub fn redis_addr(&self) -> Option<SocketAddr> {
        self.owner.as_ref()?.ports.redis_addr()
    }

    /// Returns the address of the sentinel port, if one is configured
    /// ([`Redis::sentinel`](diskeyval_proto::Redis::sentinel)). If port 0 was configured, this has
    /// the real port.
    pub fn redis_sentinel_addr(&self) -> Option<SocketAddr> {
        self.owner.as_ref()?.ports.redis_sentinel_addr()
    }

    /// Returns the peers from the configuration of this node. For the present members, use
    /// [`members`](Store::members).
    pub fn peers(&self) -> Vec<Peer> {
        self.handle.peers()
    }

    /// Returns `true` if this node is the Raft leader, as far as it knows. Does not wait.
    ///
    /// This is not a lock, because two nodes can return `true` for a while. For work that only one
    /// process may do, use [`campaign`](Store::campaign) or [`lock`](Store::lock).
    #[doc(alias = "isLeader")]
    pub fn is_leader(&self) -> bool {
        self.handle.shared().published.read(|state| state.is_leader)
    }

    /// Returns the id of the leader, or `None` if this node knows none. Does not wait.
    #[doc(alias = "leaderId")]
    pub fn leader_id(&self) -> Option<NodeId> {
        self.handle.leader_id()
    }

    /// Returns `true` if this node is an admitted member (voter or learner) and knows of no
    /// membership change in progress. Does not wait.
    ///
    /// For a readiness probe, use [`readiness`](Store::readiness) instead.
    pub fn ready(&self) -> bool {
        self.handle.ready()
    }

    /// Returns why the node halted by itself, or `None` if it did not. Does not wait.
    pub fn fault(&self) -> Option<Fault> {
        self.handle.shared().published.read(NodeState::fault)
    }

    /// Waits until this node has read its directory. [`start`](Store::start) does this by itself;
    /// call it after [`with_driver`](Store::with_driver).
    ///
    /// Before your service takes traffic, use [`wait_serving`](Store::wait_serving) instead.
    ///
    /// Returns `Ok` at once for a memory-only node, and also if the node is stopped meanwhile:
    /// later calls are then refused ([`Refusal::Stopped`](diskeyval_proto::Refusal::Stopped)).
    ///
    /// # Errors
    /// The files in the directory belong to another node or cluster, or cannot be read. The node
    /// has then stopped.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn wait_open(&self) -> Result<(), StorageFault> {
        self.handle.wait_open().await
    }

    /// Waits until this node knows a leader, and returns its id.
    ///
    /// Before your service takes traffic, use [`wait_serving`](Store::wait_serving) instead.
    ///
    /// # Errors
    /// - [`Refusal::NoQuorum`](diskeyval_proto::Refusal::NoQuorum): no leader was known in time.
    ///   The error says what is wrong with each member.
    /// - [`Refusal::Stopped`](diskeyval_proto::Refusal::Stopped) or
    ///   [`Refusal::Halted`](diskeyval_proto::Refusal::Halted): the node has stopped.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn wait_leader(&self, timeout: Duration) -> Result<NodeId, Error> {
        self.handle.wait_leader(timeout).await
    }

    /// Waits until this node is an admitted member and knows of no membership change in progress
    /// ([`ready`](Store::ready)). In a rolling restart, wait for this before you restart the next
    /// node.
    ///
    /// Before your service takes traffic, use [`wait_serving`](Store::wait_serving) instead.
    ///
    /// A node that joins an existing cluster is not ready before it was added with
    /// [`add_learner`](Store::add_learner).
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// node.wait_ready(std::time::Duration::from_secs(10)).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// - [`Refusal::NotAdmitted`](diskeyval_proto::Refusal::NotAdmitted): the node was not ready in
    ///   time. The error says what it waits for.
    /// - [`Refusal::Stopped`](diskeyval_proto::Refusal::Stopped) or
    ///   [`Refusal::Halted`](diskeyval_proto::Refusal::Halted): the node has stopped.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn wait_ready(&self, timeout: Duration) -> Result<(), Error> {
        self.handle.wait_ready(timeout).await
    }
}
