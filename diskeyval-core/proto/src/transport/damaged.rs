//! Links to nodes with damaged files. They only carry the handshake, the member list and the reset
//! permission.

use alloc::vec::Vec;

use super::link::Link;
use super::{Dial, Peer, Service, Transport};
use crate::raft::{LeaderMessage, Outgoing};
use crate::types::{CloseReason, ClusterId, ConnId, Incarnation, NodeId};

impl Transport {
    /// Accepts connections as a damaged node. `cluster` is its cluster id, if it knows that.
    pub(crate) fn set_ready_as_damaged(
        &mut self,
        incarnation: Incarnation,
        cluster: Option<ClusterId>,
    ) {
        self.hello.damaged = true;
        self.hello.cluster = cluster;
        self.last_member_link = self.now;
        self.set_ready(incarnation);
    }

    /// Returns `true` if there was no link to a member for an election timeout. Provisional peers
    /// do not count.
    pub(crate) fn has_no_member_link(&self) -> bool {
        self.now.since(self.last_member_link) >= self.timeouts.election
    }

    /// Closes all links because the node continues with a new incarnation and a new boot id. It
    /// refuses connections until it is ready.
    pub(crate) fn restart(&mut self, boot: u128, why: CloseReason) {
        self.close_all(&why);
        self.delivered.clear();
        self.hello.damaged = false;
        self.hello.cluster = None;
        self.hello.boot = boot;
        self.set_not_ready(why);
    }

    /// Closes all links, and refuses connections until the node is [ready](Transport::set_ready)
    /// again.
    pub(crate) fn close_all(&mut self, why: &CloseReason) {
        let conns: Vec<ConnId> = self.links.keys().copied().collect();
        for conn in conns {
            self.close(conn, why.clone());
        }
        self.serve_clients(Some(why.clone()));
        self.idle = None;
        // Dials in progress are dropped, and their results are ignored.
        for peer in self.peers.values_mut() {
            if !matches!(peer.dial, Dial::At(_)) {
                peer.dial = Dial::At(self.now);
            }
        }
        self.set_not_ready(why.clone());
    }

    /// Returns `true` if there is a link to a member without damaged files.
    pub(super) fn takes_part(&self, peer: &Peer) -> bool {
        let link = peer.link.and_then(|conn| self.links.get(&conn));
        link.is_some_and(|link| !link.is_damaged())
    }

    /// Returns the link to a member, if it may carry this message.
    pub(super) fn link_for(&mut self, to: &NodeId, message: &Outgoing) -> Option<&mut Link> {
        let is_reset_permission =
            matches!(message, Outgoing::LeaderMessage(LeaderMessage::Offer { .. }, _));
        self.link_to(to).filter(|link| link.is_damaged() == is_reset_permission)
    }

    /// Returns the link to a member, if it may carry this service message and the peer's version
    /// supports it. Damaged nodes only get the member list.
    pub(super) fn link_for_service(&mut self, to: &NodeId, service: &Service) -> Option<&mut Link> {
        let is_for_all = matches!(service, Service::Members { .. });
        let version = service.version();
        self.link_to(to).filter(|link| (is_for_all || !link.is_damaged()) && link.speaks(version))
    }
}

#[cfg(test)]
mod tests;
