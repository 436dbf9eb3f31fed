//! The peers of a node: the members that it knows, and provisional peers.
//!
//! All known members may have been replaced while a node was away. So it accepts an unknown node as
//! provisional peer, if that belongs to the same cluster and has a later membership entry in its
//! log. Consensus decides whether to accept its messages, and its requests are not served. All
//! other non-members are refused; those that were removed are notified.

use super::dials::Dials;
use super::link::{Link, Phase};
use super::service::Service;
use super::wire::Hello;
use super::{Dial, MIN_BACK_OFF, Peer, PeerState, Transport};
use crate::mutants::mutate;
use crate::small::SmallMap;
use crate::types::{
    Address, CloseReason, ConnId, EntryId, Index, Instant, MAX_KNOWN, Member, Membership, NodeId,
};

/// Provisional peers are limited to the size of a cluster.
const MAX_PROVISIONAL: usize = MAX_KNOWN;

/// The members that this node knows.
#[derive(Clone, Debug, Hash)]
pub(super) struct KnownMembers {
    /// The initial members and their configured addresses; with discovery, the addresses at which
    /// probes have found nodes.
    pub(super) listed: SmallMap<NodeId, Address>,
    /// The latest membership in the log, applied or not, and its entry. The entry is reset when a
    /// membership is applied, since the members that left in between are no longer known.
    pub(super) latest: Option<(EntryId, Membership)>,
    /// The last applied membership, and its entry.
    pub(super) applied: Option<(Index, Membership)>,
}

impl KnownMembers {
    pub(super) fn listed(peers: &[(NodeId, Address)]) -> KnownMembers {
        KnownMembers { listed: peers.iter().cloned().collect(), latest: None, applied: None }
    }

    pub(super) fn apply(&mut self, at: Index, members: Membership) {
        if let Some((by, _)) = &mut self.latest {
            *by = EntryId::default();
        }
        self.applied = Some((at, members));
    }

    /// Returns `true` if a node is a member by the last applied membership.
    fn is_applied(&self, id: &NodeId) -> bool {
        self.applied.as_ref().is_some_and(|(_, members)| members.member(id).is_some())
    }
}

impl Peer {
    pub(super) fn new(dials: Dials, now: Instant) -> Peer {
        Peer {
            dials,
            is_provisional: false,
            dial: Dial::At(now),
            back_off: MIN_BACK_OFF,
            link: None,
            boot: None,
            state: PeerState::Silence,
            trouble: None,
            reported: None,
        }
    }
}

impl Transport {
    /// Sets the members from the last entry of the log, committed or not. The members of the last
    /// applied entry remain peers as well, because the later entry may be truncated.
    #[inline(always)]
    pub(crate) fn set_latest_members(&mut self, by: EntryId, members: &Membership) {
        if self.members.latest.as_ref().is_none_or(|(known_by, _)| *known_by != by) {
            self.change_latest_members(by, members);
        }
    }

    #[cold]
    fn change_latest_members(&mut self, by: EntryId, members: &Membership) {
        self.idle = None;
        self.hello.configuration = by;
        if let Some(replicas) = &mut self.replicas {
            replicas.members = members.members().filter_map(|seat| seat.address.clone()).collect();
        }
        self.members.latest = Some((by, members.clone()));
        if members.admits(&self.hello.node, self.hello.incarnation) {
            self.hello.named = Some(by.index);
        }
        let applied = self.members.applied.as_ref().map(|(_, members)| members);
        mutate!(applied, AppliedMembersAreStrangers => None);
        let applied = applied
            .into_iter()
            .flat_map(Membership::members)
            .filter(|seat| members.member(&seat.id).is_none());
        for seat in members.members().chain(applied).filter(|seat| seat.id != self.hello.node) {
            let listed = self.members.listed.get(&seat.id);
            let peer = self.peers.entry(seat.id.clone());
            let peer = peer
                .or_insert_with(|| Peer::new(Dials::to(listed, seat.address.as_ref()), self.now));
            peer.is_provisional = false;
            peer.dials.renew(listed, seat.address.as_ref());
        }
        // A node that no entry names yet depends on the leader that sends it the log, and that
        // leader may have joined after these members.
        let is_new = members.member(&self.hello.node).is_none() && self.hello.named.is_none();
        if (is_new && self.peers.len() <= MAX_PROVISIONAL) || self.lookout.is_some() {
            return;
        }
        let is_out = |id: &NodeId, peer: &Peer| {
            members.member(id).is_none() && !self.members.is_applied(id) && !peer.is_provisional
        };
        let out: alloc::vec::Vec<NodeId> = self
            .peers
            .iter()
            .filter(|(id, peer)| is_out(id, peer))
            .map(|(id, _)| id.clone())
            .collect();
        for id in out {
            self.remove_peer(&id);
        }
    }

