//! The leader: it appends entries, sends heartbeats, handles the replies of followers, and advances the
//! commit index.
//!
//! A *link* is the connection to a peer. An *incarnation* is the id of a node's stored data, and a member's
//! *seat* names the one incarnation that is admitted: only its replies count. Heartbeats carry the number of
//! a *round*, which followers confirm (`read_index.rs`).
//!
//! The *genesis* is the first entry of the log, and names the cluster and its first members. Only once it is
//! committed may another kind of entry follow it. A *turn* is one step of the engine: it takes all inputs
//! that have arrived, and ends with [`Leader::settle`].
//!
//! Other parts of the leader are in `replication.rs` (appends), `read_index.rs` (reads), `check_quorum.rs`,
//! `seats.rs` (admission of members), `change.rs` (change of voters) and `transfer.rs` (leadership transfer).

use alloc::vec::Vec;

use crate::mutants::{Mutant, is, mutate};
use crate::raft::chains::Chains;
use crate::raft::change::PendingChange;
use crate::raft::check_quorum::KnownQuorum;
use crate::raft::commit_message::CommitMessages;
use crate::raft::common::Common;
use crate::raft::lease::Lease;
use crate::raft::message::{DurableMessage, Heartbeat, LeaderMessage};
use crate::raft::narrow_links::RECEIVING_PSEUDO_ROUND;
use crate::raft::pacing::Pacing;
use crate::raft::progress::{Progress, Replication};
use crate::raft::quorum::{nearly_reached, reached};
use crate::raft::read_index::Rounds;
use crate::raft::snapshot::SnapshotMessage;
use crate::raft::state_hash::Comparison;
use crate::raft::transfer::{Transfer, TransferError};
use crate::small::SmallMap;
use crate::types::{
    CloseReason, ClusterId, Configuration, Deadline, Entry, EntryId, Genesis, Incarnation, Index, Instant,
    Membership, NodeId, Payload, Seat, Timer,
};

/// The state of a leader. It lasts for one term at most.
#[derive(Clone, Debug, Hash)]
pub(super) struct Leader {
    /// Members that are or were linked in this term.
    pub(super) followers: SmallMap<NodeId, Follower>,
    /// The last entry that is known to be durable in the leader's own log.
    pub(super) own_matched: Index,
    /// The last own entry that is durable or waits for the disk. `own_matched` catches up with it as writes become durable.
    own_pending: Index,
    /// The index of the first entry of this term. Until it is committed, no read is answered and no member is
    /// admitted.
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
    /// The reads that wait for a majority to confirm this leader.
    pub(super) rounds: Rounds,
    /// The latest writes that depend on their predecessors (`chains.rs`).
    pub(super) chains: Chains,
    /// The time in which reads need no round.
    pub(super) lease: Lease,
    /// The postponed notifications of the commit index.
    pub(super) commit_messages: CommitMessages,
    /// The delay of appends to followers that are not needed for the majority.
    pub(super) pacing: Pacing,
    /// The comparison of the members' state hashes.
    comparison: Comparison,
    /// The leadership transfer in progress.
    pub(super) transfer: Option<Transfer>,
    /// The membership change in progress.
    pub(super) change: Option<PendingChange>,
    /// The membership entry whose seats were found to need no change, so that `seats.rs` need not check them
    /// again. A new link clears it, since only a new link can bring a new incarnation.
    pub(super) seats_checked_for: Option<EntryId>,
    /// The start of the wait before a transfer to a preferred leader. A failed transfer, or a new link to a
    /// preferred member, restarts it.
    pub(super) stable_since: Instant,
    /// The last time that a follower stored something new, or that nothing was left to commit. A leader
    /// without progress steps down (`room.rs`).
    pub(super) last_progress_at: Instant,
    /// Followers that lack entries they had acknowledged. They no longer count in this term.
    ///
    /// The rejection that showed the loss may have come from a clone, which runs on an old copy of the directory. So
    /// the next process of that member gets this `Progress` back (`on_peer_restarted`).
    pub(super) followers_with_losses: SmallMap<NodeId, Progress>,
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
            first_index: common.log.last().index.next(),
            heartbeat_at: common.now + common.settings.heartbeat,
            commit_at_heartbeat: common.commit,
            elected_at: common.now,
            old_incarnation_contact: SmallMap::new(),
            known_quorum: None,
            rounds: Rounds::default(),
            chains: Chains::default(),
            lease: Lease::new(common.settings.lease),
            commit_messages: CommitMessages::default(),
            pacing: Pacing::default(),
            comparison: Comparison::default(),
            transfer: None,
            change: None,
            seats_checked_for: None,
            stable_since: common.now,
            last_progress_at: common.now,
            followers_with_losses: SmallMap::new(),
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

