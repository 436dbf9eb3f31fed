//! Simulates a user's program on a cluster: [`Sim`].

mod outcome;
mod setbacks;

use core::fmt;
use core::ops::Range;
use core::time::Duration;

use diskeyval_core::MAX_MEMBERS;

use crate::cluster::Watchers;
use crate::scenario::run::{Ran, invariants, run_program};
use crate::schedule::choice::Choices;
use crate::schedule::draw::Wishes;
use crate::schedule::draw::programs::{LONGEST_FAULT, draw_for_program};
use crate::schedule::faults::Fault;
use crate::schedule::plan::{Ask, OUTSIDE, Plan, What};
use crate::search::shrink::{Shrunk, shrink_by};
use crate::trace::notes::Note;
use crate::trace::observe::{Checker, Time};
use crate::workload::program::Program;
pub use outcome::{Hunted, Outcome};
use setbacks::Setbacks;

/// A simulation of your own program on a whole cluster: how many nodes, which faults, for how long.
///
/// The program implements [`Program`]. Its nodes are real engines. Time, network, disks and clocks are
/// simulated, and the seed determines everything that happens to them. The program checks its own invariants,
/// and the simulator checks those of the store.
///
/// A counter that each node increments: it reads the number, and writes the next one. This is wrong, since
/// two nodes may read the same number. The simulator finds the error:
///
/// ```
/// use std::time::Duration;
///
/// use diskeyval_sim::Sim;
/// use diskeyval_sim::faults::Fault;
/// use diskeyval_sim::observe::Violation;
/// use diskeyval_sim::program::{Answer, Event, Expect, Hands, Outcome, Program, Ticket};
///
/// const TICK: Duration = Duration::from_millis(100);
///
/// #[derive(Default)]
/// struct Counter {
///     swaps: bool,  // whether this is the correct version
///     counted: u64, // outside the store: the number of acknowledged increments
///     count: u64,   // outside the store: the highest number that the key ever had
/// }
///
/// impl Program for Counter {
///     fn up(&mut self, hands: &mut Hands<'_, '_>, node: usize) {
///         hands.wake_node_in(node, TICK, 0);
///     }
///
///     fn wake_node(&mut self, hands: &mut Hands<'_, '_>, node: usize, _: u64) {
///         hands.get(node, "count");
///         hands.wake_node_in(node, TICK, 0);
///     }
///
///     fn answered(&mut self, hands: &mut Hands<'_, '_>, node: usize, _: Ticket, answer: &Answer) {
///         match answer {
///             Answer::Read(Ok(None)) => drop(hands.compare_and_set(node, "count", Expect::Absent, "1")),
///             Answer::Read(Ok(Some(found))) => {
///                 let next = (number(&found.value) + 1).to_string();
///                 match self.swaps {
///                     true => hands.compare_and_set(node, "count", Expect::Revision(found.revision), next),
///                     false => hands.set(node, "count", next),
///                 };
///             }
///             Answer::Written(Ok(Outcome::Set { .. } | Outcome::Swapped { .. })) => self.counted += 1,
///             _ => {} // refused, unknown, or another node was faster: the next tick tries again
///         }
///     }
///
///     fn event(&mut self, _: &mut Hands<'_, '_>, _: usize, event: &Event) {
///         if let Event::Change(change) = event && change.key == "count" {
///             self.count = self.count.max(change.value.as_deref().map_or(0, number));
///         }
///     }
///
///     fn finish(&mut self) -> Result<(), Violation> {
///         let what = format!("{} were counted, and the count is {}", self.counted, self.count);
///         if self.count < self.counted { Err(Violation::new("COUNT", what)) } else { Ok(()) }
///     }
/// }
///
/// fn number(text: &[u8]) -> u64 {
///     std::str::from_utf8(text).ok().and_then(|text| text.parse().ok()).unwrap_or(0)
/// }
///
/// let faults = [Fault::Crash, Fault::Partition];
/// let sim = Sim::builder().nodes(3).faults(faults).time(Duration::from_secs(5)).build()?;
///
/// let hunted = sim.hunt(0..100, Counter::default)?;
/// let failure = hunted.failure.expect("it does not swap");
/// println!("{failure}"); // seed 0: violated: COUNT: 248 were counted, and the count is 104
/// # assert_eq!(failure.violation.map(|violation| violation.rule), Some("COUNT"));
///
/// sim.assert_clean(0..10, || Counter { swaps: true, ..Counter::default() });
/// # Ok::<(), diskeyval_sim::builder::Impossible>(())
/// ```
#[derive(Clone, Debug)]
pub struct Sim {
    seed: u64,
    wishes: Wishes,
    longest_fault: Duration,
    planned_asks: bool,
    off: Vec<&'static str>,
    trace: bool,
    tries: u64,
}

