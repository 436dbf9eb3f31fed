//! What a plan says about its run, gathered from its settings.

use core::time::Duration;

use super::faults::Fault;
use super::plan::extra::{Return, Scenario};
use super::plan::{ExtraSetting, Plan, Step, What};
use crate::schedule::pressure::Rush;

/// The clients that outlive a loss of all volumes. The second acts as one of the release before.
pub(crate) const CLIENTS_OF_BOTH_RELEASES: [u64; 2] = [1998, 1999];

/// Returns the faults and requests of a plan that do something in it.
pub(crate) fn active_steps(plan: &Plan) -> impl Iterator<Item = &Step> {
    let has_discovery = Discovery::of(plan).is_some();
    let needs_peers =
        |step: &Step| step.fault().is_some_and(|it| Fault::NEED_FIXED_PEERS.contains(&it));
    let is_void = move |step: &&Step| {
        matches!(step.what, What::Setting(_)) || has_discovery && needs_peers(step)
    };
    plan.steps.iter().filter(move |step| !is_void(step))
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
        let platform = ExtraSetting::all_of(&plan.steps).find_map(|setting| match setting {
            ExtraSetting::Platform { zones, temporary } => Some((zones as usize, temporary)),
            _ => None,
        });
        let (zones, temporary) = platform.unwrap_or_default();
        ExtraSetting::all_of(&plan.steps).find_map(|setting| match setting {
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
    /// See [`Habits`](super::plan::Habits). Some settings overrule it.
    pub(crate) applies_later: bool,
    /// A program watches for changes. Only without one do leaders delay commit messages.
    pub(crate) wants_events: bool,
    /// Nodes may keep an older program in the recovery phase.
    pub(crate) may_stay_old: bool,
    /// Which nodes have which leader priority, if they differ.
    priorities: Option<u8>,
    is_new: bool,
}

impl Variants {
    pub(crate) fn of(plan: &Plan) -> Variants {
        let habits = plan.setting.habits;
        Variants {
            extras: ExtraSetting::all_of(&plan.steps).collect(),
            discovery: Discovery::of(plan),
            is_disaster: super::disasters::is_disaster(plan),
            client_access: Vec::new(),
            outside_clients: match ExtraSetting::returns(&plan.steps) {
                Some(Return::Loss) => CLIENTS_OF_BOTH_RELEASES.into(),
                _ => Plan::outside_clients(&plan.steps),
            },
            returns: ExtraSetting::returns(&plan.steps),
            may_have_two_clusters: plan.parts(),
            applies_later: habits.applies_later
                || Discovery::of(plan).is_some_and(|it| it.scenario >= Scenario::Pressure),
            wants_events: !habits.no_events,
            // These programs need the present release everywhere.
            may_stay_old: !habits.all_upgrade
                && ExtraSetting::ranges_after(&plan.steps).is_none()
                && ExtraSetting::parts_after(&plan.steps).is_none(),
            priorities: habits.priorities,
            is_new: habits.is_new,
        }
    }

    /// Returns the leader priority of a node.
    pub(crate) fn priority_of(&self, node: usize) -> u8 {
        self.priorities.map_or_default(|first| [0, 1, 2][(usize::from(first) + node) % 3])
    }

    /// Returns `true` in each run with the program of a user.
    pub(crate) fn is_of_user(&self) -> bool {
        self.extras.contains(&ExtraSetting::DefaultLimits {}) || self.has_callers()
    }

    /// Returns `true` in the runs of the programs with counts, additions and appends.
    pub(crate) fn has_ranges(&self) -> bool {
        self.extras.iter().any(|setting| matches!(setting, ExtraSetting::Ranges { .. }))
    }

    /// Returns `true` in the runs of the programs with the ready-made parts.
    pub(crate) fn has_parts(&self) -> bool {
        self.extras.iter().any(|setting| matches!(setting, ExtraSetting::Parts { .. }))
    }

    /// Returns `true` if the cluster begins at the highest level.
    pub(crate) fn is_new(&self) -> bool {
        self.is_new || self.has_callers()
    }

    /// Returns `true` if each machine has a date apart from its monotonic clock.
    pub(crate) fn has_dates(&self) -> bool {
        self.is_new() || self.is_of_user() || self.has_parts()
    }

    /// Returns `true` in the runs of the table of costs. Their callers count as the program of a
    /// user.
    pub(crate) fn has_callers(&self) -> bool {
        self.extras.contains(&ExtraSetting::Callers {})
    }

    /// Returns `true` if stalled connections go on as those of TCP do.
    pub(crate) fn retransmits(&self) -> bool {
        self.extras.contains(&ExtraSetting::Retransmits {}) || self.has_callers()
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
