//! Rule 1: a voter stays until it is replaced.
//!
//! A member *ends* when its process is asked to stop. Its *successor* is the replica that takes its vote. The data of a
//! *temporary* voter disappears with it, and that of a *lasting* voter stays in its directory.
//!
//! - A member that ends takes part until it is removed. It gives up after `handoverMs` in which no successor has made progress.
//! - For a temporary voter, no time counts as without progress while a successor could still get its data. Reports of progress
//!   need a leader, and wait on narrow links.
//! - A voter with a lasting directory keeps its vote for [`STOP_TOGETHER`]. Then it may stop as a voter, if nobody can succeed it
//!   and the lasting voters that stay are a majority.
//! - A voter is overdue after half of `handoverMs` without progress, or the same time before the platform kills it. Then
//!   the leader removes the temporary voters that end, if another voter remains. Until then, the cluster survives the loss
//!   of that other voter instead.

mod progress;
#[cfg(test)]
mod tests;

use alloc::vec::Vec;
use core::time::Duration;

use super::ranking::{Health, Observed, Roles, has_majority, is_among};
use crate::mutants::{Mutant, is, mutate};
use crate::small::SmallSort;
use crate::types::Instant;
pub(crate) use progress::{CatchUps, ProgressSample};

/// If all replicas stop within this time, the same voters are needed at the next start.
pub(crate) const STOP_TOGETHER: Duration = Duration::from_millis(1500);

/// How a node ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Departure {
    /// It waits for a successor.
    End,
    /// Its program wants it removed, also without a successor.
    Leave,
}

/// What the members know of a node that ends.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct Notice {
    pub(crate) departure: Departure,
    /// When the node first announced that it ends.
    pub(crate) since: Instant,
    /// It has waited for too long, or will soon be killed.
    pub(crate) is_overdue: bool,
}

/// What a node that ends knows of its cluster.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Situation {
    /// Its leases are still ending, which needs a membership.
    pub(crate) is_busy: bool,
    /// No majority can depend on it: it is no member, or it is the only node that there can be.
    pub(crate) is_free: bool,
    /// Waiting would gain nothing ([`Voters::can_spare`]).
    pub(crate) can_be_spared: bool,
    /// Its data goes with it, and a successor could get that data: the successor is linked, stays and has room, and a majority is linked.
    pub(crate) is_awaited: bool,
}

/// What a member knows of the voters, without asking the leader.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Voters {
    /// The configured number of voters.
    pub(crate) wanted: usize,
    /// The current number of voters.
    pub(crate) present: usize,
    /// The number of voters that are linked, are not ending, and have lasting directories.
    pub(crate) lasting_and_staying: usize,
    /// A replica runs that neither votes nor ends.
    pub(crate) may_have_successor: bool,
}

impl Voters {
    /// Returns `true` if a voter that ends may stop with its vote.
    pub(crate) fn can_spare(self, departure: Departure, is_temporary: bool) -> bool {
        if departure != Departure::End || is_temporary {
            return false;
        }
        let has_surplus = self.present > self.wanted;
        mutate!(has_surplus, SurplusVoterStays => false);
        if has_surplus {
            return false;
        }
        let may_have_successor = self.may_have_successor;
        mutate!(may_have_successor, ReleasesBeforeProbes => false);
        if may_have_successor {
            return false;
        }
        let majority_stays = self.lasting_and_staying > self.present / 2;
        mutate!(majority_stays, NeededVoterGivesUp => true);
        majority_stays
    }
}

/// What a node that ends does next. The texts describe the decision for the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Send the notice to the members.
    Notify,
    /// Keep running.
    Stay(&'static str),
    /// Stop the node.
    Stop(&'static str),
}

/// The handover of this node.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Handover {
    pub(crate) departure: Departure,
    /// The notice that was last sent to the members.
    pub(crate) notice: Option<Notice>,
    /// `handoverMs`: how long the node waits without progress.
    timeout: Duration,
    /// When the node becomes overdue despite any progress, because the platform will soon kill it.
    overdue_at: Instant,
    /// When a successor last made progress, or the handover began.
    progress_at: Instant,
    /// Since when no successor has been waiting for this node's data. `None` while one is ([`Situation::is_awaited`]).
    unawaited_since: Option<Instant>,
    /// [`Step::Stay`] was returned, which happens only once.
    has_reported_stay: bool,
}

impl Handover {
    /// Begins a handover. `grace` is the time from `began` until the platform kills the process.
    pub(crate) fn new(departure: Departure, began: Instant, timeout: Duration, grace: Duration) -> Handover {
        mutate!(grace, GraceIgnored => timeout, GraceNeverEnds => grace * 100);
        Handover {
            departure,
            notice: None,
            timeout,
            overdue_at: began + grace.saturating_sub(timeout.min(grace) / 2),
            progress_at: began,
            unawaited_since: Some(began),
            has_reported_stay: false,
        }
    }

