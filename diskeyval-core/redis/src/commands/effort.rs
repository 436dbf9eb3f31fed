//! Measures the work of a request, so that a long one does not hold up the other clients.
//!
//! A request first runs between those of other clients. If it takes too long for that, it has had
//! no effect, and begins again on another thread. Commands estimate their work in *steps* of about
//! a nanosecond. The clock, which is read only now and then, catches what the estimates miss.

use core::time::Duration;

use diskeyval_proto::Instant;

use super::pubsub::Topic;
use super::shared::Clock;
use crate::protocol::{Failure, glob};

/// The steps of a command, of each of its arguments, and of each key or field that it lists.
pub(crate) const COMMAND: usize = 500;
pub(super) const WORD: usize = 200;
pub(super) const ITEM: usize = 50;

/// So many bytes are copied in one step.
pub(super) const BYTES_PER_STEP: usize = 16;

/// What one client may take at once, while others wait.
pub(crate) const TURN: usize = 10_000_000;
const TURN_TIME: Duration = Duration::from_millis(25);

/// What a request may take on the other thread, for which other long requests wait.
const MAX_TIME: Duration = Duration::from_secs(10);

/// The steps between two readings of the clock.
const CHECK_EVERY: usize = 50_000;

/// The error of an interrupted command. No client gets it.
const INTERRUPTED: &str = "ERR the request was interrupted";

/// Why a whole request has ended without an effect.
#[derive(Clone, Copy, Debug)]
pub(super) enum Interrupt {
    /// It takes too long to run between the requests of other clients.
    NeedsThread,
    /// It needs to know the subscribers of the other nodes.
    NeedsSurvey,
    /// The time of its scripts is over, perhaps because the machine is slow or was paused.
    #[cfg_attr(not(feature = "scripts"), expect(dead_code, reason = "there are no scripts"))]
    OutOfTime,
    /// It has taken [`MAX_TIME`].
    TooLong,
}

impl Interrupt {
    /// Returns the reply to the request. `None`: it runs again.
    pub(super) fn refusal(self) -> Option<Failure> {
        match self {
            Interrupt::NeedsThread | Interrupt::NeedsSurvey => None,
            Interrupt::OutOfTime => Some(
                "TRYAGAIN the request has no effect: its scripts took more than a second on this \
                 machine"
                    .into(),
            ),
            Interrupt::TooLong => Some(
                "ERR the request has no effect: it takes more than 10 seconds. Ask for less at \
                 once"
                    .into(),
            ),
        }
    }
}

/// The work of the present request.
#[derive(Debug, Default)]
pub(crate) struct Effort {
    clock: Option<Clock>,
    has_thread: bool,
    steps: usize,
    /// The steps at the last check.
    checked: usize,
    deadline: Option<Instant>,
    /// It stays until the next request, even if a script catches the error.
    pub(super) interrupt: Option<Interrupt>,
    /// The survey that the request lacks.
    pub(crate) lacked_survey: Option<Topic>,
}

impl Effort {
    pub(super) fn new(clock: Option<Clock>, has_thread: bool) -> Effort {
        Effort { clock, has_thread, ..Effort::default() }
    }

    /// Begins the next request.
    pub(crate) fn begin(&mut self) {
        (self.steps, self.checked, self.deadline, self.interrupt) = (0, 0, None, None);
        self.lacked_survey = None;
    }

    pub(crate) fn steps(&self) -> usize {
        self.steps
    }

    pub(crate) fn is_interrupted(&self) -> bool {
        self.interrupt.is_some()
    }

    /// Interrupts a request that lacks a survey. Returns the error with which its command ends.
    pub(super) fn wait_for_survey(&mut self, topic: Topic) -> Failure {
        if !self.is_interrupted() {
            (self.interrupt, self.lacked_survey) = (Some(Interrupt::NeedsSurvey), Some(topic));
        }
        INTERRUPTED.into()
    }

    /// Counts work that cannot be interrupted.
    pub(crate) fn note(&mut self, steps: usize) {
        self.steps = self.steps.saturating_add(steps);
    }

    /// Counts work. After an error, the command has to return.
    #[inline]
    pub(super) fn charge(&mut self, steps: usize) -> Result<(), Failure> {
        self.note(steps);
        if self.steps - self.checked < CHECK_EVERY { Ok(()) } else { self.check() }
    }

    /// Interrupts a request before work that would not fit into its turn, so that none is done
    /// twice.
    pub(super) fn foresee(&mut self, steps: usize) -> Result<(), Failure> {
        if self.has_thread || self.steps.saturating_add(steps) <= TURN {
            Ok(())
        } else {
            self.charge(steps)
        }
    }

    /// Returns whether a text fits a pattern.
    pub(super) fn matches(&mut self, pattern: &[u8], text: &[u8]) -> Result<bool, Failure> {
        glob::try_match(pattern, text, |bytes| self.charge(2 * bytes))
    }

    #[cold]
    fn check(&mut self) -> Result<(), Failure> {
        let time = if self.has_thread { MAX_TIME } else { TURN_TIME };
        let now = self.clock.as_ref().map(Clock::now);
        let is_late = now.is_some_and(|now| now > *self.deadline.get_or_insert(now + time));
        self.interrupt = self.interrupt.or(match self.has_thread {
            true => is_late.then_some(Interrupt::TooLong),
            false => (is_late || self.steps > TURN).then_some(Interrupt::NeedsThread),
        });
        if self.is_interrupted() {
            return Err(INTERRUPTED.into());
        }
        // On the other thread only the time counts, and the steps could overflow.
        self.steps = if self.has_thread { 0 } else { self.steps };
        self.checked = self.steps;
        Ok(())
    }
}
