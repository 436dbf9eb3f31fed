//! How a node hands its role over before it stops.
//!
//! It ends its leases, tells the members, and takes part until it is removed, the leader has no successor for it, or the time is over.
//! A learner does so too: the leader may have begun to promote it. With discovery, a voter that the majority needs uses its whole
//! time: a successor may be about to start, or the network about to return.

use alloc::vec;
use alloc::vec::Vec;
use core::time::Duration;

use super::Engine;
use super::lifecycle::Phase;
use crate::io::Answer;
use crate::mutants::{Mutant, is};
use crate::roles::Departure;
use crate::transport::Service;
use crate::types::{Asker, Configuration, Instant, NodeId, StorageKind, default_handover};

/// The longest time that a node waits for its removal, unless its discovery sets another one.
pub const HANDOVER_LIMIT: Duration = default_handover();

/// The time to end the leases of the program, so that nobody waits for their times to live. It covers a failover.
const LEASES_END_WITHIN: Duration = Duration::from_secs(2);

/// After so many election timeouts without a leader, nobody is going to remove this node.
const WITHOUT_LEADER: u32 = 6;

#[derive(Clone, Debug, Hash)]
pub(super) struct Handover {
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
    pub(super) fn announced(&self) -> Option<(Departure, Instant)> {
        Some((self.departure, self.announced_at?))
    }
}

impl Engine {
    /// Lets the locks that the program still holds outlast the stop that follows, unless no other process could take them.
    pub(super) fn prepare_end(&mut self, asker: Asker, locks: Vec<u64>) {
        let is_sole_member = matches!(self.raft.configuration(), Configuration::Seats(_, members)
            if members.members().all(|seat| seat.id == self.own.id));
        if is_sole_member && self.transport.clients.is_empty() && !self.is_needed() {
            return self.requests.answer(asker, Answer::LeasesSpared(false));
        }
        self.autopilot.ending_since.get_or_insert(self.now);
        self.requests.spare_leases(asker, locks);
    }

    /// Stops the node. It hands its role over first if it leaves, or uses discovery.
    pub(super) fn end(&mut self, asker: Asker, departure: Departure) {
        if let Some(handover) = &mut self.autopilot.handover {
            return handover.tickets.push(asker);
        }
        self.transport.replicas_mut().into_iter().for_each(|replicas| replicas.is_hidden = true);
        let hands_over = self.autopilot.discovery.is_some() || departure == Departure::Leave;
        let takes_part = matches!(self.phase, Phase::Running) && self.disk.opening.is_none();
        let has_a_part = self.is_named() || self.uplink().is_some();
        if !hands_over || !takes_part || !has_a_part || is(Mutant::EndsWithoutHandover) {
            return self.stop(asker);
        }
        self.requests.end_leases(self.now + self.time_for_leases());
        self.autopilot.check_at = Some(self.now);
        // Without a directory that lasts, nothing can come back.
        let is_temporary = self.autopilot.discovery.as_ref().is_some_and(|discovery| discovery.temporary);
        let is_for_good =
            self.settings.storage == StorageKind::Memory || is_temporary && !is(Mutant::TemporaryStaysMember);
        self.autopilot.handover = Some(Handover {
            departure: if is_for_good { Departure::Leave } else { departure },
            tickets: vec![asker],
            began: self.now,
            last_leader: self.now,
            announced_at: None,
            is_released: false,
        });
    }

    /// Returns `true` if the cluster may count on this node.
    pub(super) fn is_named(&self) -> bool {
        let is_in_log =
            self.raft.configuration().has_name(&self.own.id) && self.raft.log().genesis().is_some();
        self.is_member() || is_in_log && self.seat.removed_by.is_none()
    }

    /// Returns how long this node may wait for its removal.
    pub(crate) fn handover_limit(&self) -> Duration {
        self.autopilot.discovery.as_ref().map_or(HANDOVER_LIMIT, |discovery| discovery.handover)
    }

    fn time_for_leases(&self) -> Duration {
        LEASES_END_WITHIN.min(self.handover_limit() / 4).max(self.settings.election_timeout / 2)
    }

