//! Linearizable reads (ReadIndex): the leader lets a majority confirm that it still leads, once for
//! all waiting reads.
//!
//! 1. The number of a round is unique within a process run, across terms.
//! 2. A round starts after the reads that it serves were requested, and after an entry of the
//!    leader's term is committed. Its index is the last entry that any node may have committed by
//!    then (`latency/shared_commit.rs`).
//! 3. A confirmation counts only in the term and on the link of its round. It counts for all
//!    earlier rounds, too.
//! 4. If the leader and the follower that asks are a majority, the question is the confirmation,
//!    and there is no round. A follower asks only the leader of its present term, and after its
//!    reads were requested. So neither of the two had a later term by then.

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::time::Duration;

use crate::mutants::{Mutant, is, mutate};
use crate::raft::NotNow;
use crate::raft::common::Common;
use crate::raft::leader::Leader;
use crate::raft::progress::Progress;
use crate::raft::quorum::{nearly_reached, reached};
use crate::raft::requester::Requester;
use crate::types::{Index, Instant, NodeId};

/// How long reads wait for the answer to an earlier round or request, so that many share the next
/// one. Where an answer takes longer, several are open at once, and no read takes two round trips.
pub(crate) const READ_GATHERING: Duration = Duration::from_micros(500);

/// The reads that wait for the confirmation of a leader.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Rounds {
    /// The reads for which no round has started yet.
    waiting: Vec<Requester>,
    /// The rounds that no majority has confirmed yet, the oldest first.
    open: VecDeque<Round>,
}

/// One heartbeat to all followers, with the reads that its confirmation answers.
#[derive(Clone, Debug, Hash)]
struct Round {
    number: u64,
    /// The read index, as of the start of the round.
    index: Index,
    began: Instant,
    requesters: Vec<Requester>,
}

impl Round {
    /// Returns `true` if the confirmation of the round `number` also confirms this round.
    fn is_confirmed_by(&self, number: u64) -> bool {
        let is_confirmed = self.number <= number;
        mutate!(is_confirmed, OldRoundConfirms => {
            is_confirmed || (number > 0 && self.number == number + 1)
        });
        is_confirmed
    }
}

/// The largest number of unanswered requests. Honest nodes have a few dozen open requests each, so
/// only a faulty peer can reach this.
pub(in crate::raft) const MAX_REQUESTERS: usize = 1024;

impl Rounds {
    /// Queues a read for the next round.
    pub(super) fn ask(&mut self, requester: Requester) -> Result<(), NotNow> {
        let in_rounds: usize = self.open.iter().map(|round| round.requesters.len()).sum();
        if self.waiting.len() + in_rounds >= MAX_REQUESTERS {
            return Err(NotNow);
        }
        if let Some(round) = self.open.back_mut()
            && is(Mutant::JoinsRoundUnderWay)
        {
            round.requesters.push(requester);
            return Ok(());
        }
        self.waiting.push(requester);
        Ok(())
    }

    /// Drops the requests of a member whose link is down. Its next process starts to count at one
    /// again, and would take a late answer for its own.
    pub(super) fn forget(&mut self, peer: &NodeId) {
        self.waiting.retain(|requester| !requester.is_peer(peer));
        self.open.retain_mut(|round| {
            round.requesters.retain(|requester| !requester.is_peer(peer));
            !round.requesters.is_empty()
        });
    }

    /// Returns `true` if no read waits and no round is open.
    pub(super) fn is_idle(&self) -> bool {
        self.open.is_empty() && self.waiting.is_empty()
    }

    /// Returns `true` if a read waits, and no round is open or the open ones are slow.
    pub(super) fn is_due(&self, now: Instant) -> bool {
        !self.waiting.is_empty()
            && self.open.front().is_none_or(|round| now >= round.began + READ_GATHERING)
    }

    /// Opens a round for all waiting reads.
    pub(super) fn begin(&mut self, number: u64, index: Index, now: Instant) {
        debug_assert!(!self.waiting.is_empty(), "a round serves at least one read");
        debug_assert!(
            self.open.back().is_none_or(|last| last.number < number),
            "round numbers increase"
        );
        debug_assert!(
            self.open.back().is_none_or(|last| last.index <= index),
            "read indexes never decrease"
        );
        let requesters = core::mem::take(&mut self.waiting);
        self.open.push_back(Round { number, index, began: now, requesters });
    }

    /// Returns the number of the latest open round.
    pub(super) fn current(&self) -> Option<u64> {
        self.open.back().map(|round| round.number)
    }