    /// Appends the first entry of this term: a no-op, or the genesis while the log has no other kind of entry.
    fn append_first_entry(&mut self, common: &mut Common) {
        if common.log.has_non_genesis_entry() && is(Mutant::NoOpeningEntry) {
            return;
        }
        let payload = if common.log.has_non_genesis_entry() {
            Payload::Noop
        } else {
            // The genesis of an earlier leader may be uncommitted. Only an entry of this term can commit it, so
            // it is repeated.
            let genesis = common.log.genesis().cloned();
            Payload::Genesis(genesis.unwrap_or_else(|| new_genesis(common)))
        };
        self.append(common, payload);
        debug_assert_eq!(common.log.last().index, self.first_index, "a term begins with one entry");
        debug_assert_eq!(common.log.last().term, common.term, "a leader's log ends in its own term");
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

    /// Starts replication to a peer.
    ///
    /// The first probe is at this term's first entry, since the peer probably holds everything before it. If the
    /// cluster may have observers (non-members that follow the log), the peer may hold more, and the first probe is
    /// at the last entry.
    ///
    /// Does nothing for a node that is no member, has lost entries, or runs a release that cannot read this log.
    pub(super) fn link_up(&mut self, common: &Common, peer: &NodeId, incarnation: Incarnation) {
        self.seats_checked_for = None;
        let configuration = common.configuration();
        let previous = self.remove_follower(peer);
        let has_lost_entries =
            self.followers_with_losses.get(peer).is_some_and(|lost| lost.incarnation == incarnation);
        if !configuration.has_member(peer) || has_lost_entries || !common.peer_understands_log(peer) {
            return;
        }
        let mut matched = Index(0);
        // A new link alone does not show that the peer still follows this leader, so it is no contact.
        let mut last_contact = None;
        if let Some(Follower { progress: previous, .. }) = previous {
            let is_same_incarnation = previous.incarnation == incarnation;
            if !is_same_incarnation {
                self.old_incarnation_contact
                    .insert(peer.clone(), previous.last_contact.unwrap_or(self.elected_at));
            }
            mutate!(is_same_incarnation, MatchOutlivesLife => true);
            if is_same_incarnation {
                matched = previous.matched;
                last_contact = previous.last_contact;
            }
        }
        let mut progress = Progress::new(incarnation, matched, self.first_index);
        progress.last_contact = last_contact;
        // An observer gets committed entries from any member, so it may already hold most of this term.
        let may_have_observed = common.settings.may_have_observers;
        mutate!(may_have_observed, ObserverGetsLogAgain => false);
        if may_have_observed {
            progress.probe_from(common.log.last().index);
        }
        self.followers.insert(peer.clone(), Follower { linked: true, progress });
        self.restart_stability_if_preferred(common, peer);
    }

    /// Removes a follower. The cached quorum may have relied on it, and is dropped.
    pub(super) fn remove_follower(&mut self, peer: &NodeId) -> Option<Follower> {
        self.known_quorum = None;
        self.followers.remove(peer)
    }

    /// Stops replication to a peer, and drops its open requests.
    pub(super) fn link_down(&mut self, common: &mut Common, peer: &NodeId) {
        if let Some(follower) = self.followers.get_mut(peer) {
            follower.linked = false;
        }
        if !common.configuration().has_member(peer) {
            self.remove_follower(peer);
        }
        self.rounds.forget(peer);
        if let Some(change) = &mut self.change {
            change.requesters.retain(|requester| !requester.is_peer(peer));
        }
        if let Some(transfer) = &mut self.transfer {
            transfer.requesters.retain(|requester| !requester.is_peer(peer));
        }
        // Without a link, the peer cannot receive `TimeoutNow`.
        if self.transfer.as_ref().is_some_and(|transfer| transfer.to == *peer) {
            self.fail_transfer(common, TransferError::Unlinked);
        }
    }

    pub(super) fn progress(&self, peer: &NodeId) -> Option<&Progress> {
        self.followers.get(peer).map(|follower| &follower.progress)
    }

    pub(super) fn follower(&self, peer: &NodeId) -> Option<&Follower> {
        self.followers.get(peer)
    }

    /// Returns `true` if the linked incarnation of a member has lost entries that it acknowledged in this term.
    pub(super) fn has_lost_entries(&self, common: &Common, id: &NodeId) -> bool {
        let incarnation = self.followers_with_losses.get(id).map(|lost| &lost.incarnation);
        incarnation.is_some() && common.peers.links.get(id) == incarnation
    }

    pub(super) fn followers(&self) -> impl Iterator<Item = (&NodeId, &Follower)> {
        self.followers.iter()
    }

    /// Returns `true` if the old incarnation of a member has been silent for an election timeout. Until then,
    /// it may still be running, and its seat does not go to the new incarnation.
    pub(super) fn is_old_incarnation_silent(&self, common: &Common, id: &NodeId) -> bool {
        let last_contact = self.old_incarnation_contact.get(id).copied().unwrap_or(self.elected_at);
        common.now.since(last_contact) >= common.settings.election_timeout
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
            .or(self.commit_messages.due_at, Timer::Commit)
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

    /// Returns id, incarnation and a value of each follower, linked or not, as [`reached`] takes them.
    pub(super) fn map_followers<'l, T>(
        &'l self,
        value_of: impl Fn(&Progress) -> T + Clone + 'l,
    ) -> impl Iterator<Item = (&'l NodeId, Incarnation, T)> + Clone {
        self.followers.iter().map(move |(id, follower)| {
            let progress = &follower.progress;
            (id, progress.incarnation, value_of(progress))
        })
    }

    /// Returns the followers that are admitted as voters in a configuration.
    pub(super) fn voters<'l>(
        &'l self,
        configuration: Configuration<'l>,
    ) -> impl Iterator<Item = (&'l NodeId, &'l Progress)> {
        self.followers
            .iter()
            .map(|(id, follower)| (id, &follower.progress))
            .filter(move |(id, progress)| configuration.is_admitted_voter(id, progress.incarnation))
    }

