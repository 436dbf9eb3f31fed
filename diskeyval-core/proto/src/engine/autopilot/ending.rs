//! How a node hands its role over before it stops.
//!
//! It ends its leases, tells the members, and takes part until it is removed, the leader has no successor for it, or the time is over.
//! A learner does so too: the leader may have begun to promote it. With discovery, a voter that the majority needs uses its whole
//! time: a successor may be about to start, or the network about to return.

use alloc::vec;
use alloc::vec::Vec;
use core::time::Duration;

use super::Autopilot;
use crate::engine::observer::Observer;
use crate::engine::parts::{Facts, Parts};
use crate::fleet::ranking::Departure;
use crate::io::Answer;
use crate::mutants::{Mutant, is};
use crate::transport::Service;
use crate::types::{Asker, Configuration, Instant, NodeId, StorageKind, default_handover};

/// The longest time that a node waits for its removal, unless its discovery sets another one.
pub const HANDOVER_LIMIT: Duration = default_handover();

/// The time to end the leases of the program, so that nobody waits for their times to live. It covers a failover.
const LEASES_END_WITHIN: Duration = Duration::from_secs(2);

/// After so many election timeouts without a leader, nobody is going to remove this node.
const WITHOUT_LEADER: u32 = 6;

#[derive(Clone, Debug, Hash)]
pub(in crate::engine) struct Handover {
    departure: Departure,
    tickets: Vec<Asker>,
    began: Instant,
    last_leader: Instant,
    /// Since when the members know of it. That comes after the end of the leases, which needs a membership.
    announced_at: Option<Instant>,
    /// The leader has no successor for this node.
    is_released: bool,
}

impl Handover {
    pub(in crate::engine) fn announced(&self) -> Option<(Departure, Instant)> {
        Some((self.departure, self.announced_at?))
    }
}

impl Autopilot {
    /// Lets the locks that the program still holds outlast the stop that follows, unless no other process could take them.
    pub(in crate::engine) fn prepare_end(&mut self, node: &mut Parts<'_>, asker: Asker, locks: Vec<u64>) {
        let is_sole_member = matches!(node.raft.configuration(), Configuration::Seats(_, members)
            if members.members().all(|seat| seat.id == node.own.id));
        if is_sole_member && node.transport.clients.is_empty() && !self.is_needed(node.facts()) {
            return node.requests.answer(asker, Answer::LeasesSpared(false));
        }
        self.ending_since.get_or_insert(node.now);
        node.requests.spare_leases(asker, locks);
    }

    /// Begins the handover if the node leaves, or uses discovery. Returns `false` if it can stop at once.
    pub(in crate::engine) fn begin_handover(
        &mut self,
        node: &mut Parts<'_>,
        observer: &Observer,
        asker: Asker,
        departure: Departure,
        takes_part: bool,
    ) -> bool {
        if let Some(handover) = &mut self.handover {
            handover.tickets.push(asker);
            return true;
        }
        node.transport.replicas_mut().into_iter().for_each(|replicas| replicas.is_hidden = true);
        let hands_over = self.discovery.is_some() || departure == Departure::Leave;
        let has_a_part = node.facts().is_named() || observer.uplink().is_some();
        if !hands_over || !takes_part || !has_a_part || is(Mutant::EndsWithoutHandover) {
            return false;
        }
        node.requests.end_leases(node.now + self.time_for_leases(node.facts()));
        self.check_at = Some(node.now);
        // Without a directory that lasts, nothing can come back.
        let is_temporary = self.discovery.as_ref().is_some_and(|discovery| discovery.temporary);
        let is_for_good =
            node.settings.storage == StorageKind::Memory || is_temporary && !is(Mutant::TemporaryStaysMember);
        self.handover = Some(Handover {
            departure: if is_for_good { Departure::Leave } else { departure },
            tickets: vec![asker],
            began: node.now,
            last_leader: node.now,
            announced_at: None,
            is_released: false,
        });
        true
    }

    /// Returns how long this node may wait for its removal.
    pub(crate) fn handover_limit(&self) -> Duration {
        self.discovery.as_ref().map_or(HANDOVER_LIMIT, |discovery| discovery.handover)
    }

    fn time_for_leases(&self, node: Facts<'_>) -> Duration {
        LEASES_END_WITHIN.min(self.handover_limit() / 4).max(node.settings.election_timeout / 2)
    }

