//! What the rules see of replicas that end: the true state of their voters and successors, and
//! their exits.

use core::time::Duration;

use diskeyval_core::{Incarnation, Index, Instant, NodeId};
use diskeyval_proto::inspect::Members;

use super::{Node, Time, World};
use crate::rules::conduct::{Ending, Rest, Surroundings};

/// A node notices within this time that a link is dead, or works again.
const NOTICE_LINK: Duration = Duration::from_secs(4);

/// The members know within this time that a replica ends. It first ends its leases.
const NOTICE_ENDING: Duration = Duration::from_secs(3);

/// A member, with the incarnation that has joined.
type Seat = (NodeId, Option<Incarnation>);

/// The end of a replica, as the rules see it.
#[derive(Clone, Copy, Default, Hash)]
pub(super) struct Handover {
    /// From its first turn after the request to end.
    ending: Option<Ending>,
    /// When its node was asked to stop or to leave.
    pub(super) asked_at: Option<Time>,
    /// It was asked to leave.
    pub(super) leaves: bool,
    /// When its log last named a successor before its deadline, whatever has become of that
    /// process.
    named_successor_at: Option<Time>,
    /// When its process has ended. The leader may act on its notice for a little longer.
    pub(super) ended_at: Option<Time>,
}

/// Returns the learners, and the new voters of a change that is under way.
fn successors(members: &Members) -> impl Iterator<Item = &Seat> {
    let is_new = |seat: &&Seat| !members.outgoing.is_empty() && !members.outgoing.contains(seat);
    members
        .learners
        .iter()
        .chain(members.seats.iter().filter(is_new))
        .filter(|(_, bound)| bound.is_some())
}

