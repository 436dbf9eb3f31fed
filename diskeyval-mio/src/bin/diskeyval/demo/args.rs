//! The options of `demo` and `failover`.

use std::path::PathBuf;

use clap::Args;
use clap::value_parser;

#[cfg(unix)]
use super::discovery::Scenario;

/// Run a cluster under load while its nodes fail, and check that no write is lost
///
/// Starts each node in its own process, on loopback and with mutual TLS. Clients on all nodes set, get, delete and
/// compare-and-set keys. Meanwhile the leader fails again and again: its process is suspended (frozen), its
/// connections are closed (cut off), or they carry no data (silenced). Nodes with a directory are also killed with
/// SIGKILL, one or all at once, and restarted. With `--reshape`, two nodes are added and two removed, the leader included.
/// On Windows, no process is suspended.
///
/// At the end, all answers and events are checked: no write may be lost or applied twice, and no read may be stale.
/// Certificates and keys are never written to a disk.
#[derive(Debug, Args)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Examples:
  diskeyval demo
  diskeyval demo --seconds 30 --history history.jsonl
  diskeyval demo --seconds 60 --data data          then read the log with `diskeyval wal dump data/node-1`
  diskeyval demo --seconds 30 --record recorded    then open recorded/timeline.html
  diskeyval demo --nodes 5 --clients 64 --disturb-every 2 --json
  diskeyval demo --seconds 300 --kills --disturb-every 1 --disturb-for 300
  diskeyval demo --seconds 120 --memory --kills           a rolling restart of memory-only nodes
  diskeyval demo --seconds 120 --reshape --disturb-every 2 --disturb-for 500
  diskeyval demo --seconds 300 --mixed                    both adapters in one cluster
  diskeyval demo --remote --kills                         clients from outside, which lose their nodes
  diskeyval demo --discover --scenario rollout:10,zones:6 a service on a platform

Exit codes:
  0  no violation found
  1  a violation or an error: the report describes it
  2  invalid arguments
SIGINT or SIGTERM ends the run early and prints the report so far. A second Ctrl-C ends the process at once."
)]
pub(crate) struct DemoArgs {
    /// Number of nodes (3 to 7). Three is the least that tolerates the loss of one
    #[arg(long, value_name = "N", default_value_t = 3, value_parser = value_parser!(u8).range(3..=7))]
    pub(super) nodes: u8,

    /// Duration of the load in seconds
    #[arg(long, value_name = "S", default_value_t = 10, value_parser = value_parser!(u32).range(1..=3600))]
    pub(super) seconds: u32,

    /// Number of clients, spread over all nodes
    #[arg(long, value_name = "N", default_value_t = 16, value_parser = value_parser!(u16).range(1..=256))]
    pub(super) clients: u16,

    /// Seconds from one fault to the next, which starts only after the last one has ended; 0 disables faults
    #[arg(long, value_name = "S", default_value_t = 3, value_parser = value_parser!(u32).range(0..=3600))]
    pub(super) disturb_every: u32,

    /// Duration of a fault in milliseconds. From 2000 on, calls on the affected node time out: they fail or end as unknown
    #[arg(long, value_name = "MS", default_value_t = 1200, value_parser = value_parser!(u32).range(1..=60_000))]
    pub(super) disturb_for: u32,

    /// Cause no faults except SIGKILL of a random node. With `--memory`, only while all nodes are admitted
    #[arg(long)]
    pub(super) kills: bool,

    /// Change the members repeatedly: add and promote two nodes, then remove two, the leader included. The only other
    /// fault is SIGKILL of a random member or of the leader
    #[arg(long, conflicts_with_all = ["kills", "memory"])]
    pub(super) reshape: bool,

    /// Instead, run identical replicas that find each other by a name. They are scaled, replaced, killed and moved, which takes about
    /// two minutes. Needs Linux with user namespaces
    #[arg(long, conflicts_with_all = ["nodes", "seconds", "disturb_every", "disturb_for", "kills", "reshape", "mixed", "remote", "memory", "data", "record", "json"])]
    pub(crate) discover: bool,

