//! Membership changes: learners, voters and addresses. They are requested, or a seat needs them
//! (`repair/seats.rs`).
//!
//! 1. One change at a time. Its entries are appended only after an entry of the current term is
//!    committed, and only while no membership entry is uncommitted.
//! 2. A new voter starts as learner, until it and a majority of the new voters have caught up.
//!    Until then nothing depends on it, and the change can be given up.
//! 3. The voters change in two steps (joint consensus). From the first entry on, the outgoing and
//!    the incoming half both have to agree. The second entry follows once the first is committed,
//!    and leaves only the incoming half. So two majorities of different configurations always share
//!    a voter.
//! 4. Until the first entry is committed, CheckQuorum of its leader counts only the outgoing half.
//!    If the leader loses contact with the incoming half, it undoes the change with an entry that
//!    restores the previous voters. No node can have gone further, since only this leader appends
//!    in its term. A later leader cannot know that, and completes the change.
//! 5. A removed leader does not count from the second entry on, accepts no proposals, and steps
//!    down when that entry is committed. It asks the most up-to-date voter to take over. Until it
//!    knows that the entry is committed, it may start elections without a vote of its own, because
//!    it may be the only node with that entry.

use alloc::vec::Vec;
use core::debug_assert_matches;

use crate::mutants::{Mutant, is, mutate};
use crate::raft::common::Common;
use crate::raft::leader::Leader;
use crate::raft::message::LeaderMessage;
use crate::raft::repair::seats;
use crate::raft::requester::Requester;
use crate::raft::{Outgoing, Raft, Role, Transition};
use crate::small::SmallSort;
use crate::types::{
    Configuration, Index, Instant, MAX_LEARNERS, MAX_MEMBERS, Member, MemberChange, Membership,
    NodeId, Payload, Seat,
};

/// A membership change in progress.
#[derive(Clone, Debug, Hash)]
pub(super) struct PendingChange {
    /// The requested change.
    change: MemberChange,
    /// The nodes that wait for the result.
    pub(super) requesters: Vec<Requester>,
    /// Members that were added as learners for this change.
    added_learners: Vec<NodeId>,
    /// Voters that stay as learners. A later leader does not know them, and removes them.
    demoted: Vec<NodeId>,
    /// The addresses of the change were stored once. Addresses that members report themselves take
    /// precedence from then on.
    addresses_stored: bool,
    /// The last entry for this change in the current term.
    last: Option<Index>,
    /// When the change is given up, if that is still possible.
    give_up_at: Instant,
    /// What the change waits for.
    waits_for: Option<ReconfigureError>,
    /// Why the change failed. An entry undoes its earlier entries. Until that entry is committed, a
    /// later leader may still complete the change, so the requesters are not notified before.
    failed: Option<ReconfigureError>,
}

/// Why a membership change was refused or has failed.
#[derive(Clone, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub(crate) enum ReconfigureError {
    /// The node does not lead.
    NotLeader,
    /// Another change is in progress.
    Busy(MemberChange),
    /// There is no such member.
    Stranger(NodeId),
    /// There would be no voter left.
    NobodyLeft,
    /// There would be more members than this limit.
    TooMany(usize),
    /// A new voter is not linked.
    Unlinked(NodeId),
    /// A new voter has not caught up.
    Lagging(NodeId),
    /// There was no contact with a majority of the new voters.
    NoMajority,
    /// There was no contact with a majority of the new voters after the change of voters had begun,
    /// so it was undone.
    Undone,
}

/// The next step of a change.
enum Step {
    /// The members are as requested.
    Done,
    /// Append these members.
    Append(Membership),
    /// Wait, for this reason.
    Wait(ReconfigureError),
}

impl Raft {
    /// Starts a membership change, if this node leads. [`Raft::take_changed`] returns the result.
    pub(crate) fn change_members(
        &mut self,
        requester: Requester,
        change: MemberChange,
        give_up_at: Instant,
    ) -> Result<(), ReconfigureError> {
        match &mut self.role {
            Role::Leader(leader) if leader.accepts_proposals(&self.common) => {
                leader.ask_change(&self.common, requester, change, give_up_at)
            }
            Role::Leader(_) | Role::Follower | Role::Candidate(_) => {
                Err(ReconfigureError::NotLeader)
            }
        }
    }

    /// Lets the change that has just begun keep these voters as learners, so that their sessions go
    /// on.
    pub(crate) fn keep_as_learners(&mut self, demoted: Vec<NodeId>) {
        if let Role::Leader(leader) = &mut self.role
            && let Some(pending) = &mut leader.change
        {
            pending.demoted = demoted;
        }
    }

