//! The writes that have to be sent to the leader.
//!
//! Writes leave in the order of their numbers. A rejected write returns to its place, and the queue
//! pauses. The one exception to the order is the renewal of a lease: a renewal changes no key, and
//! the lease would end if the renewal waited.

use alloc::collections::VecDeque;
use core::time::Duration;

use super::PendingWrite;
use crate::mutants::mutate;
use crate::types::Instant;

/// Writes are identified by their numbers.
#[derive(Clone, Debug, Hash)]
pub(super) struct SendQueue {
    renewals: VecDeque<u64>,
    writes: VecDeque<u64>,
    pause_until: Option<Instant>,
    pub(super) pause: Duration,
}

impl SendQueue {
    pub(super) fn new(pause: Duration) -> SendQueue {
        SendQueue { renewals: VecDeque::new(), writes: VecDeque::new(), pause_until: None, pause }
    }

    /// Puts a write at its place.
    #[inline(always)]
    pub(super) fn insert(&mut self, seq: u64, write: &PendingWrite) {
        let passes = write.content.renews_leases();
        mutate!(passes, ReleaseOvertakes => passes || write.ends_leases());
        let queue = if passes { &mut self.renewals } else { &mut self.writes };
        if queue.back().is_none_or(|last| *last < seq) {
            queue.push_back(seq);
        } else if let Err(place) = queue.binary_search(&seq) {
            queue.insert(place, seq);
        }
    }

    /// Returns the next write, unless the queue pauses. The write may have ended meanwhile.
    #[inline]
    pub(super) fn first(&self) -> Option<u64> {
        self.renewals
            .front()
            .or_else(|| self.writes.front())
            .copied()
            .filter(|_| self.pause_until.is_none())
    }

    /// Removes and returns the next write.
    #[inline]
    pub(super) fn pop(&mut self) -> Option<u64> {
        self.renewals.pop_front().or_else(|| self.writes.pop_front())
    }

    /// Returns the writes that wait for an earlier one.
    pub(super) fn after(&self, seq: u64) -> impl Iterator<Item = u64> {
        self.writes.range(self.writes.partition_point(|other| *other <= seq)..).copied()
    }

    /// Removes all writes, and ends the pause. The caller adds the writes that have to be sent
    /// again.
    pub(super) fn clear(&mut self) {
        self.renewals.clear();
        self.writes.clear();
        self.pause_until = None;
    }

    /// Lets the pause end now, if there is one.
    pub(super) fn shorten_pause(&mut self, now: Instant) {
        self.pause_until = self.pause_until.map(|_| now);
    }

    pub(super) fn begin_pause(&mut self, now: Instant) {
        self.pause_until.get_or_insert(now + self.pause);
    }

    /// Returns when the pause is over, if there is one.
    pub(super) fn pause_until(&self) -> Option<Instant> {
        self.pause_until
    }

    /// Returns `true` if the pause ends now.
    pub(super) fn resume(&mut self, now: Instant) -> bool {
        self.pause_until.take_if(|until| now >= *until).is_some()
    }

    /// Removes the first writes if they have ended: all with numbers below `floor`.
    #[inline]
    pub(super) fn skip_below(&mut self, floor: u64) {
        while self.renewals.pop_front_if(|seq| *seq < floor).is_some() {}
        while self.writes.pop_front_if(|seq| *seq < floor).is_some() {}
    }
}
