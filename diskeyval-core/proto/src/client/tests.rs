mod clusters;
mod instances;
mod memory;
mod nodes;
mod pages;
mod ranges;

use alloc::boxed::Box;
use core::assert_matches;
mod writes;

use alloc::collections::BTreeMap;
use alloc::string::{String, ToString};

use super::*;
use crate::config::{ClientAccess, ClientConfig, Config};
use crate::engine::Engine;
use crate::identity::Identity;
use crate::io::{Origin, Read, Watched};
use crate::kv::Scan;
use crate::testkit::{Node, World};
use crate::types::{
    Batch, Command, DialError, DialId, Error, Expect, KeyRange, NodeId, Op, OpResult, Outcome,
};

/// Connections of the client have numbers from here on, at both ends.
const FIRST_CONN: u64 = 1 << 40;

const NAMES: [&str; 3] = ["n1", "n2", "n3"];
const STEP: Duration = Duration::from_millis(5);
const WITHIN: Duration = Duration::from_secs(5);

/// Three nodes, and a client that can connect to each.
struct Cluster {
    world: World,
    access: Vec<ClientAccess>,
    limits: Limits,
    settings: ClientSettings,
    client: ClientEngine,
    inbox: Vec<Input>,
    /// The connections of the client and their nodes, the latest last.
    links: Vec<(ConnId, usize)>,
    conns: u64,
    /// Dials that nobody answers, and when they end.
    dials: Vec<(Instant, DialId)>,
    /// What the client sends is lost.
    is_mute: bool,
    /// What this node sends to other nodes waits.
    late: Option<usize>,
    /// This node and the other nodes do not reach each other.
    cut_off: Option<usize>,
    /// This node does nothing, and nobody notices it.
    frozen: Option<usize>,
    /// These nodes have another address than at first, once they restart.
    has_moved: [bool; 3],
    /// These nodes run the release before, once they restart.
    is_old: [bool; 3],
    /// No node can be dialled.
    is_unreachable: bool,
    /// How long a message takes to the client, and from it.
    delay_to_client: Duration,
    delay_to_node: Duration,
    to_client: VecDeque<(Instant, Input)>,
    to_node: VecDeque<(Instant, usize, Input)>,
    tickets: u64,
    answers: BTreeMap<Ticket, Answer>,
    valid_until: BTreeMap<u64, Option<Instant>>,
}

fn settings(name: &str) -> ClientSettings {
    let mut config = ClientConfig::new(name).expect("a good name");
    for node in NAMES {
        config = config.node(node, 1).expect("an address");
    }
    config.validate().expect("a good configuration")
}

impl Cluster {
    fn new(client: &str, access: &[ClientAccess]) -> Cluster {
        Cluster::with_limits(client, access, Limits { history_bytes: 1000, ..Limits::default() })
    }

    fn with_limits(client: &str, access: &[ClientAccess], limits: Limits) -> Cluster {
        let mut world = World::default();
        world.nodes = NAMES.map(|name| Node::new(NodeId::new(name).expect("a good name"))).into();
        let mut cluster = Cluster {
            world,
            access: access.to_vec(),
            limits,
            settings: settings(client),
            client: ClientEngine::open(settings(client), Seed::from_u64(9)),
            inbox: Vec::new(),
            links: Vec::new(),
            conns: FIRST_CONN,
            dials: Vec::new(),
            is_mute: false,
            late: None,
            cut_off: None,
            frozen: None,
            has_moved: [false; 3],
            is_old: [false; 3],
            is_unreachable: false,
            delay_to_client: Duration::ZERO,
            delay_to_node: Duration::ZERO,
            to_client: VecDeque::new(),
            to_node: VecDeque::new(),
            tickets: 0,
            answers: BTreeMap::new(),
            valid_until: BTreeMap::new(),
        };
        (0..3).for_each(|node| cluster.start(node, 1 + node as u64));
        cluster.run(Duration::from_secs(3));
        cluster
    }

    /// Starts a node, which has no memory of a former process.
    fn start(&mut self, node: usize, seed: u64) {
        let port = |node: usize| 1 + u16::from(self.has_moved[node]);
        let mut config =
            Config::new(NAMES[node]).expect("a good name").listen(NAMES[node], port(node));
        for peer in (0..3).filter(|peer| *peer != node) {
            config = config.peer(NAMES[peer], NAMES[peer], port(peer)).expect("a good name");
        }
        config.clients = self.access.clone();
        config.limits = self.limits.clone();
        let mut settings = config.validate().expect("it is good");
        settings.highest_protocol = self.is_old[node].then_some(7);
        let engine = Engine::open(settings, Seed::from_u64(seed));
        self.world.nodes[node].engine = Some(engine);
        self.world.nodes[node].inbox.clear();
    }

