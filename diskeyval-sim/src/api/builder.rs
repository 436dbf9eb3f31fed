//! Simulates a user's program on a cluster: [`Sim`].

mod causes;
mod journal;
mod outcome;
mod progress;

use core::fmt;
use core::ops::Range;
use core::time::Duration;

use diskeyval_core::MAX_MEMBERS;

use crate::cluster::Watchers;
use crate::scenario::run::{Ran, invariants, run_program};
use crate::schedule::choice::Choices;
use crate::schedule::draw::Wishes;
use crate::schedule::draw::programs::{LONGEST_FAULT, add_full_quota, draw_for_program};
use crate::schedule::faults::Fault;
use crate::schedule::plan::extra::{ExtraSetting, Place};
use crate::schedule::plan::{Ask, OUTSIDE, Plan, What};
use crate::schedule::variants::{PATIENCE, Variants};
use crate::search::shrink::Shrunk;
pub use crate::trace::calls::Calls;
use crate::trace::notes::Note;
use crate::trace::observe::{Checker, Rule, Time, Violation};
use crate::workload::libraries;
use crate::workload::program::Program;
use crate::workload::story::Story;
use crate::workload::tasks::TOKIO_REMEDY;
use journal::Journal;
pub use outcome::{Hunted, Outcome};

/// A simulation of your own program on a whole cluster: how many nodes, which faults, for how long.
///
/// The program implements [`Program`]. Its nodes are real engines. Time, network, disks and clocks
/// are simulated, and the seed determines everything that happens to them. The program checks its
/// own invariants, and the simulator checks those of the store.
///
/// A counter that each node increments: it reads the number, and writes the next one. This is
/// wrong, since two nodes may read the same number. The simulator finds the error:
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
///             Answer::Read(Ok(None)) => {
///                 drop(hands.compare_and_set(node, "count", Expect::Absent, "1"))
///             }
///             Answer::Read(Ok(Some(found))) => {
///                 let next = (number(&found.value) + 1).to_string();
///                 match self.swaps {
///                     true => {
///                         let expect = Expect::Revision(found.revision);
///                         hands.compare_and_set(node, "count", expect, next)
///                     }
///                     false => hands.set(node, "count", next),
///                 };
///             }
///             Answer::Written(Ok(Outcome::Set { .. } | Outcome::Swapped { .. })) => {
///                 self.counted += 1
///             }
///             _ => {} // refused, unknown, or another node was faster: the next tick tries again
///         }
///     }
///
///     fn event(&mut self, _: &mut Hands<'_, '_>, _: usize, event: &Event) {
///         if let Event::Change(change) = event && change.key == "count" {
///             self.count = self.count.max(change.value.as_deref().map_or_default(number));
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
    discovery: Option<bool>,
    planned_asks: bool,
    off: Vec<&'static str>,
    trace: bool,
    tries: u64,
    full_quota: bool,
    /// Pairs of nodes, and what their distance adds to a round trip.
    round_trips: Vec<(usize, usize, Duration)>,
    /// In seconds, awake and asleep.
    patience: (u32, u32),
    /// Whether the invariants of the store are checked.
    checks_store: bool,
    /// The story is that of a plan that is being shrunk, so the failure needs its faults.
    marks_causes: bool,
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
    /// A round trip is between two of the fixed nodes, and takes at most half a second.
    RoundTrip(usize, usize, Duration),
    /// The range of seeds is empty.
    Seeds(Range<u64>),
    /// The plan cannot be run; the text says why.
    Plan(String),
}

impl fmt::Display for Impossible {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Impossible::Nodes(nodes) => {
                write!(
                    f,
                    "{nodes} nodes are no cluster: take 1 to {MAX_MEMBERS}, or let each seed draw \
                     it; with discovery, take 3 to {MAX_REPLICAS}"
                )
            }
            Impossible::Time(time) => {
                write!(
                    f,
                    "a run cannot be hostile for {time:?}: take more than nothing and at most a \
                     day"
                )
            }
            Impossible::RoundTrip(one, other, time) => {
                write!(
                    f,
                    "the nodes {one} and {other} cannot have a round trip of {time:?}: set \
                     `nodes` without discovery, name two of them, counted from 0, and take at \
                     most {LONGEST_ROUND_TRIP:?}"
                )
            }
            Impossible::Seeds(Range { start, end }) => {
                write!(
                    f,
                    "there is no seed in {start}..{end}: the second number must be the larger, as \
                     in 0..100"
                )
            }
            Impossible::Plan(why) => write!(f, "the plan cannot be carried out: {why}"),
        }
    }
}

