//! Logs when each [problem](problems) of a node begins and ends.
//!
//! Starts and rollouts pass through states that are problems if they last, so a problem is logged
//! only after some time.

use std::time::Duration;

use diskeyval_proto::internal::{Problem, ProblemKind, problems};
use diskeyval_proto::{Instant, NodeId, Standing, Status};

use crate::log::{self, warn};

/// The time between two checks.
pub(super) const INTERVAL: Duration = Duration::from_secs(1);

/// A problem is logged once it has lasted so long.
const PATIENCE: Duration = Duration::from_secs(5);

/// The same for a problem that a start, a stop or a change of the members can explain. A first
/// bootstrap takes up to 40 s.
const PATIENCE_AFTER_CHANGE: Duration = Duration::from_secs(60);

/// A problem has ended once it has been absent for so long. One that comes and goes faster counts
/// as lasting.
const ABSENCE: Duration = Duration::from_secs(3);

#[derive(Debug, Default)]
pub(super) struct ProblemLog {
    known: Vec<Known>,
    /// When the last orderly change was noticed. `None`: there was one since the last check, such
    /// as the start of this node.
    changed_at: Option<Instant>,
}

#[derive(Debug)]
struct Known {
    /// The problem as it was logged, or else as it was first seen.
    problem: Problem,
    began: Instant,
    seen_at: Instant,
    is_logged: bool,
}

#[derive(Debug)]
enum Line {
    Began(Problem),
    Ended(Problem, Duration),
}

impl ProblemLog {
    /// Notes that a node has come or gone in order.
    pub(super) fn note_change(&mut self) {
        self.changed_at = None;
    }

    pub(super) fn check(&mut self, node: &NodeId, status: &Status, now: Instant) {
        // A node that stops has no problems of interest, and one that halts logs its fault.
        if matches!(status.standing, Standing::Stopping | Standing::Halted(_)) {
            return;
        }
        for line in self.update(problems(status), now) {
            match line {
                Line::Began(Problem { kind, text, .. }) => {
                    warn!(
                        target: log::EVENTS, %node, kind = kind.name(),
                        "a problem has begun: {text}"
                    )
                }
                // A log that shows the beginning shows the end, too.
                Line::Ended(Problem { kind, text, .. }, lasted) => {
                    let seconds = lasted.as_secs();
                    warn!(
                        target: log::EVENTS, %node, kind = kind.name(), seconds,
                        "a problem has ended. It was: {text}"
                    )
                }
            }
        }
    }

    fn update(&mut self, present: Vec<Problem>, now: Instant) -> Vec<Line> {
        let changed_at = *self.changed_at.get_or_insert(now);
        for known in self.known.iter_mut().filter(|known| known.is_logged) {
            if present.iter().any(|problem| hides(problem.kind, known.problem.kind)) {
                known.seen_at = now;
            }
        }
        let mut lines = Vec::new();
        for problem in present {
            let is_same = |known: &Known| {
                (known.problem.kind, &known.problem.subject) == (problem.kind, &problem.subject)
            };
            let place = self.known.iter().position(is_same).unwrap_or_else(|| {
                self.known.push(Known {
                    problem: problem.clone(),
                    began: now,
                    seen_at: now,
                    is_logged: false,
                });
                self.known.len() - 1
            });
            let known = &mut self.known[place];
            known.seen_at = now;
            if !known.is_logged && due_at(problem.kind, known.began, changed_at) <= now {
                (known.problem, known.is_logged) = (problem.clone(), true);
                lines.push(Line::Began(problem));
            }
        }
        let ended = self.known.extract_if(.., |known| now.since(known.seen_at) >= ABSENCE);
        let ended = ended.filter(|known| known.is_logged);
        lines.extend(
            ended.map(|known| {
                Line::Ended(known.problem, known.seen_at.since(known.began) + INTERVAL)
            }),
        );
        lines
    }
}

