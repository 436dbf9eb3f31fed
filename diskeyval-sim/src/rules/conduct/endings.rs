//! A5: when a replica that ends may cost the cluster a copy. This is the table "Ending" of
//! `discovery-rules.md`, applied to the true processes.
//!
//! A replica may lose its vote without a successor once it is *overdue*, and may take its vote away
//! once it has been *quiet* for `handoverMs`. Progress of a copy, which can only postpone both, is
//! left out. An excuse belongs to one process.

use core::time::Duration;

use diskeyval_core::Instant;

use crate::schedule::variants::Grace;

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
    /// It votes, and its log names a successor whose process runs or is paused, has room, and does
    /// not end.
    pub(crate) has_successor: bool,
    /// It reaches such a successor, and a majority of the voters.
    pub(crate) reaches_successor: bool,
    /// It reaches a majority of voters that stay or last.
    pub(crate) reaches_majority_that_stays: bool,
    /// It has had the time to learn that all other voters end, and take their data with them.
    pub(crate) knows_that_all_go: bool,
    /// Another voter has started again, and stays.
    pub(crate) has_restarted_voter: bool,
}

/// The time without a successor.
#[derive(Clone, Copy, Debug, Hash)]
struct Quiet {
    since: Instant,
    /// Since when the process has had a successor.
    successor_since: Option<Instant>,
}

impl Quiet {
    /// Returns the longest quiet that the process can have measured. It may overlook a successor
    /// that has come less than `election_timeout` ago, and looks at its successors only from time
    /// to time.
    fn turn(
        &mut self,
        clock: Instant,
        has_successor: bool,
        election_timeout: Duration,
    ) -> Duration {
        self.successor_since = has_successor.then(|| self.successor_since.unwrap_or(clock));
        if self.successor_since.is_some_and(|since| clock.since(since) >= election_timeout) {
            self.since = clock;
        }
        clock.since(self.since) + election_timeout / 2
    }
}

/// A process that was asked to end. The times are those of its own clock.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct Ending {
    began: Instant,
    quiet: Quiet,
    /// The same, if only the successors count that the process reaches.
    silence: Quiet,
    has_seen_all_go: bool,
    /// The leader may remove it, and other temporary voters that end, without a successor.
    pub(crate) may_be_overdue: bool,
    /// It may stop as a voter.
    pub(crate) may_give_up: bool,
}

impl Ending {
    pub(crate) fn new(began: Instant) -> Ending {
        let quiet = Quiet { since: began, successor_since: None };
        Ending {
            began,
            quiet,
            silence: quiet,
            has_seen_all_go: false,
            may_be_overdue: false,
            may_give_up: false,
        }
    }

    /// Returns whether the deadline has come, from which a silent successor no longer counts.
    pub(crate) fn is_past_deadline(&self, clock: Instant, grace: Grace) -> bool {
        clock.since(self.began) >= grace.deadline()
    }

    /// The process takes a turn.
    pub(crate) fn turn(
        &mut self,
        clock: Instant,
        around: Surroundings,
        grace: Grace,
        election_timeout: Duration,
    ) {
        let is_past_deadline = self.is_past_deadline(clock, grace);
        let counts = around.is_temporary && around.has_successor && !is_past_deadline;
        let quiet = self.quiet.turn(clock, counts, election_timeout);
        let silence = self.silence.turn(clock, around.reaches_successor, election_timeout);
        self.has_seen_all_go =
            (self.has_seen_all_go || around.knows_that_all_go) && !around.has_restarted_voter;
        let minority_quiet = MINORITY_QUIET.min(grace.handover / 2);
        let overdue_after = match around.rest {
            Rest::Nobody if around.is_temporary => Duration::MAX,
            Rest::Minority if around.is_temporary => minority_quiet,
            Rest::Nobody | Rest::Minority | Rest::Majority => grace.handover / 2,
        };
        let hurries =
            around.is_temporary && !around.reaches_majority_that_stays && !self.has_seen_all_go;
        self.may_be_overdue |=
            is_past_deadline || quiet >= overdue_after || hurries && silence >= minority_quiet;
        self.may_give_up |= quiet >= grace.handover;
    }
}