    /// Sends the addresses of the members to a peer.
    pub(crate) fn introduce(&mut self, peer: &NodeId, members: &Membership) {
        if self.is_provisional(peer) {
            return;
        }
        let known = members.members().filter(|seat| seat.address.is_some() && seat.id != *peer);
        let known = known
            .map(|seat| Member { node: seat.id.clone(), address: seat.address.clone() })
            .collect();
        self.send_service(peer, Service::Members { known }, &[]);
    }

    /// Adds members that a peer has reported. They stay as long as they are dialled.
    pub(crate) fn add_reported_members(&mut self, known: alloc::vec::Vec<Member>) {
        self.idle = None;
        for Member { node, address } in known {
            let (Some(address), true) = (address, self.peers.len() < MAX_PROVISIONAL) else {
                continue;
            };
            if node != self.hello.node {
                let listed = self.members.listed.get(&node);
                let peer = self.peers.entry(node.clone());
                let peer = peer.or_insert_with(|| Peer::new(Dials::default(), self.now));
                peer.is_provisional = false;
                peer.dials.renew(listed, Some(&address));
            }
        }
    }

    /// Closes the links to a node that was removed, or added only by a truncated entry. Connections
    /// without a hello stay: they are refused during the handshake, so that the peer learns the
    /// reason.
    fn remove_peer(&mut self, id: &NodeId) {
        let why = if self.members.applied.is_some() {
            CloseReason::Removed
        } else {
            CloseReason::NotAMember
        };
        let is_met = |link: &Link| {
            link.who == *id && !matches!(link.phase, Phase::AwaitHello | Phase::AwaitProbe { .. })
        };
        let conns: alloc::vec::Vec<ConnId> =
            self.links.iter().filter(|(_, link)| is_met(link)).map(|(conn, _)| *conn).collect();
        for conn in conns {
            self.close(conn, why.clone());
        }
        self.peers.remove(id);
    }

    /// Checks whether a node that is no known member may become a provisional peer.
    fn check_stranger(&self, hello: &Hello) -> Result<(), CloseReason> {
        let applied = self.members.applied.as_ref().map(|(at, _)| *at);
        let is_behind =
            |then: Option<Index>| then.is_some_and(|then| applied.is_some_and(|now| then < now));
        let place = |entry: EntryId| (entry.term, entry.index);
        let is_expected = self.members.is_applied(&hello.node);
        mutate!(is_expected, AppliedMembersAreStrangers => false, RemovedIsWelcome => true);
        // A replica without a cluster knows no members, and any bootstrapping node or leader may
        // call, unless the name means another cluster.
        if self.replicas.is_some()
            && self.hello.cluster.is_none()
            && hello.configuration != EntryId::default()
        {
            let name_means_cluster =
                hello.cluster.is_none_or(|cluster| self.name_means_cluster(cluster));
            mutate!(name_means_cluster, JoinsUnlistedCluster => true);
            if name_means_cluster { Ok(()) } else { Err(CloseReason::Starting) }
        } else if hello.cluster.is_none() {
            Err(CloseReason::NotAMember)
        } else if place(hello.configuration) > place(self.hello.configuration) || is_expected {
            Ok(())
        } else if is_behind(hello.seated) || is_behind(hello.named) {
            Err(CloseReason::Removed)
        } else {
            Err(CloseReason::NotAMember)
        }
    }

    /// Returns `true` for a provisional peer.
    pub(crate) fn is_provisional(&self, id: &NodeId) -> bool {
        self.peers.get(id).is_some_and(|peer| peer.is_provisional)
    }

    /// Returns `true` for a member, whether by the log, the options or another member.
    pub(crate) fn is_peer(&self, id: &NodeId) -> bool {
        self.peers.get(id).is_some_and(|peer| !peer.is_provisional)
    }

    pub(super) fn accept_provisional(&mut self, hello: &Hello) -> Result<(), CloseReason> {
        self.check_stranger(hello)?;
        if self.is_provisional(&hello.node) {
            return Ok(());
        }
        if self.peers.values().filter(|peer| peer.is_provisional).count() >= MAX_PROVISIONAL {
            return Err(CloseReason::Crowded { limit: MAX_PROVISIONAL });
        }
        let mut peer = Peer::new(Dials::to(None, hello.address.as_ref()), self.now);
        peer.is_provisional = true;
        peer.state = hello.cluster.map_or(PeerState::Silence, PeerState::InCluster);
        self.peers.insert(hello.node.clone(), peer);
        Ok(())
    }
}
