//! Recovery of a cluster that has lost its quorum, from the directory of one node.

use std::path::Path;

use diskeyval_core::Recovery;
use diskeyval_core::host::{self, RecoverError, Recovered};
use diskeyval_host::unblock;

/// The directory of a stopped node, from which a cluster can be restarted after it lost its quorum
/// for good (etcd: *force new cluster*). While this value exists, no node can start in the
/// directory.
///
/// **Use this only if a majority of the voters cannot come back, and for one node only.** Writes
/// that only the other nodes have are lost. Everything in this directory is kept, including writes
/// that were never acknowledged. The node becomes the only member of a new cluster; nodes of the
/// former cluster and this one refuse each other.
///
/// ```no_run
/// # async fn example() -> Result<(), diskeyval_smol::RecoverError> {
/// let found = diskeyval_smol::Recoverable::open("/var/lib/diskeyval/n3").await?;
/// println!("{:?}", found.report());
/// found.accept_data_loss().await?;
/// // Start the node as usual. It leads a cluster of its own.
/// # Ok(())
/// # }
/// ```
#[doc(alias = "force_new_cluster")]
#[derive(Debug)]
pub struct Recoverable(host::Recoverable);

impl Recoverable {
    /// Reads and verifies the directory, and changes nothing. If a file is corrupted, the part that
    /// can be verified counts; [`report`](Recoverable::report) lists what is left out.
    ///
    /// # Errors
    /// The directory cannot be read or is in use, it holds no data to recover, or its node is the
    /// only voter already.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing. Another thread may still finish the reading, and holds
    /// the directory until then.
    pub async fn open(dir: impl AsRef<Path>) -> Result<Recoverable, RecoverError> {
        let dir = dir.as_ref().to_path_buf();
        unblock(move || host::Recoverable::open(dir)).await.map(Recoverable)
    }

    /// Returns what the node would keep, and what is left out or may never have been acknowledged.
    pub fn report(&self) -> &Recovery {
        self.0.report()
    }

    /// Turns the directory into that of a new cluster with this node as its only member. Start the
    /// node afterwards as usual. The former files stay there under other names.
    ///
    /// After a crash at any time, the directory is either as before or completely converted.
    ///
    /// # Errors
    /// The disk has failed or is full.
    ///
    /// # Cancellation
    /// The recovery begins when the future is first polled. If the future is dropped later, another
    /// thread finishes the work, and holds the directory until then.
    pub async fn accept_data_loss(self) -> Result<Recovered, RecoverError> {
        unblock(move || self.0.accept_data_loss()).await
    }
}