impl std::error::Error for Impossible {}

/// The default limit of plans that shrinking tries.
const TRIES: u64 = 1000;

/// A hunt checks the invariants of the store in one of so many seeds, and in the seed that fails.
const CHECKED_SEEDS: u64 = 16;

/// The most replicas with discovery.
const MAX_REPLICAS: usize = 40;

/// The longest possible fault phase.
const LONGEST: Duration = Duration::from_secs(24 * 3600);

/// The longest election timeout that the other timeouts of simulated nodes allow, and the round
/// trip that leaves elections enough time.
const LONGEST_ELECTION_TIMEOUT: Duration = Duration::from_secs(2);
const LONGEST_ROUND_TRIP: Duration = Duration::from_millis(500);

/// Checks that this build can run a plan.
fn check(plan: &Plan) -> Result<(), String> {
    plan.check()?;
    let mut settings = Variants::of(plan).extras.into_iter();
    match settings.find(|setting| !cfg!(feature = "simulator") && setting.needs_exercises()) {
        Some(setting) => Err(format!(
            "its line `{}` belongs to the store's own tests: remove it, or turn on the feature \
             `simulator` of diskeyval-sim",
            setting.name()
        )),
        None => Ok(()),
    }
}

impl Builder {
    /// Sets the number of nodes, 1 to 7. With [`discovery`](Builder::discovery), there are 3 to 40.
    pub fn nodes(mut self, nodes: usize) -> Builder {
        self.sim.wishes.nodes = Some(nodes);
        self
    }

    /// Lets all runs have discovery, or none. The nodes are then replicas with drawn ids and
    /// temporary directories, and a rollout replaces all of them during the faults.
    ///
    /// By default, every fifth seed of a [`Test`](crate::testing::Test) has discovery, unless nodes
    /// or faults are set.
    pub fn discovery(mut self, wanted: bool) -> Builder {
        self.sim.discovery = Some(wanted);
        self
    }

    /// Puts two nodes in different places: each round trip between them takes `time` longer, up to
    /// 500 ms, also after the faults. Nodes count from 0, so `n1` is 0. This needs
    /// [`nodes`](Builder::nodes), and no discovery.
    ///
    /// The election timeout becomes ten times the longest round trip, as the manual advises, but at
    /// most 2 s. A remote client is in the place of the node that it uses.
    ///
    /// ```
    /// # use std::time::Duration;
    /// let ms = Duration::from_millis;
    /// let regions = diskeyval_sim::Sim::builder()
    ///     .nodes(3)
    ///     .round_trip(0, 1, ms(20))
    ///     .round_trip(0, 2, ms(70))
    ///     .round_trip(1, 2, ms(90));
    /// # regions.build().expect("possible");
    /// ```
    pub fn round_trip(mut self, one: usize, other: usize, time: Duration) -> Builder {
        self.sim.round_trips.push((one, other, time));
        self
    }

    /// Sets the kinds of faults: every seed has all of these, and no others. The list may be empty.
    ///
    /// [`Fault::Freeze`] is also aimed at the holders of locks and leases, and [`Fault::Isolate`]
    /// at holders and at writes in flight. Further faults for programs come with `Freeze`, `Crash`,
    /// `Stop`, `LostClients` and `ClockStep`: the manual has the table.
    pub fn faults(mut self, faults: impl IntoIterator<Item = Fault>) -> Builder {
        self.sim.wishes.faults = Some(faults.into_iter().collect());
        self
    }

