//! Keeps updates and transactions from starving each other.
//!
//! 1. Those of one process that update the same key commit one after the other, in the order of their arrival. So they cause no
//!    conflicts among themselves.
//! 2. Between processes, the one nearest to the leader would win every race. So a process that has updated a key several times in a row
//!    pauses, and the others, which retry at once, get their turn.
//! 3. A process sees the commits of others, but not their conflicts. So it also pauses if it seems to be alone, unless the log has no
//!    other entry at all. Each pause that nobody uses doubles the run before the next one.
//! 4. Several near processes would fill each other's pauses. So the pauses of a process grow while its commits have conflicts.

use std::collections::{BTreeMap, BTreeSet};
use std::future::poll_fn;
use std::sync::Mutex;
use std::task::{Poll, Waker};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::Instant;
use xxhash_rust::xxh3::xxh3_64;

use super::{Handle, lock};
use crate::wake_task;

/// The commits before the first pause, and between pauses while others update the key, too.
const FIRST_RUN: u32 = 8;
const SHARED_RUN: u32 = 2;

/// The longest time between two pauses, and the longest pause.
const LONGEST_RUN: Duration = Duration::from_millis(500);
const LONGEST_PAUSE: Duration = Duration::from_millis(250);

/// A pause is as long as so many commits. A follower takes two for an attempt, and may be in the middle of one.
const COMMITS_OF_A_PAUSE: u32 = 6;

/// Conflicts double a pause at most so often.
const MAX_DOUBLINGS: u32 = 2;

/// So many keys without a caller are remembered at least.
const IDLE_KEYS: usize = 256;

/// A key that is updated, and the revision that was read.
type Updated = (Bytes, Option<u64>);

/// The queues of a node or client, by the hashes of their keys.
#[derive(Default)]
pub(super) struct UpdateQueues(Mutex<State>);

#[derive(Default)]
struct State {
    queues: BTreeMap<u64, Queue>,
    last_caller: u64,
    /// With more queues than this, those without a caller are removed.
    sweep_above: usize,
}

#[derive(Default)]
struct Queue {
    /// By their numbers. It is the turn of the first.
    callers: BTreeMap<u64, Option<Waker>>,
    run: Run,
}

/// The commits of this process to one key since its last pause.
#[derive(Default)]
struct Run {
    /// The revision of the last commit, or 0.
    revision: u64,
    began: Instant,
    commits: u32,
    limit: u32,
    /// Whether the log has other entries between these commits. They may be failed attempts of other processes.
    has_other_entries: bool,
    /// A commit after this time follows a pause, whether one was planned or not.
    rested_at: Instant,
    is_pausing: bool,
    doublings: u32,
}

impl Run {
    /// Notes whether a commit has succeeded at its first attempt.
    fn adapt(&mut self, had_conflicts: bool) {
        if had_conflicts {
            self.doublings = MAX_DOUBLINGS.min(self.doublings + 1);
        } else if self.is_pausing {
            self.doublings = self.doublings.saturating_sub(1);
        }
    }

    fn add(&mut self, read: Option<u64>, revision: u64, began: Instant, now: Instant) {
        if self.rested_at <= began || self.is_pausing {
            self.limit =
                if self.is_pausing { self.limit.saturating_mul(2) } else { self.limit.max(FIRST_RUN) };
            (self.began, self.commits, self.has_other_entries) = (began, 0, false);
        }
        if self.revision != 0 {
            self.limit = if read == Some(self.revision) { self.limit } else { SHARED_RUN };
            self.has_other_entries |= revision != self.revision + 1;
        }
        (self.revision, self.commits) = (revision, self.commits.saturating_add(1));
        let lasted = now.since(self.began);
        self.is_pausing = self.has_other_entries && (self.commits >= self.limit || lasted >= LONGEST_RUN);
        let pause =
            (now.since(began) * (COMMITS_OF_A_PAUSE << self.doublings)).max(lasted.min(LONGEST_RUN) / 8);
        self.rested_at = now + pause.min(LONGEST_PAUSE);
    }
}

/// The places of one caller in the queues of its keys. Dropping this leaves them.
pub(super) struct Places<'h> {
    handle: &'h Handle,
    /// The number of this caller in the queue that it has entered last.
    caller: u64,
    /// The hash of each queue, and the number of this caller in it.
    queues: Vec<(u64, u64)>,
    has_waited: bool,
}

