//! Rule 1: a voter stays until it is replaced.
//!
//! A member *ends* when its process is asked to stop. Its *successor* is the replica that takes its
//! vote. The data of a *temporary* voter disappears with it, and that of a *lasting* voter stays in
//! its directory.
//!
//! A member that ends takes part until the leader has removed it. Four terms decide when it gives
//! up:
//!
//! - The *deadline* is `handoverMs` before the platform kills the process, but no earlier than half
//!   of the grace.
//! - A *successor* is a learner or a new voter that has joined, has room, and does not end. Until
//!   the deadline it counts even if it is silent, since it may only be paused, but not if its port
//!   refuses connections. Afterwards it needs a link, and so does a majority. If there is no rest,
//!   a silent voter that is not known to end counts, too. If the rest is a minority, its voters
//!   that stay count once this node is overdue.
//! - The *quiet* is the time without a report of a successor's progress and, for a temporary voter,
//!   without a successor.
//! - The *rest* are the other voters that are linked, and stay or last.
//!
//! | The node | is overdue at the deadline, or after a quiet of | stops, unless it is removed |
//! |---|---|---|
//! | Nobody counts on it | | at once |
//! | Lasting, and it can be spared ([`Voters::can_spare`]) | | after [`STOP_TOGETHER`] |
//! | Any other lasting voter | half of `handoverMs` | after a quiet of `handoverMs` |
//! | Temporary, and the rest is a majority | half of `handoverMs` | the same |
//! | Temporary, and the rest is a minority | the same, but at most [`MINORITY_QUIET`] | the same |
//! | Temporary, and there is no rest | never | the same |
//!
//! If the rest is a minority, the *silence* decides when the voter is overdue: the quiet, with only
//! linked successors counted. A grace that is cut short would otherwise cost the majority. The
//! exception is a voter that has seen all voters end, and none of them return. Its rest consists of
//! successors, and the first of them would replace all voters.
//!
//! Once a voter is *overdue*, the leader removes the temporary voters that end, with or without
//! successors. Until then, the cluster survives the loss of the rest instead. A voter cannot take
//! that notice back, so it gives the notice only if the leader can act on it, or the kill is near.

mod progress;
#[cfg(test)]
mod tests;

use alloc::vec::Vec;
use core::time::Duration;

use super::ranking::{Health, Observed, Roles, has_majority, is_among};
use crate::mutants::{Mutant, is, mutate};
use crate::small::SmallSort;
use crate::types::{Instant, Stop};
pub(crate) use progress::{CatchUps, ProgressSample};

/// If all replicas stop within this time, the same voters are needed at the next start.
pub(crate) const STOP_TOGETHER: Duration = Duration::from_millis(1500);

/// The longest quiet of a temporary voter whose kill could take the majority. A machine that shuts
/// down may cut the grace to 10 s.
const MINORITY_QUIET: Duration = Duration::from_secs(5);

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
    /// `None` unless it is a voter whose data goes with it.
    pub(crate) temporary: Option<TemporaryVoter>,
}

/// Who could keep the data of a temporary voter that ends.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TemporaryVoter {
    pub(crate) successor: Successor,
    pub(crate) rest: Rest,
    /// All voters are temporary, and have announced that they end.
    pub(crate) all_voters_end: bool,
    /// A voter that was ending has started again, and stays.
    pub(crate) has_returned_voter: bool,
}

/// The best successor of a voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Successor {
    None,
    /// It has no link, or a majority has none.
    Silent,
    Linked,
}

/// The other voters that are linked, and stay or last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rest {
    None,
    Minority,
    Majority,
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

/// What a node that ends does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Send the notice to the members.
    Notify,
    /// Stop the node.
    Stop(Stop),
}

/// Measures the time without a successor.
#[derive(Clone, Copy, Debug, Hash)]
struct Wait {
    /// `None` while a successor counts.
    since: Option<Instant>,
}

