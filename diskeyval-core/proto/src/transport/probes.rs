//! Probes: short connections in which two nodes only say who they are. Discovery gives addresses,
//! and probes give their ids.
//!
//! A probe never becomes a link, so it needs no membership, and a node can probe itself.
//!
//! A probe is a frame of its own, because a hello cannot gain fields.

use alloc::boxed::Box;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::link::{Link, Phase};
use super::{Dial, MIN_BACK_OFF, Service, Transport, wire};
use crate::config::{SILENT_GRACE_FACTOR, Settings};
use crate::fleet::init::Intent;
use crate::fleet::replicas::{
    Introduction, Pace, Placement, Probe, ProbeDetails, Replica, ReplicaState, Replicas, order,
};
use crate::identity::Identity;
use crate::io::Effect;
use crate::mutants::{Mutant, is, mutate};
use crate::small::SmallSort;
use crate::types::{
    Address, CloseReason, ClusterId, ConnId, DialId, EntryId, MAX_LEARNERS, NodeId, StorageKind,
};

pub(super) fn replicas_of(settings: &Settings) -> Option<Box<Replicas>> {
    let (discovery, interval) = (settings.discovery.as_ref()?, settings.founding_grace);
    let mut replicas = Replicas::new(
        discovery.zone.clone(),
        interval,
        interval * SILENT_GRACE_FACTOR,
        settings.rpc_timeout,
    );
    replicas.placement.machine = discovery.machine.clone().or(discovery.host_name.clone());
    replicas.placement.is_temporary =
        discovery.temporary || settings.storage == StorageKind::Memory;
    replicas.init.is_needed = !settings.bootstraps;
    Some(Box::new(replicas))
}

impl Transport {
    /// Returns the state of discovery, if this node uses it: the replicas that probes have found.
    pub(crate) fn discovery(&self) -> Option<&Replicas> {
        self.replicas.as_deref()
    }

    pub(crate) fn discovery_mut(&mut self) -> Option<&mut Replicas> {
        self.replicas.as_deref_mut()
    }

    /// Takes the addresses that discovery has found.
    pub(crate) fn discovered(&mut self, mut addresses: Vec<Address>, trouble: Option<String>) {
        if let Some(replicas) = &mut self.replicas {
            // If not all fit, those that are left out are spread over the list, and hardly all
            // members are among them.
            addresses.small_sort_by_cached_key(|address| order(address, self.hello.boot));
            replicas.list(addresses, trouble, self.now);
            self.idle = None;
        }
    }

    /// Sets how often addresses are probed, and which ones in every interval.
    pub(crate) fn set_pace(&mut self, pace: Pace, focus: Vec<Address>) {
        if self.replicas.as_mut().is_some_and(|replicas| replicas.set_pace(pace, focus, self.now)) {
            self.idle = None;
        }
    }

    /// Returns `true` if the name may mean this cluster ([`Replicas::name_means_cluster`]).
    pub(crate) fn name_means_cluster(&self, cluster: ClusterId) -> bool {
        // The last answers of this node and of its members may be from before their admission.
        let is_own = |one: &Replica| {
            self.hello.cluster == Some(cluster)
                && (one.probe.boot == self.hello.boot
                    || self.boot_of(&one.id) == Some(one.probe.boot))
        };
        let belongs = |one: &Replica| one.probe.cluster() == Some(cluster) || is_own(one);
        self.discovery()
            .is_none_or(|replicas| replicas.name_means_cluster(&self.hello.cluster_name, belongs))
    }

    /// Returns the other replicas that have answered as members of a cluster with the name and the
    /// storage of this node.
    pub(crate) fn found_members(&self) -> impl Iterator<Item = (&Address, &Replica, ClusterId)> {
        let wire::Hello { node, cluster_name, storage, .. } = &self.hello;
        let answered = self.discovery().into_iter().flat_map(Replicas::answered);
        answered
            .filter(move |(_, one)| {
                one.id != *node
                    && one.probe.cluster_name == *cluster_name
                    && one.probe.storage == *storage
            })
            .filter_map(|(address, one)| Some((address, one, one.probe.cluster()?)))
    }