    /// Returns `true` if this node is a voter, another replica could still come, and the voters that stay are no majority. Without a
    /// leader, nobody knows which of them stay.
    fn is_needed(&self) -> bool {
        let voters = self.raft.configuration();
        let stays = |id: &NodeId| {
            self.raft.linked_incarnation(id).is_some_and(|linked| voters.counts(id, linked))
                && !self.autopilot.departures.contains_key(id)
        };
        self.transport
            .replicas()
            .is_some_and(|replicas| !self.autopilot.is_one_address || replicas.targets.len() > 1)
            && self.raft.is_bootstrapped()
            && voters.counts(&self.own.id, self.own.incarnation)
            && !(self.raft.has_living_leader() && voters.is_majority(0, stays))
            && !is(Mutant::NeededVoterGivesUp)
    }

    pub(super) fn continue_handover(&mut self) {
        if self.autopilot.handover.is_none() {
            return;
        }
        let (is_named, is_needed) = (self.is_named(), self.is_needed());
        let (timeout, limit) = (self.settings.election_timeout, self.handover_limit());
        // Nothing else keeps an observer running until its last writes are answered.
        let is_busy =
            self.requests.are_leases_ending() || self.uplink().is_some() && self.requests.has_writes();
        let (time_for_leases, is_observer) = (self.time_for_leases(), self.uplink().is_some());
        let Some(handover) = &mut self.autopilot.handover else { return };
        if handover.announced_at.is_none() && (!is_busy || self.now.since(handover.began) >= time_for_leases)
        {
            handover.announced_at = Some(self.now);
            let leaves = handover.departure == Departure::Leave;
            self.transport.send_to_all(|| Service::Ending { leaves });
        }
        if self.raft.has_living_leader() || is_needed {
            handover.last_leader = self.now;
        }
        handover.is_released &= !is_needed;
        let is_old = |leader: &NodeId| {
            self.transport.is_linked(leader)
                && self.transport.version_of(leader) < Service::NoSuccessor.version()
        };
        let why = if is_observer && handover.announced_at.is_none() {
            return;
        } else if is_observer && !is_named {
            "stops as an observer"
        } else if !is_named {
            "stops, since it is no member any more"
        } else if handover.is_released {
            "stops as a member, since it has no successor"
        } else if handover.announced_at.is_some() && self.raft.leader().is_some_and(is_old) {
            "stops as a member, since the leader runs an older version"
        } else if self.now.since(handover.last_leader) >= timeout * WITHOUT_LEADER {
            "stops as a member, since there is no leader"
        } else if self.now.since(self.autopilot.ending_since.unwrap_or(handover.began)) >= limit {
            "stops as a member, since it was not replaced in time"
        } else {
            return;
        };
        self.decide(why.into());
        self.take_handover_tickets().into_iter().for_each(|asker| self.stop(asker));
    }

    /// Ends the handover, and returns its requests to stop.
    pub(super) fn take_handover_tickets(&mut self) -> Vec<Asker> {
        self.autopilot.handover.take().map(|handover| handover.tickets).unwrap_or_default()
    }

    /// Tells a newly linked member that this node is ending.
    pub(super) fn tell_handover(&mut self, peer: &NodeId) {
        if let Some((departure, _)) = self.autopilot.handover.as_ref().and_then(Handover::announced) {
            self.transport.send_service(peer, Service::Ending { leaves: departure == Departure::Leave }, &[]);
        }
    }

    pub(super) fn peer_is_ending(&mut self, peer: &NodeId, leaves: bool) {
        let departure = if leaves { Departure::Leave } else { Departure::End };
        self.autopilot.departures.entry(peer.clone()).or_insert((departure, self.now));
        self.autopilot.check_at = Some(self.now);
        self.transport.replicas_mut().into_iter().for_each(|replicas| replicas.forget(peer));
    }

    /// Lets a member stop that has no successor.
    pub(super) fn release(&mut self, id: &NodeId) {
        if *id != self.own.id {
            self.transport.send_service(id, Service::NoSuccessor, &[]);
        } else if self.autopilot.departures.is_empty() {
            // Once the leader has gone, the others would wait for a new one.
            self.no_successor(id);
        }
    }

    pub(super) fn no_successor(&mut self, from: &NodeId) {
        if let Some(handover) = self.autopilot.handover.as_mut().filter(|_| self.raft.leader() == Some(from))
        {
            handover.is_released = true;
        }
    }
}
