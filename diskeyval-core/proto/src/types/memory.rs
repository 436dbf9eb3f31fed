//! The memory of a process, as the operating system counts it.

use serde::{Deserialize, Serialize};

/// The memory that the process of a node uses, with the program that embeds the node. Adapters
/// measure it on Linux.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
pub struct MemoryUsage {
    /// Resident memory of the process, without mapped files.
    #[doc(alias = "rss")]
    pub resident_bytes: usize,
    /// What the cgroup counts, without the file cache. `None` if no cgroup limits the process.
    pub cgroup_bytes: Option<usize>,
    /// What is left until the nearest limit.
    pub available_bytes: usize,
}
