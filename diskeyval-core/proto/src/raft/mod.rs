//! Raft as in Ongaro's dissertation, with pre-vote, check-quorum and leader stickiness. It contains
//! no encoding and no I/O.
//!
//! The data that all roles share are in `common.rs`. Each role is a struct in its own file. A role
//! never changes itself: it returns a [`Transition`], and only [`Raft::transition`] performs it.
//!
//! The engine drives a node in *turns*: [`Raft::wake`] sets the time, [`Raft::receive`],
//! [`Raft::propose`] and [`Raft::tick`] handle the inputs, [`Raft::settle`] commits and replicates,
//! and [`Raft::next_outgoing`] and [`Raft::take_committed`] return the output.
//!
//! What goes beyond the dissertation is in `latency/`, `liveness/` and `repair/`. Each *addition*
//! there owns its state, takes facts and returns a decision. The roles call them, and act on it.

mod accepted_senders;
mod candidate;
mod common;
mod configurations;
mod delays;
mod discovery;
mod election_timer;
mod eligibility;
mod feed;
mod follower;
mod hanging_disk;
mod latency;
mod leader;
mod lease;
mod links;
mod liveness;
mod log;
mod message;
mod peers;
mod progress;
mod quorum;
mod repair;
mod requester;
mod restarts;
mod segments;
mod settings;
mod snapshot;
mod status;
mod step_down;
#[cfg(test)]
mod tests;

use bytes::Bytes;

use crate::config::Settings;
use crate::kv::Checkpoint;
use crate::mutants::{Mutant, is, mutate};
use crate::prng::Prng;
use crate::types::{
    CloseReason, Deadline, EntryId, Fault, Incarnation, Index, Instant, NodeId, Payload, RaftRole,
    StepDown, Term, Timer,
};

use candidate::Candidate;
use common::{Claim, Common};
use leader::Leader;
use liveness::failover::FailoverTurns;
use repair::fresh::Fresh;
pub(crate) use repair::fresh::WAIT_TIMEOUTS as FRESH_WAIT_TIMEOUTS;

pub(crate) use configurations::ByName;
pub(crate) use feed::LogMismatch;
pub(crate) use leader::change::ReconfigureError;
pub(crate) use leader::levels::LevelError;
pub(crate) use leader::read_index::READ_GATHERING;
pub(crate) use leader::transfer::TransferError;
#[cfg(test)]
pub(crate) use message::HashVerdict;
#[cfg(any(test, feature = "inspect"))]
pub(crate) use message::{Append, Heartbeat, VoteRequest};
pub(crate) use message::{DurableMessage, LeaderMessage, Outgoing, Received, SnapshotChunk};
pub(crate) use progress::{Progress, Replication};
pub(crate) use repair::reset_permission::is_reset_permission;
pub(crate) use requester::Requester;
pub(crate) use snapshot::{Base, ReceiverProgress, SnapshotMessage};

/// The consensus part of one node.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Raft {
    common: Common,
    role: Role,
    /// Set while this node, as a follower, tries to replace a leader whose link has broken.
    failover_turns: Option<FailoverTurns<Candidate>>,
}

#[derive(Clone, Debug, Hash)]
enum Role {
    /// A follower, or a node that knows no leader. All its data are in `Common`, because every role
    /// starts and ends as follower.
    Follower,
    Candidate(Candidate),
    Leader(alloc::boxed::Box<Leader>),
}

/// A change of role.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Transition {
    /// Follow a leader, or none, in a term that is not lower than the current one.
    Follow(Term, Option<NodeId>),
    /// Start a pre-vote.
    PreCampaign,
    /// Start an election. `true`: the leader requested it with `TimeoutNow`.
    Campaign(bool),
    /// Become leader, after a majority has voted for this node.
    Lead,
}

/// The largest accepted distance of a received term from our own. Honest nodes stay far below it:
/// that is four billion leaps of fresh voters (`repair/fresh.rs`).
const MAX_TERM_LEAP: u64 = 1 << 48;

/// The proposal cannot be accepted now: this node does not lead, is transferring leadership, or the
/// cluster is not bootstrapped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct NotNow;

impl Raft {
    pub(crate) fn new(settings: &Settings, incarnation: Incarnation, prng: Prng) -> Raft {
        Raft {
            common: Common::new(settings, incarnation, prng),
            role: Role::Follower,
            failover_turns: None,
        }
    }

