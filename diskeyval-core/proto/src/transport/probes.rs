//! Probes: short connections in which two nodes only say who they are. Discovery gives addresses, and probes give their ids.
//!
//! A probe never becomes a link, so it needs no membership, and a node can probe itself.

use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::link::{Link, Phase};
use super::replicas::{Probe, Replica, ReplicaState, Replicas};
use super::{Dial, MIN_BACK_OFF, Transport, wire};
use crate::identity::Identity;
use crate::io::Effect;
use crate::mutants::{Mutant, is};
use crate::types::{Address, CloseReason, ConnId, DialId, EntryId, MAX_LEARNERS, NodeId};

impl Transport {
    /// Returns what probes have found, if this node uses discovery.
    pub(crate) fn replicas(&self) -> Option<&Replicas> {
        self.replicas.as_deref()
    }

    pub(crate) fn replicas_mut(&mut self) -> Option<&mut Replicas> {
        self.replicas.as_deref_mut()
    }

    /// Takes the addresses that discovery has found.
    pub(crate) fn discovered(&mut self, addresses: Vec<Address>, trouble: Option<String>) {
        if let Some(replicas) = &mut self.replicas {
            replicas.list(addresses, trouble, self.now);
            self.idle = None;
        }
    }

    /// Returns what this node says in a probe.
    pub(crate) fn own_probe(&self) -> Probe {
        // A blank node dials nobody, so a peer that links to it has a genesis.
        let is_blank = |replicas: &Replicas| {
            replicas.may_found
                && replicas.met.is_none()
                && !self.hello.damaged
                && self.peers.values().all(|peer| peer.link.is_none())
        };
        let learners = self.members.latest.as_ref().map_or(0, |(_, members)| members.learners.len());
        let state = match self.hello.cluster {
            Some(id) => ReplicaState::InCluster { id, is_full: learners >= MAX_LEARNERS },
            None if self.replicas().is_some_and(is_blank) => ReplicaState::Blank,
            None => ReplicaState::Waiting,
        };
        let wire::Hello { cluster_name, incarnation, boot, storage, .. } = &self.hello;
        Probe {
            cluster_name: cluster_name.clone(),
            incarnation: *incarnation,
            boot: *boot,
            storage: *storage,
            state,
        }
    }

    /// Returns the address at which probes reach this node or a linked member, unless that node reports an address itself.
    pub(crate) fn probed_address(&self, id: &NodeId) -> Option<&Address> {
        let boot = match *id == self.hello.node {
            true => self.hello.address.is_none().then_some(self.hello.boot),
            false => self.boot_of(id).filter(|_| self.address_of(id).is_none()),
        };
        let is_it = |replica: &Replica| replica.id == *id && Some(replica.said.boot) == boot;
        self.replicas()?.answered().find(|(_, replica)| is_it(replica)).map(|(address, _)| address)
    }

    /// Forgets the members of a founding that was given up.
    pub(crate) fn forget_founding(&mut self) {
        (self.hello.configuration, self.hello.named, self.members.latest) = (EntryId::default(), None, None);
        let unlinked = |peer: &super::Peer| peer.link.is_none() && matches!(peer.dial, Dial::At(_));
        // A handshake that has passed its hello needs the peer.
        let is_shaking_hands = |id: &NodeId| {
            self.links.values().any(|link| link.who == *id && matches!(link.phase, Phase::AwaitConfirm(_)))
        };
        self.peers.retain(|id, peer| !unlinked(peer) || is_shaking_hands(id));
        self.idle = None;
    }

    pub(super) fn begin_probes(&mut self) {
        let Some(mut replicas) = self.replicas.take() else { return };
        let mut next_dial = self.next_dial;
        // A leader admits only replicas that have answered lately, and a removed one may still have a link.
        let is_member = |id: &NodeId| {
            self.members.latest.as_ref().is_none_or(|(_, members)| members.member(id).is_some())
                || is(Mutant::LinkedStrangerIsNotProbed)
        };
        let is_known = |replica: &Replica| match replica.id == self.hello.node {
            true => replica.said.boot == self.hello.boot && self.hello.cluster.is_some(),
            false => self.boot_of(&replica.id) == Some(replica.said.boot) && is_member(&replica.id),
        };
        let dials = replicas.begin_probes(self.now, &mut next_dial, is_known);
        let within = self.timeouts.rpc;
        let dial = |(dial, address)| Effect::Dial { dial, peer: NodeId::nobody(), address, within };
        self.effects.extend(dials.into_iter().map(dial));
        (self.replicas, self.next_dial) = (Some(replicas), next_dial);
    }

