//! Decides from round trips whether a voter complains of its leader.
//!
//! In each *round*, the voter times an echo request. The echo waits for the bytes queued before it
//! and for a turn of the peer, but for no disk. A round is *slow* if the round trip to the leader
//! takes at least [`MIN_SLOW_ROUND_TRIP`], and over [`SLOW_FACTOR`] times as long as the round
//! trips to a majority without the leader. The voter complains once the time in slow rounds exceeds
//! the time in other rounds by a *window*.
//!
//! A snapshot transfer makes round trips long, and a few calls fail, under any leader. So during a
//! transfer, only calls that keep failing make a complaint urgent.

use core::time::Duration;

use xxhash_rust::xxh3::xxh3_64;

use crate::mutants::{Mutant, is, mutate};
use crate::small::SmallMap;
use crate::transport::Urgency;
use crate::types::{Configuration, Instant, NodeId, millis};

/// A shorter round trip is never slow.
const MIN_SLOW_ROUND_TRIP: Duration = Duration::from_millis(20);

/// The factor by which a slow round trip exceeds the round trips to a majority of the voters.
const SLOW_FACTOR: u32 = 4;

/// The base window, in election timeouts.
const WINDOW_TIMEOUTS: u32 = 20;

/// Each leader that yields multiplies the window by this factor, at most [`MAX_BACK_OFFS`] times.
const BACK_OFF_FACTOR: u32 = 4;
const MAX_BACK_OFFS: u32 = 6;

/// The time without a complaint after which the base window applies again.
pub(super) const BACK_OFF_PERIOD: Duration = Duration::from_secs(3600);

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct RoundTrips {
    peers: SmallMap<NodeId, PeerTiming>,
    /// When the last round ended.
    judged_at: Instant,
    /// The round trip to the leader in the last round.
    leader_round_trip: Duration,
    /// The time in slow rounds, less the time in other rounds.
    slow_for: Duration,
    /// The evidence that calls fail: a sum like `slow_for`, of the slow rounds that take an
    /// election timeout. A failed call adds much more. During a snapshot transfer, only slow rounds
    /// after a failed call count.
    failing_for: Duration,
    /// The total number of failed calls at this node, as of the last round.
    failed_calls: u64,
    /// Until when the last failed call counts as recent.
    recent_failure_until: Instant,
    /// Until when the leader is assumed to send a snapshot. Each report of a transfer extends this.
    snapshot_transfer_until: Instant,
    /// How many times the window has been multiplied by [`BACK_OFF_FACTOR`].
    back_offs: u32,
    /// When this voter last complained, or saw a leader yield.
    complained_at: Instant,
}

#[derive(Clone, Copy, Debug, Default, Hash)]
struct PeerTiming {
    /// When the unanswered echo request was sent, if there is one.
    requested_at: Option<Instant>,
    /// The last completed round trip.
    last_round_trip: Duration,
}

impl RoundTrips {
    /// Returns `true` if a peer has yet to answer an echo request.
    pub(super) fn awaits_echo(&self, peer: &NodeId) -> bool {
        self.peers.get(peer).is_some_and(|timing| timing.requested_at.is_some())
    }

    /// Records that an echo request was sent.
    pub(super) fn begin(&mut self, peer: &NodeId, now: Instant) {
        self.peers.entry(peer.clone()).or_default().requested_at = Some(now);
    }

    /// Records that an echo has arrived. Returns its round trip, if it was requested.
    pub(super) fn end(&mut self, peer: &NodeId, now: Instant) -> Option<Duration> {
        let timing = self.peers.get_mut(peer)?;
        timing.last_round_trip = now.since(timing.requested_at.take()?);
        Some(timing.last_round_trip)
    }

    pub(super) fn link_down(&mut self, peer: &NodeId) {
        self.peers.remove(peer);
    }

    /// Discards the evidence against the leader.
    pub(super) fn forget_leader(&mut self) {
        self.leader_round_trip = Duration::ZERO;
        self.slow_for = Duration::ZERO;
        self.failing_for = Duration::ZERO;
    }

    pub(super) fn forget_snapshot_transfer(&mut self) {
        self.snapshot_transfer_until = Instant::ZERO;
    }

    /// Records a report that the leader sends a snapshot. A transfer begins some seconds before its
    /// first report, so the calls that have failed until then do not count.
    pub(super) fn record_snapshot_transfer(&mut self, now: Instant, valid_for: Duration) {
        let is_first_report = !self.has_snapshot_transfer(now);
        mutate!(is_first_report, DelaysOfACopyAreUrgent => false);
        if is_first_report {
            self.failing_for = Duration::ZERO;
        }
        self.snapshot_transfer_until = now + valid_for;
    }