impl Wait {
    /// Ends or begins the wait, and returns how long it has lasted.
    fn update(&mut self, now: Instant, has_successor: bool) -> Duration {
        if has_successor {
            self.since = None;
            return Duration::ZERO;
        }
        // The wait begins when this node notices the loss. A pause of its own may have broken its
        // links, and new ones take time.
        now.since(*self.since.get_or_insert(now))
    }

    fn restart(&mut self, now: Instant) {
        if let Some(since) = &mut self.since {
            *since = now;
        }
    }
}

/// The handover of this node.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Handover {
    pub(crate) departure: Departure,
    /// The notice that was last sent to the members.
    pub(crate) notice: Option<Notice>,
    /// `handoverMs`: the quiet after which the node stops.
    timeout: Duration,
    /// When the node becomes overdue in any case, because the platform will soon kill it.
    deadline: Instant,
    quiet: Wait,
    /// The quiet, with only linked successors counted.
    silence: Wait,
    /// All voters were temporary and ending at some time of this handover.
    has_seen_all_voters_end: bool,
}

impl Handover {
    /// Begins a handover. `grace` is the time from `began` until the platform kills the process.
    pub(crate) fn new(
        departure: Departure,
        began: Instant,
        timeout: Duration,
        grace: Duration,
    ) -> Handover {
        mutate!(grace, GraceIgnored => timeout, GraceNeverEnds => grace * 100);
        let time_for_removal = timeout.min(grace / 2);
        let deadline = began + grace.saturating_sub(time_for_removal);
        let wait = Wait { since: Some(began) };
        Handover {
            departure,
            notice: None,
            timeout,
            deadline,
            quiet: wait,
            silence: wait,
            has_seen_all_voters_end: false,
        }
    }

    /// Records that a successor has made progress, which restarts the quiet.
    pub(crate) fn record_progress(&mut self, now: Instant) {
        if is(Mutant::FixedDeadline) {
            return;
        }
        self.quiet.restart(now);
        self.silence.restart(now);
    }

    /// Returns `true` if this node has run for longer than `handoverMs`, and stays because a
    /// successor could still get its data.
    pub(crate) fn is_held_by_successor(&self, now: Instant) -> bool {
        self.quiet.since.is_none()
            && self.notice.is_some_and(|notice| now.since(notice.since) >= self.timeout)
    }

