//! A cluster of child processes, and their reports.

mod members;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::mpsc::{self, Receiver, RecvTimeoutError, Sender};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use diskeyval_checker::history::Record;
use diskeyval_mio::certs::{Authority, CertsError, Issued};
use diskeyval_mio::{NodeId, Tls};
use diskeyval_processes::{Child, Layout, Proxies};
use diskeyval_proto::internal::SmallSort;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::child::{self, Notes};
use super::interrupt::Interrupt;
use super::keep::Keep;
use super::messages::{Message, Order, Setup, Work};
use super::scenario::Scenario;

/// A timeout for everything that normally takes a moment, long enough for a slow machine.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// The clients of a node's next process have numbers higher by this, because the last operations of
/// the former ones may stay open.
const NEXT_RUN: u64 = 1000;

/// The interval between checks while waiting.
const TICK: Duration = Duration::from_millis(50);

/// Why a run ends early.
#[derive(Debug)]
pub enum Halt {
    /// The user has interrupted it.
    Interrupted,
    /// Something has failed.
    Trouble(String),
}

impl Halt {
    /// Returns the reason as text.
    pub fn why(self) -> String {
        match self {
            Halt::Interrupted => "interrupted".into(),
            Halt::Trouble(why) => why,
        }
    }
}

impl From<String> for Halt {
    fn from(why: String) -> Halt {
        Halt::Trouble(why)
    }
}

/// The initial setup of a cluster.
pub struct Beginning<'a> {
    /// The number of nodes.
    pub nodes: usize,
    /// The number of initial members. The other nodes join when they are added.
    pub founders: usize,
    /// Whether the nodes are connected through proxies.
    pub is_proxied: bool,
    /// Returns the work of a node's clients.
    pub work: &'a dyn Fn(usize) -> Work,
    /// The directory of the nodes.
    pub keep: Option<&'a Keep>,
    /// The directory of their recordings.
    pub record: Option<&'a Keep>,
    /// It may change the setups of the nodes.
    pub scenario: &'a dyn Scenario,
}

/// Nodes that run in child processes: `node-1` and so on, numbered from 0.
pub struct Cluster {
    /// The proxies between the nodes.
    pub proxies: Proxies,
    nodes: Vec<Node>,
    /// The nodes that are no members, not yet or not any more.
    outside: BTreeSet<usize>,
    inbox: Receiver<(usize, Option<Message>)>,
    /// The sender for processes that are started later.
    to_inbox: Sender<(usize, Option<Message>)>,
    /// The reported leader of each term.
    leaders: BTreeMap<u64, usize>,
    marks: u64,
    interrupt: Interrupt,
}

/// A node with all of its processes.
struct Node {
    /// The setup of its last process.
    setup: Setup,
    /// `None` after it was killed or stopped.
    child: Option<Child>,
    notes: Arc<Mutex<Notes>>,
    told: Told,
}

/// The reports of its latest process.
#[derive(Default)]
struct Told {
    ready: bool,
    /// All marks, since one with an unknown result may arrive late.
    marks: BTreeSet<String>,
    removed: bool,
    turned_away: bool,
}

/// Returns the name of a node.
pub fn name(number: usize) -> String {
    format!("node-{}", number + 1)
}

/// Returns the id of a node.
pub fn id(number: usize) -> NodeId {
    NodeId::new(&name(number)).expect("a good name")
}

/// Returns a certificate with its key and its CA.
pub fn tls(authority: &Authority, issued: Result<Issued, CertsError>) -> Result<Tls, String> {
    let issued = issued.map_err(|error| error.to_string())?;
    Ok(Tls { cert: issued.cert_pem, key: issued.key_pem, ca: authority.cert_pem().to_owned() })
}