    /// Returns `true` if the last report of a snapshot transfer is still valid.
    pub(super) fn has_snapshot_transfer(&self, now: Instant) -> bool {
        now < self.snapshot_transfer_until
    }

    /// Returns `true` if long round trips are expected, so that only calls that keep failing are
    /// urgent.
    fn expects_delays(&self, now: Instant) -> bool {
        let expects_delays = self.has_snapshot_transfer(now);
        mutate!(expects_delays, DelaysOfACopyAreUrgent => false);
        expects_delays
    }

    /// Lengthens the window, because a leader has yielded.
    pub(super) fn back_off(&mut self, now: Instant) {
        self.forget_leader();
        self.record_complaint(now);
        if is(Mutant::ComplaintsNeverBackOff) {
            return;
        }
        self.back_offs = MAX_BACK_OFFS.min(self.back_offs + 1);
    }

    /// Records the time of a complaint. The first one after a quiet period restores the base
    /// window.
    fn record_complaint(&mut self, now: Instant) {
        if now.since(self.complained_at) >= BACK_OFF_PERIOD {
            self.back_offs = 0;
        }
        self.complained_at = now;
    }

    /// Returns the last round trip to a peer, or the age of an unanswered request if that is
    /// longer.
    fn round_trip_to(&self, peer: &NodeId, now: Instant) -> Option<Duration> {
        let timing = self.peers.get(peer)?;
        let unanswered_for = timing.requested_at.map_or(Duration::ZERO, |at| now.since(at));
        Some(timing.last_round_trip.max(unanswered_for))
    }

    /// Returns `true` if the leader may be slow, so that the other voters have to be timed, too.
    pub(super) fn suspects_leader(&self) -> bool {
        self.leader_round_trip >= MIN_SLOW_ROUND_TRIP || !self.slow_for.is_zero()
    }

    /// Returns the time until the next round. It has jitter, because a CPU limit stops a process at
    /// regular intervals.
    pub(super) fn time_to_next_measurement(
        &self,
        now: Instant,
        election_timeout: Duration,
    ) -> Duration {
        let min = if self.suspects_leader() { election_timeout / 2 } else { election_timeout * 2 };
        let [jitter, ..] =
            xxh3_64(&now.since(Instant::ZERO).as_nanos().to_le_bytes()).to_le_bytes();
        min + min * jitter.into() / 256
    }

    /// Records the total number of calls that have timed out at this node, or were refused as
    /// overloaded. Round trips do not show all of that: writes can queue in the log of the leader,
    /// where no echo waits.
    pub(super) fn record_failed_calls(
        &mut self,
        total: u64,
        now: Instant,
        election_timeout: Duration,
    ) {
        let has_new_failure = total > self.failed_calls;
        self.failed_calls = total;
        if !has_new_failure || self.slow_for.is_zero() {
            return;
        }
        let base_window = election_timeout * WINDOW_TIMEOUTS;
        self.recent_failure_until = now + base_window / 3;
        if !self.expects_delays(now) {
            self.failing_for =
                (self.failing_for + base_window / 3).min(base_window + base_window / 4);
        }
    }

