//! Decides from round trips whether a voter complains of its leader.
//!
//! A round trip is *slow* if it takes [`LEAST`], and [`FACTOR`] times as long as those to a majority without the leader. A voter
//! complains when slow rounds have outweighed the others by a window of time. An echo waits for the bytes before it and for a turn of
//! the peer, but for no disk.
//!
//! A copy makes round trips long, and a few calls fail, under any leader. Beside a copy, only calls that keep failing are urgent.

use core::time::Duration;

use xxhash_rust::xxh3::xxh3_64;

use crate::mutants::{Mutant, is, mutate};
use crate::small::SmallMap;
use crate::transport::Urgency;
use crate::types::{Configuration, Instant, NodeId, millis};

const LEAST: Duration = Duration::from_millis(20);
const FACTOR: u32 = 4;

/// The first window, in election timeouts. Each change of leader multiplies it by [`BACK_OFF`].
const WINDOW_TIMEOUTS: u32 = 20;
const BACK_OFF: u32 = 4;
const MOST_BACK_OFFS: u32 = 6;

/// After so long without a complaint, the first window applies again.
pub(super) const QUIET: Duration = Duration::from_secs(3600);

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct RoundTrips {
    peers: SmallMap<NodeId, Peer>,
    judged_at: Instant,
    /// The last round trip to the leader.
    last: Duration,
    /// By how much the slow rounds outweigh the others.
    slow_for: Duration,
    /// The same for those that also take an election timeout. A round in which a call has failed weighs much more.
    failing_for: Duration,
    failed_calls: u64,
    /// Until when the last failed call counts.
    fails_until: Instant,
    /// Until when the leader counts as copying.
    copies_until: Instant,
    back_offs: u32,
    complained_at: Instant,
}

#[derive(Clone, Copy, Debug, Default, Hash)]
struct Peer {
    open_since: Option<Instant>,
    took: Duration,
}

impl RoundTrips {
    pub(super) fn is_open(&self, peer: &NodeId) -> bool {
        self.peers.get(peer).is_some_and(|peer| peer.open_since.is_some())
    }

    pub(super) fn begin(&mut self, peer: &NodeId, now: Instant) {
        self.peers.entry(peer.clone()).or_default().open_since = Some(now);
    }

    pub(super) fn end(&mut self, peer: &NodeId, now: Instant) {
        if let Some(peer) = self.peers.get_mut(peer)
            && let Some(since) = peer.open_since.take()
        {
            peer.took = now.since(since);
        }
    }

    pub(super) fn link_down(&mut self, peer: &NodeId) {
        self.peers.remove(peer);
    }

    pub(super) fn forget_leader(&mut self) {
        (self.last, self.slow_for, self.failing_for) = Default::default();
    }

    pub(super) fn forget_copies(&mut self) {
        self.copies_until = Instant::ZERO;
    }

    /// A copy begins some seconds before its first report, so the calls that have failed until then do not count.
    pub(super) fn note_copy(&mut self, now: Instant, lasts: Duration) {
        let is_first_report = !self.is_copying(now);
        mutate!(is_first_report, DelaysOfACopyAreUrgent => false);
        if is_first_report {
            self.failing_for = Duration::ZERO;
        }
        self.copies_until = now + lasts;
    }

    pub(super) fn is_copying(&self, now: Instant) -> bool {
        now < self.copies_until
    }

    /// Returns `true` if only calls that keep failing are urgent.
    fn expects_delays(&self, now: Instant) -> bool {
        let expects_delays = self.is_copying(now);
        mutate!(expects_delays, DelaysOfACopyAreUrgent => false);
        expects_delays
    }

    /// Notes that a leader has yielded.
    pub(super) fn back_off(&mut self, now: Instant) {
        self.forget_leader();
        self.note_complaint(now);
        if is(Mutant::ComplaintsNeverBackOff) {
            return;
        }
        self.back_offs = MOST_BACK_OFFS.min(self.back_offs + 1);
    }

    fn note_complaint(&mut self, now: Instant) {
        if now.since(core::mem::replace(&mut self.complained_at, now)) >= QUIET {
            self.back_offs = 0;
        }
    }

    /// Returns the last round trip to a peer. An open one counts with its age.
    fn to(&self, peer: &NodeId, now: Instant) -> Option<Duration> {
        self.peers.get(peer).map(|peer| peer.took.max(now.since(peer.open_since.unwrap_or(now))))
    }

    /// Returns `true` if the other voters have to be timed, too.
    pub(super) fn is_suspicious(&self) -> bool {
        self.last >= LEAST || !self.slow_for.is_zero()
    }

    /// Returns the time until the next round. It varies, because a CPU limit stops a process at regular intervals.
    pub(super) fn pause(&self, now: Instant, timeout: Duration) -> Duration {
        let least = if self.is_suspicious() { timeout / 2 } else { timeout * 2 };
        let [share, ..] = xxh3_64(&now.since(Instant::ZERO).as_nanos().to_le_bytes()).to_le_bytes();
        least + least * share.into() / 256
    }

