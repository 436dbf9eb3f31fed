//! What the simulator needs of [`Turns`] beyond what an adapter does: its engine, copies and hashes.

use std::hash::{Hash, Hasher};

use super::{Driven, Tickets, Turns};
use crate::{DroppedWrites, EventLog, ExpiryWarnings, Promise, Recorders, TimeSource};

impl Turns<Promise> {
    /// Takes the time from a simulation, and nothing from the machine.
    pub(crate) fn simulated(self, time: TimeSource) -> Turns<Promise> {
        Turns { time, memory: None, ..self }
    }

    pub(crate) fn engine(&self) -> &Driven {
        &self.engine
    }

    pub(crate) fn engine_mut(&mut self) -> &mut Driven {
        &mut self.engine
    }

    /// Returns a copy between two turns, with its own clock. It remembers nothing that only goes to a log.
    pub(crate) fn copy(&self, time: TimeSource) -> Turns<Promise> {
        let waiting = self.tickets.waiting.iter();
        let waiting =
            waiting.map(|(ticket, one)| (*ticket, super::Outstanding { reply: one.reply.copy(), ..*one }));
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
            volume: None,
            directory: self.directory.clone(),
            secrets: self.secrets.clone(),
            ..*self
        }
    }
}

/// Measurements decide nothing, and are left out.
impl Hash for Turns<Promise> {
    fn hash<H: Hasher>(&self, state: &mut H) {
        match &self.engine {
            Driven::Node(engine) => engine.hash(state),
            Driven::Client(engine) => engine.hash(state),
        }
        let waiting = self.tickets.waiting.iter().map(|(ticket, one)| (*ticket, one.reply.ticket()));
        let mut waiting: Vec<_> = waiting.collect();
        waiting.sort_unstable();
        (self.opening, self.stop_by, self.resume_at, self.tickets.last, waiting).hash(state);
    }
}
