//! The top of a timeline's page: the answer in a sentence, and a strip with the roles and faults of
//! each node, in UTC.

use core::cmp::Reverse;
use core::time::Duration;

use diskeyval_core::record::Note;
use diskeyval_core::{NodeId, RaftRole};
use diskeyval_proto::internal::SmallSort;

use super::incidents::{Cause, Incident};
use super::leaderless::Leaderless;
use super::tables::Short;
use super::{Timeline, micros, span};
use crate::picture::escape::html;
use crate::picture::strip::Strip;

/// The most faults that the answer names for a time without a leader.
const MOST_NAMED: usize = 3;

impl Timeline {
    /// Returns the fault that has lasted longest.
    pub(super) fn longest_fault(&self) -> Option<&Incident> {
        self.incidents.iter().max_by_key(|incident| incident.lasted())
    }

    /// Returns the answer and the strip as HTML.
    pub(super) fn overview(&self, at: Option<Duration>) -> String {
        let strip = Strip { length: self.length(), unit: "UTC", time: &|at| self.time_of_day(at) };
        let lanes = self
            .joined
            .names
            .iter()
            .enumerate()
            .map(|(node, name)| (name.to_string(), self.lane(&strip, node)));
        let loss = self.longest_leaderless().map(|period| period.from);
        let strip = strip.html(lanes, at.or(loss).or(self.longest_fault().map(|fault| fault.from)));
        format!("<h1>{}</h1>\n{strip}", html(&self.answer(at)).replace('\n', "<br>"))
    }

    fn answer(&self, at: Option<Duration>) -> String {
        if let Some(at) = at {
            return format!("At {} UTC: {}", self.time_of_day(at), self.describe(at));
        }
        match (self.longest_leaderless(), self.longest_fault()) {
            (Some(period), Some(fault)) if !is_during(fault, &period) => {
                format!("{}\n{}", self.describe_leaderless(&period), self.describe_longest(fault))
            }
            (Some(period), _) => self.describe_leaderless(&period),
            (None, Some(fault)) => self.describe_longest(fault),
            (None, None) => "These recordings show no fault.".to_owned(),
        }
    }

    fn describe_leaderless(&self, period: &Leaderless<'_>) -> String {
        let mut faults: Vec<&Incident> =
            self.incidents.iter().filter(|fault| is_during(fault, period)).collect();
        faults.small_sort_by_key(|fault| Reverse(fault.lasted()));
        let is_killed = |name: &NodeId| {
            faults.iter().any(|fault| fault.cause == Cause::Killed && fault.nodes[0] == *name)
        };
        let mut reasons = Vec::new();
        if self.joined.names.len() > 1 && self.joined.names.iter().all(is_killed) {
            reasons.push("all nodes were killed or crashed".to_owned());
            faults.retain(|fault| fault.cause != Cause::Killed);
        }
        reasons.extend(faults.iter().take(MOST_NAMED).map(|fault| fault.headline()));
        if faults.len() > MOST_NAMED {
            reasons.push(format!("and {} more", faults.len() - MOST_NAMED));
        }
        // Nodes without a recording may have had a leader.
        let has_all = (0..self.joined.names.len())
            .all(|node| self.joined.runs.iter().any(|run| run.node == node));
        format!(
            "No {}leader for {} from {} UTC{}{}. Then {}.",
            if has_all { "" } else { "known " },
            Short(period.to - period.from),
            self.time_of_day(period.from),
            if reasons.is_empty() { "" } else { ": " },
            reasons.join("; "),
            period.election.map_or("the recordings end".to_owned(), |next| format!(
                "{} was elected",
                next.leader
            )),
        )
    }

    fn describe_longest(&self, fault: &Incident) -> String {
        let result = self
            .elections
            .iter()
            .find(|election| election.after.is_some_and(|place| self.incidents[place] == *fault));
        let result = result.map(|election| {
            format!(" {} was elected {} later.", election.leader, Short(election.at - fault.from))
        });
        format!(
            "{} began at {} UTC and lasted {}: {}.{}",
            if self.incidents.len() == 1 {
                "One fault".to_owned()
            } else {
                format!("The longest of {} faults", self.incidents.len())
            },
            self.time_of_day(fault.from),
            Short(fault.lasted()),
            fault.headline(),
            result.unwrap_or_default(),
        )
    }

    /// Returns the row of a node: its roles, and its faults over them.
    fn lane(&self, strip: &Strip<'_>, node: usize) -> String {
        let bar = |from: i64, to: i64, class: &str, label: &str| {
            strip.bar(span(from.max(0)), span(to.max(0)), class, label)
        };
        let name = &self.joined.names[node];
        let (mut bars, mut recorded_until) = (String::new(), 0);
        for run in self.joined.runs.iter().filter(|run| run.node == node) {
            let mut roles: Vec<(i64, RaftRole)> = run
                .notes
                .iter()
                .filter_map(|(at, note)| match note {
                    Note::Role { role, .. } => Some((*at, *role)),
                    Note::Status(note) => Some((*at, note.status.role)),
                    _ => None,
                })
                .collect();
            roles.dedup_by_key(|(_, role)| *role);
            bars += &bar(
                recorded_until,
                roles.first().map_or(run.to, |(at, _)| *at),
                "unrecorded",
                "no recording",
            );
            let ends = roles.iter().skip(1).map(|(at, _)| *at).chain([run.to]);
            for ((from, role), to) in roles.iter().zip(ends) {
                bars += &bar(*from, to, &role.to_string(), &role.to_string());
            }
            recorded_until = run.to;
        }
        bars += &bar(recorded_until, self.joined.end, "unrecorded", "no recording");
        for fault in self.incidents.iter().filter(|fault| fault.nodes[0] == *name) {
            let class = match &fault.cause {
                cause if cause.is_down() => "fault down",
                cause if cause.is_stall() => "fault paused",
                _ => "fault",
            };
            let label = format!("{}, {}", fault.cause.label(), Short(fault.lasted()));
            bars += &bar(micros(fault.from), micros(fault.to), class, &label);
        }
        bars
    }
}

fn is_during(fault: &Incident, period: &Leaderless<'_>) -> bool {
    fault.from < period.to && period.from <= fault.to
}
