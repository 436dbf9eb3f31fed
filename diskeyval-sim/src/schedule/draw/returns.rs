//! Draws runs in which data comes back from the past. They have no other faults, so that the limits
//! of the manual hold.

use core::time::Duration;

use super::Wishes;
use super::replicas::draw_setting;
use crate::schedule::choice::Choices;
use crate::schedule::plan::extra::{ExtraSetting, Return, Scenario};
use crate::schedule::plan::{Plan, Setting};
use crate::schedule::variants::VOTERS;

pub(super) fn draw(choices: &mut Choices<'_>, wishes: &Wishes) -> Plan {
    use Return::{LateVoter, Locks, Loss, Observers, OldCopy, Restore, SoleVoter};
    let case = match choices.chance(1, 16) {
        true => Observers,
        false => *choices
            .pick(&[OldCopy, OldCopy, LateVoter, LateVoter, Restore, Locks, Loss, SoleVoter]),
    };
    let quick = |most: u64| (Duration::from_micros(most / 10), Duration::from_micros(most));
    let mut setting = Setting {
        delay: quick(*choices.pick(&[200, 3_000])),
        disk: quick(*choices.pick(&[100, 3_000])),
        memory: false,
        lease: case != Loss && choices.chance(1, 6),
        ..draw_setting(choices, wishes, VOTERS)
    };
    let mut settings = vec![ExtraSetting::Init { backups: true }, ExtraSetting::Returns { case }];
    if case == Observers {
        let scenario = Scenario::Init;
        settings.push(ExtraSetting::Discovery { scenario, replicas: 12, haste: 3, after: 0 });
    } else {
        setting = Setting { nodes: VOTERS, core: (0..VOTERS).collect(), ..setting };
    }
    Plan { setting, steps: settings.into_iter().map(ExtraSetting::step).collect() }
}
