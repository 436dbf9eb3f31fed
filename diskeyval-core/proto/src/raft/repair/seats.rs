//! Membership changes that the leader makes by itself: it admits new incarnations of members, and
//! stores the addresses that members report.
//!
//! 1. One change at a time. It needs a committed entry of the current term, and the last change
//!    must be committed.
//! 2. A voter's seat does not pass from one incarnation to the next in one step: one entry empties
//!    it, another one fills it. Each step is safe, because any two majorities of the same node ids
//!    share an id, and that is never the seat that is empty on one side. A learner does not count,
//!    so its seat passes on in one step.
//! 3. A seat is emptied only if another incarnation has caught up, and the admitted one was silent
//!    for an election timeout. A majority without it is available then, since the leader would have
//!    lost its quorum otherwise.

use crate::mutants::{Mutant, is, mutate};
use crate::raft::common::Common;
use crate::raft::leader::{Follower, Leader};
use crate::types::{Configuration, Incarnation, Membership, NodeId, Payload, Seat};

impl Leader {
    /// Completes the bootstrap: after the genesis is committed, an ordinary entry follows. Later,
    /// makes the next membership change, requested or needed.
    pub(in crate::raft) fn bootstrap_or_change_members(&mut self, common: &mut Common) {
        debug_assert!(
            self.transfer.is_none(),
            "the members do not change during a leadership transfer"
        );
        if self.change.is_none() && self.seats_checked_for == Some(common.configuration().entry()) {
            debug_assert!(
                matches!(common.configuration(), Configuration::Seats(_, members) if self.needed_change(common, members).is_none()),
                "a seat needs a change though no link came up since the last look"
            );
            return;
        }
        let is_ready = self.is_established(common);
        mutate!(is_ready, FillsSeatBeforeOwnCommit => is_ready || common.log.has_non_genesis_entry());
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
        let is_committed = entry.index <= common.commit;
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
                let is_in_order = is_voter && self.is_in_order(members);
                self.seats_checked_for = is_in_order.then_some(entry);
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
        self.with_filled_seat(members)
            .or_else(|| self.with_emptied_seat(common, members))
            .or_else(|| self.with_admitted_learner(common, members))
            .map(|changed| self.with_reported_addresses(common, &changed).unwrap_or(changed))
            .or_else(|| self.with_reported_addresses(common, members))
    }

    /// Returns `true` if every linked member has its admitted incarnation. Then no seat needs a
    /// change until a link comes up.
    fn is_in_order(&self, members: &Membership) -> bool {
        members.members().all(|seat| {
            match self.follower(&seat.id).filter(|follower| follower.linked) {
                Some(follower) => seat.bound == Some(follower.progress.incarnation),
                None => true,
            }
        })
    }

    /// Returns the members with one more empty seat filled, if an incarnation waits for it.
    fn with_filled_seat(&self, members: &Membership) -> Option<Membership> {
        let (id, incarnation) = self.find_waiting(
            members.seats.iter(),
            |follower| self.has_caught_up(follower),
            |seat, _| seat.bound.is_none(),
        )?;
        Some(members.with(id, |seat| seat.bound = Some(incarnation)))
    }

    /// Returns the members with the seat of a silent incarnation emptied, if another one waits for
    /// it.
    fn with_emptied_seat(&self, common: &Common, members: &Membership) -> Option<Membership> {
        let (id, _) = self.find_waiting(
            members.seats.iter(),
            |follower| self.has_caught_up(follower),
            |seat, next| self.is_replaceable(common, seat, next),
        )?;
        if is(Mutant::SeatSwappedAtOnce) {
            let next = self.progress(id)?.incarnation;
            return Some(members.with(id, |seat| seat.bound = Some(next)));
        }
        Some(members.with(id, |seat| seat.bound = None))
    }

    /// Returns the members with a linked learner admitted, if its seat is empty or the admitted
    /// incarnation is silent.
    fn with_admitted_learner(&self, common: &Common, members: &Membership) -> Option<Membership> {
        let is_free =
            |seat: &Seat, next| seat.bound.is_none() || self.is_replaceable(common, seat, next);
        let (id, incarnation) = self.find_waiting(members.learners.iter(), |_| true, is_free)?;
        Some(members.with(id, |seat| seat.bound = Some(incarnation)))
    }

    /// Returns `true` if another incarnation is admitted, and silent.
    fn is_replaceable(&self, common: &Common, seat: &Seat, next: Incarnation) -> bool {
        seat.bound.is_some_and(|bound| bound != next)
            && self.is_old_incarnation_silent(common, &seat.id)
    }

    /// Returns the first seat that fulfils `is_wanted`, with its linked incarnation, if that
    /// fulfils `is_fit`.
    fn find_waiting<'m>(
        &self,
        mut seats: impl Iterator<Item = &'m Seat>,
        is_fit: impl Fn(&Follower) -> bool,
        is_wanted: impl Fn(&Seat, Incarnation) -> bool,
    ) -> Option<(&'m NodeId, Incarnation)> {
        seats.find_map(|seat| {
            let follower = self.follower(&seat.id).filter(|follower| follower.linked)?;
            let next = follower.progress.incarnation;
            (is_wanted(seat, next) && is_fit(follower)).then_some((&seat.id, next))
        })
    }

    /// Returns the members with the addresses that admitted incarnations report.
    fn with_reported_addresses(&self, common: &Common, members: &Membership) -> Option<Membership> {
        let is_present = |seat: &&Seat| match self.follower(&seat.id) {
            Some(follower) => follower.linked && seat.bound == Some(follower.progress.incarnation),
            None => seat.id == common.id,
        };
        let mut moved = None;
        for seat in members.members().filter(is_present) {
            if let Some(address) = common
                .known
                .announced
                .get(&seat.id)
                .filter(|reported| seat.address.as_ref() != Some(reported))
            {
                let others = moved.as_ref().unwrap_or(members);
                moved = Some(others.with(&seat.id, |seat| seat.address = Some(address.clone())));
            }
        }
        moved
    }
}