    pub(crate) fn set_outside(&mut self, is_outside: bool) {
        if core::mem::replace(&mut self.is_outside, is_outside) != is_outside {
            self.idle = None;
        }
    }

    /// Forgets the members of the cluster that this node has left. All links are closed.
    pub(crate) fn forget_cluster(&mut self) {
        self.forget_founding();
        (self.hello.seated, self.members.applied, self.hello.versions.0) =
            (None, None, wire::VERSIONS.0);
        if let Some(replicas) = &mut self.replicas {
            replicas.members = Vec::new();
        }
    }

    pub(crate) fn is_own_cluster_meant(&self) -> bool {
        self.hello.cluster.is_some_and(|cluster| self.name_means_cluster(cluster))
    }

    /// Returns `true` if a member is linked, and its address is known.
    pub(crate) fn is_located(&self, id: &NodeId) -> bool {
        self.is_linked(id) && (self.address_of(id).is_some() || self.probed_address(id).is_some())
    }

    /// Returns a number above those of all dials that an earlier uplink of this node can have made.
    pub(crate) fn reserve_dials(&mut self) -> u64 {
        self.next_dial += 1;
        (self.next_dial << 32) & (u64::MAX >> 1)
    }

    /// Adds addresses that the log has.
    pub(crate) fn learn_addresses(&mut self, addresses: &[Address]) {
        let Some(replicas) = &mut self.replicas else { return };
        if addresses.iter().any(|address| !replicas.targets.contains_key(address)) {
            replicas
                .learn(addresses.iter().map(|address| (address.clone(), 0)).collect(), self.now);
            self.idle = None;
        }
    }

    pub(crate) fn own_priority(&self) -> u8 {
        self.hello.leader_priority
    }

    /// Returns `true` if this replica knows of no cluster, and may found one.
    pub(crate) fn is_blank(&self) -> bool {
        // A blank node dials nobody, so a peer that links to it has a genesis.
        self.discovery().is_some_and(|replicas| replicas.may_found && replicas.met.is_none())
            && !self.hello.damaged
            && self.peers.values().all(|peer| peer.link.is_none())
    }

    fn is_restoring(&self) -> bool {
        let is_restoring =
            self.discovery().is_some_and(|replicas| replicas.init.intent == Intent::Restore);
        mutate!(is_restoring, RestoresUnannounced => false);
        is_restoring
    }

