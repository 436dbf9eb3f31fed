//! Runs a cluster whose replicas find each other by discovery: founds it, keeps its roles filled, and says what it does.
//!
//! The decisions are in `founding.rs` and `roles.rs`. How a node ends is in `handover.rs`.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::Engine;
use super::handover::Handover;
use super::lifecycle::Phase;
use crate::bootstrap::SILENT_GRACE_FACTOR;
use crate::founding::{Founding, duplicate, mismatch};
use crate::io::{Effect, Event};
use crate::mutants::{Mutant, is};
use crate::raft::Requester;
use crate::roles::{Departure, FULL, Health, Observed, Roles};
use crate::transport::{ReplicaState, Replicas};
use crate::types::{
    Address, Discovery, DiscoveryStatus, Instant, Membership, NodeId, Seat, Settings, Standing, Term,
};

/// The status has so many of the latest decisions.
const DECISIONS: usize = 8;

/// No request of the program has this number, so nobody gets the result of a change that the leader has chosen.
const OWN_CHANGE: Requester = Requester::Own(u64::MAX);

/// A member that has answered within so many election timeouts may soon be a successor.
const NEAR: u32 = 4;

#[derive(Clone, Debug, Hash)]
pub(super) struct Autopilot {
    pub(super) discovery: Option<Discovery>,
    /// How long the replicas must stay the same before one founds a cluster.
    grace: Duration,
    /// When the next check is due. `None`: there is nothing to check, without discovery.
    pub(super) check_at: Option<Instant>,
    /// The term that this node has last led in, and when it has last heard each member.
    heard: (Term, BTreeMap<NodeId, Instant>),
    /// The linked members that are ending.
    pub(super) departures: BTreeMap<NodeId, Departure>,
    pub(super) handover: Option<Handover>,
    /// This node has been a voter, or linked to all voters. Until then, a rollout must not go on.
    pub(super) has_settled: bool,
    /// Since when this leader has had no successor for a member that is ending.
    lacks_successor_since: Option<Instant>,
    decisions: VecDeque<String>,
    obstacles: Vec<String>,
}

