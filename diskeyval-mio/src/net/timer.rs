//! Ends short waits of the driver by a timer that stays set.
//!
//! A busy leader always has a deadline within a millisecond or two, and nearly always wakes before
//! it. With a timeout, the kernel would set and cancel a hardware timer for each wait, which takes
//! a tenth of the time of a write in a virtual machine.

use std::io;
use std::os::fd::{AsRawFd, OwnedFd};
use std::time::{Duration, Instant};

use mio::unix::SourceFd;
use mio::{Interest, Registry, Token};
use rustix::time::{
    Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, timerfd_create,
    timerfd_settime,
};

/// Longer timeouts cost little: the kernel has an earlier timer of its own.
const SHORT: Duration = Duration::from_millis(10);

pub(super) struct Timer {
    fd: OwnedFd,
    /// When it fires, unless the poll has reported that.
    fires_at: Option<Instant>,
}

impl Timer {
    pub(super) fn new(registry: &Registry, token: Token) -> io::Result<Timer> {
        let fd = timerfd_create(
            TimerfdClockId::Monotonic,
            TimerfdFlags::CLOEXEC | TimerfdFlags::NONBLOCK,
        )?;
        registry.register(&mut SourceFd(&fd.as_raw_fd()), token, Interest::READABLE)?;
        Ok(Timer { fd, fires_at: None })
    }

    /// Returns the timeout for a wait of `span` at most. The wait may end earlier.
    pub(super) fn timeout(&mut self, span: Duration) -> Option<Duration> {
        if span.is_zero() || span >= SHORT {
            return Some(span);
        }
        // Like the timeout of a poll, the timer may be late by a millisecond.
        let now = Instant::now();
        if self.fires_at.is_none_or(|set| set > now + span + Duration::from_millis(1)) {
            let span = Duration::from_millis(span.subsec_nanos().div_ceil(1_000_000).into());
            let it_value = Timespec { tv_sec: 0, tv_nsec: span.subsec_nanos().into() };
            let once = Itimerspec { it_interval: Timespec::default(), it_value };
            if timerfd_settime(&self.fd, TimerfdTimerFlags::empty(), &once).is_err() {
                return Some(span);
            }
            self.fires_at = Some(now + span);
        }
        None
    }

    /// Notes that the poll has reported the timer.
    pub(super) fn fired(&mut self) {
        self.fires_at = None;
    }
}
