//! Chooses the thread that takes the next step. One seed is one run of a scenario.
//!
//! Shuttle runs all threads of a scenario on one thread of the system, so the `thread_local!` of
//! std holds the state of a run.

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use shuttle::rand::{Rng, thread_rng};
use shuttle::scheduler::{DataSource, RandomDataSource, Schedule, Scheduler, Task, TaskId};
use shuttle::thread::{self, JoinHandle};
use shuttle::{Config, FailurePersistence, MaxSteps, Runner};

use crate::clock;

/// A run with more steps does not end.
const MAX_STEPS: usize = 500_000;

/// The thread of the clock is the first that a run spawns.
const CLOCK: usize = 1;

thread_local! {
    static SEED: Cell<u64> = const { Cell::new(0) };
    static STALLS: Cell<u64> = const { Cell::new(0) };
    static REACHED: RefCell<BTreeSet<(&'static str, u64)>> =
        const { RefCell::new(BTreeSet::new()) };
}

/// Runs a scenario once for each seed. Returns how many seeds have [reached](reach) each state.
pub(crate) fn explore(seeds: Range<u64>, scenario: fn()) -> BTreeMap<&'static str, u64> {
    let mut config = Config::new();
    config.failure_persistence = FailurePersistence::None;
    config.max_steps = MaxSteps::FailAfter(MAX_STEPS);
    // Shuttle would warn that it treats every ordering of an atomic as `SeqCst`.
    config.silence_warnings = true;
    Runner::new(Seeded { seeds, order: Order::new(0) }, config)
        .run(move || clock::during(scenario));
    let mut counts = BTreeMap::new();
    REACHED.take().into_iter().for_each(|(state, _)| *counts.entry(state).or_default() += 1);
    counts
}

/// Returns the seed of the present run.
pub(crate) fn seed() -> u64 {
    SEED.get()
}

/// Notes that this run has reached a state.
pub(crate) fn reach(state: &'static str) {
    REACHED.with_borrow_mut(|reached| reached.insert((state, seed())));
}

/// Returns a number that grows whenever all threads are blocked, so that only a timeout lets the
/// run continue.
pub(crate) fn stalls() -> u64 {
    STALLS.get()
}

/// Returns a number below `bound`, drawn from the seed.
pub(crate) fn below(bound: u64) -> u64 {
    thread_rng().gen_range(0..bound)
}

pub(crate) fn one_in(cases: u64) -> bool {
    below(cases) == 0
}

/// Starts a thread. The report of a deadlock shows its name.
pub(crate) fn spawn<T: Send + 'static>(
    name: &str,
    run: impl FnOnce() -> T + Send + 'static,
) -> JoinHandle<T> {
    thread::Builder::new().name(name.to_owned()).spawn(run).expect("shuttle starts every thread")
}

pub(crate) fn join<T>(thread: JoinHandle<T>) -> T {
    thread.join().expect("a panic ends the process")
}

struct Seeded {
    seeds: Range<u64>,
    order: Order,
}

/// The order of the threads in one run. Threads have very different speeds, which change: a uniform
/// choice would almost never hold one thread between two steps while another takes fifty.
struct Order {
    random: RandomDataSource,
    /// The relative speed of each thread.
    weights: [u64; 16],
    /// The average number of steps until the speeds change.
    period: u64,
    /// The average number of steps until a timeout expires although threads can run.
    timeouts: u64,
}

impl Order {
    fn new(seed: u64) -> Order {
        let mut order = Order {
            random: RandomDataSource::initialize(seed),
            weights: [1; 16],
            period: 1,
            timeouts: 1,
        };
        order.period = 4 << order.below(6);
        order.timeouts = 4 << (2 * order.below(6));
        order
    }

    fn below(&mut self, bound: u64) -> u64 {
        self.random.next_u64() % bound
    }

    fn choose(&mut self, tasks: &[&Task]) -> Option<TaskId> {
        // Shuttle also offers parked threads, for a spurious wake-up.
        let runnable =
            tasks.iter().filter(|task| task.runnable()).map(|task| usize::from(task.id()));
        let threads = runnable.clone().filter(|id| *id != CLOCK);
        if self.below(self.period) == 0 {
            self.weights = self.weights.map(|_| 1 << (3 * self.below(4)));
        }
        let total: u64 = threads.clone().map(|id| self.weights[id]).sum();
        if total == 0 {
            STALLS.set(stalls() + 1);
            return Some(CLOCK.into());
        }
        if self.below(self.timeouts) == 0 && runnable.clone().any(|id| id == CLOCK) {
            return Some(CLOCK.into());
        }
        let (drawn, mut sum) = (self.below(total), 0);
        let is_drawn = |id: &usize| {
            sum += self.weights[*id];
            drawn < sum
        };
        threads.clone().find(is_drawn).map(TaskId::from)
    }
}

impl Scheduler for Seeded {
    fn new_execution(&mut self) -> Option<Schedule> {
        let seed = self.seeds.next()?;
        SEED.set(seed);
        self.order = Order::new(seed);
        Some(Schedule::new(seed))
    }

    fn next_task(&mut self, tasks: &[&Task], _: Option<TaskId>, _: bool) -> Option<TaskId> {
        self.order.choose(tasks)
    }

    fn next_u64(&mut self) -> u64 {
        self.order.random.next_u64()
    }
}