    /// Ends a round. If this voter complains, returns the slow round trip in milliseconds, and the
    /// urgency.
    pub(super) fn judge(
        &mut self,
        own_id: &NodeId,
        leader: &NodeId,
        voters: Configuration<'_>,
        now: Instant,
        election_timeout: Duration,
    ) -> Option<(u64, Urgency)> {
        // The length is capped, since a pause of this process says nothing about the leader.
        let round_length = now.since(self.judged_at).min(election_timeout);
        self.judged_at = now;
        let round_trip = self.round_trip_to(leader, now)?;
        self.leader_round_trip = round_trip;

        let is_much_faster = |id: &NodeId| {
            id == own_id
                || self.round_trip_to(id, now).is_some_and(|time| time * SLOW_FACTOR < round_trip)
        };
        let is_slow = round_trip >= MIN_SLOW_ROUND_TRIP && voters.is_majority(is_much_faster);
        mutate!(is_slow, EqualLeaderYields => round_trip >= MIN_SLOW_ROUND_TRIP);

        let base_window = election_timeout * WINDOW_TIMEOUTS;
        let window = base_window * BACK_OFF_FACTOR.pow(self.back_offs);
        // The margin lets a complaint outlast a few good rounds, until the other voters complain,
        // too.
        let max_sum = window + base_window / 4;
        let add_round = |sum: Duration, weight: Duration, is_bad: bool| {
            if is_bad { (sum + weight).min(max_sum) } else { sum.saturating_sub(weight) }
        };
        self.slow_for = add_round(self.slow_for, round_length, is_slow);
        self.failing_for = if self.expects_delays(now) {
            add_round(
                self.failing_for,
                round_length / 2,
                is_slow && now < self.recent_failure_until,
            )
        } else {
            add_round(self.failing_for, round_length, is_slow && round_trip >= election_timeout)
        };

        if !is_slow || self.slow_for < base_window {
            return None;
        }
        self.record_complaint(now);
        let urgency = if self.slow_for < window {
            Urgency::BackingOff
        } else if self.failing_for < base_window {
            Urgency::Replace
        } else {
            Urgency::CallsFail
        };
        Some((millis(round_trip), urgency))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_millis(300);

    /// Runs rounds with these milliseconds to the leader and to the third voter, and returns the
    /// last urgency.
    fn run(trips: &mut RoundTrips, rounds: u32, times: [u64; 2]) -> Option<Urgency> {
        let names = ["a", "b", "c"].map(|name| NodeId::new(name).expect("a name"));
        let mut found = None;
        for _ in 0..rounds {
            let now = trips.judged_at;
            for (peer, time) in names.iter().zip(times) {
                trips.begin(peer, now);
                trips.end(peer, now + Duration::from_millis(time));
            }
            found = trips.judge(
                &names[2],
                &names[0],
                Configuration::ByName(&names),
                now + TIMEOUT,
                TIMEOUT,
            );
        }
        found.map(|(_, urgency)| urgency)
    }

    #[test]
    fn only_a_large_and_lasting_gap_is_a_reason_to_complain() {
        let after = |rounds, times| run(&mut RoundTrips::default(), rounds, times);
        assert_eq!(
            [after(20, [20, 4]), after(20, [300, 4])],
            [Some(Urgency::Replace), Some(Urgency::CallsFail)]
        );
        assert_eq!(
            [after(19, [300, 1]), after(99, [19, 1]), after(99, [300, 75]), after(99, [1, 300])],
            [None; 4]
        );
    }

    #[test]
    fn during_a_transfer_only_calls_that_keep_failing_are_urgent() {
        // `every` is the number of rounds from one failed call to the next.
        let first_urgent_round = |has_transfer, every: u64| {
            let mut trips = RoundTrips::default();
            trips
                .record_snapshot_transfer(Instant::ZERO, BACK_OFF_PERIOD * u32::from(has_transfer));
            (1..1000).find(|round| {
                trips.record_failed_calls(round / every, trips.judged_at, TIMEOUT);
                run(&mut trips, 1, [900, 1]) == Some(Urgency::CallsFail)
            })
        };
        assert_eq!(
            [1, 5, 15, 1000].map(|every| first_urgent_round(true, every)),
            [Some(41), Some(44), None, None]
        );
        assert_eq!([1, 1000].map(|every| first_urgent_round(false, every)), [Some(20); 2]);
    }

    #[test]
    fn only_the_first_report_of_a_transfer_forgives_failed_calls() {
        let mut trips = RoundTrips::default();
        assert_eq!(run(&mut trips, 30, [900, 1]), Some(Urgency::CallsFail));
        let first_urgent_round = (1..1000).find(|round| {
            trips.record_snapshot_transfer(trips.judged_at, BACK_OFF_PERIOD);
            trips.record_failed_calls(*round, trips.judged_at, TIMEOUT);
            run(&mut trips, 1, [900, 1]) == Some(Urgency::CallsFail)
        });
        assert_eq!(first_urgent_round, Some(40));
    }

    #[test]
    fn a_change_makes_a_voter_back_off_until_a_quiet_hour_has_passed() {
        let mut trips = RoundTrips::default();
        trips.back_off(Instant::ZERO);
        assert_eq!(
            [79, 1].map(|rounds| run(&mut trips, rounds, [50, 1])),
            [Some(Urgency::BackingOff), Some(Urgency::Replace)]
        );
        for (quiet, urgency) in [(11_000, Urgency::BackingOff), (12_000, Urgency::Replace)] {
            assert_eq!(
                [run(&mut trips, quiet, [1, 1]), run(&mut trips, 21, [50, 1])],
                [None, Some(urgency)]
            );
        }
    }
}
