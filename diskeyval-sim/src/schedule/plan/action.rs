//! What a fault does, with its parameters.

use core::ops::RangeInclusive;
use core::time::Duration;

use super::kinds::{kinds, words};
use super::{Group, Injection, Step, Victim, What};
use crate::schedule::faults::Fault;

pub(super) const SHORT: RangeInclusive<Duration> = Duration::ZERO..=Duration::from_secs(1);

kinds! {
    /// A fault, a request of an operator, or a workload. It lasts for the duration of its
    /// [`Injection`]. [`Fault`] describes the kinds that have the same name there.
    enum Action {
        // Processes.
        /// The process of the `node` dies.
        Crash = "crash" { node: Victim },
        /// The `group` loses power, which returns `later` than the duration says. Each disk `keeps`
        /// some of its unsynced sectors.
        PowerCut = "power-cut" { group: Group, later: Duration, keeps: Sectors },
        /// The machine of the `node` vanishes.
        Vanish = "vanish" { node: Victim },
        /// The `node` dies, and loses its disk.
        Wipe = "wipe" { node: Victim },
        /// The `node` stops in order, and starts again soon.
        Stop = "stop" { node: Victim },
        /// The `node` stops in order, and starts again after the duration. With discovery, the name
        /// omits it meanwhile.
        Restart = "restart" { node: Victim },
        /// The process of the `node` is paused.
        Freeze = "freeze" { node: Victim },
        /// The `node` runs the release before.
        OldProgram = "old-program" { node: Victim },
        /// With discovery, the machine of the `node` vanishes. After the duration, the replica has
        /// a new one, with an empty volume.
        Reschedule = "reschedule" { node: Victim },

        // The network.
        /// The `group` and the other nodes cannot reach each other.
        Partition = "partition" { group: Group },
        /// Nothing passes from the `group` to the other nodes.
        OneWay = "one-way" { group: Group },
        /// Nothing passes from the `node` to the others.
        Mute = "mute" { node: Victim },
        /// Nothing passes from the other nodes to the `node`.
        Deaf = "deaf" { node: Victim },
        /// The `group` and the other nodes reach only the `node`.
        Bridge = "bridge" { node: Victim, group: Group },
        /// The `node` is cut off from all others.
        Isolate = "isolate" { node: Victim },
        /// The connections from the `node` `to` another one break.
        CutLink = "cut-link" { node: Victim, to: Victim },
        /// They break again and again.
        FlappingLink = "flapping-link" { node: Victim, to: Victim },
        /// Messages from the `node` `to` another one wait, also those in transit.
        Hold = "hold" { node: Victim, to: Victim },
        /// Messages from the `node` `to` another one are later `by` some time.
        SlowLink = "slow-link" { node: Victim, to: Victim, by: Duration },
        /// The links of the `node` take `delay` longer, and carry `rate` bytes a second in each
        /// direction.
        FarLink = "far-link" {
            node: Victim,
            delay: Duration [SHORT],
            rate: u32 [1_000..=u32::MAX],
        },
        /// A Byzantine peer connects to the `node`, and sends a `kind` of lies. Some kinds use the
        /// certificate of a `member`.
        Liar = "liar" { node: Victim, member: Victim, kind: u32 [0..=15] },

        // Disks.
        /// The disk of the `node` is slower `by` some time.
        SlowDisk = "slow-disk" { node: Victim, by: Duration },
        /// It completes nothing.
        StalledDisk = "stalled-disk" { node: Victim },
        /// It has no room for new files.
        FullDisk = "full-disk" { node: Victim },
        /// Its next sync fails.
        FailedSync = "failed-sync" { node: Victim },
        /// Its next write fails.
        FailedWrite = "failed-write" { node: Victim },
        /// Its next read fails, or is too `short`.
        FailedRead = "failed-read" { node: Victim, short: bool },
        /// A bit on the disk of the `node` is flipped. A node that `crashes` detects it soon.
        BitFlip = "bit-flip" { node: Victim, crashes: bool },
        /// The same with a sector of zeros.
        ZeroedSector = "zeroed-sector" { node: Victim, crashes: bool },
        /// The same with a write that has gone to another sector.
        MisdirectedWrite = "misdirected-write" { node: Victim, crashes: bool },
        /// The same with a missing file.
        LostFile = "lost-file" { node: Victim, crashes: bool },
        /// The `node` swaps a file `with` another one.
        SwappedFile = "swapped-file" { node: Victim, with: Victim, crashes: bool },
        /// The `node` gets an old copy of its directory.
        PutBack = "put-back" { node: Victim },

        // Clocks.
        /// The clock of the `node` runs at so many thousandths of its proper `speed`.
        ClockRate = "clock-rate" { node: Victim, speed: u32 [500..=2_000] },
        /// It jumps `by` some time: `ahead`, or else back.
        ClockStep = "clock-step" { node: Victim, by: Duration, ahead: bool },
        /// It stands still.
        ClockStop = "clock-stop" { node: Victim },
        /// The date of the `node` is so many `seconds` `ahead`, or else late.
        WrongDate = "wrong-date" { node: Victim, seconds: u32 [0..=100_000_000], ahead: bool },

        // Clients outside the cluster.
        /// The `node` loses its connections to them.
        LostClients = "lost-clients" { node: Victim },
        /// The `client` with this place among them is paused. The places count round and round.
        PausedClient = "paused-client" { client: u64 },
        /// Its process dies, and the next one begins after the duration.
        RestartedClient = "restarted-client" { client: u64 },

        // Requests of operators.
        /// The `group` writes snapshots.
        Snapshot = "snapshot" { group: Group },
        /// The `group` renews its certificates.
        Renew = "renew" { group: Group },
        /// The `node` forces a new cluster, while it runs or `offline`.
        Recover = "recover" { node: Victim, offline: bool },
        /// The `node` is asked to make the `group` the voters, with or without their `addresses`.
        Reconfigure = "reconfigure" { node: Victim, group: Group, fill: Victim, addresses: bool },
        /// The `node` is asked for a `change` of one `member`.
        Reshape = "reshape" { node: Victim, change: Change, member: Victim, addresses: bool },
        /// The `node` is asked to transfer the leadership `to` a node, or to `any` that suits.
        Transfer = "transfer" { node: Victim, to: Victim, any: bool },
        /// The election timer of the `node` is due, if less jitter would have made it so. This
        /// needs an [exact](super::Setting::exact) run.
        TimeOut = "time-out" { node: Victim },

        // Workloads.
        /// The `node` gets `rate` writes a second, whether it answers or not. They set `keys` keys
        /// in turn, to `size` bytes.
        Load = "load" {
            node: Victim,
            rate: u32 [1..=10_000],
            size: u32 [0..=32 << 10],
            keys: u32 [1..=1 << 20],
        },
        /// The `node` gets writes of `keys` keys, which live for the duration.
        Burst = "burst" { node: Victim, keys: u32 [1..=100_000] },

        // Programs.
        /// The next process that has had a lock or lease for `steps` steps is paused, for the
        /// duration longer than that lives. If there is none `within` a time, any holder is paused.
        PauseHolder = "pause-holder" { steps: u32, within: Duration },
        /// The same, but the process is cut off.
        CutHolder = "cut-holder" { steps: u32, within: Duration },
        /// After `writes` writes of programs, the next one gets no answer, for the duration longer
        /// than its time limit.
        LoseAnswer = "lose-answer" { writes: u32 },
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
        /// The process of the `node` gets SIGTERM.
        Terminate = "terminate" { node: Victim },
        /// If the program has two versions, the `node` gets SIGTERM, and starts again with the
        /// second one.
        Deploy = "deploy" { node: Victim },
        /// The tasks of the `node` do not run, while its node does.
        Hang = "hang" { node: Victim },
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
    }
}