    fn run(&mut self, span: Duration) {
        let end = self.world.now + span;
        while self.world.now < end {
            self.step();
        }
    }

    fn step(&mut self) {
        self.world.now = self.world.now + STEP;
        for node in (0..3).filter(|node| self.late != Some(*node)) {
            for (conn, peer) in self.world.conns(node) {
                while ![Some(node), Some(peer)].contains(&self.cut_off)
                    && self.world.deliver(conn).is_some()
                {}
            }
        }
        for node in (0..3).filter(|node| self.frozen != Some(*node)) {
            for effect in self.world.turn(node) {
                match effect {
                    Effect::Send { conn, bytes } if conn.0 >= FIRST_CONN => {
                        self.world.nodes[node]
                            .inbox
                            .push(Input::Drained { conn, bytes: bytes.len() });
                        let at = self.world.now + self.delay_to_client;
                        self.to_client.push_back((at, Input::Received { conn, bytes }));
                    }
                    Effect::Close { conn, why } if conn.0 >= FIRST_CONN => {
                        self.links.retain(|(other, _)| *other != conn);
                        let at = self.world.now + self.delay_to_client;
                        self.to_client.push_back((at, Input::Closed { conn, why }));
                    }
                    // The last messages of a connection still arrive.
                    effect @ Effect::Close { conn, .. } if self.late != Some(node) => {
                        while self.world.deliver(conn).is_some() {}
                        self.world.perform(node, effect);
                    }
                    effect => _ = self.world.perform(node, effect),
                }
            }
        }
        while self.to_client.front().is_some_and(|(at, _)| *at <= self.world.now) {
            self.inbox.extend(self.to_client.pop_front().map(|(_, input)| input));
        }
        let now = self.world.now;
        for (_, dial) in self.dials.extract_if(.., |(at, _)| *at <= now) {
            self.inbox.push(Input::DialFailed { dial, why: DialError::Silent });
        }
        let mut turn = self.client.turn(self.world.now);
        self.inbox.drain(..).for_each(|input| turn.input(input));
        let effects: Vec<Effect> = turn.end().collect();
        let deadline = self.client.deadline();
        assert!(
            deadline.is_none_or(|deadline| deadline.at > self.world.now),
            "it is woken for nothing: {deadline:?}"
        );
        effects.into_iter().for_each(|effect| self.perform(effect));
        while self.to_node.front().is_some_and(|(at, ..)| *at <= self.world.now) {
            let (_, node, input) = self.to_node.pop_front().expect("there is one");
            self.world.nodes[node].inbox.push(input);
        }
    }

    fn perform(&mut self, effect: Effect) {
        match effect {
            Effect::Dial { dial, address, within, .. } => {
                let port = |node: usize| 1 + u16::from(self.has_moved[node]);
                let node = (0..3)
                    .filter(|node| self.world.nodes[*node].engine.is_some() && !self.is_unreachable)
                    .find(|node| NAMES[*node] == address.host() && port(*node) == address.port());
                if node.is_some() && node == self.frozen {
                    return self.dials.push((self.world.now + within, dial));
                }
                let Some(node) = node else {
                    return self.inbox.push(Input::DialFailed { dial, why: DialError::Refused });
                };
                self.conns += 1;
                let conn = ConnId(self.conns);
                self.links.push((conn, node));
                let who = Identity::Node(self.world.nodes[node].id.clone());
                self.inbox.push(Input::Opened { conn, who, origin: Origin::Dialled(dial) });
                let who = Identity::Client("web".into());
                self.world.nodes[node].inbox.push(Input::Opened {
                    conn,
                    who,
                    origin: Origin::Accepted,
                });
            }
            Effect::Send { conn, bytes } => {
                self.inbox.push(Input::Drained { conn, bytes: bytes.len() });
                if let Some(node) = self.node_of(conn).filter(|_| !self.is_mute) {
                    let at = self.world.now + self.delay_to_node;
                    self.to_node.push_back((at, node, Input::Received { conn, bytes }));
                }
            }
            Effect::Close { conn, why } => {
                if let Some(node) = self.node_of(conn) {
                    self.links.retain(|(other, _)| *other != conn);
                    self.world.nodes[node].inbox.push(Input::Closed { conn, why });
                }
            }
            Effect::Answer { ticket, answer } => {
                assert!(
                    self.answers.insert(ticket, answer).is_none(),
                    "{ticket} is answered twice"
                );
            }
            Effect::Lease { handle, valid_until } => {
                self.valid_until.insert(handle, valid_until);
            }
            Effect::Event(_) => {}
            other => panic!("{other:?}"),
        }
    }

