//! CheckQuorum: a leader steps down if it has no contact with a majority of the voters. Learners do
//! not count.

use crate::mutants::{Mutant, is};
use crate::raft::common::Common;
use crate::raft::leader::Leader;
use crate::raft::quorum::reached;
use crate::types::{EntryId, Instant, NodeId, VoterSet};

/// The result of the last check. It stays valid until its time is over, unless a follower is
/// removed or the patience falls: later contacts can only extend it.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct KnownQuorum {
    /// The configuration, and whether only its outgoing half counted.
    basis: (EntryId, bool),
    /// The last contact with a majority, plus the patience (the adaptive election timeout).
    until: Instant,
}

impl Leader {
    /// Returns `true` if the leader had no contact with a majority for as long as its patience.
    pub(in crate::raft) fn has_lost_its_quorum(&mut self, common: &Common) -> bool {
        if self.quorum_until(common).is_some_and(|until| common.now < until) {
            return false;
        }
        let last_contact = self.quorum_last_contact(common);
        self.known_quorum = last_contact.map(|last_contact| KnownQuorum {
            basis: self.quorum_basis(common),
            until: last_contact + common.patience.timeout(),
        });
        self.known_quorum.is_none_or(|known| common.now >= known.until)
    }

    /// Returns when the quorum has to be checked again. `None`: now.
    pub(super) fn quorum_until(&self, common: &Common) -> Option<Instant> {
        let known = self.known_quorum.filter(|known| known.basis == self.quorum_basis(common))?;
        debug_assert!(
            self.quorum_last_contact(common)
                .is_some_and(|contact| contact + common.patience.timeout() >= known.until),
            "a contact was lost unnoticed"
        );
        Some(known.until)
    }

    /// Forces a new check of the quorum.
    pub(in crate::raft) fn forget_quorum(&mut self) {
        self.known_quorum = None;
    }

    /// Returns `true` if no follower has stored any uncommitted entry for a long time, although
    /// there is a majority without this node (`repair/room.rs`).
    pub(in crate::raft) fn is_stuck(&self, common: &Common) -> bool {
        let has_recent_contact = |id: &NodeId| {
            let last_contact = self.follower(id).filter(|follower| follower.linked);
            let last_contact = last_contact.and_then(|follower| follower.progress.last_contact);
            last_contact.is_some_and(|at| common.now.since(at) < common.settings.election_timeout)
        };
        common.log.last().index > common.commit()
            && self.headway.has_stopped(common.now, common.patience.timeout())
            && common.configuration().is_majority(|id| *id != common.id && has_recent_contact(id))
    }

    /// Returns what a cached quorum depends on, besides the contacts.
    fn quorum_basis(&self, common: &Common) -> (EntryId, bool) {
        (common.configuration().entry(), self.can_undo_change(common))
    }

    /// Returns the last time at which the leader had contact with a majority. `None`: there was
    /// none yet.
    pub(in crate::raft) fn quorum_last_contact(&self, common: &Common) -> Option<Instant> {
        // Until the first entry of a change of voters is committed, incoming voters cannot cost the
        // leader its office; see `change.rs`.
        let skipped_halves = usize::from(self.can_undo_change(common));
        let last_contact = self
            .last_contact_with(common, common.configuration().voter_sets().skip(skipped_halves));
        if common.has_timed_out(last_contact) && is(Mutant::NoCheckQuorum) {
            return Some(common.now);
        }
        if common.has_timed_out(last_contact)
            && self.has_contact_with_any_majority(common)
            && is(Mutant::LearnersKeepQuorum)
        {
            return Some(common.now);
        }
        last_contact
    }

    /// Returns `true` if enough members for a majority had recent contact, learners included. Only
    /// a mutant uses it.
    fn has_contact_with_any_majority(&self, common: &Common) -> bool {
        let is_recent = |at: &Option<Instant>| {
            at.is_some_and(|at| common.now.since(at) < common.patience.timeout())
        };
        let recent = self
            .map_followers(|progress| progress.last_contact)
            .filter(|(_, _, at)| is_recent(at))
            .count();
        common.configuration().voter_sets().all(|half| recent + 1 >= half.quorum())
    }

    /// Returns the last time at which the leader had contact with a majority of each half. The
    /// leader itself always counts.
    pub(super) fn last_contact_with<'h>(
        &self,
        common: &Common,
        halves: impl Iterator<Item = VoterSet<'h>>,
    ) -> Option<Instant> {
        let last_contact = self
            .map_followers(|progress| progress.last_contact)
            .filter_map(|(id, incarnation, last_contact)| Some((id, incarnation, last_contact?)));
        reached(
            halves,
            last_contact.chain(core::iter::once((&common.id, common.incarnation(), common.now))),
        )
    }
}