/// Configures a [`Sim`]. Each seed draws what is not set.
#[derive(Clone, Debug)]
#[must_use = "nothing is simulated before `build` and `run`"]
pub struct Builder {
    sim: Sim,
}

/// The settings are impossible.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Impossible {
    /// A cluster has 1 to 7 nodes.
    Nodes(usize),
    /// A run takes more than no time, and at most a day.
    Time(Duration),
    /// The range of seeds is empty.
    Seeds(Range<u64>),
    /// The plan cannot be run; the text says why.
    Plan(String),
}

impl fmt::Display for Impossible {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Impossible::Nodes(nodes) => {
                write!(f, "{nodes} nodes are no cluster: take 1 to {MAX_MEMBERS}, or let each seed draw it")
            }
            Impossible::Time(time) => {
                write!(f, "a run cannot be hostile for {time:?}: take more than nothing and at most a day")
            }
            Impossible::Seeds(Range { start, end }) => {
                write!(
                    f,
                    "there is no seed in {start}..{end}: the second number must be the larger, as in 0..100"
                )
            }
            Impossible::Plan(why) => write!(f, "the plan cannot be carried out: {why}"),
        }
    }
}

impl std::error::Error for Impossible {}

/// The default limit of plans that shrinking tries.
const TRIES: u64 = 1000;

/// The longest possible fault phase.
const LONGEST: Duration = Duration::from_secs(24 * 3600);

impl Builder {
    /// Sets the number of nodes, 1 to 7.
    pub fn nodes(mut self, nodes: usize) -> Builder {
        self.sim.wishes.nodes = Some(nodes);
        self
    }

    /// Sets the kinds of faults: every seed has all of these, and no others. The list may be empty.
    ///
    /// [`Fault::Freeze`] is also aimed at the holders of locks and leases, and [`Fault::Isolate`] at holders and at writes in flight.
    pub fn faults(mut self, faults: impl IntoIterator<Item = Fault>) -> Builder {
        self.sim.wishes.faults = Some(faults.into_iter().collect());
        self
    }

    /// Sets how long there are faults, in simulated time. After that, a majority is undisturbed, and the run
    /// continues until the cluster has settled: some ten seconds more. A fault that is aimed at a holder lasts until its
    /// lock has expired, and prolongs this time.
    pub fn time(mut self, time: Duration) -> Builder {
        self.sim.wishes.hostile = Some(time);
        self
    }

    /// Sets the longest time of a fault that is not aimed; the default is 15 s. Half of all seeds have a pause or cut of at least half
    /// this time, which ends with the faults at the latest.
    pub fn longest_fault(mut self, longest: Duration) -> Builder {
        self.sim.longest_fault = longest.min(LONGEST);
        self
    }

    /// Sets the seed of [`Sim::run`]; the default is 0.
    pub fn seed(mut self, seed: u64) -> Builder {
        self.sim.seed = seed;
        self
    }

    /// Ignores violations of these rules of the store or the program: `S11`, for example. A violation of a
    /// rule about how soon things happen (`V1` to `V6`, `P1`) ends the run even if it is ignored.
    pub fn without(mut self, rules: impl IntoIterator<Item = &'static str>) -> Builder {
        self.sim.off.extend(rules);
        self
    }

    /// Includes the requests of the standard clients in the plan, and passes them to [`Program::planned`]: a
    /// workload that is drawn from the seed, and shrinks with it.
    pub fn planned_asks(mut self, wanted: bool) -> Builder {
        self.sim.planned_asks = wanted;
        self
    }

