//! Voters that may have started from an old copy of their directory.
//!
//! Raft assumes that a voter keeps what it has stored. One that starts from last night's snapshot
//! of its volume has forgotten entries and votes, and cannot know. Together with a voter that was
//! down, it would elect a leader that lacks acknowledged writes, in a term that has had a leader.
//!
//! So a node is *fresh* from its start until its log has reached a commit index of a leader's term:
//!
//! 1. It notes the log and the term of each vote request, and the commit index of each leader.
//!    Voters without a leader send such requests anyway.
//! 2. It gives no vote or pre-vote, also to itself, until it has heard a leader or every other
//!    voter. Then it refuses candidates below anything that it has noted.
//! 3. That ends once a majority has been linked without a leader for ten election timeouts. It has
//!    to end: a voter may be dead, and `room.rs` elects shorter logs on purpose. A voter that still
//!    loads its data prolongs the wait, and one that comes late gets the time to be elected.
//! 4. Before the node then takes part in an election, it raises its term by a random leap. Writes
//!    that only an absent voter has are lost, but no term gets a second leader. So that voter finds
//!    the conflict when it returns, and halts. A sole voter has nobody to hear, so it
//!    always leaps. For the time of an election, the node still prefers the linked voters with the
//!    most complete logs.
//!
//! A leadership transfer does not wait, since the successor has the whole log of a living leader.

use core::time::Duration;

use crate::mutants::{Mutant, is, mutate};
use crate::prng::Prng;
use crate::raft::message::VoteRequest;
use crate::small::SmallMap;
use crate::types::{Configuration, EntryId, Index, Instant, NodeId, Term};

/// The wait of rule 3, in election timeouts.
pub(crate) const WAIT_TIMEOUTS: u32 = 10;
/// The time in which a linked voter asks for votes, and asks again, in election timeouts.
const ELECTION_TIMEOUTS: u32 = 4;
/// A voter that loads its data says so at each dial, and dials are at most a second apart.
const MIN_PROLONGATION: Duration = Duration::from_secs(2);
/// The longest wait for such a voter. With the election after it, that is 30 s.
const MAX_WAIT: Duration = Duration::from_secs(28);

/// The bounds of the leap. The lower one is above the number of elections that a node may have
/// missed. The distance between them makes it unlikely to hit the term of a forgotten leap.
const MIN_LEAP: u64 = 1 << 10;
const MAX_LEAP: u64 = 1 << 16;

/// What a fresh node has heard, and for how long it has waited.
#[derive(Clone, Debug, Hash)]
pub(in crate::raft) struct Fresh {
    /// The last entry of each voter that has asked for a vote.
    logs: SmallMap<NodeId, EntryId>,
    /// The highest term for which a vote was requested.
    term: Term,
    /// The highest commit index that a leader has named. `None` until there is a leader.
    committed: Option<Index>,
    /// A candidate has a later configuration, so the voters in this node's log may all be gone.
    has_outdated_voters: bool,
    has_leaped: bool,
    waited: Duration,
    /// Set while the wait goes on: the time up to which it is part of `waited`.
    counted_until: Option<Instant>,
    limit: Duration,
    election_timeout: Duration,
}

/// What a fresh node does about a candidate, which may be itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::raft) enum Verdict {
    /// The ordinary rules decide.
    Proceed,
    Refuse,
    /// The wait is over. The node leaps.
    Leap,
}

impl Fresh {
    pub(in crate::raft) fn new(election_timeout: Duration) -> Fresh {
        Fresh {
            logs: SmallMap::new(),
            term: Term(0),
            committed: None,
            has_outdated_voters: false,
            has_leaped: false,
            waited: Duration::ZERO,
            counted_until: None,
            limit: election_timeout * WAIT_TIMEOUTS,
            election_timeout,
        }
    }

    /// Notes a vote request (rule 1).
    pub(in crate::raft) fn on_request(
        &mut self,
        from: &NodeId,
        request: &VoteRequest,
        configuration: Configuration<'_>,
    ) {
        let recency = |entry: EntryId| (entry.term, entry.index);
        self.has_outdated_voters |= recency(request.configuration) > recency(configuration.entry());
        self.term = self.term.max(request.term);
        if configuration.names().any(|voter| voter == from) {
            self.on_voter_linked(from);
            self.logs.insert(from.clone(), request.last);
        }
    }