    /// Returns the requesters of membership changes with the entry that completed the change, or
    /// the reason why it failed.
    pub(crate) fn take_changed(
        &mut self,
    ) -> impl Iterator<Item = (Requester, Result<Index, ReconfigureError>)> + '_ {
        self.common.answers.changes.drain(..)
    }

    /// Steps down if a committed entry has removed this leader.
    pub(in crate::raft) fn leave_if_removed(&mut self) {
        let Role::Leader(leader) = &mut self.role else { return };
        let Configuration::Seats(entry, members) = self.common.configuration() else { return };
        let is_committed = entry.index <= self.common.commit();
        mutate!(is_committed, LeavesBeforeCommit => true);
        if members.is_joint() || !is_committed || self.common.is_voter() {
            return;
        }
        leader.send_timeout_now(&mut self.common);
        self.transition(Transition::Follow(self.common.term(), None));
    }
}

impl Leader {
    /// Completes the bootstrap: after the genesis is committed, an ordinary entry follows. Later,
    /// makes the next membership change, requested or needed.
    pub(super) fn bootstrap_or_change_members(&mut self, common: &mut Common) {
        debug_assert!(
            self.transfer.is_none(),
            "the members do not change during a leadership transfer"
        );
        if self.change.is_none() && self.seats.is_checked(common.configuration().entry()) {
            debug_assert_matches!(
                common.configuration(),
                Configuration::Seats(_, members) if self.needed_change(common, members).is_none(),
                "a seat needs a change though no link came up since the last look"
            );
            return;
        }
        // A change of an earlier leader may be uncommitted in other logs. A committed entry of this
        // term rules out that it returns (rule 1).
        let is_ready = self.is_established(common);
        mutate!(is_ready, FillsSeatBeforeOwnCommit => {
            is_ready || common.log.has_non_genesis_entry()
        });
        mutate!(is_ready, ReturnsTooLate => is_ready || self.can_undo_change(common));
        if !is_ready {
            return;
        }
        if !common.log.has_non_genesis_entry() {
            self.append(common, Payload::Noop);
            return;
        }
        if self.complete_or_undo_change(common) {
            return;
        }
        let Configuration::Seats(entry, members) = common.configuration() else { return };
        let is_committed = entry.index <= common.commit();
        mutate!(is_committed, FillsSeatOnUncommitted => true);
        if !is_committed {
            return;
        }
        // A leader that is being removed only completes its own removal.
        let is_voter = common.is_voter();
        let needed = if is_voter { self.needed_change(common, members) } else { None };
        let changed = match needed {
            None if self.change.is_some() => {
                let members = members.clone();
                self.next_change(common, &members)
            }
            None => {
                // An incarnation that waits for its seat may get it at any time. Otherwise only a
                // new link can bring a new incarnation.
                let is_in_order =
                    is_voter && self.with_seat_facts(common, |facts| facts.is_in_order(members));
                self.seats.set_checked_for(is_in_order.then_some(entry));
                None
            }
            needed => needed,
        };
        if let Some(changed) = changed {
            self.append(common, Payload::Members(changed));
        }
    }

    /// Returns the members with the next change that a seat needs, if any.
    fn needed_change(&self, common: &Common, members: &Membership) -> Option<Membership> {
        self.with_seat_facts(common, |facts| self.seats.needed_change(members, facts))
    }

