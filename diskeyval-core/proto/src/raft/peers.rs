//! What the links to other members have shown. `links.rs` keeps it up to date.

use crate::small::{SmallMap, SmallSet};
use crate::types::{Incarnation, NodeId};

/// What this node knows about the peers to which it has a link (a connection).
#[derive(Clone, Debug, Hash)]
pub(super) struct LinkedPeers {
    /// The incarnation at the other end of each link.
    pub(super) links: SmallMap<NodeId, Incarnation>,
    /// Linked members that have damaged files and do not take part.
    pub(super) damaged: SmallSet<NodeId>,
    /// Linked members whose disks are full.
    pub(super) full: SmallSet<NodeId>,
    /// Linked members whose programs watch for changes.
    pub(super) watching: SmallSet<NodeId>,
    /// Linked members that have declared that they use no lease reads.
    pub(super) without_lease_reads: SmallSet<NodeId>,
    /// The protocol version at the last link to each peer.
    pub(super) versions: SmallMap<NodeId, u16>,
}

impl LinkedPeers {
    pub(super) fn new() -> LinkedPeers {
        LinkedPeers {
            links: SmallMap::new(),
            damaged: SmallSet::new(),
            full: SmallSet::new(),
            watching: SmallSet::new(),
            without_lease_reads: SmallSet::new(),
            versions: SmallMap::new(),
        }
    }

    /// Forgets all that lasts only as long as the link to a peer.
    pub(super) fn on_link_down(&mut self, peer: &NodeId) {
        self.links.remove(peer);
        self.damaged.remove(peer);
        self.full.remove(peer);
        self.watching.remove(peer);
        self.without_lease_reads.remove(peer);
    }
}
