//! Keeps the processes that update one key from starving each other. A chain counts as one commit.
//!
//! 1. The process nearest to the leader would win every race. So a process that has updated a key
//!    several times in a row pauses, and the others, which retry at once, get their turn.
//! 2. A process sees the commits of others, but not their conflicts. So it also pauses if it seems
//!    to be alone, unless the log has no other entry at all. Each pause that nobody uses doubles
//!    the run before the next one.
//! 3. Several near processes would fill each other's pauses. So the pauses of a process grow while
//!    its commits have conflicts.
//! 4. These pauses are too short for a process in a far region. If one keeps losing, the node
//!    advises a longer pause with the result of a commit (`far_updates.rs` of the engine). All near
//!    processes get that advice at about the same time.
//!
//! The winner pauses, because a backoff of the loser would make the farthest process lose even more
//! often. A queue in the store would need rights on other keys, and would show in scans and
//! watches.

use std::time::Duration;

use diskeyval_proto::Instant;

/// The commits before the first pause, and between pauses while others update the key, too.
const FIRST_RUN: u32 = 8;
const SHARED_RUN: u32 = 2;

/// The longest time between two pauses, and the longest pause.
const LONGEST_RUN: Duration = Duration::from_millis(500);
const LONGEST_PAUSE: Duration = Duration::from_millis(250);

/// A pause is as long as so many commits. A follower takes two for an attempt, and may be in the
/// middle of one.
const COMMITS_OF_A_PAUSE: u32 = 6;

/// Conflicts double a pause at most so often.
const MAX_DOUBLINGS: u32 = 2;

/// The commits of this process to one key since its last pause.
#[derive(Default)]
pub(super) struct Run {
    /// The revision of the last commit, or 0.
    pub(super) revision: u64,
    /// The revision of the last commit that has followed another in a chain.
    pub(super) last_link: u64,
    began: Instant,
    commits: u32,
    limit: u32,
    /// Whether the log has other entries between these commits. They may be failed attempts of
    /// other processes.
    has_other_entries: bool,
    /// A commit after this time follows a pause, whether one was planned or not.
    rested_at: Instant,
    is_pausing: bool,
    doublings: u32,
    /// The end of the last pause that the node has advised.
    pub(super) gives_way_until: Instant,
}

impl Run {
    /// Returns when the next commit may begin. The chain before it has ended.
    pub(super) fn next_at(&mut self) -> Option<Instant> {
        self.revision = self.revision.max(self.last_link);
        self.is_pausing.then_some(self.rested_at)
    }

    /// Notes whether a commit has succeeded at its first attempt.
    pub(super) fn adapt(&mut self, had_conflicts: bool) {
        if had_conflicts {
            self.doublings = MAX_DOUBLINGS.min(self.doublings + 1);
        } else if self.is_pausing {
            self.doublings = self.doublings.saturating_sub(1);
        }
    }

    pub(super) fn add(&mut self, read: Option<u64>, revision: u64, began: Instant, now: Instant) {
        if self.rested_at <= began || self.is_pausing {
            self.limit = if self.is_pausing {
                self.limit.saturating_mul(2)
            } else {
                self.limit.max(FIRST_RUN)
            };
            (self.began, self.commits, self.has_other_entries) = (began, 0, false);
        }
        if self.revision != 0 {
            self.limit = if read == Some(self.revision) { self.limit } else { SHARED_RUN };
            self.has_other_entries |= revision != self.revision + 1;
        }
        (self.revision, self.commits) = (revision, self.commits.saturating_add(1));
        let lasted = now.since(self.began);
        self.is_pausing =
            self.has_other_entries && (self.commits >= self.limit || lasted >= LONGEST_RUN);
        let pause = (now.since(began) * (COMMITS_OF_A_PAUSE << self.doublings))
            .max(lasted.min(LONGEST_RUN) / 8);
        self.rested_at = now + pause.min(LONGEST_PAUSE);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const COMMIT: Duration = Duration::from_micros(100);

    /// Commits as fast as the pauses allow. Returns the numbers of the commits after which there
    /// was a pause, and the total time.
    fn pauses(commits: u64, revisions_apart: u64, is_shared: bool) -> (Vec<u64>, Duration) {
        let (mut run, mut now, mut pauses) = (Run::default(), Instant::ZERO, Vec::new());
        for nth in 1..=commits {
            let read = run.revision + u64::from(is_shared);
            run.add(Some(read), nth * revisions_apart, now, now + COMMIT);
            now = if run.is_pausing { run.rested_at } else { now + COMMIT };
            pauses.extend(run.is_pausing.then_some(nth));
        }
        (pauses, now.since(Instant::ZERO))
    }

    #[test]
    fn a_process_pauses_only_as_far_as_others_may_wait() {
        assert_eq!(
            pauses(100_000, 1, false),
            (Vec::new(), COMMIT * 100_000),
            "it is alone in the log"
        );
        assert_eq!(pauses(8, 2, true).0, [2, 4, 6, 8]);
        let (after, time) = pauses(100_000, 2, false);
        assert_eq!(after[..3], [8, 24, 56]);
        assert!(time < COMMIT * 113_000, "{time:?}");
    }
}