    /// Records all events, for [`Outcome::trace`] and [`Outcome::html`]. [`Sim::hunt`] does this for the seed
    /// that fails, at no cost for the others.
    pub fn trace(mut self, wanted: bool) -> Builder {
        self.sim.trace = wanted;
        self
    }

    /// Limits how many plans shrinking tries; the default is 1000.
    pub fn shrink_tries(mut self, tries: u64) -> Builder {
        self.sim.tries = tries;
        self
    }

    /// Checks the settings.
    ///
    /// # Errors
    /// [`Impossible`] nodes or times.
    pub fn build(self) -> Result<Sim, Impossible> {
        let Wishes { nodes, hostile, .. } = self.sim.wishes;
        if let Some(nodes) = nodes.filter(|nodes| !(1..=MAX_MEMBERS).contains(nodes)) {
            return Err(Impossible::Nodes(nodes));
        }
        if let Some(time) = hostile.filter(|time| time.is_zero() || *time > LONGEST) {
            return Err(Impossible::Time(time));
        }
        Ok(self.sim)
    }

    /// Runs one seed: [`Builder::build`], then [`Sim::run`].
    ///
    /// # Errors
    /// [`Impossible`] nodes or times.
    pub fn run(self, program: &mut dyn Program) -> Result<Outcome, Impossible> {
        Ok(self.build()?.run(program))
    }
}

impl Sim {
    /// Starts a simulation in which the seed decides everything.
    pub fn builder() -> Builder {
        Builder {
            sim: Sim {
                seed: 0,
                wishes: Wishes { whole: true, ..Wishes::default() },
                longest_fault: LONGEST_FAULT,
                planned_asks: false,
                off: Vec::new(),
                trace: false,
                tries: TRIES,
            },
        }
    }

    /// Runs the seed that was set. `program` keeps the state that it has at the end.
    pub fn run(&self, program: &mut dyn Program) -> Outcome {
        self.run_seed(self.seed, program)
    }

    /// Runs a seed.
    pub fn run_seed(&self, seed: u64, program: &mut dyn Program) -> Outcome {
        self.outcome(seed, self.plan(seed), program, Vec::new())
    }

    /// Returns the plan of a seed. Its text is a schedule file.
    pub fn plan(&self, seed: u64) -> Plan {
        self.draw(&mut Choices::from_seed(seed))
    }

    /// Returns the plan that a fuzzer's bytes stand for. Any bytes give one.
    pub fn plan_of_bytes(&self, bytes: &[u8]) -> Plan {
        self.draw(&mut Choices::from_bytes(bytes))
    }

    /// Returns a strategy for proptest that draws plans as seeds do.
    #[cfg(feature = "proptest")]
    pub fn plans(&self) -> crate::api::strategies::Plans {
        crate::api::strategies::Plans::of(self.clone())
    }

    fn draw(&self, choices: &mut Choices<'_>) -> Plan {
        let mut plan = draw_for_program(choices, &self.wishes, self.longest_fault);
        // A program sends its requests through nodes.
        let is_asked = |ask: &Ask| self.planned_asks && ask.client < OUTSIDE;
        plan.deeds.retain(|deed| !matches!(&deed.what, What::Ask(ask) if !is_asked(ask)));
        plan
    }

    /// Runs a plan: one that was shrunk, or read from a schedule file with [`Plan::parse`]. The settings of
    /// nodes, faults and time are ignored.
    ///
    /// # Errors
    /// [`Impossible::Plan`] if the plan contradicts itself.
    pub fn run_plan(&self, plan: &Plan, program: &mut dyn Program) -> Result<Outcome, Impossible> {
        self.run_watched(plan, program, Vec::new())
    }

    /// The same, with your own checkers, which see every turn of every node.
    ///
    /// # Errors
    /// [`Impossible::Plan`] if the plan contradicts itself.
    pub fn run_watched(
        &self,
        plan: &Plan,
        program: &mut dyn Program,
        checkers: Vec<&mut dyn Checker>,
    ) -> Result<Outcome, Impossible> {
        plan.check().map_err(Impossible::Plan)?;
        Ok(self.outcome(plan.setting.noise, plan.clone(), program, checkers))
    }

