//! The interface of checkers. They see every turn of every node, what its disk recovered, and all
//! client requests.
//!
//! Checkers are outside the nodes, so a crash hides nothing from them.

use core::fmt;

use bytes::Bytes;
use diskeyval_core::{
    Answer, Engine, EntryId, Event, Fault, Incarnation, Instant, LeaseId, NodeId, Read, Request,
    Ticket, Versioned,
};

pub use diskeyval_proto::Record;
pub use diskeyval_proto::inspect::{Vitals, Word};

pub use crate::trace::rule::Rule;
pub use crate::trace::time::Time;

/// What one node did in one turn, and its state afterwards.
pub struct Turn<'w> {
    /// The time of the turn.
    pub at: Time,
    /// The number of the node, from 0.
    pub node: usize,
    /// What its clock showed.
    pub clock: Instant,
    /// The engine of the node.
    pub engine: &'w Engine,
    /// Its state after the turn.
    pub vitals: Vitals,
    /// The records that the node writes, in order. The messages of the same turn may refer to them.
    /// They are on their way to the disk, in a format that checkers need not know.
    pub records: &'w [Record],
    /// The number of the last record that it has written in this process run; 0 for none.
    pub recorded: u64,
    /// The messages that it sends, with their receivers.
    pub words: &'w [(usize, Word)],
    /// Its answers to clients.
    pub answers: &'w [(Ticket, Answer)],
    /// The events that it reports.
    pub events: &'w [Event],
    /// Until when its leases are valid, as far as that has changed; `None` if they have ended.
    pub leases: &'w [(u64, Option<Instant>)],
    /// Why it has halted.
    pub halted: Option<&'w Fault>,
}

/// What a client outside the cluster did in one turn, besides its answers.
pub struct ClientTurn<'w> {
    /// The time of the turn.
    pub at: Time,
    /// The number of the client.
    pub client: u64,
    /// What its clock showed.
    pub clock: Instant,
    /// The node that serves it from this turn on, if it has connected to one.
    pub connected: Option<usize>,
    /// The session that it has given up, without being asked to stop.
    pub lost_session: Option<LeaseId>,
    /// Until when its leases are valid, as far as that has changed; `None` if they have ended.
    pub leases: &'w [(u64, Option<Instant>)],
}

/// A rule was violated.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Violation {
    /// The name of a [`Rule`], such as `S1`, or of one of the program's own.
    pub rule: &'static str,
    /// What was observed, in a sentence that names nodes, terms and indexes.
    pub what: String,
}

impl Violation {
    /// Creates a violation with a description.
    pub fn new(rule: impl Into<&'static str>, what: impl Into<String>) -> Violation {
        Violation { rule: rule.into(), what: what.into() }
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.rule, self.what)
    }
}

/// What is wrong with a disk. Of all faults, this is the only one that checkers are told about,
/// since they need it to judge what a node reports about its disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Wrong {
    /// An operation has failed, or a read has returned too few bytes.
    Failed,
    /// It has no space. That is no failure, but a reason not to start.
    Full,
    /// Its data was damaged.
    Damaged,
}

/// Observes a run and reports violations.
pub trait Checker {
    /// In a run with discovery, a node is added with the next number, and has not started yet.
    /// Nodes with different numbers of their `cluster` must never be in one: they are of different
    /// environments, or all replicas have lost their state in between.
    fn added(
        &mut self,
        at: Time,
        node: usize,
        id: &NodeId,
        cluster: usize,
    ) -> Result<(), Violation> {
        let _ = (at, node, id, cluster);
        Ok(())
    }

    /// A node that was just added has a copy of the disk of another one.
    fn copied(&mut self, at: Time, from: usize, to: usize) -> Result<(), Violation> {
        let _ = (at, from, to);
        Ok(())
    }

    /// A node has opened: it has recovered its state from the disk, and takes part from now on.
    /// `kept` is its incarnation, its term and vote, the end of its snapshot if it has one, and the
    /// entries after that; all of it is durable. The first turn after opening follows. A node that
    /// crashes or halts before that has recovered nothing.
    fn started(&mut self, at: Time, node: usize, kept: &[Record]) -> Result<(), Violation> {
        let _ = (at, node, kept);
        Ok(())
    }

    /// The node of the next turn has had no reason for patience.
    #[doc(hidden)]
    fn calm_turn_follows(&mut self, _: super::sealed::Sealed) {}

