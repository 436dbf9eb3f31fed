//! Connects a program to the world: its context, its requests and its timers.

use core::time::Duration;

use diskeyval_core::{Answer, Engine, Input, Instant, Request, Ticket};
use diskeyval_host::EngineExt;

use super::{Client, Due, Node, World};
use crate::trace::notes::What;
use crate::trace::observe::Time;
use crate::workload::program::{Hands, Machines, Program, Wish};
use crate::workload::tasks::{Place, is_write};

/// After this time, a timer that fired in a paused process is tried again.
const PAUSED: Duration = Duration::from_millis(5);

/// A node that its program has stopped starts again after this time.
const RESTART: Duration = Duration::from_millis(200);

impl World<'_> {
    /// Calls the program. Its requests are carried out at the end of the step.
    pub(crate) fn with_program(&mut self, call: impl FnOnce(&mut dyn Program, &mut Hands<'_, 'static>)) {
        let mut hands = Hands {
            now: self.now,
            machines: &Seen { nodes: &self.nodes, clients: &self.clients },
            told: self.is_traced,
            at_rest: self.program_has_ended,
            has_aims: !self.aims.is_empty(),
            choices: &mut self.noise,
            next_ticket: &mut self.next_ticket,
            wishes: &mut self.wishes,
        };
        call(self.guests.program_mut(), &mut hands);
    }

    /// Returns whether the program is done.
    pub(crate) fn program_is_done(&self) -> bool {
        self.guests.program().done()
    }

    /// Returns what the program waits for, if it says so.
    pub(crate) fn program_waits_for(&self) -> Option<String> {
        self.guests.program().waits_for()
    }

    /// Ends the program: its timers no longer fire, and it sends no requests, so that the cluster becomes
    /// idle, too.
    pub(crate) fn end_program(&mut self) {
        self.program_has_ended = true;
        self.stop_clients();
    }

    pub(crate) fn carry_out_requests(&mut self) {
        for wish in core::mem::take(&mut *self.wishes) {
            match wish {
                Wish::Wake { after, tag } => self.schedule_in(after, Due::Program(tag)),
                Wish::WakeNode { node, after, tag } => {
                    let life = self.nodes[node].life;
                    self.schedule_in(after, Due::ProgramOf { node, life, tag });
                }
                Wish::Say { node, text } => self.note(What::Event { node, text }),
                Wish::AddClient(client) => self.add_client(client),
                Wish::Stop(node) => self.stop(node, RESTART),
                Wish::Holds { place, ttl, step } => self.aim_at_holder(place, ttl, step),
                Wish::Dropped(Place::Node(node), ticket) if self.is_up(node) => {
                    let now = self.now;
                    self.check(|checker| checker.dropped(now, node, ticket));
                    self.give(node, Input::Dropped { ticket });
                }
                Wish::Dropped(Place::Client(client), ticket) => self.drop_write_of_client(client, ticket),
                Wish::Dropped(..) => {}
                Wish::AskClient { client, ticket, request, budget } => {
                    if is_write(&request) {
                        self.aim_at_write(Place::Client(client), budget);
                    }
                    self.ask_client(client, ticket, request, budget);
                }
                Wish::Ask { client, node, ticket, request, budget } => {
                    if !self.is_up(node) {
                        continue;
                    }
                    if self.is_traced {
                        let text = crate::workload::clients::describe(&request);
                        self.note(What::Ask { client, ticket: ticket.0, node, text });
                    }
                    if is_write(&request) && !self.own_answers.contains_key(&ticket) {
                        self.aim_at_write(Place::Node(node), budget);
                    }
                    if client != 0 && ticket.0 % 2 == 0 && self.read_between_turns(node, ticket, &request) {
                        continue;
                    }
                    let now = self.now;
                    self.nodes[node].waiting += 1;
                    if matches!(request, Request::Batch(_) | Request::Lease { .. }) {
                        self.conduct.upgrades.needs_new_entries();
                    }
                    self.check(|checker| checker.asked(now, node, ticket, &request));
                    self.give(node, Input::Ask { ticket, request, budget });
                    // The node handles the request now, not at the next event.
                    self.schedule(now, Due::Wake(node));
                    self.nodes[node].wakes_at = Some(now);
                }
            }
        }
    }

    /// Answers a read without a turn, as the threads of a program do, if the node allows that. They also read while the node is paused:
    /// its own thread may be the only one that does not run.
    fn read_between_turns(&mut self, node: usize, ticket: Ticket, request: &Request) -> bool {
        let (Request::Get { key, read }, now, this) = (request, self.now, &self.nodes[node]) else {
            return false;
        };
        let reader = this.engine.as_ref().and_then(EngineExt::reader);
        let Some(found) = reader.and_then(|reader| reader.get(key, *read, || this.clock.reckon(now))) else {
            return false;
        };
        self.coverage.count("read: between two turns");
        self.check(|checker| checker.read_between_turns(now, node, key, *read, found.as_ref()));
        let answer = Answer::Read(Ok(found));
        if self.is_traced {
            self.note(What::Answer { ticket: ticket.0, node, text: crate::workload::clients::tell(&answer) });
        }
        self.with_program(|program, hands| program.answered(hands, node, ticket, &answer));
        // The next step carries out what the program has asked for now.
        self.schedule(now, Due::Wake(node));
        true
    }

    /// Returns whether a node answers reads by a lease while it leads.
    pub(crate) fn uses_leases(&self, node: usize) -> bool {
        self.setting.lease && self.variants.allows_leases(node)
    }

    /// Fires a timer of the program. It is dropped if the process has ended since, and delayed if the process
    /// is paused.
    pub(super) fn wake_program(&mut self, node: usize, life: u32, tag: u64) {
        if !self.is_up(node) || self.nodes[node].life != life {
            return;
        }
        if self.nodes[node].frozen {
            return self.schedule_in(PAUSED, Due::ProgramOf { node, life, tag });
        }
        self.with_program(|program, hands| program.wake_node(hands, node, tag));
    }
}

/// The processes, as a program sees them.
struct Seen<'w> {
    nodes: &'w [Node],
    clients: &'w [Client],
}

impl Machines for Seen<'_> {
    fn nodes(&self) -> usize {
        self.nodes.len()
    }

    fn engine(&self, node: usize) -> Option<&Engine> {
        self.nodes.get(node)?.engine()
    }

    fn clock(&self, node: usize, now: Time) -> Option<Instant> {
        Some(self.nodes.get(node)?.clock.read(now))
    }

    fn client_clock(&self, number: u64, now: Time) -> Option<(Duration, bool)> {
        self.clients.iter().find_map(|client| client.clock_of(number, now))
    }

    fn is_connected(&self, number: u64) -> bool {
        self.clients.iter().any(|client| client.is_connected_as(number))
    }
}