    /// With `--discover`: run a service that embeds a node, with temporary directories in three zones, under writes and a contended
    /// lock. NAME is `scale` (from 3 to SIZE and back), `rollout` (by 25 %), `kill` (a rollout by SIGKILL), `zones` (each is lost
    /// in turn) or `idle` (processor time and traffic). Also needs the program `ip`
    #[cfg(unix)]
    #[arg(long, value_name = "NAME:SIZE", requires = "discover", conflicts_with_all = ["clients", "history"], value_delimiter = ',')]
    pub(super) scenario: Vec<Scenario>,

    /// With `--discover`: run that service with 30 MB of data and up to 15 replicas, and draw its events from this seed: any
    /// survivors, blue/green, drains, late successors, mixed directories and single kills
    #[cfg(unix)]
    #[arg(long, value_name = "N", requires = "discover", conflicts_with_all = ["clients", "history", "scenario"])]
    pub(super) seed: Option<u64>,

    /// With `--seed`: begin events for so many minutes, and each kind at least once
    #[cfg(unix)]
    #[arg(long, value_name = "M", requires = "seed", default_value_t = 3)]
    pub(super) minutes: u16,

    /// With `--seed`: two more replicas run throughout, the load is light, and the data keeps its size. For `tests/trials/soak.py`
    #[cfg(unix)]
    #[arg(long, requires = "seed", hide = true)]
    pub(super) soak: bool,

    /// Run every second node with the async adapter `diskeyval-smol`. Needs the feature `smol`
    #[arg(long)]
    pub(super) mixed: bool,

    /// Let the clients connect to other nodes, half of them as Redis clients. They go on with another node when theirs fails
    #[arg(long)]
    pub(super) remote: bool,

    /// Run memory-only nodes. They are killed only with `--kills`
    #[arg(long, conflicts_with = "data")]
    pub(super) memory: bool,

    /// Keep the data of the nodes in subdirectories of DIR, which must be missing or empty. `diskeyval wal` reads them
    #[arg(long, value_name = "DIR")]
    pub(super) data: Option<PathBuf>,

    /// Record the nodes in both ways in DIR, which must be missing or empty. Then show the timeline, and replay each process
    #[arg(long, value_name = "DIR", conflicts_with = "reshape")]
    pub(super) record: Option<PathBuf>,

    /// Write the history of all operations and events to FILE, for `sim check`
    #[arg(long, value_name = "FILE")]
    pub(super) history: Option<PathBuf>,

    /// Also print the results as one JSON object, in the last line of stdout
    #[arg(long)]
    pub(super) json: bool,
}

/// Measure how long no write succeeds after the leader was killed
///
/// Each round starts a new cluster of three processes, on loopback and with mutual TLS. A client on a follower writes
/// all the time. Then the leader is killed with SIGKILL. The result is the longest time between two successful
/// writes, from the last one before the kill on. The history of each round is checked as well.
///
/// The nodes have the default timeouts, so the longest election timeout T is 600 ms. The limits are 2 T for the median
/// and 4 T for the maximum.
#[derive(Debug, Args)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Examples:
  diskeyval failover
  diskeyval failover --rounds 100 --json

Exit codes:
  0  within the limits, and no violation found
  1  a limit exceeded, a violation, or an error: the report describes it
  2  invalid arguments"
)]
pub(crate) struct FailoverArgs {
    /// Number of rounds, each with a new cluster
    #[arg(long, value_name = "N", default_value_t = 20, value_parser = value_parser!(u32).range(1..=10_000))]
    pub(super) rounds: u32,

    /// Run memory-only nodes
    #[arg(long)]
    pub(super) memory: bool,

    /// Also print the results as one JSON object, in the last line of stdout
    #[arg(long)]
    pub(super) json: bool,
}
