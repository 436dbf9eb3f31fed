//! Whether a far follower keeps up with the log.
//!
//! Under steady writes, a follower whose round trip is longer than a heartbeat never holds what was
//! committed at the last one. So the leader also measures rounds, as in section 4.2.1 of the
//! dissertation: a round ends when the follower holds what was committed at its beginning, and the
//! follower has caught up if that took less than the patience of the leader, which is usually the
//! election timeout.

use core::time::Duration;

use crate::mutants::mutate;
use crate::types::{Index, Instant};

/// What a follower has to hold to count as caught up.
#[derive(Clone, Debug, Hash)]
pub(in crate::raft) struct CatchUp {
    /// The first entry of the leader's term.
    first_index: Index,
    /// The commit index at the last heartbeat.
    commit_at_heartbeat: Index,
}

impl CatchUp {
    pub(in crate::raft) fn new(first_index: Index, commit: Index) -> CatchUp {
        CatchUp { first_index, commit_at_heartbeat: commit }
    }

    /// Compares the last match of each follower with the commit index of the previous heartbeat.
    pub(in crate::raft) fn on_heartbeat<'f>(
        &mut self,
        commit: Index,
        now: Instant,
        patience: Duration,
        followers: impl Iterator<Item = (Index, &'f mut Lag)>,
    ) {
        // No follower can hold what was committed a moment ago, so each gets a heartbeat for it.
        let previous_commit = core::mem::replace(&mut self.commit_at_heartbeat, commit);
        for (matched, lag) in followers {
            lag.on_heartbeat(now, matched, previous_commit, patience);
        }
    }

    /// Returns `true` if a follower holds what was committed at the last heartbeat, or keeps up
    /// from afar.
    pub(in crate::raft) fn has_caught_up(&self, matched: Index, lag: &Lag) -> bool {
        // The commit index of a new leader may be far below what earlier leaders have committed.
        if matched < self.first_index {
            return false;
        }
        let has_caught_up = matched >= self.commit_at_heartbeat || lag.is_short;
        mutate!(has_caught_up, FarFollowerNeverCounts => matched >= self.commit_at_heartbeat);
        has_caught_up
    }

    /// Returns `true` if the status shows no lag for a follower. Unlike `has_caught_up`, this holds
    /// during a round, too.
    pub(in crate::raft) fn keeps_up(&self, matched: Index, lag: &Lag) -> bool {
        self.has_caught_up(matched, lag) || (matched >= self.first_index && lag.is_steady)
    }
}

/// The rounds of one follower, on one link.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct Lag {
    /// The commit index at the beginning of the round, and the time at which the round has taken
    /// too long. `None` while the follower needs less than a heartbeat.
    round: Option<(Index, Instant)>,
    /// A round has ended in time at the last heartbeat.
    is_short: bool,
    /// The follower has caught up, and no round has taken too long since.
    is_steady: bool,
}

impl Lag {
    /// Ends and begins rounds at a heartbeat. `previous_commit` is what was committed at the
    /// heartbeat before.
    fn on_heartbeat(
        &mut self,
        now: Instant,
        matched: Index,
        previous_commit: Index,
        timeout: Duration,
    ) {
        let ended = self.round.take_if(|(goal, _)| matched >= *goal);
        self.is_short = ended.is_some_and(|(_, too_late)| now < too_late);
        if matched < previous_commit {
            self.round.get_or_insert((previous_commit, now + timeout));
        }
        let was_steady = self.is_steady || self.is_short;
        self.is_steady = self.round.is_none_or(|(_, too_late)| was_steady && now < too_late);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns whether a follower that lags by `behind` heartbeats ever counts. An election timeout
    /// has six.
    fn counts(behind: u64) -> bool {
        let (mut lag, heartbeat) = (Lag::default(), Duration::from_millis(50));
        (0..100u32).any(|beat| {
            let (now, previous_commit) = (Instant::ZERO + heartbeat * beat, 100 + u64::from(beat));
            lag.on_heartbeat(
                now,
                Index(previous_commit - behind),
                Index(previous_commit),
                heartbeat * 6,
            );
            lag.is_short
        })
    }

    #[test]
    fn a_follower_is_steady_from_catching_up_until_a_round_takes_too_long() {
        let (mut lag, heartbeat) = (Lag::default(), Duration::from_millis(50));
        let mut now = Instant::ZERO;
        let steady = [(0, 5), (5, 5), (5, 6), (5, 7), (5, 8), (6, 9), (9, 9)].map(
            |(matched, previous_commit)| {
                now = now + heartbeat;
                lag.on_heartbeat(now, Index(matched), Index(previous_commit), heartbeat * 2);
                lag.is_steady
            },
        );
        assert_eq!(steady, [false, true, true, true, false, false, true]);
    }

    #[test]
    fn a_follower_keeps_up_if_it_lags_by_less_than_an_election_timeout() {
        assert_eq!([1, 5, 6, 50].map(counts), [true, true, false, false]);
    }
}
