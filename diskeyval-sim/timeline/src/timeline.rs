//! Joins the flight recordings of several nodes, and says what happened: faults, elections and slow
//! requests.
//!
//! Clocks of machines differ, so the recordings are joined by the messages that the nodes sent each
//! other (`join.rs`). `incidents.rs` finds the faults, `tables.rs` words the results, and
//! `overview.rs` and `page.rs` draw them.

mod cuts;
mod incidents;
mod join;
mod leaderless;
mod overview;
mod page;
mod tables;

use core::time::Duration;
use std::collections::BTreeMap;

use diskeyval_core::record::{FlightRecording, Note, Requests};
use diskeyval_core::{Explanation, NodeId, RaftRole, Status, Term, explain};
use diskeyval_proto::internal::SmallSort;

pub use incidents::{Cause, Incident};
use join::Joined;

/// How many of the slowest requests are listed.
const SLOWEST: usize = 10;

/// An election up to so many election timeouts after the end of a fault counts as its result.
const AFTERMATH: i64 = 10;

/// What happened to some nodes. Times count from the first note of any of them.
///
/// Its `Display` output is the tables; with `{:#}` they have the time of day, too.
#[derive(Debug)]
pub struct Timeline {
    joined: Joined,
    /// Host names, by the ids of their nodes.
    hosts: BTreeMap<String, String>,
    incidents: Vec<Incident>,
    elections: Vec<Election>,
    slowest: Vec<Slow>,
}

/// A node has become the leader.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Election {
    /// When.
    pub at: Duration,
    /// The term.
    pub term: Term,
    /// The leader.
    pub leader: NodeId,
    /// Whether the former leader has handed over to it.
    pub is_handed_over: bool,
    /// The fault that came before it: its place in [`Timeline::incidents`].
    pub after: Option<usize>,
}

/// Requests that were slow.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Slow {
    /// When they were made.
    pub at: Duration,
    /// The node that was asked.
    pub node: NodeId,
    /// What they were, and where their time went.
    pub requests: Requests,
    /// The fault that they have probably waited for: its place in [`Timeline::incidents`].
    pub during: Option<usize>,
}

impl Timeline {
    /// Joins recordings, in any order. Several may be of the same process run.
    pub fn of(recordings: Vec<FlightRecording>) -> Timeline {
        let hosts =
            recordings.iter().flat_map(FlightRecording::hosts).filter(|(id, host)| id != host);
        let hosts = hosts.map(|(id, host)| (id.into(), host.into())).collect();
        let joined = Joined::of(recordings);
        let incidents = incidents::find(&joined);
        let (elections, slowest) = (elections(&joined, &incidents), slowest(&joined, &incidents));
        Timeline { joined, hosts, incidents, elections, slowest }
    }

    /// Returns the faults, in the order of their beginning.
    pub fn incidents(&self) -> &[Incident] {
        &self.incidents
    }

    /// Returns the elections, in order.
    pub fn elections(&self) -> &[Election] {
        &self.elections
    }

    /// Returns the slowest requests, the slowest first.
    pub fn slowest(&self) -> &[Slow] {
        &self.slowest
    }

    /// Returns the time of its last note.
    pub fn length(&self) -> Duration {
        span(self.joined.end)
    }

    /// Returns the time of day of its first note, since 1970, by the clock of one node.
    pub fn start(&self) -> Duration {
        span(self.joined.since_1970)
    }

    /// Returns a line for each fault at a moment, and then what the nodes knew
    /// ([`Timeline::explain`]).
    pub fn describe(&self, at: Duration) -> String {
        let faults =
            self.incidents.iter().filter(|incident| (incident.from..incident.to).contains(&at));
        let faults: String = faults.map(|incident| format!("{incident}\n")).collect();
        let intro = if faults.is_empty() { "" } else { "what the other nodes knew: " };
        self.with_hosts(&format!("{faults}{intro}{}", self.explain(at)))
    }

    /// Writes `ID on HOST` where a text first names a node.
    fn with_hosts(&self, text: &str) -> String {
        let is_in_name = |char: char| char.is_ascii_alphanumeric() || "_-".contains(char);
        self.hosts.iter().fold(text.into(), |mut text: String, (id, host)| {
            let is_word = |at: &usize| {
                !text[..*at].ends_with(is_in_name) && !text[at + id.len()..].starts_with(is_in_name)
            };
            if let Some(at) = text.match_indices(id).map(|(at, _)| at).find(is_word) {
                text.insert_str(at + id.len(), &format!(" on {host}"));
            }
            text
        })
    }

