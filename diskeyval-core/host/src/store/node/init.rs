//! The start of a new cluster.

use diskeyval_proto::{Backup, Error, Recovery};

use crate::store::{Store, kind};

/// # Starting a cluster
impl<A> Store<kind::Node<A>> {
    /// Starts a new, empty cluster, and waits until it serves. Returns `false`, and changes
    /// nothing, if there is a cluster already.
    ///
    /// Nodes cannot tell their first start from the loss of all their directories, so they wait for
    /// this call, or for `diskeyval init`. Make it once, at any one node, when an operator asks
    /// for it. **A program that calls it at each start serves an empty cluster after such a loss**,
    /// as with [`Config::bootstrap`](diskeyval_proto::Config::bootstrap).
    ///
    /// The first revision follows from the time of day, so fencing tokens keep rising through such
    /// a loss. Running clients and observers do not follow an empty cluster.
    ///
    /// All fixed members must run, or with discovery as many replicas as there shall be voters, and
    /// all that the name lists. The call waits for that for 60 s, unless
    /// [`with_timeout`](Store::with_timeout) sets another limit.
    ///
    /// # Errors
    /// - [`Refusal::NotInitialized`](diskeyval_proto::Refusal::NotInitialized): a node is missing
    ///   or silent, this one is set to `join`, or its directory has known a cluster.
    /// - [`Error::Unknown`]: the cluster did not serve in time, and may still start. Repeat the
    ///   call.
    ///
    /// # Cancellation
    /// Dropping the future withdraws the permission. A cluster that has begun to start goes on.
    #[doc(alias = "bootstrap")]
    pub async fn init(&self) -> Result<bool, Error> {
        self.handle.init().await
    }

    /// Starts a new cluster with the keys of a backup, after replicas with discovery have lost all
    /// their data. Fixed members use [`restore`](crate::restore).
    ///
    /// New revisions follow from the time of day, and are above those of the former cluster, so
    /// fencing tokens stay valid. The time since the date of the backup counts ([`Backup::as_of`]).
    /// No lock is granted for 60 s ([`Backup::with_lock_wait`]).
    ///
    /// The call waits as [`init`](Store::init) does, and for 10 s at least, in which the other
    /// replicas learn of it. This replica is the only voter at first. The call succeeds once the
    /// others vote. If they do not within its time limit, it ends as `Unknown`, and the copies go
    /// on.
    ///
    /// # Errors
    /// As [`init`](Store::init). It is also refused if there is a cluster, or if another replica
    /// starts one from a backup.
    ///
    /// # Cancellation
    /// Dropping the future withdraws the request, unless the node is writing the backup already.
    #[doc(alias = "load")]
    #[doc(alias = "restore")]
    pub async fn init_from(&self, backup: Backup) -> Result<Recovery, Error> {
        self.handle.init_from(backup).await
    }
}