    /// Returns the next step that is due.
    pub(crate) fn step(&mut self, now: Instant, situation: Situation) -> Option<Step> {
        self.has_seen_all_voters_end |=
            situation.temporary.is_some_and(|voter| voter.all_voters_end);
        let successor = self.successor(situation);
        let quiet = self.quiet.update(now, self.counts(now, successor));
        let has_linked_successor = successor == Successor::Linked;
        mutate!(has_linked_successor, AbsentRestEndsTheSilence => {
            has_linked_successor
                || situation.temporary.is_some_and(|voter| voter.rest == Rest::None)
        });
        let silence = self.silence.update(now, has_linked_successor);
        let waited = if self.hurries(situation) { silence } else { quiet };
        let is_overdue = self.is_overdue()
            || now >= self.deadline
            || self.overdue_after(situation).is_some_and(|limit| waited >= limit);
        mutate!(is_overdue, AwaitedVoterIsOverdue => {
            is_overdue
                || self.notice.is_some_and(|it| now.since(it.since) >= self.timeout / 2)
        });
        mutate!(is_overdue, EarlyRemoval => true);
        match self.notice {
            None if situation.is_busy => None,
            Some(notice) if notice.is_overdue == is_overdue => {
                if situation.is_free {
                    Some(Step::Stop(Stop::NotNeeded))
                } else if situation.can_be_spared && now.since(notice.since) >= STOP_TOGETHER {
                    Some(Step::Stop(Stop::NoSuccessor))
                } else if quiet >= self.timeout {
                    Some(Step::Stop(Stop::Overdue))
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

    fn is_overdue(&self) -> bool {
        self.notice.is_some_and(|notice| notice.is_overdue)
    }

    /// Returns the successor that this node waits for. A node that leaves waits for none.
    fn successor(&self, situation: Situation) -> Successor {
        match situation.temporary {
            Some(voter) if self.departure == Departure::End => voter.successor,
            _ => Successor::None,
        }
    }

    /// Returns `true` if a successor ends the quiet.
    fn counts(&self, now: Instant, successor: Successor) -> bool {
        let counts = match successor {
            Successor::None => false,
            Successor::Silent => now < self.deadline,
            Successor::Linked => true,
        };
        mutate!(counts, SilentSuccessorIsNone => successor == Successor::Linked);
        mutate!(counts, SilentSuccessorCountsForEver => successor != Successor::None);
        mutate!(counts, LastHolderGivesUp => false);
        counts
    }

    /// Returns `true` if no silent successor may keep this voter from being overdue.
    fn hurries(&self, situation: Situation) -> bool {
        let Some(TemporaryVoter { rest, has_returned_voter, .. }) = situation.temporary else {
            return false;
        };
        mutate!(has_returned_voter, ReturnedVoterStillEnds => false);
        let has_only_successors = self.has_seen_all_voters_end && !has_returned_voter;
        mutate!(has_only_successors, FirstSuccessorIsTheRest => false);
        let hurries = rest == Rest::Minority && !has_only_successors;
        mutate!(hurries, SilentSuccessorHoldsTheMajority => false);
        hurries
    }

    /// Returns the quiet after which this node is overdue. `None` means never.
    fn overdue_after(&self, situation: Situation) -> Option<Duration> {
        let half = self.timeout / 2;
        let Some(TemporaryVoter { rest, .. }) = situation.temporary else { return Some(half) };
        mutate!(
            rest,
            MinorityWaitsForHalf => if rest == Rest::Minority { Rest::Majority } else { rest }
        );
        mutate!(
            rest,
            MajorityHurries => if rest == Rest::Majority { Rest::Minority } else { rest }
        );
        mutate!(
            rest,
            LastVotersAreOverdue => if rest == Rest::None { Rest::Minority } else { rest }
        );
        match rest {
            Rest::Majority => Some(half),
            Rest::Minority => Some(half.min(MINORITY_QUIET)),
            // The leader could remove nobody now, and would later let the first successor replace
            // all voters.
            Rest::None => None,
        }
    }
}

impl Roles {
    /// Returns the next voters: `next`, and the ending voters that have to stay.
    pub(super) fn with_ending_voters<'r>(
        &'r self,
        mut next: Vec<&'r Observed>,
    ) -> Vec<&'r Observed> {
        let mut ending: Vec<&Observed> = self
            .present_voters()
            .filter(|voter| voter.departure.is_some() && voter.is_going())
            .collect();
        ending.small_sort_by_key(|voter| {
            (voter.health > Health::Lagging, voter.profile.is_temporary, !voter.is_leader)
        });
        // Voters that all stop together keep their votes, also surplus ones.
        let has_staying_voter =
            next.iter().any(|voter| voter.departure.is_none() && voter.health <= Health::Near);
        let wanted = self.voters;
        mutate!(wanted, SurplusVoterStays => wanted.max(self.present_voters().count()));
        let missing =
            if has_staying_voter { wanted.saturating_sub(next.len()) } else { usize::MAX };
        next.extend(
            ending.iter().filter(|voter| voter.departure == Some(Departure::End)).take(missing),
        );

        let removes_temporary = self.present_voters().any(|voter| voter.is_overdue)
            && self.present_voters().any(Observed::ends_with_its_data);
        mutate!(removes_temporary, TemporaryStaysMember => false);
        if removes_temporary {
            let mut remaining: Vec<&Observed> =
                next.iter().copied().filter(|voter| !voter.ends_with_its_data()).collect();
            // This is the last moment at which a majority can do without the voters that do not
            // answer.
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
        // The last voter has to stay, and so do the voters without which the others are no
        // majority.
        let max_voters = self.voters.max(self.present_voters().count());
        for voter in ending {
            if !has_majority(&next) && !is_among(&next, voter) && next.len() < max_voters {
                next.push(voter);
            }
        }
        next
    }
}
