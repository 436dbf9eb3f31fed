//! What a replica knows and says about `init`, the operator's permission to found a cluster.
//!
//! A first start and the loss of all volumes look the same to the replicas, so only an operator can
//! tell them apart. The permission lasts while the call is pending, and is never stored.

use serde::{Deserialize, Serialize};

/// What a replica without permission says.
pub(crate) const NEEDS_INIT: &str = "this replica has found no cluster, and starts none by \
                                     itself. If there was one, bring its volumes back, or start \
                                     from a backup with `diskeyval init --from FILE`. For a \
                                     new one, run `diskeyval init` once, or call \
                                     `node.init()`; the command needs a directory, or the option \
                                     `control`";

/// What a node tells the others about its part in the start of a cluster.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
pub(crate) enum Intent {
    #[default]
    Nothing,
    /// The nodes may start an empty cluster.
    Bootstrap,
    /// This replica is going to start a cluster from a backup, so no other may start one.
    Restore,
    /// This replica only observes its cluster, and turns to a restored one once that serves.
    Observe,
}

/// The part of a replica in `init`.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct InitState {
    /// The replica lacks the option `bootstrap`.
    pub(crate) is_needed: bool,
    /// A call is pending at this replica.
    pub(crate) is_pending: bool,
    pub(crate) intent: Intent,
}
