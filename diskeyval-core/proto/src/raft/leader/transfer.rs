//! Leadership transfer: because the leader stops, on request, because another member is preferred,
//! or because the leader has a full disk (`repair/room.rs`) or one that hangs (`step_down.rs`), is
//! slow (`engine/peers/slow_leaders.rs`), or cannot reach a member
//! (`engine/peers/broken_links.rs`).
//!
//! 1. The successor is a linked voter. It gets `TimeoutNow` once its log is as long as the
//!    leader's, which accepts no proposals meanwhile. It may write the time once.
//! 2. After an election timeout the leader gives up and continues to lead. If `TimeoutNow` arrives
//!    later than that, the receiver usually has no leader any more and ignores it
//!    (`follower::check_leader_message`). Otherwise it starts an ordinary election, which only a
//!    complete log can win.
//! 3. A preferred leader never replaces one that has just been elected: the transfer waits until
//!    the leader, and its links to preferred members, have been stable for ten election timeouts,
//!    and ten more for each failed attempt.

use alloc::vec::Vec;
use core::time::Duration;

use crate::mutants::mutate;
use crate::raft::common::Common;
use crate::raft::leader::{Follower, Leader};
use crate::raft::message::LeaderMessage;
use crate::raft::requester::Requester;
use crate::raft::{Raft, Role, Transition};
use crate::small::SmallMap;
use crate::types::{Instant, NodeId};

/// The number of stable election timeouts before a transfer to a preferred leader.
const STABLE_TIMEOUTS: u32 = 10;

/// The pause stops growing after this many failed attempts.
const MAX_FAILURES: u32 = 1000;

/// A leadership transfer in progress.
#[derive(Clone, Debug, Hash)]
pub(super) struct Transfer {
    /// The successor.
    pub(super) to: NodeId,
    /// Set once the successor has caught up and `TimeoutNow` was sent to it.
    has_sent_timeout_now: bool,
    /// When the transfer fails, and the leader accepts proposals again.
    pub(super) give_up_at: Instant,
    /// The requesters that are notified if the transfer fails.
    pub(super) requesters: Vec<Requester>,
}

/// Why a leadership transfer was refused or has failed.
#[derive(Clone, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub(crate) enum TransferError {
    /// The node does not lead, or its cluster is not bootstrapped.
    NotLeader,
    /// There is no such member.
    Stranger(NodeId),
    /// The member is not admitted.
    Seatless(NodeId),
    /// There is no link to the member.
    Unlinked(NodeId),
    /// The member has not caught up.
    Lagging(NodeId),
    /// A transfer to this member is already in progress.
    UnderWay(NodeId),
    /// There is no other linked voter.
    Alone,
    /// The member got `TimeoutNow` and is not leader yet. It may still become leader.
    Told(NodeId),
}

/// The leader priorities that a node knows. They are kept across terms, since a failed attempt may
/// end a term.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct Preference {
    /// This node's own priority.
    pub(in crate::raft) own_priority: u8,
    /// The priorities of nodes that are or were linked.
    pub(in crate::raft) priorities: SmallMap<NodeId, u8>,
    /// The member that leadership was transferred to, until it is seen as leader.
    tried: Option<NodeId>,
    /// The number of failed attempts in a row.
    failures: u32,
    /// The members that were slow leaders, and until when they are not preferred.
    passed_over: SmallMap<NodeId, Instant>,
}

impl Preference {
    pub(in crate::raft) fn new(own_priority: u8) -> Preference {
        Preference { own_priority, ..Preference::default() }
    }

    /// Clears the failed attempts if this leader is the member that leadership was transferred to.
    pub(in crate::raft) fn on_leader_seen(&mut self, leader: &NodeId) {
        if self.tried.as_ref() == Some(leader) {
            self.tried = None;
            self.failures = 0;
        }
    }

    /// Records a transfer to a member. It counts as failed until that member is seen as leader.
    fn record_attempt(&mut self, to: &NodeId) {
        self.tried = Some(to.clone());
        self.failures = (self.failures + 1).min(MAX_FAILURES);
    }

    fn is_above_own(&self, id: &NodeId) -> bool {
        self.priorities.get(id).is_some_and(|priority| *priority > self.own_priority)
    }

    fn is_passed_over(&self, id: &NodeId, now: Instant) -> bool {
        self.passed_over.get(id).is_some_and(|until| now < *until)
    }

    /// Returns how long a leader waits before a transfer to a preferred member.
    fn stable_time(&self, election_timeout: Duration) -> Duration {
        election_timeout * (STABLE_TIMEOUTS * (1 + self.failures))
    }

    /// Returns how long a leader without room for writes waits after a failed attempt.
    fn pause(&self, election_timeout: Duration) -> Duration {
        election_timeout * self.failures
    }
}

impl Leader {
    pub(in crate::raft) fn is_transferring_leadership(&self) -> bool {
        self.transfer.is_some()
    }

    /// Returns `true` if the successor has got `TimeoutNow`.
    pub(in crate::raft) fn has_sent_timeout_now(&self) -> bool {
        self.transfer.as_ref().is_some_and(|transfer| transfer.has_sent_timeout_now)
    }