    /// Sets how long there are faults, in simulated time. After that, a majority is undisturbed,
    /// and the run continues until the cluster has settled and the program is done. A fault that is
    /// aimed at a holder lasts until its lock has expired, and prolongs this time.
    pub fn time(mut self, time: Duration) -> Builder {
        self.sim.wishes.hostile = Some(time);
        self
    }

    /// Sets the longest time of a fault that is not aimed; the default is 15 s. Many seeds have a
    /// pause or cut of at least half this time, which ends with the faults at the latest.
    pub fn longest_fault(mut self, longest: Duration) -> Builder {
        self.sim.longest_fault = longest.min(LONGEST);
        self
    }

    /// Lets some seeds have a time in which most writes of new keys end as `Refusal::OutOfMemory`.
    /// This is off by default, since a full quota needs an operator.
    pub fn full_quota(mut self, wanted: bool) -> Builder {
        self.sim.full_quota = wanted;
        self
    }

    /// Sets how long the program may take after the faults, before the run fails with the rule
    /// `P1`. The default is 60 s.
    ///
    /// While a [`Test`](crate::testing::Test) sleeps for 30 s or more at once, its time does not
    /// count, for up to 65 minutes in all.
    pub fn patience(mut self, patience: Duration) -> Builder {
        self.sim.patience.0 =
            u32::try_from(patience.as_millis().div_ceil(1000)).unwrap_or(u32::MAX);
        self
    }

    /// Sets the seed of [`Sim::run`]; the default is 0.
    pub fn seed(mut self, seed: u64) -> Builder {
        self.sim.seed = seed;
        self
    }

    /// Ignores violations of these rules of the store or the program. For example, a test that
    /// makes invalid calls on purpose names `P3`. A violation of a rule about how soon things
    /// happen (`V1` to `V6`, `P1`) ends the run even if it is ignored.
    pub fn without(mut self, rules: impl IntoIterator<Item = &'static str>) -> Builder {
        self.sim.off.extend(rules);
        self
    }

    /// Includes the requests of the standard clients in the plan, and passes them
    /// to [`Program::planned`]: a workload that is drawn from the seed, and shrinks with it.
    pub fn planned_asks(mut self, wanted: bool) -> Builder {
        self.sim.planned_asks = wanted;
        self
    }