    fn with_seat_facts<T>(
        &self,
        common: &Common,
        decide: impl FnOnce(&seats::Facts<'_>) -> T,
    ) -> T {
        decide(&seats::Facts {
            own_id: &common.id,
            now: common.now,
            election_timeout: common.settings.election_timeout,
            announced: &common.known.announced,
            follower: &|id| {
                self.follower(id).map(|follower| (follower.progress.incarnation, follower.linked))
            },
            has_caught_up: &|id| {
                self.follower(id).is_some_and(|follower| self.has_caught_up(follower))
            },
        })
    }

    /// Lets the next turn store the new address of a member.
    pub(in crate::raft) fn on_address_changed(&mut self) {
        self.seats.check_again();
    }

    /// Returns `true` if a requested change is in progress.
    pub(in crate::raft) fn is_changing_members(&self) -> bool {
        self.change.is_some()
    }

    /// Starts a change, or adds a requester to the same change in progress.
    fn ask_change(
        &mut self,
        common: &Common,
        requester: Requester,
        change: MemberChange,
        give_up_at: Instant,
    ) -> Result<(), ReconfigureError> {
        if !common.log.has_non_genesis_entry() {
            return Err(ReconfigureError::NotLeader);
        }
        match &mut self.change {
            Some(pending) if pending.change != change => {
                return Err(ReconfigureError::Busy(pending.change.clone()));
            }
            Some(pending) => {
                // Only the last request of each node counts, so there are at most as many as
                // members.
                pending.requesters.retain(|known| !known.is_of_same_node(&requester));
                pending.requesters.push(requester);
                pending.give_up_at = pending.give_up_at.max(give_up_at);
            }
            None => {
                self.change = Some(PendingChange {
                    change,
                    requesters: alloc::vec![requester],
                    added_learners: Vec::new(),
                    demoted: Vec::new(),
                    addresses_stored: false,
                    last: None,
                    give_up_at,
                    waits_for: None,
                    failed: None,
                });
            }
        }
        Ok(())
    }

    /// Completes or undoes a change of voters, whichever leader has begun it. Returns `false` if
    /// there is none.
    fn complete_or_undo_change(&mut self, common: &mut Common) -> bool {
        let Configuration::Seats(entry, members) = common.configuration() else { return false };
        if !members.is_joint() {
            return false;
        }
        let can_undo = self.can_undo_change(common);
        let is_committed = entry.index <= common.commit();
        mutate!(is_committed, JointLeftEarly => true);
        mutate!(is_committed, JointNeverLeft => is_committed && self.change.is_some());
        if is_committed {
            let members =
                with_change(members, self.change.as_ref().map_or(&[], |pending| &pending.demoted));
            let last = self.append(common, Payload::Members(members));
            if let Some(change) = &mut self.change {
                change.last = Some(last);
            }
        } else if can_undo && self.has_lost_incoming(common) {
            let added_learners =
                self.change.as_ref().map_or(&[][..], |pending| &pending.added_learners);
            let previous = without_change(members, added_learners);
            self.append(common, Payload::Members(previous));
            if let Some(change) = &mut self.change {
                change.failed = Some(ReconfigureError::Undone);
            }
        }
        true
    }

    /// Returns `true` if the change of voters can be undone: its first entry is of the current term
    /// and not committed.
    pub(super) fn can_undo_change(&self, common: &Common) -> bool {
        let Configuration::Seats(entry, members) = common.configuration() else { return false };
        if !members.is_joint() || entry.index <= common.commit() {
            return false;
        }
        let is_of_own_term = entry.term == common.term();
        mutate!(is_of_own_term, ReturnsTooLate => true);
        is_of_own_term
    }

    /// Returns `true` if there was no contact with a majority of the incoming half for as long as
    /// the patience.
    fn has_lost_incoming(&self, common: &Common) -> bool {
        let last_contact =
            self.last_contact_with(common, common.configuration().voter_sets().take(1));
        common.has_timed_out(last_contact)
    }

    /// Returns the members after the next step of the requested change. The current members are
    /// committed.
    fn next_change(&mut self, common: &mut Common, members: &Membership) -> Option<Membership> {
        debug_assert!(!members.is_joint(), "one change of voters at a time");
        let pending = self.change.as_ref()?;
        if let Some(error) = pending.failed.clone() {
            self.end_change(common, Err(error));
            return None;
        }
        let step = self.step(common, members, pending);
        let pending = self.change.as_mut()?;
        pending.waits_for = None;
        match step {
            Err(error) => {
                self.end_change(common, Err(error));
                None
            }
            Ok(Step::Wait(error)) if common.now >= pending.give_up_at => {
                // Learners that were added only for this change leave again.
                let mut without = members.clone();
                without.learners.retain(|seat| !pending.added_learners.contains(&seat.id));
                if without == *members {
                    self.end_change(common, Err(error));
                    return None;
                }
                pending.failed = Some(error);
                Some(without)
            }
            Ok(Step::Wait(error)) => {
                pending.waits_for = Some(error);
                None
            }
            Ok(Step::Append(next)) => {
                let is_new = |seat: &&Seat| members.member(&seat.id).is_none();
                if matches!(pending.change, MemberChange::Reconfigure { .. }) {
                    pending
                        .added_learners
                        .extend(next.learners.iter().filter(is_new).map(|seat| seat.id.clone()));
                }
                let names = |members: &Membership| -> Vec<NodeId> {
                    members.members().map(|seat| seat.id.clone()).collect()
                };
                pending.addresses_stored |= !next.is_joint() && names(&next) == names(members);
                pending.last = Some(common.log.last().index.next());
                Some(next)
            }
            // The members may have been so before this term, or no longer be so. A committed entry
            // of this term shows that this node still leads.
            Ok(Step::Done) => match pending.last {
                Some(last) if last <= common.commit() => {
                    self.end_change(common, Ok(last));
                    None
                }
                Some(_) => None,
                None => {
                    let last = self.append(common, Payload::Noop);
                    self.change.as_mut()?.last = Some(last);
                    None
                }
            },
        }
    }

    /// Ends the change, and reports the result to its requesters.
    fn end_change(&mut self, common: &mut Common, result: Result<Index, ReconfigureError>) {
        debug_assert!(
            !matches!(result, Ok(last) if last > common.commit()),
            "a change succeeds only once it is committed"
        );
        let requesters = self.change.take().map_or_default(|pending| pending.requesters);
        common
            .answers
            .changes
            .extend(requesters.into_iter().map(|requester| (requester, result.clone())));
    }

    /// Ends the change because this leader steps down. The requesters have to ask the next leader.
    pub(super) fn fail_change(&mut self, common: &mut Common) {
        self.end_change(common, Err(ReconfigureError::NotLeader));
    }

    /// Returns when the change has to be checked again although nothing happens.
    pub(super) fn change_deadline(&self, common: &Common) -> Option<Instant> {
        let waits = self.change.as_ref().filter(|pending| pending.waits_for.is_some());
        waits.map(|pending| pending.give_up_at).filter(|at| *at > common.now)
    }

    /// Returns the next step from these members towards the requested change.
    fn step(
        &self,
        common: &Common,
        members: &Membership,
        pending: &PendingChange,
    ) -> Result<Step, ReconfigureError> {
        let addressed = |members: &Membership, member: &Member| {
            if pending.addresses_stored { members.clone() } else { with_address(members, member) }
        };
        match &pending.change {
            MemberChange::AddLearner { member } => match members.member(&member.node) {
                Some(_) => Ok(or_done(addressed(members, member), members)),
                None => with_learners(members, &[member]).map(Step::Append),
            },
            MemberChange::UpdateAddress { node, address } => {
                let member = Member { node: node.clone(), address: Some(address.clone()) };
                members.member(node).ok_or_else(|| ReconfigureError::Stranger(node.clone()))?;
                Ok(or_done(addressed(members, &member), members))
            }
            MemberChange::Remove { node } if members.learner(node).is_some() => {
                let mut without = members.clone();
                without.learners.retain(|seat| seat.id != *node);
                Ok(Step::Append(without))
            }
            MemberChange::Remove { node } => {
                let rest: Vec<NodeId> = members
                    .seats
                    .iter()
                    .map(|seat| seat.id.clone())
                    .filter(|id| id != node)
                    .collect();
                self.step_towards(common, members, rest)
            }
            MemberChange::Promote { node } => {
                members.member(node).ok_or_else(|| ReconfigureError::Stranger(node.clone()))?;
                let mut voters: Vec<NodeId> =
                    members.seats.iter().map(|seat| seat.id.clone()).collect();
                if members.seat(node).is_none() {
                    voters.push(node.clone());
                }
                self.step_towards(common, members, voters)
            }
            MemberChange::Reconfigure { members: wanted } => {
                let non_members: Vec<&Member> =
                    wanted.iter().filter(|member| members.member(&member.node).is_none()).collect();
                if !non_members.is_empty() {
                    return with_learners(members, &non_members).map(Step::Append);
                }
                let moved = wanted
                    .iter()
                    .fold(members.clone(), |members, member| addressed(&members, member));
                if moved != *members {
                    return Ok(Step::Append(moved));
                }
                self.step_towards(
                    common,
                    members,
                    wanted.iter().map(|member| member.node.clone()).collect(),
                )
            }
        }
    }

    /// Returns the next step towards these voters. All of them are members already.
    fn step_towards(
        &self,
        common: &Common,
        members: &Membership,
        mut voters: Vec<NodeId>,
    ) -> Result<Step, ReconfigureError> {
        voters.small_sort();
        if voters.iter().eq(members.seats.iter().map(|seat| &seat.id)) {
            return Ok(Step::Done);
        }
        if voters.is_empty() {
            return Err(ReconfigureError::NobodyLeft);
        }
        if voters.len() > MAX_MEMBERS {
            return Err(ReconfigureError::TooMany(MAX_MEMBERS));
        }
        let mut next = members.clone();
        next.outgoing = members.seats.clone();
        next.seats = voters.iter().filter_map(|id| members.member(id).cloned()).collect();
        debug_assert_eq!(next.seats.len(), voters.len(), "each new voter is a member already");
        next.learners.retain(|seat| next.seats.iter().all(|voter| voter.id != seat.id));
        let is_incoming = |seat: &&Seat| members.seat(&seat.id).is_none();
        for seat in next.seats.iter().filter(is_incoming) {
            if is(Mutant::PromotesUnready) {
                continue;
            }
            if !self.is_linked_in(seat) {
                return Ok(Step::Wait(ReconfigureError::Unlinked(seat.id.clone())));
            }
            if !self.is_ready_to_vote(common, seat) {
                return Ok(Step::Wait(ReconfigureError::Lagging(seat.id.clone())));
            }
        }
        let ready = next.seats.iter().filter(|seat| self.is_ready_to_vote(common, seat)).count();
        if ready <= next.seats.len() / 2 {
            return Ok(Step::Wait(ReconfigureError::NoMajority));
        }
        Ok(Step::Append(next))
    }

    /// Returns `true` if the admitted incarnation of a member is linked.
    fn is_linked_in(&self, seat: &Seat) -> bool {
        self.follower(&seat.id).is_some_and(|follower| {
            follower.linked && seat.bound == Some(follower.progress.incarnation)
        })
    }

    /// Returns `true` if the admitted incarnation of a member is this leader, or is linked and has
    /// caught up.
    pub(in crate::raft) fn is_ready_to_vote(&self, common: &Common, seat: &Seat) -> bool {
        (seat.id == common.id && seat.bound == Some(common.incarnation()))
            || self
                .follower(&seat.id)
                .is_some_and(|follower| self.is_linked_in(seat) && self.has_caught_up(follower))
    }

    /// Sends `TimeoutNow` to the most up-to-date voter, because this leader was removed.
    fn send_timeout_now(&mut self, common: &mut Common) {
        let Some(to) = self.most_up_to_date(common) else { return };
        self.lease.end();
        let message = LeaderMessage::TimeoutNow { term: common.term() };
        common.send(to, Outgoing::LeaderMessage(message, 0));
    }
}

/// Returns the members after the change of voters.
fn with_change(members: &Membership, demoted: &[NodeId]) -> Membership {
    debug_assert!(members.is_joint(), "only a joint configuration is completed");
    let mut next = Membership { outgoing: Vec::new(), ..members.clone() };
    let stays = |seat: &&Seat| demoted.contains(&seat.id) && members.seat(&seat.id).is_none();
    let room = MAX_LEARNERS.saturating_sub(next.learners.len());
    next.learners.extend(members.outgoing.iter().filter(stays).take(room).cloned());
    next.learners.small_sort_by(|left, right| left.id.cmp(&right.id));
    next
}

/// Returns the members before the change of voters, without the learners that were added for it.
fn without_change(members: &Membership, added_learners: &[NodeId]) -> Membership {
    debug_assert!(members.is_joint(), "only a joint configuration is undone");
    let mut previous =
        Membership { seats: members.outgoing.clone(), outgoing: Vec::new(), ..members.clone() };
    let is_learner =
        |seat: &&Seat| previous.seat(&seat.id).is_none() && !added_learners.contains(&seat.id);
    let demoted: Vec<Seat> = members.seats.iter().filter(is_learner).cloned().collect();
    previous.learners.extend(demoted);
    previous.learners.small_sort_by(|left, right| left.id.cmp(&right.id));
    previous
}

/// Returns the members with additional learners.
fn with_learners(members: &Membership, new: &[&Member]) -> Result<Membership, ReconfigureError> {
    let mut next = members.clone();
    let seat = |member: &&Member| Seat {
        id: member.node.clone(),
        bound: None,
        address: member.address.clone(),
    };
    next.learners.extend(new.iter().map(seat));
    next.learners.small_sort_by(|left, right| left.id.cmp(&right.id));
    if next.learners.len() > MAX_LEARNERS {
        Err(ReconfigureError::TooMany(MAX_LEARNERS))
    } else {
        Ok(next)
    }
}

/// Returns the members with the address of one of them, if it was given.
fn with_address(members: &Membership, member: &Member) -> Membership {
    members.with(&member.node, |seat| seat.address = member.address.clone().or(seat.address.take()))
}

/// Returns the step that appends `next`, unless it changes nothing.
fn or_done(next: Membership, members: &Membership) -> Step {
    if next == *members { Step::Done } else { Step::Append(next) }
}
