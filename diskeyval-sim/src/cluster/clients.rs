//! Clients outside the cluster: each is a program with an engine of its own, and a connection to
//! one node at a time.

use core::ops::Range;
use core::time::Duration;

use bytes::Bytes;
use diskeyval_core::identity::Identity;
use diskeyval_core::{
    Address, Answer, ClientAccess, ClientConfig, ClientEngine, DialError, DialId, Effect, Event,
    Input, Instant, Limits, Request, Seed, Ticket,
};
use diskeyval_host::Driven;
use diskeyval_host::NodeInfo;
use diskeyval_host::simulation::{Driver, Output};
use diskeyval_proto::internal::ClientSettingsExt;

use super::service_clients::LateWrite;
use super::services::{AFTER_END, RESTART};
use super::{Due, Time, World};
use crate::env::clock::Clock;
use crate::env::network::{End, Mark, Party};
use crate::schedule::choice::Choices;
use crate::schedule::plan::Setting;
use crate::schedule::variants::{CLIENTS_OF_BOTH_RELEASES, Variants};
use crate::trace::notes::{What, name};
use crate::trace::observe::ClientTurn;
use crate::workload::ALLOWED;
use crate::workload::program::BUDGET;
use crate::workload::tasks::Place;

/// How long the cluster remembers a client that says nothing. A pause can be longer.
const SESSION_TTL: Duration = Duration::from_secs(3);

/// The numbers of the clients that a test can start. All nodes allow them.
pub(crate) const CLIENTS_OF_TESTS: Range<u64> = 2001..2017;

/// A client.
#[derive(Clone, Hash)]
pub(super) struct Client {
    pub(super) number: u64,
    /// How many processes it has had before.
    pub(super) ended: u32,
    /// The name of a replica.
    pub(super) shared_name: Option<String>,
    pub(super) late_write: Option<LateWrite>,
    pub(super) driver: Driver,
    clock: Clock,
    pub(super) inbox: Vec<Input>,
    /// It has something to handle now.
    is_ready: bool,
    is_paused: bool,
    wakes_at: Option<Time>,
    /// How many nodes have served it, one after the other.
    connections: u64,
    /// The last of those nodes, and the number of its run.
    node: Option<(usize, u32)>,
    /// One of its leases has ended.
    pub(super) has_lost_lease: bool,
}

/// What happens to a client.
#[derive(Clone, Hash)]
pub(super) enum ClientDue {
    Wake,
    /// A dial of this process has ended: at this node, or in silence.
    Dialled(u32, DialId, Option<usize>),
    Resume,
    /// It loses its connection, and is paused.
    Silence(Duration),
    /// A rollout has come to it.
    Deploy,
    /// This process has had its time after SIGTERM.
    Exit(u32),
    /// Its late write goes on.
    Deliver,
}

fn name_of(number: u64) -> String {
    format!("c{number}")
}

/// Lets a client use a node.
pub(super) fn access(number: u64, variants: &Variants) -> Vec<ClientAccess> {
    let all = ClientAccess::to_write(&name_of(number)).expect("a good name");
    if variants.has_ranges() {
        // The run itself writes a key with the second prefix.
        return [ALLOWED, "diskeyval-sim"].map(|prefix| all.clone().prefix(prefix)).into();
    }
    if variants.has_parts() {
        return [ALLOWED, "lock/", "diskeyval-sim"].map(|prefix| all.clone().prefix(prefix)).into();
    }
    vec![all]
}

/// Starts the process of a client that has had `ended` others.
fn open(
    number: u64,
    shared_name: Option<&str>,
    ended: u32,
    hosts: &[String],
    setting: &Setting,
    noise: &mut Choices<'_>,
) -> Driver {
    let mut config =
        ClientConfig::new(shared_name.unwrap_or(&name_of(number))).expect("a good name");
    // The next process settles what this one has sent.
    config.instance = shared_name.is_none().then(|| "one".into());
    // While it is paused, all initial members may be replaced.
    for host in hosts {
        config = config.node(host, 1).expect("an address");
    }
    let mut settings = config.validate().expect("a good configuration");
    match shared_name {
        Some(_) => settings.describe_process(Some(&name_of(number)), ended),
        None => settings.set_session_ttl(SESSION_TTL),
    }
    let about = NodeInfo::client(settings.name().clone());
    let seed = if setting.exact { number << 32 | u64::from(ended) } else { noise.below(u64::MAX) };
    let mut engine = ClientEngine::open(settings, Seed::from_u64(seed));
    if number == CLIENTS_OF_BOTH_RELEASES[1] || super::crowd::is_of_release_before(number) {
        engine.act_as_previous_release();
    }
    if setting.exact {
        // Each process prefers another node: the second of three, the last, the first.
        engine.fix_jitter(
            [500, 900, 0][usize::try_from((number + u64::from(ended) + 1) % 3).unwrap_or(0)],
        );
    }
    Driver::new(engine, about, &Limits::default(), Duration::ZERO, BUDGET)
}