impl Handle {
    /// Waits until it is the turn of this caller for all keys. Returns `None` if that is not before `end`.
    pub(super) async fn queue_up(&self, updated: &[Updated], end: Instant) -> Option<Places<'_>> {
        // All callers take their turns in this order, so none waits for another that waits for it.
        let hashes: BTreeSet<u64> = updated.iter().map(|(key, _)| xxh3_64(key)).collect();
        let mut places = Places { handle: self, caller: 0, queues: Vec::new(), has_waited: false };
        for hash in hashes {
            places.enter(hash);
            places.wait_for_turn(hash, end).await?;
        }
        let rested_at = places.with_runs(updated, |run, _| run.is_pausing.then_some(run.rested_at));
        let pause = rested_at.into_iter().flatten().max().unwrap_or_default().since(self.now());
        if !pause.is_zero() {
            places.has_waited = true;
            self.sleep(pause.min(self.budget / 8)).await;
        }
        Some(places)
    }
}

impl Places<'_> {
    fn state(&self) -> std::sync::MutexGuard<'_, State> {
        lock(&self.handle.link.update_queues.0)
    }

    fn enter(&mut self, hash: u64) {
        let mut state = lock(&self.handle.link.update_queues.0);
        if state.queues.len() > state.sweep_above {
            state.queues.retain(|_, queue| !queue.callers.is_empty());
            state.sweep_above = 2 * state.queues.len() + IDLE_KEYS;
        }
        // A new number for each queue: an older one would put this caller before one whose turn it is.
        state.last_caller += 1;
        self.caller = state.last_caller;
        state.queues.entry(hash).or_default().callers.insert(self.caller, None);
        self.queues.push((hash, self.caller));
    }

    /// Returns the caller whose turn it is.
    fn first(&self, hash: u64) -> Option<u64> {
        self.state().queues.get(&hash)?.callers.keys().next().copied()
    }

    async fn wait_for_turn(&mut self, hash: u64, end: Instant) -> Option<()> {
        loop {
            let first = self.first(hash);
            if first == Some(self.caller) {
                return Some(());
            }
            self.has_waited = true;
            let (left, patience) = (end.since(self.handle.now()), self.handle.budget / 4);
            let turn = poll_fn(|context| {
                let mut state = self.state();
                let callers = &mut state.queues.entry(hash).or_default().callers;
                callers.insert(self.caller, Some(context.waker().clone()));
                if callers.keys().next() == Some(&self.caller) { Poll::Ready(()) } else { Poll::Pending }
            });
            if self.handle.within(left.min(patience), turn).await.is_some() {
                return Some(());
            }
            if left <= patience {
                return None;
            }
            if self.first(hash) == first {
                // The program may have stopped polling that caller. The commit is safe without a turn.
                return Some(());
            }
        }
    }

    fn with_runs<T>(&self, updated: &[Updated], mut visit: impl FnMut(&mut Run, Option<u64>) -> T) -> Vec<T> {
        let mut state = self.state();
        let visit_key =
            |(key, read): &Updated| Some(visit(&mut state.queues.get_mut(&xxh3_64(key))?.run, *read));
        updated.iter().filter_map(visit_key).collect()
    }

    /// Returns `true` if the keys may have changed since they were read, so that a commit would probably fail.
    pub(super) fn is_stale(&self, updated: &[Updated]) -> bool {
        let is_overtaken = |run: &mut Run, read: Option<u64>| read.is_some_and(|read| read < run.revision);
        self.has_waited || self.with_runs(updated, is_overtaken).contains(&true)
    }

    /// Notes a commit that began at this time.
    pub(super) fn committed(&self, updated: &[Updated], revision: u64, began: Instant, had_conflicts: bool) {
        let now = self.handle.now();
        self.with_runs(updated, |run, read| {
            run.adapt(had_conflicts);
            run.add(read, revision, began, now);
        });
    }
}

impl Drop for Places<'_> {
    fn drop(&mut self) {
        let mut next = Vec::new();
        let mut state = self.state();
        for (hash, caller) in &self.queues {
            let Some(queue) = state.queues.get_mut(hash) else { continue };
            queue.callers.remove(caller);
            next.extend(queue.callers.first_entry().and_then(|mut first| first.get_mut().take()));
        }
        drop(state);
        next.into_iter().for_each(wake_task);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const COMMIT: Duration = Duration::from_micros(100);

    /// Commits as fast as the pauses allow. Returns the numbers of the commits after which there was a pause, and the total time.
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
        assert_eq!(pauses(100_000, 1, false), (Vec::new(), COMMIT * 100_000), "it is alone in the log");
        assert_eq!(pauses(8, 2, true).0, [2, 4, 6, 8]);
        let (after, time) = pauses(100_000, 2, false);
        assert_eq!(after[..3], [8, 24, 56]);
        assert!(time < COMMIT * 113_000, "{time:?}");
    }
}
