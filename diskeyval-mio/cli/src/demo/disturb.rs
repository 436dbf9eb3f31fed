//! Faults: killed nodes, and leaders that are frozen or cut off for a while.

use std::fmt;
use std::time::{Duration, Instant, SystemTime};

use diskeyval_checker::choice::Choices;
use diskeyval_processes::Passage;

use super::clock;
use super::cluster::{Cluster, Halt, name};

/// The last part of a run has no faults, so that the clients see the recovery.
const PEACE: Duration = Duration::from_millis(500);

/// A fault of the leader, unless other nodes are killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Disturbance {
    /// Its process is stopped by a signal.
    Frozen,
    /// Its connections are closed, and new ones fail.
    CutOff,
    /// Its connections stay open, but carry no data.
    Silenced,
    /// A process is killed, and starts again from its directory.
    Killed(Victim),
}

/// The nodes that are killed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Victim {
    Leader,
    /// A node that does not lead.
    Follower,
    Any,
    /// All at once, so that only the disks keep the data.
    All,
}

impl fmt::Display for Disturbance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Disturbance::Frozen => "frozen",
            Disturbance::CutOff => "cut off",
            Disturbance::Silenced => "silenced",
            Disturbance::Killed(_) => "killed",
        })
    }
}

/// The kinds of faults in a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Manner {
    /// All kinds.
    Everything,
    /// Only kills of any node.
    OnlyKills,
    /// Only kills of any node or the leader, during membership changes. There are no proxies.
    KillsAmongMembers,
}

/// Returns the sequence of faults. `outlasts`: the nodes have directories.
fn turns(manner: Manner, outlasts: bool) -> &'static [Disturbance] {
    use Disturbance::{CutOff, Frozen, Killed, Silenced};
    use Victim::{All, Any, Follower, Leader};
    match (manner, outlasts) {
        (Manner::OnlyKills, _) => &[Killed(Any)],
        (Manner::KillsAmongMembers, _) => &[Killed(Any), Killed(Leader)],
        // Every second fault uses a signal, the others use the proxies in alternating ways.
        (Manner::Everything, false) => &[Frozen, CutOff, Frozen, Silenced],
        (Manner::Everything, true) => &[
            Killed(Leader),
            Killed(All),
            Frozen,
            Killed(Follower),
            Killed(Leader),
            CutOff,
            Killed(All),
            Silenced,
        ],
    }
}

/// The schedule of the faults.
pub(super) struct Disturber {
    turns: Vec<Disturbance>,
    /// The nodes have directories.
    outlasts: bool,
    dice: Choices<'static>,
    every: Option<Duration>,
    span: Duration,
    next: Option<Instant>,
    end: Instant,
    active: Option<Active>,
    /// The faults so far.
    pub(super) done: Vec<Hit>,
}

/// A fault that was caused.
pub(super) struct Hit {
    pub(super) what: Disturbance,
    pub(super) nodes: Vec<usize>,
    /// What happened, in words.
    pub(super) text: String,
    /// When it began, by the clock of the history and as a time of day.
    pub(super) began: u64,
    pub(super) at: SystemTime,
    /// Zero until it has ended.
    pub(super) lasting: Duration,
}

struct Active {
    what: Disturbance,
    nodes: Vec<usize>,
    until: Instant,
}

impl Disturber {
    /// Starts the schedule. `outlasts`: the nodes have directories. If `every` is zero, there are
    /// no faults. Each one lasts for `span`.
    pub(super) fn new(
        manner: Manner,
        outlasts: bool,
        every: Duration,
        span: Duration,
        end: Instant,
    ) -> Disturber {
        let now = Instant::now();
        let every = Some(every).filter(|every| !every.is_zero());
        // Only Unix has a signal that suspends a process.
        let is_possible = |what: &Disturbance| cfg!(unix) || *what != Disturbance::Frozen;
        Disturber {
            turns: turns(manner, outlasts).iter().copied().filter(is_possible).collect(),
            outlasts,
            dice: Choices::from_seed(clock::now()),
            every,
            span,
            next: every.map(|every| now + every),
            end,
            active: None,
            done: Vec::new(),
        }
    }

