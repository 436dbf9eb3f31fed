//! What a simulated process gets from its operating system: the time of day, random numbers,
//! signals, and a scheduler that may be slow.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_proto::{Doubt, Instant, Read, Refusal, Ticket, Versioned};
use xxhash_rust::xxh3::xxh3_128;

use crate::api::handle::Promise;
use crate::api::signals::Receiver;
use crate::driver::turns::Answered;

/// A read that a handle has answered without the driver: the key, the freshness that was asked for,
/// and the result.
pub type LocalRead = (Bytes, Read, Option<Versioned>);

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
    pub(crate) delayed: Vec<(Instant, Answered<Promise>)>,
    /// The rare outcomes that calls can have now.
    pub rare: Vec<Rare>,
    /// What the program has got of these, as sentences without a subject.
    pub rare_outcomes: Vec<String>,
    /// The writes that end as unknown, although they take their course.
    pub doubts: BTreeMap<Ticket, Doubt>,
    /// Why a call was refused as invalid before it reached the driver.
    pub invalid_call: Option<Refusal>,
    /// The reads that needed no message.
    pub(crate) local_reads: Vec<LocalRead>,
    /// Whether the simulator runs tasks in this process, and so also those of
    /// [`Context::take_ending`](crate::simulation::Context::take_ending).
    pub runs_tasks: bool,
    /// `None`: the process has no handler.
    pub(crate) signals: Option<Arc<Receiver>>,
    /// What the library has to begin.
    pub(crate) ending: Option<Ending>,
}

/// An outcome that the manual allows, and that would take much load or data to occur by itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Rare {
    /// A call is refused for a reason that passes.
    Refusal,
    /// A write ends as unknown, with or without an effect.
    Doubt,
    /// A write of new keys is refused at the quota.
    FullQuota,
    /// A scan has several pages.
    ShortPage,
    /// A reader of events gets `Lagged` in the place of a change.
    LostEvent,
    /// The function of a transaction runs again, or the transaction gives up.
    Conflict,
}

/// Work that a real process does on the thread for signals, or on that of its control socket.
pub(crate) enum Ending {
    KeepSignal(Arc<Receiver>),
    ShutDown,
    /// The program has asked for the end while it holds locks.
    StopAfterHolders,
}

/// Who takes a signal.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Signalled {
    /// The process dies.
    Nobody,
    /// The node has to be shut down.
    Library,
    /// The process stops its node by itself.
    Program,
}

impl System {
    /// Returns the next random number.
    pub fn random(&mut self) -> u128 {
        self.random = xxh3_128(&self.random.to_le_bytes());
        self.random
    }

    /// Returns how long the next answer takes to its task. Most answers are not delayed, and
    /// overtake the others.
    pub(crate) fn draw_delay(&mut self) -> Option<Duration> {
        let [chance, share, ..] =
            (!self.longest_delay.is_zero()).then(|| self.random().to_le_bytes())?;
        (chance % 3 == 0).then(|| self.longest_delay * u32::from(share) / 255)
    }

    /// Returns a random number if a call has this outcome. Some calls always succeed, so that a
    /// loop without a pause ends.
    pub fn draw(&mut self, rare: Rare) -> Option<usize> {
        let [chance, number, ..] =
            self.rare.contains(&rare).then(|| self.random().to_le_bytes())?;
        let quarters = if matches!(rare, Rare::ShortPage | Rare::FullQuota) { 3 } else { 1 };
        (chance % 4 < quarters).then_some(number.into())
    }

    pub(crate) fn stop_after_holders(&mut self) {
        // A shutdown that is due waits for the holders, too.
        if !matches!(self.ending, Some(Ending::ShutDown)) {
            self.ending = Some(Ending::StopAfterHolders);
        }
    }

    /// Lets the library stop the node, as a signal does.
    pub fn shut_down(&mut self) {
        self.ending = Some(Ending::ShutDown);
    }
}
