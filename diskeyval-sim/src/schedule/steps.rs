//! A plan as the world runs it: faults with named parameters, and the variants of the run.
//!
//! A [`Plan`] is released, so its faults have one `strength` for all parameters, further faults are
//! packed into others, and the digits of its `noise` select variants. Only plans, their drawing and
//! their shrinking know that. This module decodes it.

use core::time::Duration;

use diskeyval_host::simulation::Rare;

use super::faults::Fault;
use super::plan::extra::{Extra, ExtraFault, ExtraSetting, Return, Scenario};
use super::plan::{
    Ask, Deed, Disturbance, ENDS_PROCESS, HOLDS, Plan, Setting, TIMES_OUT, Target, Targets, What,
};
use crate::schedule::pressure::Rush;

/// A request or a fault, with its time.
#[derive(Clone, Debug)]
pub(crate) struct Step {
    pub(crate) at: Duration,
    pub(crate) what: StepKind,
}

#[derive(Clone, Debug)]
pub(crate) enum StepKind {
    Ask(Ask),
    Fault(Injection),
}

/// A fault, and the nodes that it hits.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Injection {
    /// Its name in schedules.
    pub(crate) name: &'static str,
    pub(crate) action: Action,
    pub(crate) one: Victim,
    pub(crate) other: Victim,
    /// The places of nodes, as bits.
    pub(crate) group: u64,
    pub(crate) lasting: Duration,
}

/// A node, and the place of the one that is taken if no node has the role.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Victim {
    pub(crate) target: Target,
    pub(crate) fallback: usize,
}

/// What a fault does. [`Fault`] and [`ExtraFault`] describe the kinds.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Action {
    // Processes.
    Crash,
    Vanish,
    /// An exact run says what the disks keep. Otherwise the power returns a little `later`.
    PowerCut {
        keeps: Option<u64>,
        later: Duration,
    },
    Wipe,
    Stop,
    Restart,
    Freeze,
    OldProgram,
    Reschedule,
    // The network.
    Partition,
    OneWay,
    Mute,
    Deaf,
    Bridge,
    Isolate,
    CutLink,
    FlappingLink,
    Hold,
    SlowLink {
        by: Duration,
    },
    FarLink {
        delay: Duration,
        rate: u32,
    },
    Liar {
        kind: usize,
    },
    // Disks. A node that `crashes` with the damage detects it soon.
    SlowDisk {
        by: Duration,
    },
    StalledDisk,
    FullDisk,
    FailedSync,
    FailedWrite,
    FailedRead {
        is_short: bool,
    },
    Damage {
        harm: Harm,
        crashes: bool,
    },
    SwappedFile {
        crashes: bool,
    },
    PutBack,
    // Clocks.
    ClockRate {
        per_mille: u64,
    },
    ClockStep {
        millis: i64,
    },
    // Clients outside the cluster. `client` counts round and round.
    LostClients,
    PausedClient {
        client: u64,
    },
    RestartedClient {
        client: u64,
    },
    // Requests of operators.
    Snapshot,
    Renew,
    Recover {
        by_directory: bool,
    },
    Reshape {
        change: Change,
        with_addresses: bool,
    },
    Transfer {
        names_successor: bool,
    },
    TimeOut,
    // Workloads.
    Load {
        rate: u32,
        size: u32,
        keys: u32,
    },
    Burst {
        keys: u32,
    },
    Aimed(Aimed),
    // The programs of users.
    SlowTasks {
        delay: Duration,
    },
    DropRequests,
    Terminate,
    WrongTime {
        seconds: i64,
    },
    Deploy,
    OfClients(OfClients),
    Hang,
    Rare(Rare),
}

/// A kind of damage.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Harm {
    /// One bit is flipped.
    Flip,
    /// A sector is filled with zeros.
    Zero,
    /// A write went to another sector, and its own sector still holds the zeros from before.
    Misdirect,
    /// A file is missing.
    Lose,
}

/// A change of the members.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Change {
    /// The group becomes the voters.
    ToGroup,
    AddLearner,
    Promote,
    Remove,
    AddVoter,
}

/// The clients that outlive a loss of all volumes. The second acts as one of the release before.
pub(crate) const CLIENTS_OF_BOTH_RELEASES: [u64; 2] = [1998, 1999];

/// A fault of the remote clients of a service. A run without such clients does not notice it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum OfClients {
    Terminate { client: u32 },
    Deploy,
    LateWrite { writes: u32 },
}

