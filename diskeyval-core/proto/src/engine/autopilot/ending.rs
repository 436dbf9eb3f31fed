//! Collects the facts for `fleet/handover.rs`, and carries its steps out: at a node that ends, and
//! at its leader.
//!
//! In a *handover*, a member that stops or leaves sends a *notice* to the other members, and waits
//! while the leader passes its vote to another replica, its *successor*.
//!
//! A voter reports by itself that it is overdue. A count at the leader would miss the wait for
//! locks, and would begin again with each link.

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::time::Duration;

use super::{Autopilot, is_temporary};
use crate::config::default_handover;
use crate::engine::observer::Observer;
use crate::engine::own::{Ending, Phase};
use crate::engine::parts::{Belonging, Facts, InLog, Parts};
use crate::fleet::handover::{
    CatchUps, Departure, Handover, Notice, ProgressSample, Rest, Situation, Step, Successor,
    TemporaryVoter, Voters,
};
use crate::io::Answer;
use crate::mutants::{Mutant, is, mutate};
use crate::transport::Service;
use crate::types::{Asker, Decision, Membership, NodeId, Seat};

/// How long a node waits for its removal while no successor makes progress, unless its discovery
/// sets another time.
pub const HANDOVER_LIMIT: Duration = default_handover();

/// The time to end the leases of the program, so that nobody waits for their times to live. It
/// covers a failover.
const END_LEASES_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns `true` if the link to a voter has closed during the handover of this node, while that
/// voter was ending.
fn has_ended(node: Facts<'_>, seat: &Seat) -> bool {
    node.phase.handover().is_some_and(|ending| ending.ended_voters.contains(&seat.id))
}

impl Autopilot {
    /// Lets the locks that the program still holds outlast the stop that follows, and answers
    /// whether another process could take them.
    pub(in crate::engine) fn prepare_end(
        &mut self,
        node: &mut Parts<'_>,
        asker: Asker,
        locks: Vec<u64>,
    ) {
        let are_contested = !self.is_alone(node.facts()) || !node.transport.clients.is_empty();
        self.ending_since.get_or_insert(node.now);
        node.requests.spare_leases(locks);
        node.requests.answer(asker, Answer::LeasesSpared(are_contested));
    }

    /// Begins the handover of a serving node that leaves, or uses discovery. Returns `None` if the
    /// node can stop at once.
    pub(in crate::engine) fn begin_handover(
        &mut self,
        node: &mut Parts<'_>,
        observer: &Observer,
        asker: Asker,
        departure: Departure,
    ) -> Option<Ending> {
        let hands_over = self.discovery.is_some() || departure == Departure::Leave;
        let takes_part =
            node.facts().belonging() != Belonging::Outside || observer.uplink().is_some();
        if !hands_over || !takes_part {
            return None;
        }
        if is(Mutant::EndsWithoutHandover) {
            return None;
        }
        let limit = self.discovery.as_ref().map_or(HANDOVER_LIMIT, |discovery| discovery.handover);
        let leases_end_by =
            node.now + END_LEASES_TIMEOUT.min(limit / 4).max(node.settings.election_timeout / 2);
        node.requests.end_leases(leases_end_by);
        let grace =
            self.discovery.as_ref().and_then(|discovery| discovery.stop_grace).unwrap_or(limit);
        let handover =
            Handover::new(departure, self.ending_since.unwrap_or(node.now), limit, grace);
        self.check_at = Some(node.now);
        Some(Ending {
            handover,
            stop_requests: vec![asker],
            leases_end_by,
            ended_voters: Vec::new(),
        })
    }

    /// Returns `true` if this node is the only member, and no other replica can appear.
    fn is_alone(&self, node: Facts<'_>) -> bool {
        node.members().is_some_and(|members| members.members().all(|seat| seat.id == node.own.id))
            && node
                .transport
                .discovery()
                .is_none_or(|replicas| self.is_one_address && replicas.targets.len() <= 1)
    }

    /// Returns `true` if a member is linked to this node, or is this node, and is not ending.
    fn stays(&self, node: Facts<'_>, seat: &Seat) -> bool {
        if seat.id == node.own.id {
            return node.phase.handover().is_none();
        }
        node.raft
            .linked_incarnation(&seat.id)
            .is_some_and(|linked| seat.bound.is_none_or(|bound| bound == linked))
            && !self.departures.contains_key(&seat.id)
    }

    /// Returns `true` unless a member is known to be temporary.
    fn is_lasting(&self, node: Facts<'_>, seat: &Seat) -> bool {
        self.profile_of(node, &seat.id).is_none_or(|profile| !profile.is_temporary)
    }