    /// Returns what this node says in a probe.
    pub(crate) fn own_probe(&self) -> Probe {
        let learners =
            self.members.latest.as_ref().map_or(0, |(_, members)| members.learners.len());
        let state = match self.hello.cluster {
            Some(id) => ReplicaState::InCluster { id, is_full: learners >= MAX_LEARNERS },
            None if self.is_blank() && !self.is_restoring() => ReplicaState::Blank,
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

    /// Returns the address at which probes reach this node or a linked member, unless that node
    /// reports an address itself.
    pub(crate) fn probed_address(&self, id: &NodeId) -> Option<&Address> {
        let boot = match *id == self.hello.node {
            true => self.hello.address.is_none().then_some(self.hello.boot),
            false => self.boot_of(id).filter(|_| self.address_of(id).is_none()),
        };
        let is_it = |replica: &Replica| replica.id == *id && Some(replica.probe.boot) == boot;
        self.discovery()?
            .preferred()
            .find(|(_, replica)| is_it(replica))
            .map(|(address, _)| address)
    }

    /// Forgets the members of a bootstrap that was given up.
    pub(crate) fn forget_founding(&mut self) {
        (self.hello.configuration, self.hello.named, self.members.latest) =
            (EntryId::default(), None, None);
        let unlinked = |peer: &super::Peer| peer.link.is_none() && matches!(peer.dial, Dial::At(_));
        // A handshake that has passed its hello needs the peer.
        let is_shaking_hands = |id: &NodeId| {
            self.links
                .values()
                .any(|link| link.who == *id && matches!(link.phase, Phase::AwaitConfirm(_)))
        };
        self.peers.retain(|id, peer| !unlinked(peer) || is_shaking_hands(id));
        self.idle = None;
    }

    pub(super) fn begin_probes(&mut self) {
        let Some(mut replicas) = self.replicas.take() else { return };
        let mut next_dial = self.next_dial;
        // A leader admits only replicas that have answered lately, and a removed one may still have
        // a link.
        let is_member = |id: &NodeId| {
            let is_member = self
                .members
                .latest
                .as_ref()
                .is_none_or(|(_, members)| members.member(id).is_some());
            mutate!(is_member, LinkedStrangerIsNotProbed => true);
            is_member
        };
        // A recovery gives a running process another cluster.
        let is_outdated = |replica: &Replica| {
            replica.probe.cluster().zip(self.hello.cluster).is_some_and(|(said, own)| said != own)
        };
        let is_known = |replica: &Replica| match replica.id == self.hello.node {
            _ if is_outdated(replica) => false,
            true => replica.probe.boot == self.hello.boot && self.hello.cluster.is_some(),
            false => {
                self.boot_of(&replica.id) == Some(replica.probe.boot) && is_member(&replica.id)
            }
        };
        let dials = replicas.begin_probes(self.now, (self.hello.boot, &mut next_dial), is_known);
        let within = self.timeouts.rpc;
        let dial = |(dial, address)| Effect::Dial { dial, peer: NodeId::nobody(), address, within };
        self.effects.extend(dials.into_iter().map(dial));
        (self.replicas, self.next_dial) = (Some(replicas), next_dial);
    }

    /// Handles a connection that this node has dialled. Returns `false` if it is for a link.
    pub(super) fn probe_opened(&mut self, conn: ConnId, who: &Identity, dial: DialId) -> bool {
        let Some(replicas) = self.discovery() else { return false };
        if self.peers.values().any(|peer| peer.dial == Dial::Asked(dial)) {
            return false;
        }
        match who {
            Identity::Node(id) if replicas.is_probe(dial) => {
                self.links.insert(conn, Link::new(id.clone(), true, self.now));
                self.send_probe(conn, Phase::AwaitProbe { dial: Some(dial), said: None });
            }
            _ => self.effects.push_back(Effect::Close { conn, why: CloseReason::Replaced }),
        }
        true
    }

    /// Sends the first frame of a probe.
    fn send_probe(&mut self, conn: ConnId, next: Phase) {
        let mut own = self.own_probe();
        // Replicas take `InCluster` for a member. Only another cluster has to know that it cannot
        // admit an observer.
        let is_foreign = matches!(
            &next,
            Phase::AwaitProbe { said: Some(said), .. } if said.0.is_of_another_cluster_than(&own)
        );
        if self.is_outside && !is_foreign {
            own.state = ReplicaState::Waiting;
        }
        let Some(link) = self.links.get_mut(&conn) else { return };
        link.phase = next;
        wire::write_probe(&mut link.out, own);
    }

    /// Sends the other frames, once the peer has said who it is. A replica that has just met a
    /// cluster so reports its address at once.
    fn send_details(&mut self, conn: ConnId) {
        let mut details = self
            .discovery()
            .map_or_default(|replicas| replicas.details(&self.own_probe(), self.now));
        let placement = Placement {
            cluster: self.hello.cluster,
            ..details.introduction.placement.take().unwrap_or_default()
        };
        // Another cluster takes an observer for a member. Only a restored directory reads on to
        // this frame, and 0.2.0, which does not know it, has closed the connection by then.
        let is_foreign = matches!(
            self.links.get(&conn).map(|link| &link.phase),
            Some(Phase::AwaitProbe { said: Some(said), .. })
                if said.0.is_of_another_cluster_than(&self.own_probe())
        );
        let intent = match self.is_outside && is_foreign {
            true => Intent::Observe,
            false => details.introduction.intent,
        };
        let Some(link) = self.links.get_mut(&conn) else { return };
        wire::write_probe_details(&mut link.out, details);
        wire::write_service(&mut link.out, Service::Placement(placement), &[]);
        if intent != Intent::Nothing && !link.dialled_by_us {
            wire::write_service(&mut link.out, Service::Init(intent), &[]);
        }
    }

    /// Takes the first frame of the answer to a probe of this node.
    pub(super) fn take_answer(&mut self, conn: ConnId, from: &NodeId, answer: Probe) {
        self.note_data(from, &answer, None);
        if let Some(Link { phase: Phase::AwaitProbe { said, .. }, .. }) = self.links.get_mut(&conn)
        {
            *said = Some(Box::new((answer, Introduction::default())));
        }
        self.send_details(conn);
    }

    pub(super) fn probe_failed(&mut self, dial: DialId, why: &impl ToString) {
        if let Some(replicas) = &mut self.replicas {
            replicas.end_probe(dial, Err(why.to_string()), self.now);
            self.idle = None;
        }
    }

    /// Answers the probe of another node.
    pub(super) fn answer_probe(&mut self, conn: ConnId, from: &NodeId, said: Probe) {
        // A replica that ends must not be admitted again. So it answers only a successor that it
        // has not found yet.
        let is_found = |replicas: &Replicas| {
            said.cluster().is_some()
                || replicas.answered().any(|(_, one)| one.probe.boot == said.boot)
        };
        if self.discovery().is_some_and(|replicas| {
            replicas.placement.is_ending && (self.is_linked(from) || is_found(replicas))
        }) {
            self.links.remove(&conn);
            return self.refuse_quietly(conn, CloseReason::Stopping);
        }
        self.look_at_probe((from, said.boot), None, said.cluster());
        self.note_data(from, &said, None);
        if let (Some(replicas), Some(cluster)) = (&mut self.replicas, said.cluster()) {
            replicas.on_probe_from_member(from, cluster, self.now);
        }
        let has_precedence = match self.is_restoring() {
            // The answer stops a blank replica, whatever its id.
            true => said.state != ReplicaState::Blank && said.boot != self.hello.boot,
            false => said.state != ReplicaState::Blank || *from < self.hello.node,
        };
        let is_rival = has_precedence && said.cluster_name == self.hello.cluster_name;
        if let Some(replicas) = &mut self.replicas
            && is_rival
        {
            replicas.disturbed_at = self.now;
            if *from < self.hello.node && said.state == ReplicaState::Blank {
                replicas.yielded_at = Some(self.now);
            }
        }
        self.send_probe(
            conn,
            Phase::AwaitProbe { dial: None, said: Some(Box::new((said, Introduction::default()))) },
        );
        self.send_details(conn);
    }

    /// Returns `true` if a replica could be in one cluster with this node.
    fn is_ours(&self, said: &Probe) -> bool {
        said.cluster_name == self.hello.cluster_name
            && !said.is_of_another_cluster_than(&self.own_probe())
    }

    /// Takes the details of a probe, at either end.
    pub(super) fn take_details(&mut self, conn: ConnId, details: ProbeDetails) {
        let Some(Link { phase: Phase::AwaitProbe { said: Some(said), .. }, .. }) =
            self.links.get_mut(&conn)
        else {
            return;
        };
        said.1 = details.introduction;
        let probe = said.0.clone();
        if self.is_ours(&probe)
            && let Some(replicas) = &mut self.replicas
        {
            replicas.learn(details.addresses, self.now);
        }
    }

    /// Takes the placement in a probe, at either end. Only an intent can follow it.
    pub(super) fn take_placement(&mut self, conn: ConnId, placement: Placement) {
        let Some(Link { who, phase: Phase::AwaitProbe { dial, said: Some(said) }, .. }) =
            self.links.get_mut(&conn)
        else {
            return;
        };
        let (from, probe, observed) = (who.clone(), said.0.clone(), placement.cluster);
        said.1.placement = Some(placement);
        let is_answer = dial.is_some();
        self.note_data(&from, &probe, observed);
        // Without an intent, the other end closes the connection.
        if !(is_answer && self.heeds_intents()) {
            self.close_without_goodbye(conn, CloseReason::Replaced);
        }
    }

    fn heeds_intents(&self) -> bool {
        let waits_for_init = self
            .discovery()
            .is_some_and(|replicas| replicas.init.is_needed || replicas.init.is_pending);
        self.lookout.is_some() || (self.is_blank() && waits_for_init)
    }

    /// Takes the last frame of an answer.
    pub(super) fn take_intent(&mut self, conn: ConnId, intent: Intent) {
        if let Some(Link { phase: Phase::AwaitProbe { said: Some(said), .. }, .. }) =
            self.links.get_mut(&conn)
        {
            said.1.intent = intent;
        }
        self.close_without_goodbye(conn, CloseReason::Replaced);
    }

    /// A probe has ended. It has no version, and a node that is too old for a link closes it after
    /// fewer frames. That answer counts, too: otherwise new replicas could bootstrap a cluster
    /// beside old ones that have data.
    pub(super) fn probe_closed(
        &mut self,
        dial: Option<DialId>,
        id: NodeId,
        said: Option<Box<(Probe, Introduction)>>,
        why: &CloseReason,
    ) {
        match (dial, said) {
            (Some(dial), Some(said)) => self.probe_answered(dial, id, said.0, said.1),
            (Some(dial), None) => self.probe_failed(dial, why),
            (None, _) => {}
        }
    }

    /// Takes the answer to a probe of this node.
    fn probe_answered(
        &mut self,
        dial: DialId,
        id: NodeId,
        said: Probe,
        introduction: Introduction,
    ) {
        let is_ours = self.is_ours(&said);
        let observes = introduction.intent == Intent::Observe;
        mutate!(observes, ObserversAreRivals => false);
        let (boot, member_of) = (said.boot, said.cluster().filter(|_| !observes));
        let Some(replicas) = &mut self.replicas else { return };
        if !is_ours && replicas.is_probe_of_unlisted(dial) {
            return self.probe_failed(dial, &"it is not listed, and belongs to another cluster");
        }
        let Some(address) =
            replicas.end_probe(dial, Ok((id.clone(), said, introduction)), self.now)
        else {
            return;
        };
        self.look_at_probe((&id, boot), Some(&address), member_of);
        if !is_ours || id == self.hello.node {
            return;
        }
        let Some(replicas) = &self.replicas else { return };
        if is(Mutant::ProbedAddressUnused) {
            return;
        }
        // A member may have another address than the log has, and only a leader could change that.
        let listed = &mut self.members.listed;
        listed.retain(|id, _| {
            self.peers.contains_key(id) || replicas.answered().any(|(_, one)| one.id == *id)
        });
        if let Some(peer) = self.peers.get_mut(&id).filter(|peer| peer.link.is_none())
            && peer.dials.prefer(&address)
            && matches!(peer.dial, Dial::At(_))
        {
            (peer.dial, peer.back_off) = (Dial::At(self.now), MIN_BACK_OFF);
        }
        listed.insert(id, address);
    }

    /// Notes that a replica has data: as a member, or of the cluster that it observes.
    fn note_data(&mut self, id: &NodeId, said: &Probe, observed: Option<ClusterId>) {
        if let (Some(replicas), Some(cluster)) = (&mut self.replicas, said.cluster().or(observed))
            && said.cluster_name == self.hello.cluster_name
        {
            (replicas.met, replicas.without_cluster_since) = (Some((id.clone(), cluster)), None);
        }
    }
}
