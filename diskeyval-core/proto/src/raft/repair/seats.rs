//! Membership changes that the leader makes by itself: it admits new incarnations of members, and
//! stores the addresses that members report.
//!
//! 1. One change at a time. It needs a committed entry of the current term, and the last change
//!    must be committed. `leader/change.rs` checks that for these changes and for requested ones.
//! 2. A voter's seat does not pass from one incarnation to the next in one step: one entry empties
//!    it, another one fills it. Each step is safe, because any two majorities of the same node ids
//!    share an id, and that is never the seat that is empty on one side. A learner does not count,
//!    so its seat passes on in one step.
//! 3. A seat is emptied only if another incarnation has caught up, and the admitted one was silent
//!    for an election timeout. A majority without it is available then, since the leader would have
//!    lost its quorum otherwise.

use core::time::Duration;

use crate::mutants::{Mutant, is};
use crate::small::SmallMap;
use crate::types::{Address, EntryId, Incarnation, Instant, Membership, NodeId, Seat};

/// What a leader remembers to admit new incarnations.
#[derive(Clone, Debug, Hash)]
pub(in crate::raft) struct Seats {
    /// When this node became leader.
    elected_at: Instant,
    /// For each node id that a new incarnation uses now: the last contact with the old incarnation.
    old_incarnation_contact: SmallMap<NodeId, Instant>,
    /// The membership entry in which no seat needed a change, so that there is no need to look
    /// again.
    checked_for: Option<EntryId>,
}

/// What a leader knows about the members at one moment.
pub(in crate::raft) struct Facts<'f> {
    pub(in crate::raft) own_id: &'f NodeId,
    pub(in crate::raft) now: Instant,
    pub(in crate::raft) election_timeout: Duration,
    /// The addresses that the members report themselves.
    pub(in crate::raft) announced: &'f SmallMap<NodeId, Address>,
    /// Returns the incarnation of a follower, and whether it is linked.
    pub(in crate::raft) follower: &'f dyn Fn(&NodeId) -> Option<(Incarnation, bool)>,
    /// Returns `true` if a follower has caught up (`liveness/lag.rs`).
    pub(in crate::raft) has_caught_up: &'f dyn Fn(&NodeId) -> bool,
}

impl Seats {
    pub(in crate::raft) fn new(now: Instant) -> Seats {
        Seats { elected_at: now, old_incarnation_contact: SmallMap::new(), checked_for: None }
    }

    /// Returns `true` if no seat of this membership entry can need a change.
    #[inline]
    pub(in crate::raft) fn is_checked(&self, entry: EntryId) -> bool {
        self.checked_for == Some(entry)
    }

    /// Records the membership entry in which no seat needs a change, if there is one.
    pub(in crate::raft) fn set_checked_for(&mut self, entry: Option<EntryId>) {
        self.checked_for = entry;
    }

    /// Asks for a new check, since a link has come up or an address has changed.
    pub(in crate::raft) fn check_again(&mut self) {
        self.checked_for = None;
    }

    /// Records the last contact with an incarnation that another one has replaced, or that has
    /// returned with damaged files.
    pub(in crate::raft) fn on_incarnation_gone(
        &mut self,
        id: &NodeId,
        last_contact: Option<Instant>,
    ) {
        // Without a contact in this term, its silence counts from the election on.
        self.old_incarnation_contact.insert(id.clone(), last_contact.unwrap_or(self.elected_at));
    }

    /// Forgets the old incarnations of all nodes that are not known any more.
    pub(in crate::raft) fn forget_former_members(&mut self, is_known: impl Fn(&NodeId) -> bool) {
        self.old_incarnation_contact.retain(|id, _| is_known(id));
    }

    /// Returns the members with the next change that a seat needs, if any.
    pub(in crate::raft) fn needed_change(
        &self,
        members: &Membership,
        facts: &Facts<'_>,
    ) -> Option<Membership> {
        // An empty seat is filled before another one is emptied, since each costs the cluster a
        // voter. New addresses change no majority, so they go along with any change.
        facts
            .with_filled_seat(members)
            .or_else(|| self.with_emptied_seat(members, facts))
            .or_else(|| self.with_admitted_learner(members, facts))
            .map(|changed| facts.with_reported_addresses(&changed).unwrap_or(changed))
            .or_else(|| facts.with_reported_addresses(members))
    }

