//! Runs a cluster whose replicas find each other by discovery: founds it, keeps its roles filled, and says what it does.
//!
//! The decisions are in `founding.rs` and `roles.rs`. How a node ends is in `handover.rs`.

mod members;
mod obstacles;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::net::IpAddr;
use core::time::Duration;

use super::Engine;
use super::handover::Handover;
use super::lifecycle::Phase;
use crate::client::Uplink;
use crate::founding::Founding;
use crate::io::{Effect, Event};
use crate::mutants::{Mutant, is};
use crate::roles::{Departure, Profile, open_places};
use crate::transport::{Introduction, Pace, Service};
use crate::types::{
    Address, Configuration, Discovery, Instant, NodeId, SILENT_GRACE_FACTOR, Seat, Settings, StorageKind,
    is_zone,
};
use members::{Observations, Outlook};

/// The status has so many of the latest decisions.
const DECISIONS: usize = 8;

/// An empty memory-only replica forgets a cluster of which no address has shown a trace for so long. Names are cached for as long.
const FORGET_AFTER: Duration = Duration::from_secs(30);

/// For so many intervals, a replica relies on a member that it has found, or on a founder that has probed it.
const PATIENCE: u32 = 3;

#[derive(Clone, Debug, Hash)]
pub(super) struct Autopilot {
    pub(super) discovery: Option<Discovery>,
    /// All options of a replica, for its reset.
    pub(super) settings: Option<Box<Settings>>,
    /// How long the replicas must stay the same before one founds a cluster.
    grace: Duration,
    /// When the next check is due. `None`: there is nothing to check, without discovery.
    pub(super) check_at: Option<Instant>,
    /// The name is one literal address.
    pub(super) is_one_address: bool,
    observations: Observations,
    /// What members have said about themselves, and when.
    introductions: BTreeMap<NodeId, (Introduction, Instant)>,
    /// The hosts of those replicas. A name stays while its member is silent, which is when people need it.
    host_names: BTreeMap<NodeId, String>,
    /// The linked members that are ending, and since when.
    pub(super) departures: BTreeMap<NodeId, (Departure, Instant)>,
    pub(super) handover: Option<Handover>,
    /// Since when the program is asked to release its locks. That wait is a part of the time for the handover.
    pub(super) ending_since: Option<Instant>,
    /// This node has been a voter, or linked to all voters. Until then, a rollout must not go on.
    pub(super) has_settled: bool,
    decisions: VecDeque<String>,
    obstacles: Vec<String>,
}

impl Autopilot {
    pub(super) fn new(settings: &Settings) -> Autopilot {
        Autopilot {
            discovery: settings.discovery.clone(),
            settings: settings.discovery.is_some().then(|| Box::new(settings.clone())),
            grace: settings.founding_grace * SILENT_GRACE_FACTOR,
            check_at: settings.discovery.as_ref().map(|_| Instant::ZERO),
            is_one_address: settings.discovery.as_ref().is_some_and(
                |discovery| matches!(&discovery.names[..], [one] if one.host().parse::<IpAddr>().is_ok()),
            ),
            observations: Observations::default(),
            introductions: BTreeMap::new(),
            host_names: BTreeMap::new(),
            departures: BTreeMap::new(),
            handover: None,
            ending_since: None,
            has_settled: settings.discovery.is_none(),
            decisions: VecDeque::new(),
            obstacles: Vec::new(),
        }
    }
}

/// Returns the profile of a replica that has introduced itself so long ago.
fn profile(said: &Introduction, age: Duration) -> Profile {
    let uptime = Duration::from_millis(said.uptime).saturating_add(age);
    Profile { zone: said.zone.clone().filter(|zone| is_zone(zone)), uptime }
}

impl Engine {
    /// Returns `false` while a rollout must not go on: this replica has neither been a voter, nor been linked to all voters.
    pub(crate) fn has_settled(&self) -> bool {
        self.autopilot.has_settled
    }

    /// Runs the checks if they are due. Heartbeats, probes and the election timer cause enough turns for them.
    #[inline]
    pub(super) fn tick_autopilot(&mut self) {
        if self.autopilot.check_at.is_some_and(|at| at <= self.now) {
            self.check_autopilot();
        }
    }

    #[inline(never)]
    fn check_autopilot(&mut self) {
        self.continue_handover();
        if matches!(self.phase, Phase::Running) {
            self.check_founding();
            self.check_places();
            self.check_observing();
            self.check_settled();
            let outlook = if self.raft.is_leader() {
                self.manage_members()
            } else {
                Some(self.outlook_of_a_follower())
            };
            // During a change, probes and obstacles stay as they were.
            if let Some(Outlook { obstacles, pace, focus }) = outlook {
                self.transport.set_pace(pace, focus);
                self.report_obstacles(obstacles);
            }
        }
        let Autopilot { discovery, departures, handover, check_at, .. } = &mut self.autopilot;
        let is_needed = discovery.is_some() || !departures.is_empty() || handover.is_some();
        *check_at = is_needed.then(|| self.now + self.settings.heartbeat / 2);
    }