    /// Causes the next fault if it is due, and returns its description. With `wants_peace`, no new
    /// one starts.
    pub(super) fn act(
        &mut self,
        cluster: &mut Cluster,
        wants_peace: bool,
    ) -> Result<Option<String>, Halt> {
        let now = Instant::now();
        if self.active.as_ref().is_some_and(|active| now >= active.until) {
            return self.heal(cluster);
        }
        let is_due = self.active.is_none() && self.next.is_some_and(|next| now >= next);
        if !is_due || wants_peace || now + self.span + PEACE > self.end {
            return Ok(None);
        }
        let what = self.turns[self.done.len() % self.turns.len()];
        let members = cluster.members();
        let leader = cluster.leader().filter(|leader| members.contains(leader));
        let nodes = match (what, leader) {
            (Disturbance::Killed(Victim::All), _) => members,
            // A killed memory-only node loses its data, so all others must have theirs.
            (Disturbance::Killed(Victim::Any), _) if !self.outlasts && !cluster.all_are_ready() => {
                return Ok(None);
            }
            (Disturbance::Killed(Victim::Any), _) => vec![members[self.dice.place(members.len())]],
            // Faults of the leader wait until there is one.
            (_, None) => return Ok(None),
            (Disturbance::Killed(Victim::Follower), Some(leader)) => {
                let next = members.iter().find(|&&other| other > leader).or(members.first());
                next.copied().into_iter().collect()
            }
            (_, Some(leader)) => vec![leader],
        };
        let happens = match nodes[..] {
            [node] if Some(node) == cluster.leader() => {
                format!("the leader {} is {what}", name(node))
            }
            [node] => format!("the follower {} is {what}", name(node)),
            _ => format!("all nodes are {what}"),
        };
        // A killed process cannot write its flight recording.
        if matches!(what, Disturbance::Killed(_)) {
            cluster.record(&nodes)?;
        }
        let now = Instant::now();
        // From here on the fault has to be undone, even if a later step fails.
        self.active = Some(Active { what, nodes: nodes.clone(), until: now + self.span });
        self.next = self.every.map(|every| now + every.max(self.span + PEACE));
        #[expect(clippy::disallowed_methods, reason = "a timeline has the time of day")]
        let at = SystemTime::now();
        let (text, began) = (happens.clone(), clock::now());
        self.done.push(Hit {
            what,
            nodes: nodes.clone(),
            text,
            began,
            at,
            lasting: Duration::ZERO,
        });
        for node in nodes {
            match what {
                Disturbance::Frozen => cluster.set_frozen(node, true).map_err(|error| {
                    format!("cannot suspend the process of {}: {error}", name(node))
                })?,
                Disturbance::CutOff => cluster.proxies.set(node, Passage::Severed),
                Disturbance::Silenced => cluster.proxies.set(node, Passage::Held),
                Disturbance::Killed(_) => cluster.kill(node)?,
            }
        }
        Ok(Some(happens))
    }

    /// Ends the current fault if it is due, and returns its description.
    pub(super) fn heal(&mut self, cluster: &mut Cluster) -> Result<Option<String>, Halt> {
        let Some(Active { what, nodes, .. }) = self.active.take() else { return Ok(None) };
        if let Some(hit) = self.done.last_mut() {
            hit.lasting = hit.at.elapsed().unwrap_or_default();
        }
        for &node in &nodes {
            match what {
                Disturbance::Frozen => cluster.set_frozen(node, false).map_err(|error| {
                    format!("cannot resume the process of {}: {error}", name(node))
                })?,
                Disturbance::CutOff | Disturbance::Silenced => {
                    cluster.proxies.set(node, Passage::Open)
                }
                Disturbance::Killed(_) => cluster.revive(node)?,
            }
        }
        Ok(Some(match nodes[..] {
            [node] => format!("{} is back", name(node)),
            _ => "all nodes are back".to_owned(),
        }))
    }

    /// Returns the current fault.
    pub(super) fn current(&self) -> Option<String> {
        let Active { what, nodes, .. } = self.active.as_ref()?;
        Some(match nodes[..] {
            [node] => format!("{} is {what}", name(node)),
            _ => format!("all nodes are {what}"),
        })
    }
}
