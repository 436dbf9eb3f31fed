//! What runs short in the scenario `pressure`, and what happens meanwhile.

use core::time::Duration;

use super::plan::extra::ExtraSetting;

/// The seconds from SIGTERM to the kill that are enough for the slowest copies.
pub(crate) const LONG_GRACE: u32 = 1200;

/// A busy program lets its node run for about so long at a time.
pub(crate) const SLICE: Duration = Duration::from_millis(100);

/// The shortages of one machine. Zero is none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Shortages {
    pub(crate) nanos: u32,
    pub(crate) stall: Duration,
    pub(crate) uplink: u32,
    pub(crate) queue: u32,
    pub(crate) disk: u32,
}

impl Shortages {
    /// Returns those of the replicas whose number, from 1, is meant.
    pub(crate) fn of(settings: &[ExtraSetting], is_meant: impl Fn(u32) -> bool) -> Shortages {
        let (mut found, has) = (Shortages::default(), |replica| replica == 0 || is_meant(replica));
        for setting in settings {
            match *setting {
                ExtraSetting::SlowCpu { replica, nanos } if has(replica) => found.nanos = nanos,
                ExtraSetting::BusyHost { replica, stall } if has(replica) => found.stall = stall,
                ExtraSetting::Uplink { replica, rate, queue } if has(replica) => {
                    (found.uplink, found.queue) = (rate, queue)
                }
                ExtraSetting::DiskRate { replica, rate } if has(replica) => found.disk = rate,
                _ => {}
            }
        }
        found
    }

    /// Returns how long a machine needs to send or to store so many bytes of copies, and to take so
    /// many steps with other machines.
    pub(crate) fn explain(self, bytes: u32, steps: u32) -> Duration {
        let at =
            |rate: u32| Duration::from_secs(bytes.into()).checked_div(rate).unwrap_or_default();
        let work = Duration::from_nanos(u64::from(bytes) * u64::from(self.nanos));
        let stalls =
            u32::try_from(work.as_millis() / SLICE.as_millis()).expect("a short time") + steps;
        work + self.stall * stalls + at(self.uplink) + at(self.disk)
    }
}

/// The events.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rush {
    pub(crate) joiners: usize,
    pub(crate) drain: usize,
    /// The time from SIGTERM to the kill, which the replicas know.
    pub(crate) grace: Duration,
    pub(crate) expiry: u32,
    pub(crate) burst: bool,
}

impl Rush {
    pub(crate) fn of(settings: impl IntoIterator<Item = ExtraSetting>) -> Rush {
        let seconds = |count: u32| Duration::from_secs(count.into());
        let mut rush =
            Rush { joiners: 0, drain: 0, grace: seconds(LONG_GRACE), expiry: 0, burst: false };
        for setting in settings {
            match setting {
                ExtraSetting::Rush { joiners, expiry, burst } => {
                    rush = Rush { joiners: joiners as usize, expiry, burst, ..rush }
                }
                ExtraSetting::Drain { voters, grace } => {
                    rush = Rush { drain: voters as usize, grace: seconds(grace), ..rush }
                }
                _ => {}
            }
        }
        rush
    }
}