    fn ask(&mut self, request: Request) -> Ticket {
        self.tickets += 1;
        let ticket = Ticket(self.tickets);
        self.inbox.push(Input::Ask { ticket, request, budget: WITHIN });
        ticket
    }

    fn answer(&mut self, request: Request) -> Answer {
        let ticket = self.ask(request);
        self.answer_to(ticket)
    }

    fn answer_to(&mut self, ticket: Ticket) -> Answer {
        let end = self.world.now + WITHIN * 2;
        while !self.answers.contains_key(&ticket) {
            assert!(self.world.now < end, "{ticket} is never answered");
            self.step();
        }
        self.answers.remove(&ticket).expect("it is there")
    }

    fn batch(&mut self, batch: impl Into<Batch>) -> Result<Vec<OpResult>, Error> {
        match self.answer(Request::Batch(batch.into())) {
            Answer::Batched(result) => result.map(|result| result.results),
            other => panic!("{other:?}"),
        }
    }

    fn get(&mut self, key: &'static str) -> Option<String> {
        match self.answer(Request::Get { key: key.into(), read: Read::Linearizable }) {
            Answer::Read(Ok(found)) => {
                found.map(|found| String::from_utf8(found.value.into()).expect("it is text"))
            }
            other => panic!("{other:?}"),
        }
    }

    /// Returns the latest connection of the client, and its node.
    fn link(&self) -> Option<(ConnId, usize)> {
        self.links.last().copied()
    }

    fn node_of(&self, conn: ConnId) -> Option<usize> {
        self.links.iter().find(|(other, _)| *other == conn).map(|(_, node)| *node)
    }

    /// The connections break, with everything on its way.
    fn cut(&mut self) {
        self.inbox.retain(|input| !matches!(input, Input::Received { .. }));
        self.to_client.clear();
        for (conn, node) in core::mem::take(&mut self.links) {
            let why = CloseReason::Broken("cut".into());
            self.inbox.push(Input::Closed { conn, why: why.clone() });
            self.world.nodes[node].inbox.push(Input::Closed { conn, why });
        }
    }

    /// The process of the client ends without a word, and the next one begins.
    fn replace_client(&mut self, seed: u64) {
        self.cut();
        self.inbox.clear();
        self.dials.clear();
        self.client = ClientEngine::open(self.settings.clone(), Seed::from_u64(seed));
    }

    /// The process of a node ends, and the next one has no memory of it.
    fn restart(&mut self, node: usize, seed: u64) {
        if self.links.iter().any(|(_, present)| *present == node) {
            self.cut();
        }
        for (conn, _) in self.world.conns(node) {
            self.world.cut(conn, "reset");
        }
        self.start(node, seed);
    }

    fn status(&self, node: usize) -> crate::types::Status {
        self.world.nodes[node].engine.as_ref().expect("it runs").status()
    }

    fn leader(&self) -> usize {
        (0..3)
            .find(|node| self.status(*node).role == crate::types::RaftRole::Leader)
            .expect("there is a leader")
    }

    /// Connects the client to a node for which this is true.
    fn connect_to(&mut self, is_good: impl Fn(usize) -> bool) -> usize {
        loop {
            match self.link().filter(|_| self.client.is_connected()) {
                Some((_, node)) if is_good(node) => return node,
                Some(_) => self.cut(),
                None => {}
            }
            self.run(Duration::from_millis(50));
        }
    }

    fn page(&mut self, scan: Scan) -> Result<crate::kv::Page, Error> {
        match self.answer(Request::Scan { scan: Box::new(scan), read: Read::Linearizable }) {
            Answer::Scanned(page) => page.map(|page| *page),
            other => panic!("{other:?}"),
        }
    }

    fn fill(&mut self, prefix: &str, hundreds: usize) {
        for hundred in 0..hundreds {
            let ops: Vec<Op> = (0..100)
                .map(|key| Op::set(alloc::format!("{prefix}{hundred:02}{key:02}"), "v"))
                .collect();
            assert!(self.batch(ops).is_ok());
        }
    }
}

