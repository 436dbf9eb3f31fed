//! The faults and settings with typed parameters, beside those in [`Fault`] and
//! [`Setting`](super::Setting).
//!
//! Each is one deed of a plan, so that shrinking can leave it out. Programs write them as lines of
//! a schedule.

mod kinds;
mod parameter;
mod returns;
mod scenario;

use core::fmt;
use core::time::Duration;

use super::text::{parse_span, read_target, write_span};
use super::{Deed, Target, What};
#[cfg(doc)]
use crate::schedule::faults::Fault;
use kinds::kinds;
pub(crate) use parameter::{Group, Place};
pub(crate) use returns::Return;
pub(crate) use scenario::Scenario;

const SHORT: core::ops::RangeInclusive<Duration> = Duration::ZERO..=Duration::from_secs(1);

kinds! {
    /// A fault or a workload. Each also has a target and a duration.
    enum ExtraFault {
        /// The target gets `rate` writes a second, whether it answers or not. They set `keys` keys
        /// in turn, to `size` bytes.
        Load = "load" { rate: u32 [1..=10_000], size: u32 [0..=32 << 10], keys: u32 [1..=1 << 20] },
        /// The target gets writes of `keys` keys, which live for the duration.
        Burst = "burst" { keys: u32 [1..=100_000] },
        /// The links of the target take `delay` longer, and carry `rate` bytes a second in each
        /// direction.
        FarLink = "far-link" { delay: Duration [SHORT], rate: u32 [1_000..=u32::MAX] },
        /// The next process that has had a lock or lease for `steps` steps is paused, for the
        /// duration longer than that lives. If there is none `within` a time, any holder is paused.
        PauseHolder = "pause-holder" { steps: u32, within: Duration },
        /// The same, but the process is cut off.
        CutHolder = "cut-holder" { steps: u32, within: Duration },
        /// After `writes` writes of programs, the next one gets no answer, for the duration longer
        /// than its time limit.
        LoseAnswer = "lose-answer" { writes: u32 },
        /// With discovery, the machine of the target vanishes. After the duration, the replica has
        /// a new one, with an empty volume.
        Reschedule = "reschedule" {},
        /// The next process that sets a time to live for keys of a `kind` is paused after so many
        /// further `calls`, for the duration longer than the key lives.
        PauseWriter = "pause-writer" { kind: u32, calls: u32 },
        /// The next process that writes keys of a `kind` dies when the write is committed: before
        /// its program has `seen` that, or before its next call leaves.
        CrashWriter = "crash-writer" { kind: u32, seen: bool },
        /// Tasks run in a random order, and get some answers up to `delay` late.
        SlowTasks = "slow-tasks" { delay: Duration },
        /// The clients of a service leave, so that the futures of their requests are dropped.
        DropRequests = "drop-requests" {},
        /// The process of the target gets SIGTERM.
        Terminate = "terminate" {},
        /// The time of day of the target is so many `seconds` `ahead`, or else late.
        WrongTime = "wrong-time" { seconds: u32 [0..=100_000_000], ahead: bool },
        /// If the program has two versions, the target gets SIGTERM, and starts again with the
        /// second one.
        Deploy = "deploy" {},
        /// The tasks of the target do not run, while its node does.
        Hang = "hang" {},
        /// The same for the next process that has had a lock or lease for `steps` steps, for the
        /// duration longer than its time to live.
        HangHolder = "hang-holder" { steps: u32 },
        /// Some calls are refused, for reasons that pass.
        RefuseCalls = "refuse-calls" {},
        /// Some writes end as unknown, with or without an effect.
        UnknownWrites = "unknown-writes" {},
        /// Most writes of new keys are refused at the quota.
        FullQuota = "full-quota" {},
        /// Most scans have several pages.
        ShortPages = "short-pages" {},
        /// Readers of events get `Lagged` in the place of some changes.
        LoseEvents = "lose-events" {},
        /// Some transactions run their function again, or give up.
        Conflicts = "conflicts" {},
        /// The remote client with this place among all gets SIGTERM, if it is a replica or handles
        /// signals.
        TerminateClient = "terminate-client" { client: u32 },
        /// The replicas among the remote clients get SIGTERM, the duration apart, and start again
        /// with the second version.
        DeployClients = "deploy-clients" {},
        /// After `writes` writes of replicas that hold a lock, the next one stays in the network
        /// until another process has written the key. Its sender is paused for the duration longer
        /// than the lock lives.
        LateWrite = "late-write" { writes: u32 },
        /// The target stops in order, and starts again after the duration. With discovery, the name
        /// omits it meanwhile.
        Restart = "restart" {},
        /// Nothing passes from the other nodes to the target.
        Deaf = "deaf" {},
    }
}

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
    }
}

/// A further fault or setting of a plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Extra {
    Fault { fault: ExtraFault, target: Target, lasting: Duration },
    Setting(ExtraSetting),
}