    /// Returns `true` if a learner has a link or has just been admitted, and could take a vote.
    fn has_successor_among_learners(&self, node: Facts<'_>) -> bool {
        let may_vote = |seat: &Seat| {
            (self.stays(node, seat) || seat.bound.is_none()) && !node.raft.is_disk_full(&seat.id)
        };
        node.members().is_some_and(|members| members.learners.iter().any(may_vote))
    }

    /// Returns `true` if this node is a voter that ends, and has to know whether a replica waits.
    pub(super) fn looks_for_successor(&self, node: Facts<'_>) -> bool {
        node.phase.handover().is_some()
            && node.raft.configuration().is_admitted_voter(&node.own.id, node.own.incarnation)
            && !self.has_successor_among_learners(node)
    }

    /// Returns `true` if this node, which ends, gains nothing by waiting for its removal.
    fn can_be_spared(&self, node: Facts<'_>, departure: Departure) -> bool {
        let id = &node.own.id;
        let Some(members) = node.members().filter(|members| !members.is_joint()) else {
            return false;
        };
        let Some(discovery) = &self.discovery else {
            // No successor comes by itself, so it waits only for a removal that the other voters
            // can commit.
            let others = members.seats.iter().filter(|seat| seat.id != *id);
            let linked = others.clone().filter(|seat| node.transport.is_linked(&seat.id)).count();
            return linked <= others.count() / 2;
        };
        let voters = Voters {
            wanted: discovery.voters,
            present: members.seats.len(),
            lasting_and_staying: members
                .seats
                .iter()
                .filter(|seat| {
                    seat.bound.is_some() && self.stays(node, seat) && self.is_lasting(node, seat)
                })
                .count(),
            may_have_successor: self.has_successor_among_learners(node)
                || !self.newcomers(node, members).is_empty(),
        };
        members.seat(id).is_some()
            && node.raft.has_living_leader()
            && voters.can_spare(departure, is_temporary(node))
    }

    /// Collects the facts that decide the next step of this node's handover.
    fn situation(&self, node: Facts<'_>, observer: &Observer, ending: &Ending) -> Situation {
        // Nothing else keeps an observer running until its last writes are answered.
        let is_busy = node.requests.are_leases_ending()
            || (observer.uplink().is_some() && node.requests.has_writes());
        // The leader may have begun to promote any other learner.
        let belonging = node.belonging();
        let is_waiting = node.in_log() != InLog::Incarnation
            && belonging != Belonging::Member
            && !node.raft.may_still_be_needed()
            && !node.raft.has_living_leader();
        let is_removed = match belonging {
            Belonging::Outside => true,
            Belonging::Needed => node.admission.removed_by.is_some(),
            Belonging::Expected | Belonging::Seated | Belonging::Member => false,
        };
        Situation {
            is_busy: is_busy
                && node.now < ending.leases_end_by
                && (!is_removed || observer.uplink().is_some()),
            is_free: is_removed
                || is_waiting
                || self.is_alone(node)
                || node.transport.original().is_some(),
            can_be_spared: self.can_be_spared(node, ending.handover.departure),
            temporary: self.as_temporary_voter(node),
        }
    }

    /// Returns who could keep the data of this node, if it is a temporary voter. That needs no
    /// leader now.
    fn as_temporary_voter(&self, node: Facts<'_>) -> Option<TemporaryVoter> {
        let members = node.members()?;
        let configuration = node.raft.configuration();
        let is_voter = node.raft.may_still_be_needed()
            || configuration.is_admitted_voter(&node.own.id, node.own.incarnation);
        if !is_temporary(node) || !is_voter {
            return None;
        }
        let successors = self.successors(node, members);
        let has_linked_majority =
            configuration.is_majority(|id| *id == node.own.id || node.transport.is_linked(id));
        let successor =
            if has_linked_majority && successors.iter().any(|seat| self.stays(node, seat)) {
                Successor::Linked
            } else if successors.iter().any(|seat| seat.bound.is_some()) {
                Successor::Silent
            } else {
                Successor::None
            };
        mutate!(successor, LastHolderWaitsForNobody => Successor::Linked);
        let rest = self.rest(node, members);
        let ends =
            |seat: &Seat| self.departures.contains_key(&seat.id) && !self.is_lasting(node, seat);
        let all_voters_end = members.seats.iter().all(|seat| seat.id == node.own.id || ends(seat));
        mutate!(all_voters_end, AbsentVoterEnds => rest == Rest::None);
        let has_returned_voter =
            members.seats.iter().any(|seat| has_ended(node, seat) && self.stays(node, seat));
        Some(TemporaryVoter { successor, rest, all_voters_end, has_returned_voter })
    }

