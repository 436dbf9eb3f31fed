//! Finds faults in the notes: nodes that were down, could not run, or waited for their disk.

use core::fmt;
use core::time::Duration;

use diskeyval_core::record::{Note, Verdict};
use diskeyval_core::{CloseReason, NodeId, RaftRole, Standing};
use diskeyval_proto::internal::SmallSort;

use super::join::{Joined, Run};
use super::tables::Short;
use super::{cuts, micros, span};

/// A disk operation that takes so many microseconds is a fault.
const SLOW_DISK: u64 = 100_000;

/// For so many microseconds after its start, a node creates the files of its log.
const FIRST_SEGMENTS: i64 = 1_000_000;

/// Stalls, or slow operations, that are at most so many microseconds apart are one fault.
const NEAR: i64 = 1_000_000;

/// So many stalls in a row show a busy processor, not a pause.
const MANY_STALLS: usize = 3;

/// A fault.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Incident {
    /// When it began.
    pub from: Duration,
    /// When it ended, or the recordings did.
    pub to: Duration,
    /// What it was.
    pub cause: Cause,
    /// The node that it hit. After it, for a cut: the nodes on the other side.
    pub nodes: Vec<NodeId>,
    /// The largest lag of that node in entries, as far as a status of the leader shows.
    pub lag: u64,
}

/// A kind of faults.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Cause {
    /// The process ended without a word, and another one started.
    Killed,
    /// The node was stopped.
    Stopped,
    /// The node halted, for this reason.
    Halted(String),
    /// The process did not run for a while.
    Paused,
    /// The process ran late again and again, or spent nearly all of its time in turns.
    Busy,
    /// The disk was slow. Its slowest operation took so long.
    SlowDisk(Duration),
    /// Nothing passed between the node and the others in time.
    Cut,
    /// Its messages did not reach the others in time, and theirs reached it.
    Unheard,
    /// Their messages did not reach it in time, and its own reached them.
    Deaf,
}

impl Cause {
    /// Returns `true` if the process was not there.
    pub fn is_down(&self) -> bool {
        matches!(self, Cause::Killed | Cause::Stopped | Cause::Halted(_))
    }

    /// Returns `true` if messages did not pass.
    pub fn is_of_network(&self) -> bool {
        matches!(self, Cause::Cut | Cause::Unheard | Cause::Deaf)
    }

    /// Returns a word or two for it.
    pub(super) fn label(&self) -> &'static str {
        match self {
            Cause::Killed => "killed or crashed",
            Cause::Stopped => "stopped",
            Cause::Halted(_) => "halted",
            Cause::Paused => "paused",
            Cause::Busy => "busy",
            Cause::SlowDisk(_) => "slow disk",
            Cause::Cut => "cut off",
            Cause::Unheard | Cause::Deaf => "one-way cut",
        }
    }

    pub(super) fn is_stall(&self) -> bool {
        matches!(self, Cause::Paused | Cause::Busy)
    }
}

impl Incident {
    pub(super) fn new(from: i64, to: i64, cause: Cause, nodes: Vec<NodeId>) -> Incident {
        Incident { from: span(from), to: span(to.max(from)), cause, nodes, lag: 0 }
    }

    /// Returns how long it lasted.
    pub fn lasted(&self) -> Duration {
        self.to - self.from
    }

    /// Returns a few words for it.
    pub fn headline(&self) -> String {
        let node = &self.nodes[0];
        let others = self.nodes[1..].iter().map(NodeId::as_str).collect::<Vec<_>>().join(", ");
        match &self.cause {
            Cause::Killed => format!("{node} was killed or crashed"),
            Cause::Stopped => format!("{node} was stopped"),
            Cause::Halted(_) => format!("{node} halted"),
            Cause::Paused => format!("{node} was paused"),
            Cause::Busy => format!("the processor of {node} was busy"),
            Cause::SlowDisk(_) => format!("the disk of {node} stalled"),
            Cause::Cut => format!("{node} was cut off from {others}"),
            Cause::Unheard => format!("a one-way cut from {node} to {others}"),
            Cause::Deaf => format!("a one-way cut from {others} to {node}"),
        }
    }
}

/// Says what happened, and what shows it.
impl fmt::Display for Incident {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.headline())?;
        match &self.cause {
            Cause::Halted(why) => write!(f, ": {why}")?,
            Cause::Paused => {
                f.write_str(": it took no turn, as when a process is stopped or its machine swaps")?
            }
            Cause::Busy => f.write_str(": its turns came late, or took all of its time")?,
            Cause::SlowDisk(longest) => write!(f, ": one operation took {}", Short(*longest))?,
            Cause::Unheard | Cause::Deaf => {
                f.write_str(": messages were lost or late, and the other direction worked")?
            }
            Cause::Killed | Cause::Stopped | Cause::Cut => {}
        }
        match self.lag {
            0 | 1 => Ok(()),
            lag => write!(f, "; {} was {lag} entries behind the leader", self.nodes[0]),
        }
    }
}