    /// Handles a connection that this node has dialled. Returns `false` if it is for a link.
    pub(super) fn probe_opened(&mut self, conn: ConnId, who: &Identity, dial: DialId) -> bool {
        let Some(replicas) = self.replicas() else { return false };
        if self.peers.values().any(|peer| peer.dial == Dial::Asked(dial)) {
            return false;
        }
        match who {
            Identity::Node(id) if replicas.is_probe(dial) => {
                let mut link = Link::new(id.clone(), true, self.now);
                link.phase = Phase::AwaitProbe(dial);
                wire::write_probe(&mut link.out, self.own_probe());
                self.links.insert(conn, link);
            }
            _ => self.effects.push_back(Effect::Close { conn, why: CloseReason::Replaced }),
        }
        true
    }

    pub(super) fn probe_failed(&mut self, dial: DialId, why: &impl ToString) {
        if let Some(replicas) = &mut self.replicas {
            replicas.end_probe(dial, Err(why.to_string()), self.now);
            self.idle = None;
        }
    }

    /// Answers the probe of another node.
    pub(super) fn answer_probe(&mut self, conn: ConnId, from: &NodeId, said: &Probe) {
        if self.replicas().is_some_and(|replicas| replicas.is_hidden) {
            self.links.remove(&conn);
            return self.refuse_quietly(conn, CloseReason::Stopping);
        }
        self.note_replica(from, said);
        let is_rival = *from < self.hello.node || said.state != ReplicaState::Blank;
        if let Some(replicas) = &mut self.replicas
            && is_rival
            && said.cluster_name == self.hello.cluster_name
            && !is(Mutant::IgnoresRivalFounder)
        {
            replicas.disturbed_at = self.now;
        }
        let own = self.own_probe();
        if let Some(link) = self.links.get_mut(&conn) {
            wire::write_probe(&mut link.out, own);
        }
        self.shut(conn, CloseReason::Replaced, false);
    }

    /// Takes the answer to a probe of this node.
    pub(super) fn probe_answered(&mut self, conn: ConnId, dial: DialId, id: NodeId, said: Probe) {
        self.links.remove(&conn);
        self.effects.push_back(Effect::Close { conn, why: CloseReason::Replaced });
        self.note_replica(&id, &said);
        let is_ours = said.cluster_name == self.hello.cluster_name
            && match (said.state, self.hello.cluster) {
                (ReplicaState::InCluster { id, .. }, Some(own)) => id == own,
                _ => true,
            };
        let Some(replicas) = &mut self.replicas else { return };
        let Some(address) = replicas.end_probe(dial, Ok((id.clone(), said)), self.now) else { return };
        if !is_ours || id == self.hello.node || is(Mutant::ProbedAddressUnused) {
            return;
        }
        // A member may have another address than the log has, and only a leader could change that.
        let listed = &mut self.members.listed;
        listed
            .retain(|id, _| self.peers.contains_key(id) || replicas.answered().any(|(_, one)| one.id == *id));
        if let Some(peer) = self.peers.get_mut(&id).filter(|peer| peer.link.is_none())
            && peer.dials.prefer(&address)
            && matches!(peer.dial, Dial::At(_))
        {
            (peer.dial, peer.back_off) = (Dial::At(self.now), MIN_BACK_OFF);
        }
        listed.insert(id, address);
    }

    fn note_replica(&mut self, id: &NodeId, said: &Probe) {
        if let (Some(replicas), ReplicaState::InCluster { id: cluster, .. }) =
            (&mut self.replicas, said.state)
            && said.cluster_name == self.hello.cluster_name
        {
            replicas.met = Some((id.clone(), cluster));
        }
    }
}
