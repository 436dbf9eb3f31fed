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

use crate::mutants::{Mutant, is, mutate};
use crate::raft::common::Common;
use crate::raft::leader::{Follower, Leader};
use crate::raft::message::{LeaderMessage, has_stored};
use crate::raft::progress::{Progress, Replication};
use crate::raft::read_index::Requester;
use crate::raft::replication::is_window_open;
use crate::raft::{Raft, Role};
use crate::types::{Configuration, Index, NodeId, StorageKind, Term};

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
}

impl Common {
    /// Handles a `Stored` of the leader.
    pub(in crate::raft) fn on_leader_stored(&mut self, index: Index) {
        self.durables.at_leader = self.durables.at_leader.max(index);
        self.commit_what_both_have_stored();
    }

    /// Counts an acknowledgement of this node that has become durable.
    #[inline]
    pub(in crate::raft) fn on_ack_durable(&mut self, term: Term, matched: Index) {
        let is_current = term == self.term;
        mutate!(is_current, OldAckCounts => true);
        if is_current {
            self.durables.here = self.durables.here.max(matched);
            self.commit_what_both_have_stored();
        }
    }

    #[inline]
    fn commit_what_both_have_stored(&mut self) {
        let here = self.durables.here;
        mutate!(here, FollowerCountsVolatile => self.log.last().index);
        self.raise_commit(self.durables.at_leader.min(here));
    }
}

impl Leader {
    /// Returns the last entry that any node may have committed, once an entry of this term is
    /// committed (rule 3).
    #[inline]
    pub(in crate::raft) fn possibly_committed(&self, common: &Common) -> Index {
        common.commit.max(self.vouched)
    }

    /// Vouches for the entries that have become durable, and sends that to the voters that wait.
    #[inline]
    pub(in crate::raft) fn vouch(&mut self, common: &mut Common) {
        let durable = self.own_matched;
        mutate!(durable, VouchesVolatile => common.log.last().index);
        if durable > self.possibly_committed(common)
            && self.has_voter_waiting_for_more(common)
            && may_vouch(common)
            && self.is_vouching_cheap(common)
        {
            self.vouched = durable;
        }
        if self.vouched > common.commit {
            self.let_readers_wait(common);
            self.send_stored(common);
        }
    }

    /// Returns `true` if a voter watches, or has forwarded a write that is neither committed nor
    /// vouched for. Reads never count.
    #[inline]
    fn has_voter_waiting_for_more(&self, common: &Common) -> bool {
        let covered = self.possibly_committed(common);
        self.followers().any(|(peer, Follower { progress, .. })| {
            (progress.awaited > covered || common.peers.watching.contains(peer))
                && common.configuration().is_admitted_voter(peer, progress.incarnation)
        })
    }

    /// Returns `true` if vouching will hardly delay reads and resets, and will cause no refusal.
    fn is_vouching_cheap(&self, common: &Common) -> bool {
        // Under steady writes, a majority would never hold all that was vouched for, and a damaged
        // member would wait for ever.
        if !self.has_headroom || !common.peers.damaged.is_empty() {
            return false;
        }
        if !self.is_established(common) && is(Mutant::VouchesBeforeOwnCommit) {
            return true;
        }
        let configuration = common.configuration();
        let mut quick_voters = 0;
        for (peer, Follower { progress, .. }) in
            self.followers().filter(|(_, follower)| follower.linked)
        {
            // Even as a learner, an older program would wait for a read index that the next leader
            // lacks.
            if !has_stored(common.peers.versions.get(peer)) {
                return false;
            }
            let is_quick = configuration.is_admitted_voter(peer, progress.incarnation)
                && !common.peers.full.contains(peer)
                && progress.stores_soon(common);
            quick_voters += usize::from(is_quick);
        }
        quick_voters + 1 == configuration.len()
    }

