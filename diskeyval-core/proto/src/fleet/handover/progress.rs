//! What counts as progress of a successor. A slow one keeps the ending voters running, and a stuck
//! one does not.
//!
//! A member catches up in rounds: each ends when it has what the leader had at the beginning.
//! Everything that it receives or stores in its first rounds is progress. A *setback* is a catch-up
//! that breaks off. After several, a member has to get further than any before.
//!
//! What a member still lacks is no measure of progress: under steady writes, that grows while a
//! large state arrives.

use core::time::Duration;

use crate::small::SmallMap;
use crate::types::{Index, Instant, NodeId};

/// The number of rounds after which a member that still lags no longer counts as making progress.
const MAX_ROUNDS: u8 = 10;
/// The number of setbacks above which only getting further than before counts as progress.
const MAX_SETBACKS: usize = 2;

/// What a leader sees of a linked member that stays.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct ProgressSample {
    /// It has caught up, and could vote.
    pub(crate) is_ready: bool,
    /// Its last entry, and its bytes of a snapshot.
    pub(crate) stored: (Index, u64),
    /// How often it has reported that it receives a long message, or writes a snapshot.
    pub(crate) reports: u32,
}

#[derive(Clone, Debug, Default, Hash)]
struct CatchUp {
    /// What the leader saw at the last call of `advance`.
    seen: ProgressSample,
    /// When the member was last ready, or first seen.
    ready_at: Instant,
    /// The last entry of the leader when the current round began.
    round_goal: Index,
    /// The number of completed rounds.
    rounds: u8,
    /// The number of setbacks before this catch-up began. Catch-ups that break off side by side are
    /// one setback.
    setbacks: usize,
}

/// How members catch up while others end.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct CatchUps {
    members: SmallMap<NodeId, CatchUp>,
    /// The number of setbacks so far.
    setbacks: usize,
    /// The most that a member had stored when its catch-up broke off, as in
    /// [`ProgressSample::stored`].
    furthest: (Index, u64),
}

impl CatchUps {
    /// Records what the leader sees now, and returns `true` if a member has made progress since the
    /// last call. `last` is the last entry of the leader. A lag that is shorter than `min_lag` does
    /// not count, since every member has short lags.
    pub(crate) fn advance(
        &mut self,
        seen: SmallMap<NodeId, ProgressSample>,
        last: Index,
        now: Instant,
        min_lag: Duration,
    ) -> bool {
        let interrupted = self.members.remove_if(|id, catch_up| {
            seen.get(id).is_none_or(|sighting| sighting.stored < catch_up.seen.stored)
        });
        for catch_up in interrupted
            .iter()
            .filter(|catch_up| !catch_up.seen.is_ready && now.since(catch_up.ready_at) >= min_lag)
        {
            self.setbacks = self.setbacks.max(catch_up.setbacks + 1);
            self.furthest = self.furthest.max(catch_up.seen.stored);
        }
        let mut has_progress = false;
        for (id, seen) in seen {
            let catch_up = self.members.entry(id).or_insert(CatchUp {
                seen,
                ready_at: now,
                round_goal: last,
                rounds: 0,
                setbacks: self.setbacks,
            });
            let has_moved = catch_up.seen != seen;
            catch_up.seen = seen;
            if seen.is_ready {
                catch_up.ready_at = now;
            } else if has_moved && now.since(catch_up.ready_at) >= min_lag {
                if seen.stored.0 >= catch_up.round_goal {
                    catch_up.round_goal = last;
                    catch_up.rounds = catch_up.rounds.saturating_add(1);
                }
                has_progress |= catch_up.rounds < MAX_ROUNDS
                    && (self.setbacks <= MAX_SETBACKS || seen.stored > self.furthest);
            }
        }
        has_progress
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the last of 1000 steps with progress. Each has the number of the successor, its last
    /// entry, its bytes and its reports.
    fn last_progress(at: fn(u32) -> [u32; 4]) -> Option<u32> {
        let mut all = CatchUps::default();
        let moves = |step: &u32| {
            let [id, entry, bytes, reports] = at(*step);
            let seen = ProgressSample {
                is_ready: false,
                stored: (Index(entry.into()), bytes.into()),
                reports,
            };
            let id = NodeId::new(&alloc::format!("n{id}")).expect("a name");
            all.advance(
                SmallMap::from_iter([(id, seen)]),
                Index(u64::from(*step) + 5),
                Instant::ZERO,
                Duration::ZERO,
            )
        };
        (0..1000).filter(moves).max()
    }

    #[test]
    fn a_slow_successor_makes_progress_also_after_setbacks() {
        assert_eq!(last_progress(|step| [0, 0, step, 0]), Some(999));
        assert_eq!(last_progress(|step| [0, 0, 0, step]), Some(999));
        assert_eq!(
            last_progress(|step| [0, 0, if step < 100 { step % 10 } else { step - 100 }, 0]),
            Some(999)
        );
    }

    #[test]
    fn one_outage_of_many_successors_is_one_setback() {
        let (mut all, ids) = (
            CatchUps::default(),
            ["a", "b", "c", "d", "e"].map(|id| NodeId::new(id).expect("a name")),
        );
        let mut advance = |linked: usize, reports| {
            let seen = ids[..linked]
                .iter()
                .map(|id| (id.clone(), ProgressSample { reports, ..ProgressSample::default() }));
            all.advance(seen.collect(), Index(9), Instant::ZERO, Duration::ZERO)
        };
        assert!(![5, 4, 3, 2, 1, 0, 5].into_iter().any(|linked| advance(linked, 0)));
        assert!(advance(5, 1));
    }

    #[test]
    fn a_successor_that_is_stuck_begins_again_and_again_or_never_arrives_does_not() {
        assert_eq!(last_progress(|_| [0, 0, 7, 0]), None);
        assert_eq!(last_progress(|step| [0, 0, step % 10, 0]), Some(29));
        assert_eq!(last_progress(|step| [step / 10, 0, step % 10, step]), Some(29));
        assert_eq!(last_progress(|step| [0, step, 0, 0]), Some(49));
    }
}