impl World<'_> {
    /// A node has taken a turn at this time of its clock.
    pub(super) fn see_wait(&mut self, node: usize, clock: Instant) {
        let this = &self.nodes[node];
        let Some(replica) = this.replica.filter(|_| this.is_ending) else { return };
        let (grace, members) = (self.variants.grace(), this.members.as_ref());
        let is_own = |(id, _): &Seat| *id == self.names[node];
        let votes = members
            .is_some_and(|members| members.seats.iter().chain(&members.outgoing).any(is_own));
        let around = Surroundings {
            is_temporary: self.is_temporary(replica),
            rest: members.map_or(Rest::Minority, |members| self.rest_beside(node, members)),
            has_successor: votes
                && members.into_iter().flat_map(successors).any(|seat| self.can_succeed(seat)),
            reaches_successor: votes
                && members.is_some_and(|members| self.reaches_successor(node, members)),
            reaches_majority_that_stays: members
                .is_some_and(|members| self.reaches_majority_that_stays(node, members)),
            knows_that_all_go: members.is_some_and(|members| self.knows_that_all_go(node, members)),
            has_restarted_voter: members.is_some_and(|members| {
                let mut running =
                    self.other_voters(node, members).filter_map(|seat| self.process_in(seat));
                running.any(|this| this.life > 1 && !this.is_ending)
            }),
        };
        // A voter that does not know whether its removal is committed waits for all new voters.
        let names_successor = members.is_some_and(|members| {
            let has_silent_voter =
                members.seats.iter().any(|seat| !is_own(seat) && self.may_seem_silent(seat));
            !votes
                || successors(members).next().is_some()
                || (has_silent_voter && !self.has_sure_rest(node, members))
        });
        let handover = &mut self.nodes[node].handover;
        let ending = handover.ending.get_or_insert(Ending::new(clock));
        ending.turn(clock, around, grace, self.setting.election_timeout);
        if names_successor && around.is_temporary && !ending.is_past_deadline(clock, grace) {
            handover.named_successor_at = Some(self.now);
        }
    }

    /// Returns `true` if the links to some node may have been down or slow since a time.
    fn was_disturbed_since(&self, since: Time) -> bool {
        self.fleet.is_under_pressure || since < *self.disturbed_until + NOTICE_LINK
    }

    /// Returns `true` if others may have no link to a voter, without knowing that it ends.
    fn may_seem_silent(&self, seat: &Seat) -> bool {
        let is_known_to_end = self.nodes.iter().zip(self.names.iter()).any(|(this, name)| {
            *name == seat.0
                && this.handover.asked_at.is_some_and(|at| !self.was_disturbed_since(at))
        });
        !is_known_to_end
            && (self.was_disturbed_since(self.now)
                || self.process_in(seat).is_none_or(Node::is_mute))
    }

    /// Returns `true` if a node is surely linked to another voter that stays.
    fn has_sure_rest(&self, node: usize, members: &Members) -> bool {
        let mut running = self.other_voters(node, members).filter_map(|seat| self.process_in(seat));
        !self.was_disturbed_since(self.now)
            && running.any(|this| !this.is_ending && !this.is_mute())
    }

    /// Returns the running process of a member.
    fn process_in(&self, (id, bound): &Seat) -> Option<&Node> {
        let mut nodes = self.nodes.iter().zip(self.names.iter());
        nodes
            .find(|(this, name)| {
                *name == id && this.incarnation == *bound && this.engine().is_some()
            })
            .map(|(this, _)| this)
    }

    /// Returns whether a member runs or is paused, does not end, and has always had room. Of a
    /// process that has started again, a voter may only know that its port has refused connections.
    fn can_succeed(&self, seat: &Seat) -> bool {
        self.process_in(seat)
            .is_some_and(|this| !this.is_ending && !this.was_full && this.life == 1)
    }

    /// Returns `true` for the node itself, and for a member that is awake and has a sound
    /// connection to the node.
    fn reaches(&self, node: usize, (id, bound): &Seat) -> bool {
        let is_reached = |other: usize| {
            self.is_awake(other)
                && self.network.are_connected(node, other)
                && !self.network.is_slowed(node, other)
                && self.connections(node, other) > 0
        };
        let is_member =
            |other: &usize| self.names[*other] == *id && self.nodes[*other].incarnation == *bound;
        (0..self.nodes.len()).filter(is_member).any(|other| other == node || is_reached(other))
    }

    /// Returns `true` if a node reaches a successor, and a majority that can give the successor a
    /// vote.
    fn reaches_successor(&self, node: usize, members: &Members) -> bool {
        let reaches_majority = |voters: &[Seat]| {
            voters.is_empty()
                || voters.iter().filter(|seat| self.reaches(node, seat)).count() > voters.len() / 2
        };
        successors(members).any(|seat| self.can_succeed(seat) && self.reaches(node, seat))
            && reaches_majority(&members.seats)
            && reaches_majority(&members.outgoing)
    }

    /// Returns `true` if a node that ends reaches a majority of voters that stay or last.
    fn reaches_majority_that_stays(&self, node: usize, members: &Members) -> bool {
        let reached = self.other_voters(node, members).filter(|seat| self.reaches(node, seat));
        self.is_majority_that_stays(reached, members)
    }

    /// Returns `true` if those of some voters that stay or last are a majority.
    fn is_majority_that_stays<'m>(
        &self,
        voters: impl Iterator<Item = &'m Seat>,
        members: &Members,
    ) -> bool {
        let stays = |this: &&Node| {
            !this.is_ending || this.replica.is_some_and(|replica| !self.is_temporary(replica))
        };
        voters.filter_map(|seat| self.process_in(seat)).filter(stays).count()
            > members.seats.len() / 2
    }

    fn other_voters<'m>(
        &self,
        node: usize,
        members: &'m Members,
    ) -> impl Iterator<Item = &'m Seat> {
        members.seats.iter().filter(move |(id, _)| *id != self.names[node])
    }

    /// Returns `true` if all other voters are temporary, and were asked to end long enough ago.
    fn are_all_others_known_to_go(&self, node: usize, members: &Members) -> bool {
        let is_known_to_go = |this: &Node| {
            this.replica.is_some_and(|replica| self.is_temporary(replica))
                && this.handover.asked_at.is_some_and(|at| self.now >= at + NOTICE_ENDING)
        };
        self.other_voters(node, members)
            .all(|seat| self.process_in(seat).is_some_and(is_known_to_go))
    }

    /// Returns `true` if the notices of all other voters have surely arrived at a node.
    fn knows_that_all_go(&self, node: usize, members: &Members) -> bool {
        !self.fleet.is_under_pressure
            && self.are_all_others_known_to_go(node, members)
            && self.other_voters(node, members).all(|seat| self.reaches(node, seat))
    }

    /// Returns the rest of the voters. While links may be down or slow, a node can take the rest
    /// for a minority.
    fn rest_beside(&self, node: usize, members: &Members) -> Rest {
        if self.was_disturbed_since(self.now) || !members.outgoing.is_empty() {
            Rest::Minority
        } else if self.are_all_others_known_to_go(node, members) {
            Rest::Nobody
        } else if self.is_majority_that_stays(self.other_voters(node, members), members) {
            Rest::Majority
        } else {
            Rest::Minority
        }
    }

    /// A leader has begun a change of the members.
    pub(super) fn see_change(&mut self, members: &Members) {
        let has_excuse = |this: &Node| {
            let Handover { ending, ended_at, .. } = this.handover;
            ended_at.is_none_or(|at| self.now < at + NOTICE_LINK)
                && (this.handover.leaves || ending.is_some_and(|ending| ending.may_be_overdue))
        };
        let is_excused = |id: &NodeId| {
            self.nodes
                .iter()
                .zip(self.names.iter())
                .any(|(this, name)| name == id && has_excuse(this))
        };
        self.judge(self.conduct.replicas.check_change(members, is_excused));
    }

    /// A node has stopped by itself.
    pub(super) fn see_exit(&mut self, node: usize) {
        let this = &self.nodes[node];
        // Before the bootstrap, and before it has read its directory, a node has no copy to hand
        // over.
        let has_copy =
            this.opened && !this.has_damaged_disk && this.was_member && this.could_hand_over;
        let has_excuse =
            this.handover.leaves || this.handover.ending.is_some_and(|ending| ending.may_give_up);
        if let Some(members) = self.latest_members()
            && has_copy
            && !has_excuse
            && this.replica.is_some_and(|replica| self.is_temporary(replica))
        {
            self.judge(
                self.conduct.replicas.check_exit(members, &(self.id(node), this.incarnation)),
            );
        }
    }

    /// The process of a node is asked to end.
    pub(super) fn see_request_to_end(&mut self, node: usize) {
        let this = &mut self.nodes[node];
        if !this.is_ending {
            this.handover = Handover::default();
        }
        (this.is_ending, this.could_hand_over) = (true, this.opened && self.fleet.is_founded);
    }

    /// Notes whether a replica that stays lacks what was committed at the last look.
    pub(super) fn see_lags(&mut self) {
        let running =
            || self.nodes.iter().filter_map(|this| Some((this.is_ending, this.engine()?.vitals())));
        let (committed, at) = *self.fleet.lag;
        let lags = running().any(|(is_ending, vitals)| !is_ending && vitals.last.index < committed);
        let commit = running().map(|(_, vitals)| vitals.commit).max().unwrap_or(Index(0));
        *self.fleet.lag = (commit, if lags { at.max(self.now) } else { at });
    }

    /// Returns whether a successor may have made progress within the time of a handover. A
    /// temporary replica also waits for a successor whose disk hangs, and until its deadline for
    /// one that is silent or dead.
    pub(crate) fn may_prolong_handover(&self, node: usize) -> bool {
        let handover = self.variants.grace().handover;
        let is_recent = |at| self.now < at + handover + self.setting.election_timeout * 4;
        let mut staying =
            self.nodes.iter().filter(|this| !this.is_ending && this.engine().is_some());
        let is_temporary =
            self.nodes[node].replica.is_some_and(|replica| self.is_temporary(replica));
        self.variants.discovery.is_some() && is_recent(self.fleet.lag.1)
            || is_temporary
                && staying.any(|this| self.now < this.disk.stalled_until() + handover / 2)
            || self.nodes[node].handover.named_successor_at.is_some_and(is_recent)
    }
}
