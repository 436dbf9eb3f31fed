//! Whether the disk of a follower is *quick*: an append takes at most twice as long as a heartbeat,
//! so an fsync takes at most a round trip.
//!
//! The leader times both. It vouches for entries only beside quick followers (`shared_commit.rs`).
//! No rule of safety depends on this.

use alloc::collections::VecDeque;
use core::time::Duration;

use crate::types::{Index, Instant};

/// The number of unanswered heartbeats that are remembered. Only a follower that ignores its leader
/// leaves more open.
const MAX_HEARTBEATS: usize = 512;

/// The times of one link.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct Quickness {
    /// When each unanswered heartbeat was sent. Most have no number, but a follower answers them in
    /// order.
    heartbeats: VecDeque<Instant>,
    /// How long the last answered heartbeat took.
    round_trip: Option<Duration>,
    /// The append that is being timed: its last entry, and when it was sent.
    append: Option<(Index, Instant)>,
    /// The last append that was timed was acknowledged in time.
    was_quick: bool,
}

impl Quickness {
    /// Returns `true` if the last append was in time, and the one that is being timed still can be.
    pub(in crate::raft) fn is_quick(&self, now: Instant) -> bool {
        self.round_trip.is_some()
            && self.was_quick
            && self.append.is_none_or(|(_, sent_at)| self.is_in_time(sent_at, now))
    }

    /// On a new link, the first append is answered before any heartbeat. It counts as in time, so
    /// that the next write can gain.
    fn is_in_time(&self, sent_at: Instant, now: Instant) -> bool {
        self.round_trip
            .is_none_or(|round_trip| now.since(sent_at) <= round_trip.saturating_add(round_trip))
    }

    pub(in crate::raft) fn on_heartbeat_sent(&mut self, now: Instant) {
        if self.heartbeats.len() == MAX_HEARTBEATS {
            self.heartbeats.pop_front();
        }
        self.heartbeats.push_back(now);
    }

    pub(in crate::raft) fn on_heartbeat_answered(&mut self, now: Instant) {
        if let Some(sent_at) = self.heartbeats.pop_front() {
            self.round_trip = Some(now.since(sent_at));
        }
    }

    #[inline]
    pub(in crate::raft) fn on_append_sent(&mut self, last: Index, now: Instant) {
        self.append.get_or_insert((last, now));
    }

    #[inline]
    pub(in crate::raft) fn on_appended(&mut self, matched: Index, now: Instant) {
        let Some((_, sent_at)) = self.append.take_if(|(last, _)| *last <= matched) else { return };
        self.was_quick = self.is_in_time(sent_at, now);
        // Earlier heartbeats that are still open were ignored. Each would make all later ones look
        // slow.
        while self.heartbeats.pop_front_if(|at| *at < sent_at).is_some() {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> Instant {
        Instant::ZERO + Duration::from_millis(millis)
    }

    /// Times an append that is sent at `sent`, and returns the verdict after it.
    fn append(quickness: &mut Quickness, sent: u64, took: u64) -> bool {
        quickness.on_append_sent(Index(sent), at(sent));
        quickness.on_appended(Index(sent), at(sent + took));
        quickness.is_quick(at(sent + took))
    }

    #[test]
    fn a_follower_is_quick_while_its_appends_take_at_most_two_round_trips() {
        let mut quickness = Quickness::default();
        assert!(!append(&mut quickness, 1, 0), "the round trip is not known");
        quickness.on_heartbeat_sent(at(10));
        quickness.on_heartbeat_answered(at(20));
        assert!(append(&mut quickness, 100, 20));
        assert!(!append(&mut quickness, 200, 21));
        assert!(append(&mut quickness, 300, 11));
        // A disk that hangs acknowledges nothing.
        quickness.on_append_sent(Index(400), at(400));
        quickness.on_append_sent(Index(401), at(415));
        assert!(quickness.is_quick(at(420)) && !quickness.is_quick(at(421)));
    }

    #[test]
    fn a_round_trip_may_be_longer_than_the_interval_of_heartbeats() {
        let mut quickness = Quickness::default();
        [0, 50, 100].into_iter().for_each(|sent| quickness.on_heartbeat_sent(at(sent)));
        quickness.on_heartbeat_answered(at(120));
        assert_eq!(quickness.round_trip, Some(Duration::from_millis(120)));
    }

    #[test]
    fn an_ignored_heartbeat_does_not_hide_a_slow_disk_for_good() {
        let mut quickness = Quickness::default();
        quickness.on_heartbeat_sent(at(0));
        quickness.on_heartbeat_sent(at(50));
        quickness.on_heartbeat_answered(at(52));
        append(&mut quickness, 60, 20);
        quickness.on_heartbeat_sent(at(100));
        quickness.on_heartbeat_answered(at(102));
        assert!(!append(&mut quickness, 110, 20));
    }
}
