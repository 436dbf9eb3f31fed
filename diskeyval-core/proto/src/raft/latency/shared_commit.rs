//! Shared commits: a follower of three voters commits by itself, so its writes take one round trip.
//!
//! The leader and one follower are a majority. So the follower can make the count that the leader
//! would make on its acknowledgement, once it knows what is durable at the leader:
//!
//! ```text
//! n2 -> leader   write
//! leader -> n2   append of 7
//! leader -> n2   stored 7      the leader *vouches* for entry 7 after its own fsync
//! n2 -> leader   appended 7    after its own fsync, n2 commits 7 and answers the write
//! ```
//!
//! Safety rests on these rules:
//!
//! 1. The leader vouches only for durable entries. Each `Stored`, also a repeated one, needs a
//!    latest membership that is committed, not joint, and has three seats. Sender and receiver are
//!    admitted voters in it. The receiver has acknowledged an entry of this term, so the leader has
//!    committed one.
//! 2. A follower commits the lesser of the vouched index and its own durable acknowledgement. Both
//!    are of its present term.
//! 3. A follower may have committed whatever was vouched for. So read indexes and reset permissions
//!    cover that, for the rest of the term. A leader with lease reads answers from its own commit
//!    index, and never vouches.
//!
//! By rule 3, a read waits until a follower has stored the vouched entries. So the leader vouches
//! only if a voter waits, and both followers will store them soon. A wrong guess about that only
//! costs time.

use super::quickness::Quickness;
use super::waiting_followers::CommitView;
use crate::mutants::{Mutant, is, mutate};
use crate::raft::log::Log;
use crate::raft::peers::LinkedPeers;
use crate::raft::progress::{Progress, Replication, is_window_open};
use crate::raft::settings::RaftSettings;
use crate::types::{Configuration, Index, Instant, NodeId, StorageKind, Term};

/// The number of voters of which the leader and one follower are a majority, while a second
/// follower can take the place of the first.
const SEATS: usize = 3;

/// What a follower knows to be durable in its present term.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct Durables {
    /// The last entry that the leader has vouched for.
    at_leader: Index,
    /// The last entry that this node has acknowledged. Later entries of its log may come from
    /// another leader.
    here: Index,
}

impl Durables {
    /// Forgets both indexes, since they may name other entries from now on.
    pub(in crate::raft) fn forget(&mut self) {
        let at_leader = Index(0);
        mutate!(at_leader, StoredOutlivesTerm => self.at_leader);
        let here = Index(0);
        mutate!(here, OwnAckOutlivesTerm => self.here);
        *self = Durables { at_leader, here };
    }

    /// Handles a `Stored` of the leader, and returns the entry up to which this node may commit.
    #[inline]
    pub(in crate::raft) fn on_leader_stored(&mut self, index: Index, log: &Log) -> Index {
        self.at_leader = self.at_leader.max(index);
        self.stored_by_both(log)
    }

    /// Counts an acknowledgement of this node that has become durable, and returns the entry up to
    /// which this node may commit.
    #[inline]
    pub(in crate::raft) fn on_ack_durable(
        &mut self,
        term: Term,
        matched: Index,
        current_term: Term,
        log: &Log,
    ) -> Option<Index> {
        // An acknowledgement of an earlier term was for the log of another leader.
        let is_current = term == current_term;
        mutate!(is_current, OldAckCounts => true);
        if !is_current {
            return None;
        }
        self.here = self.here.max(matched);
        Some(self.stored_by_both(log))
    }

    /// Returns the last entry that is durable at the leader and here (rule 2).
    #[inline]
    fn stored_by_both(&self, log: &Log) -> Index {
        let here = self.here;
        mutate!(here, FollowerCountsVolatile => log.last().index);
        self.at_leader.min(here)
    }
}

/// What a leader has vouched for in its term.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct SharedCommit {
    /// The last entry that a follower may commit by itself. It never decreases.
    vouched: Index,
    /// The engine's limits leave room for a further write, even if no entry is applied before it.
    has_headroom: bool,
}

/// The highest vouched index that was sent to one follower, on one link.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct SentStored(Index);

/// The state of the leader on which vouching depends.
pub(in crate::raft) struct Facts<'f> {
    pub(in crate::raft) now: Instant,
    pub(in crate::raft) commit: Index,
    /// The first entry of this term.
    pub(in crate::raft) first_index: Index,
    pub(in crate::raft) configuration: Configuration<'f>,
    /// The leader is an admitted voter in `configuration`.
    pub(in crate::raft) is_voter: bool,
    pub(in crate::raft) storage: StorageKind,
    pub(in crate::raft) settings: &'f RaftSettings,
    pub(in crate::raft) peers: &'f LinkedPeers,
}

impl SharedCommit {
    /// Returns the last entry that any node may have committed, once an entry of this term is
    /// committed (rule 3).
    #[inline]
    pub(in crate::raft) fn possibly_committed(&self, commit: Index) -> Index {
        commit.max(self.vouched)
    }

    /// Returns `true` if a follower may commit more than the leader has.
    #[inline]
    pub(in crate::raft) fn is_ahead_of(&self, commit: Index) -> bool {
        self.vouched > commit
    }

    #[inline]
    pub(in crate::raft) fn set_headroom(&mut self, has_headroom: bool) {
        self.has_headroom = has_headroom;
    }

    /// Breaks rule 3. Only mutants use it.
    pub(in crate::raft) fn forget_vouched(&mut self) {
        self.vouched = Index(0);
    }

