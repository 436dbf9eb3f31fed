//! The options of `demo` and `failover`.

use clap::{Args, value_parser};
use diskeyval::demo::DemoArgs;

#[cfg(unix)]
use super::discovery::Scenario;

/// Run a cluster under load while its nodes fail, and check that no write is lost
///
/// This is `diskeyval demo`, with further scenarios: --reshape, --mixed, --remote, --delay-ms and
/// --discover.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  cargo demo
  cargo demo --seconds 120 --reshape --disturb-every 2 --disturb-for 500
  cargo demo --seconds 300 --mixed                         both adapters in one cluster
  cargo demo --remote --kills                              clients from outside, which lose their \
                        nodes
  cargo lab demo --discover --scenario rollout:10,zones:6  a service on a platform")]
pub(crate) struct ScenarioArgs {
    #[command(flatten)]
    pub(super) demo: DemoArgs,

    /// Change the members repeatedly: add and promote two nodes, then remove two, the leader
    /// included. The only other fault is SIGKILL of a random member or of the leader
    #[arg(long, conflicts_with_all = ["kills", "memory", "record"])]
    pub(super) reshape: bool,

    /// Instead, run identical replicas that find each other by a name. They are scaled, replaced,
    /// killed and moved, which takes about two minutes. Needs Linux with user namespaces
    #[arg(
        long,
        conflicts_with_all = [
            "nodes", "seconds", "disturb_every", "disturb_for", "kills", "reshape", "mixed",
            "remote", "memory", "data", "record", "json",
        ]
    )]
    pub(crate) discover: bool,

    /// With `--discover`: run a service that embeds a node, with temporary directories in three
    /// zones, under writes and a contended lock. NAME is `scale` (from 3 to SIZE and back),
    /// `rollout` (by 25 %), `kill` (a rollout by SIGKILL), `zones` (each is lost in turn) or `idle`
    /// (processor time and traffic). Also needs the program `ip`
    #[cfg(unix)]
    #[arg(
        long,
        value_name = "NAME:SIZE",
        requires = "discover",
        conflicts_with_all = ["clients", "history"],
        value_delimiter = ','
    )]
    pub(super) scenario: Vec<Scenario>,

    /// With `--discover`: run that service with 30 MB of data and up to 15 replicas, and draw its
    /// events from this seed: any survivors, blue/green, drains, late successors, mixed directories
    /// and single kills
    #[cfg(unix)]
    #[arg(
        long,
        value_name = "N",
        requires = "discover",
        conflicts_with_all = ["clients", "history", "scenario"]
    )]
    pub(super) seed: Option<u64>,

    /// With `--seed`: begin events for so many minutes, and each kind at least once
    #[cfg(unix)]
    #[arg(long, value_name = "M", requires = "seed", default_value_t = 3)]
    pub(super) minutes: u16,

    /// With `--seed`: two more replicas run throughout, the load is light, and the data keeps its
    /// size. For `scripts/soak.py`
    #[cfg(unix)]
    #[arg(long, requires = "seed", hide = true)]
    pub(super) soak: bool,

    /// Run every second node with the async adapter `diskeyval-smol`
    #[arg(long)]
    pub(super) mixed: bool,

    /// Let the clients connect to other nodes, half of them as Redis clients. They go on with
    /// another node when theirs fails
    #[arg(long)]
    pub(super) remote: bool,

    /// Delay the bytes between the nodes by one to two times this, in each direction
    #[arg(
        long,
        value_name = "MS",
        default_value_t = 0,
        value_parser = value_parser!(u8).range(..=25),
        conflicts_with_all = ["reshape", "discover"]
    )]
    pub(super) delay_ms: u8,
}

/// Measure how long no write succeeds after the leader was killed
///
/// Each round starts a new cluster of three processes, on loopback and with mutual TLS. A client on
/// a follower writes all the time. Then the leader is killed with SIGKILL. The result is the
/// longest time between two successful writes, from the last one before the kill on. The history of
/// each round is checked as well.
///
/// The nodes have the default timeouts, so the longest election timeout T is 600 ms. The limits are
/// 2 T for the median and 4 T for the maximum.
#[derive(Debug, Args)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Examples:
  cargo lab failover
  cargo lab failover --rounds 100 --json

Exit codes:
  0  within the limits, and no violation found
  1  a limit exceeded, a violation, or an error: the report describes it
  2  invalid arguments"
)]
pub(crate) struct FailoverArgs {
    /// Number of rounds, each with a new cluster
    #[arg(
        long,
        value_name = "N",
        default_value_t = 20,
        value_parser = value_parser!(u32).range(1..=10_000)
    )]
    pub(super) rounds: u32,

    /// Run memory-only nodes
    #[arg(long)]
    pub(super) memory: bool,

    /// Also print the results as one JSON object, in the last line of stdout
    #[arg(long)]
    pub(super) json: bool,
}
