//! Finds the periods in which the recordings show no leader.

use core::time::Duration;

use diskeyval_core::RaftRole;
use diskeyval_core::record::Note;

use super::{Election, Timeline, span};

/// The time from the loss of a leader to the next election.
pub(super) struct Leaderless<'t> {
    pub(super) from: Duration,
    pub(super) to: Duration,
    /// `None` if the recordings end first.
    pub(super) election: Option<&'t Election>,
}

impl Timeline {
    /// Returns the longest time without a leader. A handover does not count.
    pub(super) fn longest_leaderless(&self) -> Option<Leaderless<'_>> {
        let periods = self.elections.iter().enumerate().filter_map(|(place, former)| {
            let election = self.elections.get(place + 1);
            let (from, to) =
                (self.loss(former, election)?, election.map_or(self.length(), |next| next.at));
            let is_handed_over = election.is_some_and(|next| next.is_handed_over);
            (from < to && !is_handed_over).then_some(Leaderless { from, to, election })
        });
        periods.max_by_key(|period| period.to - period.from)
    }

    /// Returns when an elected leader first went down, stepped down, or had the fault that led to
    /// the next election.
    fn loss(&self, elected: &Election, next: Option<&Election>) -> Option<Duration> {
        let faults = self.incidents.iter().enumerate().filter(|(place, fault)| {
            let is_reason = next.is_some_and(|next| next.after == Some(*place));
            fault.nodes[0] == elected.leader && (fault.cause.is_down() || is_reason)
        });
        let runs =
            self.joined.runs.iter().filter(|run| self.joined.names[run.node] == elected.leader);
        let other_roles = runs.flat_map(|run| &run.notes).filter(
            |(_, note)| matches!(note, Note::Role { role, .. } if *role != RaftRole::Leader),
        );
        let moments =
            faults.map(|(_, fault)| fault.from).chain(other_roles.map(|(at, _)| span(*at)));
        moments.filter(|at| *at > elected.at).min()
    }
}
