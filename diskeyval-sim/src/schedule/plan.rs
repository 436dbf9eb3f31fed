//! The input of a run: its settings, and every fault and client request, each with its time.
//!
//! The plan alone determines the run: the same plan always gives the same events. A seed is
//! expanded into a plan ([`draw`](crate::draw)); a schedule file is a plan as text ([`text`]).

mod action;
#[cfg(feature = "arbitrary")]
mod bytes;
pub(crate) mod extra;
mod kinds;
mod parameter;
pub mod text;
mod version1;

use core::time::Duration;

use diskeyval_proto::internal::SmallSet;

use crate::schedule::choice::Choices;
use crate::schedule::faults::Fault;
pub use action::{Action, Change, Sectors};
pub use extra::ExtraSetting;
pub use parameter::Group;

/// Clients with this number or a higher one are programs outside the cluster. They choose their
/// nodes themselves.
pub const OUTSIDE: u64 = 1001;

/// A [`Request::Scan`] of a key with this number or a higher one reads the keys of batches in pages
/// of one or two keys.
pub const PAGES: u64 = 1000;

/// The keys of batches begin with this number. The history leaves them out, since it has one key an
/// operation.
pub(crate) const BATCHED_KEYS: u64 = 100;

/// The usual timeout of a request.
pub(crate) const BUDGET: Duration = Duration::from_secs(2);

/// The most keys that expire with one entry.
pub(crate) const KEYS_OF_A_TICK: u32 = 4096;

/// Everything that decides a run.
#[derive(Clone, PartialEq, Eq)]
pub struct Plan {
    /// The settings, which stay the same for the whole run.
    pub setting: Setting,
    /// The faults and client requests, ordered by time.
    pub steps: Vec<Step>,
}

impl Plan {
    /// Returns whether nodes may lose acknowledged state without any way to detect it. No rule can
    /// hold then.
    pub fn forgets(&self) -> bool {
        self.setting.ruin && self.has(Fault::PutBack)
    }

    /// Returns whether a node may force a new cluster. Clients then get answers from two clusters.
    pub fn parts(&self) -> bool {
        self.has(Fault::Recover)
    }

    /// Returns whether nothing changes the rate or the time of a clock. In the recovery phase,
    /// flapping nodes have wrong clocks.
    pub(crate) fn has_even_clocks(&self) -> bool {
        let is_skewed = self.setting.rest == Rest::Flapping && !self.setting.lease;
        !is_skewed
            && ![Fault::ClockRate, Fault::ClockStep, Fault::ClockStop]
                .into_iter()
                .any(|fault| self.has(fault))
    }

    /// Returns `true` if clocks keep pace, and the voters with a wrong date are always a minority.
    /// One jump of one clock is allowed if it is the only fault.
    pub(crate) fn has_right_dates(&self) -> bool {
        let wrong = self.steps.iter().filter(|step| step.fault() == Some(Fault::WrongDate)).count();
        let variants = super::variants::Variants::of(self);
        let changes_voters = |step: &Step| {
            matches!(
                step.what,
                What::Fault(Injection {
                    action: Action::Reconfigure { .. }
                        | Action::Reshape { .. }
                        | Action::Recover { .. },
                    ..
                })
            )
        };
        let has_three = self.setting.founders() >= 3
            && variants.discovery.is_none()
            && !self.steps.iter().any(changes_voters);
        // Beside other faults, a leader is patient, and counts more of a jump than ageing spares.
        let only_jumps = self.steps.iter().filter_map(Step::fault).eq([Fault::ClockStep]);
        let keeps_pace = self.has_even_clocks() || (only_jumps && has_three);
        variants.has_dates() && keeps_pace && (wrong == 0 || (wrong == 1 && has_three))
    }

    /// Returns the numbers of the clients outside the cluster.
    pub(crate) fn outside_clients(steps: &[Step]) -> Vec<u64> {
        let asks = steps.iter().filter_map(|step| match &step.what {
            What::Ask(ask) => Some(ask.client),
            What::Fault(_) | What::Setting(_) => None,
        });
        let clients: SmallSet<u64> = asks.filter(|client| *client >= OUTSIDE).collect();
        clients.into_iter().collect()
    }

    pub(crate) fn has(&self, fault: Fault) -> bool {
        self.steps.iter().any(|step| step.fault() == Some(fault))
    }

    /// Writes the fallbacks of roles as numbers of the nodes. With discovery, it is not known
    /// before the run how many there are.
    pub(crate) fn simplify_fallbacks(&mut self) {
        let is_discovery = |setting| matches!(setting, ExtraSetting::Discovery { .. });
        if self.setting.nodes == 0 || ExtraSetting::all_of(&self.steps).any(is_discovery) {
            return;
        }
        for step in &mut self.steps {
            let What::Fault(Injection { action, .. }) = &mut step.what else { continue };
            action.victims_mut().into_iter().for_each(|it| it.fallback %= self.setting.nodes);
        }
    }
}

