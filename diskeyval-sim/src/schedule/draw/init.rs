//! Draws runs in which an operator starts the cluster, of fixed members or of replicas.

use diskeyval_proto::internal::SmallSort;

use super::replicas::{draw_faults, draw_setting, mostly_without_disaster};
use super::{Wishes, draw_asks};
use crate::schedule::choice::Choices;
use crate::schedule::faults::Fault;
use crate::schedule::plan::extra::{ExtraSetting, Scenario};
use crate::schedule::plan::{Plan, Setting};

/// The faults that delay or interrupt a start, and destroy no disk.
const FAULTS: [Fault; 10] = [
    Fault::Crash,
    Fault::Vanish,
    Fault::Freeze,
    Fault::Partition,
    Fault::OneWay,
    Fault::Isolate,
    Fault::CutLink,
    Fault::SlowLink,
    Fault::SlowDisk,
    Fault::StalledDisk,
];

pub(super) fn draw(choices: &mut Choices<'_>, wishes: &Wishes) -> Plan {
    let has_discovery = choices.chance(2, 3);
    let nodes = wishes.nodes.unwrap_or_else(|| *choices.pick(&[3, 3, 3, 4, 5]));
    let mut setting = draw_setting(choices, wishes, nodes);
    let mut steps =
        vec![ExtraSetting::Init { backups: has_discovery && choices.chance(1, 2) }.step()];
    if has_discovery {
        let (replicas, after) = (u32::try_from(nodes).expect("few"), *choices.pick(&[0, 0, 1, 2]));
        let haste = *choices.pick(&[1, 3, 3]);
        steps.push(
            ExtraSetting::Discovery { scenario: Scenario::Init, replicas, haste, after }.step(),
        );
    } else {
        setting =
            Setting { nodes, core: (0..nodes).collect(), memory: choices.chance(1, 4), ..setting };
    }
    draw_asks(choices, &setting, &mut steps);
    let faults = wishes
        .faults
        .clone()
        .unwrap_or_else(|| (0..choices.below(4)).map(|_| *choices.pick(&FAULTS)).collect());
    draw_faults(choices, &Wishes { faults: Some(faults), ..wishes.clone() }, &setting, &mut steps);
    steps.retain(|step| step.at < setting.hostile);
    steps.small_sort_by_key(|step| step.at);
    mostly_without_disaster(choices, Plan { setting, steps })
}
