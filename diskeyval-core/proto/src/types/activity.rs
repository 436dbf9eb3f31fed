//! The part of a status that only commands, metrics and the log use.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::string::String;

/// What goes on at a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Activity {
    /// The locks of the cluster that are held. Only an answer to the program has the figures of
    /// locks.
    pub locks: usize,
    /// The processes that wait for them.
    pub lock_waiters: usize,
    /// Since which revision the longest holder has its lock; and the same among the locks that have
    /// waiters.
    pub longest_held: [Option<u64>; 2],
    /// For the token of each holder that has waited, the revision at which its turn came.
    pub(crate) handovers: BTreeMap<u64, u64>,
    /// The processes of this node's remote clients, by their leases. Only an answer to the program
    /// has them.
    pub processes: BTreeMap<u64, String>,
    /// The latest locks that remote clients have taken from their holders: the revision, the
    /// client, and the key of the holder.
    pub forced_releases: VecDeque<(u64, String, String)>,
    /// The watches that wait at this node.
    pub watches: usize,
    /// The connections of remote clients, of observers, and of Redis clients.
    pub connections: [usize; 3],
    /// The bytes that the files of the node can take.
    pub volume_bytes: Option<u64>,
    /// When the node has started, since 1970. Only an answer to the program has it.
    pub started_at: Option<core::time::Duration>,
    /// The absolute path of its directory.
    pub directory: Option<String>,
    /// For a minute, no replica has changed its secrets.
    pub(crate) are_secrets_settled: bool,
}

impl Activity {
    /// Returns the revision since which the holder with this token has its lock.
    pub(crate) fn held_since(&self, token: u64) -> u64 {
        self.handovers.get(&token).copied().unwrap_or(token)
    }
}