    /// Transfers leadership to the most up-to-date linked voter, in place of any other transfer.
    /// Returns `true` if there is one.
    pub(in crate::raft) fn hand_over(&mut self, common: &mut Common) -> bool {
        self.fail_transfer(common, |_| TransferError::NotLeader);
        let Some(to) = self.most_up_to_date(common) else { return false };
        self.begin_transfer(common, to, Vec::new());
        true
    }

    /// Begins the one transfer that a leader tries when its disk has stalled. Returns `false` if
    /// it has to step down instead.
    pub(in crate::raft) fn hand_over_for_disk(&mut self, common: &mut Common) -> bool {
        // The vote of this node waits for its disk.
        let is_linked = |id: &NodeId| self.follower(id).is_some_and(|follower| follower.linked);
        let can_elect = common.configuration().is_majority(is_linked);
        mutate!(can_elect, StalledLeaderOnlyStepsDown => false);
        let stall = common.busy_since();
        core::mem::replace(&mut self.stall_of_transfer, stall) != stall
            && can_elect
            && common.log.has_non_genesis_entry()
            && self.hand_over(common)
    }

    /// Transfers leadership to a member, or to the most up-to-date one. There is no answer on
    /// success: the requester sees the new leader.
    pub(in crate::raft) fn transfer_leadership_to(
        &mut self,
        common: &mut Common,
        requester: Requester,
        to: Option<&NodeId>,
    ) -> Result<(), TransferError> {
        if let Some(transfer) = &mut self.transfer {
            if to.is_some_and(|to| *to != transfer.to) {
                return Err(TransferError::UnderWay(transfer.to.clone()));
            }
            // Only the last request of each node counts, so there are at most as many as members.
            transfer.requesters.retain(|known| !known.is_of_same_node(&requester));
            transfer.requesters.push(requester);
            return Ok(());
        }
        if !common.log.has_non_genesis_entry() {
            return Err(TransferError::NotLeader);
        }
        let to = match to {
            Some(to) => {
                self.check_successor(common, to)?;
                to.clone()
            }
            None => self.most_up_to_date(common).ok_or(TransferError::Alone)?,
        };
        self.begin_transfer(common, to, alloc::vec![requester]);
        Ok(())
    }

    /// Checks that a member is a linked voter other than this node.
    fn check_successor(&self, common: &Common, to: &NodeId) -> Result<(), TransferError> {
        let configuration = common.configuration();
        if *to == common.id {
            return Err(TransferError::NotLeader);
        }
        if !configuration.has_member(to) {
            return Err(TransferError::Stranger(to.clone()));
        }
        match self.follower(to).filter(|follower| follower.linked) {
            None => Err(TransferError::Unlinked(to.clone())),
            Some(follower)
                if !configuration.is_admitted_voter(to, follower.progress.incarnation) =>
            {
                Err(TransferError::Seatless(to.clone()))
            }
            Some(_) => Ok(()),
        }
    }

    /// Returns the linked voter with the longest matching log. Members that were slow leaders come
    /// last.
    pub(super) fn most_up_to_date(&self, common: &Common) -> Option<NodeId> {
        self.voters(common.configuration())
            .filter(|(id, _)| self.follower(id).is_some_and(|follower| follower.linked))
            .max_by_key(|(id, progress)| {
                (
                    !common.preference.is_passed_over(id, common.now),
                    progress.matched,
                    progress.last_contact,
                )
            })
            .map(|(id, _)| id.clone())
    }

    fn begin_transfer(&mut self, common: &mut Common, to: NodeId, requesters: Vec<Requester>) {
        debug_assert!(self.transfer.is_none(), "one leadership transfer at a time");
        debug_assert!(self.followers.contains_key(&to), "the successor is a follower");
        common.metrics.transfers_started += 1;
        let timeout = common.settings.election_timeout;
        mutate!(timeout, HandOverForever => timeout * (1 << 20));
        let give_up_at = common.now + timeout;
        self.transfer = Some(Transfer { to, has_sent_timeout_now: false, give_up_at, requesters });
    }

    /// Sends `TimeoutNow` once the successor holds the whole log.
    pub(super) fn finish_transfer(&mut self, common: &mut Common) {
        let Some(transfer) = &mut self.transfer else { return };
        let caught_up = self
            .followers
            .get(&transfer.to)
            .is_some_and(|follower| follower.progress.matched == common.log.last().index);
        if caught_up && !transfer.has_sent_timeout_now {
            transfer.has_sent_timeout_now = true;
            self.lease.end();
            let to = transfer.to.clone();
            common.send_leader_message(&to, LeaderMessage::TimeoutNow { term: common.term() });
        }
    }

