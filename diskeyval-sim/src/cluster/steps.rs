//! Shows what happens next in a world, and adds faults to a world that runs. The explorer uses
//! both.

use super::{Due, World};
use crate::env::network::{self, Party};
use crate::schedule::plan::Step;

use crate::trace::observe::Time;

/// Something that is about to happen to a node or a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Upcoming {
    /// A message arrives from another node.
    Message { from: usize, to: usize },
    /// A message arrives between a node and a client outside the cluster, in either direction.
    ClientMessage { client: usize, node: usize },
    /// The disk of a node completes an operation.
    Disk(usize),
    /// A timer of a node fires.
    Timer(usize),
}

impl World<'_> {
    /// Returns the time of the next events.
    pub(crate) fn next_step(&self) -> Option<Time> {
        self.queue.next_time()
    }

    /// Returns what the events of that time do, in a fixed order.
    pub(crate) fn upcoming(&self, at: Time) -> Vec<Upcoming> {
        let mut upcoming: Vec<Upcoming> =
            self.queue.events_at(at).filter_map(|due| self.effect_of(due, at)).collect();
        upcoming.sort_unstable();
        upcoming.dedup();
        upcoming
    }

    /// Returns `None` for events that are out of date, and for the end of a fault or a dial.
    fn effect_of(&self, due: &Due, at: Time) -> Option<Upcoming> {
        match *due {
            Due::Network(network::Due::Arrive(end)) => match self.network.delivers(end, at)? {
                (Party::Node(from), Party::Node(to)) => Some(Upcoming::Message { from, to }),
                (Party::Node(node), Party::Client(client))
                | (Party::Client(client), Party::Node(node)) => {
                    Some(Upcoming::ClientMessage { client, node })
                }
                _ => None,
            },
            Due::Disk { node, .. } => {
                self.nodes[node].disk.completes_at(at).then_some(Upcoming::Disk(node))
            }
            Due::Wake(node) => {
                let this = &self.nodes[node];
                let is_due = this.engine()?.deadline()?.at <= this.clock.read(at);
                (is_due && this.wakes_at == Some(at) && !this.frozen)
                    .then_some(Upcoming::Timer(node))
            }
            _ => None,
        }
    }

    /// Returns whether the election timer of a node could fire at this time, with less jitter.
    pub(crate) fn may_time_out(&self, node: usize, at: Time) -> bool {
        let this = &self.nodes[node];
        !this.frozen
            && this.engine().is_some_and(|engine| engine.may_time_out(this.clock.reckon(at)))
    }

    /// Returns whether a power cut could lose data that a node has written.
    pub(crate) fn has_unsynced_data(&self, node: usize) -> bool {
        self.nodes[node].disk.has_unsynced_data()
    }

    /// Adds a fault to the plan. It must be later than now, and earlier than the next step, to
    /// happen as it would in a replay.
    pub(crate) fn add(&mut self, step: &Step) {
        let at = Time(0) + step.at;
        assert!(
            self.now < at && self.next_step().is_none_or(|next| at < next),
            "a time of its own"
        );
        self.schedule(at, Due::Step(self.steps.len()));
        self.steps.push(step.clone());
    }
}
