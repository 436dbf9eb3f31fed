//! Runs whole clusters. The bytes make every choice of a plan.

use core::time::Duration;

use diskeyval_sim::choice::Choices;
use diskeyval_sim::draw::{Wishes, draw};
use diskeyval_sim::internal::run::{Wanted, run as run_plan};
use diskeyval_sim::plan::text::write;

/// The length of the fault phase. It is short, so that there are many runs; but half of the plans
/// leave the cluster undisturbed for two seconds.
const HOSTILE: Duration = Duration::from_secs(3);

/// The first byte chooses the number of nodes, and the others everything else. A run that fails
/// prints its schedule.
pub fn run(bytes: &[u8]) {
    let Some((&nodes, choices)) = bytes.split_first() else { return };
    let wishes = Wishes {
        nodes: Some(usize::from(nodes % 4) + 1),
        hostile: Some(HOSTILE),
        ..Wishes::default()
    };
    let mut plan = draw(&mut Choices::from_bytes(choices), &wishes);
    // The check for a stable leader is slow, and finds little.
    plan.setting.steady = false;
    let ran = run_plan(&plan, Wanted { history: true, notes: None });
    if let Some(violation) = ran.violation {
        panic!("{violation:?}, by this schedule:\n{}", write(&plan));
    }
}