    fn founding(&self) -> Option<Founding<'_>> {
        Some(Founding {
            id: &self.own.id,
            own: self.transport.own_probe(),
            replicas: self.transport.replicas()?,
            voters: self.autopilot.discovery.as_ref()?.voters,
            grace: self.autopilot.grace,
            is_one_address: self.autopilot.is_one_address,
            now: self.now,
        })
    }

    /// Founds the cluster if this node may, and gives a founding up if there is a cluster already.
    fn check_founding(&mut self) {
        if self.raft.is_bootstrapped() {
            return;
        }
        self.remember_or_forget_cluster();
        let Some(replicas) = self.transport.replicas_mut() else { return };
        let own = self.raft.log().genesis().map(|genesis| genesis.cluster);
        replicas.may_found = own.is_none() && !self.seat.is_reset && !self.settings.joins;
        match (own, &replicas.met) {
            (Some(own), Some((node, other))) if own != *other => {
                let decision = format!("gives up its founding, since {node} belongs to a cluster");
                self.raft.drop_bootstrap();
                self.transport.forget_founding();
                self.decide(decision);
            }
            (None, _) if replicas.may_found => {
                let Some(Ok(voters)) = self.founding().map(|founding| founding.check()) else { return };
                let names: Vec<&str> = voters.iter().map(|seat| seat.id.as_str()).collect();
                self.decide(format!("founds a cluster with the voters {}", names.join(", ")));
                self.raft.found(voters);
                self.transport.replicas_mut().into_iter().for_each(|replicas| replicas.may_found = false);
            }
            _ => {}
        }
    }

    /// Returns `true` if this replica has only heard of a cluster, and would not know of it after a restart.
    fn may_forget_cluster(&self) -> bool {
        self.settings.storage == StorageKind::Memory
            && self.raft.log().genesis().is_none()
            && self.observer.is_none()
    }

    fn remember_or_forget_cluster(&mut self) {
        let may_forget = self.may_forget_cluster();
        let Some(replicas) = self.transport.replicas_mut().filter(|replicas| replicas.met.is_some()) else {
            return;
        };
        if !may_forget {
            if self.raft.log().genesis().is_none() && !is(Mutant::DirectoryForgetsCluster) {
                self.raft.store_mut().forbid_bootstrap();
            }
            return;
        }
        let is_gone = replicas.trouble.is_none()
            && replicas.without_fresh_answer(self.now).next().is_none()
            && replicas.answered().all(|(_, replica)| replica.said.cluster().is_none());
        let since = replicas.without_cluster_since.unwrap_or(self.now);
        replicas.without_cluster_since = is_gone.then_some(since);
        if is_gone && self.now.since(since) >= FORGET_AFTER && !is(Mutant::WaitsForVanishedCluster) {
            replicas.met = None;
            self.decide(
                "forgets the cluster that it has met, since no replica belongs to it any more".into(),
            );
        }
    }

    /// Returns what a node that does not lead needs of its probes.
    fn outlook_of_a_follower(&mut self) -> Outlook {
        let with = |pace, focus| Outlook { obstacles: Vec::new(), pace, focus };
        if self.uplink().is_some_and(Uplink::is_connected) {
            let wanted = self.autopilot.discovery.as_ref().map_or(0, |discovery| discovery.voters);
            let unseen =
                self.unseen_voters(wanted).filter(|_| !self.autopilot.has_settled).unwrap_or_default();
            let focus: Vec<Address> = unseen.into_iter().filter_map(|seat| seat.address.clone()).collect();
            self.transport.learn_addresses(&focus);
            return with(Pace::Calm, focus);
        }
        let in_doubt = self.addresses_in_doubt();
        let Some(replicas) = self.transport.replicas().filter(|_| in_doubt.is_empty()) else {
            return with(Pace::Calm, in_doubt);
        };
        let mut members =
            replicas.answered().filter(|(_, one)| one.said.cluster().is_some() && one.id != self.own.id);
        let (member, answer) = members.next().unzip();
        // Mostly it is admitted or served within moments. Dozens of replicas may have started with it.
        let has_just_found =
            answer.is_some_and(|one| self.now.since(one.since) < replicas.interval() * PATIENCE);
        let has_yielded =
            replicas.yielded_at.is_some_and(|at| self.now.since(at) < replicas.interval() * PATIENCE);
        let is_outside = !self.is_named() && (replicas.met.is_some() || self.raft.is_bootstrapped());
        let pace = if self.raft.has_living_leader() || is_outside && has_just_found {
            Pace::Calm
        } else if is_outside && (member.is_some() || !self.may_forget_cluster()) || has_yielded {
            Pace::Searching
        } else if self.raft.is_bootstrapped() {
            let is_linked = |id: &NodeId| *id == self.own.id || self.transport.is_linked(id);
            if self.raft.configuration().is_majority(0, is_linked) { Pace::Searching } else { Pace::Isolated }
        } else {
            Pace::All
        };
        with(
            pace,
            member.filter(|_| is_outside && !self.raft.has_living_leader()).into_iter().cloned().collect(),
        )
    }

    /// Notes whether the remaining places are kept for other zones, so that probes can tell waiting replicas.
    fn check_places(&mut self) {
        let (Some(discovery), Configuration::Seats(_, members)) =
            (&self.autopilot.discovery, self.raft.configuration())
        else {
            return;
        };
        self.autopilot
            .introductions
            .retain(|id, _| members.member(id).is_some() || self.transport.is_linked(id));
        let zones = self.autopilot.introductions.values().map(|(said, _)| said.zone.as_deref());
        let is_full =
            members.learners.len() >= open_places(discovery.voters, zones.chain([discovery.zone.as_deref()]));
        self.transport.replicas_mut().into_iter().for_each(|replicas| replicas.keeps_places = is_full);
    }

    /// Tells a newly linked member the zone and the uptime of this replica.
    pub(super) fn introduce_self(&mut self, peer: &NodeId) {
        if let Some(said) = self.transport.replicas().map(|replicas| replicas.introduction(self.now)) {
            self.transport.send_service(peer, Service::Introduction(said), &[]);
        }
        if let Some(name) = self.host_name_of(&self.own.id) {
            self.transport.send_service(peer, Service::HostName(name), &[]);
        }
    }

    pub(super) fn note_host_name(&mut self, peer: &NodeId, name: String) {
        let Autopilot { host_names, introductions, .. } = &mut self.autopilot;
        host_names.insert(peer.clone(), name);
        host_names.retain(|id, name| introductions.contains_key(id) && is_zone(name));
    }

    pub(super) fn host_name_of(&self, id: &NodeId) -> Option<String> {
        match *id == self.own.id {
            true => self.autopilot.discovery.as_ref()?.host_name.clone(),
            false => self.autopilot.host_names.get(id).cloned(),
        }
    }

    pub(super) fn note_introduction(&mut self, peer: &NodeId, said: Introduction) {
        if self.autopilot.discovery.is_some() {
            let said = Introduction { zone: profile(&said, Duration::ZERO).zone, ..said };
            self.autopilot.introductions.insert(peer.clone(), (said, self.now));
        }
    }

    /// Returns what this node knows about a member: from its link, or else from a probe.
    fn profile_of(&self, id: &NodeId) -> Option<Profile> {
        let replicas = self.transport.replicas()?;
        if *id == self.own.id {
            return Some(profile(&replicas.introduction(self.now), Duration::ZERO));
        }
        let told = self.autopilot.introductions.get(id).map(|(said, at)| (said, *at));
        let probed = || {
            let (_, replica) =
                replicas.answered().find(|(_, one)| one.id == *id && one.introduction.zone.is_some())?;
            Some((&replica.introduction, replica.probed_at))
        };
        told.or_else(probed).map(|(said, at)| profile(said, self.now.since(at)))
    }

    pub(super) fn zone_of(&self, id: &NodeId) -> Option<String> {
        self.profile_of(id)?.zone
    }

    fn check_settled(&mut self) {
        if let Some(discovery) = self.autopilot.discovery.as_ref().filter(|_| !self.autopilot.has_settled) {
            self.autopilot.has_settled =
                self.unseen_voters(discovery.voters).is_some_and(|unseen| unseen.is_empty());
        }
        let (Some(discovery), Some(members)) = (&self.autopilot.discovery, self.state.kv.members()) else {
            return;
        };
        if self.autopilot.has_settled || !self.seat.admitted {
            return;
        }
        let is_linked =
            |seat: &Seat| seat.bound.is_some() && self.raft.linked_incarnation(&seat.id) == seat.bound;
        let is_latest =
            !members.is_joint() && self.raft.configuration().entry().index <= self.state.kv.applied();
        self.autopilot.has_settled = members.seat(&self.own.id).is_some()
            || is_latest && members.seats.len() >= discovery.voters && members.seats.iter().all(is_linked)
            || is(Mutant::ReadyBeforeRepair);
    }

    pub(super) fn decide(&mut self, what: String) {
        if self.autopilot.decisions.len() == DECISIONS {
            self.autopilot.decisions.pop_front();
        }
        self.autopilot.decisions.push_back(what.clone());
        self.effects.push_back(Effect::Event(Event::Decision { what }));
    }
}
