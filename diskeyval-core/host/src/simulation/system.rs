//! What a simulated process gets from its operating system: the time of day, random numbers, signals, and a scheduler that may be slow.

use std::sync::{Arc, Weak};
use std::time::Duration;

use diskeyval_proto::Instant;
use xxhash_rust::xxh3::xxh3_128;

use super::LocalRead;
use crate::{Answered, Promise};

/// The operating system of one process. The simulator sets the public fields.
#[derive(Default)]
pub struct System {
    /// Counts from 1970.
    pub time_of_day: Duration,
    /// The last random number, from which the next one follows.
    pub random: u128,
    /// A task may get an answer so much later than its node has it.
    pub longest_delay: Duration,
    /// Those answers, with their times.
    pub(super) delayed: Vec<(Instant, Answered<Promise>)>,
    /// The reads that needed no message.
    pub(crate) local_reads: Vec<LocalRead>,
    pub(crate) has_signal_handler: bool,
    pub(crate) has_signal: bool,
    /// Shared by the futures that wait for a signal.
    signal_waiters: Weak<()>,
}

/// Who takes a signal.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Signalled {
    /// The process dies.
    Nobody,
    /// The node has to be stopped.
    Library,
    /// The program stops its node.
    Program,
}

impl System {
    /// Returns the next random number.
    pub fn random(&mut self) -> u128 {
        self.random = xxh3_128(&self.random.to_le_bytes());
        self.random
    }

    /// Returns how long the next answer takes to its task. Most answers are not delayed, and overtake the others.
    pub(super) fn draw_delay(&mut self) -> Option<Duration> {
        let [chance, share, ..] = (!self.longest_delay.is_zero()).then(|| self.random().to_le_bytes())?;
        (chance % 3 == 0).then(|| self.longest_delay * u32::from(share) / 255)
    }

    /// Notes that the program waits for a signal, until the result is dropped.
    pub(crate) fn wait_for_signal(&mut self) -> Arc<()> {
        let waiter = self.signal_waiters.upgrade().unwrap_or_default();
        self.signal_waiters = Arc::downgrade(&waiter);
        waiter
    }

    pub(super) fn signal(&mut self) -> Signalled {
        self.has_signal = self.signal_waiters.strong_count() > 0;
        match (self.has_signal, self.has_signal_handler) {
            (true, _) => Signalled::Program,
            (false, true) => Signalled::Library,
            (false, false) => Signalled::Nobody,
        }
    }
}
