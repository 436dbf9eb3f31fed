//! Connects a program to the world: its context, its requests and its timers.

use core::time::Duration;

use diskeyval_core::{Answer, Engine, Instant, Request, Ticket};
use diskeyval_host::simulation::{Asked, Context, Driver};

use super::{Client, Due, Node, Undo, World};
use crate::trace::notes::What;
use crate::trace::observe::Time;
use crate::workload::libraries::{self, Clocks};
use crate::workload::program::{Hands, Instruction, Machines, Program};
use crate::workload::tasks::{Place, Sleeps, is_write};

/// After this time, a timer that fired in a paused process is tried again.
const PAUSED: Duration = Duration::from_millis(5);

impl World<'_> {
    /// Calls the program. Its requests are carried out at the end of the step.
    pub(crate) fn with_program(
        &mut self,
        call: impl FnOnce(&mut dyn Program, &mut Hands<'_, 'static>),
    ) {
        let mut hands = Hands {
            now: self.now,
            machines: &Seen { nodes: &self.nodes, clients: &self.clients },
            told: self.is_traced,
            at_rest: self.program_has_ended,
            has_aims: !self.aims.is_empty() || self.variants.discovery.is_some(),
            conditions: &self.conditions,
            choices: &mut self.noise,
            next_ticket: &mut self.next_ticket,
            instructions: &mut self.instructions,
        };
        if cfg!(feature = "libraries") {
            // The processes of an async test then set their own clocks.
            let date = self.conditions.time_of_day(Place::Outside, self.now);
            libraries::set_clocks(Clocks { monotonic: self.now.since(Time(0)), date });
        }
        call(self.guests.program_mut(), &mut hands);
    }

    /// Returns whether the program is done.
    pub(crate) fn program_is_done(&self) -> bool {
        self.guests.program().done()
    }

    /// Returns how long an async test has slept since the recovery; `None` for any other program.
    pub(crate) fn sleeps_of_test(&self) -> Option<Sleeps> {
        self.conditions.sleeps
    }

    /// Returns what the program waits for, if it says so.
    pub(crate) fn program_waits_for(&self) -> Option<String> {
        self.guests.program().waits_for()
    }

    /// Ends the program: its timers no longer fire, and it sends no requests, so that the cluster
    /// becomes idle, too.
    pub(crate) fn end_program(&mut self) {
        self.program_has_ended = true;
        (0..self.nodes.len()).for_each(|node| self.send_delayed_stop(node));
        self.stop_clients();
    }

    pub(crate) fn carry_out_requests(&mut self) {
        if self.instructions.is_empty() {
            return;
        }
        let mut instructions = core::mem::take(&mut *self.instructions);
        for instruction in instructions.drain(..) {
            match instruction {
                Instruction::Wake { after, tag } => self.schedule_in(after, Due::Program(tag)),
                Instruction::WakeNode { node, after, tag } => {
                    let life = self.nodes[node].life;
                    self.schedule_in(after, Due::ProgramOf { node, life, tag });
                }
                Instruction::Say { node, text } => self.note(What::Event { node, text }),
                Instruction::AddClient(client, access) if access.is_empty() => {
                    self.add_client(client, None)
                }
                Instruction::AddClient(client, access) => self.add_replica_client(client, access),
                Instruction::MoveClient { client, node } => self.begin_client_at(client, node),
                Instruction::Narrate(place, what) => {
                    let now = self.now;
                    self.guests.story().into_iter().for_each(|story| story.note(now, place, &what));
                    self.note(match place {
                        Place::Node(node) => What::Event { node, text: what },
                        _ => What::Client { client: place.number(), text: what },
                    });
                }
                Instruction::Sighted(place, sighting) => {
                    self.check(|checker| checker.transaction_ended(&place.to_string(), &sighting));
                }
                Instruction::Covered(name) => self.coverage.count(name),
                Instruction::Count(answer) => self.coverage.calls.count(self.now, &answer),
                Instruction::Exit { place, waits_for_node } => {
                    self.undo_in(Duration::ZERO, Undo::MainReturned { place, waits_for_node })
                }
                Instruction::Sleeps(sleeps) => self.see_sleeps(sleeps),
                Instruction::Stop { node, by_main } => self.stop_by_task(node, by_main),
                Instruction::HasVersions => self.conditions.has_versions = true,
                Instruction::Holds { place, ttl, step } => {
                    self.count_during_change([
                        None,
                        Some("during a replacement: a lock or lease is held"),
                    ]);
                    self.aim_at_holder(place, ttl, step);
                }
                Instruction::Dropped(Place::Node(node), ticket) if self.is_up(node) => {
                    let now = self.now;
                    self.check(|checker| checker.dropped(now, node, ticket));
                }
                Instruction::Dropped(..) => {}
                Instruction::AskClient { client, ticket, request, budget } => {
                    self.send_request(client, Place::Client(client), ticket, &request, budget);
                }
                Instruction::Ask { client, node, ticket, request, budget } => {
                    self.send_request(client, Place::Node(node), ticket, &request, budget);
                }
                Instruction::HasSent { place, ticket, request, budget } => {
                    // A node that has ended meanwhile has refused the request.
                    if let Some(driver) = self.driver(place).filter(|driver| !driver.has_ended()) {
                        driver.expect(ticket, &request);
                        self.trace_request(place.number(), place, ticket, &request);
                        self.see_request(place, ticket, &request, budget);
                    }
                }
                Instruction::HasRead { place, ticket, request, answer } => {
                    self.trace_request(place.number(), place, ticket, &request);
                    self.coverage.calls.count(self.now, &answer);
                    self.see_answer_of_handle(place, ticket, &request, &answer);
                }
            }
        }
        if self.instructions.is_empty() {
            *self.instructions = instructions;
        }
    }

    /// While a test sleeps for minutes, the trace pauses. The checks of the store cannot pause, so
    /// they end.
    fn see_sleeps(&mut self, sleeps: Sleeps) {
        let is_long = sleeps.present + sleeps.ended > Duration::from_secs(60)
            && sleeps.present > Duration::from_secs(1);
        self.conditions.sleeps = Some(sleeps);
        self.is_traced = !is_long && self.guests.trace().is_some();
        if is_long {
            self.guests.end_invariants();
        }
    }

    /// Adds to the story what the program has got in the step in which it has panicked.
    pub(crate) fn narrate_last_step(&mut self) {
        self.instructions.retain(|instruction| matches!(instruction, Instruction::Narrate(..)));
        for place in (0..self.nodes.len())
            .map(Place::Node)
            .chain(self.client_numbers().into_iter().map(Place::Client))
        {
            let outcomes = self
                .driver(place)
                .map(|it| core::mem::take(&mut it.context().system().rare_outcomes));
            self.instructions.extend(
                outcomes.into_iter().flatten().map(|what| Instruction::Narrate(place, what)),
            );
        }
        self.carry_out_requests();
    }

    fn driver(&mut self, place: Place) -> Option<&mut Driver> {
        match place {
            Place::Node(node) => self.nodes[node].driver.as_mut(),
            Place::Client(number) => self
                .clients
                .iter_mut()
                .find(|client| client.number == number)
                .map(|client| &mut client.driver),
            Place::Outside => None,
        }
    }

    /// Sends a request to the handle of a process, in the name of a client; 0 is the run itself.
    /// The handle also answers local reads while the node is paused: the thread of the driver may
    /// be the only one that does not run.
    pub(super) fn send_request(
        &mut self,
        client: u64,
        place: Place,
        ticket: Ticket,
        request: &Request,
        budget: Duration,
    ) {
        let (clock, _) =
            Seen { nodes: &self.nodes, clients: &self.clients }.process_clock(place, self.now);
        let Some(driver) = self.driver(place) else { return };
        driver.context().set_time(clock);
        let asked = driver.ask(ticket, request, budget, client != 0 && ticket.0.is_multiple_of(2));
        self.trace_request(client, place, ticket, request);
        let Asked::Answered(answer) = asked else {
            return self.see_request(place, ticket, request, budget);
        };
        self.see_answer_of_handle(place, ticket, request, &answer);
        match place {
            Place::Node(node) => self.pass_answer(node, ticket, &answer),
            _ => self.pass_client_answer(ticket, &answer),
        }
        // The next step carries out what the program has asked for now.
        self.schedule(self.now, Due::Nothing);
    }

    fn trace_request(&mut self, client: u64, place: Place, ticket: Ticket, request: &Request) {
        if self.is_traced {
            let text = crate::trace::texts::describe_request(request);
            self.note(match place {
                Place::Node(node) => What::Ask { client, ticket: ticket.0, node, text },
                _ => What::Client { client: place.number(), text: format!("{text} ({ticket})") },
            });
        }
    }

    /// Shows a request in an inbox to faults and checkers. The process handles it now, not at the
    /// next event.
    fn see_request(&mut self, place: Place, ticket: Ticket, request: &Request, budget: Duration) {
        if is_write(request) && !self.own_answers.contains_key(&ticket) {
            self.aim_at_write(place, budget);
        }
        if self.kinds_of_keys.is_some() && !self.own_answers.contains_key(&ticket) {
            self.aim_at_writer(place, ticket, request);
        }
        if is_write(request) && !self.variants.client_access.is_empty() {
            self.aim_late_write(place, ticket, request);
        }
        if matches!(request, Request::Lease { .. } | Request::Lock(_)) {
            self.count_during_change([
                Some("during a founding: a program asks for a lock or lease"),
                Some("during a replacement: a program asks for a lock or lease"),
            ]);
        }
        self.conduct.upgrades.note_request(request);
        let now = self.now;
        let Place::Node(node) = place else {
            return self.see_client_request(place.number(), ticket, request);
        };
        if matches!(request, Request::Batch(_) | Request::Lease { .. } | Request::Lock(_)) {
            self.conduct.upgrades.needs_new_entries();
        }
        self.check(|checker| checker.asked(now, node, ticket, request));
        self.mark_ready(node);
        self.schedule(now, Due::Wake(node));
        self.nodes[node].wakes_at = Some(now);
    }

    /// Shows a local read to the checkers. All other answers of a handle are refusals.
    fn see_answer_of_handle(
        &mut self,
        place: Place,
        ticket: Ticket,
        request: &Request,
        answer: &Answer,
    ) {
        let (Place::Node(node), now) = (place, self.now) else { return };
        if let (Request::Get { key, read }, Answer::Read(Ok(found)), true) =
            (request, answer, self.is_up(node))
        {
            self.coverage.count("read: between two turns");
            self.check(|checker| checker.read_between_turns(now, node, key, *read, found.as_ref()));
        }
        if self.is_traced {
            self.note(What::Answer {
                ticket: ticket.0,
                node,
                text: crate::trace::texts::describe_answer(answer),
            });
        }
    }

    /// Gives the answer of a node to the run itself, or to the program.
    pub(super) fn pass_answer(&mut self, node: usize, ticket: Ticket, answer: &Answer) {
        self.recovery_answered(node, answer);
        self.coverage.count_answer(answer);
        if matches!(answer, Answer::Written(Ok(_))) {
            self.conduct.replicas.was_acknowledged(self.now);
        }
        match self.own_answers.get_mut(&ticket) {
            Some(own) => *own = Some(answer.clone()),
            None => {
                self.see_answer(ticket, answer);
                self.with_program(|program, hands| program.answered(hands, node, ticket, answer));
            }
        }
    }

    /// Counts an answer to the program, and shows it to the faults.
    pub(super) fn see_answer(&mut self, ticket: Ticket, answer: &Answer) {
        self.coverage.calls.count(self.now, answer);
        self.follow_write(ticket, answer);
        self.follow_late_writes(ticket, answer);
    }

    /// Lets the tasks of a process go on, if its driver has woken any.
    pub(super) fn wake_tasks(&mut self, place: Place) {
        if !self.is_hit_unaware(place)
            && self.driver(place).is_some_and(|driver| driver.context().needs_poll())
        {
            self.with_program(|program, hands| match place {
                Place::Node(node) => program.wake_node(hands, node, 0),
                _ => program.wake(hands, place.number()),
            });
        }
    }

    /// Before a turn, shows the checkers all that tasks have done with the handle of the process.
    pub(super) fn collect_calls(&mut self, place: Place) {
        self.wake_tasks(place);
        let is_call = |instruction: &Instruction| {
            matches!(
                instruction,
                Instruction::HasSent { .. }
                    | Instruction::HasRead { .. }
                    | Instruction::Dropped(..)
            )
        };
        if self.instructions.iter().any(is_call) {
            self.carry_out_requests();
        }
    }

    /// Returns whether a node answers reads by a lease while it leads.
    pub(crate) fn uses_leases(&self, node: usize) -> bool {
        self.setting.lease && self.variants.allows_leases(node)
    }

    /// Fires a timer of the program. It is dropped if the process has ended since, and delayed if
    /// the process is paused.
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

impl Seen<'_> {
    fn client(&self, number: u64) -> Option<&Client> {
        self.clients.iter().find(|client| client.number == number)
    }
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

    fn process_clock(&self, place: Place, now: Time) -> (Instant, bool) {
        match place {
            // The world keeps back what happens in the process of a node that is paused.
            Place::Node(node) => (self.nodes[node].clock.reckon(now), false),
            Place::Client(number) => {
                self.client(number).map_or((Instant::ZERO, false), |it| it.clock(now))
            }
            Place::Outside => (Instant::from_nanos(now.0), false),
        }
    }

    fn context(&self, place: Place) -> Option<Context> {
        let driver = match place {
            Place::Node(node) => self.nodes[node].driver.as_ref()?,
            _ => &self.client(place.number())?.driver,
        };
        Some(driver.context().clone())
    }
}