words! {
    /// The unsynced sectors that a disk keeps through a power cut.
    enum Sectors {
        /// The noise of the run decides.
        Any = "any",
        /// None of them.
        None = "none",
        /// All of them.
        All = "all",
        /// Only the first.
        First = "first",
        /// All but the first.
        Rest = "rest",
    }
}

words! {
    /// A change of one member.
    enum Change {
        /// It becomes a learner.
        AddLearner = "add-learner",
        /// The learner becomes a voter.
        Promote = "promote",
        /// It is removed.
        Remove = "remove",
        /// It becomes a voter in one change.
        AddVoter = "add-voter",
    }
}

impl Action {
    /// Returns the step that begins this fault at a time.
    pub fn at(self, at: Duration, lasting: Duration) -> Step {
        Step { at, what: What::Fault(Injection { action: self, lasting }) }
    }

    /// Returns the entry of a list of faults that stands for this action, if there is one.
    pub fn fault(self) -> Option<Fault> {
        match self {
            Action::Hold { .. } => Some(Fault::SlowLink),
            Action::RestartedClient { .. } => Some(Fault::PausedClient),
            Action::Reconfigure { .. } => Some(Fault::Reshape),
            Action::TimeOut { .. } => Some(Fault::Transfer),
            _ => Fault::named(self.name()),
        }
    }

    /// Returns the name under which it is counted.
    pub fn kind(self) -> &'static str {
        self.fault().map_or(self.name(), Fault::name)
    }
}