/// A fault that waits for a step of a program.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) enum Aimed {
    /// The holder of a lock or lease is held up.
    Holder { by: Holdup, steps: u32, within: Duration },
    /// After so many writes, the next one gets no answer.
    Answer { writes: u32 },
    /// The process is hit once its write to keys of a kind is committed.
    Writer { kind: u32, hit: Hit },
}

/// What happens to a holder.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) enum Holdup {
    Pause,
    Cut,
    Hang,
}

/// What happens to a writer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Hit {
    Pause { calls: u32 },
    Crash { seen: bool },
}

impl Step {
    /// Decodes the deeds of a plan that do something in it.
    pub(crate) fn all_of(plan: &Plan) -> Vec<Step> {
        let has_discovery = Discovery::of(plan).is_some();
        let is_void = |deed: &Deed| {
            has_discovery
                && matches!(&deed.what, What::Disturb(it)
                    if Fault::NEED_FIXED_PEERS.contains(&it.fault))
        };
        plan.deeds
            .iter()
            .filter(|deed| !is_void(deed))
            .filter_map(|deed| Step::of(deed, &plan.setting))
            .collect()
    }

    /// Decodes a deed. Returns `None` for one that stands for a setting.
    pub(crate) fn of(deed: &Deed, setting: &Setting) -> Option<Step> {
        let what = match &deed.what {
            What::Extra(Extra::Setting(_)) => return None,
            &What::Extra(Extra::Fault { fault, target, lasting }) => {
                let (name, action, one) =
                    (fault.name(), extra_action(fault), Victim { target, fallback: 0 });
                StepKind::Fault(Injection { name, action, one, other: one, group: 0, lasting })
            }
            What::Ask(ask) => StepKind::Ask(ask.clone()),
            What::Disturb(Disturbance { fault, nodes, lasting, strength }) => {
                let Targets { one, other, group } = *nodes;
                StepKind::Fault(Injection {
                    name: fault.name(),
                    action: action(*fault, *strength, setting),
                    one: Victim { target: one, fallback: place(*strength) },
                    other: Victim { target: other, fallback: place(strength >> 8) },
                    group,
                    lasting: *lasting,
                })
            }
        };
        Some(Step { at: deed.at, what })
    }
}

fn place(strength: u64) -> usize {
    usize::try_from(strength).unwrap_or(0)
}

fn action(fault: Fault, strength: u64, setting: &Setting) -> Action {
    let millis = |most: u64| Duration::from_millis(strength % most);
    let is_odd = strength & 1 == 1;
    let damage = |harm| Action::Damage { harm, crashes: is_odd };
    match fault {
        Fault::Crash => Action::Crash,
        Fault::Vanish => Action::Vanish,
        Fault::PowerCut if setting.is_exact() => {
            Action::PowerCut { keeps: Some(strength), later: Duration::ZERO }
        }
        Fault::PowerCut => Action::PowerCut { keeps: None, later: millis(300) },
        Fault::Wipe => Action::Wipe,
        Fault::Stop => Action::Stop,
        Fault::Freeze => Action::Freeze,
        Fault::OldProgram => Action::OldProgram,
        Fault::Partition => Action::Partition,
        Fault::OneWay => Action::OneWay,
        Fault::Mute => Action::Mute,
        Fault::Bridge => Action::Bridge,
        Fault::Isolate => Action::Isolate,
        Fault::CutLink => Action::CutLink,
        Fault::FlappingLink => Action::FlappingLink,
        Fault::SlowLink if strength & HOLDS != 0 => Action::Hold,
        Fault::SlowLink => Action::SlowLink { by: millis(400) },
        Fault::Liar => Action::Liar { kind: place(strength) },
        Fault::SlowDisk => Action::SlowDisk { by: millis(500) },
        Fault::StalledDisk => Action::StalledDisk,
        Fault::FullDisk => Action::FullDisk,
        Fault::FailedSync => Action::FailedSync,
        Fault::FailedWrite => Action::FailedWrite,
        Fault::FailedRead => Action::FailedRead { is_short: is_odd },
        Fault::BitFlip => damage(Harm::Flip),
        Fault::ZeroedSector => damage(Harm::Zero),
        Fault::MisdirectedWrite => damage(Harm::Misdirect),
        Fault::LostFile => damage(Harm::Lose),
        Fault::SwappedFile => Action::SwappedFile { crashes: is_odd },
        Fault::PutBack => Action::PutBack,
        Fault::ClockRate => Action::ClockRate { per_mille: 500 + strength % 1501 },
        Fault::ClockStop => Action::ClockRate { per_mille: 0 },
        Fault::ClockStep => {
            let millis: i64 = [1, 50, 1_000, 60_000, 3_600_000][place(strength >> 1) % 5];
            Action::ClockStep { millis: if is_odd { -millis } else { millis } }
        }
        Fault::LostClients => Action::LostClients,
        Fault::PausedClient if strength & ENDS_PROCESS != 0 => {
            Action::RestartedClient { client: strength ^ ENDS_PROCESS }
        }
        Fault::PausedClient => Action::PausedClient { client: strength },
        Fault::Snapshot => Action::Snapshot,
        Fault::Renew => Action::Renew,
        Fault::Recover => Action::Recover { by_directory: is_odd && !setting.memory },
        Fault::Reshape => {
            let change = match strength % 6 {
                0 | 1 => Change::ToGroup,
                2 => Change::AddLearner,
                3 => Change::Promote,
                4 => Change::Remove,
                _ => Change::AddVoter,
            };
            Action::Reshape { change, with_addresses: strength & 8 > 0 }
        }
        Fault::Transfer if strength & TIMES_OUT != 0 => Action::TimeOut,
        Fault::Transfer => Action::Transfer { names_successor: strength & 7 > 0 },
    }
}