    /// Records all events, for [`Outcome::trace`] and [`Outcome::html`]. [`Sim::hunt`] does this
    /// for the seed that fails, at no cost for the others.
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
        let possible =
            if self.sim.discovery == Some(true) { 3..=MAX_REPLICAS } else { 1..=MAX_MEMBERS };
        if let Some(nodes) = nodes.filter(|nodes| !possible.contains(nodes)) {
            return Err(Impossible::Nodes(nodes));
        }
        if let Some(time) = hostile.filter(|time| time.is_zero() || *time > LONGEST) {
            return Err(Impossible::Time(time));
        }
        // Replicas with discovery come and go, so their numbers stand for no place.
        let fixed = nodes.filter(|_| self.sim.discovery != Some(true)).unwrap_or(0);
        for &(one, other, time) in &self.sim.round_trips {
            if one == other || one.max(other) >= fixed || time > LONGEST_ROUND_TRIP {
                return Err(Impossible::RoundTrip(one, other, time));
            }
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
                discovery: None,
                planned_asks: false,
                off: Vec::new(),
                trace: false,
                tries: TRIES,
                full_quota: false,
                round_trips: Vec::new(),
                patience: PATIENCE,
                checks_store: true,
                marks_causes: false,
            },
        }
    }

    /// Runs the seed that was set. `program` keeps the state that it has at the end.
    pub fn run(&self, program: &mut dyn Program) -> Outcome {
        self.run_seed(self.seed, program)
    }

    /// Runs a seed.
    pub fn run_seed(&self, seed: u64, program: &mut dyn Program) -> Outcome {
        self.outcome(seed, self.plan_for(seed, program), program, Vec::new())
    }

    fn plan_for(&self, seed: u64, program: &dyn Program) -> Plan {
        let is_free = self.wishes.nodes.is_none()
            && self.wishes.faults.is_none()
            && program.works_with_discovery();
        Sim { discovery: self.discovery.or(Some(is_free && seed % 5 == 4)), ..self.clone() }
            .plan(seed)
    }

    /// Returns the plan of a seed. Its text is a schedule file. It suits any program, so it has
    /// discovery only if the builder says so; [`Outcome::plan`] is the plan that was run.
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
        let mut plan = draw_for_program(
            choices,
            &self.wishes,
            self.longest_fault,
            self.discovery == Some(true),
        );
        if self.full_quota {
            add_full_quota(&mut plan);
        }
        self.add_round_trips(&mut plan);
        // A program sends its requests through nodes.
        let is_asked = |ask: &Ask| self.planned_asks && ask.client < OUTSIDE;
        plan.steps.retain(|step| !matches!(&step.what, What::Ask(ask) if !is_asked(ask)));
        plan
    }

    fn add_round_trips(&self, plan: &mut Plan) {
        let mut settings = Vec::new();
        for &(one, other, time) in &self.round_trips {
            // A schedule has whole microseconds.
            let time = Duration::new(time.as_secs(), time.subsec_micros() * 1000);
            settings.push(
                ExtraSetting::RoundTrip { between: Place(one), and: Place(other), time }.step(),
            );
            let advised = (time * 10).min(LONGEST_ELECTION_TIMEOUT);
            plan.setting.election_timeout = plan.setting.election_timeout.max(advised);
        }
        plan.steps.splice(..0, settings);
    }

    /// Runs a plan: one that was shrunk, or read from a schedule file with [`Plan::parse`]. The
    /// settings of nodes, faults and time are ignored.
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
        check(plan).map_err(Impossible::Plan)?;
        Ok(self.outcome(plan.setting.noise, plan.clone(), program, checkers))
    }

    /// Runs one seed after the other, each with a fresh program, up to the first that fails. Runs
    /// that one again to record its events. If the two runs differ, the violation says where.
    ///
    /// The invariants of the store are checked in every 16th seed, and in the seed that fails.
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
            let (mut program, mut first, mut second) =
                (fresh(), Journal::default(), Journal::default());
            let plan = self.plan_for(seed, &program);
            let quick = Sim { checks_store: seed % CHECKED_SEEDS == 1, ..self.clone() };
            let ran = quick.ran(&plan, &mut program, vec![&mut first], None);
            drop(program);
            hunted.seeds += 1;
            hunted.simulated += ran.simulated;
            hunted.coverage.add(&ran.coverage);
            if let Some(violation) = ran.violation {
                let told = Sim {
                    trace: true,
                    checks_store: true,
                    ..self.to_repeat(&violation, &ran.coverage.calls)
                };
                let mut failure = told.outcome(seed, plan, &mut fresh(), vec![&mut second]);
                // With more checks or less patience, the second run can end sooner.
                if failure.violation.is_some() && failure.simulated < ran.simulated {
                    first.truncate_to(&second);
                }
                let is_same = |it: &Violation| it.rule == Rule::P1 && violation.rule == Rule::P1;
                failure.violation.take_if(|it| is_same(it));
                let violation = failure.violation.get_or_insert(violation);
                if let Some(difference) =
                    first.difference(&second).filter(|_| violation.rule != Rule::P2)
                {
                    violation.what += &format!("\n{difference}");
                    hunted.does_not_repeat = true;
                }
                hunted.failure = Some(failure);
                break;
            }
        }
        Ok(hunted)
    }

    /// Runs a seed twice. If the program makes other calls the second time, returns the first of
    /// them, with the likely causes.
    pub fn difference<P: Program>(
        &self,
        seed: u64,
        mut fresh: impl FnMut() -> P,
    ) -> Option<String> {
        let [first, second] = [(); 2].map(|()| {
            let (mut program, mut journal) = (fresh(), Journal::default());
            self.ran(&self.plan_for(seed, &program), &mut program, vec![&mut journal], None);
            journal
        });
        first.difference(&second)
    }

    /// Shrinks a plan that fails, as long as it violates the same rule or assertion. Each attempt
    /// has a fresh program. Returns `None` if the plan does not fail. The progress goes to the
    /// standard error stream.
    pub fn shrink<P: Program>(&self, plan: &Plan, mut fresh: impl FnMut() -> P) -> Option<Shrunk> {
        check(plan).ok()?;
        let first = self.ran(plan, &mut fresh(), Vec::new(), None);
        let violation = first.violation.as_ref()?;
        let sim = self.to_repeat(violation, &first.coverage.calls);
        causes::shrink(plan, first, self.tries, |plan| {
            sim.ran(plan, &mut fresh(), Vec::new(), None)
        })
    }

    /// For tests: runs all seeds. If one fails, shrinks it and panics with everything that is
    /// needed to reproduce it.
    ///
    /// # Panics
    /// If a seed fails, or there is none.
    pub fn assert_clean<P: Program>(&self, seeds: Range<u64>, mut fresh: impl FnMut() -> P) {
        match self.hunt(seeds, &mut fresh) {
            Err(impossible) => panic!("{impossible}"),
            Ok(Hunted { failure: None, .. }) => {}
            Ok(Hunted { failure: Some(failure), does_not_repeat, .. }) => {
                // No fault causes P2, and a seed that does not repeat cannot be shrunk.
                let is_of_faults = |it: &Violation| it.rule != Rule::P2 && !does_not_repeat;
                let Some(violation) = failure.violation.as_ref().filter(|it| is_of_faults(it))
                else {
                    panic!("{failure}")
                };
                progress::show(&failure.to_string());
                let sim = Sim { marks_causes: true, ..self.to_repeat(violation, failure.calls()) };
                let simpler = sim.simpler_failure(&failure, &mut fresh);
                let Some(Shrunk { violation, plan, tried }) =
                    sim.shrink(simpler.as_ref().unwrap_or(&failure.plan), fresh)
                else {
                    panic!("{failure}")
                };
                panic!(
                    "seed {seed}: violated: {violation}\n\n{needs} That is the run of the \
                     smallest schedule that was found:\n\n{plan}\nTo see it again: Plan::parse of \
                     the schedule and Sim::run_plan. Sim::run_seed({seed}, …) repeats the first \
                     failure.",
                    needs = causes::describe(&plan, tried >= self.tries / 2),
                    seed = failure.seed
                )
            }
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
        libraries::on_fresh_thread(plan.setting.seed(), || {
            self.run_here(plan, program, checkers, notes)
        })
    }

    fn run_here(
        &self,
        plan: &Plan,
        program: &mut dyn Program,
        checkers: Vec<&mut dyn Checker>,
        notes: Option<&mut Vec<Note>>,
    ) -> Ran {
        let plan = &mut plan.clone();
        let (awake, asleep) = self.patience;
        plan.steps.splice(
            ..0,
            [
                ExtraSetting::DefaultLimits {}.step(),
                ExtraSetting::Patience { awake, asleep }.step(),
            ],
        );
        let mut invariants = invariants(plan).without(&self.off);
        let mut story = Story::default();
        let mut watchers = Watchers { story: Some(&mut story), ..Watchers::new(Vec::new(), None) };
        if self.checks_store {
            watchers.invariants = Some(&mut invariants);
        }
        for checker in checkers {
            watchers.checkers.push(checker);
        }
        if let Some(notes) = notes {
            watchers.notes = Some(Box::new(|note| notes.push(note)));
        }
        let mut ran = run_program(plan, program, watchers);
        ran.coverage.calls.unfinished_runs = (ran.violation.is_none() && !program.done()).into();
        let mut violation = (ran.violation.or_else(|| program.after_run().err()))
            .or_else(|| ran.coverage.calls.check().err())
            .filter(|violation| !self.off.contains(&violation.rule));
        if let Some(panic) =
            violation.as_mut().filter(|violation| violation.what.contains("Tokio 1.x"))
        {
            panic.what += &format!("\n{TOKIO_REMEDY}");
        }
        ran.violation = violation
            .map(|violation| story.explain(violation, Time(0) + ran.simulated, self.marks_causes));
        ran
    }
}