    /// Does the work of one heartbeat interval: measures lag, advances the comparison of state hashes, retries
    /// appends, sends the heartbeats, and lets members with damaged files start again empty.
    fn heartbeat(&mut self, common: &mut Common) {
        self.heartbeat_at = common.now + common.settings.heartbeat;
        let previous_commit = self.commit_at_heartbeat;
        self.commit_at_heartbeat = common.commit;
        for Follower { progress, .. } in self.followers.values_mut() {
            progress.lag.on_heartbeat(common.now, progress.matched, previous_commit, common.patience.timeout);
        }
        if common.commit == common.log.last().index {
            self.last_progress_at = common.now;
        }
        self.comparison.on_heartbeat(common.checkpoints.latest(), &common.id);
        let overdue_cutoff = common.now - common.settings.election_timeout;
        self.retry_overdue_appends(overdue_cutoff);
        let round = self.heartbeat_round(common, overdue_cutoff);
        self.send_heartbeats(common, round);
        self.permit_damaged_members_to_reset(common);
    }

    /// Lets `replicate` send *overdue* appends again: those that are unanswered for an election timeout.
    ///
    /// An append has no answer for one of two reasons. Either it is still on its way over a slow link, and a second
    /// one would only add to the queue. Or the follower has ignored it, since it did not accept this leader yet or
    /// its disk was full. Only the second case needs a retry. Links deliver in order, so the leader recognizes that
    /// case when the follower confirms a round that was sent after the append. (A slow disk of the follower looks
    /// the same, and the retry is then harmless.)
    fn retry_overdue_appends(&mut self, overdue_cutoff: Instant) {
        for follower in self.followers.values_mut() {
            follower.progress.retry_overdue(overdue_cutoff);
        }
    }

