//! Notices a far member that keeps losing the race for a key, so that the updates of this node can
//! give way to it.
//!
//! A far member's update fails if any other comes within a round trip after its read. Near nodes
//! may never leave such a gap: they pause for a few of their own commits, and at different times.
//! But the failed updates are in the log, so all nodes learn of them at about the same time. From
//! the second one on, each node asks its program to leave that key alone for one more attempt of
//! that member.
//!
//! This is only advice to the program (`transaction/pauses.rs` of the host). It changes no result,
//! and delays no request.

use core::time::Duration;

use bytes::Bytes;

use crate::small::SmallMap;
use crate::types::{Condition, Expect, Instant, OpResult, Operations, SessionId, Update};

/// The length of a pause, in round trips. An attempt takes two, or three if its read needs a round
/// of the leader.
const PAUSE_ROUND_TRIPS: u32 = 4;

/// A member that still loses after so many round trips loses to writes that do not pause, or
/// repeats an outdated condition. It gets no pause for as long again.
const PATIENCE_ROUND_TRIPS: u32 = 16;

/// The most races that are followed at once.
const MAX_RACES: usize = 64;

/// The races that far members are losing, by the key and the session of the member.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct FarUpdates(SmallMap<(Bytes, SessionId), Losses>);

/// The failed updates of one member to one key, since its last successful one.
#[derive(Clone, Copy, Debug, Hash)]
struct Losses {
    distance: Duration,
    first_at: Instant,
    last_at: Instant,
}

impl Losses {
    /// Returns until when others should leave the key alone.
    fn pause_until(&self) -> Option<Instant> {
        // Updates that were sent together fail together, and are one attempt.
        let has_lost_again = self.last_at.since(self.first_at) >= self.distance;
        let patience_ends = self.first_at + self.distance * PATIENCE_ROUND_TRIPS;
        has_lost_again.then(|| patience_ends.min(self.last_at + self.distance * PAUSE_ROUND_TRIPS))
    }

    fn is_outdated(&self, now: Instant) -> bool {
        now.since(self.first_at) >= self.distance * (2 * PATIENCE_ROUND_TRIPS)
    }
}

/// Returns the key whose revision has kept a batch from taking effect, if that is why it failed.
pub(in crate::engine) fn contended_key(
    operations: &Operations,
    results: &[OpResult],
) -> Option<Bytes> {
    let failed = results
        .iter()
        .position(|result| matches!(result, OpResult::Mismatch { actual: Some(_) }))?;
    let operation = operations.iter().nth(failed)?;
    // A copy, since the key shares its memory with the whole entry.
    matches!(operation.condition, Some(Condition::Is(Expect::Revision(_))))
        .then(|| Bytes::copy_from_slice(&operation.key))
}

impl FarUpdates {
    /// Records that a member at this distance has lost the race for a key.
    pub(in crate::engine) fn record_loss(
        &mut self,
        key: Bytes,
        session: SessionId,
        distance: Duration,
        now: Instant,
    ) {
        self.0.retain(|_, losses| !losses.is_outdated(now));
        let race = (key, session);
        if self.0.len() < MAX_RACES || self.0.contains_key(&race) {
            self.0
                .entry(race)
                .or_insert(Losses { distance, first_at: now, last_at: now })
                .last_at = now;
        }
    }

    /// Records the updates of a session. Returns how long their keys should be left alone now.
    pub(in crate::engine) fn record_updates(
        &mut self,
        session: SessionId,
        updates: &[Update],
        now: Instant,
    ) -> Duration {
        let is_updated = |key: &Bytes| updates.iter().any(|update| update.key == *key);
        self.0.retain(|(key, loser), losses| {
            let has_won = *loser == session && is_updated(key);
            !has_won && !losses.is_outdated(now)
        });
        let lost = self.0.iter().filter(|((key, _), _)| is_updated(key));
        lost.filter_map(|(_, losses)| losses.pause_until()).max().unwrap_or(now).since(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::internal::fixtures::deletion;
    use crate::types::{Batch, Op, millis};

    const DISTANCE: Duration = Duration::from_millis(100);
    const NEAR: SessionId = 1;
    const FAR: SessionId = 2;

    fn at(ms: u64) -> Instant {
        Instant::ZERO + Duration::from_millis(ms)
    }

    fn after_losses(times: impl IntoIterator<Item = u64>) -> FarUpdates {
        let mut far = FarUpdates::default();
        times.into_iter().for_each(|ms| far.record_loss("k".into(), FAR, DISTANCE, at(ms)));
        far
    }

    /// Returns the milliseconds of the pause after an update.
    fn update(far: &mut FarUpdates, session: SessionId, key: &'static str, ms: u64) -> u64 {
        millis(far.record_updates(session, &[deletion(key, 1)], at(ms)))
    }

    #[test]
    fn a_key_is_left_alone_from_the_second_lost_attempt_until_one_succeeds() {
        assert_eq!(update(&mut after_losses([0, 0, 1]), NEAR, "k", 10), 0);
        let far = &mut after_losses([0, 200]);
        assert_eq!(update(far, NEAR, "other", 210), 0);
        assert_eq!(update(far, FAR, "other", 210), 0);
        assert_eq!(update(far, NEAR, "k", 210), 390);
        assert_eq!(update(far, FAR, "k", 400), 0);
        assert_eq!(update(far, NEAR, "k", 410), 0);
    }

    #[test]
    fn a_member_that_never_wins_holds_others_up_for_half_of_the_time_at_most() {
        let pause_at = |ms| update(&mut after_losses((0..=ms).step_by(200)), NEAR, "k", ms);
        assert_eq!([1000, 1400, 1600, 3000, 3400].map(pause_at), [400, 200, 0, 0, 400]);
    }

    #[test]
    fn only_an_outdated_revision_is_a_lost_race() {
        let key_of = |expect| {
            let batch = Batch::from([Op::set("a", ""), Op::check("k", expect)]);
            let results = [OpResult::Skipped, OpResult::Mismatch { actual: Some(9) }];
            contended_key(&batch.into_operations().expect("valid"), &results)
        };
        assert_eq!([Expect::Revision(5), Expect::Absent].map(key_of), [Some("k".into()), None]);
    }
}