impl Client {
    pub(super) fn new(
        number: u64,
        shared_name: Option<String>,
        hosts: &[String],
        setting: &Setting,
        noise: &mut Choices<'_>,
    ) -> Client {
        Client {
            number,
            ended: 0,
            driver: open(number, shared_name.as_deref(), 0, hosts, setting, noise),
            shared_name,
            late_write: None,
            clock: Clock::new(noise.below(1 << 42)),
            inbox: Vec::new(),
            is_ready: true,
            is_paused: false,
            wakes_at: None,
            connections: 0,
            node: None,
            has_lost_lease: false,
        }
    }

    pub(super) fn name(&self) -> String {
        self.shared_name.clone().unwrap_or_else(|| name_of(self.number))
    }

    /// Returns `true` for a replica, and for a process that has called `end_on_signals`.
    pub(super) fn takes_signals(&self) -> bool {
        self.shared_name.is_some() || self.driver.context().handles_signals()
    }

    fn engine(&self) -> &ClientEngine {
        match self.driver.engine() {
            Driven::Client(engine) => engine,
            Driven::Node(_) => unreachable!("it was opened as a client"),
        }
    }

    /// Returns what its clock shows, and whether it is paused.
    pub(super) fn clock(&self, now: Time) -> (Instant, bool) {
        (self.clock.reckon(now), self.is_paused)
    }
}