    /// Returns the round that a periodic heartbeat carries. Zero means that nothing waits for a confirmation.
    fn heartbeat_round(&self, common: &mut Common, overdue_cutoff: Instant) -> u64 {
        if let Some(read_round) = self.rounds.current() {
            // Reads go first. If this round is too old to prove that an overdue append has arrived, a later one will.
            return read_round;
        }
        if self.lease.is_enabled() {
            // Each confirmed round renews the lease.
            return common.next_round();
        }
        // To learn whether an overdue append has arrived, send a round that began after it.
        let linked = self.followers.values().filter(|follower| follower.linked);
        let last_round_before_append =
            linked.filter_map(|follower| follower.progress.round_before_overdue_append(overdue_cutoff)).max();
        match last_round_before_append {
            None => 0,
            // The last round began after the append, so it can be repeated.
            Some(round) if round < common.last_round => common.last_round,
            Some(_) => common.next_round(),
        }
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
            // Beyond `matched`, the follower may have entries of another leader, which it must not commit.
            let commit = common.commit.min(progress.matched);
            mutate!(commit, HeartbeatCommitUnclamped => common.commit);
            progress.sent_commit = progress.sent_commit.max(commit);
            debug_assert!(progress.sent_commit <= common.commit, "no follower is ahead of the commit index");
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

    /// Returns `true` if an entry of this term is committed. Then the commit index covers everything that was
    /// committed in earlier terms (Raft, section 8).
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

    /// Returns `true` if ordinary entries may be appended: the log has an entry that is not a genesis, and this leader is
    /// still a voter.
    pub(super) fn may_append(&self, common: &Common) -> bool {
        // The first entry after the genesis comes from `bootstrap_or_change_members`. Until then, nothing else is appended.
        common.log.has_non_genesis_entry() && common.is_voter()
    }

    /// Appends an entry of this term, and returns its index. Replication starts at the end of the turn.
    pub(super) fn append(&mut self, common: &mut Common, payload: Payload) -> Index {
        debug_assert!(common.has_voted_for_itself(), "a leader appends only in the term that it has won");
        debug_assert!(!self.has_sent_timeout_now(), "nothing is appended while a successor campaigns");
        debug_assert!(
            common.log.has_non_genesis_entry()
                || self.is_established(common)
                || matches!(payload, Payload::Genesis(_)),
            "only a genesis follows an uncommitted genesis"
        );
        let entry = Entry::new(common.term, payload);
        let changes_members = matches!(entry.payload, Payload::Genesis(_) | Payload::Members(_));
        // Followers learn at once of the commit of anything but a write or a tick (`commit_message.rs`).
        let is_awaited_by_all = !matches!(entry.payload, Payload::Write(_) | Payload::Tick(_));
        let index = common.push(entry);
        if is_awaited_by_all {
            self.commit_messages.awaited_by_all = index;
        }
        if changes_members {
            // If a removed node is added again, the leader relies on none of its earlier acknowledgements.
            self.followers_with_losses.retain(|id, _| common.configuration().has_member(id));
            let links: Vec<_> =
                common.peers.links.iter().map(|(id, incarnation)| (id.clone(), *incarnation)).collect();
            for (peer, incarnation) in links {
                if !self.followers.contains_key(&peer) {
                    self.link_up(common, &peer, incarnation);
                }
            }
        }
        index
    }

    /// Arranges for the entries of this turn to count once they are durable. Like any member, the leader counts towards the
    /// majority only with durable entries.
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

    /// Handles a reply of a follower. An error means that the follower has lost acknowledged entries, and its
    /// link has to be closed. Replies that cannot be true are ignored.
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
        // During a snapshot transfer, the silence of a voter raises the election timeout (`patience.rs`, rule 3).
        if common.expects_snapshot_transfer() && common.configuration().is_admitted_voter(from, incarnation) {
            common.record_silence(progress.last_contact);
        }
        progress.last_contact = Some(common.now);
        // This contact is a reply, not a forwarded write (`narrow_links.rs`).
        progress.last_contact_was_forwarded_write = false;
        match *message {
            DurableMessage::Appended { matched, .. } => {
                // A follower cannot hold more of our log than exists.
                if matched > common.log.last().index {
                    return Ok(());
                }
                let has_advanced = progress.on_appended(matched, common.log.base().index, common.now);
                if has_advanced {
                    self.last_progress_at = common.now;
                }
            }
            // The follower lacks an entry that it has acknowledged, so it has lost data. This rejection cannot be stale:
            // links keep the order, and a later acknowledgement never leaves the follower before an earlier rejection.
            DurableMessage::Conflict { probed, .. } if probed <= progress.matched => {
                let matched = progress.matched;
                self.remove_follower(from);
                self.followers_with_losses
                    .insert(from.clone(), Progress::new(incarnation, matched, self.first_index));
                return Err(CloseReason::WentBack { acknowledged: matched });
            }
            DurableMessage::Conflict { probed, hint, .. } => {
                let next_probe = common.log.last_possible_match(hint).index;
                if hint.index.min(common.log.last().index) > progress.matched && is(Mutant::NackAdvancesMatch)
                {
                    progress.matched = hint.index.min(common.log.last().index);
                }
                let will_retry = progress.on_conflict(probed, next_probe);
                if will_retry {
                    common.metrics.append_entries_failed += 1;
                    common.metrics.append_entries_retries += 1;
                }
            }
            // The follower reports that a long message is still arriving. It reuses `Confirmed` for that, with a reserved
            // round number (`narrow_links.rs`). That is progress, unless its disk is full.
            DurableMessage::Confirmed { round: RECEIVING_PSEUDO_ROUND, .. } => {
                if !common.peers.full.contains(from) {
                    self.last_progress_at = common.now;
                    progress.receiving_reports = progress.receiving_reports.wrapping_add(1);
                }
            }
            DurableMessage::Confirmed { round, compared, .. } => {
                if round <= progress.sent_round {
                    progress.confirmed_round = progress.confirmed_round.max(round);
                }
                debug_assert!(
                    progress.confirmed_round <= progress.sent_round,
                    "only rounds that were sent are confirmed"
                );
                if let Some((at, hash)) = compared {
                    self.record_state_hash(common, from, incarnation, at, hash);
                }
            }
            // The follower reports how much of a snapshot it has.
            DurableMessage::Received { transfer_id, last, offset, .. } => {
                if progress.received != Some((last, offset)) {
                    progress.received = Some((last, offset));
                    self.last_progress_at = common.now;
                }
                common.outbox.snapshots.push(SnapshotMessage::Received {
                    from: from.clone(),
                    transfer_id,
                    last,
                    offset,
                });
            }
            DurableMessage::VoteRequest(_) | DurableMessage::VoteReply { .. } => {}
        }
        Ok(())
    }