/// The settings of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setting {
    /// The seed of the small random choices: how long each delay is, where a stream is split.
    pub noise: u64,
    /// Whether the run leaves nothing to chance, as those of the explorer do. Each delay is the
    /// shortest, all clocks show the same, and each node has a fixed jitter.
    pub exact: bool,
    /// Whether the nodes run the simulator's programs with locks, and not the standard clients.
    pub programs: bool,
    /// The ways in which nodes are driven.
    pub habits: Habits,
    /// The number of nodes, 1 to 7.
    pub nodes: usize,
    /// The length of the fault phase, in simulated time.
    pub hostile: Duration,
    /// The nodes that stay up and connected in the recovery phase; a majority. `rest` describes the
    /// others.
    pub core: Vec<usize>,
    /// What happens to the other nodes in the recovery phase.
    pub rest: Rest,
    /// Whether the leader must then stay the same for fifty more election timeouts.
    pub steady: bool,
    /// The election timeout of every node.
    pub election_timeout: Duration,
    /// The heartbeat interval of every node.
    pub heartbeat: Duration,
    /// The minimum and maximum network latency between nodes.
    pub delay: (Duration, Duration),
    /// How many of a thousand writes to a connection are split into pieces.
    pub torn: u64,
    /// The minimum and maximum latency of a disk operation.
    pub disk: (Duration, Duration),
    /// The number of bytes that a connection buffers before its sender has to wait.
    pub buffer: usize,
    /// The number of bytes of log that a node may hold. If it is small, writes are refused once the
    /// log is full.
    pub log_bytes: usize,
    /// Whether leaders use leases. Clock rates then differ by no more than leases allow, unless a
    /// fault changes them.
    pub lease: bool,
    /// Whether nodes run in memory only. A node that crashes loses its state, so only nodes that
    /// the cluster can spare crash.
    pub memory: bool,
    /// How the members change, if they do.
    pub reshape: Option<Reshape>,
    /// A node writes a snapshot after this many bytes of log.
    pub compact_every: u64,
    /// Nodes that start later than the others, and when.
    pub late: Vec<(usize, Duration)>,
    /// Whether a majority may lose its disks. The recovery phase then only checks that no second
    /// cluster forms.
    pub doomed: bool,
    /// Whether the disks of all nodes may be damaged, and directories replaced by old copies. The
    /// recovery phase then expects no progress. Once a directory was replaced, the only check left
    /// is that nothing panics.
    pub ruin: bool,
}

/// The ways in which the nodes of a run are driven.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Habits {
    /// Nodes leave entries for their next turn, as adapters do. A program that drives an engine by
    /// hand does not.
    pub applies_later: bool,
    /// No program watches for changes. Only then do leaders delay commit messages.
    pub no_events: bool,
    /// In the recovery phase, no node keeps the release before.
    pub all_upgrade: bool,
    /// The leader priority of the first node, below 3, if they differ. Each further node has the
    /// next one.
    pub priorities: Option<u8>,
    /// The cluster begins at the highest level, as a new one does. Otherwise it is like one that
    /// the release before has started. This is not drawn from the noise.
    pub is_new: bool,
}

impl Habits {
    /// Draws them from one number. They then take nothing from the other choices of a seed.
    pub fn drawn(noise: u64) -> Habits {
        Habits {
            applies_later: !noise.is_multiple_of(7),
            no_events: noise % 3 == 1,
            all_upgrade: !noise.is_multiple_of(2),
            priorities: (noise % 5 == 2).then_some((noise / 5 % 3) as u8),
            is_new: false,
        }
    }
}

impl Setting {
    /// Replaces the noise, and draws the habits from it.
    pub fn draw_noise(&mut self, noise: u64) {
        (self.noise, self.habits) =
            (noise, Habits { is_new: self.habits.is_new, ..Habits::drawn(noise) });
    }

    /// Returns the seed of all that is not part of the plan.
    pub fn seed(&self) -> u64 {
        self.noise | u64::from(self.exact) << 63
    }

    /// Returns the source of the small random choices.
    pub(crate) fn choices(&self) -> Choices<'static> {
        if self.exact { Choices::from_bytes(&[]) } else { Choices::from_seed(self.noise) }
    }

    /// Returns the number of initial members, which are the first nodes.
    pub fn founders(&self) -> usize {
        self.nodes
            - self.reshape.map_or_default(|reshape| reshape.spare + usize::from(reshape.twin))
    }

    /// Returns the number of the node whose name `node` uses: its own, unless it is the twin of the
    /// first.
    pub fn namesake(&self, node: usize) -> usize {
        let is_twin = self.reshape.is_some_and(|reshape| reshape.twin) && node + 1 == self.nodes;
        if is_twin { 0 } else { node }
    }
}

/// How the members change.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Reshape {
    /// The number of nodes that are not initial members and join later. They are the last ones.
    pub spare: usize,
    /// The minimum number of voters. With three or more, nodes may lose their disks, too.
    pub least: usize,
    /// Whether the last node is another process under the name of the first.
    pub twin: bool,
}