    /// Starts the timers.
    pub(crate) fn begin(&mut self, now: Instant) {
        self.common.now = now;
        self.common.reset_election_timer();
        // A node stores the term of a leader before it answers it, and perhaps before it stores any
        // entry.
        let may_have_promised = self.common.term() > Term(0);
        mutate!(may_have_promised, PromiseLostWithEmptyLog => {
            self.common.log.last().index > Index(0)
        });
        mutate!(may_have_promised, PromiseLostByRestart => false);
        if may_have_promised {
            // The node may have had contact with that leader just before the restart, and a lease
            // of the leader may rely on it.
            self.common.election.leader_contact = Some(now);
            self.common.election.failover.on_restart(now);
        }
        if self.common.is_bootstrapped() {
            let fresh = Fresh::new(self.common.settings.election_timeout);
            self.common.fresh = Some(alloc::boxed::Box::new(fresh));
        }
    }

    /// Advances the clock. Call this before any message that has arrived is handled: a leader that
    /// was suspended must not count old acknowledgements as new ones.
    ///
    /// Returns the reason if this node has stepped down as leader.
    pub(crate) fn wake(&mut self, now: Instant) -> Option<StepDown> {
        self.advance_clock(now);
        self.common.wake_storage();
        self.step_down_if_needed()
    }

    /// Runs the timers that are due.
    pub(crate) fn tick(&mut self) {
        if let Role::Leader(leader) = &mut self.role {
            leader.tick(&mut self.common);
            return;
        }
        let next = if self.common.now < self.common.election.election_at {
            self.take_failover_turn()
        } else {
            self.on_election_timeout()
        };
        self.follow_up(next);
    }

    /// Returns when the next timer is due.
    pub(crate) fn deadline(&self) -> Deadline {
        let role_deadline = match &self.role {
            Role::Follower | Role::Candidate(_) => {
                Deadline { at: self.common.election.election_at, why: Timer::Election }
                    .or(self.failover_turns.as_ref().map(FailoverTurns::next_at), Timer::Election)
                    .or(self.next_turn_due_at(), Timer::Heartbeat)
            }
            Role::Leader(leader) => leader.deadline(&self.common),
        };
        let stalls = match &self.role {
            Role::Leader(leader) if !leader.is_transferring_leadership() => {
                self.common.leader_gives_up_on_disk_at()
            }
            _ => None,
        };
        role_deadline.or(stalls, Timer::Disk).or(self.common.storage_deadline(), Timer::Disk)
    }

    /// Handles a message. An error means that the sender violated the protocol, and its link has to
    /// be closed.
    pub(crate) fn receive(&mut self, from: &NodeId, message: Received) -> Result<(), CloseReason> {
        let Some(&incarnation) = self.common.peers.links.get(from) else { return Ok(()) };
        if message.term().0 > self.common.term().0.saturating_add(MAX_TERM_LEAP) {
            return Err(CloseReason::Malformed);
        }
        let next = match message {
            Received::LeaderMessage(message, entries) => {
                match follower::check_leader_message(
                    &mut self.common,
                    from,
                    incarnation,
                    &message,
                    &entries,
                )? {
                    follower::Acceptance::Ignore => return Ok(()),
                    follower::Acceptance::OurLeader => self.failover_turns = None,
                    follower::Acceptance::Follow(transition) => self.follow_up(Some(transition)),
                }
                follower::receive_leader_message(&mut self.common, from, message, entries)
            }
            Received::DurableMessage(DurableMessage::VoteRequest(request)) => {
                match follower::screen_vote_request(
                    &mut self.common,
                    &self.role,
                    from,
                    incarnation,
                    &request,
                ) {
                    follower::Screening::Refused => {}
                    follower::Screening::NeedsLeap => {
                        self.leap_and_campaign();
                        follower::reply(&mut self.common, from, &request, false);
                    }
                    follower::Screening::PreVoteGranted => self.give_way(from, &request),
                    follower::Screening::NeedsVote => {
                        let is_later = request.term > self.common.term();
                        if is_later
                            && !request.handed_over
                            && !self.common.election.failover.is_released()
                        {
                            self.common.record_lost_term();
                        }
                        if is_later {
                            self.follow_up(Some(Transition::Follow(request.term, None)));
                        }
                        follower::vote(&mut self.common, from, incarnation, &request);
                    }
                }
                None
            }
            Received::DurableMessage(message) => {
                self.receive_durable_message(from, incarnation, message)?
            }
        };
        self.follow_up(next);
        Ok(())
    }

