//! The settings that few plans have, beside those in [`Setting`](super::Setting).
//!
//! Each is one step of a plan, so that shrinking can leave it out.

mod returns;
mod scenario;

use core::time::Duration;

use super::action::SHORT;
use super::kinds::kinds;
pub(crate) use super::parameter::{Group, Place};
use super::{Step, What};
pub(crate) use returns::Return;
pub(crate) use scenario::Scenario;

kinds! {
    /// A setting. A plan without it has the default.
    enum ExtraSetting {
        /// In the recovery phase, a follower has to catch up with `bytes` of data under load, over
        /// a far link. It has lost its disk if it is `empty`.
        CatchUp = "catch-up" {
            bytes: u32 [0..=16 << 20],
            delay: Duration [SHORT],
            rate: u32 [200_000..=u32::MAX],
            empty: bool,
        },
        /// In the recovery phase, so many keys expire at the same time.
        MassExpiry = "mass-expiry" { keys: u32 [1..=100_000] },
        /// The nodes of the group have this quota. A later line overrides an earlier one.
        Quota = "quota" { group: Group, bytes: u32 [1 << 10..=16 << 20] },
        /// The nodes of the group use no lease reads, although the others do.
        NoLease = "no-lease" { group: Group },
        /// In the recovery phase, the links of the leader carry `rate` bytes a second, and the
        /// largest values are written.
        NarrowLinks = "narrow-links" { rate: u32 [12_000..=u32::MAX] },
        /// In the recovery phase, so many small writes change one large value at once.
        SmallChanges = "small-changes" { writes: u32 [1..=60] },
        /// The nodes are so many replicas with discovery, on a platform that follows a scenario.
        /// Their times of waiting are divided by `haste`. The times of the plan count from so many
        /// decisions `after` the cue of the scenario.
        Discovery = "discovery" {
            scenario: Scenario,
            replicas: u32 [1..=100],
            haste: u32 [1..=10],
            after: u32 [0..=100],
        },
        /// With discovery, the replicas are in so many `zones`, and their directories are declared
        /// `temporary`.
        Platform = "platform" { zones: u32 [0..=7], temporary: bool },
        /// Keys, values and pending requests have the default limits, as in each run with the
        /// program of a user.
        DefaultLimits = "default-limits" {},
        /// The callers of the table of costs run in place of the standard clients, and all limits
        /// have their defaults.
        Callers = "callers" {},
        /// In the recovery phase, the links of the leader, or else of a follower, take `delay`
        /// longer and carry `rate` bytes a second. If that node is `starved`, it runs a tenth of
        /// the time.
        SickMachine = "sick-machine" {
            leads: bool,
            delay: Duration [SHORT],
            rate: u32 [20_000..=u32::MAX],
            starved: bool,
        },
        /// In the recovery phase, all links are equally bad for so many `seconds`, and a few
        /// writers keep them busy.
        BadLinks = "bad-links" {
            delay: Duration [SHORT],
            rate: u32 [20_000..=u32::MAX],
            seconds: u32 [1..=3600],
        },
        /// In the recovery phase, the link from the leader to one follower takes `delay` longer.
        BadRoute = "bad-route" { delay: Duration [SHORT] },
        /// In the recovery phase, so many `keys` are overwritten. Each volume holds two snapshots,
        /// and so many `tenths` of a segment.
        SmallVolumes = "small-volumes" { keys: u32 [1..=100], tenths: u32 [27..=1000] },
        /// After the recovery, a program may take so many seconds `awake`, and an async test so
        /// many more `asleep`.
        Patience = "patience" { awake: u32, asleep: u32 },
        /// Under pressure, each byte of a copy costs a `replica` so many `nanos`, and other work
        /// less. Replica 0 stands for all.
        SlowCpu = "slow-cpu" { replica: u32, nanos: u32 [1..=10_000] },
        /// Under pressure, the program of a replica keeps stopping its node, for up to `stall`.
        BusyHost = "busy-host" { replica: u32, stall: Duration [SHORT] },
        /// Under pressure, the connections of a replica share `rate` bytes a second. Each busy one
        /// has `queue` bytes before the others.
        Uplink = "uplink" { replica: u32, rate: u32 [50_000..=u32::MAX], queue: u32 [0..=1 << 20] },
        /// Under pressure, the disk of a replica stores `rate` bytes a second.
        DiskRate = "disk-rate" { replica: u32, rate: u32 [100_000..=u32::MAX] },
        /// In the scenario `pressure`, so many `joiners` start, so many keys expire, and writes may
        /// come in a `burst`.
        Rush = "rush" { joiners: u32 [0..=7], expiry: u32 [0..=20_000], burst: bool },
        /// In the scenario `pressure`, so many `voters` hand over to successors, and are killed
        /// after `grace` seconds.
        Drain = "drain" { voters: u32 [0..=3], grace: u32 [10..=3_600] },
        /// With discovery, replicas have a `handover` and a `stated` grace of so many seconds. In
        /// the scenarios `handover` and `orderly-restart`, the platform kills them after the `real`
        /// grace. For both, 0 stands for the default.
        Grace = "grace" {
            handover: u32 [10..=600],
            stated: u32 [0..=3_600],
            real: u32 [0..=3_600],
        },
        /// In the scenarios `pressure`, `failover` and `orderly-restart`, so many remote `clients`
        /// use one node.
        Crowd = "crowd" { clients: u32 [1..=500] },
        /// In the scenario `failover`, the disk of the lost node hangs. If it is `busy`, more than
        /// a window is written meanwhile.
        HungDisk = "hung-disk" { busy: bool },
        /// The nodes lack the option `bootstrap`, so an operator calls `init`. Then all volumes are
        /// lost. With `backups`, some calls at replicas have a backup, for which there are no
        /// reference models: only the rules of conduct and progress are checked.
        Init = "init" { backups: bool },
        /// During the whole run, a round trip between two nodes takes so much `time` more. A later
        /// line overrides an earlier one.
        RoundTrip = "round-trip" { between: Place, and: Place, time: Duration [SHORT] },
        /// The programs with counts, additions and appends run in place of those with locks. They
        /// begin `after` a time.
        Ranges = "ranges" { after: Duration },
        /// Data comes back from the past, in a `case` that takes the place of both phases.
        Returns = "returns" { case: Return },
        /// The programs with the ready-made parts run in place of those with locks. Their calls of
        /// level 5 begin `after` a time.
        Parts = "parts" { after: Duration },
        /// Blocked directions lose their packets, which TCP repeats after pauses that double.
        /// Without this, bytes only wait, and go on at once.
        Retransmits = "retransmits" {},
        /// In the recovery phase, a short cut, a broken link and a disk that hangs come one after
        /// the other, and the program at that node makes calls.
        SingleFaults = "single-faults" {},
    }
}

