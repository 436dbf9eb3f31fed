//! The top of a timeline's page: the answer in a sentence, and a strip with the roles and faults of each node, in UTC.

use core::time::Duration;

use diskeyval_core::RoleName;
use diskeyval_core::record::Note;

use super::incidents::Incident;
use super::tables::Short;
use super::{Timeline, micros, span};
use crate::trace::picture::escape::html;
use crate::trace::picture::strip::Strip;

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
        let strip = strip.html(lanes, at.or(self.longest_fault().map(|fault| fault.from)));
        format!("<h1>{}</h1>\n{strip}", html(&self.answer(at)).replace('\n', "<br>"))
    }

    fn answer(&self, at: Option<Duration>) -> String {
        if let Some(at) = at {
            return format!("At {} UTC: {}", self.time_of_day(at), self.describe(at));
        }
        let Some(fault) = self.longest_fault() else { return "These recordings show no fault.".to_owned() };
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
            let mut roles: Vec<(i64, RoleName)> = run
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
            let class = if fault.cause.is_down() { "fault down" } else { "fault" };
            let label = format!("{}, {}", fault.cause.label(), Short(fault.lasted()));
            bars += &bar(micros(fault.from), micros(fault.to), class, &label);
        }
        bars
    }
}