fn extra_action(fault: ExtraFault) -> Action {
    match fault {
        ExtraFault::Load { rate, size, keys } => Action::Load { rate, size, keys },
        ExtraFault::Reschedule {} => Action::Reschedule,
        ExtraFault::Burst { keys } => Action::Burst { keys },
        ExtraFault::FarLink { delay, rate } => Action::FarLink { delay, rate },
        ExtraFault::PauseHolder { steps, within } => {
            Action::Aimed(Aimed::Holder { by: Holdup::Pause, steps, within })
        }
        ExtraFault::CutHolder { steps, within } => {
            Action::Aimed(Aimed::Holder { by: Holdup::Cut, steps, within })
        }
        ExtraFault::LoseAnswer { writes } => Action::Aimed(Aimed::Answer { writes }),
        ExtraFault::PauseWriter { kind, calls } => {
            Action::Aimed(Aimed::Writer { kind, hit: Hit::Pause { calls } })
        }
        ExtraFault::CrashWriter { kind, seen } => {
            Action::Aimed(Aimed::Writer { kind, hit: Hit::Crash { seen } })
        }
        ExtraFault::SlowTasks { delay } => Action::SlowTasks { delay },
        ExtraFault::DropRequests {} => Action::DropRequests,
        ExtraFault::Terminate {} => Action::Terminate,
        ExtraFault::WrongTime { seconds, ahead } => {
            Action::WrongTime { seconds: i64::from(seconds) * if ahead { 1 } else { -1 } }
        }
        ExtraFault::Deploy {} => Action::Deploy,
        ExtraFault::TerminateClient { client } => {
            Action::OfClients(OfClients::Terminate { client })
        }
        ExtraFault::DeployClients {} => Action::OfClients(OfClients::Deploy),
        ExtraFault::LateWrite { writes } => Action::OfClients(OfClients::LateWrite { writes }),
        ExtraFault::Restart {} => Action::Restart,
        ExtraFault::Deaf {} => Action::Deaf,
        ExtraFault::Hang {} => Action::Hang,
        ExtraFault::HangHolder { steps } => {
            Action::Aimed(Aimed::Holder { by: Holdup::Hang, steps, within: Duration::from_secs(1) })
        }
        ExtraFault::RefuseCalls {} => Action::Rare(Rare::Refusal),
        ExtraFault::UnknownWrites {} => Action::Rare(Rare::Doubt),
        ExtraFault::FullQuota {} => Action::Rare(Rare::FullQuota),
        ExtraFault::ShortPages {} => Action::Rare(Rare::ShortPage),
        ExtraFault::LoseEvents {} => Action::Rare(Rare::LostEvent),
        ExtraFault::Conflicts {} => Action::Rare(Rare::Conflict),
    }
}

/// The number of voters that replicas with discovery want, unless there is only one replica.
pub(crate) const VOTERS: usize = 3;