impl World<'_> {
    pub(super) fn give_client(&mut self, client: usize, input: Input) {
        self.clients[client].inbox.push(input);
        self.clients[client].is_ready = true;
    }

    pub(super) fn take_client_turns(&mut self) {
        for client in 0..self.clients.len() {
            if self.clients[client].is_ready && !self.clients[client].is_paused {
                self.clients[client].is_ready = false;
                self.take_client_turn(client);
            }
        }
    }

    fn take_client_turn(&mut self, client: usize) {
        let place = Place::Client(self.clients[client].number);
        self.collect_calls(place);
        let this = &mut self.clients[client];
        if this.driver.has_ended() {
            return this.inbox.clear();
        }
        let (clock, session) = (this.clock.look(self.now), this.engine().session());
        let mut output = Output::default();
        this.driver.context().set_time(clock);
        this.driver.turn(&mut this.inbox, &mut output);
        let Output { effects, answers, events, leases, end, .. } = output;
        let lost_session = session.filter(|_| this.engine().session() != session && end.is_none());
        for effect in effects {
            match effect {
                Effect::Send { conn, bytes } => {
                    self.hash.update(&bytes);
                    let end = End::of(conn.0);
                    let marks = self.hear_of_client(client, end, &bytes);
                    match &mut self.clients[client].late_write {
                        Some(late) => late.sent.push((end, bytes, marks)),
                        None => self.with_network(|network, now, noise| {
                            network.send(now, end, bytes, marks, noise)
                        }),
                    }
                }
                Effect::Dial { dial, address, within, .. } => {
                    self.dial_from(client, dial, &address, within)
                }
                Effect::Close { conn, why } => self.close(End::of(conn.0), &why),
                _ => unreachable!("a client has no disk"),
            }
        }
        answers.iter().for_each(|(ticket, answer)| self.client_answers(client, *ticket, answer));
        let mut connected = None;
        for event in events {
            if let Event::LinkUp { peer } = event {
                self.clients[client].connections += 1;
                connected = self.names.iter().position(|name| *name == peer);
                self.clients[client].node = connected.map(|node| (node, self.nodes[node].life));
            }
        }
        let (at, number) = (self.now, self.clients[client].number);
        let turn =
            ClientTurn { at, client: number, clock, connected, lost_session, leases: &leases };
        self.check(|checker| checker.client_turn(&turn));
        for (handle, valid_until) in leases {
            self.clients[client].has_lost_lease |= valid_until.is_none();
            let valid_until = valid_until.map(|at| Duration::from_nanos(at.as_nanos()));
            self.with_program(|program, hands| {
                program.client_lease(hands, number, handle, valid_until)
            });
        }
        if end.is_some() && self.conditions.signalled.contains(&place) {
            self.schedule_in(
                AFTER_END,
                Due::Client(client, ClientDue::Exit(self.clients[client].ended)),
            );
        }
        self.hold_late_writer(client);
        self.wake_tasks(place);
        self.set_client_alarm(client);
    }

    fn set_client_alarm(&mut self, client: usize) {
        let this = &mut self.clients[client];
        let Some(at) = this.driver.next_turn().and_then(|at| this.clock.when(at)) else {
            return;
        };
        let at = at.max(Time(self.now.0 + 1));
        if this.wakes_at.is_none_or(|scheduled| scheduled > at) {
            this.wakes_at = Some(at);
            self.schedule(at, Due::Client(client, ClientDue::Wake));
        }
    }

    pub(super) fn client_is_due(&mut self, client: usize, due: ClientDue) {
        let this = &mut self.clients[client];
        match due {
            ClientDue::Wake if this.wakes_at == Some(self.now) => {
                this.wakes_at = None;
                this.is_ready = true;
                let why = || this.engine().deadline().map(|deadline| deadline.why);
                let checked = self.conduct.pace.client_wakes(self.now, this.number, why);
                self.judge(checked);
            }
            ClientDue::Wake => {}
            ClientDue::Deploy => self.deploy_client(client),
            ClientDue::Exit(process) if process == this.ended && !self.program_has_ended => {
                self.restart_client(client as u64, RESTART);
            }
            ClientDue::Exit(_) => {}
            ClientDue::Deliver => self.deliver_late_write(client),
            ClientDue::Resume => {
                this.is_paused = false;
                this.is_ready = true;
                self.deliver_late_write(client);
            }
            ClientDue::Dialled(process, dial, to) if process == this.ended => {
                self.client_dialled(client, dial, to);
            }
            ClientDue::Dialled(..) => {}
            ClientDue::Silence(lasting) if self.phase == 0 => {
                (0..self.nodes.len())
                    .for_each(|node| self.cut_clients_if(node, |other| other == client));
                self.pause_client(client as u64, lasting);
            }
            ClientDue::Silence(_) => {}
        }
    }

    // Connections.

    fn dial_from(&mut self, client: usize, dial: DialId, address: &Address, within: Duration) {
        let to = self.node_at(address);
        let takes = self.noise.span(self.setting.delay) + self.noise.span(self.setting.delay);
        let to = to.filter(|to| !self.nodes[*to].is_mute());
        let (after, to) = if to.is_none() || takes > within { (within, None) } else { (takes, to) };
        let process = self.clients[client].ended;
        self.schedule_in(after, Due::Client(client, ClientDue::Dialled(process, dial, to)));
    }

    fn client_dialled(&mut self, client: usize, dial: DialId, to: Option<usize>) {
        let why = match to {
            None => DialError::Silent,
            Some(to) if !self.is_up(to) => DialError::Refused,
            Some(to) => {
                self.coverage.count("client: connected");
                let who = Identity::Client(self.clients[client].name());
                return self.connect(Party::Client(client), who, dial, to);
            }
        };
        self.give_client(client, Input::DialFailed { dial, why });
    }

    /// Returns the marks of the messages between a client and its node that end in these bytes.
    pub(super) fn hear_of_client(&mut self, client: usize, end: End, bytes: &Bytes) -> Vec<Mark> {
        let sender = self.network.party(end);
        let sign = if matches!(sender, Some(Party::Client(_))) { "->" } else { "<-" };
        let mut marks = Vec::new();
        self.hear(end, bytes);
        while let Some((mark, word)) = self.next_word(end) {
            marks.push(mark);
            self.tell_of_client(client, || format!("{sign} {word} (w{})", mark.0));
            if let (Some(Party::Node(node)), true) = (sender, word.welcomes_client()) {
                let (at, client) = (self.now, self.clients[client].number);
                self.check(|checker| checker.client_welcomed(at, node, client));
            }
            if word.refuses_as_overloaded() {
                // The client tries again, so its answer may never show this.
                self.conduct.pressure.call_failed(self.now);
            }
        }
        marks
    }

    /// Breaks the connections between a node and all clients.
    pub(super) fn cut_clients(&mut self, node: usize) {
        self.cut_clients_if(node, |_| true);
    }

    fn cut_clients_if(&mut self, node: usize, is_cut: impl Fn(usize) -> bool) {
        let cut = self
            .network
            .connections(node, |peer| matches!(peer, Party::Client(client) if is_cut(client)));
        if !cut.is_empty() {
            self.say(&[node], || format!("{} loses its connections to clients", name(node)));
        }
        self.with_network(|network, now, noise| network.cut(now, &cut, noise));
    }

    // Pauses and restarts.

    /// Returns the client that a fault names by this count.
    fn client_of(&self, count: u64) -> Option<usize> {
        usize::try_from(count.checked_rem(self.clients.len() as u64)?).ok()
    }

    /// Ends the process of a client without warning. The next one begins later.
    pub(super) fn restart_client(&mut self, count: u64, lasting: Duration) {
        let Some(client) = self.client_of(count) else { return };
        self.tell_of_client(client, || format!("dies, and starts again after {lasting:?}"));
        self.coverage.count("client: restarted");
        let hosts = self.hosts();
        self.end_client(client, &hosts);
        self.schedule_in(lasting, Due::Client(client, ClientDue::Resume));
    }

    /// The same for the client with this number.
    pub(super) fn kill_client(&mut self, number: u64, lasting: Duration) {
        let client = self.clients.iter().position(|client| client.number == number);
        client.into_iter().for_each(|client| self.restart_client(client as u64, lasting));
    }

    /// Replaces the process of a client by one that knows the address of one node.
    pub(crate) fn begin_client_at(&mut self, number: u64, node: usize) {
        let Some(client) = self.clients.iter().position(|client| client.number == number) else {
            return;
        };
        self.tell_of_client(client, || {
            format!("starts again, and knows the address of {}", name(node))
        });
        self.end_client(client, &[self.nodes[node].host.clone()]);
        self.schedule(self.now, Due::Client(client, ClientDue::Resume));
    }

    /// Ends the process of a client. The next one knows these nodes, and waits until it is resumed.
    fn end_client(&mut self, client: usize, hosts: &[String]) {
        self.deliver_late_write(client);
        self.with_network(|network, now, _| network.drop_all(now, Party::Client(client), false));
        let this = &mut self.clients[client];
        this.ended += 1;
        this.driver = open(
            this.number,
            this.shared_name.as_deref(),
            this.ended,
            hosts,
            &self.setting,
            &mut self.noise,
        );
        this.clock.begin();
        this.inbox.clear();
        (this.is_paused, this.wakes_at) = (true, None);
        let (now, number) = (self.now, this.number);
        self.conditions.forget(Place::Client(number));
        self.check(|checker| checker.client_ended(now, number));
        self.with_program(|program, hands| program.client_down(hands, number));
    }

    pub(super) fn pause_client(&mut self, count: u64, lasting: Duration) {
        let Some(client) = self.client_of(count) else { return };
        if !self.clients[client].is_paused {
            self.clients[client].is_paused = true;
            self.tell_of_client(client, || format!("is paused for {lasting:?}"));
            let number = self.clients[client].number;
            self.narrate(|| format!("c{number} is paused for {lasting:.1?}"));
            self.schedule_in(lasting, Due::Client(client, ClientDue::Resume));
        }
    }

    /// Pauses the client with this number.
    pub(super) fn silence_client(&mut self, number: u64, lasting: Duration) {
        let client = self.clients.iter().position(|client| client.number == number);
        client.into_iter().for_each(|client| self.pause_client(client as u64, lasting));
    }

    /// Cuts off a client, and pauses it, when what it sends now has arrived at the latest.
    pub(super) fn silence_client_soon(&mut self, number: u64, lasting: Duration) {
        if let Some(client) = self.clients.iter().position(|client| client.number == number) {
            self.schedule_in(
                self.setting.delay.1,
                Due::Client(client, ClientDue::Silence(lasting)),
            );
        }
    }

    /// Starts a client, which knows the addresses of all nodes.
    pub(super) fn add_client(&mut self, number: u64, shared_name: Option<String>) {
        let client =
            Client::new(number, shared_name, &self.hosts(), &self.setting, &mut self.noise);
        self.clients.push(client);
    }

    pub(super) fn resume_clients(&mut self) {
        for client in 0..self.clients.len() {
            self.client_is_due(client, ClientDue::Resume);
        }
    }

    // Requests.

    pub(super) fn see_client_request(&mut self, number: u64, ticket: Ticket, request: &Request) {
        let Some(client) = self.clients.iter().position(|client| client.number == number) else {
            return;
        };
        let now = self.now;
        self.conduct.upgrades.needs_new_entries();
        self.count_during_change([
            Some("during a founding: a remote client asks"),
            Some("during a replacement: a remote client asks"),
        ]);
        self.check(|checker| checker.client_asked(now, number, ticket, request));
        self.clients[client].is_ready = true;
        self.schedule(now, Due::Nothing);
    }

    fn client_answers(&mut self, client: usize, ticket: Ticket, answer: &Answer) {
        self.tell_of_client(client, || {
            format!("answers {ticket}: {}", crate::trace::texts::describe_answer(answer))
        });
        let (now, number) = (self.now, self.clients[client].number);
        self.coverage.count_client_answer(answer);
        if matches!(answer, Answer::Batched(Ok(_)) | Answer::Read(Ok(_))) {
            self.count_during_change([
                None,
                Some("during a replacement: a remote client is served"),
            ]);
        }
        self.check(|checker| checker.client_answered(now, number, ticket, answer));
        self.pass_client_answer(ticket, answer);
    }

    /// Gives the answer of a client to the run itself, or to the program.
    pub(super) fn pass_client_answer(&mut self, ticket: Ticket, answer: &Answer) {
        match self.own_answers.get_mut(&ticket) {
            Some(own) => *own = Some(answer.clone()),
            None => {
                self.see_answer(ticket, answer);
                self.with_program(|program, hands| program.client_answered(hands, ticket, answer));
            }
        }
    }

    fn tell_of_client(&mut self, client: usize, text: impl FnOnce() -> String) {
        if self.is_traced {
            let client = self.clients[client].number;
            self.note(What::Client { client, text: text() });
        }
    }

    /// Returns the numbers of all clients outside the cluster.
    pub(crate) fn client_numbers(&self) -> Vec<u64> {
        self.clients.iter().map(|client| client.number).collect()
    }

    /// Returns the node that has served a client last.
    pub(crate) fn node_of_client(&self, number: u64) -> Option<usize> {
        Some(self.clients.iter().find(|client| client.number == number)?.node?.0)
    }

    /// Returns the node that serves a client now. A node that has restarted no longer does,
    /// although the client may not know that. A silent one does, for a client that can leave it.
    pub(super) fn node_serving(&self, number: u64) -> Option<usize> {
        let client = self
            .clients
            .iter()
            .find(|client| client.number == number && client.engine().is_connected())?;
        let (node, life) = client.node?;
        match self.nodes[node].is_mute() {
            true => (!super::crowd::is_of_release_before(number)).then_some(node),
            false => (self.nodes[node].life == life).then_some(node),
        }
    }

    /// Returns how many nodes have served a client, one after the other.
    pub(crate) fn connections_of_client(&self, number: u64) -> u64 {
        let of_it = self.clients.iter().filter(|client| client.number == number);
        of_it.map(|client| client.connections).sum()
    }

    /// Returns whether they have answered all requests.
    pub(crate) fn clients_have_answered(&self) -> bool {
        self.clients.iter().all(|client| client.driver.has_answered())
    }

    /// Passes a request of the run itself to a client.
    pub(crate) fn ask_client_now(
        &mut self,
        number: u64,
        request: Request,
        budget: Duration,
    ) -> Ticket {
        let ticket = self.own_ticket();
        self.send_request(0, Place::Client(number), ticket, &request, budget);
        ticket
    }

    /// Ends the programs of all clients.
    pub(super) fn stop_clients(&mut self) {
        for number in self.client_numbers() {
            self.ask_client_now(number, Request::Stop, Duration::ZERO);
        }
    }
}