    /// Takes the number of calls that have timed out at this node so far, or were refused as overloaded.
    /// Writes can queue in the log of the leader, where no echo waits.
    pub(super) fn note_failed_calls(&mut self, count: u64, now: Instant, timeout: Duration) {
        if core::mem::replace(&mut self.failed_calls, count) < count && !self.slow_for.is_zero() {
            let first = timeout * WINDOW_TIMEOUTS;
            self.fails_until = now + first / 3;
            if !self.expects_delays(now) {
                self.failing_for = (self.failing_for + first / 3).min(first + first / 4);
            }
        }
    }

    /// Ends a round. Returns the milliseconds of a slow round trip and an urgency, if this voter complains.
    pub(super) fn judge(
        &mut self,
        own: &NodeId,
        leader: &NodeId,
        voters: Configuration<'_>,
        now: Instant,
        timeout: Duration,
    ) -> Option<(u64, Urgency)> {
        // A pause of this process says nothing about the leader.
        let weight = now.since(core::mem::replace(&mut self.judged_at, now)).min(timeout);
        let took = self.to(leader, now)?;
        let is_near = |id: &NodeId| id == own || self.to(id, now).is_some_and(|near| near * FACTOR < took);
        let is_slow = took >= LEAST && voters.is_majority(0, is_near);
        mutate!(is_slow, EqualLeaderYields => took >= LEAST);
        self.last = took;
        let first = timeout * WINDOW_TIMEOUTS;
        let window = first * BACK_OFF.pow(self.back_offs);
        // A complaint lasts through a few good rounds, until the other voters have come to theirs.
        let weigh = |sum: Duration, weight: Duration, is_bad| match is_bad {
            true => (sum + weight).min(window + first / 4),
            false => sum.saturating_sub(weight),
        };
        self.slow_for = weigh(self.slow_for, weight, is_slow);
        self.failing_for = match self.expects_delays(now) {
            true => weigh(self.failing_for, weight / 2, is_slow && now < self.fails_until),
            false => weigh(self.failing_for, weight, is_slow && took >= timeout),
        };
        if self.slow_for < first || !is_slow {
            return None;
        }
        self.note_complaint(now);
        let urgency = match (self.slow_for >= window, self.failing_for >= first) {
            (false, _) => Urgency::Patient,
            (true, false) => Urgency::Due,
            (true, true) => Urgency::CallsFail,
        };
        Some((millis(took), urgency))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TIMEOUT: Duration = Duration::from_millis(300);

    /// Runs rounds with these milliseconds to the leader and to the third voter, and returns the last urgency.
    fn run(trips: &mut RoundTrips, rounds: u32, times: [u64; 2]) -> Option<Urgency> {
        let names = ["a", "b", "c"].map(|name| NodeId::new(name).expect("a name"));
        let mut found = None;
        for _ in 0..rounds {
            let now = trips.judged_at;
            for (peer, time) in names.iter().zip(times) {
                trips.begin(peer, now);
                trips.end(peer, now + Duration::from_millis(time));
            }
            found = trips.judge(&names[2], &names[0], Configuration::ByName(&names), now + TIMEOUT, TIMEOUT);
        }
        found.map(|(_, urgency)| urgency)
    }

    #[test]
    fn only_a_large_and_lasting_gap_is_a_reason_to_complain() {
        let after = |rounds, times| run(&mut RoundTrips::default(), rounds, times);
        assert_eq!([after(20, [20, 4]), after(20, [300, 4])], [Some(Urgency::Due), Some(Urgency::CallsFail)]);
        assert_eq!(
            [after(19, [300, 1]), after(99, [19, 1]), after(99, [300, 75]), after(99, [1, 300])],
            [None; 4]
        );
    }

    #[test]
    fn beside_a_copy_only_calls_that_keep_failing_are_urgent() {
        // A call fails in every so many rounds.
        let first_urgent_round = |is_copying, every: u64| {
            let mut trips = RoundTrips::default();
            trips.note_copy(Instant::ZERO, QUIET * u32::from(is_copying));
            (1..1000).find(|round| {
                trips.note_failed_calls(round / every, trips.judged_at, TIMEOUT);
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
    fn only_the_first_report_of_a_copy_forgives_failed_calls() {
        let mut trips = RoundTrips::default();
        assert_eq!(run(&mut trips, 30, [900, 1]), Some(Urgency::CallsFail));
        let first_urgent_round = (1..1000).find(|round| {
            trips.note_copy(trips.judged_at, QUIET);
            trips.note_failed_calls(*round, trips.judged_at, TIMEOUT);
            run(&mut trips, 1, [900, 1]) == Some(Urgency::CallsFail)
        });
        assert_eq!(first_urgent_round, Some(40));
    }

    #[test]
    fn a_change_makes_a_voter_patient_until_a_quiet_hour_has_passed() {
        let mut trips = RoundTrips::default();
        trips.back_off(Instant::ZERO);
        assert_eq!(
            [79, 1].map(|rounds| run(&mut trips, rounds, [50, 1])),
            [Some(Urgency::Patient), Some(Urgency::Due)]
        );
        for (quiet, urgency) in [(11_000, Urgency::Patient), (12_000, Urgency::Due)] {
            assert_eq!([run(&mut trips, quiet, [1, 1]), run(&mut trips, 21, [50, 1])], [None, Some(urgency)]);
        }
    }
}