pub(super) fn find(joined: &Joined) -> Vec<Incident> {
    let mut found = Vec::new();
    for (place, run) in joined.runs.iter().enumerate() {
        found.extend(down(joined, place));
        let stalls = stalls(joined, run);
        found.extend(slow_disks(joined, run, &stalls));
        found.extend(stalls);
    }
    announced_stops(joined, &mut found);
    found.extend(cuts::find(joined, &found));
    for incident in found.iter_mut().filter(|incident| !incident.cause.is_down()) {
        incident.lag = lag(joined, incident);
    }
    found.small_sort_by_key(|incident| (incident.from, incident.nodes.clone()));
    found
}

/// Returns that the run before this one vanished, and how this one ended.
fn down(joined: &Joined, place: usize) -> Vec<Incident> {
    let run = &joined.runs[place];
    let former = joined.runs[..place].iter().rfind(|other| other.node == run.node);
    let end_of = |run: &Run| {
        run.notes.iter().rev().find_map(|(_, note)| match note {
            Note::Ended(fault) => Some(fault.clone().map_or(Cause::Stopped, Cause::Halted)),
            _ => None,
        })
    };
    let incident =
        |from, to, cause| Incident::new(from, to, cause, vec![joined.names[run.node].clone()]);
    // A killed process leaves no recording of its last moments, but others have heard from it.
    let last_signs = joined.runs.iter().filter_map(|other| {
        let before = &other.notes[..other.notes.partition_point(|(at, _)| *at < run.from)];
        let from_it = |note: &Note| match note {
            Note::Received(message) => other.peer(message) == run.node,
            Note::LinkUp(peer) | Note::LinkDown(peer, _) => *peer == joined.names[run.node],
            _ => false,
        };
        before.iter().rfind(|(_, note)| from_it(note))
    });
    let last_signs: Vec<&(i64, Note)> = last_signs.collect();
    // Between two recorded runs there may have been others.
    let is_the_last = |former: &&Run| comes_back(joined, run.node, former.to) >= run.from;
    let last_sign =
        last_signs.iter().map(|(at, _)| *at).chain(former.map(|former| former.to)).max();
    let has_said_goodbye =
        |last: &i64| last_signs.iter().any(|(at, note)| is_stop(note) && at + NEAR >= *last);
    let killed = last_sign
        .filter(|last| {
            former.filter(is_the_last).and_then(end_of).is_none() && !has_said_goodbye(last)
        })
        .map(|at| incident(at, run.from, Cause::Killed));
    let ended =
        end_of(run).map(|cause| incident(run.to, comes_back(joined, run.node, run.to), cause));
    killed.into_iter().chain(ended).collect()
}

/// Returns `true` if a link has ended with the goodbye of a node that stops in order.
fn is_stop(note: &Note) -> bool {
    // The node that stops notes the reason alone, and its peers quote it.
    let quotes = |why: &str| {
        why.strip_suffix(&CloseReason::Stopping.to_string())
            .is_some_and(|before| !before.is_empty())
    };
    matches!(note, Note::LinkDown(_, why) if quotes(why))
}

/// Returns when a node that went down at a time ran again, as its next recording or a new link
/// shows, or else the end.
fn comes_back(joined: &Joined, node: usize, down: i64) -> i64 {
    let starts =
        joined.runs.iter().filter(|run| run.node == node && run.from >= down).map(|run| run.from);
    let links = joined.runs.iter().filter_map(|run| {
        let later = &run.notes[run.notes.partition_point(|(at, _)| *at <= down)..];
        let is_link =
            |note: &Note| matches!(note, Note::LinkUp(peer) if *peer == joined.names[node]);
        later.iter().find(|(_, note)| is_link(note)).map(|(at, _)| *at)
    });
    starts.chain(links).min().unwrap_or(joined.end)
}