    /// Handles the confirmation of all rounds up to this number by a majority.
    pub(super) fn confirmed(&mut self, number: u64) -> Vec<(Requester, Option<Index>)> {
        let mut answers = Vec::new();
        while let Some(round) = self.open.pop_front_if(|round| round.is_confirmed_by(number)) {
            answers.extend(
                round.requesters.into_iter().map(|requester| (requester, Some(round.index))),
            );
        }
        answers
    }

    /// Ends all requests because the leader steps down. The requesters have to ask the next leader.
    pub(super) fn give_up(&mut self) -> Vec<(Requester, Option<Index>)> {
        let requesters = self.open.drain(..).flat_map(|round| round.requesters);
        requesters.chain(self.waiting.drain(..)).map(|requester| (requester, None)).collect()
    }
}

impl Leader {
    /// Starts a round if one is due, and answers the reads of the rounds that a majority has
    /// confirmed.
    pub(super) fn confirm_reads(&mut self, common: &mut Common) {
        if self.rounds.is_idle() && !self.lease.awaits_confirmation() {
            return;
        }
        let is_established = self.is_established(common);
        mutate!(is_established, ReadBeforeOwnCommit => {
            is_established || self.rounds.is_due(common.now)
        });
        if !is_established {
            return;
        }
        if self.rounds.is_due(common.now) {
            let round = common.next_round();
            common.metrics.read_rounds += 1;
            let index = self.shared_commit.possibly_committed(common.commit());
            mutate!(index, RoundIgnoresVouched => common.commit());
            self.rounds.begin(round, index, common.now);
            self.send_heartbeats(common, round);
        }
        if let Some(round) = self.confirmed_round(common) {
            debug_assert!(
                round <= common.last_round(),
                "only rounds that have begun are confirmed"
            );
            self.lease.on_round_confirmed(round, common.now);
            let answers = self.rounds.confirmed(round);
            common.answers.reads.extend(answers);
        }
    }

    /// Returns the last round that a majority has confirmed.
    fn confirmed_round(&self, common: &Common) -> Option<u64> {
        let halves = || common.configuration().voter_sets();
        let own = core::iter::once((&common.id, common.incarnation(), common.last_round()));
        let rounds = self.map_followers(Progress::confirmed_round).chain(own);
        let confirmed = reached(halves(), rounds.clone());
        mutate!(confirmed, NoReadRound => self.rounds.current().or(confirmed));
        mutate!(confirmed, ReadsWithOneTooFew => {
            let is_open = self.rounds.current().is_some();
            if is_open { nearly_reached(halves(), rounds) } else { confirmed }
        });
        confirmed
    }

    /// Returns the time before which no other node can lead.
    pub(in crate::raft) fn lease_until(&self, common: &Common) -> Option<Instant> {
        let until = self.lease.until()?;
        // An outgoing leader is no voter of the new configuration, whose members may elect another
        // leader in spite of the lease.
        let is_valid = common.is_voter() && self.is_established(common);
        is_valid.then_some(until)
    }

    /// Requests a read index. With a valid lease, the answer is immediate.
    pub(in crate::raft) fn ask_read(
        &mut self,
        common: &mut Common,
        requester: Requester,
        by_lease: bool,
    ) -> Result<(), NotNow> {
        if by_lease && self.lease_until(common).is_some_and(|until| common.now < until) {
            common.metrics.lease_reads += 1;
            common.answers.reads.push((requester, Some(common.commit())));
            return Ok(());
        }
        if common.answers.reads.len() < MAX_REQUESTERS
            && matches!(&requester, Requester::Peer(peer, _) if self.is_confirmed_by(common, peer))
        {
            let index = self.shared_commit.possibly_committed(common.commit());
            mutate!(index, QuestionIgnoresVouched => common.commit());
            common.answers.reads.push((requester, Some(index)));
            return Ok(());
        }
        self.rounds.ask(requester)
    }

    /// Returns `true` if the question of a peer makes a round needless (rule 4).
    fn is_confirmed_by(&self, common: &Common, peer: &NodeId) -> bool {
        let asker = self.map_followers(|_| ()).filter(|(id, ..)| *id == peer);
        let pair = asker.chain([(&common.id, common.incarnation(), ())]);
        let halves = || common.configuration().voter_sets();
        let is_majority = reached(halves(), pair.clone()).is_some();
        mutate!(is_majority, LearnersQuestionCounts => {
            let has_learners = common.configuration().has_learners();
            is_majority || (has_learners && nearly_reached(halves(), pair).is_some())
        });
        if is_majority && !self.is_established(common) && is(Mutant::QuestionBeforeOwnCommit) {
            return true;
        }
        is_majority && self.is_established(common)
    }
}
