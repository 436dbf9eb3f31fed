//! A node's own clock: it starts at any value, runs at its own rate, jumps, and stops.

use diskeyval_core::Instant;

use crate::trace::observe::Time;

/// The rate of a correct clock, in per mille.
pub(crate) const PROPER: u64 = 1000;

#[derive(Clone, Debug, Hash)]
pub(crate) struct Clock {
    /// What it showed when it was last set.
    shown: u64,
    /// When it was last set.
    set_at: Time,
    /// Its rate, in per mille of the correct one.
    rate: u64,
    /// The highest time that its node has seen. The node's time does not advance while the clock
    /// shows less.
    most: u64,
}

impl Clock {
    pub(crate) fn new(shown: u64) -> Clock {
        Clock { shown, set_at: Time(0), rate: PROPER, most: 0 }
    }

    /// Returns what it shows.
    pub(crate) fn read(&self, at: Time) -> Instant {
        Instant::from_nanos(self.nanos(at))
    }

    /// Returns the time for its node, and remembers it.
    pub(crate) fn look(&mut self, at: Time) -> Instant {
        let shown = self.read(at);
        self.most = self.most.max(shown.as_nanos());
        shown
    }

    fn nanos(&self, at: Time) -> u64 {
        self.shown.saturating_add((at.0 - self.set_at.0).saturating_mul(self.rate) / PROPER)
    }

    pub(crate) fn runs(&self) -> bool {
        self.rate > 0
    }

    /// Returns when it will show this time or a later one; `None` if it stops before that.
    pub(crate) fn when(&self, shows: Instant) -> Option<Time> {
        let missing = shows.as_nanos().saturating_sub(self.shown);
        if missing == 0 {
            return Some(self.set_at);
        }
        // The product is exact for 200 days.
        let passed = if self.rate == PROPER {
            missing
        } else {
            missing.saturating_mul(PROPER).checked_div(self.rate)?
        };
        Some(Time(self.set_at.0.saturating_add(passed).saturating_add(1)))
    }

    /// Changes its rate, in per mille of the correct one.
    pub(crate) fn set_rate(&mut self, at: Time, rate: u64) {
        self.step(at, 0);
        self.rate = rate;
    }

    /// Starts a process, which has not read the clock yet.
    pub(crate) fn begin(&mut self) {
        self.most = 0;
    }

    /// Returns the time for its node, without remembering it.
    pub(crate) fn reckon(&self, at: Time) -> Instant {
        Instant::from_nanos(self.nanos(at).max(self.most))
    }

    /// Restores the correct rate and makes up for every jump back. An engine does not accept
    /// earlier times: after a jump back of an hour, its time would not advance for an hour.
    pub(crate) fn heal(&mut self, at: Time) {
        self.set_rate(at, PROPER);
        self.shown = self.shown.max(self.most);
    }

    /// Lets it jump, but never below zero.
    pub(crate) fn step(&mut self, at: Time, nanos: i64) {
        self.shown = self.nanos(at).saturating_add_signed(nanos);
        self.set_at = at;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_clock_runs_at_its_rate_and_predicts_when_it_shows_a_time() {
        let mut clock = Clock::new(500);
        assert_eq!(clock.read(Time(100)), Instant::from_nanos(600));
        clock.set_rate(Time(100), 2 * PROPER);
        assert_eq!(clock.read(Time(150)), Instant::from_nanos(700));
        for wanted in 600..800 {
            let when = clock.when(Instant::from_nanos(wanted)).expect("it runs");
            assert!(clock.read(when) >= Instant::from_nanos(wanted));
        }
        clock.set_rate(Time(150), 0);
        assert_eq!(clock.look(Time(150)), Instant::from_nanos(700));
        assert_eq!(clock.read(Time(9_999)), Instant::from_nanos(700));
        assert_eq!(clock.when(Instant::from_nanos(701)), None);
        clock.step(Time(200), -650);
        assert_eq!(clock.read(Time(200)), Instant::from_nanos(50));
        assert_eq!(clock.reckon(Time(200)), Instant::from_nanos(700));
        clock.step(Time(200), -650);
        assert_eq!(clock.read(Time(200)), Instant::from_nanos(0));
        clock.heal(Time(200));
        assert_eq!(clock.read(Time(300)), Instant::from_nanos(800));
    }
}