    /// Returns what [`explain`] would have said at a moment, with the statuses of the nodes that
    /// could have answered. A status is a second old at most.
    pub fn explain(&self, at: Duration) -> Explanation {
        let is_paused = |node: &NodeId| {
            let paused =
                self.incidents.iter().filter(|incident| matches!(incident.cause, Cause::Paused));
            paused.into_iter().any(|incident| {
                incident.nodes[0] == *node && (incident.from..incident.to).contains(&at)
            })
        };
        let now = micros(at);
        let runs = self.joined.runs.iter().filter(|run| (run.from..=run.to).contains(&now));
        let latest = runs.filter_map(|run| {
            let before = &run.notes[..run.notes.partition_point(|(at, _)| *at <= now)];
            before.iter().rev().find_map(|(_, note)| {
                if let Note::Status(note) = note { Some(&note.status) } else { None }
            })
        });
        explain(
            &latest.filter(|status| !is_paused(&status.node_id)).cloned().collect::<Vec<Status>>(),
        )
    }
}

fn elections(joined: &Joined, incidents: &[Incident]) -> Vec<Election> {
    // A leader without a recording is known from its followers.
    let mut first: BTreeMap<(Term, &NodeId), i64> = BTreeMap::new();
    for run in &joined.runs {
        for (at, note) in &run.notes {
            let Note::Role { role, term, leader } = note else { continue };
            if let Some(leader) =
                leader.as_ref().or((*role == RaftRole::Leader).then(|| &joined.names[run.node]))
            {
                first
                    .entry((*term, leader))
                    .and_modify(|first| *first = (*at).min(*first))
                    .or_insert(*at);
            }
        }
    }
    let orders = joined.runs.iter().flat_map(|run| {
        run.notes.iter().filter_map(move |(at, note)| match note {
            Note::Sent(message) if message.kind() == "timeout-now" => {
                Some((*at, run.peer(message)))
            }
            Note::Received(message) if message.kind() == "timeout-now" => Some((*at, run.node)),
            _ => None,
        })
    });
    let orders: Vec<(i64, usize)> = orders.collect();
    let mut found: Vec<_> = first.into_iter().collect();
    found.small_sort_by_key(|((term, _), at)| (*at, *term));
    let (mut elections, aftermath) =
        (Vec::<Election>::new(), span(joined.election_timeout.saturating_mul(AFTERMATH)));
    for ((term, leader), at) in found {
        let (at, former) = (span(at), elections.last());
        let shortly_before = micros(at) - joined.election_timeout..=micros(at);
        let is_handed_over = orders
            .iter()
            .any(|(sent, to)| joined.names[*to] == *leader && shortly_before.contains(sent));
        // A fault that ended under the former leader has not cost it its leadership.
        let is_near = |incident: &Incident| {
            let (from, to) = (incident.from, incident.to);
            // The first leader of a cluster needs no reason.
            let is_open = former.map_or(term.0 > 1, |former| former.at <= to);
            from <= at && at <= to + aftermath && is_open
        };
        let rank = |incident: &Incident| {
            let of_leader =
                former.is_some_and(|former| incident.nodes.first() == Some(&former.leader));
            (of_leader, at <= incident.to, incident.lasted().min(at - incident.from))
        };
        let near = incidents.iter().enumerate().filter(|(_, incident)| is_near(incident));
        let after = near.max_by_key(|(_, incident)| rank(incident)).map(|(place, _)| place);
        let after = after.filter(|_| !is_handed_over);
        elections.push(Election { at, term, leader: leader.clone(), is_handed_over, after });
    }
    elections
}

fn slowest(joined: &Joined, incidents: &[Incident]) -> Vec<Slow> {
    let notes = joined
        .runs
        .iter()
        .flat_map(|run| run.notes.iter().map(move |(at, note)| (run.node, *at, note)));
    let mut all: Vec<_> = notes
        .filter_map(|(node, at, note)| {
            if let Note::Requests(requests) = note { Some((node, at, requests)) } else { None }
        })
        .collect();
    all.small_sort_by_key(|(.., requests)| core::cmp::Reverse(requests.took()));
    let mut slowest: Vec<Slow> = Vec::new();
    for (node, end, requests) in all {
        let (at, end, node) =
            (span(end - requests.took().cast_signed()), span(end), joined.names[node].clone());
        // One fault delays many requests. The slowest of each node stands for the others.
        let is_covered = |other: &Slow| {
            other.node == node
                && other.at <= end
                && at <= other.at + Duration::from_micros(other.requests.took())
        };
        if slowest.iter().any(is_covered) {
            continue;
        }
        let covered =
            |incident: &Incident| incident.to.min(end).saturating_sub(incident.from.max(at));
        let overlapping =
            incidents.iter().enumerate().filter(|(_, incident)| !covered(incident).is_zero());
        // Of several faults, the request has waited for the one with which it has ended.
        let during = overlapping.min_by_key(|(_, incident)| {
            (covered(incident) * 2 < end - at, incident.to.abs_diff(end))
        });
        slowest.push(Slow {
            at,
            during: during.map(|(place, _)| place),
            node,
            requests: *requests,
        });
        if slowest.len() == SLOWEST {
            break;
        }
    }
    slowest
}

/// Returns microseconds as a duration; zero for less than none.
fn span(micros: i64) -> Duration {
    Duration::from_micros(micros.max(0).cast_unsigned())
}

fn micros(span: Duration) -> i64 {
    i64::try_from(span.as_micros()).unwrap_or(i64::MAX)
}
