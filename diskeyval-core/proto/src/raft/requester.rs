//! Who waits for the result of a read, a leadership transfer or a membership change.

use crate::types::NodeId;

/// The origin of a request to the leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Requester {
    /// This node itself, with the number of its request.
    Own(u64),
    /// A follower, with the number of its request.
    Peer(NodeId, u64),
}

impl Requester {
    /// Returns `true` if both requests come from the same node.
    pub(super) fn is_of_same_node(&self, other: &Requester) -> bool {
        match (self, other) {
            (Requester::Own(_), Requester::Own(_)) => true,
            (Requester::Peer(peer, _), Requester::Peer(other, _)) => peer == other,
            (Requester::Own(_), Requester::Peer(..)) | (Requester::Peer(..), Requester::Own(_)) => {
                false
            }
        }
    }

    pub(super) fn is_peer(&self, id: &NodeId) -> bool {
        matches!(self, Requester::Peer(peer, _) if peer == id)
    }
}