    /// Handles a reply to this node as candidate or leader.
    fn receive_durable_message(
        &mut self,
        from: &NodeId,
        incarnation: Incarnation,
        message: DurableMessage,
    ) -> Result<Option<Transition>, CloseReason> {
        let term = message.term();
        if term > self.common.term()
            && !matches!(message, DurableMessage::VoteReply { granted: true, .. })
        {
            // Only the term of a current or possible member may raise our term.
            let is_member = self.common.configuration().has_member(from);
            mutate!(is_member, IgnoresHigherTermInReply => false);
            return Ok(is_member.then_some(Transition::Follow(term, None)));
        }
        match (&mut self.role, message) {
            (
                Role::Candidate(candidate),
                DurableMessage::VoteReply { term, pre, granted: true },
            ) => Ok(candidate.count_vote(&self.common, from, incarnation, term, pre)),
            (Role::Follower, DurableMessage::VoteReply { term, pre: true, granted: true }) => {
                Ok(self.count_pre_vote(from, incarnation, term))
            }
            (Role::Leader(leader), message) if term == self.common.term() => {
                leader.receive_reply(&mut self.common, from, incarnation, &message)?;
                Ok(None)
            }
            _ => Ok(None),
        }
    }

    /// Appends an entry to the log. Only a leader can do that.
    pub(crate) fn propose(&mut self, payload: Payload) -> Result<Index, NotNow> {
        match &mut self.role {
            Role::Leader(leader) if leader.accepts_proposals(&self.common) => {
                Ok(leader.append(&mut self.common, payload))
            }
            _ => Err(NotNow),
        }
    }

    /// Appends an entry with the time. Unlike other entries, this is possible in a leadership
    /// transfer until `TimeoutNow` is sent.
    pub(crate) fn propose_tick(&mut self, time: u64) -> Result<Index, NotNow> {
        match &mut self.role {
            Role::Leader(leader)
                if leader.may_append(&self.common) && !leader.has_sent_timeout_now() =>
            {
                Ok(leader.append(&mut self.common, Payload::Tick(time)))
            }
            _ => Err(NotNow),
        }
    }

    /// Returns `true` if this node leads and has committed an entry of its term, and with it all
    /// earlier entries.
    pub(crate) fn is_established(&self) -> bool {
        matches!(&self.role, Role::Leader(leader) if leader.is_established(&self.common))
    }

    /// Returns `true` if this node leads, and an entry at this index is from its present term.
    pub(crate) fn is_of_own_term(&self, index: Index) -> bool {
        matches!(&self.role, Role::Leader(leader) if leader.is_from_own_term(index))
    }

    /// Returns `true` if a proposal would be accepted now.
    pub(crate) fn accepts_proposals(&self) -> bool {
        matches!(&self.role, Role::Leader(leader) if leader.accepts_proposals(&self.common))
    }

    /// Requests a read index: one that reflects every write acknowledged before now.
    /// [`Raft::take_reads`] returns it.
    ///
    /// With `by_lease`, no round of heartbeats is needed while the lease excludes another leader.
    pub(crate) fn ask_read(&mut self, requester: Requester, by_lease: bool) -> Result<(), NotNow> {
        match &mut self.role {
            Role::Leader(leader) => leader.ask_read(&mut self.common, requester, by_lease),
            Role::Follower | Role::Candidate(_) => Err(NotNow),
        }
    }

    /// Returns `true` if there are results of reads, leadership transfers or membership changes to
    /// report.
    pub(crate) fn has_answers(&self) -> bool {
        let answers = &self.common.answers;
        !(answers.reads.is_empty()
            && answers.failed_transfers.is_empty()
            && answers.changes.is_empty())
    }

