//! `bench load`: measures the speed of a cluster on this machine, also compared with other
//! programs.
//!
//! The other benchmarks are in the laboratory, and use the public modules.

mod beside;
pub mod drive;
pub mod load;
pub mod memory;
mod outside;
mod own_loop;
pub mod place;
pub mod report;
pub mod row;

use std::io::{self, Write};
use std::path::PathBuf;
use std::time::Duration;

use clap::{Subcommand, ValueEnum};

use self::beside::Beside;
use self::load::{Case, Measured, Recorders};
use self::report::Report;
use self::row::OURS;
use crate::exit::Failure;

/// Another way to run each case in this process, with its name in the results.
pub type Rival = (&'static str, fn(&Case<'_>) -> Result<Measured, Failure>);

/// Run benchmarks on this machine
#[derive(Debug, clap::Args)]
pub struct BenchArgs {
    #[command(subcommand)]
    what: What,
}

#[derive(Debug, Subcommand)]
enum What {
    Load(LoadArgs),
}

/// Measure the throughput and latency of writes and reads
///
/// Each case starts a new cluster in this process, over loopback and mutual TLS. It is memory-only,
/// or durable with --data. The load is a closed loop through the leader: --in-flight operations are
/// in progress at any time, and each one that ends starts the next. Keys have 16 bytes and are
/// chosen at random. Every key exists, and reads are linearizable.
///
/// The table also shows the memory that each key takes on a node, with the log and the history of
/// updates.
///
/// For durable nodes, the table also shows the writes per fsync of the leader, and the bytes
/// written to disk per byte of key and value.
///
/// Other load on the machine distorts the results. To compare programs, measure them in alternation
/// with --beside: in each round, the shell runs COMMAND, which prints one JSON object per result,
/// each on its own line:
///   {"peer":"etcd","case":"tls-put-c64","metric":"ops","unit":"1/s","run":0,"value":6400.0}
/// Cases with the same name are compared. If there are none, cases with the same ending are
/// (-put-c64).
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Examples:
  diskeyval bench load
  diskeyval bench load --in-flight 64 --seconds 5
  diskeyval bench load --data /mnt/disk --ops put
  diskeyval bench load --json --beside 'etcd=./etcd.sh tls-tmpfs /dev/shm/etcd 1.5 put,get \
                  1,64,256'"
)]
pub struct LoadArgs {
    /// Duration of each case in seconds
    #[arg(long, value_name = "SECONDS", default_value = "1.5", value_parser = seconds)]
    seconds: Duration,

    /// Number of operations in flight; each number is a case
    #[arg(long, value_name = "N,…", value_delimiter = ',', default_value = "1,64,256",
        value_parser = clap::value_parser!(u16).range(1..=4096))]
    in_flight: Vec<u16>,

    /// Number of repetitions of all cases
    #[arg(
        long,
        value_name = "N",
        default_value_t = 3,
        value_parser = clap::value_parser!(u16).range(1..)
    )]
    rounds: u16,

    /// Number of nodes in the cluster
    #[arg(
        long,
        value_name = "N",
        default_value_t = 3,
        value_parser = clap::value_parser!(u8).range(1..=7)
    )]
    nodes: u8,

    /// Number of keys, all of which exist before the measurement
    #[arg(long, value_name = "N", default_value_t = 100_000,
        value_parser = clap::value_parser!(u64).range(1..=100_000_000))]
    keys: u64,

    /// Size of each value in bytes
    #[arg(long, value_name = "BYTES", default_value_t = drive::VALUE)]
    value_size: u16,

    /// Run durable nodes with directories below DIR, which are deleted afterwards
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,

    /// Operations to measure
    #[arg(long, value_name = "OP,…", value_delimiter = ',', default_value = "put,get")]
    ops: Vec<Op>,

    /// Send the operations through a client outside the cluster, which is connected to the leader
    #[arg(long)]
    client: bool,

    /// How the load waits for the end of an operation
    #[arg(long, value_enum, default_value_t = By::Calls)]
    by: By,

    /// Print each result as a JSON object on its own line, and the tables on stderr
    #[arg(long)]
    json: bool,

    /// Also measure without the flight recorder, and with a full recording below DIR, in
    /// alternation, and compare
    #[arg(long, value_name = "DIR")]
    recorders: Option<PathBuf>,

    /// Run another benchmark command in each round, and compare; can be given several times
    #[arg(long, value_name = "NAME=COMMAND")]
    beside: Vec<Beside>,
}

