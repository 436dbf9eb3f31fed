//! The scenarios of runs with discovery.

use crate::schedule::plan::parameter::Parameter;

/// What the platform does to the replicas.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Hash)]
pub enum Scenario {
    /// It starts them together, and leaves them alone.
    Steady,
    Founding,
    BadName,
    BlankReplicas,
    Rollout,
    Scaling,
    RestartAll,
    Partitions,
    CopiesAndEnvironments,
    Eviction,
    ScaleDown,
    BadRelease,
    LostZones,
    BadDisks,
    RealNames,
    RestoredCopy,
    VanishedCluster,
    LargeFleet,
    /// Programs run only at the replicas that find no place at first.
    Observers,
    /// There is one voter, whose list of addresses has only its own.
    Alone,
    Upgrade,
    /// This and the next one are drawn as kinds of `Observers` and `LargeFleet`.
    Mishaps,
    Outage,
    /// No script: the noise of the plan draws what ends, what starts, and when.
    Events,
    /// Processors, uplinks and disks run short, while the events of the plan happen.
    Pressure,
    /// This and all later ones have seeds of their own, and strict time limits.
    Failover,
    SoleVoter,
    OrderlyRestart,
    Handover,
    SlowCopy,
    /// An operator starts the cluster, also after all volumes were lost.
    Init,
}

impl Scenario {
    /// All scenarios, with their names in schedules.
    pub(crate) const ALL: [(Scenario, &'static str); 31] = [
        (Scenario::Steady, "steady"),
        (Scenario::Founding, "founding"),
        (Scenario::BadName, "bad-name"),
        (Scenario::BlankReplicas, "blank-replicas"),
        (Scenario::Rollout, "rollout"),
        (Scenario::Scaling, "scaling"),
        (Scenario::RestartAll, "restart-all"),
        (Scenario::Partitions, "partitions"),
        (Scenario::CopiesAndEnvironments, "copies-and-environments"),
        (Scenario::Eviction, "eviction"),
        (Scenario::ScaleDown, "scale-down"),
        (Scenario::BadRelease, "bad-release"),
        (Scenario::LostZones, "lost-zones"),
        (Scenario::BadDisks, "bad-disks"),
        (Scenario::RealNames, "real-names"),
        (Scenario::RestoredCopy, "restored-copy"),
        (Scenario::VanishedCluster, "vanished-cluster"),
        (Scenario::LargeFleet, "large-fleet"),
        (Scenario::Observers, "observers"),
        (Scenario::Alone, "alone"),
        (Scenario::Upgrade, "upgrade"),
        (Scenario::Mishaps, "mishaps"),
        (Scenario::Outage, "outage"),
        (Scenario::Events, "events"),
        (Scenario::Pressure, "pressure"),
        (Scenario::Failover, "failover"),
        (Scenario::SoleVoter, "sole-voter"),
        (Scenario::OrderlyRestart, "orderly-restart"),
        (Scenario::Handover, "handover"),
        (Scenario::SlowCopy, "slow-copy"),
        (Scenario::Init, "init"),
    ];

    pub(crate) fn name(self) -> &'static str {
        Scenario::ALL[self as usize].1
    }

    /// Returns whether the replicas may rightly found a second cluster. A program that runs all the
    /// time would see both.
    pub(crate) fn may_found_twice(self, is_in_memory: bool) -> bool {
        match self {
            Scenario::CopiesAndEnvironments | Scenario::RestoredCopy | Scenario::Init => true,
            Scenario::RestartAll | Scenario::VanishedCluster => is_in_memory,
            _ => false,
        }
    }
}

impl Parameter for Scenario {
    fn parse(word: &str) -> Result<Scenario, String> {
        let found = Scenario::ALL.iter().find(|(_, name)| *name == word);
        let names = || Scenario::ALL.map(|(_, name)| name).join(", ");
        found
            .map(|(scenario, _)| *scenario)
            .ok_or_else(|| format!("{word:?} is no scenario: say {}", names()))
    }

    fn text(self) -> String {
        self.name().into()
    }
}