/// Adds the stops of which only the other nodes have a recording.
fn announced_stops(joined: &Joined, found: &mut Vec<Incident>) {
    for (at, note) in
        joined.runs.iter().flat_map(|run| &run.notes).filter(|(_, note)| is_stop(note))
    {
        let Note::LinkDown(peer, _) = note else { continue };
        let Some(node) = joined.node(peer) else { continue };
        let stop =
            Incident::new(*at, comes_back(joined, node, *at), Cause::Stopped, vec![peer.clone()]);
        let is_known = |other: &Incident| {
            other.cause.is_down()
                && other.nodes[0] == *peer
                && other.from <= stop.to
                && stop.from <= other.to
        };
        if !found.iter().any(is_known) {
            found.push(stop);
        }
    }
}

/// Joins periods that are near each other. Returns each with its parts.
fn joined_periods(mut periods: Vec<(i64, i64)>) -> Vec<(i64, i64, Vec<i64>)> {
    periods.small_sort();
    let mut all: Vec<(i64, i64, Vec<i64>)> = Vec::new();
    for (from, to) in periods {
        match all.last_mut() {
            Some((_, until, parts)) if from <= *until + NEAR => {
                *until = to.max(*until);
                parts.push(to - from);
            }
            _ => all.push((from, to, vec![to - from])),
        }
    }
    all
}

fn stalls(joined: &Joined, run: &Run) -> Vec<Incident> {
    let (mut late, mut loaded) = (Vec::new(), Vec::new());
    for (at, note) in &run.notes {
        match note {
            Note::Stalled(span) => late.push((at - span.cast_signed(), *at)),
            Note::Status(note)
                if note.period >= NEAR.cast_unsigned() && note.busy > note.period / 20 * 19 =>
            {
                loaded.push((at - note.period.cast_signed(), *at));
            }
            _ => {}
        }
    }
    // A process that is paused within a turn seems to work.
    loaded.retain(|(from, to)| !late.iter().any(|(_, end)| (*from..=*to).contains(end)));
    let incident =
        |from, to, cause| Incident::new(from, to, cause, vec![joined.names[run.node].clone()]);
    let late = joined_periods(late).into_iter().map(|(from, to, parts)| {
        let is_one = parts.len() < MANY_STALLS || parts.iter().any(|part| part * 2 > to - from);
        incident(from, to, if is_one { Cause::Paused } else { Cause::Busy })
    });
    late.chain(
        joined_periods(loaded).into_iter().map(|(from, to, _)| incident(from, to, Cause::Busy)),
    )
    .collect()
}

fn slow_disks(joined: &Joined, run: &Run, stalls: &[Incident]) -> Vec<Incident> {
    // Reading and creating the files at the start takes time, and delays nobody.
    let is_opening = |(_, note): &&(i64, Note)| match note {
        Note::Status(note) => note.status.standing == Standing::Opening,
        Note::LinkUp(_)
        | Note::Sent(_)
        | Note::Received(_)
        | Note::Commit(_)
        | Note::Requests(_) => false,
        _ => true,
    };
    let slow = run.notes.iter().skip_while(is_opening).filter_map(|(at, note)| match note {
        Note::Disk(done) if done.took >= SLOW_DISK && done.verdict != Verdict::Refused => {
            Some((at - done.took.cast_signed(), *at))
        }
        _ => None,
    });
    // The next segment of the log is created right after that.
    let slow = slow.filter(|(_, to)| *to > run.from + FIRST_SEGMENTS);
    // A process that does not run cannot see that its disk is done.
    let slow = slow.filter(|(from, to)| !stalls.iter().any(|stall| covers_most(stall, *from, *to)));
    let incident = |(from, to, parts): (i64, i64, Vec<i64>)| {
        let longest = span(parts.into_iter().max().unwrap_or(0));
        Incident::new(from, to, Cause::SlowDisk(longest), vec![joined.names[run.node].clone()])
    };
    joined_periods(slow.collect()).into_iter().map(incident).collect()
}

/// Returns `true` if a fault covers at least half of a period.
pub(super) fn covers_most(incident: &Incident, from: i64, to: i64) -> bool {
    (micros(incident.to).min(to) - micros(incident.from).max(from)) * 2 >= to - from
}

fn lag(joined: &Joined, incident: &Incident) -> u64 {
    let during = micros(incident.from)..=micros(incident.to);
    let lags = joined.runs.iter().flat_map(|run| &run.notes).filter_map(|(at, note)| match note {
        Note::Status(note) if during.contains(at) && note.status.role == RaftRole::Leader => {
            let member =
                note.status.members.iter().find(|member| member.node_id == incident.nodes[0])?;
            let matched = member
                .matched
                .filter(|matched| matched.0 > 0 && member.node_id != note.status.node_id)?;
            Some(note.status.commit_index.0.saturating_sub(matched.0))
        }
        _ => None,
    });
    lags.max().unwrap_or(0)
}