    /// Runs one seed after the other, each with a fresh program, up to the first that fails. Runs that one
    /// again to record its events.
    ///
    /// # Errors
    /// [`Impossible::Seeds`] if there are none.
    pub fn hunt<P: Program>(
        &self,
        seeds: Range<u64>,
        mut fresh: impl FnMut() -> P,
    ) -> Result<Hunted, Impossible> {
        if seeds.is_empty() {
            return Err(Impossible::Seeds(seeds));
        }
        let mut hunted = Hunted::default();
        for seed in seeds {
            let ran = self.ran(&self.plan(seed), &mut fresh(), Vec::new(), None);
            hunted.seeds += 1;
            hunted.simulated += ran.simulated;
            hunted.coverage.add(&ran.coverage);
            if ran.violation.is_some() {
                let told = Sim { trace: true, ..self.clone() };
                hunted.failure = Some(told.run_seed(seed, &mut fresh()));
                break;
            }
        }
        Ok(hunted)
    }

    /// Shrinks a plan that fails, as long as it violates the same rule. Each attempt has a fresh program.
    /// Returns `None` if the plan does not fail.
    pub fn shrink<P: Program>(&self, plan: &Plan, mut fresh: impl FnMut() -> P) -> Option<Shrunk> {
        plan.check().ok()?;
        let mut run = |plan: &Plan| self.ran(plan, &mut fresh(), Vec::new(), None);
        shrink_by(plan, &mut run, &mut |tried| tried < self.tries)
    }

    /// For tests: runs all seeds. If one fails, shrinks it and panics with everything that is needed to
    /// reproduce it.
    ///
    /// # Panics
    /// If a seed fails, or there is none.
    pub fn assert_clean<P: Program>(&self, seeds: Range<u64>, mut fresh: impl FnMut() -> P) {
        match self.hunt(seeds, &mut fresh) {
            Err(impossible) => panic!("{impossible}"),
            Ok(Hunted { failure: None, .. }) => {}
            Ok(Hunted { failure: Some(failure), .. }) => match self.shrink(&failure.plan, fresh) {
                None => panic!(
                    "{failure}\nThe same seed then passed: the program takes time or chance from elsewhere than the simulator, \
                     for example by a `select!` without `biased;`."
                ),
                Some(shrunk) => panic!(
                    "{failure}\nThe smallest schedule that was found breaks it, too: {}\n\n{}\n\
                     To see it again: Sim::run_seed({}, …), or Plan::parse of the schedule and Sim::run_plan.",
                    shrunk.violation, shrunk.plan, failure.seed
                ),
            },
        }
    }

    fn outcome(
        &self,
        seed: u64,
        plan: Plan,
        program: &mut dyn Program,
        checkers: Vec<&mut dyn Checker>,
    ) -> Outcome {
        let mut notes = Vec::new();
        let ran = self.ran(&plan, program, checkers, self.trace.then_some(&mut notes));
        let Ran { violation, coverage, digest, simulated, .. } = ran;
        Outcome { seed, plan, violation, simulated, digest, coverage, notes }
    }

    /// Runs a plan that was checked.
    fn ran(
        &self,
        plan: &Plan,
        program: &mut dyn Program,
        checkers: Vec<&mut dyn Checker>,
        notes: Option<&mut Vec<Note>>,
    ) -> Ran {
        let mut invariants = invariants(plan).without(&self.off);
        let mut setbacks = Setbacks::default();
        let mut watchers = Watchers::new(vec![&mut invariants, &mut setbacks], None);
        for checker in checkers {
            watchers.checkers.push(checker);
        }
        if let Some(notes) = notes {
            watchers.notes = Some(Box::new(|note| notes.push(note)));
        }
        let mut ran = run_program(plan, program, watchers);
        let violation = ran.violation.filter(|violation| !self.off.contains(&violation.rule));
        ran.violation = violation.map(|violation| setbacks.explain(violation, Time(0) + ran.simulated));
        ran
    }
}