/// Returns when a problem is logged.
fn due_at(kind: ProblemKind, began: Instant, changed_at: Instant) -> Instant {
    match kind {
        // Writes are refused, or soon will be.
        ProblemKind::QuotaFull | ProblemKind::FullDisk => began,
        // It has lasted for a minute already.
        ProblemKind::UnfinishedRotation => began,
        ProblemKind::TwoClusters
        | ProblemKind::SlowDisk
        | ProblemKind::Machine
        | ProblemKind::QuotaNear => began + PATIENCE,
        ProblemKind::NoQuorum
        | ProblemKind::NotServing
        | ProblemKind::MemberDown
        | ProblemKind::MemberLags
        | ProblemKind::TooFewVoters
        | ProblemKind::MajorityInZone
        | ProblemKind::MajorityOnMachine
        | ProblemKind::Discovery => {
            (began + PATIENCE).max(began.min(changed_at) + PATIENCE_AFTER_CHANGE)
        }
    }
}

/// Returns `true` if one kind of problem takes the place of another in the list, which therefore
/// has not ended.
fn hides(one: ProblemKind, other: ProblemKind) -> bool {
    use ProblemKind::{
        Discovery, MajorityInZone, MajorityOnMachine, MemberDown, MemberLags, NoQuorum, NotServing,
        QuotaFull, QuotaNear, TooFewVoters,
    };
    matches!(
        (one, other),
        (QuotaFull, QuotaNear)
            | (NoQuorum, MemberDown | MemberLags | Discovery)
            | (NotServing, TooFewVoters | MajorityInZone | MajorityOnMachine)
    )
}

#[cfg(test)]
mod tests {
    use std::ops::Range;

    use super::ProblemKind::{MemberDown, NoQuorum, NotServing, QuotaFull, QuotaNear, TwoClusters};
    use super::*;

    /// Returns the log of 300 s, with problems during these seconds, and orderly changes at those.
    fn logged(problems: &[(ProblemKind, Range<u64>)], changes: &[u64]) -> Vec<String> {
        let (mut log, mut lines) = (ProblemLog::default(), Vec::new());
        for second in 0..300 {
            if changes.contains(&second) {
                log.note_change();
            }
            let present = problems.iter().filter(|(_, during)| during.contains(&second));
            let present = present.map(|(kind, _)| Problem {
                kind: *kind,
                subject: String::new(),
                text: format!("at {second}"),
            });
            for line in log.update(present.collect(), Instant::ZERO + Duration::from_secs(second)) {
                lines.push(match line {
                    Line::Began(problem) => format!("{second}: {}", problem.kind.name()),
                    Line::Ended(problem, lasted) => {
                        format!("{second}: no {} after {lasted:?}", problem.kind.name())
                    }
                });
            }
        }
        lines
    }

    #[test]
    fn a_start_a_restart_of_a_peer_and_an_election_are_not_logged() {
        let problems =
            [(NoQuorum, 0..40), (NotServing, 0..45), (MemberDown, 100..150), (NoQuorum, 250..253)];
        assert_eq!(logged(&problems, &[100]), [""; 0]);
    }

    #[test]
    fn a_problem_that_lasts_is_logged_once_and_so_is_its_end() {
        assert_eq!(
            logged(&[(MemberDown, 100..150)], &[]),
            ["105: member_down", "152: no member_down after 50s"]
        );
        assert_eq!(logged(&[(NotServing, 0..300)], &[]), ["60: not_serving"]);
    }

    #[test]
    fn changes_delay_a_warning_by_a_minute_at_most_and_only_if_they_can_explain_it() {
        let changes: Vec<u64> = (0..300).collect();
        let problems = [(MemberDown, 100..300), (TwoClusters, 100..300), (QuotaFull, 100..300)];
        assert_eq!(
            logged(&problems, &changes),
            ["100: quota_full", "105: two_clusters", "160: member_down"]
        );
    }

    #[test]
    fn a_problem_that_comes_and_goes_counts_as_one() {
        let problems: Vec<_> =
            (50..60).map(|round| (MemberDown, 2 * round..2 * round + 1)).collect();
        assert_eq!(logged(&problems, &[]), ["106: member_down", "121: no member_down after 19s"]);
    }

    #[test]
    fn a_problem_does_not_end_by_getting_worse() {
        assert_eq!(
            logged(&[(QuotaNear, 10..20), (QuotaFull, 20..30)], &[]),
            [
                "15: quota_near",
                "20: quota_full",
                "32: no quota_near after 20s",
                "32: no quota_full after 10s"
            ]
        );
    }
}
