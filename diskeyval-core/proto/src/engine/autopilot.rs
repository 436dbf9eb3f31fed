//! Runs a cluster whose replicas find each other by discovery: bootstraps it, keeps enough voters
//! and learners, and reports its decisions. A replica resolves the discovery name, and *probes*
//! each address to learn which replica runs there.
//!
//! The rules are in `fleet/`. This part collects their facts, and carries their steps out.

mod ending;
mod members;
mod obstacles;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::net::IpAddr;
use core::time::Duration;

use crate::client::Uplink;
use crate::config::{Discovery, SILENT_GRACE_FACTOR, Settings};
use crate::engine::observer::Observer;
use crate::engine::own::Phase;
use crate::engine::parts::{Belonging, Facts, Parts};
use crate::fleet::founding::Founding;
use crate::fleet::handover::{CatchUps, Notice};
use crate::fleet::ranking::Profile;
use crate::fleet::replicas::{Introduction, Pace, Placement};
use crate::mutants::{Mutant, is, mutate};
use crate::small::SmallMap;
use crate::transport::Service;
use crate::types::{Address, Decision, Instant, NodeId, Seat, StorageKind, is_machine, is_zone};
pub use ending::HANDOVER_LIMIT;
use members::{Observations, Outlook};
pub(super) use obstacles::KNEW_A_CLUSTER;

/// Probe intervals for which a replica relies on a member that it has found, or on a bootstrapping
/// node that has probed it.
const TRUST_INTERVALS: u32 = 3;

#[derive(Clone, Debug, Hash)]
pub(super) struct Autopilot {
    /// The options of discovery. `None` with fixed members.
    pub(super) discovery: Option<Discovery>,
    /// All options of a replica, for its reset.
    pub(super) settings: Option<Box<Settings>>,
    /// How long the replicas must stay the same before one bootstraps a cluster.
    founding_grace: Duration,
    /// When the next check is due. `None`: there is nothing to check, without discovery.
    pub(super) check_at: Option<Instant>,
    /// The discovery name is a single IP address.
    pub(super) is_one_address: bool,
    /// What this node has seen of the members while it leads.
    observations: Observations,
    /// What each member has reported about itself, and when.
    introductions: SmallMap<NodeId, (Introduction, Instant)>,
    /// The host names of the members in `introductions`. A name stays while its member is silent,
    /// which is when people need it.
    host_names: SmallMap<NodeId, String>,
    /// The linked members that have announced that they stop or leave.
    departures: SmallMap<NodeId, Notice>,
    /// The progress of possible successors, tracked while a member ends.
    catch_ups: CatchUps,
    /// The number of this node's disk operations at the last check.
    disk_ops: u64,
    /// Since when the program is asked to release its locks. That wait is a part of the time for
    /// the handover.
    pub(super) ending_since: Option<Instant>,
    /// This node has been a voter, or linked to all voters. Until then, a rollout must not go on.
    pub(super) has_settled: bool,
    /// The obstacles that were last reported, so that only new ones cause an event.
    obstacles: Vec<String>,
    /// Why this node has not stopped yet. Unlike the other obstacles, this one is also reported
    /// during a change.
    handover_obstacle: Option<String>,
}

impl Autopilot {
    pub(super) fn new(settings: &Settings) -> Autopilot {
        Autopilot {
            discovery: settings.discovery.clone(),
            settings: settings.discovery.is_some().then(|| Box::new(settings.clone())),
            founding_grace: settings.founding_grace * SILENT_GRACE_FACTOR,
            check_at: settings.discovery.as_ref().map(|_| Instant::ZERO),
            is_one_address: settings.discovery.as_ref().is_some_and(|discovery| {
                match &discovery.names[..] {
                    [name] => name.host().parse::<IpAddr>().is_ok(),
                    _ => false,
                }
            }),
            observations: Observations::default(),
            introductions: SmallMap::new(),
            host_names: SmallMap::new(),
            departures: SmallMap::new(),
            catch_ups: CatchUps::default(),
            disk_ops: 0,
            ending_since: None,
            has_settled: settings.discovery.is_none(),
            obstacles: Vec::new(),
            handover_obstacle: None,
        }
    }
}

/// Returns `true` if the data of this node disappears when its process ends.
fn is_temporary(node: Facts<'_>) -> bool {
    node.transport.discovery().is_some_and(|replicas| replicas.placement.is_temporary)
}

