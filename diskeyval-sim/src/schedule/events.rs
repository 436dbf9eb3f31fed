//! The scenario `events`: what the platform does follows from the noise of the plan. Each part is
//! drawn without regard to the others.

use core::time::Duration;

use super::choice::Choices;
use super::plan::Setting;
use super::variants::{Discovery, HANDOVER};

const SECOND: Duration = Duration::from_secs(1);

/// Which replicas go on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Survivors {
    Any,
    /// Observers before learners, and these before voters.
    Outermost,
}

/// When the successors start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Start {
    /// They are ready before any replica ends.
    Ready,
    Before(Duration),
    After(Duration),
}

/// Which replicas the name omits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Hidden {
    Nobody,
    Ending,
    Successors,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Events {
    /// The option `voters` at the bootstrap, and after a rolling restart.
    pub(crate) voters: [usize; 2],
    /// So many of the first replicas have lasting directories.
    pub(crate) lasting: usize,
    pub(crate) survivors: (usize, Survivors),
    /// All others get their signal within this time.
    pub(crate) within: Duration,
    /// The time from the signal to the kill.
    pub(crate) grace: Duration,
    pub(crate) successors: (usize, Start),
    pub(crate) lasting_successors: usize,
    /// How long the state takes to reach a successor.
    pub(crate) copy: Duration,
    pub(crate) hidden: Hidden,
    /// When a replica that is ending is killed.
    pub(crate) kill: Option<Duration>,
}

impl Events {
    pub(crate) fn of(setting: &Setting, discovery: Discovery) -> Events {
        let (choices, all) = (&mut Choices::from_seed(setting.seed()), discovery.replicas);
        let mut draw_voters = || (*choices.pick(&[1, 2, 3, 3, 3, 3, 3, 3, 5, 5])).min(all);
        let (first, second) = (draw_voters(), draw_voters());
        // Only a directory survives the restart that a new option takes.
        let voters = [first, if choices.chance(1, 3) && !setting.memory { second } else { first }];
        let (few, any) = (choices.place(all.min(4)), choices.place(all));
        let survivors = *choices.pick(&[0, few, few, any]);
        let (few, as_many) = (1 + choices.place(3), (all - survivors).min(10));
        let successors = *choices.pick(&[0, few, as_many, as_many]);
        let [lasting, lasting_successors] = match choices.below(3) {
            _ if setting.memory || discovery.temporary => [0, 0],
            0 => [all, successors],
            _ => [choices.place(all + 1), choices.place(successors + 1)],
        };
        let delay = choices.span((Duration::ZERO, SECOND * 4));
        let start = *choices.pick(&[
            Start::Ready,
            Start::Before(delay),
            Start::After(delay),
            Start::After(delay),
        ]);
        // Narrow links need the default timeouts.
        let is_slow = choices.chance(1, 2) && discovery.haste == 1 && successors > 0;
        Events {
            voters,
            lasting,
            survivors: (survivors, *choices.pick(&[Survivors::Any, Survivors::Outermost])),
            within: *choices.pick(&[Duration::ZERO, SECOND / 10, SECOND]),
            grace: SECOND * *choices.pick(&[0, 10, 10, 30, 30, 60, 60]),
            successors: (successors, start),
            lasting_successors,
            copy: if is_slow { choices.span((SECOND, HANDOVER * 3)) } else { Duration::ZERO },
            hidden: *choices.pick(&[
                Hidden::Nobody,
                Hidden::Nobody,
                Hidden::Ending,
                Hidden::Successors,
            ]),
            kill: choices.chance(1, 3).then(|| choices.span((Duration::ZERO, SECOND * 6))),
        }
    }
}
