//! The options of `demo`.

use std::path::PathBuf;

use clap::Args;
use clap::value_parser;

/// Run a cluster under load while its nodes fail, and check that no write is lost
///
/// Starts each node in its own process, on loopback and with mutual TLS. Clients on all nodes set,
/// get, delete and compare-and-set keys. Meanwhile the leader fails again and again: its process is
/// suspended (frozen), its connections are closed (cut off), or they carry no data (silenced).
/// Nodes with a directory are also killed with SIGKILL, one or all at once, and restarted. On
/// Windows, no process is suspended.
///
/// At the end, all answers and events are checked: no write may be lost or applied twice, and no
/// read may be stale. Certificates and keys are never written to a disk.
#[derive(Debug, Args)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Examples:
  diskeyval demo
  diskeyval demo --seconds 30 --history history.jsonl
  diskeyval demo --seconds 60 --data data          then read the log with `diskeyval wal dump \
                  data/node-1`
  diskeyval demo --seconds 30 --record recorded    then open recorded/timeline.html
  diskeyval demo --nodes 5 --clients 64 --disturb-every 2 --json
  diskeyval demo --seconds 300 --kills --disturb-every 1 --disturb-for 300
  diskeyval demo --seconds 120 --memory --kills           a rolling restart of memory-only nodes

In a clone of the repository, `cargo demo` has more scenarios.

Exit codes:
  0  no violation found
  1  a violation or an error: the report describes it
  2  invalid arguments
SIGINT or SIGTERM ends the run early and prints the report so far. A second Ctrl-C ends the \
                  process at once."
)]
pub struct DemoArgs {
    /// Number of nodes (3 to 7). Three is the least that tolerates the loss of one
    #[arg(
        long,
        value_name = "N",
        default_value_t = 3,
        value_parser = value_parser!(u8).range(3..=7)
    )]
    pub nodes: u8,

    /// Duration of the load in seconds
    #[arg(
        long,
        value_name = "S",
        default_value_t = 10,
        value_parser = value_parser!(u32).range(1..=3600)
    )]
    pub(super) seconds: u32,

    /// Number of clients, spread over all nodes
    #[arg(
        long,
        value_name = "N",
        default_value_t = 16,
        value_parser = value_parser!(u16).range(1..=256)
    )]
    pub clients: u16,

    /// Seconds from one fault to the next, which starts only after the last one has ended; 0
    /// disables faults
    #[arg(
        long,
        value_name = "S",
        default_value_t = 3,
        value_parser = value_parser!(u32).range(0..=3600)
    )]
    pub(super) disturb_every: u32,

    /// Duration of a fault in milliseconds. From 2000 on, calls on the affected node time out: they
    /// fail or end as unknown
    #[arg(
        long,
        value_name = "MS",
        default_value_t = 1200,
        value_parser = value_parser!(u32).range(1..=60_000)
    )]
    pub(super) disturb_for: u32,

    /// Cause no faults except SIGKILL of a random node. With `--memory`, only while all nodes are
    /// admitted
    #[arg(long)]
    pub(super) kills: bool,

    /// Run memory-only nodes. They are killed only with `--kills`
    #[arg(long, conflicts_with = "data")]
    pub(super) memory: bool,

    /// Keep the data of the nodes in subdirectories of DIR, which must be missing or empty.
    /// `diskeyval wal` reads them
    #[arg(long, value_name = "DIR")]
    pub(super) data: Option<PathBuf>,

    /// Record the nodes in both ways in DIR, which must be missing or empty. Then show the
    /// timeline, and replay each process
    #[arg(long, value_name = "DIR")]
    pub(super) record: Option<PathBuf>,

    /// Write the history of all operations and events to FILE, for `sim check`
    #[arg(long, value_name = "FILE")]
    pub history: Option<PathBuf>,

    /// Also print the results as one JSON object, in the last line of stdout
    #[arg(long)]
    pub(super) json: bool,
}