    /// Returns the learners, new voters and awaited voters that run, have room and do not end, as
    /// far as this node knows, and the inheriting voters.
    fn successors<'m>(&self, node: Facts<'_>, members: &'m Membership) -> Vec<&'m Seat> {
        // A new voter is a successor until both entries of its change are committed.
        let is_being_replaced = node.raft.may_still_be_needed();
        let is_incoming = |seat: &Seat| {
            members.is_joint() && members.outgoing.iter().all(|old| old.id != seat.id)
        };
        let new_voters = members.seats.iter().filter(|seat| {
            let is_new = is_being_replaced || is_incoming(seat);
            mutate!(is_new, NewVoterIsNoSuccessor => false);
            is_new || self.is_awaited_voter(node, members, seat)
        });
        let can_take_data = |seat: &&Seat| {
            let is_gone = node.transport.is_gone(&seat.id);
            mutate!(is_gone, CrashedSuccessorCounts => false);
            seat.id != node.own.id
                && !is_gone
                && !self.departures.contains_key(&seat.id)
                && !node.raft.is_disk_full(&seat.id)
        };
        let mut successors: Vec<&Seat> =
            members.learners.iter().chain(new_voters).filter(can_take_data).collect();
        for seat in
            members.seats.iter().filter(|seat| self.is_inheriting_voter(node, members, seat))
        {
            if !successors.iter().any(|successor| successor.id == seat.id) {
                successors.push(seat);
            }
        }
        successors
    }

    /// Returns `true` for a silent voter if no linked one remains. It may be a successor that was
    /// promoted just before it paused.
    fn is_awaited_voter(&self, node: Facts<'_>, members: &Membership, seat: &Seat) -> bool {
        let is_awaited = !has_ended(node, seat)
            && !node.transport.is_linked(&seat.id)
            && self.rest(node, members) == Rest::None;
        mutate!(is_awaited, SilentVoterIsNoSuccessor => false);
        is_awaited
    }

    /// Returns `true` for a voter of a minority that stays, once this node is overdue. The leader
    /// can leave the cluster to that minority only after it has caught up. A full disk makes no
    /// difference, since a stop would lose the majority all the same.
    fn is_inheriting_voter(&self, node: Facts<'_>, members: &Membership, seat: &Seat) -> bool {
        let inherits = self.notice_of(node, &node.own.id).is_some_and(|notice| notice.is_overdue)
            && self.stays(node, seat)
            && self.rest(node, members) == Rest::Minority;
        mutate!(inherits, LaggingRestIsNoSuccessor => false);
        inherits
    }

    /// Returns how many of the other voters are linked, and stay or last.
    fn rest(&self, node: Facts<'_>, members: &Membership) -> Rest {
        let remains = |seat: &&Seat| {
            let is_linked = seat.id != node.own.id && node.transport.is_linked(&seat.id);
            is_linked && (self.stays(node, seat) || self.is_lasting(node, seat))
        };
        match members.seats.iter().filter(remains).count() {
            0 => Rest::None,
            rest if rest > members.seats.len() / 2 => Rest::Majority,
            _ => Rest::Minority,
        }
    }

    /// Describes why this node has not stopped after `handoverMs`, if that is for a successor.
    pub(super) fn obstacle_of_handover(&self, node: Facts<'_>) -> Option<String> {
        if !node.phase.handover()?.handover.is_held_by_successor(node.now) {
            return None;
        }
        let members = node.members()?;
        let describe = |seat: &&Seat| {
            let state = if !node.transport.is_linked(&seat.id) {
                "does not answer"
            } else if members.seat(&seat.id).is_some() {
                "is a voter, but this node is not removed yet (the disk of any voter may be full \
                 or hung)"
            } else {
                "has no vote yet"
            };
            format!("{} {state}", seat.id)
        };
        let successors: Vec<String> = self.successors(node, members).iter().map(describe).collect();
        Some(format!(
            "this voter is ending, but its copy of the data goes with it, so it waits for a \
             successor: {}",
            successors.join(", ")
        ))
    }

    /// Takes the steps that are due. Returns `true` once the handover is over.
    pub(in crate::engine) fn continue_handover(
        &mut self,
        node: &mut Parts<'_>,
        observer: &Observer,
    ) -> bool {
        // A notice can change the situation, since an overdue voter has more successors.
        while let Some(ending) = node.phase.handover()
            && let situation = self.situation(node.facts(), observer, ending)
            && let Phase::HandingOver(ending) = node.phase
            && let Some(step) = ending.handover.step(node.now, situation)
        {
            match step {
                Step::Notify => {
                    let peers: Vec<NodeId> =
                        node.transport.peers().map(|peer| peer.id.clone()).collect();
                    for peer in &peers {
                        self.send_handover_notice(node, peer);
                    }
                }
                Step::Stop(why) => {
                    node.report_decision(Decision::Stops(why));
                    return true;
                }
            }
        }
        false
    }