fn web() -> Cluster {
    Cluster::new("web", &[ClientAccess::to_write("web").expect("a good name")])
}

#[test]
fn a_client_reads_and_writes_like_a_program_of_the_node() {
    let mut cluster = web();
    let set = Command::set("k", "1");
    let Answer::Written(Ok(Outcome::Set { revision })) = cluster.answer(Request::Write(set)) else {
        panic!()
    };
    let swap = |expect| Request::Write(Command::compare_and_set("k", expect, "2"));
    let Answer::Written(Ok(Outcome::Mismatch { actual, .. })) =
        cluster.answer(swap(Expect::Absent))
    else {
        panic!()
    };
    assert_eq!(actual, revision);
    let swapped = cluster.answer(swap(Expect::Revision(revision)));
    assert_matches!(swapped, Answer::Written(Ok(Outcome::Swapped { .. })));
    assert_eq!(cluster.get("k").as_deref(), Some("2"));
    let deleted = cluster.answer(Request::Write(Command::delete("k")));
    assert_matches!(deleted, Answer::Written(Ok(Outcome::Deleted { found: true, .. })));
    assert_eq!(cluster.get("k"), None);
    assert_eq!(
        cluster.batch([Op::add("n", 1), Op::add("n", 2)]).ok(),
        Some([1, 3].map(OpResult::Value).into())
    );
}

/// The answer of one node is lost, and the next node gets the same write.
#[test]
fn a_write_is_applied_once_whatever_nodes_have_got_it() {
    let mut cluster = web();
    assert!(cluster.batch(Op::add("n", 1)).is_ok());
    for sum in 2..30 {
        let ticket = cluster.ask(Request::Batch(Op::add("n", 1).into()));
        // It is lost on its way there, or under way, or done.
        (0..sum % 7).for_each(|_| cluster.step());
        cluster.cut();
        let Answer::Batched(Ok(result)) = cluster.answer_to(ticket) else { panic!("{sum}") };
        assert_eq!(result.results, [OpResult::Value(sum)]);
    }
    assert_eq!(cluster.get("n").as_deref(), Some("29"));
}

#[test]
fn a_client_moves_on_when_its_node_is_gone_or_cut_off() {
    let mut cluster = web();
    let (_, first) = cluster.link().expect("it is connected");
    cluster.world.nodes[first].engine = None;
    cluster.cut();
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    let (_, second) = cluster.link().expect("it is connected");
    assert_ne!(second, first);
    // A node without a majority says that it cannot serve.
    let third = 3 - first - second;
    cluster.world.nodes[third].engine = None;
    for (conn, _) in cluster.world.conns(second) {
        cluster.world.cut(conn, "cut");
    }
    cluster.run(Duration::from_secs(3));
    assert!(cluster.client.is_connected(), "an idle client stays through an election");
    cluster.run(Duration::from_secs(5));
    assert!(!cluster.client.is_connected());
    let Answer::Written(Err(error)) = cluster.answer(Request::Write(Command::set("k", "2"))) else {
        panic!()
    };
    let why = error.to_string();
    assert_matches!(error, Error::Refused(Refusal::NoQuorum { .. }), "{why}");
    assert!(why.contains("connection refused") && why.contains("serves no clients now"), "{why}");
}

#[test]
fn a_write_is_in_doubt_if_its_session_ends_before_the_answer() {
    let mut cluster = web();
    cluster.client.uplink.session_ttl = Duration::from_secs(3);
    assert!(cluster.batch(Op::add("n", 1)).is_ok());
    let ticket = cluster.ask(Request::Batch(Op::add("n", 1).into()));
    cluster.step();
    cluster.is_mute = true;
    cluster.cut();
    let Answer::Batched(Err(error)) = cluster.answer_to(ticket) else { panic!() };
    assert_matches!(error, Error::Unknown(_));
    cluster.is_mute = false;
    cluster.run(Duration::from_secs(2));
    let sum: i64 = cluster.get("n").expect("it is there").parse().expect("a number");
    assert!((1..=2).contains(&sum));
    assert_eq!(
        cluster.batch(Op::add("n", 1)).ok(),
        Some([OpResult::Value(sum + 1)].into()),
        "the next session"
    );
}

/// By its own clock, the session may end while the answer is on its way. The cluster still has it.
#[test]
fn a_session_that_is_about_to_end_is_renewed_first() {
    let mut cluster = web();
    cluster.client.uplink.session_ttl = Duration::from_secs(3);
    assert!(cluster.batch(Op::add("n", 1)).is_ok());
    for pause in (2_500..4_100).step_by(20) {
        cluster.run(Duration::from_millis(pause));
        assert!(cluster.batch(Op::add("n", 1)).is_ok(), "after {pause} ms");
    }
}