impl Autopilot {
    pub(super) fn new(settings: &Settings) -> Autopilot {
        Autopilot {
            discovery: settings.discovery.clone(),
            grace: settings.founding_grace * SILENT_GRACE_FACTOR,
            check_at: settings.discovery.as_ref().map(|_| Instant::ZERO),
            heard: (Term(0), BTreeMap::new()),
            departures: BTreeMap::new(),
            handover: None,
            has_settled: settings.discovery.is_none(),
            lacks_successor_since: None,
            decisions: VecDeque::new(),
            obstacles: Vec::new(),
        }
    }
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
            self.check_settled();
            let of_roles = if self.raft.is_leader() { self.manage_members() } else { Some(Vec::new()) };
            // During a change, the obstacles stay as they were.
            of_roles.into_iter().for_each(|of_roles| self.report_obstacles(of_roles));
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
            now: self.now,
        })
    }

    /// Founds the cluster if this node may, and gives a founding up if there is a cluster already.
    fn check_founding(&mut self) {
        let Some(replicas) = self.transport.replicas_mut().filter(|_| !self.raft.is_bootstrapped()) else {
            return;
        };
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

    fn check_settled(&mut self) {
        let (Some(discovery), Some(members)) = (&self.autopilot.discovery, self.state.kv.members()) else {
            return;
        };
        if self.autopilot.has_settled || !self.seat.admitted {
            return;
        }
        let is_linked =
            |seat: &Seat| seat.bound.is_some() && self.raft.linked_incarnation(&seat.id) == seat.bound;
        self.autopilot.has_settled = members.seat(&self.own.id).is_some()
            || members.seats.len() >= discovery.voters && members.seats.iter().all(is_linked)
            || is(Mutant::ReadyBeforeRepair);
    }

    /// Begins the next membership change. Returns the obstacles, or `None` while a change is in progress.
    fn manage_members(&mut self) -> Option<Vec<String>> {
        let members = self.raft.members_to_change()?.clone();
        for seat in members.members() {
            if let Some(address) = self.transport.probed_address(&seat.id) {
                self.raft.note_probed_address(&seat.id, address);
            }
        }
        self.note_heard(&members);
        let discovery = self.autopilot.discovery.as_ref();
        let roles = Roles {
            voters: discovery.map_or(0, |discovery| discovery.voters),
            members: members.members().map(|seat| self.observe(&members, seat)).collect(),
            newcomers: self.newcomers(&members),
            promotes: discovery.is_some(),
        };
        if let Some((change, decision)) = roles.next_change() {
            let give_up_at = self.now + self.settings.election_timeout;
            if self.raft.change_members(OWN_CHANGE, change, give_up_at).is_ok() {
                self.decide(decision);
            }
            return None;
        }
        if roles.without_successor().next().is_none() {
            self.autopilot.lacks_successor_since = None;
        } else if !self.may_find_successor(&members) {
            roles.without_successor().for_each(|id| self.release(id));
        }
        Some(roles.obstacles())
    }

    /// Returns `true` until each listed address that is no member's has had its next probe. A new leader may have missed a replica
    /// that has been waiting for room.
    fn may_find_successor(&mut self, members: &Membership) -> bool {
        let since = *self.autopilot.lacks_successor_since.get_or_insert(self.now);
        let is_unknown =
            |address: &Address| members.members().all(|seat| seat.address.as_ref() != Some(address));
        self.transport.replicas().is_some_and(|replicas| {
            self.now.since(since) < replicas.interval() + self.settings.election_timeout
                && replicas.unanswered().any(is_unknown)
                && !is(Mutant::ReleasesBeforeProbes)
        })
    }

    /// Silence counts from the election of this leader, or from the admission of the member.
    fn note_heard(&mut self, members: &Membership) {
        let (term, heard) = &mut self.autopilot.heard;
        let is_same_term = core::mem::replace(term, self.raft.term()) == self.raft.term();
        self.autopilot.lacks_successor_since.take_if(|_| !is_same_term);
        heard.retain(|id, _| is_same_term && members.member(id).is_some());
        for seat in members.members() {
            let contact = match seat.id == self.own.id {
                true => Some(self.now),
                false => self.raft.progress(&seat.id).and_then(|progress| progress.last_contact),
            };
            let at = heard.entry(seat.id.clone()).or_insert(self.now);
            *at = contact.map_or(*at, |contact| contact.max(*at));
        }
    }

    fn observe(&self, members: &Membership, seat: &Seat) -> Observed {
        let Autopilot { heard: (_, heard), discovery, departures, handover, .. } = &self.autopilot;
        let (id, is_voter) = (seat.id.clone(), members.seat(&seat.id).is_some());
        let silence = heard.get(&id).map_or(Duration::ZERO, |at| self.now.since(*at));
        let is_unfit = !is_voter && (self.is_duplicate(&id) || self.raft.is_disk_full(&id));
        let health = if discovery.as_ref().is_some_and(|discovery| silence >= discovery.replace_after) {
            Health::Silent
        } else if is_unfit || silence >= self.settings.election_timeout * NEAR {
            Health::Away
        } else if silence < self.settings.election_timeout && self.raft.is_ready_to_vote(seat) {
            Health::Ready
        } else {
            Health::Near
        };
        let departure = match id == self.own.id {
            true => handover.as_ref().and_then(Handover::announced),
            false => departures.get(&id).copied(),
        };
        let is_found = |replicas: &Replicas| replicas.answered().any(|(_, replica)| replica.id == id);
        let is_absent = seat.bound.is_none()
            && self.raft.linked_incarnation(&id).is_none()
            && !self.transport.replicas().is_some_and(is_found);
        Observed { id, is_voter, health, departure, is_absent }
    }

    fn is_duplicate(&self, id: &NodeId) -> bool {
        self.transport.replicas().is_some_and(|replicas| replicas.duplicate_of(id).is_some())
            && !is(Mutant::PromotesCopy)
    }

    /// Returns the replicas that this node's own probes have found, and that it could admit.
    fn newcomers(&self, members: &Membership) -> Vec<(NodeId, Address)> {
        let Some(replicas) = self.transport.replicas() else { return Vec::new() };
        let own = self.transport.own_probe();
        let fit = replicas.answered().filter(|(address, replica)| {
            members.member(&replica.id).is_none()
                && replicas.is_fresh(replica, self.now)
                && (mismatch(address, replica, &own).is_none() || is(Mutant::AdmitsOtherCluster))
                && !self.is_duplicate(&replica.id)
        });
        fit.map(|(address, replica)| (replica.id.clone(), address.clone())).collect()
    }

    pub(super) fn decide(&mut self, what: String) {
        if self.autopilot.decisions.len() == DECISIONS {
            self.autopilot.decisions.pop_front();
        }
        self.autopilot.decisions.push_back(what.clone());
        self.effects.push_back(Effect::Event(Event::Decision { what }));
    }

    fn report_obstacles(&mut self, mut obstacles: Vec<String>) {
        let Some(replicas) = self.transport.replicas() else { return };
        match self.standing_outside() {
            Some(Standing::Founding(why) | Standing::Waiting(why)) if !self.raft.is_bootstrapped() => {
                obstacles.push(why)
            }
            _ => obstacles.extend(self.obstacles_of_a_member(replicas)),
        }
        for why in obstacles.iter().filter(|why| !self.autopilot.obstacles.contains(why)) {
            self.effects.push_back(Effect::Event(Event::Obstacle { why: why.clone() }));
        }
        self.autopilot.obstacles = obstacles;
    }

    fn obstacles_of_a_member(&self, replicas: &Replicas) -> Vec<String> {
        let own = self.transport.own_probe();
        let mut obstacles: Vec<String> = replicas.trouble.iter().cloned().collect();
        for (address, replica) in replicas.answered() {
            obstacles.extend(mismatch(address, replica, &own));
            let twice = replicas.duplicate_of(&replica.id).filter(|(first, _)| *first == address);
            obstacles.extend(twice.map(|(one, other)| duplicate(&replica.id, one, other)));
        }
        obstacles
    }

    /// Returns the standing of a node with discovery that is no member.
    pub(super) fn standing_outside(&self) -> Option<Standing> {
        let replicas = self.transport.replicas()?;
        if self.is_member() {
            return None;
        }
        let own = self.transport.own_probe();
        let is_full = |state| matches!(state, ReplicaState::InCluster { is_full: true, .. });
        let why = if let Some((one, other)) = replicas.duplicate_of(&self.own.id) {
            duplicate(&self.own.id, one, other)
        } else if self.raft.leader().is_some() && self.seat.removed_by.is_none() {
            "the leader admits this node once it has caught up".into()
        } else if replicas.met.is_some() || self.raft.is_bootstrapped() {
            let mismatch =
                replicas.answered().find_map(|(address, replica)| mismatch(address, replica, &own));
            match mismatch {
                Some(why) => why,
                None if replicas.answered().any(|(_, replica)| is_full(replica.said.state)) => FULL.into(),
                None => NOT_ADMITTED.into(),
            }
        } else if self.raft.log().genesis().is_some() {
            return Some(Standing::Founding(NO_MAJORITY_OF_FOUNDERS.into()));
        } else if self.settings.joins || self.seat.is_reset {
            "this node founds no cluster, and has found none yet: start the members".into()
        } else {
            return Some(Standing::Founding(
                self.founding()?.check().err().unwrap_or_else(|| "it founds now".into()),
            ));
        };
        Some(Standing::Waiting(why))
    }

    pub(super) fn discovery_status(&self) -> Option<DiscoveryStatus> {
        let replicas = self.transport.replicas()?;
        let describe = |(address, target): (&Address, &crate::transport::Target)| match &target.answer {
            Ok(replica) => format!("{address}: {}", replica.id),
            Err(why) => format!("{address}: {why}"),
        };
        Some(DiscoveryStatus {
            addresses: replicas.targets.iter().map(describe).collect(),
            decisions: self.autopilot.decisions.iter().cloned().collect(),
            obstacles: self.autopilot.obstacles.clone(),
            voters: self.autopilot.discovery.as_ref()?.voters,
            other_cluster: None,
        })
    }
}

const NOT_ADMITTED: &str = "there is a cluster, and its leader has not admitted this node yet: that takes a majority of the voters, and \
    a name that lists this replica. If the voters are lost for good, recover a member (`recover`), or restart all replicas with \
    empty directories";

const NO_MAJORITY_OF_FOUNDERS: &str = "the cluster is being founded, which takes a majority of its first voters. If they are lost for \
    good, restart all replicas with empty directories";