    /// Returns `true` if this node is a voter, another replica could still come, and the voters that stay are no majority. Without a
    /// leader, nobody knows which of them stay.
    fn is_needed(&self, node: Facts<'_>) -> bool {
        let voters = node.raft.configuration();
        let stays = |id: &NodeId| {
            node.raft.linked_incarnation(id).is_some_and(|linked| voters.counts(id, linked))
                && !self.departures.contains_key(id)
        };
        node.transport.replicas().is_some_and(|replicas| !self.is_one_address || replicas.targets.len() > 1)
            && node.raft.is_bootstrapped()
            && voters.counts(&node.own.id, node.own.incarnation)
            && !(node.raft.has_living_leader() && voters.is_majority(0, stays))
            && !is(Mutant::NeededVoterGivesUp)
    }

    pub(in crate::engine) fn continue_handover(
        &mut self,
        node: &mut Parts<'_>,
        observer: &Observer,
    ) -> Vec<Asker> {
        if self.handover.is_none() {
            return Vec::new();
        }
        let (is_named, is_needed) = (node.facts().is_named(), self.is_needed(node.facts()));
        let (timeout, limit) = (node.settings.election_timeout, self.handover_limit());
        // Nothing else keeps an observer running until its last writes are answered.
        let is_busy =
            node.requests.are_leases_ending() || observer.uplink().is_some() && node.requests.has_writes();
        let (time_for_leases, is_observer) =
            (self.time_for_leases(node.facts()), observer.uplink().is_some());
        let Some(handover) = &mut self.handover else { return Vec::new() };
        if handover.announced_at.is_none() && (!is_busy || node.now.since(handover.began) >= time_for_leases)
        {
            handover.announced_at = Some(node.now);
            let leaves = handover.departure == Departure::Leave;
            node.transport.send_to_all(|| Service::Ending { leaves });
        }
        if node.raft.has_living_leader() || is_needed {
            handover.last_leader = node.now;
        }
        handover.is_released &= !is_needed;
        let is_old = |leader: &NodeId| {
            node.transport.is_linked(leader)
                && node.transport.version_of(leader) < Service::NoSuccessor.version()
        };
        let why = if is_observer && handover.announced_at.is_none() {
            return Vec::new();
        } else if is_observer && !is_named {
            "stops as an observer"
        } else if !is_named {
            "stops, since it is no member any more"
        } else if handover.is_released {
            "stops as a member, since it has no successor"
        } else if handover.announced_at.is_some() && node.raft.leader().is_some_and(is_old) {
            "stops as a member, since the leader runs an older version"
        } else if node.now.since(handover.last_leader) >= timeout * WITHOUT_LEADER {
            "stops as a member, since there is no leader"
        } else if node.now.since(self.ending_since.unwrap_or(handover.began)) >= limit {
            "stops as a member, since it was not replaced in time"
        } else {
            return Vec::new();
        };
        node.decide(why.into());
        self.take_handover_tickets()
    }

    /// Ends the handover, and returns its requests to stop.
    pub(in crate::engine) fn take_handover_tickets(&mut self) -> Vec<Asker> {
        self.handover.take().map(|handover| handover.tickets).unwrap_or_default()
    }

    /// Tells a newly linked member that this node is ending.
    pub(in crate::engine) fn tell_handover(&mut self, node: &mut Parts<'_>, peer: &NodeId) {
        if let Some((departure, _)) = self.handover.as_ref().and_then(Handover::announced) {
            node.transport.send_service(peer, Service::Ending { leaves: departure == Departure::Leave }, &[]);
        }
    }

    pub(in crate::engine) fn peer_is_ending(&mut self, node: &mut Parts<'_>, peer: &NodeId, leaves: bool) {
        let departure = if leaves { Departure::Leave } else { Departure::End };
        self.departures.entry(peer.clone()).or_insert((departure, node.now));
        self.check_at = Some(node.now);
        node.transport.replicas_mut().into_iter().for_each(|replicas| replicas.forget(peer));
    }

    /// Lets a member stop that has no successor.
    pub(in crate::engine) fn release(&mut self, node: &mut Parts<'_>, id: &NodeId) {
        if *id != node.own.id {
            node.transport.send_service(id, Service::NoSuccessor, &[]);
        } else if self.departures.is_empty() {
            // Once the leader has gone, the others would wait for a new one.
            self.no_successor(node, id);
        }
    }

    pub(in crate::engine) fn no_successor(&mut self, node: &mut Parts<'_>, from: &NodeId) {
        if let Some(handover) = self.handover.as_mut().filter(|_| node.raft.leader() == Some(from)) {
            handover.is_released = true;
        }
    }
}