#[test]
fn a_client_does_only_what_it_is_allowed_to() {
    let access = |given: &str| given.parse::<ClientAccess>().expect("good");
    let mut reader = access("web");
    reader.read_only = true;
    let mut cluster = Cluster::new("web", &[access("web=jobs/"), access("other")]);
    assert!(cluster.batch(Op::set("jobs/1", "a")).is_ok());
    for op in [Op::set("job", "a"), Op::check_none("")] {
        let error = cluster.batch([Op::set("jobs/2", "a"), op]).expect_err("it may not");
        assert!(
            error.to_string().contains("only write keys that begin with [\"jobs/\"]"),
            "{error}"
        );
    }
    let scan =
        |range: KeyRange| Request::Scan { scan: Box::new(range.into()), read: Read::Linearizable };
    assert_matches!(cluster.answer(scan(KeyRange::all())), Answer::Scanned(Err(_)));
    let Answer::Scanned(Ok(page)) = cluster.answer(scan(KeyRange::prefix("jobs/"))) else {
        panic!()
    };
    assert_eq!(page.pairs.len(), 1);

    let mut cluster = Cluster::new("web", &[reader]);
    assert_eq!(cluster.get("k"), None);
    let error = cluster.batch(Op::set("k", "a")).expect_err("it may not");
    assert!(error.to_string().contains("may not write here") && !error.is_retryable(), "{error}");
    assert_matches!(error, Error::Refused(Refusal::AccessDenied { .. }));

    let mut cluster = Cluster::new("web", &[access("other")]);
    let error = cluster.batch(Op::set("k", "a")).expect_err("it may nothing");
    assert!(error.to_string().contains("--allow-client") && !error.is_retryable(), "{error}");
    assert_matches!(error, Error::Refused(Refusal::AccessDenied { .. }));

    // A node that is down may have other rules when it returns.
    cluster.world.nodes[0].engine = None;
    let error = cluster.batch(Op::set("k", "a")).expect_err("no node lets it in");
    assert!(error.to_string().contains("--allow-client") && error.is_retryable(), "{error}");
}

#[test]
fn a_node_of_the_release_before_refuses_in_words() {
    let mut cluster = Cluster::new("web", &["web=app/".parse().expect("good")]);
    cluster.is_old[2] = true;
    cluster.restart(2, 20);
    cluster.run(Duration::from_secs(5));
    let mut refusal = |is_at_old_node| {
        cluster.connect_to(|node| (node == 2) == is_at_old_node);
        assert_matches!(cluster.answer(Request::Status), Answer::Status(_));
        cluster.batch(Op::set("k", "a")).expect_err("it may not")
    };
    let Error::Refused(Refusal::AccessDenied { why }) = refusal(false) else { panic!() };
    assert_eq!(refusal(true), Refusal::ByNode { why, is_temporary: false }.into());
}

#[test]
fn pages_have_one_revision_and_counts_are_whole() {
    let mut cluster = web();
    cluster.fill("k", 25);
    let mut next = Some(Scan::from(KeyRange::prefix("k")));
    let (mut keys, mut revisions) = (0, Vec::new());
    while let Some(scan) = next {
        let page = cluster.page(scan).expect("the node still has it");
        keys += page.pairs.len();
        revisions.push(page.revision);
        next = page.next;
        assert!(cluster.batch(Op::set("k", "new")).is_ok());
    }
    revisions.dedup();
    assert_eq!((keys, revisions.len()), (2500, 1));
    let range = KeyRange::prefix("k00");
    let Answer::Viewed(Ok(view)) = cluster.answer(Request::ViewOf { range, read: Read::Local })
    else {
        panic!()
    };
    assert_eq!(view.len(), 100);
    let count = Scan::from(KeyRange::all()).count_only();
    let counted = cluster.answer(Request::Scan { scan: Box::new(count), read: Read::Linearizable });
    assert_matches!(counted, Answer::Scanned(Ok(page)) if page.count == 2501);
}

