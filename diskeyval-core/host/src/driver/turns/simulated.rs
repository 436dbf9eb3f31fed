//! What the simulator needs of [`Turns`] beyond what an adapter does: its engine, copies and
//! hashes.

use std::hash::{Hash, Hasher};

use diskeyval_proto::Ticket;

use super::{Driven, Tickets, Turns};
use crate::clock::TimeSource;
use crate::driver::dropped_writes::DroppedWrites;
use crate::driver::event_log::EventLog;
use crate::driver::recorders::Recorders;
use crate::net::renewal::ExpiryWarnings;

impl<R> Turns<R> {
    /// Takes the time from a simulation, and nothing from the machine.
    pub(crate) fn simulated(self, time: TimeSource) -> Turns<R> {
        Turns { time, memory: None, ..self }
    }

    pub(crate) fn set_date(&mut self, since_1970: std::time::Duration) {
        self.simulated_date = Some(since_1970);
    }

    pub(crate) fn engine(&self) -> &Driven {
        &self.engine
    }

    pub(crate) fn engine_mut(&mut self) -> &mut Driven {
        &mut self.engine
    }

    /// Returns a copy between two turns, with its own clock. It remembers nothing that only goes to
    /// a log.
    pub(crate) fn copy(&self, time: TimeSource, copy_reply: fn(&R) -> R) -> Turns<R> {
        let waiting = self.tickets.waiting.iter();
        let waiting = waiting.map(|(ticket, one)| {
            (*ticket, super::Outstanding { reply: copy_reply(&one.reply), ..*one })
        });
        Turns {
            node: self.node.clone(),
            engine: match &self.engine {
                Driven::Node(engine) => Driven::Node(engine.clone()),
                Driven::Client(engine) => Driven::Client(engine.clone()),
            },
            time,
            messages: Vec::new(),
            tickets: Tickets { last: self.tickets.last, waiting: waiting.collect() },
            dropped_writes: DroppedWrites::default(),
            syncs: self.syncs.clone(),
            latencies: self.latencies.clone(),
            ended: Vec::new(),
            events: Vec::new(),
            answers: Vec::new(),
            event_log: EventLog::new(self.node.clone()),
            expiry_warnings: ExpiryWarnings::default(),
            recorders: Recorders::none(self.node.clone()),
            memory: None,
            resolver: None,
            directory: self.directory.clone(),
            secrets: self.secrets.clone(),
            ..*self
        }
    }

    /// Hashes all but the measurements, which decide nothing.
    pub(crate) fn hash_with<H: Hasher>(&self, state: &mut H, ticket_of: fn(&R) -> Option<Ticket>) {
        match &self.engine {
            Driven::Node(engine) => engine.hash(state),
            Driven::Client(engine) => engine.hash(state),
        }
        let waiting =
            self.tickets.waiting.iter().map(|(ticket, one)| (*ticket, ticket_of(&one.reply)));
        let mut waiting: Vec<_> = waiting.collect();
        waiting.sort_unstable();
        (self.opening, self.stop_by, self.resume_at, self.tickets.last, waiting).hash(state);
    }
}