    /// Records the state hash that a voter reports. If the comparison shows that this node's state has diverged, this node halts.
    fn record_state_hash(
        &mut self,
        common: &mut Common,
        from: &NodeId,
        incarnation: Incarnation,
        at: Index,
        hash: u128,
    ) {
        if !common.configuration().is_admitted_voter(from, incarnation) {
            return;
        }
        common.metrics.hashes_compared += 1;
        let voters = common.configuration().len();
        if let Some(verdict) = self.comparison.report(from, at, hash, voters)
            && let Some(fault) = common.checkpoints.check(verdict)
        {
            // The other members need the result before this node halts.
            self.heartbeat(common);
            common.fault.get_or_insert(fault);
        }
    }

    /// Returns `true` if there is no membership change, leadership transfer, read or snapshot transfer.
    pub(super) fn is_at_rest(&self) -> bool {
        self.change.is_none()
            && self.transfer.is_none()
            && self.rounds.is_idle()
            && self.followers_needing_snapshot().next().is_none()
    }

    /// Does what the inputs of this turn have made possible: commits, changes members, answers reads,
    /// replicates, and completes a leadership transfer.
    pub(super) fn settle(&mut self, common: &mut Common) {
        self.commit(common);
        // During a leadership transfer, the successor would have to catch up with the new entries, too.
        if self.transfer.is_none() {
            self.bootstrap_or_change_members(common);
        }
        self.confirm_reads(common);
        self.replicate(common);
        self.finish_transfer(common);
    }

    /// Advances the commit index to the last entry that a majority of the voters holds durably, if it
    /// belongs to the current term. All earlier entries are then committed as well (Raft, 5.4.2).
    fn commit(&mut self, common: &mut Common) {
        // Most turns have nothing to commit, and need not compute the majority.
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

    /// Returns the linked followers that need a snapshot, and the last entry of the one that is being sent
    /// (zero: none yet).
    pub(super) fn followers_needing_snapshot(&self) -> impl Iterator<Item = (&NodeId, Incarnation, EntryId)> {
        self.followers.iter().filter(|(_, follower)| follower.linked).filter_map(|(id, follower)| {
            match follower.progress.replication {
                Replication::Snapshot { last } => Some((id, follower.progress.incarnation, last)),
                Replication::Probe { .. } | Replication::Stream { .. } => None,
            }
        })
    }

    /// Sets the snapshot that is being sent to a follower. Zero means none: the transfer has to begin again.
    pub(super) fn set_snapshot_in_transfer(&mut self, peer: &NodeId, entry: EntryId) {
        if let Some(Replication::Snapshot { last }) =
            self.followers.get_mut(peer).map(|follower| &mut follower.progress.replication)
        {
            *last = entry;
        }
    }
}

/// Creates the genesis of a new cluster. It admits this node and all nodes that are linked now.
fn new_genesis(common: &mut Common) -> Genesis {
    let cluster = ClusterId(common.prng.next_u128());
    let configuration = common.configuration();
    let seat = |id: &NodeId| {
        let incarnation =
            if *id == common.id { Some(common.incarnation) } else { common.peers.links.get(id).copied() };
        let listed = common.known.listed.iter().find(|(listed, _)| listed == id).map(|(_, address)| address);
        let address = common.known.announced.get(id).or(listed).cloned();
        Seat { id: id.clone(), bound: incarnation, address }
    };
    let members = Membership::of(configuration.names().map(seat).collect());
    Genesis { cluster, storage: common.storage(), members }
}