impl ExtraFault {
    /// Returns the names of the faults that the seeds of `sim hunt` have. The later ones are drawn
    /// for the programs of users.
    pub(crate) fn of_hunts() -> impl Iterator<Item = &'static str> {
        let first = ExtraFault::PauseWriter { kind: 0, calls: 0 }.name();
        ExtraFault::NAMES.iter().copied().take_while(move |name| *name != first)
    }

    /// Returns the deed that begins this fault.
    pub(crate) fn deed(self, at: Duration, target: Target, lasting: Duration) -> Deed {
        Deed { at, what: What::Extra(Extra::Fault { fault: self, target, lasting }) }
    }

    /// Parses the words after the time of a line. Returns `None` if they name no such fault.
    pub(super) fn read(at: Duration, words: &[&str]) -> Option<Result<Deed, String>> {
        let (name, rest) =
            words.split_first().filter(|(name, _)| ExtraFault::NAMES.contains(name))?;
        let [target, "for", lasting, parameters @ ..] = rest else {
            return Some(Err(format!(
                "`{name}` needs a target and a duration: say `{name} n1 for 1s …`"
            )));
        };
        let fault = ExtraFault::parse(name, parameters)?;
        Some(fault.and_then(|fault| Ok(fault.deed(at, read_target(target)?, parse_span(lasting)?))))
    }
}

impl ExtraSetting {
    /// Returns the deed that stands for this setting. Its time means nothing.
    pub(crate) fn deed(self) -> Deed {
        Deed { at: Duration::ZERO, what: What::Extra(Extra::Setting(self)) }
    }

    /// Returns when the programs with ranges begin, if a plan has them.
    pub(crate) fn ranges_after(deeds: &[Deed]) -> Option<Duration> {
        ExtraSetting::all_of(deeds).find_map(|setting| match setting {
            ExtraSetting::Ranges { after } => Some(after),
            _ => None,
        })
    }

    /// Returns what comes back from the past, if a plan is about that.
    pub(crate) fn returns(deeds: &[Deed]) -> Option<Return> {
        ExtraSetting::all_of(deeds).find_map(|setting| match setting {
            ExtraSetting::Returns { case } => Some(case),
            _ => None,
        })
    }

    /// Returns the settings among the deeds of a plan.
    pub(crate) fn all_of(deeds: &[Deed]) -> impl Iterator<Item = ExtraSetting> {
        deeds.iter().filter_map(|deed| match deed.what {
            What::Extra(Extra::Setting(setting)) => Some(setting),
            What::Extra(Extra::Fault { .. }) | What::Ask(_) | What::Disturb(_) => None,
        })
    }
}

impl fmt::Display for Extra {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Extra::Fault { fault, target, lasting } => {
                write!(
                    f,
                    "{} {target} for {}{}",
                    fault.name(),
                    write_span(*lasting),
                    fault.parameters()
                )
            }
            Extra::Setting(setting) => write!(f, "{}{}", setting.name(), setting.parameters()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::schedule::plan::Plan;

    fn parse(lines: &str) -> Result<Plan, String> {
        Plan::parse(&format!("diskeyval schedule 1\n{lines}"))
            .map_err(|misread| misread.to_string())
    }

    #[test]
    fn a_line_is_parsed_to_typed_parameters_and_written_again() {
        let lines = "catch-up bytes 500000 delay 40ms rate 4294967295 empty yes\nat 1s load \
                     leader for 2s rate 200 size 1000 keys 4\n";
        let plan = parse(lines).expect("a schedule");
        let delay = Duration::from_millis(40);
        let setting = ExtraSetting::CatchUp { bytes: 500_000, delay, rate: u32::MAX, empty: true };
        let fault = ExtraFault::Load { rate: 200, size: 1000, keys: 4 };
        let fault = Extra::Fault { fault, target: Target::Leader, lasting: Duration::from_secs(2) };
        let extras = plan.deeds.iter().map(|deed| deed.what.clone());
        assert!(extras.eq([Extra::Setting(setting), fault].map(What::Extra)));
        assert!(plan.to_string().ends_with(lines), "{plan}");
    }

    #[test]
    fn a_wrong_line_is_refused_with_what_is_expected() {
        for (line, expected) in [
            ("at 1s load n1 for 1s rate 0 size 1 keys 1", "`rate` is 1 to 10000"),
            ("at 1s load n1 for 1s size 1 rate 1 keys 1", "`rate … size … keys …`"),
            ("at 1s burst n1 keys 1", "a target and a duration"),
            ("at 1s burst n4 for 1s keys 1", "none of the 3"),
            ("at 1s far-link n1 for 1s delay 1ns rate 1000", "whole microseconds"),
            ("at 1s cut-link n1 n65537 group 0 for 1s strength 0", "none of the 3"),
            ("mass-expiry keys 1 more", "`keys …`"),
        ] {
            let why = parse(line).expect_err(line);
            assert!(why.contains(expected), "{line}: {why}");
        }
    }

    #[test]
    fn the_reference_of_schedules_has_every_name() {
        let reference = include_str!("../../../../docs/internals/schedules.md");
        for name in ExtraFault::NAMES.iter().chain(ExtraSetting::NAMES) {
            assert!(
                [' ', '`'].iter().any(|end| reference.contains(&format!("- `{name}{end}"))),
                "{name}"
            );
        }
    }
}
