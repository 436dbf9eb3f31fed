//! Recovery of a cluster that has lost its quorum, from one running node.

use std::time::Duration;

use diskeyval_proto::{Error, Recovery};

use crate::store::{Store, kind};

/// # Disaster recovery
impl<A> Store<kind::Node<A>> {
    /// Restarts the cluster from this node alone, after its quorum was lost for good (etcd: *force
    /// new cluster*). Returns what was kept, and which part of it may never have been acknowledged.
    ///
    /// **Use this only if a majority of the voters cannot come back, and on one node only.** Writes
    /// that only the other nodes have are lost. This node becomes the only member of a new cluster;
    /// nodes of the former cluster and this one refuse each other.
    ///
    /// New revisions start far above the old ones, so fencing tokens stay valid. Event readers get
    /// [`Event::Resync`](diskeyval_proto::Event::Resync) and must read the store again. Add other
    /// nodes with [`add_learner`](Store::add_learner).
    ///
    /// This also works on a running node with a corrupted file, and keeps what can be verified. For
    /// a node that does not run, use [`Recoverable`](crate::Recoverable).
    ///
    /// # Errors
    /// - [`Refusal::NothingToRecover`](diskeyval_proto::Refusal::NothingToRecover): this node knows
    ///   a leader, is the only voter already, or has no data; or its disk has no room for the
    ///   snapshot.
    /// - [`Error::Unknown`]: the recovery was not durable in time, or before the node stopped.
    ///   Repeat the call to find out whether it succeeded.
    ///
    /// # Cancellation
    /// The recovery begins when the future is first polled. Dropping the future later does not stop
    /// it.
    #[doc(alias = "unsafe_recover")]
    #[doc(alias = "force_new_cluster")]
    pub async fn recover_accepting_data_loss(&self, timeout: Duration) -> Result<Recovery, Error> {
        self.handle.with_timeout(timeout).recover_accepting_data_loss().await
    }
}