    /// Notes a message of a leader with a commit index, and returns the highest one so far.
    pub(in crate::raft) fn on_leader(&mut self, commit: Index) -> Index {
        self.counted_until = None;
        *self.committed.insert(self.committed.unwrap_or_default().max(commit))
    }

    /// Leaves a voter that was not heard yet the time to be elected (rule 3).
    pub(in crate::raft) fn on_voter_linked(&mut self, voter: &NodeId) {
        if !self.logs.contains_key(voter) && !is(Mutant::LateVoterGetsNoTime) {
            self.prolong(self.election_timeout * ELECTION_TIMEOUTS);
        }
    }

    /// After the leap, only the logs of linked voters count.
    pub(in crate::raft) fn forget_unlinked(&mut self, is_linked: impl Fn(&NodeId) -> bool) {
        if self.has_leaped {
            self.logs.retain(|voter, _| is_linked(voter));
        }
    }

    /// Prolongs the wait for a voter that says that it still loads its data (rule 3).
    pub(in crate::raft) fn on_voter_starting(&mut self) {
        self.prolong((self.election_timeout * WAIT_TIMEOUTS).max(MIN_PROLONGATION));
    }

    fn prolong(&mut self, more: Duration) {
        let most = MAX_WAIT.max(self.election_timeout * (WAIT_TIMEOUTS + ELECTION_TIMEOUTS));
        self.limit = self.limit.max((self.waited + more).min(most));
    }

    /// Counts the time of the wait. It runs while the node has no leader, and an election would be
    /// possible: a copy may start an hour before the other voters.
    pub(in crate::raft) fn count(&mut self, now: Instant, has_leader: bool, has_majority: bool) {
        self.waited += self.counted_until.map_or_default(|until| now.since(until));
        let runs = !has_leader && (has_majority || self.has_outdated_voters);
        mutate!(runs, FreshWaitsFromItsStart => !has_leader);
        self.counted_until = runs.then_some(now);
    }

    /// Returns `true` if this node has heard a leader, or all `others`: the voters besides itself.
    pub(in crate::raft) fn has_heard<'i>(
        &self,
        mut others: impl Iterator<Item = &'i NodeId>,
    ) -> bool {
        let has_heard =
            self.committed.is_some() || others.all(|voter| self.logs.contains_key(voter));
        mutate!(has_heard, FreshVotesAtOnce => true);
        has_heard
    }

    /// Decides about a candidate for a term, whose log ends at `last` (rules 2 and 3).
    pub(in crate::raft) fn judge(&self, has_heard: bool, term: Term, last: EntryId) -> Verdict {
        let is_complete = self.logs.values().all(|noted| last.at_least_as_complete_as(*noted))
            && self.committed.is_none_or(|committed| last.index >= committed);
        mutate!(is_complete, FreshIgnoresNewerLog => true);
        let is_over = self.waited >= self.limit && self.counted_until.is_some();
        mutate!(is_over, FreshWaitsForEver => false);
        let is_fit = (has_heard || self.has_leaped) && is_complete && term >= self.term;
        if is_fit || (is_over && self.has_leaped) {
            Verdict::Proceed
        } else if is_over {
            Verdict::Leap
        } else {
            Verdict::Refuse
        }
    }

    /// Returns `true` if this node has the most complete log, and the lowest id among its equals.
    pub(in crate::raft) fn is_best(&self, own: &NodeId, last: EntryId) -> bool {
        self.logs.iter().all(|(voter, noted)| {
            last.at_least_as_complete_as(*noted) && (last != *noted || own < voter)
        })
    }

    pub(in crate::raft) fn has_leaped(&self) -> bool {
        self.has_leaped
    }

    /// Returns the term after the leap (rule 4). Other voters may know a later term than this node.
    pub(in crate::raft) fn leap(&mut self, own: Term, prng: &mut Prng) -> Term {
        (self.has_leaped, self.committed) = (true, None);
        self.limit = self.waited + self.election_timeout * ELECTION_TIMEOUTS;
        let term = Term(own.max(self.term).0 + MIN_LEAP + prng.below(MAX_LEAP - MIN_LEAP));
        mutate!(term, NoTermLeap => own);
        term
    }
}