    /// Ends the transfer and notifies the requesters. If `TimeoutNow` was sent, the member may
    /// still become leader.
    pub(super) fn fail_transfer(
        &mut self,
        common: &mut Common,
        error: fn(NodeId) -> TransferError,
    ) {
        let Some(Transfer { to, has_sent_timeout_now, requesters, .. }) = self.transfer.take()
        else {
            return;
        };
        self.stable_since = common.now;
        let error = if has_sent_timeout_now { TransferError::Told(to) } else { error(to) };
        common
            .answers
            .failed_transfers
            .extend(requesters.into_iter().map(|requester| (requester, error.clone())));
    }

    /// Fails the transfer if its time is over.
    pub(in crate::raft) fn tick_transfer(&mut self, common: &mut Common) {
        if self.transfer.as_ref().is_some_and(|transfer| common.now >= transfer.give_up_at) {
            self.fail_transfer(common, TransferError::Lagging);
        }
    }

    /// Restarts the wait for stability if a preferred member has linked.
    pub(super) fn restart_stability_if_preferred(&mut self, common: &Common, peer: &NodeId) {
        if common.preference.is_above_own(peer) {
            self.stable_since = common.now;
        }
    }

    /// Transfers leadership if the disk of this node is full and a voter has room. Called at every
    /// heartbeat. The pause grows with each failed attempt.
    pub(super) fn transfer_if_disk_full(&mut self, common: &mut Common) {
        let is_pause_over = common.now.since(self.stable_since)
            >= common.preference.pause(common.settings.election_timeout);
        if !common.is_full()
            || !is_pause_over
            || self.transfer.is_some()
            || !common.log.has_non_genesis_entry()
        {
            return;
        }
        let linked = |follower: &&Follower| follower.linked;
        let successor = self
            .voters(common.configuration())
            .filter(|(id, _)| !common.peers.full.contains(*id))
            .filter_map(|(id, _)| Some((id, self.follower(id).filter(linked)?)))
            .max_by_key(|(id, follower)| {
                let priority = common.preference.priorities.get(*id).copied();
                (self.has_caught_up(follower), priority, follower.progress.matched)
            })
            .map(|(id, _)| id.clone());
        mutate!(successor, FullLeaderStays => None);
        if let Some(to) = successor {
            common.preference.record_attempt(&to);
            self.begin_transfer(common, to, Vec::new());
        }
    }

    /// Starts a transfer if a preferred member could lead at once. Called at every heartbeat.
    pub(super) fn transfer_to_preferred(&mut self, common: &mut Common) {
        let stable_time = common.preference.stable_time(common.settings.election_timeout);
        let is_stable = common.now.since(self.stable_since) >= stable_time;
        if !is_stable
            || self.transfer.is_some()
            || !self.is_established(common)
            || !common.log.has_non_genesis_entry()
        {
            return;
        }
        let preferred = self
            .voters(common.configuration())
            .filter(|(id, _)| {
                common.preference.is_above_own(id) && !common.peers.full.contains(*id)
            })
            .filter(|(id, _)| !common.preference.is_passed_over(id, common.now))
            .filter(|(id, _)| {
                self.follower(id)
                    .is_some_and(|follower| follower.linked && self.has_caught_up(follower))
            })
            .max_by_key(|(id, progress)| (common.preference.priorities.get(*id), progress.matched))
            .map(|(id, _)| id.clone());
        mutate!(preferred, PreferenceIgnored => None);
        if let Some(to) = preferred {
            common.preference.record_attempt(&to);
            self.begin_transfer(common, to, Vec::new());
        }
    }
}

impl Raft {
    pub(crate) fn priority_of(&self, id: &NodeId) -> u8 {
        self.common.priority_of(id)
    }

    /// Ignores the priority of a member until this time.
    pub(crate) fn ignore_priority_until(&mut self, id: &NodeId, until: Instant) {
        let Common { preference, now, .. } = &mut self.common;
        preference.passed_over.insert(id.clone(), until);
        preference.passed_over.retain(|_, until| *now < *until);
    }

    /// Ignores the priority of a member until this time, or for longer if it is ignored already.
    pub(crate) fn ignore_priority_at_least_until(&mut self, id: &NodeId, until: Instant) {
        let before = self.common.preference.passed_over.get(id).copied();
        self.ignore_priority_until(id, before.map_or(until, |before| before.max(until)));
    }

    /// Transfers leadership to the best of these voters, unless a transfer is in progress.
    pub(crate) fn transfer_leadership_to_best_of(&mut self, voters: &[&NodeId]) {
        let Role::Leader(leader) = &mut self.role else { return };
        if leader.transfer.is_some() {
            return;
        }
        let common = &mut self.common;
        let candidates =
            leader.voters(common.configuration()).filter(|(id, _)| voters.contains(id));
        let best = candidates.max_by_key(|(id, progress)| {
            (
                !common.preference.is_passed_over(id, common.now),
                common.priority_of(id),
                progress.matched,
            )
        });
        if let Some(to) = best.map(|(id, _)| id.clone()) {
            leader.begin_transfer(common, to, Vec::new());
        }
    }

    /// Steps down, and leaves the next election to the other voters.
    pub(crate) fn step_down_and_abstain(&mut self) {
        self.common.election.steps_aside = true;
        self.transition(Transition::Follow(self.common.term(), None));
    }
}