    /// Records that a successor has made progress, which restarts the timeout.
    pub(crate) fn record_progress(&mut self, now: Instant) {
        if is(Mutant::FixedDeadline) {
            return;
        }
        self.progress_at = now;
    }

    /// Returns the next step that is due.
    pub(crate) fn step(&mut self, now: Instant, situation: Situation) -> Option<Step> {
        // The time for new links begins when this node notices the loss, which a pause of its own may have caused.
        let is_awaited = situation.is_awaited && self.departure == Departure::End;
        mutate!(is_awaited, LastHolderGivesUp => false);
        if is_awaited {
            self.unawaited_since = None;
        } else if self.unawaited_since.is_none() {
            self.unawaited_since = Some(now);
        }
        let without_progress = now.since(self.progress_at);
        let waited_in_vain = without_progress.min(now.since(self.unawaited_since.unwrap_or(now)));
        let is_overdue = self.notice.is_some_and(|notice| notice.is_overdue)
            || now >= self.overdue_at
            || waited_in_vain >= self.timeout / 2;
        mutate!(is_overdue, AwaitedVoterIsOverdue => is_overdue || without_progress >= self.timeout / 2);
        mutate!(is_overdue, EarlyRemoval => true);
        match self.notice {
            None if situation.is_busy => None,
            Some(notice) if notice.is_overdue == is_overdue => {
                if situation.is_free {
                    Some(Step::Stop("stops, since no other member counts on it"))
                } else if situation.can_be_spared && now.since(notice.since) >= STOP_TOGETHER {
                    Some(Step::Stop("stops as a member, since it has no successor"))
                } else if without_progress < self.timeout {
                    None
                } else if waited_in_vain >= self.timeout {
                    Some(Step::Stop("stops as a member, since it was not replaced in time"))
                } else if situation.is_awaited && !self.has_reported_stay {
                    self.has_reported_stay = true;
                    let why = "stays although its successor makes no progress, since its data would go with it: check that successor";
                    Some(Step::Stay(why))
                } else {
                    None
                }
            }
            previous => {
                let since = previous.map_or(now, |notice| notice.since);
                self.notice = Some(Notice { departure: self.departure, since, is_overdue });
                Some(Step::Notify)
            }
        }
    }
}

impl Roles {
    /// Returns the next voters: `next`, and the ending voters that have to stay.
    pub(super) fn with_ending_voters<'r>(&'r self, mut next: Vec<&'r Observed>) -> Vec<&'r Observed> {
        let mut ending: Vec<&Observed> =
            self.present_voters().filter(|voter| voter.departure.is_some() && voter.is_going()).collect();
        ending.small_sort_by_key(|voter| {
            (voter.health > Health::Lagging, voter.profile.is_temporary, !voter.is_leader)
        });
        // Voters that all stop together keep their votes, also surplus ones.
        let has_staying_voter =
            next.iter().any(|voter| voter.departure.is_none() && voter.health <= Health::Near);
        let wanted = self.voters;
        mutate!(wanted, SurplusVoterStays => wanted.max(self.present_voters().count()));
        let missing = if has_staying_voter { wanted.saturating_sub(next.len()) } else { usize::MAX };
        next.extend(ending.iter().filter(|voter| voter.departure == Some(Departure::End)).take(missing));

        let ends_with_its_data = |voter: &Observed| voter.departure.is_some() && voter.profile.is_temporary;
        let removes_temporary = self.present_voters().any(|voter| voter.is_overdue)
            && self.present_voters().any(ends_with_its_data);
        mutate!(removes_temporary, TemporaryStaysMember => false);
        if removes_temporary {
            let mut remaining: Vec<&Observed> =
                next.iter().copied().filter(|voter| !ends_with_its_data(voter)).collect();
            // This is the last moment at which a majority can do without the voters that do not answer.
            let answers = |voter: &&Observed| voter.health <= Health::Lagging;
            if remaining.iter().copied().filter(answers).count() <= remaining.len() / 2
                && !self.has_new_leader
            {
                remaining.retain(answers);
            }
            if has_majority(&remaining) {
                return remaining;
            }
        }
        // The last voter has to stay, and so do the voters without which the others are no majority.
        let max_voters = self.voters.max(self.present_voters().count());
        for voter in ending {
            if !has_majority(&next) && !is_among(&next, voter) && next.len() < max_voters {
                next.push(voter);
            }
        }
        next
    }
}
