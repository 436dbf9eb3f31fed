//! Read access to peers and links.

use alloc::string::{String, ToString};
use core::fmt;

use super::client_wire::CLIENT_VERSIONS;
use super::wire::VERSIONS;
use super::{PeerState, Transport, link};
use crate::identity::Identity;
use crate::raft::ReconfigureError;
use crate::types::{Address, CloseReason, DialError, NodeId};

/// The state of a peer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PeerView<'m> {
    pub(crate) id: &'m NodeId,
    /// The next address to dial; `None` if only the peer can dial.
    pub(crate) address: Option<&'m Address>,
    pub(crate) linked: bool,
    pub(crate) trouble: Option<&'m Trouble>,
    pub(crate) state: PeerState,
}

impl PeerView<'_> {
    /// Says why the peer has no link.
    pub(crate) fn describe_trouble(&self) -> String {
        describe(self.trouble)
    }
}

fn describe(trouble: Option<&Trouble>) -> String {
    trouble.map_or_else(|| "not reached yet".into(), ToString::to_string)
}

/// Why a peer has no link, or does not take part.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Trouble {
    Dial(DialError),
    Closed(CloseReason),
    Damaged,
    /// Discovery does not list its address, so it is not dialled.
    NotListed,
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Trouble::Dial(why) => why.fmt(f),
            Trouble::Closed(why) => why.fmt(f),
            Trouble::Damaged => f.write_str("a file of it is corrupted, and it does not take part"),
            Trouble::NotListed => f.write_str("the name does not lead to it"),
        }
    }
}

/// What the connections hold in memory, for comparison with the limits.
#[cfg(any(test, feature = "inspect"))]
#[derive(Default)]
pub(crate) struct Burden {
    pub(crate) unsent: usize,
    pub(crate) unread: usize,
    pub(crate) strangers: usize,
    pub(crate) by_one: usize,
    pub(crate) stuck: usize,
    pub(crate) outdated: usize,
}

impl Transport {
    /// Returns what the connections hold in memory.
    #[cfg(any(test, feature = "inspect"))]
    pub(crate) fn burden(&self) -> Burden {
        let mut burden = Burden::default();
        for link in self.links.values() {
            burden.unsent = burden.unsent.max(link.unsent + link.out.len());
            burden.unread = burden.unread.max(link.unread());
            burden.stuck += usize::from(link.stuck_for(self.now) >= self.timeouts.rpc);
            burden.outdated += usize::from(link.is_over(self.now));
            if !link.dialled_by_us {
                burden.strangers += usize::from(link.partner().is_none());
                burden.by_one = burden.by_one.max(self.inbound_from(&link.who));
            }
        }
        burden
    }

    /// Returns how many bytes wait for the end of the turn.
    pub(crate) fn queued(&self) -> usize {
        self.links.values().map(|link| link.out.len()).sum()
    }

    pub(crate) fn is_linked(&self, peer: &NodeId) -> bool {
        self.peers.get(peer).is_some_and(|peer| self.takes_part(peer))
    }

    /// Returns the boot id of a linked member.
    pub(crate) fn boot_of(&self, peer: &NodeId) -> Option<u128> {
        self.partner_of(peer).map(|partner| partner.boot)
    }

    /// Returns the highest protocol version of this node.
    pub(crate) fn highest_version(&self) -> u16 {
        self.hello.versions.1
    }

    /// Returns the highest version of the messages of clients and observers that this node speaks.
    pub(crate) fn highest_client_version(&self) -> u16 {
        if self.highest_version() < VERSIONS.1 { CLIENT_VERSIONS.0 } else { CLIENT_VERSIONS.1 }
    }

    /// Returns the protocol version of the link to a member.
    pub(crate) fn version_of(&self, peer: &NodeId) -> u16 {
        self.partner_of(peer).map_or(0, |partner| partner.version)
    }

    /// Returns why a node that is no member was refused, if that was for its version.
    pub(crate) fn version_refusal(&self) -> Option<String> {
        self.reported_refusals.iter().find_map(|refusal| match refusal {
            (Identity::Node(id), why @ CloseReason::Version { .. }) => {
                Some(alloc::format!("{id}: {why}"))
            }
            _ => None,
        })
    }

    /// Returns the leader priority of a linked member.
    pub(crate) fn priority_of(&self, peer: &NodeId) -> Option<u8> {
        self.partner_of(peer).map(|partner| partner.leader_priority)
    }

    /// Returns the address that a linked member reports.
    pub(crate) fn address_of(&self, peer: &NodeId) -> Option<Address> {
        self.partner_of(peer).and_then(|partner| partner.address.clone())
    }

    /// Returns the problem of the node that prevents a membership change; empty if there is none.
    pub(crate) fn in_the_way(&self, why: &ReconfigureError) -> String {
        let ReconfigureError::Unlinked(node) = why else { return String::new() };
        describe(self.peers.get(node).and_then(|peer| peer.trouble.as_ref()))
    }

    /// Returns `true` if a member has no link, and its machine has refused the last dial. Its
    /// process is gone then, not paused.
    pub(crate) fn is_gone(&self, peer: &NodeId) -> bool {
        self.peers.get(peer).is_some_and(|peer| {
            peer.link.is_none() && peer.trouble == Some(Trouble::Dial(DialError::Refused))
        })
    }

    /// Returns `true` if the connection to a member has ended, and no dial has been tried since.
    pub(crate) fn awaits_dial(&self, peer: &NodeId) -> bool {
        self.peers.get(peer).is_some_and(|peer| {
            peer.link.is_none()
                && matches!((peer.dial, peer.dials.next()), (super::Dial::At(_), Some(_)))
                && !matches!(peer.trouble, Some(Trouble::Dial(_)))
        })
    }

    pub(super) fn partner_of(&self, peer: &NodeId) -> Option<&link::Partner> {
        self.links.get(&self.peers.get(peer)?.link?)?.partner()
    }

    /// Returns all peers.
    pub(crate) fn peers(&self) -> impl Iterator<Item = PeerView<'_>> + Clone {
        self.peers.iter().map(|(id, peer)| PeerView {
            id,
            address: peer.dials.next(),
            linked: self.takes_part(peer),
            trouble: peer.trouble.as_ref(),
            state: peer.state,
        })
    }
}