impl ExtraSetting {
    /// Returns `true` if it asks for a part of a run that needs the feature `simulator`.
    pub(crate) fn needs_exercises(self) -> bool {
        match self {
            ExtraSetting::Discovery { scenario, .. } => scenario != Scenario::Rollout,
            ExtraSetting::Init { .. }
            | ExtraSetting::Returns { .. }
            | ExtraSetting::Quota { .. }
            | ExtraSetting::CatchUp { .. }
            | ExtraSetting::MassExpiry { .. }
            | ExtraSetting::NarrowLinks { .. }
            | ExtraSetting::SmallChanges { .. }
            | ExtraSetting::SickMachine { .. }
            | ExtraSetting::BadLinks { .. }
            | ExtraSetting::BadRoute { .. }
            | ExtraSetting::SingleFaults {}
            | ExtraSetting::SmallVolumes { .. } => true,
            _ => false,
        }
    }

    /// Returns the step that stands for this setting. Its time means nothing.
    pub(crate) fn step(self) -> Step {
        Step { at: Duration::ZERO, what: What::Setting(self) }
    }

    /// Returns when the programs with ranges begin, if a plan has them.
    pub(crate) fn ranges_after(steps: &[Step]) -> Option<Duration> {
        ExtraSetting::all_of(steps).find_map(|setting| match setting {
            ExtraSetting::Ranges { after } => Some(after),
            _ => None,
        })
    }

    /// Returns when the programs with the ready-made parts begin, if a plan has them.
    pub(crate) fn parts_after(steps: &[Step]) -> Option<Duration> {
        ExtraSetting::all_of(steps).find_map(|setting| match setting {
            ExtraSetting::Parts { after } => Some(after),
            _ => None,
        })
    }

    /// Returns what comes back from the past, if a plan is about that.
    pub(crate) fn returns(steps: &[Step]) -> Option<Return> {
        ExtraSetting::all_of(steps).find_map(|setting| match setting {
            ExtraSetting::Returns { case } => Some(case),
            _ => None,
        })
    }

    /// Returns the settings among the steps of a plan.
    pub(crate) fn all_of(steps: &[Step]) -> impl Iterator<Item = ExtraSetting> {
        steps.iter().filter_map(|step| match step.what {
            What::Setting(setting) => Some(setting),
            What::Ask(_) | What::Fault(_) => None,
        })
    }
}