/// The most replicas that are members. Further ones are observers.
pub(crate) const MAX_MEMBERS: usize = VOTERS + 7;

/// How long a replica that ends may wait for a successor, unless the plan says otherwise.
pub(crate) const HANDOVER: Duration = Duration::from_secs(10);

/// The times of replicas that end. [`ExtraSetting::Grace`] describes the fields.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Grace {
    pub(crate) handover: Duration,
    pub(crate) stated: Option<Duration>,
    pub(crate) real: Option<Duration>,
}

impl Grace {
    /// Returns the time from the signal until a voter is overdue in any case.
    pub(crate) fn deadline(self) -> Duration {
        let stated = self.stated.unwrap_or(self.handover);
        stated.saturating_sub(self.handover.min(stated / 2))
    }
}

/// The default of [`ExtraSetting::Patience`]. A test can sleep until a key of an hour has expired.
pub(crate) const PATIENCE: (u32, u32) = (60, 65 * 60);

/// How replicas with discovery run. [`ExtraSetting::Discovery`] and [`ExtraSetting::Platform`]
/// describe the fields.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Discovery {
    pub(crate) scenario: Scenario,
    pub(crate) replicas: usize,
    pub(crate) haste: u32,
    pub(crate) after: u32,
    pub(crate) zones: usize,
    pub(crate) temporary: bool,
}

impl Discovery {
    pub(crate) fn of(plan: &Plan) -> Option<Discovery> {
        let platform = ExtraSetting::all_of(&plan.deeds).find_map(|setting| match setting {
            ExtraSetting::Platform { zones, temporary } => Some((zones as usize, temporary)),
            _ => None,
        });
        let (zones, temporary) = platform.unwrap_or_default();
        ExtraSetting::all_of(&plan.deeds).find_map(|setting| match setting {
            ExtraSetting::Discovery { scenario, replicas, haste, after } => Some(Discovery {
                scenario,
                replicas: replicas as usize,
                haste,
                after,
                zones,
                temporary,
            }),
            _ => None,
        })
    }

    /// Returns the number of voters that the replicas want.
    pub(crate) fn voters(self) -> usize {
        if matches!(self.scenario, Scenario::Alone | Scenario::SoleVoter) { 1 } else { VOTERS }
    }

    /// Returns both the grace period of a bootstrap and the time after which a silent member is
    /// replaced.
    pub(crate) fn patience(self) -> Duration {
        Duration::from_secs(10) / self.haste
    }
}

/// What a plan says about its run beyond its [`Setting`].
#[derive(Clone, Debug)]
pub(crate) struct Variants {
    /// The further settings.
    pub(crate) extras: Vec<ExtraSetting>,
    /// Without this, the nodes have fixed peers.
    pub(crate) discovery: Option<Discovery>,
    /// The plan may lose its cluster.
    pub(crate) is_disaster: bool,
    /// The numbers of the clients outside the cluster.
    pub(crate) outside_clients: Vec<u64>,
    /// What comes back from the past in this run.
    pub(crate) returns: Option<Return>,
    /// The rules for the replicas of a service, which a test adds while it runs.
    pub(crate) client_access: Vec<diskeyval_core::ClientAccess>,
    /// Clients may get answers from two clusters.
    pub(crate) may_have_two_clusters: bool,
    /// Nodes leave entries for their next turn, as adapters do. A program that drives an engine by
    /// hand does not.
    pub(crate) applies_later: bool,
    /// A program watches for changes. Only without one do leaders delay commit messages.
    pub(crate) wants_events: bool,
    /// Nodes may keep an older program in the recovery phase.
    pub(crate) may_stay_old: bool,
    /// Which nodes have which leader priority, if they differ.
    priorities: Option<u64>,
}

impl Variants {
    pub(crate) fn of(plan: &Plan) -> Variants {
        let variant = plan.setting.variant();
        Variants {
            extras: ExtraSetting::all_of(&plan.deeds).collect(),
            discovery: Discovery::of(plan),
            is_disaster: super::disasters::is_disaster(plan),
            client_access: Vec::new(),
            outside_clients: match ExtraSetting::returns(&plan.deeds) {
                Some(Return::Loss) => CLIENTS_OF_BOTH_RELEASES.into(),
                _ => Plan::outside_clients(&plan.deeds),
            },
            returns: ExtraSetting::returns(&plan.deeds),
            may_have_two_clusters: plan.parts(),
            applies_later: !variant.is_multiple_of(7)
                || Discovery::of(plan).is_some_and(|it| it.scenario >= Scenario::Pressure),
            wants_events: variant % 3 != 1,
            // Counts and appends need the present release everywhere.
            may_stay_old: variant.is_multiple_of(2)
                && ExtraSetting::ranges_after(&plan.deeds).is_none(),
            priorities: (variant % 5 == 2).then_some(variant / 5),
        }
    }

