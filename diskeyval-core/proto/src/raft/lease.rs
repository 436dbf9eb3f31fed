//! Lease reads: a leader that a majority has confirmed recently can read without another round, if
//! the clocks run as evenly as configured.
//!
//! A follower that had contact with a leader votes for no other node within an election timeout of
//! its own clock. A node that has just started behaves as if it had such a contact. So no other
//! leader is elected for that long after the leader has *sent* the round that a majority confirmed.
//! The possible difference between the clocks is subtracted.
//!
//! 1. The lease starts when the round is sent, not when the answers arrive.
//! 2. After a leader has sent `TimeoutNow`, it has no lease for the rest of the term, even if the
//!    transfer fails. The receiver starts an election at once and gets votes in spite of the lease,
//!    and the message may arrive late.
//! 3. A leader that the configuration in force no longer lists as voter has no lease, even if that
//!    entry is not committed: the incoming voters may elect another leader without the nodes that
//!    have confirmed the round.

use alloc::collections::VecDeque;
use core::time::Duration;

use crate::mutants::{Mutant, is, mutate};
use crate::types::Instant;

#[derive(Clone, Debug, Hash)]
pub(super) struct ReadLease {
    /// How long a confirmed round is valid; `None` without leases.
    length: Option<Duration>,
    /// Rounds without a majority yet, and when each was first sent, the oldest first.
    unconfirmed: VecDeque<(u64, Instant)>,
    /// The last round that was sent.
    last_round: u64,
    /// When the last round that a majority has confirmed was sent.
    since: Option<Instant>,
}

impl ReadLease {
    pub(super) fn new(length: Option<Duration>) -> ReadLease {
        ReadLease { length, unconfirmed: VecDeque::new(), last_round: 0, since: None }
    }

    /// Returns `true` if rounds have to be numbered, so that confirmations can extend the lease.
    pub(super) fn is_enabled(&self) -> bool {
        self.length.is_some()
    }

    /// Records that a round is sent. If it is sent again, the first time counts.
    pub(super) fn on_round_sent(&mut self, round: u64, now: Instant) {
        let Some(length) = self.length else { return };
        if round > self.last_round {
            self.last_round = round;
            self.unconfirmed.push_back((round, now));
        }
        // Older rounds cannot extend the lease any more.
        while self.unconfirmed.pop_front_if(|(_, at)| now.since(*at) >= length).is_some() {}
    }

    /// Returns `true` if a confirmed round could extend the lease.
    pub(super) fn awaits_confirmation(&self) -> bool {
        !self.unconfirmed.is_empty()
    }

    /// Extends the lease, because a majority has confirmed all rounds up to this one.
    pub(super) fn on_round_confirmed(&mut self, round: u64, now: Instant) {
        while let Some((_, at)) = self.unconfirmed.pop_front_if(|(sent, _)| *sent <= round) {
            mutate!(at, LeaseFromAnswers => now);
            self.since = self.since.max(Some(at));
        }
    }

    /// Ends the lease, because `TimeoutNow` is sent.
    pub(super) fn end(&mut self) {
        if is(Mutant::LeaseSurvivesTransfer) {
            return;
        }
        self.length = None;
    }

    /// Returns the time before which no other node can lead.
    pub(super) fn until(&self) -> Option<Instant> {
        let until = self.since? + self.length?;
        mutate!(until, LeaseWithoutEnd => until + Duration::from_secs(3600));
        Some(until)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    impl ReadLease {
        fn holds(&self, now: Instant) -> bool {
            self.until().is_some_and(|until| now < until)
        }
    }

    fn at(millis: u64) -> Instant {
        Instant::ZERO + Duration::from_millis(millis)
    }

    #[test]
    fn a_lease_starts_when_its_round_was_first_sent() {
        let mut lease = ReadLease::new(Some(Duration::from_millis(270)));
        assert!(!lease.holds(at(0)));
        lease.on_round_sent(5, at(100));
        lease.on_round_sent(5, at(150));
        lease.on_round_sent(6, at(200));
        assert!(!lease.holds(at(200)), "nobody has confirmed anything");
        lease.on_round_confirmed(5, at(260));
        assert!(lease.holds(at(369)) && !lease.holds(at(370)));
        lease.on_round_confirmed(6, at(260));
        assert!(lease.holds(at(469)) && !lease.holds(at(470)));
        // This round is confirmed after its validity has ended.
        lease.on_round_sent(7, at(500));
        lease.on_round_sent(8, at(770));
        lease.on_round_confirmed(7, at(771));
        assert!(!lease.holds(at(771)));
    }

    /// The first time of a round counts, even after it has become too old to extend the lease.
    #[test]
    fn a_repeated_round_counts_from_the_first_time() {
        let mut lease = ReadLease::new(Some(Duration::from_millis(150)));
        for then in [5, 200, 250] {
            lease.on_round_sent(7, at(then));
        }
        lease.on_round_confirmed(7, at(260));
        assert!(!lease.holds(at(261)));
    }

    #[test]
    fn a_lease_ends_for_good_with_timeout_now() {
        let mut lease = ReadLease::new(Some(Duration::from_millis(270)));
        lease.on_round_sent(1, at(0));
        lease.on_round_confirmed(1, at(10));
        assert!(lease.holds(at(20)));
        lease.end();
        assert!(!lease.holds(at(20)));
        lease.on_round_sent(2, at(30));
        lease.on_round_confirmed(2, at(40));
        assert!(!lease.holds(at(40)));
    }

    #[test]
    fn without_the_option_there_is_no_lease() {
        let mut lease = ReadLease::new(None);
        lease.on_round_sent(1, at(0));
        lease.on_round_confirmed(1, at(10));
        assert!(!lease.holds(at(10)));
    }
}
