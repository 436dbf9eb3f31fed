//! The Raft leader: it appends entries, sends heartbeats, handles the replies of followers, and
//! advances the commit index.
//!
//! - A *turn* is one step of the engine: it takes all inputs that have arrived, and ends with
//!   [`Leader::settle`].
//! - A *link* is the connection to a peer. It delivers messages in order.
//! - An *incarnation* is the id of a node's stored data. An entry in the log *admits* one
//!   incarnation for each member, and only its replies count for a majority.
//! - A *round* is a number in a heartbeat, which the follower sends back to confirm that heartbeat.
//! - The *genesis* is the first entry of the log. It names the cluster and its first members.
//!
//! Everything else that a leader does is in `leader/`, and only those files see its fields.

pub(super) mod change;
mod check_quorum;
mod commit_notices;
mod first_entry;
mod heartbeats;
#[cfg(any(test, feature = "inspect"))]
mod inspect;
pub(super) mod levels;
pub(super) mod read_index;
mod replication;
mod tracked_followers;
pub(super) mod transfer;

use alloc::vec::Vec;

use crate::mutants::{Mutant, is, mutate};
use crate::raft::common::Common;
use crate::raft::latency::chains::Chains;
use crate::raft::latency::commit_message::CommitMessages;
use crate::raft::latency::pacing::Pacing;
use crate::raft::latency::shared_commit::SharedCommit;
use crate::raft::latency::waiting_followers::WaitingFollowers;
use crate::raft::lease::ReadLease;
use crate::raft::liveness::lag::CatchUp;
use crate::raft::liveness::narrow_links::is_receiving_report;
use crate::raft::message::DurableMessage;
use crate::raft::quorum::{nearly_reached, reached};
use crate::raft::repair::lost_entries::LostEntries;
use crate::raft::repair::room::Headway;
use crate::raft::repair::seats::Seats;
use crate::raft::repair::state_hash::Comparison;
use crate::raft::{Raft, Role};
use crate::small::SmallMap;
use crate::types::{
    CloseReason, Deadline, Entry, EntryId, Incarnation, Index, Instant, Level, NodeId, Operations,
    Payload, Placeholder, SessionId, Timer,
};

use change::PendingChange;
use check_quorum::KnownQuorum;
use read_index::Rounds;
use tracked_followers::Follower;
use transfer::Transfer;

/// The state of a leader. It lasts for one term at most.
#[derive(Clone, Debug, Hash)]
pub(super) struct Leader {
    /// Members that are or were linked in this term.
    followers: SmallMap<NodeId, Follower>,
    /// The last entry that is known to be durable in the leader's own log.
    own_matched: Index,
    /// The last own entry that is durable or waits for the disk. `own_matched` catches up with it
    /// as writes become durable.
    own_pending: Index,
    /// The index of the first entry of this term. Until it is committed, no read is answered and no
    /// member is admitted.
    first_index: Index,
    /// When the next heartbeat is due.
    heartbeat_at: Instant,
    /// The cached result of CheckQuorum. `None` forces a new check.
    known_quorum: Option<KnownQuorum>,
    /// The reads that wait for a majority to confirm this leader.
    rounds: Rounds,
    /// The time in which reads need no round.
    lease: ReadLease,
    /// The membership change in progress.
    change: Option<PendingChange>,
    /// The leadership transfer in progress.
    transfer: Option<Transfer>,
    /// Since when the disk was busy when this leader last tried a transfer because of it.
    stall_of_transfer: Option<Instant>,
    /// The start of the wait before a transfer to a preferred leader. A failed transfer, or a new
    /// link to a preferred member, restarts it.
    stable_since: Instant,

    // The additions in `latency/`.
    shared_commit: SharedCommit,
    waiting: WaitingFollowers,
    commit_messages: CommitMessages,
    pacing: Pacing,
    chains: Chains,

    // The addition in `liveness/`.
    catch_up: CatchUp,

    // The additions in `repair/`.
    seats: Seats,
    lost_entries: LostEntries,
    headway: Headway,
    comparison: Comparison,
}

