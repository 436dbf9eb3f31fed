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
//! Everything else that a leader does is in files beside this one: `replication.rs` sends the
//! appends, `overdue_appends.rs` retries them, `heartbeat_rounds.rs` chooses the rounds, and
//! `first_entry.rs` begins the term. The fields below name the others.

use alloc::vec::Vec;

use crate::mutants::{Mutant, is, mutate};
use crate::raft::change::PendingChange;
use crate::raft::check_quorum::KnownQuorum;
use crate::raft::common::Common;
use crate::raft::latency::chains::Chains;
use crate::raft::latency::pacing::Pacing;
use crate::raft::lease::ReadLease;
use crate::raft::liveness::narrow_links::is_receiving_report;
use crate::raft::message::{DurableMessage, Heartbeat, LeaderMessage};
use crate::raft::progress::Progress;
use crate::raft::quorum::{nearly_reached, reached};
use crate::raft::read_index::Rounds;
use crate::raft::repair::lost_entries::LostEntries;
use crate::raft::repair::state_hash::Comparison;
use crate::raft::transfer::Transfer;
use crate::small::SmallMap;
use crate::types::{
    CloseReason, Deadline, Entry, EntryId, Incarnation, Index, Instant, NodeId, Payload, Timer,
};

/// The state of a leader. It lasts for one term at most.
#[derive(Clone, Debug, Hash)]
pub(super) struct Leader {
    /// Members that are or were linked in this term (`tracked_followers.rs`).
    pub(super) followers: SmallMap<NodeId, Follower>,
    /// The last entry that is known to be durable in the leader's own log.
    pub(super) own_matched: Index,
    /// The last own entry that is durable or waits for the disk. `own_matched` catches up with it
    /// as writes become durable.
    own_pending: Index,
    /// The last entry that a follower may commit by itself (`shared_commit.rs`). It never
    /// decreases.
    pub(super) vouched: Index,
    /// The engine's limits leave room for a further write, even if no entry is applied before it.
    pub(super) has_headroom: bool,
    /// The index of the first entry of this term. Until it is committed, no read is answered and no
    /// member is admitted.
    pub(super) first_index: Index,
    /// When the next heartbeat is due.
    pub(super) heartbeat_at: Instant,
    /// The commit index at the last heartbeat. A follower that holds this entry has caught up.
    pub(super) commit_at_heartbeat: Index,
    /// When this node became leader.
    pub(super) elected_at: Instant,
    /// For each node id that a new incarnation uses now: the last contact with the old incarnation.
    pub(super) old_incarnation_contact: SmallMap<NodeId, Instant>,
    /// The cached result of CheckQuorum. `None` forces a new check.
    pub(super) known_quorum: Option<KnownQuorum>,
    /// The reads that wait for a majority to confirm this leader (`read_index.rs`).
    pub(super) rounds: Rounds,
    /// The latest writes that depend on their predecessors (`chains.rs`).
    pub(super) chains: Chains,
    /// The time in which reads need no round.
    pub(super) lease: ReadLease,
    /// The last entry whose commit all followers are waiting for (`waiting_followers.rs`).
    pub(super) awaited_by_all: Index,
    /// When the postponed notifications of the commit index are sent (`commit_message.rs`).
    pub(super) commit_messages_due_at: Option<Instant>,
    /// The delay of appends to followers that are not needed for the majority.
    pub(super) pacing: Pacing,
    /// The comparison of the members' state hashes (`state_hash.rs`).
    pub(super) comparison: Comparison,
    /// The leadership transfer in progress.
    pub(super) transfer: Option<Transfer>,
    /// The membership change in progress.
    pub(super) change: Option<PendingChange>,
    /// The membership entry in which `seats.rs` found no incarnation to admit, so that it need not
    /// look again. A new link clears it, since only a new link can bring a new incarnation.
    pub(super) seats_checked_for: Option<EntryId>,
    /// The start of the wait before a transfer to a preferred leader. A failed transfer, or a new
    /// link to a preferred member, restarts it.
    pub(super) stable_since: Instant,
    /// The last time that a follower stored something new, or that nothing was left to commit. A
    /// leader without progress steps down (`room.rs`).
    pub(super) last_progress_at: Instant,
    /// The followers that have lost entries after acknowledging them (`lost_entries.rs`).
    pub(super) lost_entries: LostEntries,
}

