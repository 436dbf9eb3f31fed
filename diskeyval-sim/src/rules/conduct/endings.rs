//! A5: when a replica that ends may cost the cluster a copy. This is the table "Ending" of `discovery-rules.md`, applied to the true
//! processes.
//!
//! A replica may lose its vote without a successor once it is *overdue*, and may take its vote away once it has been *quiet* for
//! `handoverMs`. Progress of a copy, which can only postpone both, is left out. An excuse belongs to one process.

use core::time::Duration;

use diskeyval_core::Instant;

use crate::schedule::steps::Grace;

/// The longest quiet after which a temporary voter is overdue, if the rest is a minority.
const MINORITY_QUIET: Duration = Duration::from_secs(5);

/// The voters that stay or last, beside a voter that ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rest {
    Majority,
    Minority,
    Nobody,
}

/// What is true in a turn of a replica that ends.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Surroundings {
    pub(crate) is_temporary: bool,
    pub(crate) rest: Rest,
    /// It votes, and its log names a successor whose process runs or is paused, has room, and does not end.
    pub(crate) has_successor: bool,
}

/// A process that was asked to end. The times are those of its own clock.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct Ending {
    began: Instant,
    quiet_since: Instant,
    /// Since when it has had a successor.
    successor_since: Option<Instant>,
    /// The leader may remove it, and other temporary voters that end, without a successor.
    pub(crate) may_be_overdue: bool,
    /// It may stop as a voter.
    pub(crate) may_give_up: bool,
}

impl Ending {
    pub(crate) fn new(began: Instant) -> Ending {
        Ending { began, quiet_since: began, successor_since: None, may_be_overdue: false, may_give_up: false }
    }

    /// Returns whether the deadline has come, from which a silent successor no longer counts.
    pub(crate) fn is_past_deadline(&self, clock: Instant, grace: Grace) -> bool {
        clock.since(self.began) >= grace.deadline()
    }

    /// The process takes a turn. It may overlook a successor that has come less than `election_timeout` ago.
    pub(crate) fn turn(
        &mut self,
        clock: Instant,
        around: Surroundings,
        grace: Grace,
        election_timeout: Duration,
    ) {
        let is_past_deadline = self.is_past_deadline(clock, grace);
        let counts = around.is_temporary && around.has_successor && !is_past_deadline;
        self.successor_since = counts.then(|| self.successor_since.unwrap_or(clock));
        if self.successor_since.is_some_and(|since| clock.since(since) >= election_timeout) {
            self.quiet_since = clock;
        }
        // The process looks at its successors only from time to time.
        let quiet = clock.since(self.quiet_since) + election_timeout / 2;
        let overdue_after = match around.rest {
            Rest::Nobody if around.is_temporary => Duration::MAX,
            Rest::Minority if around.is_temporary => MINORITY_QUIET.min(grace.handover / 2),
            Rest::Nobody | Rest::Minority | Rest::Majority => grace.handover / 2,
        };
        self.may_be_overdue |= is_past_deadline || quiet >= overdue_after;
        self.may_give_up |= quiet >= grace.handover;
    }
}
