//! Keeps the run of a seed cheap.
//!
//! Most mutants die in the first ten simulated seconds, and a run that goes on mostly repeats its
//! faults. So a hunt finds more in the same time if its runs are short.

use core::time::Duration;

use diskeyval_proto::internal::SmallMap;

use crate::schedule::plan::{OUTSIDE, Plan, Request, What};

/// The shortest and the longest fault phase of a plan that is cut.
const SHORTEST: Duration = Duration::from_secs(6);
const LONGEST: Duration = Duration::from_millis(12_500);

/// Between the two, the fault phase ends when its requests times its nodes reach this number.
const WORK: usize = 3_000;

/// One plan in so many keeps its length, for what takes long: a full log, a node that lags for a
/// long time.
const UNCUT: u64 = 16;

/// The most leases that a node or a client holds. Each is renewed all the time, which soon makes
/// most of the messages of a run.
const LEASES: u32 = 2;

/// Ends the fault phase of a plan early, if it is long or has much work. What happens until then
/// stays the same.
pub(super) fn shorten(plan: &mut Plan) {
    // The lowest digits select the habits.
    if (plan.setting.noise / 30).is_multiple_of(UNCUT) {
        return;
    }
    let mut asks = plan.steps.iter().filter(|step| matches!(step.what, What::Ask(_)));
    let end = match plan.setting.programs {
        // Programs make their requests themselves, several times as many.
        true => SHORTEST,
        false => asks
            .nth(WORK / plan.setting.nodes)
            .map_or(LONGEST, |step| step.at.clamp(SHORTEST, LONGEST)),
    };
    plan.setting.hostile = plan.setting.hostile.min(end);
    plan.steps.retain(|step| step.at < end);
}

/// Lets a holder of many leases end one instead of asking for another.
pub(super) fn limit_leases(plan: &mut Plan) {
    let mut held: SmallMap<u64, u32> = SmallMap::new();
    for step in &mut plan.steps {
        let What::Ask(ask) = &mut step.what else { continue };
        let leases = held
            .entry(if ask.client < OUTSIDE { ask.node as u64 } else { ask.client })
            .or_default();
        if ask.request == Request::Lease && *leases == LEASES {
            ask.request = Request::EndLease;
        }
        match ask.request {
            Request::Lease => *leases += 1,
            Request::EndLease => *leases = leases.saturating_sub(1),
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schedule::choice::Choices;
    use crate::schedule::draw::{Wishes, draw};

    #[test]
    fn a_shortened_plan_is_the_beginning_of_the_whole_one_and_few_stay_long() {
        let mut long = 0;
        for seed in 0..200 {
            let whole = draw(&mut Choices::from_seed(seed), &Wishes::default());
            let mut plan = whole.clone();
            shorten(&mut plan);
            assert_eq!(plan.check(), Ok(()));
            assert!(whole.steps.starts_with(&plan.steps), "seed {seed}");
            assert!(plan.steps.iter().all(|step| step.at < plan.setting.hostile), "seed {seed}");
            long += usize::from(plan.setting.hostile > LONGEST);
        }
        assert!((1..30).contains(&long), "{long}");
    }

    #[test]
    fn each_holder_has_its_own_limit_of_leases() {
        let lease = |client: u64, node: u64| {
            format!("at 1s client {client} asks n{node} lease k0 within 1s\n")
        };
        let lines =
            [lease(1, 1), lease(2, 1), lease(1, 2), lease(OUTSIDE, 1), lease(3, 1), lease(1, 1)]
                .concat();
        let mut plan = Plan::parse(&format!("diskeyval schedule 2\n{lines}")).expect("a schedule");
        limit_leases(&mut plan);
        let ends = plan.steps.iter().map(|step| step.to_string().contains("end-lease"));
        assert!(ends.eq([false, false, false, false, true, false]), "{plan}");
    }
}
