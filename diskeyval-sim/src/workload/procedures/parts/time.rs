//! H26: the time of the cluster never goes back, and keys end through an outage.

use core::time::Duration;
use std::collections::BTreeMap;

use diskeyval_core::{Error, Timestamp};

use super::Caller;
use crate::trace::observe::Rule;

/// A key may end so much later after an outage: the margin of the calendar, and an election.
const LATE: Duration = Duration::from_secs(3);

#[derive(Default)]
pub(super) struct Records {
    /// The latest time that any process was told.
    pub(super) latest: Timestamp,
    /// The bounds of the cluster's time less the real time, by all answers, in milliseconds.
    offset: Option<(u128, u128)>,
    /// Keys, with the real time at which they have ended at the latest.
    ends: BTreeMap<String, Duration>,
}

impl Records {
    /// Returns `true` if the cluster's time has kept pace with the real time so far.
    pub(super) fn is_steady(&self) -> bool {
        self.offset.is_none_or(|(low, high)| low <= high + 5)
    }
}

/// Returns the time of the cluster, and checks it.
pub(super) async fn read(caller: &Caller) -> Result<Timestamp, Error> {
    let (before, asked_at) = {
        let records = caller.records();
        (records.time.latest, records.now)
    };
    let time = caller.store.cluster_time().await?;
    if time < before {
        caller.blame(Rule::H26, &format!("reads the time {time:?} after {before:?} was read"));
    }
    let records = &mut *caller.records();
    let [low, high] =
        [records.now, asked_at].map(|at| u128::from(time.as_millis()) - at.as_millis());
    let (lowest, highest) = records.time.offset.unwrap_or((low, high));
    records.time.offset = Some((low.max(lowest), high.min(highest)));
    records.time.latest = records.time.latest.max(time);
    Ok(time)
}

pub(super) async fn call(caller: &mut Caller) -> Result<(), Error> {
    // This comes first, so that it is the first read of a process after an outage.
    look_for_ended_key(caller).await?;
    let ttl = Duration::from_secs(*caller.choices.pick(&[1, 3, 6, 20]));
    let key = format!("app/token/{}", caller.unique());
    caller.store.set_with(key.clone(), "v", ttl).await?;
    let end = caller.records().now + ttl;
    if ttl < Duration::from_secs(10) {
        caller.records().time.ends.insert(key, end);
    }
    let before = caller.records().time.latest;
    let time = read(caller).await?;
    caller.cover("parts: the time is read");
    caller.complete("time");
    if caller.records().may_stand_still && time == before {
        // Nothing becomes due until an operator resets the time.
        ["limiter", "queue", "every"].into_iter().for_each(|program| caller.complete(program));
    }
    Ok(())
}

async fn look_for_ended_key(caller: &Caller) -> Result<(), Error> {
    let ended = {
        let records = caller.records();
        let ended = records.time.ends.iter().filter(|(_, end)| **end + LATE < records.now);
        ended
            .max_by_key(|(_, end)| **end)
            .filter(|_| records.has_only_outages)
            .map(|(key, _)| key.clone())
    };
    let Some(key) = ended else { return Ok(()) };
    if caller.store.with_timeout(Duration::from_secs(6)).exists(key.clone()).await? {
        caller.blame(Rule::H26, &format!("finds {key} more than {LATE:?} after its end"));
    }
    caller.cover("parts: a key has ended in an outage");
    Ok(())
}