impl Leader {
    /// Starts to lead, and appends an entry of the new term.
    pub(super) fn new(common: &mut Common) -> Leader {
        debug_assert!(common.has_voted_for_itself(), "a leader has voted for itself");
        debug_assert!(common.leader.is_none(), "a term has at most one leader");
        common.metrics.leaderships_won += 1;
        common.leader = Some(common.id.clone());
        common.election.steps_aside = false;
        let first_index = common.log.last().index.next();
        let mut leader = Leader {
            followers: SmallMap::new(),
            own_matched: Index(0),
            own_pending: Index(0),
            first_index,
            heartbeat_at: common.now + common.settings.heartbeat,
            known_quorum: None,
            rounds: Rounds::default(),
            lease: ReadLease::new(common.settings.lease),
            change: None,
            transfer: None,
            stall_of_transfer: None,
            stable_since: common.now,
            shared_commit: SharedCommit::default(),
            waiting: WaitingFollowers::default(),
            commit_messages: CommitMessages::default(),
            pacing: Pacing::default(),
            chains: Chains::default(),
            catch_up: CatchUp::new(first_index, common.commit()),
            seats: Seats::new(common.now),
            lost_entries: LostEntries::new(),
            headway: Headway::new(common.now),
            comparison: Comparison::default(),
        };
        leader.append_first_entry(common);
        let links: Vec<_> =
            common.peers.links.iter().map(|(id, incarnation)| (id.clone(), *incarnation)).collect();
        for (peer, incarnation) in links {
            leader.link_up(common, &peer, incarnation);
        }
        for follower in leader.followers.values_mut() {
            // CheckQuorum counts the silence of each follower from the election on.
            follower.progress.last_contact = Some(common.now);
        }
        leader.heartbeat(common);
        leader
    }

    /// Returns when the next timer of the leader is due.
    pub(super) fn deadline(&self, common: &Common) -> Deadline {
        // A leader without a quorum has to step down at once.
        let check_quorum_at = self.quorum_until(common).unwrap_or(common.now);
        // Each `or` keeps the earlier deadline.
        Deadline { at: self.heartbeat_at, why: Timer::Heartbeat }
            .or(Some(check_quorum_at), Timer::CheckQuorum)
            .or(self.transfer.as_ref().map(|transfer| transfer.give_up_at), Timer::Transfer)
            .or(self.change_deadline(common), Timer::Request)
            .or(self.commit_messages.due_at(), Timer::Commit)
            // Paced appends carry the commit index, too, and share its timer.
            .or(self.pacing.due_at(), Timer::Commit)
    }

    /// Runs the timers that are due.
    pub(super) fn tick(&mut self, common: &mut Common) {
        self.tick_transfer(common);
        if common.now >= self.heartbeat_at {
            self.heartbeat(common);
            self.transfer_if_disk_full(common);
            self.transfer_to_preferred(common);
        }
    }

    /// Returns `true` if an entry of this term is committed. Then the commit index covers
    /// everything that was committed in earlier terms (Raft, section 8).
    pub(super) fn is_established(&self, common: &Common) -> bool {
        common.commit() >= self.first_index
    }

    /// Returns `true` if an index is that of this term's first entry, or above.
    pub(super) fn is_from_own_term(&self, index: Index) -> bool {
        index >= self.first_index
    }

    /// Returns `true` if the leader may append, and no leadership transfer is in progress.
    pub(super) fn accepts_proposals(&self, common: &Common) -> bool {
        self.transfer.is_none() && self.may_append(common)
    }

    /// Appends an entry of this term, and returns its index. Replication starts at the end of the
    /// turn.
    pub(super) fn append(&mut self, common: &mut Common, payload: Payload) -> Index {
        debug_assert!(
            common.has_voted_for_itself(),
            "a leader appends only in the term that it has won"
        );
        debug_assert!(
            !self.has_sent_timeout_now(),
            "nothing is appended while a successor campaigns"
        );
        debug_assert!(
            common.log.has_non_genesis_entry()
                || self.is_established(common)
                || matches!(payload, Payload::Genesis(_)),
            "only a genesis follows an uncommitted genesis"
        );
        let entry = Entry::new(common.term(), payload);
        let changes_members = matches!(entry.payload, Payload::Genesis(_) | Payload::Members(_));
        self.waiting.on_append(&entry.payload, common.log.last().index.next());
        let index = common.push(entry);
        if changes_members {
            self.lost_entries.forget_former_members(common.configuration());
            self.track_linked_members(common);
            if self.shared_commit.is_ahead_of(common.commit()) && is(Mutant::ChangeForgetsVouched) {
                self.shared_commit.forget_vouched();
            }
        }
        index
    }

