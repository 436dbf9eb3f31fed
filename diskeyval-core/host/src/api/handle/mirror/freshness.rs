//! How stale a mirror is at most.
//!
//! A watch cannot tell a quiet cluster from a node that is cut off. So a linearizable read asks for
//! the latest revision now and then, once for all mirrors of a node or client. A copy that has
//! reached that revision has every write from before the read.

use std::time::Duration;

use diskeyval_proto::{Instant, Position};

/// The least time between two reads. A quiet watch takes longer, so each of its answers can begin
/// one.
const INTERVAL: Duration = Duration::from_millis(800);

/// The result of a read, and when the read began.
#[derive(Clone, Copy)]
pub(super) struct Reading {
    asked_at: Instant,
    position: Position,
}

/// The reads that all mirrors share.
#[derive(Default)]
pub(in crate::api) struct LatestRevision {
    asked_at: Instant,
    is_asking: bool,
    pub(super) reading: Option<Reading>,
}

impl LatestRevision {
    /// Returns `true` if the next read has to begin now.
    pub(super) fn begin_read(&mut self, now: Instant) -> bool {
        let is_due = !self.is_asking && now.since(self.asked_at) >= INTERVAL;
        if is_due {
            (self.asked_at, self.is_asking) = (now, true);
        }
        is_due
    }

    pub(super) fn end_read(&mut self, found: Option<Position>) {
        self.is_asking = false;
        self.reading =
            found.map(|position| Reading { asked_at: self.asked_at, position }).or(self.reading);
    }
}

/// What is known of one mirror.
pub(super) struct Freshness {
    as_of: Instant,
    /// The first reading that the copy has not reached. A copy that lags would never reach the
    /// latest one.
    target: Option<Reading>,
}

impl Freshness {
    pub(super) fn new(as_of: Instant) -> Freshness {
        Freshness { as_of, target: None }
    }

    /// Returns the time before which the copy at this position has every acknowledged write.
    pub(super) fn update(&mut self, position: Position, latest: Option<Reading>) -> Instant {
        let readings = self.target.take().into_iter().chain(latest);
        for reading in readings.filter(|reading| reading.position.cluster() == position.cluster()) {
            if reading.position.revision() <= position.revision() {
                // After a rollback, the copy does not reach an earlier target.
                (self.as_of, self.target) = (self.as_of.max(reading.asked_at), None);
            } else {
                self.target.get_or_insert(reading);
            }
        }
        self.as_of
    }
}

#[cfg(test)]
mod tests {
    use diskeyval_proto::ClusterId;
    use diskeyval_proto::internal::PositionExt;

    use super::*;

    #[test]
    fn a_copy_is_as_fresh_as_the_last_reading_that_it_has_reached() {
        let mut freshness = Freshness::new(Instant::from_nanos(5));
        let at = |cluster, revision| Position::new(Some(ClusterId(cluster)), revision);
        for (why, copy, (asked_at, position), as_of) in [
            ("read before the copy was made", 10, (1, at(1, 9)), 5),
            ("not reached", 10, (6, at(1, 20)), 5),
            ("it lags", 20, (7, at(1, 30)), 6),
            ("another cluster", 20, (8, at(2, 1)), 6),
            ("rolled back", 3, (9, at(1, 3)), 9),
        ] {
            let reading = Reading { asked_at: Instant::from_nanos(asked_at), position };
            assert_eq!(freshness.update(at(1, copy), Some(reading)).as_nanos(), as_of, "{why}");
        }
    }
}
