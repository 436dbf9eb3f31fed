//! The faults under which the tasks of a program run at the moment.

use core::time::Duration;

use diskeyval_host::simulation::Rare;
use diskeyval_proto::internal::{SmallMap, SmallSet};

use super::Place;
use crate::trace::observe::Time;

/// When each run begins, in seconds from 1970: 2030-01-01.
const BEGINNING: u64 = 1_893_456_000;

/// The world sets these, each with the time of its end.
#[derive(Clone, Default, Hash)]
pub(crate) struct Conditions {
    /// The random numbers of all processes follow from this.
    pub(crate) seed: u64,
    /// Whether clocks differ by no more than locks allow.
    pub(crate) has_even_clocks: bool,
    pub(crate) slow_tasks: Option<(Time, Duration)>,
    pub(crate) drops_requests: Option<Time>,
    /// By how many seconds a time of day is ahead.
    pub(crate) wrong_times: SmallMap<Place, (Time, i64)>,
    pub(crate) has_versions: bool,
    /// The nodes that start with the second version of the program.
    pub(crate) deployed: SmallSet<usize>,
    /// The same for remote clients.
    pub(crate) deployed_clients: SmallSet<u64>,
    /// After so many writes of holders, one arrives late. Its sender is paused for so much longer
    /// than its lock lives.
    pub(crate) late_write: Option<(u32, Duration)>,
    pub(crate) hangs: SmallMap<Place, Time>,
    pub(crate) rare: SmallMap<Rare, Time>,
    /// The processes that outlive their nodes.
    pub(crate) ended_by_main: SmallSet<Place>,
    pub(crate) signalled: SmallSet<Place>,
    /// When a program has last ended its node although nobody had asked for that.
    pub(crate) ended_unasked: Option<Time>,
    pub(crate) sleeps: Option<Sleeps>,
    /// The nodes that a fault has hit. Only kept for the callers of the table of costs.
    pub(crate) hit: SmallSet<usize>,
}

/// The long sleeps of a test after the recovery. They do not count against its time.
#[derive(Clone, Copy, Debug, Default, Hash)]
pub(crate) struct Sleeps {
    /// The sum of those that have ended.
    pub(crate) ended: Duration,
    /// The length of the present one so far.
    pub(crate) present: Duration,
}

impl Conditions {
    /// A process has ended.
    pub(crate) fn forget(&mut self, place: Place) {
        self.hangs.remove(&place);
        self.signalled.remove(&place);
        self.ended_by_main.remove(&place);
    }

    pub(super) fn longest_delay(&self, now: Time) -> Duration {
        self.slow_tasks.filter(|(end, _)| now < *end).map_or_default(|(_, delay)| delay)
    }

    pub(crate) fn time_of_day(&self, place: Place, now: Time) -> Duration {
        let ahead = self
            .wrong_times
            .get(&place)
            .filter(|(end, _)| now < *end)
            .map_or_default(|(_, ahead)| *ahead);
        Duration::from_secs(BEGINNING.saturating_add_signed(ahead)) + now.since(Time(0))
    }
}
