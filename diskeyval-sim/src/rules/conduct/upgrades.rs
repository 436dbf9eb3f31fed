//! U1 to U3: new kinds of log entries are written only when asked for or with discovery, and only
//! where they are understood.

use core::time::Duration;

use diskeyval_core::{NodeId, Request};
use diskeyval_proto::inspect::operation::level_of;

use super::Checked;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Time, Turn, Violation};

/// The highest protocol version of the release before.
pub(crate) const OLD_PROTOCOL: u16 = 7;

/// The highest level of the log that it understands, which is also the highest format of a
/// directory that it opens.
pub(crate) const OLD_LEVEL: u16 = 4;

#[derive(Clone, Hash)]
pub(crate) struct Upgrades {
    election_timeout: Duration,
    /// Whether there was a request that needs a new kind of log entry.
    was_asked: bool,
    /// The highest level of a batch that was asked for, and at least 3.
    asked_level: u16,
    has_discovery: bool,
    nodes: Vec<Process>,
}

#[derive(Clone, Copy, Default, Hash)]
struct Process {
    /// It runs the program of the release before.
    is_old: bool,
    since: Time,
}

impl Upgrades {
    pub(super) fn new(election_timeout: Duration, has_discovery: bool) -> Upgrades {
        Upgrades {
            election_timeout,
            was_asked: false,
            asked_level: 3,
            has_discovery,
            nodes: Vec::new(),
        }
    }

    pub(super) fn add_node(&mut self) {
        self.nodes.push(Process::default());
    }

    pub(super) fn started(&mut self, since: Time, node: usize, is_old: bool) {
        self.nodes[node] = Process { is_old, since };
    }

    /// A program has asked for something that needs a new kind of log entry.
    pub(crate) fn needs_new_entries(&mut self) {
        self.was_asked = true;
    }

    pub(crate) fn note_request(&mut self, request: &Request) {
        if let Request::Batch(batch) = request {
            self.asked_level = self.asked_level.max(level_of(batch));
        }
    }

    /// The cluster is new, and so begins at the highest level.
    pub(crate) fn begins_new(&mut self) {
        (self.was_asked, self.asked_level) = (true, u16::MAX);
    }

    /// Checks that the program of the release before gets no log entry that it does not understand,
    /// from its peers or its disk, and that no node writes one unasked.
    pub(super) fn turn(&mut self, turn: &Turn<'_>, has_led: bool, names: &[NodeId]) -> Checked {
        let (rule, what) = match () {
            () if turn.engine.level() < 2 => return Ok(()),
            () if !self.was_asked && !self.has_discovery => {
                (Rule::U2, "has a new kind of log entry, but there was no batch")
            }
            () if turn.engine.level() > self.asked_level => {
                (Rule::U2, "has a log of a level that no batch has needed")
            }
            () if turn.engine.level() <= OLD_LEVEL => return Ok(()),
            () if self.nodes[turn.node].is_old => {
                (Rule::U1, "has a log entry that its older program does not understand")
            }
            () if !has_led && turn.engine.is_leader() => return self.is_understood(turn, names),
            () => return Ok(()),
        };
        Err(Violation::new(rule, format!("{} {what}", name(turn.node))))
    }

    /// Checks that a new leader has a majority that understands its log. It could commit nothing.
    fn is_understood(&self, turn: &Turn<'_>, names: &[NodeId]) -> Checked {
        // A node that was restarted since may have voted for it before. Of two processes with one
        // id, either may hold the seat.
        let is_old = |id: &NodeId| {
            let mut processes = names.iter().zip(&self.nodes).filter(|(name, _)| *name == id);
            processes.all(|(_, process)| {
                process.is_old && turn.at.since(process.since) > self.election_timeout
            })
        };
        let Some(members) = turn.engine.members() else { return Ok(()) };
        let old = members.seats.iter().filter(|(id, _)| is_old(id)).count();
        if members.seats.len() - old > members.seats.len() / 2 {
            return Ok(());
        }
        let what =
            format!("{} is elected, but {old} voters do not understand its log", name(turn.node));
        Err(Violation::new(Rule::U3, what))
    }
}
