//! The time of the cluster, counted on by the local clock. Such an estimate only says when to ask
//! again: nothing is due by it.

use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::{Error, Expect, Op, Timestamp};

use super::Store;
use super::waiting::PAUSE;

/// The local clock may be slow, or may have stood still. So no estimate is trusted for longer.
const LONGEST_WAIT: Duration = Duration::from_hours(1);

/// A time that the cluster has answered, between two moments of the local clock.
#[derive(Clone, Copy, Debug)]
pub(super) struct Reading {
    pub(super) time: Timestamp,
    pub(super) asked_at: Duration,
    pub(super) answered_at: Duration,
}

impl Reading {
    /// Asks the cluster.
    pub(super) async fn take(store: &Store) -> Result<Reading, Error> {
        let asked_at = store.now();
        Ok(Reading::new(store, store.cluster_time().await?, asked_at))
    }

    /// Asks the cluster, and is refused unless this process may write the key. The first reading
    /// finishes an upgrade, which a part that cannot work must not do. The key stays as it is.
    pub(super) async fn take_as_writer_of(store: &Store, key: Bytes) -> Result<Reading, Error> {
        let asked_at = store.now();
        let result = store.batch([Op::now(), Op::delete(key).only_if(Expect::Absent)]).await?;
        Ok(Reading::new(store, result.time().unwrap_or_default(), asked_at))
    }

    /// Wraps a time that has arrived just now.
    pub(super) fn new(store: &Store, time: Timestamp, asked_at: Duration) -> Reading {
        Reading { time, asked_at, answered_at: store.now() }
    }

    /// Returns the earliest time that the cluster should have now.
    pub(super) fn at_least(&self, now: Duration) -> Timestamp {
        self.time + now.saturating_sub(self.answered_at)
    }

    /// Returns the time that a request should find which is sent now.
    pub(super) fn predicted(&self, now: Duration) -> Timestamp {
        self.time + now.saturating_sub(self.asked_at)
    }

    /// Returns how long to wait before the cluster is asked whether a date has come. A time that
    /// stands still is asked for only after a pause.
    pub(super) fn wait_for(&self, date: Timestamp, now: Duration) -> Duration {
        (self.answered_at + date.since(self.time).clamp(PAUSE, LONGEST_WAIT)).saturating_sub(now)
    }
}