#[test]
fn a_watch_continues_at_the_next_node_or_reports_a_gap() {
    let mut cluster = web();
    assert!(cluster.batch(Op::set("k", "0")).is_ok());
    let watch = |after| Request::Watch { range: KeyRange::prefix("k"), after, with_keys: true };
    let Answer::Viewed(Ok(view)) =
        cluster.answer(Request::ViewOf { range: KeyRange::prefix("k"), read: Read::Linearizable })
    else {
        panic!()
    };
    let ticket = cluster.ask(watch(view.position()));
    cluster.run(Duration::from_millis(100));
    cluster.cut();
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    let Answer::Watched(Ok(Watched::Updates { updates, .. })) = cluster.answer_to(ticket) else {
        panic!()
    };
    assert_eq!(updates.len(), 1);
    assert!((0..50).all(|_| cluster.batch(Op::set("other", "value")).is_ok()));
    let Answer::Watched(Ok(Watched::Gap { view: now })) = cluster.answer(watch(view.position()))
    else {
        panic!()
    };
    assert_eq!(now.len(), 1);
    assert!(now.revision() > view.revision());
}

#[test]
fn a_watch_that_does_not_wait_gets_the_updates_or_fails() {
    let mut cluster = web();
    let Answer::Viewed(Ok(view)) =
        cluster.answer(Request::ViewOf { range: KeyRange::prefix("k"), read: Read::Linearizable })
    else {
        panic!()
    };
    let count = |cluster: &mut Cluster, budget| {
        cluster.tickets += 1;
        let (ticket, began) = (Ticket(cluster.tickets), cluster.world.now);
        let request = Request::Watch {
            range: KeyRange::prefix("k"),
            after: view.position(),
            with_keys: false,
        };
        cluster.inbox.push(Input::Ask { ticket, request, budget });
        match cluster.answer_to(ticket) {
            Answer::Watched(Ok(Watched::Updates { updates, .. })) => {
                assert!(cluster.world.now <= began + budget + 10 * STEP, "the node does not wait");
                Some(updates.len())
            }
            Answer::Watched(Err(_)) => None,
            other => panic!("{other:?}"),
        }
    };
    assert_eq!(count(&mut cluster, Duration::ZERO), Some(0));
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    assert_eq!(count(&mut cluster, Duration::ZERO), Some(1));
    cluster.is_unreachable = true;
    cluster.cut();
    assert_eq!(count(&mut cluster, Duration::ZERO), None);
    assert_eq!(count(&mut cluster, WITHIN), Some(0), "a watcher outlasts an outage");
}

#[test]
fn leases_are_kept_alive_across_nodes() {
    let mut cluster = web();
    let ttl = Duration::from_secs(3);
    let Answer::Leased(Ok(lease)) = cluster.answer(Request::Lease { handle: 7, ttl }) else {
        panic!()
    };
    assert!(cluster.batch(Op::set("k", "1").expires(lease)).is_ok());
    for _ in 0..5 {
        cluster.run(Duration::from_secs(2));
        cluster.cut();
    }
    assert_eq!(cluster.get("k").as_deref(), Some("1"));
    assert!(cluster.valid_until[&7].is_some_and(|until| until > cluster.world.now));
    assert_matches!(cluster.answer(Request::EndLease { handle: 7 }), Answer::LeaseEnded(Ok(())));
    assert_eq!(cluster.get("k"), None);
}

/// Its first write has the number of one that the former process has made.
#[test]
fn the_next_process_of_a_client_has_a_session_of_its_own() {
    let mut cluster = web();
    assert!(cluster.batch(Op::add("n", 1)).is_ok());
    cluster.replace_client(10);
    assert_eq!(cluster.batch(Op::add("n", 1)).ok(), Some([OpResult::Value(2)].into()));
}

#[test]
fn a_client_uses_a_cluster_whose_nodes_restart_one_by_one() {
    let mut cluster = web();
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    let leader = cluster.leader();
    cluster.connect_to(|node| node == leader);
    for node in 0..3 {
        cluster.restart(node, 100 + node as u64);
        cluster.run(Duration::from_secs(10));
        assert_eq!(cluster.get("k").as_deref(), Some("1"));
    }
}

#[test]
fn a_client_that_stops_leaves_no_session() {
    let mut cluster = web();
    assert!(cluster.batch(Op::set("k", "1")).is_ok());
    assert_matches!(cluster.answer(Request::Stop), Answer::Stopped);
    let refused = cluster.answer(Request::Write(Command::set("k", "2")));
    assert_matches!(refused, Answer::Written(Err(Error::Refused(Refusal::Stopped))));
    cluster.run(Duration::from_secs(1));
    assert!(cluster.links.is_empty() && cluster.client.deadline().is_none());
}