/// The leader's record of one incarnation of a member, admitted or not.
#[derive(Clone, Debug, Hash)]
pub(super) struct Follower {
    /// Whether the link is up. The progress outlasts the link.
    pub(super) linked: bool,
    pub(super) progress: Progress,
}

impl Leader {
    /// Starts to lead, and appends an entry of the new term.
    pub(super) fn new(common: &mut Common) -> Leader {
        debug_assert!(common.has_voted_for_itself(), "a leader has voted for itself");
        debug_assert!(common.leader.is_none(), "a term has at most one leader");
        common.metrics.leaderships_won += 1;
        common.leader = Some(common.id.clone());
        common.election.steps_aside = false;
        let mut leader = Leader {
            followers: SmallMap::new(),
            own_matched: Index(0),
            own_pending: Index(0),
            vouched: Index(0),
            has_headroom: false,
            first_index: common.log.last().index.next(),
            heartbeat_at: common.now + common.settings.heartbeat,
            commit_at_heartbeat: common.commit,
            elected_at: common.now,
            old_incarnation_contact: SmallMap::new(),
            known_quorum: None,
            rounds: Rounds::default(),
            chains: Chains::default(),
            lease: ReadLease::new(common.settings.lease),
            awaited_by_all: Index(0),
            commit_messages_due_at: None,
            pacing: Pacing::default(),
            comparison: Comparison::default(),
            transfer: None,
            change: None,
            seats_checked_for: None,
            stable_since: common.now,
            last_progress_at: common.now,
            lost_entries: LostEntries::new(),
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
            .or(self.commit_messages_due_at, Timer::Commit)
            // Paced appends carry the commit index, too, and share its timer.
            .or(self.pacing.due_at, Timer::Commit)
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

    /// Sends the periodic heartbeat, and runs the checks that are due once in each heartbeat
    /// interval.
    pub(super) fn heartbeat(&mut self, common: &mut Common) {
        self.heartbeat_at = common.now + common.settings.heartbeat;
        self.measure_lag(common);
        if common.commit == common.log.last().index {
            self.last_progress_at = common.now;
        }
        self.comparison.on_heartbeat(common.checkpoints.latest(), &common.id);
        self.probe_overdue_followers(common);
        let round = self.heartbeat_round(common);
        self.send_heartbeats(common, round);
        self.permit_damaged_members_to_reset(common);
    }

    /// Sends a heartbeat to each linked follower, which asks it to confirm `round`.
    pub(super) fn send_heartbeats(&mut self, common: &mut Common, round: u64) {
        debug_assert!(round <= common.last_round, "only rounds that have begun are sent");
        self.lease.on_round_sent(round, common.now);
        let configuration = common.configuration().entry();
        for (peer, follower) in &mut self.followers {
            // A heartbeat that cannot be sent counts as a failed append.
            if !follower.linked {
                common.metrics.append_entries_failed += 1;
                continue;
            }
            let progress = &mut follower.progress;
            progress.sent_round = progress.sent_round.max(round);
            progress.quickness.on_heartbeat_sent(common.now);
            // Beyond `matched`, the follower may have entries of another leader, which it must not
            // commit.
            let commit = common.commit.min(progress.matched);
            mutate!(commit, HeartbeatCommitUnclamped => common.commit);
            progress.sent_commit = progress.sent_commit.max(commit);
            debug_assert!(
                progress.sent_commit <= common.commit,
                "only what is committed here was sent as committed"
            );
            common.metrics.append_entries_sent += 1;
            let heartbeat = Heartbeat {
                term: common.term,
                configuration,
                commit,
                round,
                compare_at: self.comparison.index(),
                verdict: self.comparison.verdict,
            };
            common.send_leader_message(peer, LeaderMessage::Heartbeat(heartbeat));
        }
    }

    /// Returns `true` if an entry of this term is committed. Then the commit index covers
    /// everything that was committed in earlier terms (Raft, section 8).
    pub(super) fn is_established(&self, common: &Common) -> bool {
        common.commit >= self.first_index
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
        let entry = Entry::new(common.term, payload);
        let changes_members = matches!(entry.payload, Payload::Genesis(_) | Payload::Members(_));
        // Followers learn at once of the commit of anything but a write or a tick
        // (`waiting_followers.rs`).
        let is_awaited_by_all = !matches!(entry.payload, Payload::Write(_) | Payload::Tick(_));
        let index = common.push(entry);
        if is_awaited_by_all {
            self.awaited_by_all = index;
        }
        if changes_members {
            self.lost_entries.forget_former_members(common.configuration());
            self.track_linked_members(common);
            if self.vouched > common.commit && is(Mutant::ChangeForgetsVouched) {
                self.vouched = Index(0);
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
        debug_assert_eq!(message.term(), common.term, "only replies of the current term count");
        let Some(follower) = self.followers.get_mut(from) else { return Ok(()) };
        let progress = &mut follower.progress;
        if !follower.linked || progress.incarnation != incarnation {
            return Ok(());
        }
        record_reply_as_contact(common, from, progress);
        match *message {
            DurableMessage::Appended { matched, .. } => {
                // A follower cannot hold more of our log than exists.
                if matched > common.log.last().index {
                    return Ok(());
                }
                let has_advanced =
                    progress.on_appended(matched, common.log.base().index, common.now);
                if has_advanced {
                    self.last_progress_at = common.now;
                }
            }
            // A link delivers in order, so this is no late rejection: the follower lacks an entry
            // that it has acknowledged (`lost_entries.rs`).
            DurableMessage::Conflict { probed, .. } if probed <= progress.matched => {
                let acknowledged = progress.matched;
                self.on_entries_lost(from, incarnation, acknowledged);
                return Err(CloseReason::WentBack { acknowledged });
            }
            DurableMessage::Conflict { probed, hint, .. } => {
                on_append_rejected(common, progress, probed, hint);
            }
            // Not the reply to a heartbeat: a reserved round number says that a long message is
            // still arriving (`narrow_links.rs`).
            DurableMessage::Confirmed { round, .. } if is_receiving_report(round) => {
                self.on_receiving_report(common, from);
            }
            // The reply to a heartbeat.
            DurableMessage::Confirmed { round, compared, .. } => {
                progress.on_round_confirmed(round);
                progress.quickness.on_heartbeat_answered(common.now);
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
        let has_more = |follower: &Follower| follower.progress.matched > common.commit;
        if !common.is_alone() && !self.followers.values().any(has_more) {
            return;
        }
        let Some(index) = self.held_by_majority(common) else { return };
        if index <= common.commit {
            return;
        }
        let is_of_own_term = common.log.term(index) == Some(common.term);
        mutate!(is_of_own_term, CommitsOlderTerms => true);
        if is_of_own_term {
            common.raise_commit(index);
            self.update_pacing(common);
        }
    }

    /// Returns the last entry that a majority holds durably.
    fn held_by_majority(&self, common: &Common) -> Option<Index> {
        let configuration = common.configuration();
        let own = core::iter::once((&common.id, common.incarnation, self.own_matched));
        let matched = self.map_followers(|progress| progress.matched).chain(own);
        let held = reached(configuration.voter_sets(), matched.clone());
        mutate!(held, CommitsWithOneTooFew => nearly_reached(configuration.voter_sets(), matched.clone()));
        mutate!(held, RemovedLeaderCounts => {
            if common.is_voter() { held } else { nearly_reached(configuration.voter_sets(), matched.clone()) }
        });
        mutate!(held, LearnerCounts => {
            if configuration.has_learners() { nearly_reached(configuration.voter_sets(), matched) } else { held }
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

/// Records that a follower has replied just now.
#[inline]
fn record_reply_as_contact(common: &mut Common, from: &NodeId, progress: &mut Progress) {
    // During a snapshot transfer, the silence of a voter raises the election timeout
    // (`patience.rs`).
    if common.expects_snapshot_transfer()
        && common.configuration().is_admitted_voter(from, progress.incarnation)
    {
        common.record_silence(progress.last_contact);
    }
    progress.last_contact = Some(common.now);
    progress.last_contact_was_forwarded_write = false;
}

/// Moves the next append back, since the follower's log does not match at `probed`. `hint` is the
/// follower's last entry that may match.
fn on_append_rejected(common: &mut Common, progress: &mut Progress, probed: Index, hint: EntryId) {
    let next_probe = common.log.last_possible_match(hint).index;
    if hint.index.min(common.log.last().index) > progress.matched && is(Mutant::NackAdvancesMatch) {
        progress.matched = hint.index.min(common.log.last().index);
    }
    let will_retry = progress.on_conflict(probed, next_probe);
    if will_retry {
        common.metrics.append_entries_failed += 1;
        common.metrics.append_entries_retries += 1;
    }
}