/// Returns the profile of a replica whose introduction is `age` old. The placement is a message of
/// its own. Until it arrives, the replica counts as temporary if this node is.
fn profile(node: Facts<'_>, introduction: &Introduction, age: Duration) -> Profile {
    let placement = introduction.placement.as_ref();
    Profile {
        zone: introduction.zone.clone().filter(|zone| is_zone(zone)),
        machine: placement
            .and_then(|placement| placement.machine.clone())
            .filter(|machine| is_machine(machine)),
        is_temporary: placement.map_or(is_temporary(node), |placement| placement.is_temporary),
        uptime: Duration::from_millis(introduction.uptime).saturating_add(age),
    }
}

impl Autopilot {
    /// Begins the next membership change if this node leads, and sets how often and where to probe.
    pub(super) fn manage_members_and_probes(&mut self, node: &mut Parts<'_>, observer: &Observer) {
        self.check_settled(node, observer);
        let waits_for_disk = observer.disk_obstacle(node.facts()).is_some();
        if let Some(replicas) = node.transport.discovery_mut() {
            replicas.placement.waits_for_disk = waits_for_disk;
        }
        let outlook = if node.raft.is_leader() {
            self.manage_members(node)
        } else {
            Some(self.outlook_of_a_follower(node, observer))
        };
        // During a change, probes and obstacles stay as they were.
        if let Some(Outlook { obstacles, pace, focus }) = outlook {
            node.transport.set_pace(pace, focus);
            self.report_obstacles(node, observer, obstacles);
        }
        self.report_obstacle_of_handover(node);
    }

    /// Schedules the next check, unless there is nothing to check.
    pub(super) fn schedule_check(&mut self, at: Instant, phase: &Phase) {
        let is_needed =
            self.discovery.is_some() || !self.departures.is_empty() || phase.handover().is_some();
        self.check_at = is_needed.then_some(at);
    }

