//! Strategies for [`proptest`]: plans are drawn as in a hunt, and shrunk as by `sim shrink`. First
//! large parts of the faults and requests are left out, then single ones; then the settings are
//! simplified and faults get shorter.
//!
//! In the plans of `any::<Plan>()` and [`Sim::plans`], the store keeps all its guarantees: use
//! these for programs. [`plans`] also has plans in which all disks are damaged, or a second cluster
//! is forced.
//!
//! ```no_run
//! use diskeyval_sim::plan::Plan;
//! use diskeyval_sim::run::{Wanted, run};
//! use proptest::prelude::*;
//!
//! proptest! {
//!     #[test]
//!     fn nothing_is_ever_violated(plan in any::<Plan>()) {
//!         prop_assert_eq!(run(&plan, Wanted::default()).violation, None);
//!     }
//! }
//! ```

use proptest::arbitrary::Arbitrary;
use proptest::prelude::any;
use proptest::strategy::{NewTree, Strategy, ValueTree};
use proptest::test_runner::TestRunner;

use crate::Sim;
use crate::schedule::choice::Choices;
use crate::schedule::draw::programs::{LONGEST_FAULT, draw_for_program};
use crate::schedule::draw::{Wishes, draw};
use crate::schedule::plan::{Plan, Setting, Step};
use crate::search::shrink::Smaller;

/// Generates plans of all kinds.
pub fn plans() -> Plans {
    Plans::default()
}

/// Generates plans with some fixed options: 1 to 7 nodes, a length, and the kinds of faults.
pub fn plans_with(wishes: Wishes) -> Plans {
    Plans(Source::Store(wishes))
}

/// Generates faults and requests for some settings, ordered by time. `setting` must be possible
/// ([`Setting::check`]).
pub fn steps(setting: &Setting) -> Steps {
    Steps { setting: setting.clone() }
}

/// The strategy of [`plans`].
#[derive(Clone, Debug)]
pub struct Plans(Source);

#[derive(Clone, Debug)]
enum Source {
    /// Plans of all kinds, which test the store.
    Store(Wishes),
    Program(Wishes),
    Sim(Sim),
}

impl Plans {
    pub(crate) fn of(sim: Sim) -> Plans {
        Plans(Source::Sim(sim))
    }
}

impl Default for Plans {
    fn default() -> Plans {
        plans_with(Wishes::default())
    }
}

/// The strategy of [`steps`].
#[derive(Clone, Debug)]
pub struct Steps {
    setting: Setting,
}

/// A plan, and its smaller variants.
#[derive(Clone, Debug)]
pub struct PlanTree {
    smaller: Smaller,
}

/// Faults and requests, and their smaller variants.
#[derive(Clone, Debug)]
pub struct StepsTree {
    plans: PlanTree,
}

impl Strategy for Plans {
    type Tree = PlanTree;
    type Value = Plan;

    fn new_tree(&self, runner: &mut TestRunner) -> NewTree<Plans> {
        let seed = any::<u64>().new_tree(runner)?.current();
        let plan = match &self.0 {
            Source::Store(wishes) => draw(&mut Choices::from_seed(seed), wishes),
            Source::Program(wishes) => {
                draw_for_program(&mut Choices::from_seed(seed), wishes, LONGEST_FAULT, false)
            }
            Source::Sim(sim) => sim.plan(seed),
        };
        Ok(PlanTree { smaller: Smaller::than(plan) })
    }
}

impl Strategy for Steps {
    type Tree = StepsTree;
    type Value = Vec<Step>;

    fn new_tree(&self, runner: &mut TestRunner) -> NewTree<Steps> {
        let Setting { nodes, hostile, .. } = self.setting;
        let wishes =
            Wishes { nodes: Some(nodes), hostile: Some(hostile), faults: None, whole: true };
        let PlanTree { smaller } = plans_with(wishes).new_tree(runner)?;
        let plan = Plan { setting: self.setting.clone(), steps: smaller.best().steps.clone() };
        Ok(StepsTree { plans: PlanTree { smaller: Smaller::than(plan).in_its_setting() } })
    }
}

/// `simplify` is called if the current plan fails, and `complicate` if it does not fail any more.
impl ValueTree for PlanTree {
    type Value = Plan;

    fn current(&self) -> Plan {
        self.smaller.proposed().unwrap_or(self.smaller.best()).clone()
    }

    fn simplify(&mut self) -> bool {
        self.smaller.judge(true);
        self.smaller.next().is_some()
    }

    fn complicate(&mut self) -> bool {
        self.smaller.judge(false);
        self.smaller.next().is_some()
    }
}

impl ValueTree for StepsTree {
    type Value = Vec<Step>;

    fn current(&self) -> Vec<Step> {
        self.plans.current().steps
    }

    fn simplify(&mut self) -> bool {
        self.plans.simplify()
    }

    fn complicate(&mut self) -> bool {
        self.plans.complicate()
    }
}

impl Arbitrary for Plan {
    type Parameters = Wishes;
    type Strategy = Plans;

    fn arbitrary_with(wishes: Wishes) -> Plans {
        Plans(Source::Program(wishes))
    }
}
