//! Runs many seeds on several threads.

use core::ops::Range;
use core::time::Duration;
use std::sync::Mutex;

use xxhash_rust::xxh3::xxh3_128;

use diskeyval_proto::internal::SmallSort;

use crate::scenario::run::{Ran, Wanted, run_without};
use crate::schedule::draw::{
    FIRST_UNDER_LOAD, UNDER_PRESSURE, WITH_DISCOVERY, WITH_INIT, WITH_PARTS, WITH_RANGES,
    WITH_RETURNS, WITH_STOPS, Wishes, plan_of,
};
use crate::trace::coverage::Coverage;
use crate::trace::observe::Violation;
use crate::workload::procedures;

/// Every n-th seed has a further run, of a seed that is so much higher: one with [`procedures`],
/// one under load, one with discovery, one under pressure, one with stops, one with `init`, one
/// with ranges, one with data from the past, and one with the parts. They find other faults than
/// the standard clients do.
const FURTHER_RUNS: [(u64, u64); 9] = [
    (8, procedures::FIRST),
    (10, FIRST_UNDER_LOAD),
    (6, WITH_DISCOVERY.start),
    (7, UNDER_PRESSURE.start),
    (9, WITH_STOPS.start),
    (11, WITH_INIT.start),
    (12, WITH_RANGES.start),
    (5, WITH_RETURNS.start),
    (13, WITH_PARTS.start),
];

/// The options of a hunt.
#[derive(Clone, Debug)]
pub struct Quarry {
    /// The seeds.
    pub seeds: Range<u64>,
    /// Options that are the same for all seeds.
    pub wishes: Wishes,
    /// The number of threads.
    pub jobs: usize,
    /// The number of failed seeds after which no more are started.
    pub enough: usize,
    /// Every n-th seed has its whole history checked for linearizability, too; 0 for none.
    pub searched: u64,
    /// Rules that are ignored.
    pub off: Vec<&'static str>,
}

/// The result of a hunt. It does not depend on the number of threads, unless the hunt ended early.
#[derive(Clone, Debug, Default)]
pub struct Bag {
    /// The number of seeds that were run.
    pub seeds: u64,
    /// The seeds that failed, in order.
    pub failed: Vec<(u64, Violation)>,
    /// What happened in all runs.
    pub coverage: Coverage,
    /// The total simulated time.
    pub simulated: Duration,
    /// The number of client requests.
    pub asked: u64,
    /// The number of requests with an unknown outcome.
    pub unknown: u64,
    /// The number of runs in which at least four requests were in flight at the same time. A seed
    /// can have several runs.
    pub concurrent: u64,
    /// A hash of all runs.
    pub digest: u128,
}

/// Draws the plan of a seed, and runs it.
pub fn run_seed(seed: u64, wishes: &Wishes, wanted: Wanted<'_>, off: &[&str]) -> Ran {
    let plan = plan_of(seed, wishes);
    run_without(&plan, wanted, off)
}

/// Runs the seeds. Calls `go_on` before each of them with the results so far; `false` ends the
/// hunt.
pub fn hunt(quarry: &Quarry, go_on: &(dyn Fn(&Bag) -> bool + Sync)) -> Bag {
    let shared = Mutex::new((quarry.seeds.clone(), Bag::default()));
    let work = || {
        loop {
            let seed = {
                let (seeds, bag) = &mut *shared.lock().expect("no thread panics");
                if bag.failed.len() >= quarry.enough || !go_on(bag) {
                    return;
                }
                match seeds.next() {
                    Some(seed) => seed,
                    None => return,
                }
            };
            let searched = quarry.searched > 0 && seed % quarry.searched == 0;
            let wanted = Wanted { notes: None, history: searched };
            let ran = run_seed(seed, &quarry.wishes, wanted, &quarry.off);
            shared.lock().expect("no thread panics").1.add(seed, ran);
            let is_due = |(every, _): &(u64, u64)| seed % every == 0 && seed < FIRST_UNDER_LOAD;
            for (_, first) in FURTHER_RUNS.into_iter().filter(is_due) {
                let seed = first + seed;
                let wanted = Wanted { notes: None, history: false };
                let ran = run_seed(seed, &quarry.wishes, wanted, &quarry.off);
                let (_, bag) = &mut *shared.lock().expect("no thread panics");
                bag.add(seed, ran);
                // It belongs to the seed before.
                bag.seeds -= 1;
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 0..quarry.jobs.max(1) {
            scope.spawn(work);
        }
    });
    let (_, mut bag) = shared.into_inner().expect("no thread panics");
    bag.failed.small_sort_by_key(|(seed, _)| *seed);
    bag
}

impl Bag {
    fn add(&mut self, seed: u64, ran: Ran) {
        self.seeds += 1;
        self.coverage.add(&ran.coverage);
        self.simulated += ran.simulated;
        self.asked += ran.asked;
        self.unknown += ran.unknown;
        self.concurrent += u64::from(ran.most_in_flight >= 4);
        // This is a sum, so that the order in which threads finish does not matter.
        let mut bytes = [0; 24];
        bytes[..8].copy_from_slice(&seed.to_le_bytes());
        bytes[8..].copy_from_slice(&ran.digest.to_le_bytes());
        self.digest = self.digest.wrapping_add(xxh3_128(&bytes));
        self.failed.extend(ran.violation.map(|violation| (seed, violation)));
    }
}