    /// Returns the leader priority of a node.
    pub(crate) fn priority_of(&self, node: usize) -> u8 {
        self.priorities.map_or_default(|first| [0, 1, 2][place((first + node as u64) % 3)])
    }

    /// Returns `true` in each run with the program of a user.
    pub(crate) fn is_of_user(&self) -> bool {
        self.extras.contains(&ExtraSetting::DefaultLimits {}) || self.has_callers()
    }

    /// Returns `true` in the runs of the programs with counts, additions and appends.
    pub(crate) fn has_ranges(&self) -> bool {
        self.extras.iter().any(|setting| matches!(setting, ExtraSetting::Ranges { .. }))
    }

    /// Returns `true` in the runs of the table of costs. Their callers count as the program of a
    /// user.
    pub(crate) fn has_callers(&self) -> bool {
        self.extras.contains(&ExtraSetting::Callers {})
    }

    /// Returns how long a program may take after the recovery, awake and asleep.
    pub(crate) fn patience(&self) -> (Duration, Duration) {
        let set = self.extras.iter().rev().find_map(|setting| match *setting {
            ExtraSetting::Patience { awake, asleep } => Some((awake, asleep)),
            _ => None,
        });
        let (awake, asleep) = set.unwrap_or(PATIENCE);
        (Duration::from_secs(awake.into()), Duration::from_secs(asleep.into()))
    }

    /// Returns the times of replicas that end.
    pub(crate) fn grace(&self) -> Grace {
        let seconds = |count: u32| (count > 0).then(|| Duration::from_secs(count.into()));
        let set = self.extras.iter().rev().find_map(|setting| match *setting {
            ExtraSetting::Grace { handover, stated, real } => Some(Grace {
                handover: seconds(handover)?,
                stated: seconds(stated),
                real: seconds(real),
            }),
            _ => None,
        });
        set.unwrap_or_else(|| {
            let is_under_pressure =
                self.discovery.is_some_and(|it| it.scenario == Scenario::Pressure);
            let grace = is_under_pressure.then(|| Rush::of(self.extras.iter().copied()).grace);
            Grace { handover: HANDOVER, stated: grace, real: grace }
        })
    }

    /// Returns the number of remote clients that wait at one node.
    pub(crate) fn crowd(&self) -> usize {
        let set = self.extras.iter().rev().find_map(|setting| match *setting {
            ExtraSetting::Crowd { clients } => Some(clients as usize),
            _ => None,
        });
        set.unwrap_or(0)
    }

    /// Returns whether some calls of `init` have a backup; `None` if the nodes bootstrap by
    /// themselves.
    pub(crate) fn init(&self) -> Option<bool> {
        self.extras.iter().rev().find_map(|setting| match *setting {
            ExtraSetting::Init { backups } => Some(backups),
            _ => None,
        })
    }

    /// Returns what the places of two nodes add to a round trip between them.
    pub(crate) fn round_trip(&self, one: usize, other: usize) -> Duration {
        let set = self.extras.iter().rev().find_map(|setting| match *setting {
            ExtraSetting::RoundTrip { between, and, time } => {
                [(one, other), (other, one)].contains(&(between.0, and.0)).then_some(time)
            }
            _ => None,
        });
        set.unwrap_or_default()
    }

    /// Returns the quota of a node.
    pub(crate) fn quota_of(&self, node: usize) -> Option<usize> {
        self.extras.iter().rev().find_map(|setting| match setting {
            ExtraSetting::Quota { group, bytes } if group.contains(node) => Some(*bytes as usize),
            _ => None,
        })
    }

    /// Returns whether a node uses lease reads if the plan has them.
    pub(crate) fn allows_leases(&self, node: usize) -> bool {
        !self.extras.iter().any(
            |setting| matches!(setting, ExtraSetting::NoLease { group } if group.contains(node)),
        )
    }
}