    /// Arranges for the entries of this turn to count once they are durable. Like any member, the
    /// leader counts towards the majority only with durable entries.
    pub(super) fn await_own_entries(&mut self, common: &mut Common) {
        let last = common.log.last().index;
        if last > self.own_pending {
            self.own_pending = last;
            common.acknowledge_own_entries_when_durable(last);
        }
    }

    /// Returns the last entry that is known to be durable in the leader's own log.
    pub(super) fn own_matched(&self) -> Index {
        self.own_matched
    }

    /// Counts the leader's own entries up to `last` towards the majority.
    pub(super) fn on_own_entries_durable(&mut self, last: Index) {
        debug_assert!(last <= self.own_pending, "only entries that were written become durable");
        self.own_matched = self.own_matched.max(last);
    }

    /// Handles a reply of a follower. Replies that cannot be true are ignored. An error means that
    /// the link has to be closed.
    pub(super) fn receive_reply(
        &mut self,
        common: &mut Common,
        from: &NodeId,
        incarnation: Incarnation,
        message: &DurableMessage,
    ) -> Result<(), CloseReason> {
        debug_assert_eq!(message.term(), common.term(), "only replies of the current term count");
        let Some(follower) = self.followers.get_mut(from) else { return Ok(()) };
        if !follower.linked || follower.progress.incarnation != incarnation {
            return Ok(());
        }
        record_reply_as_contact(common, from, follower);
        let progress = &mut follower.progress;
        match *message {
            DurableMessage::Appended { matched, .. } => {
                // A follower cannot hold more of our log than exists.
                if matched > common.log.last().index {
                    return Ok(());
                }
                let has_advanced =
                    progress.on_appended(matched, common.log.base().index, common.now);
                follower.quickness.on_appended(progress.matched, common.now);
                if has_advanced {
                    self.headway.record(common.now);
                }
            }
            // A link delivers in order, so this is no late rejection: the follower lacks an entry
            // that it has acknowledged (`repair/lost_entries.rs`).
            DurableMessage::Conflict { probed, .. } if probed <= progress.matched => {
                let acknowledged = progress.matched;
                self.on_entries_lost(from, incarnation, acknowledged);
                return Err(CloseReason::WentBack { acknowledged });
            }
            DurableMessage::Conflict { probed, hint, .. } => {
                on_append_rejected(common, follower, probed, hint);
            }
            // Not the reply to a heartbeat: a reserved round number says that a long message is
            // still arriving (`liveness/narrow_links.rs`).
            DurableMessage::Confirmed { round, .. } if is_receiving_report(round) => {
                // A follower with a full disk cannot store what arrives.
                if !common.peers.full.contains(from) {
                    self.headway.record(common.now);
                    progress.count_receiving_report();
                }
            }
            // The reply to a heartbeat.
            DurableMessage::Confirmed { round, compared, .. } => {
                progress.on_round_confirmed(round);
                follower.quickness.on_heartbeat_answered(common.now);
                if let Some((at, hash)) = compared {
                    self.record_state_hash(common, from, incarnation, at, hash);
                }
            }
            DurableMessage::Received { transfer_id, last, offset, .. } => {
                self.on_snapshot_progress(common, from, transfer_id, last, offset);
            }
            DurableMessage::VoteRequest(_) | DurableMessage::VoteReply { .. } => {}
        }
        Ok(())
    }

    /// Returns `true` if there is no membership change, leadership transfer, read or snapshot
    /// transfer.
    pub(super) fn is_at_rest(&self) -> bool {
        self.change.is_none()
            && self.transfer.is_none()
            && self.rounds.is_idle()
            && self.followers_needing_snapshot().next().is_none()
    }

    /// Does what the inputs of this turn have made possible: commits, changes members, answers
    /// reads, replicates, vouches, and completes a leadership transfer.
    pub(super) fn settle(&mut self, common: &mut Common) {
        self.commit(common);
        // During a leadership transfer, the successor would have to catch up with the new entries,
        // too.
        if self.transfer.is_none() {
            self.bootstrap_or_change_members(common);
        }
        self.confirm_reads(common);
        self.replicate(common);
        self.vouch(common);
        self.finish_transfer(common);
    }