    /// Returns the requesters with their read index. `None` means that they have to ask another
    /// leader.
    pub(crate) fn take_reads(&mut self) -> impl Iterator<Item = (Requester, Option<Index>)> + '_ {
        self.common.answers.reads.drain(..)
    }

    /// Transfers leadership to the most up-to-date follower. Returns `true` if there is one.
    pub(crate) fn transfer_leadership(&mut self) -> bool {
        match &mut self.role {
            Role::Leader(leader) => leader.hand_over(&mut self.common),
            Role::Follower | Role::Candidate(_) => false,
        }
    }

    /// Transfers leadership to a member, or to the most up-to-date one. The requester sees the new
    /// leader itself; [`Raft::take_failed_transfers`] returns transfers that fail later.
    pub(crate) fn transfer_leadership_to(
        &mut self,
        requester: Requester,
        to: Option<&NodeId>,
    ) -> Result<(), TransferError> {
        match &mut self.role {
            Role::Leader(leader) => leader.transfer_leadership_to(&mut self.common, requester, to),
            Role::Follower | Role::Candidate(_) => Err(TransferError::NotLeader),
        }
    }

    /// Returns the requesters of leadership transfers that failed, and the reasons.
    pub(crate) fn take_failed_transfers(
        &mut self,
    ) -> impl Iterator<Item = (Requester, TransferError)> + '_ {
        self.common.answers.failed_transfers.drain(..)
    }

    /// Returns `true` if a leadership transfer is in progress.
    pub(crate) fn is_transferring_leadership(&self) -> bool {
        matches!(&self.role, Role::Leader(leader) if leader.is_transferring_leadership())
    }

    /// Performs what the turn has made possible: stores writes, releases messages that waited for
    /// them, advances the commit index, and replicates. Returns `true` if anything changed.
    pub(crate) fn settle(&mut self) -> bool {
        self.common.send_ack_when_durable();
        let commit_before = self.common.commit();
        let last_before = self.common.log.last();
        if let Role::Leader(leader) = &mut self.role {
            leader.await_own_entries(&mut self.common);
        }
        let mut has_released = false;
        let durable = self.common.durable();
        while let Some(claim) = self.common.release_next(&durable) {
            has_released = true;
            let next = match (claim, &mut self.role) {
                (Claim::ToPeer(to, incarnation, _), _)
                    if self.common.is_replaced(&to, incarnation) =>
                {
                    None
                }
                (Claim::ToPeer(to, _, message), _) => {
                    if let DurableMessage::Appended { term, matched } = message {
                        self.common.on_ack_durable(term, matched);
                    }
                    self.common.send(to, Outgoing::DurableMessage(message));
                    None
                }
                (Claim::OwnVote(term), Role::Candidate(candidate)) => {
                    let common = &self.common;
                    candidate.count_vote(
                        common,
                        &common.id,
                        common.incarnation(),
                        term,
                        candidate.is_pre(),
                    )
                }
                (Claim::OwnEntries(term, last), Role::Leader(leader))
                    if term == self.common.term() =>
                {
                    leader.on_own_entries_durable(last);
                    None
                }
                (Claim::OwnVote(_) | Claim::OwnEntries(..), _) => None,
            };
            self.follow_up(next);
        }
        if let Role::Leader(leader) = &mut self.role {
            leader.settle(&mut self.common);
        }
        self.leave_if_removed();
        debug_assert!(self.common.commit() >= commit_before, "the commit index never decreases");
        debug_assert!(
            self.common.commit() <= self.common.log.last().index,
            "the commit index is within the log"
        );
        has_released
            || self.common.commit() != commit_before
            || self.common.log.last() != last_before
    }

    /// Returns role, term and last entry. While none of them changes, a turn only replicates,
    /// commits and acknowledges.
    pub(crate) fn position(&self) -> (RaftRole, Term, EntryId) {
        (self.role(), self.common.term(), self.common.log.last())
    }

    /// Returns `false` if a leader does more than replicate its log: a membership change, a
    /// leadership transfer, a snapshot transfer, or reads.
    pub(crate) fn is_at_rest(&self) -> bool {
        match &self.role {
            Role::Leader(leader) => leader.is_at_rest(),
            Role::Follower | Role::Candidate(_) => true,
        }
    }

    /// Performs a change of role, and each further change that it causes.
    fn follow_up(&mut self, mut next: Option<Transition>) {
        while let Some(transition) = next {
            next = self.transition(transition);
        }
    }

    /// Performs a change of role, and returns the next one if that is due at once. No other
    /// function changes `role`.
    fn transition(&mut self, to: Transition) -> Option<Transition> {
        let common = &mut self.common;
        if let Role::Leader(leader) = &mut self.role {
            leader.step_down(common);
        }
        let (role, next) = match to {
            Transition::Follow(term, leader) => {
                common.enter_term(term, leader);
                (Role::Follower, None)
            }
            Transition::PreCampaign | Transition::Campaign(_) if !common.may_campaign() => {
                common.election.found_no_leader = !common.peers.links.is_empty();
                common.enter_term(common.term(), None);
                common.election.election_at =
                    common.election.election_at.max(common.now + common.settings.heartbeat);
                (Role::Follower, None)
            }
            Transition::PreCampaign => {
                let (candidate, next) = Candidate::pre_campaign(common);
                (Role::Candidate(candidate), next)
            }
            Transition::Campaign(handed_over) => {
                // `count_vote` lets a fresh node get here only if it may proceed, or has to leap.
                if common.must_leap() && !handed_over {
                    let term = common.end_fresh_wait();
                    common.enter_term(term, None);
                }
                let growth = common.patience.end_silence_of_quorum(common.now);
                common.prolong_election_timer(growth);
                (Role::Candidate(Candidate::campaign(common, handed_over)), None)
            }
            Transition::Lead => {
                assert!(
                    matches!(&self.role, Role::Candidate(c) if !c.is_pre()),
                    "only who was elected leads"
                );
                if matches!(&self.role, Role::Candidate(candidate) if !candidate.is_successor()) {
                    common.metrics.failovers_won += 1;
                }
                common.fresh = None;
                (Role::Leader(alloc::boxed::Box::new(Leader::new(common))), None)
            }
        };
        self.role = role;
        self.failover_turns = None;
        match &self.role {
            Role::Follower => {}
            Role::Candidate(_) => {
                debug_assert!(self.common.leader.is_none(), "a candidate follows no leader")
            }
            Role::Leader(_) => {
                debug_assert_eq!(self.leader(), Some(&self.common.id), "a leader follows itself");
                self.on_election_won();
            }
        }
        next
    }

    /// Returns the next committed entry that is not applied yet, unless it lies after `limit`.
    pub(crate) fn take_committed(&mut self, limit: Index) -> Option<(Index, Payload)> {
        if self.is_leader()
            && self.common.log.last().index > self.common.commit()
            && is(Mutant::AppliesBeforeCommit)
        {
            return self.common.log.take_next(self.common.log.last().index);
        }
        debug_assert!(
            self.common.log.taken() <= self.common.commit(),
            "only committed entries are applied"
        );
        self.common.log.take_next(self.common.commit().min(limit))
    }

    /// Returns the committed entries after the one that was taken last.
    pub(crate) fn next_committed(&self) -> impl Iterator<Item = &Payload> {
        self.common.log.next_up_to(self.common.commit())
    }

    /// Returns the next message to send.
    pub(crate) fn next_outgoing(&mut self) -> Option<(NodeId, Outgoing)> {
        self.common.outbox.outgoing.pop_front()
    }

    /// Returns the entries that a message carries.
    pub(crate) fn entries_of<'r>(
        &'r self,
        message: &Outgoing,
    ) -> impl Iterator<Item = &'r Bytes> + Clone + use<'r> {
        let (first, count) = match message {
            Outgoing::LeaderMessage(LeaderMessage::Append(append), count) => {
                (append.prev.index.next(), *count)
            }
            Outgoing::LeaderMessage(..) | Outgoing::DurableMessage(_) => (Index(0), 0),
        };
        self.common.log.entries(first).take(count)
    }

    /// Sets the part that this node may take in a bootstrap.
    pub(crate) fn allow_bootstrap(&mut self, by_name: ByName) {
        self.common.known.by_name = by_name;
    }

    /// Keeps this node from starting elections, or lets it start one at once.
    pub(crate) fn hold_elections(&mut self, are_held: bool) {
        self.common.election.is_held = are_held;
        self.common.hasten_election();
    }

    /// Drops a bootstrap that is not committed, because another cluster is already bootstrapped.
    pub(crate) fn drop_bootstrap(&mut self) {
        if !self.common.is_bootstrapped() && self.common.log.genesis().is_some() {
            self.common.truncate_after(Index(0));
            self.transition(Transition::Follow(self.common.term(), None));
        }
    }

    /// Records that an entry was applied. `checkpoint` has the hash of the state if it is to be
    /// compared at this index.
    pub(crate) fn on_applied(&mut self, checkpoint: Option<Checkpoint>) {
        self.common.metrics.commits_applied += 1;
        if let Some(checkpoint) = checkpoint {
            self.common.checkpoints.record(checkpoint);
        }
    }

    /// Campaigns in the new cluster that this node has installed. No lease of a previous leader
    /// counts there, and no other voter has data.
    pub(crate) fn begin_new_cluster(&mut self) {
        (self.common.election.leader_contact, self.common.fresh) = (None, None);
        let term = self.common.term().max(self.common.log.last().term);
        self.transition(Transition::Follow(term, None));
        self.common.hasten_election();
    }

    /// Returns `true` if the node has had links for an election timeout without contact to a
    /// leader.
    pub(crate) fn has_found_no_leader(&self) -> bool {
        self.common.election.found_no_leader
    }

    /// Returns the error that makes this node halt.
    pub(crate) fn fault(&self) -> Option<&Fault> {
        self.common.fault.as_ref()
    }
}
