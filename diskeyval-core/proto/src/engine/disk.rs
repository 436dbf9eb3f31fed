//! The directory of a node: how it is opened, what happens if it is damaged, and how fast it is.

pub(super) mod damaged;
pub(super) mod opening;
pub(super) mod slow_disks;

#[cfg(any(test, feature = "inspect"))]
use alloc::vec::Vec;

#[cfg(any(test, feature = "inspect"))]
use crate::store::Record;
use slow_disks::DiskTimes;

/// The directory of this node, as far as the log does not manage it.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Disk {
    /// How many bytes the files of this node can take, from the last
    /// [`Input::Volume`](crate::Input::Volume).
    pub(super) volume: Option<u64>,
    /// The number of the next disk operation.
    pub(super) next_op: u64,
    /// How long fsyncs take, for the status.
    pub(super) times: DiskTimes,
    /// The records that were read from the storage.
    #[cfg(any(test, feature = "inspect"))]
    pub(super) records_at_open: Option<Vec<Record>>,
}