    /// Collects the facts that decide whether this replica bootstraps a cluster.
    pub(super) fn founding<'n>(&self, node: Facts<'n>) -> Option<Founding<'n>> {
        Some(Founding {
            id: &node.own.id,
            own: node.transport.own_probe(),
            replicas: node.transport.discovery()?,
            voters: self.discovery.as_ref()?.voters,
            grace: self.founding_grace,
            is_one_address: self.is_one_address,
            now: node.now,
        })
    }

    /// Bootstraps the cluster if this node may, and gives a bootstrap up if there is a cluster
    /// already. Returns the first voters if the cluster is one by `init`, which the engine starts.
    pub(super) fn bootstrap_if_allowed(
        &mut self,
        node: &mut Parts<'_>,
        observer: &Observer,
    ) -> Option<Vec<Seat>> {
        if node.raft.is_bootstrapped() {
            return None;
        }
        self.remember_or_forget_cluster(node, observer);
        let replicas = node.transport.discovery_mut()?;
        let own = node.raft.log().genesis().map(|genesis| genesis.cluster);
        replicas.may_found = own.is_none() && !node.admission.is_reset && !node.settings.joins;
        match (own, &replicas.met) {
            (Some(own), Some((member, other))) if own != *other => {
                let decision = Decision::GivesUpBootstrap(member.clone());
                node.raft.drop_bootstrap();
                node.transport.forget_founding();
                node.report_decision(decision);
            }
            (None, _) if replicas.may_found => {
                let voters = self.founding(node.facts())?.check().ok()?;
                let ids = voters.iter().map(|seat| seat.id.clone()).collect();
                node.report_decision(Decision::Bootstraps(ids));
                let replicas = node.transport.discovery_mut()?;
                replicas.may_found = false;
                if replicas.init.is_needed {
                    return Some(voters);
                }
                node.raft.bootstrap(voters);
            }
            _ => {}
        }
        None
    }

    /// Returns `true` if this replica has only met a cluster through probes, and would not know of
    /// it after a restart.
    fn may_forget_cluster(&self, node: Facts<'_>, observer: &Observer) -> bool {
        node.settings.storage == StorageKind::Memory
            && node.raft.log().genesis().is_none()
            && !observer.is_active()
    }

    /// Records durably that this replica has met a cluster, so that it bootstraps no other. A
    /// replica that may forget the cluster does so once the cluster has vanished.
    fn remember_or_forget_cluster(&mut self, node: &mut Parts<'_>, observer: &Observer) {
        let may_forget = self.may_forget_cluster(node.facts(), observer);
        let Some(replicas) =
            node.transport.discovery_mut().filter(|replicas| replicas.met.is_some())
        else {
            return;
        };
        if may_forget {
            if replicas.forget_vanished_cluster(node.now) {
                node.report_decision(Decision::ForgetsCluster);
            }
        } else if node.raft.log().genesis().is_none() {
            if is(Mutant::DirectoryForgetsCluster) {
                return;
            }
            node.raft.store_mut().forbid_bootstrap();
        }
    }

    /// Returns what a node that does not lead needs of its probes.
    fn outlook_of_a_follower(&mut self, node: &mut Parts<'_>, observer: &Observer) -> Outlook {
        let outlook = |pace, focus| Outlook { obstacles: Vec::new(), pace, focus };
        if observer.uplink().is_some_and(Uplink::is_connected) {
            return outlook(Pace::Calm, self.look_for_unseen_voters(node, observer));
        }
        let in_doubt = observer.addresses_in_doubt(node.facts());
        if !in_doubt.is_empty() {
            return outlook(Pace::Calm, in_doubt);
        }
        let Some(replicas) = node.transport.discovery() else {
            return outlook(Pace::Calm, Vec::new());
        };
        let mut members = replicas
            .answered()
            .filter(|(_, replica)| replica.probe.cluster().is_some() && replica.id != node.own.id);
        let (member, answer) = members.next().unzip();
        // A replica that has just found a member is usually admitted or served within moments.
        // Dozens of replicas may have started with it, so it does not probe more meanwhile.
        let has_just_found = answer.is_some_and(|replica| {
            node.now.since(replica.since) < replicas.interval() * TRUST_INTERVALS
        });
        let has_yielded = replicas
            .yielded_at
            .is_some_and(|at| node.now.since(at) < replicas.interval() * TRUST_INTERVALS);
        let is_outside = node.facts().belonging() < Belonging::Expected
            && (replicas.met.is_some() || node.raft.is_bootstrapped());
        let must_find_cluster =
            is_outside && (member.is_some() || !self.may_forget_cluster(node.facts(), observer));
        let is_starting_cluster = replicas.init.is_pending && replicas.met.is_none();
        let looks_around = node.transport.lookout().is_some();
        let pace = if self.looks_for_successor(node.facts()) || is_starting_cluster || looks_around
        {
            Pace::All
        } else if node.raft.has_living_leader() || (is_outside && has_just_found) {
            Pace::Calm
        } else if must_find_cluster || has_yielded {
            Pace::Searching
        } else if node.raft.is_bootstrapped() {
            let is_linked = |id: &NodeId| *id == node.own.id || node.transport.is_linked(id);
            if node.raft.configuration().is_majority(is_linked) {
                Pace::Searching
            } else {
                Pace::Isolated
            }
        } else {
            Pace::All
        };
        let focus = match member {
            Some(address) if is_outside && !node.raft.has_living_leader() => vec![address.clone()],
            _ => Vec::new(),
        };
        outlook(pace, focus)
    }

    /// Returns the addresses of the voters that a new observer has yet to see running. The
    /// transport learns the addresses of the voters to which the observer's member has a link.
    fn look_for_unseen_voters(&self, node: &mut Parts<'_>, observer: &Observer) -> Vec<Address> {
        if self.has_settled {
            return Vec::new();
        }
        let wanted = self.discovery.as_ref().map_or_default(|discovery| discovery.voters);
        let unseen = observer.unseen_voters(node.facts(), wanted).unwrap_or_default();
        if unseen.is_empty() {
            return Vec::new();
        }
        // The log of a cloned cluster also has addresses of production, to which its member has no
        // links.
        let status = observer.status_of_member();
        let members = status.as_ref().map_or(&[][..], |status| &status.members);
        let is_linked =
            |seat: &&Seat| members.iter().any(|member| member.node_id == seat.id && member.linked);
        let linked: Vec<Address> = unseen
            .iter()
            .copied()
            .filter(is_linked)
            .filter_map(|seat| seat.address.clone())
            .collect();
        let addresses = unseen.into_iter().filter_map(|seat| seat.address.clone()).collect();
        node.transport.learn_addresses(&linked);
        addresses
    }

    /// Exchanges introductions with a newly linked member. Its process may run another release than
    /// the last one.
    pub(super) fn introduce_self(&mut self, node: &mut Parts<'_>, peer: &NodeId) {
        let Some(introduction) =
            node.transport.discovery().map(|replicas| replicas.introduction(node.now))
        else {
            return;
        };
        let introduces_itself =
            node.transport.send_service(peer, Service::Introduction(introduction.clone()), &[]);
        node.transport.send_service(
            peer,
            Service::Placement(introduction.placement.unwrap_or_default()),
            &[],
        );
        self.introductions.retain(|id, _| {
            if id == peer {
                introduces_itself
            } else {
                node.raft.configuration().has_member(id) || node.transport.is_linked(id)
            }
        });
        if let Some(name) = self.host_name_of(node.facts(), &node.own.id) {
            node.transport.send_service(peer, Service::HostName(name), &[]);
        }
    }

    pub(super) fn record_host_name(&mut self, peer: &NodeId, name: String) {
        let Autopilot { host_names, introductions, .. } = self;
        host_names.insert(peer.clone(), name);
        host_names.retain(|id, name| introductions.contains_key(id) && is_zone(name));
    }

    pub(super) fn host_name_of(&self, node: Facts<'_>, id: &NodeId) -> Option<String> {
        if *id == node.own.id {
            self.discovery.as_ref()?.host_name.clone()
        } else {
            self.host_names.get(id).cloned()
        }
    }

    pub(super) fn record_introduction(
        &mut self,
        node: &mut Parts<'_>,
        peer: &NodeId,
        introduction: Introduction,
    ) {
        if self.discovery.is_some() {
            let introduction = Introduction {
                zone: introduction.zone.filter(|zone| is_zone(zone)),
                ..introduction
            };
            self.introductions.insert(peer.clone(), (introduction, node.now));
        }
    }

    pub(super) fn record_placement(&mut self, peer: &NodeId, placement: Placement) {
        if let Some((introduction, _)) = self.introductions.get_mut(peer) {
            introduction.placement = Some(Placement {
                machine: placement.machine.filter(|machine| is_machine(machine)),
                ..placement
            });
        }
    }

    /// Returns what this node knows about a member: from its link, or else from a probe.
    fn profile_of(&self, node: Facts<'_>, id: &NodeId) -> Option<Profile> {
        let replicas = node.transport.discovery()?;
        if *id == node.own.id {
            return Some(profile(node, &replicas.introduction(node.now), Duration::ZERO));
        }
        let introduced = self.introductions.get(id).map(|(introduction, at)| (introduction, *at));
        let probed = || {
            let (_, replica) = replicas.answered().find(|(_, replica)| {
                replica.id == *id && replica.introduction != Introduction::default()
            })?;
            Some((&replica.introduction, replica.probed_at))
        };
        introduced
            .or_else(probed)
            .map(|(introduction, at)| profile(node, introduction, node.now.since(at)))
    }

    pub(super) fn zone_of(&self, node: Facts<'_>, id: &NodeId) -> Option<String> {
        self.profile_of(node, id)?.zone
    }

    pub(super) fn machine_of(&self, node: Facts<'_>, id: &NodeId) -> Option<String> {
        self.profile_of(node, id)?.machine
    }

    /// Sets `has_settled` once this node is a voter, or has seen all voters running.
    fn check_settled(&mut self, node: &mut Parts<'_>, observer: &Observer) {
        if !self.has_settled
            && let Some(discovery) = &self.discovery
        {
            self.has_settled = observer
                .unseen_voters(node.facts(), discovery.voters)
                .is_some_and(|unseen| unseen.is_empty());
        }
        let (Some(discovery), Some(members)) = (&self.discovery, node.state.kv.members()) else {
            return;
        };
        if self.has_settled || !node.admission.admitted {
            return;
        }
        let is_linked = |seat: &Seat| {
            seat.bound.is_some() && node.raft.linked_incarnation(&seat.id) == seat.bound
        };
        let is_latest = !members.is_joint()
            && node.raft.configuration().entry().index <= node.state.kv.applied();
        let is_voter = members.seat(&node.own.id).is_some();
        let sees_all_voters = is_latest
            && members.seats.len() >= discovery.voters
            && members.seats.iter().all(is_linked);
        let has_settled = is_voter || sees_all_voters;
        mutate!(has_settled, ReadyBeforeRepair => true);
        self.has_settled = has_settled;
    }
}
