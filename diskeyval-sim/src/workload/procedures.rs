//! Programs that use locks, updates, watches and Redis clients at every node and remote client, and
//! their rules.
//!
//! They are the functions that an adapter offers, on simulated time. Seeds from [`FIRST`] on have
//! them instead of the standard clients.

mod dropping;
mod parts;
mod programs;
pub(crate) mod ranges;
mod ready_parts;
mod redis;
mod redis_port;

use core::time::Duration;
use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use diskeyval_core::host::Lock;
use diskeyval_core::{Answer, Ticket};
use diskeyval_proto::internal::SmallMap;

use crate::schedule::draw::FIRST_WITH_PROGRAMS;
use crate::schedule::plan::Plan;
use crate::schedule::plan::extra::{ExtraSetting, Scenario};
use crate::schedule::variants::{Discovery, MAX_MEMBERS};
use crate::trace::observe::{Rule, Time, Violation};
use crate::workload::program::{Hands, Instruction, Program};
use crate::workload::tasks::{Place, Processes};

/// The first seed whose nodes run these programs. They end at twice this number.
pub const FIRST: u64 = FIRST_WITH_PROGRAMS;

/// The programs of all nodes and clients.
pub(crate) struct Procedures {
    processes: Processes,
    /// The clients outside the cluster.
    clients: Vec<u64>,
    /// The nodes before this one run no programs.
    first_node: usize,
    book: Rc<RefCell<Book>>,
}

/// What all processes have done, as an observer of all of them sees it.
#[derive(Default)]
struct Book {
    /// Whether clocks differ by no more than locks allow.
    has_even_clocks: bool,
    /// The highest token of any lock.
    token: u64,
    /// The numbers that updates and transactions have got.
    counted: BTreeSet<(&'static str, u64)>,
    /// The revisions of all acknowledged writes of each copied key.
    written: BTreeMap<u64, Vec<u64>>,
    /// The highest revision of an account that any process has read.
    accounts_changed: u64,
    /// How many Redis clients have asked to join a crowd of subscribers.
    subscribers: u64,
    /// The number of values that were made.
    values: u64,
    /// How often each program has completed a round since a majority is undisturbed.
    rounds: SmallMap<&'static str, u32>,
    is_calm: bool,
    /// When the programs with ranges begin in a process. They then run in place of all others.
    ranges_after: Option<Duration>,
    ranges: ranges::Records,
    /// The same for the programs with the ready-made parts.
    parts_after: Option<Duration>,
    parts: parts::Records,
    /// What the run has not been told yet.
    reports: Vec<Instruction>,
    violation: Option<Violation>,
}

impl Book {
    fn blame(&mut self, rule: Rule, what: String) {
        self.violation.get_or_insert(Violation::new(rule, what));
    }

    /// Returns a number that no other value has.
    fn unique(&mut self) -> u64 {
        self.values += 1;
        self.values
    }

    fn complete(&mut self, program: &'static str) {
        if self.is_calm {
            *self.rounds.entry(program).or_default() += 1;
        }
    }

    /// Returns the programs that still have to complete rounds.
    fn behind(&self) -> impl Iterator<Item = &'static str> {
        let all = programs::ALL
            .iter()
            .chain(ready_parts::ALL)
            .chain(dropping::ALL)
            .chain(redis::ALL)
            .copied();
        let all: Vec<&str> = match (self.ranges_after, self.parts_after) {
            (Some(_), _) => ranges::ALL.to_vec(),
            (_, Some(_)) => parts::ALL.to_vec(),
            (None, None) => all.collect(),
        };
        // Scripts need Lua.
        let all = all
            .into_iter()
            .filter(|program| cfg!(feature = "simulator") || !program.ends_with("script"));
        all.filter(|program| self.rounds.get(program).is_none_or(|rounds| *rounds < 3))
    }

    /// A process has got the lock.
    fn acquired(&mut self, place: Place, lock: &Lock) {
        if lock.lease().is_lost() {
            self.blame(Rule::H1, format!("{place} gets a lock that it has lost already"));
        }
        // A process whose clock stood still may learn of its turn after its lease has ended. Its
        // token is then rejected.
        if lock.token() <= self.token && self.has_even_clocks {
            let what = format!(
                "{place} gets the lock with the token {} after {}",
                lock.token(),
                self.token
            );
            self.blame(Rule::H2, what);
        }
        self.token = self.token.max(lock.token());
        self.complete("lock");
    }

    /// A program has replaced a number by the next one.
    fn counted(&mut self, what: &'static str, number: u64) {
        if !self.counted.insert((what, number)) {
            self.blame(
                Rule::H3,
                format!("two acknowledged changes by {what} have made the number {number}"),
            );
        }
        self.complete(what);
    }

    /// Returns the highest number that an acknowledged change has made.
    fn highest(&self, what: &'static str) -> u64 {
        self.counted
            .range((what, 0)..=(what, u64::MAX))
            .next_back()
            .map_or_default(|(_, number)| *number)
    }

