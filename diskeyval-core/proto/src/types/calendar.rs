//! What ties the replicated time to the date. All numbers are milliseconds.
//!
//! A leader finds them (`engine/state/dates.rs`), and writes them into the log.

use serde::{Deserialize, Serialize};

/// The date at a replicated time is that time plus `epoch`. It may be up to `doubt` later.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Calendar {
    pub(crate) epoch: i64,
    pub(crate) doubt: u64,
}

impl Calendar {
    /// Returns the date at a replicated time.
    pub(crate) fn date_at(self, time: u64) -> u64 {
        time.saturating_add_signed(self.epoch)
    }

    /// Returns the latest date that it can be at a replicated time.
    pub(crate) fn latest_at(self, time: u64) -> u64 {
        self.date_at(time).saturating_add(self.doubt)
    }

    /// Returns the replicated time at a date.
    pub(crate) fn time_at(self, date: u64) -> u64 {
        date.saturating_sub_signed(self.epoch)
    }
}

/// The content of an entry that sets the calendar.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Date {
    /// The replicated time from this entry on.
    pub(crate) time: u64,
    /// The part of `time` that no leader has counted. Keys age by it, and leases do not.
    pub(crate) aged: u64,
    pub(crate) calendar: Calendar,
}
