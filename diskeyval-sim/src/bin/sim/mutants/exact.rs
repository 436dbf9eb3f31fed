//! Turns the case that has found a mutant into an exact schedule.
//!
//! All links and disks of a run draw from one stream, so one more message shifts the rest of the
//! run, and a seed or a schedule with noise goes stale. An exact schedule draws nothing.

use std::time::Duration;

use diskeyval_sim::internal::draw::{Wishes, plan_of};
use diskeyval_sim::internal::shrink::shrink_by;
use diskeyval_sim::plan::Plan;
use diskeyval_sim::run::{Ran, Wanted, run};

use super::hints::{Case, kept_plan};
use super::search::Search;
use super::time_limit::TimeLimit;
use crate::exit::Failure;

/// The time for each of the three steps, unless `--search-for` is shorter.
const STEP_TIME: Duration = Duration::from_secs(30);

impl Search {
    /// Returns a small exact plan that fails with the mutant and passes without it, if one is found
    /// in time.
    pub(super) fn exact_plan(&self, case: &Case) -> Result<Option<Plan>, Failure> {
        let plan = match case {
            Case::Seed(seed) => plan_of(*seed, &Wishes::default()),
            Case::Schedule { name, noise } => kept_plan(name, *noise)?,
            // Crash states and corruption have no plan.
            Case::Disk(..) => return Ok(None),
        };
        let exact = self.exact_while_shrinking(&plan).or_else(|| match case {
            Case::Seed(seed) => self.exact_from_seeds_after(*seed),
            _ => None,
        });
        Ok(exact.map(|exact| self.shrink_exact(exact)))
    }

    /// Shrinks a plan, and tries the exact form of each plan that fails on the way.
    fn exact_while_shrinking(&self, plan: &Plan) -> Option<Plan> {
        let (limit, exact) = (self.step_limit(), core::cell::OnceCell::new());
        let mut attempt = |plan: &Plan| {
            let ran = self.run_armed(plan);
            if ran.violation.is_some()
                && let Some(found) = self.as_exact(plan)
            {
                exact.get_or_init(|| found);
            }
            ran
        };
        shrink_by(plan, &mut attempt, &mut |_| exact.get().is_none() && limit.has_time());
        exact.into_inner()
    }

    /// Tries the exact forms of other seeds of the same kind.
    fn exact_from_seeds_after(&self, seed: u64) -> Option<Plan> {
        let limit = self.step_limit();
        let mut seeds = (seed..u64::MAX).skip(1).take_while(|_| limit.has_time());
        seeds.find_map(|seed| self.as_exact(&plan_of(seed, &Wishes::default())))
    }

    fn shrink_exact(&self, exact: Plan) -> Plan {
        let limit = self.step_limit();
        let shrunk = shrink_by(&exact, &mut |plan| self.run_armed(plan), &mut |_| limit.has_time());
        shrunk.and_then(|shrunk| self.as_exact(&shrunk.plan)).unwrap_or(exact)
    }

    /// Returns the exact form of a plan, as a file would have it, if that fails with the mutant and
    /// passes without it.
    fn as_exact(&self, plan: &Plan) -> Option<Plan> {
        let mut exact = plan.clone();
        exact.setting.exact = true;
        let exact = Plan::parse(&exact.to_string()).ok()?;
        let finds_mutant = self.run_armed(&exact).violation.is_some()
            && run(&exact, Wanted::default()).violation.is_none();
        finds_mutant.then_some(exact)
    }

    fn run_armed(&self, plan: &Plan) -> Ran {
        self.armed(|| run(plan, Wanted::default())).0
    }

    fn step_limit(&self) -> TimeLimit {
        TimeLimit::start(Some(self.search_for.unwrap_or(STEP_TIME).min(STEP_TIME)))
    }
}