impl Reshape {
    /// Returns whether nodes may lose their state: there are always enough voters to spare one.
    pub(crate) fn may_lose_state(self) -> bool {
        self.least >= 3
    }

    /// Returns whether voters are removed one by one, which can leave a single one.
    pub(crate) fn may_remove_voters(self) -> bool {
        self.least <= 1
    }
}

/// What happens to the nodes outside the core in the recovery phase.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Rest {
    /// They work normally.
    Fine,
    /// They are down.
    Dead,
    /// They are up, but disconnected from the others.
    CutOff,
    /// They receive nothing, but can send.
    Deaf,
    /// They receive everything, but cannot send.
    Mute,
    /// Their connections break again and again, and their clocks run at a wrong rate.
    Flapping,
}

impl Rest {
    /// All variants.
    pub const ALL: &'static [Rest] =
        &[Rest::Fine, Rest::Dead, Rest::CutOff, Rest::Deaf, Rest::Mute, Rest::Flapping];
}

/// A fault or a client request, with its time.
#[derive(Clone, PartialEq, Eq)]
pub struct Step {
    /// The time since the start of the run.
    pub at: Duration,
    /// The fault or the request.
    pub what: What,
}

/// What a step does.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum What {
    /// A client sends a request to a node.
    Ask(Ask),
    /// A fault begins, and ends after a while.
    Fault(Injection),
    /// A setting that holds for the whole run.
    Setting(ExtraSetting),
}

impl Step {
    /// Returns what the step does, if it is a fault.
    pub fn action(&self) -> Option<Action> {
        if let What::Fault(injection) = self.what { Some(injection.action) } else { None }
    }

    /// Returns the entry of a list of faults that stands for this step, if there is one.
    pub fn fault(&self) -> Option<Fault> {
        self.action()?.fault()
    }

    /// Returns how long a fault lasts.
    pub(crate) fn lasting_mut(&mut self) -> Option<&mut Duration> {
        if let What::Fault(injection) = &mut self.what {
            Some(&mut injection.lasting)
        } else {
            None
        }
    }
}

/// A client request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Ask {
    /// The number of the client. See [`OUTSIDE`].
    pub client: u64,
    /// The node that gets the request, unless the client is outside the cluster.
    pub node: usize,
    /// The number of the key.
    pub key: u64,
    /// The operation.
    pub request: Request,
    /// The timeout of the request.
    pub budget: Duration,
}

/// The requests of the standard workload. Values are unique.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Request {
    /// A linearizable read.
    Get,
    /// A linearizable read that uses a lease, if the leader has one, instead of a quorum round.
    GetLease,
    /// A read of the node's own state, which may be stale.
    GetLocal,
    /// A linearizable view of all keys. See [`PAGES`].
    Scan,
    /// A backup of what the node has applied.
    Backup,
    /// A watch of the key, from where the client's last one ended, at any node.
    Watch,
    /// A watch of all keys, in the same way.
    WatchAll,
    /// Sets the key to a new value.
    Set,
    /// Sets the key to a new value of this many bytes.
    SetLarge(usize),
    /// Deletes the key.
    Delete,
    /// Sets the key to a new value if it is absent.
    Create,
    /// Sets the key to a new value if it still has the value that this client last saw.
    Swap,
    /// The same, comparing the revision.
    SwapRevision,
    /// Adds one to the counter with the number of the key.
    Add,
    /// Changes the key and its neighbours in one batch. Some operations expect what this client
    /// last saw.
    Batch,
    /// Appends a new value, with the key as the prefix.
    Append,
    /// The same in a batch that also reads the key. That needs a level of the log that the release
    /// before lacks.
    AppendAndGet,
    /// Sets the key to a new value, and lets it expire after a while, or with a lease of the node.
    SetExpiring,
    /// Requests a lease.
    Lease,
    /// Ends a lease of the node.
    EndLease,
}

/// A fault that lasts for a while.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Injection {
    /// What happens, and to which nodes.
    pub action: Action,
    /// How long it lasts.
    pub lasting: Duration,
}

/// The node that a fault hits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Victim {
    /// Its number or role.
    pub target: Target,
    /// The node that is taken if none has the role. The numbers count round and round.
    pub fallback: usize,
}

impl From<Target> for Victim {
    fn from(target: Target) -> Victim {
        target.or(0)
    }
}

/// A node, named by its number or by its role when the fault begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Target {
    /// The node with this number.
    Node(usize),
    /// The leader at that time.
    Leader,
    /// A candidate at that time, or the leader if there is none.
    Candidate,
    /// The first voter that does not lead at that time.
    Follower,
}

impl Target {
    /// Returns this node, or the one with the number `fallback` if no node has the role.
    pub fn or(self, fallback: usize) -> Victim {
        Victim { target: self, fallback: if let Target::Node(_) = self { 0 } else { fallback } }
    }
}