/// The measured operations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Op {
    /// Writes
    Put,
    /// Linearizable reads
    Get,
    /// Reads by lease
    Lease,
    /// Batches of 100 writes
    Batch,
}

/// How the load waits for the end of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum By {
    /// A callback starts the next one (`Pending::on_complete`)
    Calls,
    /// A callback on the thread of the node starts the next one (`Pending::on_complete_inline`)
    Inline,
    /// One thread waits for the oldest and starts the next one (`Pending::wait`)
    Waits,
    /// One thread per operation in flight, with blocking calls (`Node::set`)
    Threads,
    /// The thread that starts the operations also runs the leader (`Node::with_driver`)
    Loop,
}

impl Op {
    fn name(self) -> &'static str {
        match self {
            Op::Put => "put",
            Op::Get => "get",
            Op::Lease => "lease",
            Op::Batch => "batch",
        }
    }
}

pub(crate) fn run(args: &BenchArgs) -> Result<(), Failure> {
    let What::Load(load) = &args.what;
    run_load(load, None)
}

/// Measures all cases, in alternation with the rival if there is one.
pub fn run_load(args: &LoadArgs, rival: Option<Rival>) -> Result<(), Failure> {
    if args.by == By::Loop && args.client {
        return Err(Failure::input(
            "--by loop runs the leader in the thread of the load, but --client is outside the \
             cluster: leave out one of them",
        ));
    }
    let mut report = Report::default();
    for round in 0..args.rounds {
        for &op in &args.ops {
            for &in_flight in &args.in_flight {
                let case = Case {
                    op,
                    in_flight: usize::from(in_flight),
                    by: args.by,
                    nodes: usize::from(args.nodes),
                    keys: args.keys,
                    value: args.value_size,
                    span: args.seconds,
                    data: args.data.as_deref(),
                    is_remote: args.client,
                    recorders: Recorders::Flight,
                };
                progress(format_args!("round {} of {}: {case}", round + 1, args.rounds));
                let rows = load::measure(&case)?.rows(OURS, &case, round);
                report.add_ours(round, rows, args.json)?;
                if let Some(dir) = &args.recorders {
                    let dir = place::below(dir)?;
                    for (name, recorders) in [
                        ("no-recorder", Recorders::None),
                        ("full-recording", Recorders::Full(dir.path())),
                    ] {
                        let case = Case { recorders, ..case };
                        report.add(
                            round,
                            name,
                            load::measure(&case)?.rows(name, &case, round),
                            args.json,
                        )?;
                    }
                }
                if let Some((name, measure)) = rival {
                    report.add(round, name, measure(&case)?.rows(name, &case, round), args.json)?;
                }
            }
        }
        for beside in &args.beside {
            progress(format_args!("round {} of {}: {}", round + 1, args.rounds, beside.name));
            report.add(round, &beside.name, beside.run()?, args.json)?;
        }
    }
    report.finish(args.json)
}

/// Prints the progress to stderr, if that is a terminal.
pub fn progress(what: std::fmt::Arguments<'_>) {
    if io::IsTerminal::is_terminal(&io::stderr()) {
        let _ = writeln!(io::stderr(), "{what}");
    }
}

pub fn seconds(given: &str) -> Result<Duration, String> {
    let number: f64 = given.parse().map_err(|_| "expected a number of seconds, for example 1.5")?;
    let span = Duration::try_from_secs_f64(number).map_err(|error| error.to_string())?;
    if span.is_zero() { Err("the duration must be greater than 0".into()) } else { Ok(span) }
}