    /// A transaction of a program has succeeded, in a run with one cluster.
    #[doc(hidden)]
    fn transaction_ended(
        &mut self,
        _who: &str,
        _: &super::sighting::Sighting,
    ) -> Result<(), Violation> {
        Ok(())
    }

    /// A node has taken a turn.
    fn turn(&mut self, turn: &Turn<'_>) -> Result<(), Violation> {
        let _ = turn;
        Ok(())
    }

    /// A node has learned that everything up to this record is durable. Its turn follows.
    fn stored(&mut self, at: Time, node: usize, up_to: u64) -> Result<(), Violation> {
        let _ = (at, node, up_to);
        Ok(())
    }

    /// A node has crashed or halted. Durable data survives; what was being written may or may not.
    /// With `wiped`, the whole disk is lost.
    fn crashed(&mut self, at: Time, node: usize, wiped: bool) -> Result<(), Violation> {
        let _ = (at, node, wiped);
        Ok(())
    }

    /// Something is wrong with the disk of a node.
    fn harmed(&mut self, at: Time, node: usize, wrong: Wrong) -> Result<(), Violation> {
        let _ = (at, node, wrong);
        Ok(())
    }

    /// The directory of a node that is down was turned into that of a new cluster, because the
    /// quorum is lost for good. A running node gets a request instead.
    fn recovered(&mut self, at: Time, node: usize) -> Result<(), Violation> {
        let _ = (at, node);
        Ok(())
    }

    /// A new cluster will start with the log of a node up to this entry.
    fn recovers_from(&mut self, at: Time, node: usize, last: EntryId) -> Result<(), Violation> {
        let _ = (at, node, last);
        Ok(())
    }

    /// A client sends a request to a node. If the node crashes before it answers, the outcome stays
    /// unknown.
    fn asked(
        &mut self,
        at: Time,
        node: usize,
        ticket: Ticket,
        request: &Request,
    ) -> Result<(), Violation> {
        let _ = (at, node, ticket, request);
        Ok(())
    }

    /// A fault has hit, as a sentence for people.
    #[doc(hidden)]
    fn disturbed(&mut self, at: Time, text: &dyn Fn() -> String) {
        let _ = (at, text);
    }

    /// The program of a node no longer waits for a write. The node still answers it.
    fn dropped(&mut self, at: Time, node: usize, ticket: Ticket) -> Result<(), Violation> {
        let _ = (at, node, ticket);
        Ok(())
    }

    /// A thread of the program has read a key between two turns of its node. Neither
    /// [`asked`](Checker::asked) nor a turn reports such a read.
    fn read_between_turns(
        &mut self,
        at: Time,
        node: usize,
        key: &Bytes,
        read: Read,
        found: Option<&Versioned>,
    ) -> Result<(), Violation> {
        let _ = (at, node, key, read, found);
        Ok(())
    }

    /// A client outside the cluster gets a request from its program. It chooses the node itself.
    fn client_asked(
        &mut self,
        at: Time,
        client: u64,
        ticket: Ticket,
        request: &Request,
    ) -> Result<(), Violation> {
        let _ = (at, client, ticket, request);
        Ok(())
    }

    /// Such a client answers.
    fn client_answered(
        &mut self,
        at: Time,
        client: u64,
        ticket: Ticket,
        answer: &Answer,
    ) -> Result<(), Violation> {
        let _ = (at, client, ticket, answer);
        Ok(())
    }

    /// A node sends such a client its welcome. It may be in another cluster by the time that
    /// arrives.
    fn client_welcomed(&mut self, at: Time, node: usize, client: u64) -> Result<(), Violation> {
        let _ = (at, node, client);
        Ok(())
    }

    /// Such a client has taken a turn. Its answers come before.
    fn client_turn(&mut self, turn: &ClientTurn<'_>) -> Result<(), Violation> {
        let _ = turn;
        Ok(())
    }

    /// The process of such a client has died. The outcome of its unanswered requests is unknown.
    fn client_ended(&mut self, at: Time, client: u64) -> Result<(), Violation> {
        let _ = (at, client);
        Ok(())
    }

    /// The run is over. `alive` are the nodes that were undisturbed in the end, and so have
    /// everything.
    fn finished(&mut self, at: Time, alive: &[(usize, &Engine)]) -> Result<(), Violation> {
        let _ = (at, alive);
        Ok(())
    }
}

/// Returns the incarnation at the beginning of a list of records.
pub(crate) fn incarnation(records: &[Record]) -> Option<Incarnation> {
    match records.first() {
        Some(Record::Incarnation(incarnation)) => Some(*incarnation),
        _ => None,
    }
}