    /// Returns the members with the seat of a silent incarnation emptied, if another one waits for
    /// it.
    fn with_emptied_seat(&self, members: &Membership, facts: &Facts<'_>) -> Option<Membership> {
        let (id, next) = facts.find_waiting(&members.seats, |seat, next| {
            self.is_replaceable(seat, next, facts) && (facts.has_caught_up)(&seat.id)
        })?;
        if is(Mutant::SeatSwappedAtOnce) {
            return Some(members.with(id, |seat| seat.bound = Some(next)));
        }
        // Two majorities that share only this id would share no process (rule 2).
        Some(members.with(id, |seat| seat.bound = None))
    }

    /// Returns the members with a linked learner admitted, if its seat is empty or the admitted
    /// incarnation is silent.
    fn with_admitted_learner(&self, members: &Membership, facts: &Facts<'_>) -> Option<Membership> {
        // No majority counts a learner, so it need not catch up first.
        let (id, incarnation) = facts.find_waiting(&members.learners, |seat, next| {
            seat.bound.is_none() || self.is_replaceable(seat, next, facts)
        })?;
        Some(members.with(id, |seat| seat.bound = Some(incarnation)))
    }

    /// Returns `true` if another incarnation is admitted, and has been silent for an election
    /// timeout.
    fn is_replaceable(&self, seat: &Seat, next: Incarnation, facts: &Facts<'_>) -> bool {
        // Until then, the admitted incarnation may still be running.
        let is_silent = || {
            let last_contact = self.old_incarnation_contact.get(&seat.id).copied();
            facts.now.since(last_contact.unwrap_or(self.elected_at)) >= facts.election_timeout
        };
        seat.bound.is_some_and(|bound| bound != next) && is_silent()
    }
}

impl Facts<'_> {
    /// Returns `true` if every linked member has its admitted incarnation.
    pub(in crate::raft) fn is_in_order(&self, members: &Membership) -> bool {
        members.members().all(|seat| {
            self.linked(&seat.id).is_none_or(|incarnation| seat.bound == Some(incarnation))
        })
    }

    /// Returns the incarnation of a follower that is linked.
    fn linked(&self, id: &NodeId) -> Option<Incarnation> {
        let (incarnation, is_linked) = (self.follower)(id)?;
        is_linked.then_some(incarnation)
    }

    /// Returns the first seat that `is_due` accepts with its linked incarnation, and that
    /// incarnation.
    fn find_waiting<'m>(
        &self,
        seats: &'m [Seat],
        is_due: impl Fn(&Seat, Incarnation) -> bool,
    ) -> Option<(&'m NodeId, Incarnation)> {
        seats.iter().find_map(|seat| {
            let next = self.linked(&seat.id)?;
            is_due(seat, next).then_some((&seat.id, next))
        })
    }

    /// Returns the members with one more empty seat filled, if an incarnation waits for it.
    fn with_filled_seat(&self, members: &Membership) -> Option<Membership> {
        let (id, incarnation) = self.find_waiting(&members.seats, |seat, _| {
            seat.bound.is_none() && (self.has_caught_up)(&seat.id)
        })?;
        Some(members.with(id, |seat| seat.bound = Some(incarnation)))
    }

    /// Returns the members with the addresses that admitted incarnations report.
    fn with_reported_addresses(&self, members: &Membership) -> Option<Membership> {
        // Another process with the id of a member must not redirect the cluster to itself.
        let is_present = |seat: &&Seat| match (self.follower)(&seat.id) {
            Some((incarnation, is_linked)) => is_linked && seat.bound == Some(incarnation),
            None => seat.id == *self.own_id,
        };
        let mut moved = None;
        for seat in members.members().filter(is_present) {
            if let Some(address) = self.announced.get(&seat.id)
                && seat.address.as_ref() != Some(address)
            {
                let others = moved.as_ref().unwrap_or(members);
                moved = Some(others.with(&seat.id, |seat| seat.address = Some(address.clone())));
            }
        }
        moved
    }
}