impl Cluster {
    /// Starts the nodes, and waits until the initial members are admitted.
    pub fn start(beginning: &Beginning<'_>, interrupt: Interrupt) -> Result<Cluster, Halt> {
        let Beginning { nodes, founders, .. } = *beginning;
        let ids: Vec<NodeId> = (0..nodes).map(id).collect();
        let authority = Authority::new("diskeyval demo").map_err(|error| error.to_string())?;
        let certificates = ids.iter().map(|id| tls(&authority, authority.issue_node(id)));
        let layout =
            Layout::new(&ids, certificates.collect::<Result<_, _>>()?, beginning.is_proxied)
                .map_err(|error| format!("cannot start the proxies between the nodes: {error}"))?;
        let mut setups = Vec::new();
        for (number, (mut config, address)) in
            layout.configs.into_iter().zip(layout.addresses).enumerate()
        {
            config.join = number >= founders;
            // A joining node knows one member, and the initial members know each other.
            let known = &ids[..if config.join { 1 } else { founders }];
            config.peers.retain(|peer| known.contains(&peer.node_id));
            if let Some(keep) = beginning.keep {
                config = config.persist(&keep.of(number)?);
            }
            if let Some(record) = beginning.record {
                config = config.record(record.root()?);
                config.limits.flight_bytes = super::recorded::FLIGHT_BYTES;
            }
            let work = (beginning.work)(number);
            let is_expected = founders == nodes;
            setups.push(Setup {
                address,
                config,
                run: 1,
                is_expected,
                equipment: Value::Null,
                work,
            });
        }
        beginning.scenario.prepare(&mut setups, &authority)?;

        let node =
            |setup| Node { setup, child: None, notes: Arc::default(), told: Told::default() };
        let (to_inbox, inbox) = mpsc::channel();
        let mut cluster = Cluster {
            proxies: layout.proxies,
            nodes: setups.into_iter().map(node).collect(),
            outside: (founders..nodes).collect(),
            inbox,
            to_inbox,
            leaders: BTreeMap::new(),
            marks: 0,
            interrupt,
        };
        for number in 0..nodes {
            cluster.run(number)?;
        }
        cluster.wait("the admission of all nodes", |cluster| {
            cluster.all(|told| told.ready) && cluster.leader().is_some()
        })?;
        Ok(cluster)
    }

    /// Returns the members, whether their processes run or not.
    pub fn members(&self) -> Vec<usize> {
        (0..self.nodes.len()).filter(|number| !self.outside.contains(number)).collect()
    }

    /// Returns the last reported leader.
    pub fn leader(&self) -> Option<usize> {
        self.leaders.last_key_value().map(|(_, leader)| *leader)
    }

    /// Returns `true` if all members are admitted, as far as they have reported.
    pub(super) fn all_are_ready(&self) -> bool {
        self.members().into_iter().all(|number| self.nodes[number].told.ready)
    }

    /// Returns the reported leader of each term.
    pub fn leaders(&self) -> &BTreeMap<u64, usize> {
        &self.leaders
    }

    /// Calls a function for the notes of each node.
    pub fn notes<T>(&self, mut look: impl FnMut(&mut Notes) -> T) -> Vec<T> {
        let look =
            |node: &Node| look(&mut node.notes.lock().unwrap_or_else(PoisonError::into_inner));
        self.nodes.iter().map(look).collect()
    }

    /// Returns the history so far, sorted by time. Each stream keeps its order, since it has one
    /// clock.
    pub fn take_history(&mut self) -> Vec<Record> {
        let parts = self.notes(|notes| {
            notes.settle();
            std::mem::take(&mut notes.records)
        });
        let mut records: Vec<Record> = parts.into_iter().flatten().collect();
        records.small_sort_by_key(|record| match record {
            Record::Operation(operation) => operation.call,
            Record::Event(event) => event.at,
        });
        records
    }

    /// Starts the process of a node.
    fn run(&mut self, number: usize) -> Result<(), Halt> {
        let node = &mut self.nodes[number];
        let child = child::start(number, &node.setup, &node.notes, &self.to_inbox)
            .map_err(|error| format!("cannot start the process of {}: {error}", name(number)))?;
        node.child = Some(child);
        node.told = Told::default();
        Ok(())
    }

    /// Suspends or resumes the process of a node.
    pub(super) fn set_frozen(&self, number: usize, is_frozen: bool) -> io::Result<()> {
        let child = self.nodes[number].child.as_ref();
        child.map_or(Ok(()), |child| child.process().set_frozen(is_frozen))
    }

    pub fn kill(&mut self, number: usize) -> Result<(), Halt> {
        drop(self.nodes[number].child.take());
        // Reports of the killed process must not count for the next one.
        self.hear(Duration::ZERO)
    }

