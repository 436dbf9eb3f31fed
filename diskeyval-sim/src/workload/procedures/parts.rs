//! Programs that use the time, the verbs of level 5 and the ready-made parts, and drop their calls.

mod consumer;
mod every;
mod limiter;
mod queue;
mod races;
mod semaphore;
mod time;
mod verbs;

use core::cell::RefMut;
use core::time::Duration;

use diskeyval_core::host::store::Store;
use diskeyval_core::{Error, Refusal};

use super::dropping::interrupt;
use super::programs::{Shared, span};
use crate::schedule::choice::Choices;
use crate::schedule::faults::Fault;
use crate::schedule::plan::Plan;
use crate::trace::observe::Rule;
use crate::workload::program::Instruction;
use crate::workload::tasks::{Place, Process};

/// What has to go on, or to end, once a majority is undisturbed.
pub(super) const ALL: &[&str] = &["time", "limiter", "queue", "consumer", "every", "semaphore"];

/// What all processes have been told.
#[derive(Default)]
pub(super) struct Records {
    /// The real time since the beginning.
    pub(super) now: Duration,
    /// The only faults are crashes, and all dates are right.
    has_only_outages: bool,
    first_fault: Duration,
    /// A sole voter can have a wrong date, after which the time may stand still for days.
    may_stand_still: bool,
    time: time::Records,
    limiter: limiter::Records,
    queue: queue::Records,
    consumer: consumer::Records,
    /// The date of the last tick in periods, less the number of ticks.
    first_tick: Option<i64>,
    semaphore: semaphore::Records,
}

impl Records {
    pub(super) fn of(plan: &Plan) -> Records {
        let mut faults = plan.steps.iter().filter_map(|step| step.fault());
        let has_only_outages = faults.all(|fault| fault == Fault::Crash)
            && plan.setting.core.len() == plan.setting.nodes;
        let first_fault = plan.steps.iter().find(|step| step.fault().is_some());
        let first_fault = first_fault.map_or(Duration::ZERO, |step| step.at);
        let is_of_date = |fault| matches!(fault, Fault::WrongDate | Fault::ClockStep);
        let may_stand_still = (plan.setting.nodes == 1 || plan.setting.reshape.is_some())
            && plan.steps.iter().filter_map(|step| step.fault()).any(is_of_date);
        Records { has_only_outages, first_fault, may_stand_still, ..Records::default() }
    }
}

/// One program of a process.
struct Caller {
    store: Store<()>,
    place: Place,
    is_observer: bool,
    book: Shared,
    choices: Choices<'static>,
}

/// Starts the programs of a process. All but one first wait for a time.
pub(super) fn begin(
    process: &mut Process,
    (place, is_observer): (Place, bool),
    seed: u64,
    after: Duration,
    book: &Shared,
) {
    let store = Store::from(process.handle.clone());
    let mut seeds = Choices::from_seed(seed);
    let mut caller = || {
        let choices = Choices::from_seed(seeds.below(u64::MAX));
        Caller { store: store.clone(), place, is_observer, book: book.clone(), choices }
    };
    let (jobs, limiters) = (queue::open(&store), limiter::open(&store));
    process.spawn(repeat(caller(), Duration::ZERO, 1500, verbs::of_the_release_before));
    process.spawn(repeat(caller(), after, 1000, verbs::call));
    process.spawn(repeat(caller(), after, 800, time::call));
    process.spawn(repeat(caller(), after, 300, async move |it| limiter::call(it, &limiters).await));
    process.spawn(repeat(caller(), after, 2000, queue::push));
    for jobs in [jobs.clone(), jobs] {
        process.spawn(repeat(caller(), after, 100, async move |it| queue::work(it, &jobs).await));
    }
    process.spawn(repeat(caller(), after, 1000, queue::audit));
    process.spawn(repeat(caller(), after, 1500, consumer::append));
    process.spawn(repeat(caller(), after, 100, async |it| consumer::work(it, "first").await));
    let late = after + Duration::from_secs(2);
    process.spawn(repeat(caller(), late, 100, async |it| consumer::work(it, "second").await));
    process.spawn(repeat(caller(), after, 1000, consumer::audit));
    let mut ticks = every::open(&store);
    process.spawn(repeat(caller(), after, 100, async move |it| every::work(it, &mut ticks).await));
    process.spawn(repeat(caller(), after, 1500, semaphore::call));
    process.spawn(repeat(caller(), after, 300, races::call));
}

/// Makes a call again and again, with pauses of up to so many milliseconds.
async fn repeat(
    mut caller: Caller,
    after: Duration,
    pause: u64,
    mut call: impl AsyncFnMut(&mut Caller) -> Result<(), Error>,
) {
    caller.store.sleep(after).await;
    loop {
        if let Err(
            error @ Error::Refused(
                Refusal::NotApplied { .. }
                | Refusal::BadBatch { .. }
                | Refusal::NotFetched
                | Refusal::Codec { .. }
                | Refusal::AccessDenied { .. },
            ),
        ) = call(&mut caller).await
        {
            caller.blame(Rule::H19, &format!("makes a valid call, which fails: {error}"));
        }
        caller.pause(pause).await;
    }
}

impl Caller {
    fn records(&self) -> RefMut<'_, Records> {
        RefMut::map(self.book.borrow_mut(), |book| &mut book.parts)
    }

    fn unique(&self) -> u64 {
        self.book.borrow_mut().unique()
    }

    fn is_calm(&self) -> bool {
        self.book.borrow().is_calm
    }

    async fn pause(&mut self, longest: u64) {
        self.store.sleep(span(&mut self.choices, longest)).await;
    }

    /// Awaits a call, and sometimes drops it on the way. After the faults it never does, so that
    /// work ends only if a part wakes up by itself.
    async fn maybe_drop<T>(
        &mut self,
        call: impl Future<Output = Result<T, Error>>,
    ) -> Result<Option<T>, Error> {
        if self.is_calm() || !self.choices.chance(1, 5) {
            return call.await.map(Some);
        }
        interrupt(self.store.as_ref(), &mut self.choices, call).await.transpose()
    }

    fn blame(&self, rule: Rule, what: &str) {
        self.book.borrow_mut().blame(rule, format!("{} {what}", self.place));
    }

    fn cover(&self, name: &'static str) {
        self.book.borrow_mut().reports.push(Instruction::Covered(name));
    }

    /// Counts a round of a program.
    fn complete(&self, program: &'static str) {
        self.book.borrow_mut().complete(program);
        if self.is_observer {
            self.cover("parts: a round at an observer");
        } else if self.place.node().is_none() {
            self.cover("parts: a round at a remote client");
        }
    }
}