    /// Advances the commit index to the last entry that a majority of the voters holds durably, if
    /// it belongs to the current term. All earlier entries are then committed as well (Raft,
    /// 5.4.2).
    fn commit(&mut self, common: &mut Common) {
        // A shortcut for most turns. Unless the leader is the only voter, a majority includes a
        // follower. So nothing new is committed while no follower holds more than the commit index.
        let has_more = |follower: &Follower| follower.progress.matched > common.commit();
        if !common.is_alone() && !self.followers.values().any(has_more) {
            return;
        }
        let Some(index) = self.held_by_majority(common) else { return };
        if index <= common.commit() {
            return;
        }
        let is_of_own_term = common.log.term(index) == Some(common.term());
        mutate!(is_of_own_term, CommitsOlderTerms => true);
        if is_of_own_term {
            common.raise_commit(index);
            self.update_pacing(common);
        }
    }

    /// Returns the last entry that a majority holds durably.
    fn held_by_majority(&self, common: &Common) -> Option<Index> {
        let configuration = common.configuration();
        let own = core::iter::once((&common.id, common.incarnation(), self.own_matched));
        let matched = self.map_followers(|progress| progress.matched).chain(own);
        let held = reached(configuration.voter_sets(), matched.clone());
        let nearly_held = || nearly_reached(configuration.voter_sets(), matched.clone());
        mutate!(held, CommitsWithOneTooFew => nearly_held());
        mutate!(held, RemovedLeaderCounts => if common.is_voter() { held } else { nearly_held() });
        mutate!(held, LearnerCounts => {
            if configuration.has_learners() { nearly_held() } else { held }
        });
        held
    }

    /// Stops leading, and fails the open reads and the membership change.
    pub(super) fn step_down(&mut self, common: &mut Common) {
        common.answers.reads.extend(self.rounds.give_up());
        self.fail_change(common);
        debug_assert!(
            self.rounds.is_idle() && self.change.is_none(),
            "no read or change outlasts its leader"
        );
    }
}

impl Raft {
    /// Fills in the placeholder of the batch that this leader appends next.
    #[cold]
    pub(crate) fn fill_in(
        &mut self,
        placeholder: Placeholder,
        session: SessionId,
        operations: &mut Operations,
    ) {
        let has_level = self.common.log.level() >= Level::Five;
        mutate!(has_level, CounterRaisesLevel => true);
        if placeholder == Placeholder::CounterExpiry && has_level {
            operations.fill_in_counter_expiry();
        }
        if let Role::Leader(leader) = &mut self.role {
            let index = self.common.log.last().index.next();
            leader.chains.fill_in(placeholder, session, operations, index);
        }
    }
}

/// Records that a follower has replied just now.
#[inline]
fn record_reply_as_contact(common: &mut Common, from: &NodeId, follower: &mut Follower) {
    let progress = &mut follower.progress;
    // During a snapshot transfer, the silence of a voter raises the election timeout
    // (`liveness/patience.rs`).
    if common.patience.expects_snapshot_transfer(common.now)
        && common.configuration().is_admitted_voter(from, progress.incarnation)
    {
        let growth = common.patience.on_silence(progress.last_contact, common.now);
        common.prolong_election_timer(growth);
    }
    progress.last_contact = Some(common.now);
    follower.traffic.on_reply();
}

/// Moves the next append back, since the follower's log does not match at `probed`. `hint` is the
/// follower's last entry that may match.
fn on_append_rejected(common: &mut Common, follower: &mut Follower, probed: Index, hint: EntryId) {
    let progress = &mut follower.progress;
    let next_probe = common.log.last_possible_match(hint).index;
    if hint.index.min(common.log.last().index) > progress.matched && is(Mutant::NackAdvancesMatch) {
        progress.matched = hint.index.min(common.log.last().index);
    }
    let will_retry = progress.on_conflict(probed, next_probe);
    if will_retry {
        follower.commit_view.on_append_rejected(progress.matched);
        common.metrics.append_entries_failed += 1;
        common.metrics.append_entries_retries += 1;
    }
}