    /// Restarts a killed node, with new client numbers. If it is a member, its clients start at
    /// once.
    pub(super) fn revive(&mut self, number: usize) -> Result<(), Halt> {
        let node = &mut self.nodes[number];
        node.notes.lock().unwrap_or_else(PoisonError::into_inner).settle();
        node.setup.run += 1;
        node.setup.work.clients.iter_mut().for_each(|client| *client += NEXT_RUN);
        self.run(number)?;
        if !self.outside.contains(&number) {
            self.go(number);
        }
        Ok(())
    }

    /// Starts the clients of a node.
    pub fn go(&self, number: usize) {
        self.order::<()>(number, &Order::Go);
    }

    /// Sends an order to a node. The receiver is closed without an answer if the node does not run,
    /// or ends first.
    fn order<A: DeserializeOwned + Send + 'static>(
        &self,
        number: usize,
        order: &Order,
    ) -> Receiver<A> {
        let child = self.nodes[number].child.as_ref();
        child.map_or_else(|| mpsc::channel().1, |child| child.ask(order))
    }

    /// Sends an order to some nodes, and waits for all answers.
    fn ask<A>(&mut self, numbers: &[usize], order: &Order, what: &str) -> Result<Vec<A>, Halt>
    where
        A: DeserializeOwned + Send + 'static,
    {
        let answers: Vec<_> = numbers.iter().map(|number| self.order(*number, order)).collect();
        let mut given = Vec::new();
        self.wait(what, |_| {
            let missing = answers[given.len()..].iter();
            given.extend(missing.map_while(|answer| answer.recv_timeout(TICK).ok()));
            given.len() == answers.len()
        })?;
        Ok(given)
    }

    /// Lets those of these nodes that run write their flight recordings, if the run is recorded.
    pub fn record(&mut self, numbers: &[usize]) -> Result<(), Halt> {
        let is_recorded = |number: &usize| {
            self.nodes[*number].child.is_some() && self.nodes[*number].setup.config.record.is_some()
        };
        let recorded: Vec<usize> = numbers.iter().copied().filter(is_recorded).collect();
        let written =
            self.ask::<Result<(), String>>(&recorded, &Order::Record, "the flight recordings")?;
        Ok(written.into_iter().collect::<Result<(), String>>()?)
    }

    /// Stops the clients, and waits for them.
    pub fn stop(&mut self) -> Result<(), Halt> {
        self.ask::<()>(&self.living(), &Order::Stop, "the clients to stop")?;
        Ok(())
    }

    /// Writes a mark, and waits until every running node has reported it. Then all of them have
    /// reported everything that was committed before.
    pub fn mark(&mut self) -> Result<(), Halt> {
        let end = Instant::now() + PATIENCE;
        loop {
            self.marks += 1;
            let value = format!("mark-{}", self.marks);
            // Any node could write it. The leader is fastest, unless it was killed.
            let living = self.living();
            let leader = self.leader().filter(|leader| living.contains(leader));
            let Some(writer) = leader.or_else(|| living.first().copied()) else {
                return Err(Halt::Trouble("no node is running".into()));
            };
            if self.ask::<bool>(&[writer], &Order::Mark(value.clone()), "an answer to a write")?
                == [true]
            {
                return self.wait("every node to report the last write", |cluster| {
                    cluster.all(|told| told.marks.contains(&value))
                });
            }
            if Instant::now() > end {
                return Err(Halt::Trouble("the cluster accepts no writes".into()));
            }
        }
    }

    /// Waits until all nodes have applied the same entries, and compares their states.
    pub fn compare_states(&mut self) -> Result<(), Halt> {
        let end = Instant::now() + PATIENCE;
        loop {
            let what = "the nodes to report what they have applied";
            let mut states: Vec<(u64, String)> = self.ask(&self.living(), &Order::Applied, what)?;
            states.small_sort();
            states.dedup();
            match &states[..] {
                [_] => return Ok(()),
                [first, .., last] if first.0 != last.0 && Instant::now() < end => {}
                _ => {
                    let why =
                        format!("the nodes have different states (last entry, hash): {states:?}");
                    return Err(Halt::Trouble(why));
                }
            }
        }
    }

    /// Stops the nodes one after the other.
    pub fn end(&mut self) -> Result<(), Halt> {
        for number in 0..self.nodes.len() {
            let Some(child) = self.nodes[number].child.take() else { continue };
            child.ask::<()>(&Order::End);
            let mut status = None;
            self.wait(&format!("{} to stop", name(number)), |_| {
                status = child.wait(TICK);
                status.is_some()
            })?;
            // The node may have reported why it ended.
            self.hear(Duration::ZERO)?;
            if let Some(status) = status.filter(|status| !status.success()) {
                return Err(Halt::Trouble(format!(
                    "{} failed when it stopped: {status}",
                    name(number)
                )));
            }
        }
        Ok(())
    }

    /// Returns the members whose processes run.
    fn living(&self) -> Vec<usize> {
        self.members().into_iter().filter(|number| self.nodes[*number].child.is_some()).collect()
    }

    /// Returns `true` if the condition holds for all running members.
    fn all(&self, is_so: impl Fn(&Told) -> bool) -> bool {
        self.living().into_iter().all(|number| is_so(&self.nodes[number].told))
    }

    /// Waits for a report.
    pub fn wait(
        &mut self,
        what: &str,
        mut is_so: impl FnMut(&mut Cluster) -> bool,
    ) -> Result<(), Halt> {
        let end = Instant::now() + PATIENCE;
        while !is_so(self) {
            self.listen(TICK)?;
            if Instant::now() > end {
                return Err(Halt::Trouble(format!(
                    "timed out after {} s while waiting for {what}",
                    PATIENCE.as_secs()
                )));
            }
        }
        Ok(())
    }

    /// Handles the reports of the nodes, and waits for them for `span` at most. Returns an error if
    /// the run was interrupted.
    pub fn listen(&mut self, span: Duration) -> Result<(), Halt> {
        if self.interrupt.take() {
            return Err(Halt::Interrupted);
        }
        self.hear(span.min(TICK))
    }

    fn hear(&mut self, span: Duration) -> Result<(), Halt> {
        let mut next = self.inbox.recv_timeout(span);
        loop {
            match next {
                Ok((number, told)) => self.take(number, told)?,
                Err(RecvTimeoutError::Timeout) => return Ok(()),
                Err(RecvTimeoutError::Disconnected) => unreachable!("a sender is kept"),
            }
            next = self.inbox.try_recv().map_err(|_| RecvTimeoutError::Timeout);
        }
    }

    fn take(&mut self, number: usize, tiding: Option<Message>) -> Result<(), Halt> {
        let Node { told, child, .. } = &mut self.nodes[number];
        match tiding {
            Some(Message::Ready) => told.ready = true,
            Some(Message::HasMark(value)) => {
                told.marks.insert(value);
            }
            Some(Message::Leader { term, leader: Some(leader) }) => return self.led(term, &leader),
            // Records of the history are already in the notes.
            Some(Message::Leader { leader: None, .. } | Message::Wrote(_)) => {}
            Some(Message::Lagged(missed)) => {
                let why = format!(
                    "{} dropped {missed} events because they were read too slowly: this machine \
                     is too busy, use fewer --clients",
                    name(number)
                );
                return Err(Halt::Trouble(why));
            }
            Some(Message::Removed) => told.removed = true,
            Some(Message::TurnedAway) => told.turned_away = true,
            Some(Message::Trouble(why)) => {
                return Err(Halt::Trouble(format!("{}: {why}", name(number))));
            }
            None if child.is_none() => {}
            None => {
                return Err(Halt::Trouble(format!(
                    "the process of {} ended unexpectedly",
                    name(number)
                )));
            }
        }
        Ok(())
    }

    fn led(&mut self, term: u64, leader: &str) -> Result<(), Halt> {
        let Some(leader) = (0..self.nodes.len()).find(|&number| name(number) == leader) else {
            return Err(Halt::Trouble(format!("a node reports the unknown leader {leader}")));
        };
        match self.leaders.insert(term, leader) {
            Some(other) if other != leader => {
                let (first, second) = (name(other), name(leader));
                Err(Halt::Trouble(format!("two leaders in term {term}: {first} and {second}")))
            }
            _ => Ok(()),
        }
    }
}