    /// A copy has all keys up to a revision.
    fn copied(&mut self, place: Place, copy: &BTreeMap<Vec<u8>, u64>, revision: u64) {
        for (key, written) in &self.written {
            let last = written.iter().filter(|written| **written <= revision).max();
            let found = copy.get(&programs::copied_key(*key));
            if last > found {
                let what = format!(
                    "the copy of {place} at revision {revision} has {key} of revision {found:?}, \
                     and {last:?} was acknowledged"
                );
                return self.blame(Rule::H4, what);
            }
        }
        self.complete("copy");
    }
}

impl Procedures {
    pub(crate) fn new(plan: &Plan) -> Procedures {
        let book = Book {
            has_even_clocks: plan.has_even_clocks(),
            ranges_after: ExtraSetting::ranges_after(&plan.steps),
            parts_after: ExtraSetting::parts_after(&plan.steps),
            parts: parts::Records::of(plan),
            ..Book::default()
        };
        let clients = Plan::outside_clients(&plan.steps);
        let has_observers =
            Discovery::of(plan).is_some_and(|it| it.scenario == Scenario::Observers);
        let first_node = if has_observers { MAX_MEMBERS } else { 0 };
        Procedures {
            processes: Processes::default(),
            clients,
            first_node,
            book: Rc::new(RefCell::new(book)),
        }
    }

    fn run(&mut self, hands: &mut Hands<'_, '_>, place: Place) {
        self.book.borrow_mut().parts.now = hands.now.since(Time(0));
        self.processes.is_due(hands, place);
        hands.instructions.append(&mut self.book.borrow_mut().reports);
    }

    fn begin_process(&mut self, hands: &mut Hands<'_, '_>, place: Place) {
        let seed = hands.choices().below(u64::MAX);
        let process = self.processes.begin(place, hands.machines.context(place).expect("it runs"));
        // With observers, the members run no programs.
        let is_observer = self.first_node > 0 && place.node().is_some();
        if let Some(after) = self.book.borrow().parts_after {
            let after = after.saturating_sub(hands.now.since(Time(0)));
            parts::begin(process, (place, is_observer), seed, after, &self.book);
            return self.processes.schedule_woken(hands);
        }
        if let Some(after) = self.book.borrow().ranges_after {
            ranges::begin(
                process,
                (place, is_observer),
                seed,
                after.saturating_sub(hands.now.since(Time(0))),
                &self.book,
            );
            return self.processes.schedule_woken(hands);
        }
        programs::begin(process, place, seed, &self.book);
        ready_parts::begin(process, place, seed, &self.book);
        dropping::begin(process, place, seed, &self.book);
        // Only nodes have a port for Redis clients.
        if let Place::Node(_) = place {
            redis::begin(process, place, seed, &self.book);
        }
        self.processes.schedule_woken(hands);
    }
}

impl Program for Procedures {
    fn listens(&self) -> bool {
        false
    }

    fn begin(&mut self, hands: &mut Hands<'_, '_>) {
        for client in self.clients.clone() {
            self.begin_process(hands, Place::Client(client));
        }
    }

    fn up(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
        if node >= self.first_node {
            self.begin_process(hands, Place::Node(node));
        }
    }

    fn down(&mut self, _: &mut Hands<'_, '_>, node: usize) {
        self.processes.end(Place::Node(node));
    }

    fn client_down(&mut self, hands: &mut Hands<'_, '_>, client: u64) {
        self.processes.end(Place::Client(client));
        self.begin_process(hands, Place::Client(client));
    }

    fn wake(&mut self, hands: &mut Hands<'_, '_>, client: u64) {
        self.run(hands, Place::Client(client));
    }

    fn wake_node(&mut self, hands: &mut Hands<'_, '_>, node: usize, _: u64) {
        self.run(hands, Place::Node(node));
    }

    fn answered(&mut self, hands: &mut Hands<'_, '_>, _: usize, ticket: Ticket, answer: &Answer) {
        self.processes.answered(hands.now, ticket, answer);
    }

    fn client_answered(&mut self, hands: &mut Hands<'_, '_>, ticket: Ticket, answer: &Answer) {
        self.processes.answered(hands.now, ticket, answer);
    }

    fn calm(&mut self, _: &mut Hands<'_, '_>) {
        self.book.borrow_mut().is_calm = true;
    }

    fn check(&self) -> Result<(), Violation> {
        self.processes.check()?;
        self.book.borrow().violation.clone().map_or(Ok(()), Err)
    }

    fn done(&self) -> bool {
        self.book.borrow().behind().next().is_none()
    }

    fn waits_for(&self) -> Option<String> {
        Some(format!("rounds of {:?}", self.book.borrow().behind().collect::<Vec<_>>()))
    }
}
