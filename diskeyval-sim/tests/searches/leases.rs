//! Lease reads depend on clocks. If the clock rates are within the bound, no read is stale. If they
//! are not, some reads are, and the simulator finds them: a check that cannot fail would be
//! worthless.

use diskeyval_sim::choice::Choices;
use diskeyval_sim::draw::{Wishes, draw};
use diskeyval_sim::faults::Fault;
use diskeyval_sim::plan::{Plan, Request, What};
use diskeyval_sim::run::{Wanted, run};

/// Isolates leaders whose clocks stop or run at half speed.
fn with_wrong_clocks(seed: u64) -> Plan {
    let faults =
        vec![Fault::ClockRate, Fault::ClockStop, Fault::Isolate, Fault::Partition, Fault::Crash];
    draw(&mut Choices::from_seed(seed), &Wishes { faults: Some(faults), ..Wishes::default() })
}

/// Reads by lease instead.
fn by_lease(mut plan: Plan) -> Plan {
    plan.setting.lease = true;
    for step in &mut plan.steps {
        if let What::Ask(ask) = &mut step.what
            && ask.request == Request::Get
        {
            ask.request = Request::GetLease;
        }
    }
    plan
}

#[test]
fn stale_reads_are_found_if_clocks_exceed_the_bound() {
    let stale = |seed: &u64| {
        let violation = run(&by_lease(with_wrong_clocks(*seed)), Wanted::default()).violation;
        violation.is_some_and(|violation| matches!(violation.rule, "E1" | "E8"))
    };
    let found = (0..200).find(stale).expect("a stale read within 200 seeds");
    // The lease is the cause: the same run without one is correct.
    assert_eq!(run(&with_wrong_clocks(found), Wanted::default()).violation, None);
}

#[test]
fn leases_are_not_used_without_a_clock_bound() {
    for seed in 0..60 {
        let mut plan = by_lease(with_wrong_clocks(seed));
        plan.setting.lease = false;
        assert_eq!(run(&plan, Wanted::default()).violation, None, "seed {seed}");
    }
}