    /// Returns the notice of a member, which may be this node, if it is ending.
    pub(in crate::engine) fn notice_of(&self, node: Facts<'_>, id: &NodeId) -> Option<Notice> {
        if *id == node.own.id {
            node.phase.handover()?.handover.notice
        } else {
            self.departures.get(id).copied()
        }
    }

    /// Sends the notice of this node to a member, if it is ending.
    pub(in crate::engine) fn send_handover_notice(&self, node: &mut Parts<'_>, peer: &NodeId) {
        // The notice outlasts the handover: a leader may admit a replica that is writing its last
        // entries, and must not promote it.
        let is_stopping = matches!(node.phase, Phase::Stopping { .. }) && self.discovery.is_some();
        let notice = match self.notice_of(node.facts(), &node.own.id) {
            Some(notice) => notice,
            None if is_stopping => {
                Notice { departure: Departure::End, since: node.now, is_overdue: false }
            }
            None => return,
        };
        let leaves = notice.departure == Departure::Leave;
        node.transport.send_service(peer, Service::Ending { leaves }, &[]);
        if notice.is_overdue {
            node.transport.send_service(peer, Service::Overdue, &[]);
        }
    }

    /// Records the notice of a peer that stops or leaves.
    pub(in crate::engine) fn on_peer_ending(
        &mut self,
        node: &mut Parts<'_>,
        peer: &NodeId,
        leaves: bool,
    ) {
        let departure = if leaves { Departure::Leave } else { Departure::End };
        self.departures.entry(peer.clone()).or_insert(Notice {
            departure,
            since: node.now,
            is_overdue: false,
        });
        self.check_at = Some(node.now);
    }

    /// Keeps a member that has ended from being admitted again by its last answer to a probe, and
    /// from being waited for.
    pub(in crate::engine) fn link_down(&mut self, node: &mut Parts<'_>, peer: &NodeId) {
        if self.departures.remove(peer).is_none() {
            return;
        }
        if let Some(replicas) = node.transport.discovery_mut() {
            replicas.forget(peer);
        }
        if let Phase::HandingOver(ending) = node.phase
            && node.raft.configuration().names().any(|voter| voter == peer)
            && !ending.ended_voters.contains(peer)
        {
            ending.ended_voters.push(peer.clone());
        }
    }

    /// Records a peer's report that it has waited too long for a successor, or will soon be killed.
    pub(in crate::engine) fn on_peer_overdue(&mut self, peer: &NodeId) {
        if let Some(notice) = self.departures.get_mut(peer) {
            notice.is_overdue = true;
        }
    }

    /// Handles `Service::Progress`. From the leader, it prolongs this node's handover. From a
    /// follower, it reports that the follower stores a snapshot.
    pub(in crate::engine) fn on_progress(&mut self, node: &mut Parts<'_>, from: &NodeId) {
        if node.raft.leader() != Some(from) {
            node.raft.record_snapshot_report(from);
        } else if let Phase::HandingOver(ending) = node.phase {
            ending.handover.record_progress(node.now);
        }
    }

    /// Sends `Service::Progress`: a follower to its leader while it stores a snapshot, and a leader
    /// to the members that end while a successor catches up. `disk_ops` is the total number of this
    /// node's disk operations.
    pub(in crate::engine) fn report_catch_up_progress(
        &mut self,
        node: &mut Parts<'_>,
        disk_ops: u64,
    ) {
        let has_written = self.disk_ops != disk_ops;
        self.disk_ops = disk_ops;
        if has_written
            && node.snapshots.is_installing()
            && !node.snapshots.lacks_room()
            && let Some(leader) = node.raft.leader()
        {
            node.transport.send_service(leader, Service::Progress, &[]);
        }
        if self.departures.is_empty() && node.phase.handover().is_none() {
            self.catch_ups = CatchUps::default();
            return;
        }
        if self.discovery.is_none() {
            return;
        }
        let Some(members) = node.facts().members() else { return };
        let sighting = |seat: &Seat| {
            if !node.transport.is_linked(&seat.id) || self.departures.contains_key(&seat.id) {
                return None;
            }
            let progress = node.raft.progress(&seat.id)?;
            let stored = (progress.matched, progress.received.map_or_default(|(_, bytes)| bytes));
            Some((
                seat.id.clone(),
                ProgressSample {
                    is_ready: node.raft.is_ready_to_vote(seat),
                    stored,
                    reports: progress.receiving_reports,
                },
            ))
        };
        let sightings = members.members().filter_map(sighting).collect();
        let last = node.raft.log().last().index;
        let has_progressed =
            self.catch_ups.advance(sightings, last, node.now, node.settings.election_timeout);
        if has_progressed {
            self.on_progress(node, &node.own.id);
            for id in self.departures.keys() {
                node.transport.send_service(id, Service::Progress, &[]);
            }
        }
    }
}