    /// Returns the leader's last durable entry, unless that is committed or vouched for.
    #[inline]
    pub(in crate::raft) fn next_to_vouch_for(
        &self,
        durable: Index,
        commit: Index,
        log: &Log,
    ) -> Option<Index> {
        mutate!(durable, VouchesVolatile => log.last().index);
        (durable > self.possibly_committed(commit)).then_some(durable)
    }

    /// Returns `true` if a follower watches, or has forwarded a write that is neither committed nor
    /// vouched for. Reads never count.
    #[inline]
    pub(in crate::raft) fn is_wanted_by(
        &self,
        peer: &NodeId,
        view: &CommitView,
        commit: Index,
        peers: &LinkedPeers,
    ) -> bool {
        view.awaits_more_than(self.possibly_committed(commit)) || peers.watching.contains(peer)
    }

    /// Vouches for the entries up to `durable`, if that is safe and cheap. `linked` are the linked
    /// followers.
    #[inline]
    pub(in crate::raft) fn vouch_for<'f>(
        &mut self,
        durable: Index,
        facts: &Facts<'_>,
        linked: impl Iterator<Item = (&'f NodeId, &'f Progress, &'f Quickness)>,
    ) {
        if facts.may_vouch() && self.is_vouching_cheap(facts, linked) {
            self.vouched = durable;
        }
    }

    /// Returns `true` if vouching will hardly delay reads and resets, and will cause no refusal.
    fn is_vouching_cheap<'f>(
        &self,
        facts: &Facts<'_>,
        linked: impl Iterator<Item = (&'f NodeId, &'f Progress, &'f Quickness)>,
    ) -> bool {
        let Facts { configuration, peers, .. } = facts;
        // Under steady writes, a majority would never hold all that was vouched for, and a damaged
        // member would wait for ever.
        if !self.has_headroom || !peers.damaged.is_empty() {
            return false;
        }
        if facts.commit < facts.first_index && is(Mutant::VouchesBeforeOwnCommit) {
            return true;
        }
        let mut quick_voters = 0;
        for (peer, progress, quickness) in linked {
            let is_quick = configuration.is_admitted_voter(peer, progress.incarnation)
                && !peers.full.contains(peer)
                && facts.stores_soon(progress, quickness);
            quick_voters += usize::from(is_quick);
        }
        // Both followers have to be quick, so that a read need not wait if one of them fails.
        quick_voters + 1 == configuration.len()
    }

    /// Returns `true` if a follower waits, and has not got the vouched index on its present link.
    #[inline]
    pub(in crate::raft) fn is_owed_to(
        &self,
        peer: &NodeId,
        view: &CommitView,
        sent: &SentStored,
        peers: &LinkedPeers,
    ) -> bool {
        let is_waiting =
            view.awaits_more_than(view.sent().max(sent.0)) || peers.watching.contains(peer);
        is_waiting && sent.0 < self.vouched
    }

    /// Returns the vouched index if a follower may get it (rule 1), and counts it as sent.
    #[inline]
    pub(in crate::raft) fn take_stored(
        &self,
        peer: &NodeId,
        progress: &Progress,
        sent: &mut SentStored,
        facts: &Facts<'_>,
    ) -> Option<Index> {
        // The members may have changed since `vouched` was raised. A new voter and this leader are
        // no majority for those entries.
        let is_safe = facts.may_vouch();
        mutate!(is_safe, RepeatsToNewVoter => true);
        if !(is_safe && facts.may_receive_stored(peer, progress)) {
            return None;
        }
        sent.0 = self.vouched;
        Some(self.vouched)
    }
}

impl Facts<'_> {
    /// Checks the part of rules 1 and 3 that concerns the leader and the members.
    fn may_vouch(&self) -> bool {
        let Configuration::Seats(entry, members) = self.configuration else { return false };
        let has_three_seats = members.seats.len() == SEATS;
        mutate!(has_three_seats, VouchesAmongFive => members.seats.len() >= SEATS);
        // A lease read answers from the commit index, which may be below what a follower has
        // committed.
        let has_no_leases = self.settings.lease.is_none();
        mutate!(has_no_leases, VouchesDespiteLeases => true);
        has_three_seats
            && has_no_leases
            && !members.is_joint()
            && entry.index <= self.commit
            && self.is_voter
    }

    /// Checks the part of rule 1 that concerns the receiver.
    fn may_receive_stored(&self, peer: &NodeId, progress: &Progress) -> bool {
        let is_voter = self.configuration.is_admitted_voter(peer, progress.incarnation);
        mutate!(is_voter, VouchesToNonVoter => true);
        // Counting replicas commits only entries of the leader's own term (Raft, 5.4.2).
        let has_entry_of_term = progress.matched >= self.first_index;
        mutate!(has_entry_of_term, VouchesBeforeOwnCommit => true);
        is_voter && has_entry_of_term
    }

    /// Returns `true` if a follower is likely to acknowledge new entries within two round trips.
    fn stores_soon(&self, progress: &Progress, quickness: &Quickness) -> bool {
        let keeps_up = matches!(
            progress.replication,
            Replication::Stream { bytes, .. } if is_window_open(self.settings, bytes)
        );
        // Without a disk, an append takes what a heartbeat takes. Timing both would only measure
        // the noise of a short round trip.
        keeps_up && (self.storage == StorageKind::Memory || quickness.is_quick(self.now))
    }
}

impl SentStored {
    /// Returns the last entry, up to the leader's `commit`, that the follower has committed by
    /// itself.
    #[inline(always)]
    pub(in crate::raft) fn committed_by_follower(
        &self,
        progress: &Progress,
        commit: Index,
    ) -> Index {
        self.0.min(progress.matched).min(commit)
    }
}
