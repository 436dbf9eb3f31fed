//! One round of asking the voters for their dates.
//!
//! The lower bound is the latest date that a majority has reached, and the upper bound the earliest
//! that a majority has not passed. Each majority has a right clock, as long as the wrong ones are a
//! minority. So the right date lies between the two.

use alloc::vec::Vec;

use super::Parts;
use crate::mutants::{Mutant, is};
use crate::small::SmallMap;
use crate::types::{Instant, NodeId, millis};

/// Bounds that are so far apart are worth a wait for further voters, in milliseconds.
const WIDE: i64 = 1000;

/// A step of the leader's date by so many milliseconds begins another poll.
const STEP: u64 = 200;

/// A date that is off by so many milliseconds is reported.
pub(super) const WRONG_BY: u64 = 3000;

/// No date is later, so that no sum overflows.
const LATEST: i64 = 1 << 60;

/// Between which dates it was when the monotonic clock of this node showed zero, in milliseconds.
#[derive(Clone, Copy, Debug, Hash)]
pub(super) struct Bounds {
    low: i64,
    high: i64,
}

impl Bounds {
    /// Returns the bounds of the date at a time.
    pub(super) fn at(self, now: Instant) -> (u64, u64) {
        let now = millis_of(now);
        let [low, high] = [self.low, self.high].map(|bound| (bound + now).max(0).cast_unsigned());
        (low, high)
    }
}

fn millis_of(at: Instant) -> i64 {
    millis(at.since(Instant::ZERO)).cast_signed()
}

#[derive(Clone, Debug, Hash)]
pub(super) struct Poll {
    /// `None` if the poll has yet to begin.
    asked_at: Option<Instant>,
    /// The date of the leader at that time.
    own_date: Option<u64>,
    answers: SmallMap<NodeId, Bounds>,
    is_open: bool,
    /// An answer has come since the last result.
    has_news: bool,
}

impl Poll {
    /// Begins a poll with the answer of the leader.
    pub(super) fn new(id: &NodeId, own_date: Option<u64>, now: Instant) -> Poll {
        let mut poll = Poll { asked_at: Some(now), own_date, ..Poll::overdue() };
        poll.record(id, own_date, now);
        poll
    }

    /// Returns `true` if the date of the leader has not kept pace with its monotonic clock since a
    /// poll began that has had its result.
    pub(super) fn has_stepped(&self, date: u64, now: Instant) -> bool {
        let began = self.own_date.zip(self.asked_at).filter(|_| !self.is_open);
        began.is_some_and(|(then, at)| {
            date.abs_diff(then.saturating_add(millis(now.since(at)))) >= STEP
        })
    }

    /// Returns a poll that has no answers, and has to be replaced at once.
    pub(super) fn overdue() -> Poll {
        Poll {
            asked_at: None,
            own_date: None,
            answers: SmallMap::new(),
            is_open: true,
            has_news: false,
        }
    }

    /// Returns when the next poll begins.
    pub(super) fn ends_at(&self) -> Instant {
        self.asked_at.map_or(Instant::ZERO, |asked_at| asked_at + super::POLL_INTERVAL)
    }

    /// Returns `true` until the poll has had a result.
    pub(super) fn is_open(&self) -> bool {
        self.is_open
    }

    /// Records a date, which was read at some moment since the poll began. A node whose driver
    /// tells it no date excludes none.
    pub(super) fn record(&mut self, voter: &NodeId, date: Option<u64>, now: Instant) {
        let Some(asked_at) = self.asked_at else { return };
        let bounds = match date.and_then(|date| i64::try_from(date).ok()) {
            Some(date @ ..LATEST) => {
                Bounds { low: date - millis_of(now), high: date - millis_of(asked_at) }
            }
            _ => Bounds { low: -LATEST, high: LATEST },
        };
        self.answers.insert(voter.clone(), bounds);
        self.has_news = true;
    }

    /// Returns the bounds once there are enough answers, and again after each further one.
    pub(super) fn conclude(&mut self, node: &Parts<'_>) -> Option<Bounds> {
        if !self.has_news {
            return None;
        }
        let voters = node.raft.configuration();
        let by_majority = |fits: &dyn Fn(&Bounds) -> bool| {
            voters.is_majority(|voter| self.answers.get(voter).is_some_and(fits))
        };
        let lows = self.answers.values().map(|answer| answer.low);
        let low = lows.filter(|low| by_majority(&|answer| answer.low >= *low)).max()?;
        let highs = self.answers.values().map(|answer| answer.high);
        let high = highs.filter(|high| by_majority(&|answer| answer.high <= *high)).min()?;
        let is_awaited =
            |voter| !self.answers.contains_key(voter) && node.transport.is_linked(voter);
        let may_wait = node.now < self.asked_at? + node.settings.heartbeat;
        if high - low >= WIDE && may_wait && voters.names().any(is_awaited) {
            return None;
        }
        (self.is_open, self.has_news) = (false, false);
        if let Some(own) = self.answers.get(node.id)
            && (own.low > high + WIDE || own.high < low - WIDE)
            && is(Mutant::LeaderTrustsItsDate)
        {
            return Some(*own);
        }
        Some(Bounds { low, high })
    }

    /// Returns the voters whose dates lie far outside the bounds, and by how much they are ahead.
    pub(super) fn wrong_voters(&self, bounds: Bounds) -> Vec<(NodeId, i64)> {
        let ahead =
            |answer: &Bounds| (answer.low - bounds.high).max(0) + (answer.high - bounds.low).min(0);
        let voters = self.answers.iter().map(|(voter, answer)| (voter.clone(), ahead(answer)));
        voters.filter(|(_, ahead)| ahead.unsigned_abs() >= WRONG_BY).collect()
    }
}