    /// Lets each follower whose read is answered in this turn wait for its read index, which may
    /// not be committed here yet.
    fn let_readers_wait(&mut self, common: &Common) {
        for answer in &common.answers.reads {
            if let (Requester::Peer(peer, _), Some(index)) = answer
                && let Some(follower) = self.followers.get_mut(peer)
            {
                follower.progress.keep_waiting_for(*index);
            }
        }
    }

    /// Sends the vouched index to each voter that waits, and has not got it on its present link.
    fn send_stored(&mut self, common: &mut Common) {
        let Leader { followers, vouched, first_index, .. } = self;
        for (peer, Follower { linked, progress }) in followers {
            let is_waiting = progress.awaited > progress.sent_commit.max(progress.sent_stored)
                || common.peers.watching.contains(peer);
            if !*linked || !is_waiting || progress.sent_stored >= *vouched {
                continue;
            }
            // The members may have changed since `vouched` was raised. A new voter and this leader
            // are no majority for those entries.
            let is_safe = may_vouch(common);
            mutate!(is_safe, RepeatsToNewVoter => true);
            if is_safe && may_receive_stored(common, peer, progress, *first_index) {
                progress.sent_stored = *vouched;
                common.send_leader_message(
                    peer,
                    LeaderMessage::Stored { term: common.term, index: *vouched },
                );
            }
        }
    }
}

/// Checks the part of rules 1 and 3 that concerns the leader and the members.
fn may_vouch(common: &Common) -> bool {
    let Configuration::Seats(entry, members) = common.configuration() else { return false };
    let has_three_seats = members.seats.len() == SEATS;
    mutate!(has_three_seats, VouchesAmongFive => members.seats.len() >= SEATS);
    let has_no_leases = common.settings.lease.is_none();
    mutate!(has_no_leases, VouchesDespiteLeases => true);
    has_three_seats
        && has_no_leases
        && !members.is_joint()
        && entry.index <= common.commit
        && common.is_voter()
}

/// Checks the part of rule 1 that concerns the receiver. `first_index` is the first entry of this
/// term.
fn may_receive_stored(
    common: &Common,
    peer: &NodeId,
    progress: &Progress,
    first_index: Index,
) -> bool {
    let is_voter = common.configuration().is_admitted_voter(peer, progress.incarnation);
    mutate!(is_voter, VouchesToNonVoter => true);
    let has_entry_of_term = progress.matched >= first_index;
    mutate!(has_entry_of_term, VouchesBeforeOwnCommit => true);
    // A voter may have returned as an older program since `vouched` was raised.
    let understands = has_stored(common.peers.versions.get(peer));
    mutate!(understands, VouchesToOlderProgram => true);
    is_voter && has_entry_of_term && understands
}

impl Progress {
    /// Returns `true` if this follower is likely to acknowledge new entries within two round trips.
    fn stores_soon(&self, common: &Common) -> bool {
        let keeps_up = matches!(self.replication, Replication::Stream { bytes, .. } if is_window_open(common, bytes));
        // Without a disk, an append takes what a heartbeat takes. Timing both would only measure
        // the noise of a short round trip.
        keeps_up && (common.storage() == StorageKind::Memory || self.quickness.is_quick(common.now))
    }

    /// Counts as sent what the follower has committed by itself, so that no commit message follows
    /// for it.
    #[inline(always)]
    pub(in crate::raft) fn note_shared_commit(&mut self, commit: Index) {
        self.sent_commit = self.sent_commit.max(self.sent_stored.min(self.matched).min(commit));
    }
}

impl Raft {
    /// Tells a leader whether its limits have room for a further write before any entry is applied.
    /// A follower's next write can arrive before the leader has applied the one that was answered,
    /// and must not be refused for that.
    #[inline]
    pub(crate) fn set_headroom(&mut self, has_headroom: bool) {
        if let Role::Leader(leader) = &mut self.role {
            leader.has_headroom = has_headroom;
        }
    }
}
