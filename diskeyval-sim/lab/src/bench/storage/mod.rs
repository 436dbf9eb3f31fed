//! `bench storage`: measures how fast a node restarts, and what a snapshot costs during writes.
//!
//! Each measurement is a separate process, since the largest memory use is only known for a whole
//! process.

mod child;
mod recovery;
mod writes;

use std::path::PathBuf;
use std::time::Duration;

use clap::ValueEnum;
use diskeyval::bench::place::below;
use diskeyval::bench::report::print_rows;
use diskeyval::bench::row::Row;
use diskeyval::bench::{progress, seconds};
use diskeyval::exit::Failure;

use self::child::Child;
use super::taken::Taken;

/// Measure restarts and snapshots of durable nodes
///
/// Recovery: restarts a node whose directory has a snapshot of --keys keys and a log with a quarter
/// as many writes after it. The results are the times until all of it was read (open) and until the
/// first write succeeded (serving). The files are in the page cache.
///
/// Snapshots: a cluster of --nodes nodes in one process, over loopback and mutual TLS, has --keys
/// keys. Then --in-flight writes to random keys are in progress for --seconds. In alternation,
/// every node writes a snapshot during that time (storage-snapshot), or none does (storage-quiet).
/// Each measurement has a new process and a new cluster.
///
/// Keys have 16 bytes, values 100. All files below --data are deleted afterwards.
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Examples:
  cargo lab bench storage
  cargo lab bench storage --data /mnt/disk --nodes 1 --json"
)]
pub(crate) struct StorageArgs {
    /// A directory on the disk to measure [default: the directory for temporary files]
    #[arg(long, value_name = "DIR")]
    data: Option<PathBuf>,

    /// Number of keys
    #[arg(long, value_name = "N", default_value_t = 1_000_000,
        value_parser = clap::value_parser!(u64).range(1_000..=100_000_000))]
    keys: u64,

    /// Number of repetitions
    #[arg(
        long,
        value_name = "N",
        default_value_t = 5,
        value_parser = clap::value_parser!(u16).range(1..)
    )]
    rounds: u16,

    /// Number of nodes in the cluster that writes snapshots
    #[arg(
        long,
        value_name = "N",
        default_value_t = 3,
        value_parser = clap::value_parser!(u8).range(1..=7)
    )]
    nodes: u8,

    /// Number of writes in flight
    #[arg(
        long,
        value_name = "N",
        default_value_t = 64,
        value_parser = clap::value_parser!(u16).range(1..=4096)
    )]
    in_flight: u16,

    /// Duration of the writes in seconds, long enough for a snapshot
    #[arg(long, value_name = "SECONDS", default_value = "15", value_parser = seconds)]
    seconds: Duration,

    /// What to measure
    #[arg(
        long,
        value_name = "WHAT,…",
        value_delimiter = ',',
        default_value = "recovery,snapshots"
    )]
    what: Vec<What>,

    /// Print each result as a JSON object on its own line, and the table on stderr
    #[arg(long)]
    json: bool,

    /// The task of a child process
    #[arg(long, value_name = "PART", hide = true, requires = "data")]
    child: Option<Part>,
}

/// What is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum What {
    /// Time to restart a node
    Recovery,
    /// Cost of a snapshot during writes
    Snapshots,
}

/// The task of a child process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Part {
    /// Writes the files for the restarts
    Fill,
    /// Restarts a node with them
    Recover,
    /// Writes without a snapshot
    Quiet,
    /// Writes with a snapshot
    Snapshot,
}

impl Part {
    fn case(self) -> &'static str {
        match self {
            Part::Fill => "storage-fill",
            Part::Recover => "storage-recover",
            Part::Quiet => "storage-quiet",
            Part::Snapshot => "storage-snapshot",
        }
    }
}

pub(super) fn run(args: &StorageArgs) -> Result<(), Failure> {
    if let (Some(part), Some(data)) = (args.child, &args.data) {
        let rows = match part {
            Part::Fill => recovery::fill(data, args.keys),
            Part::Recover => recovery::recover(data, args.keys),
            Part::Quiet => writes::run(part, args, data),
            Part::Snapshot => writes::run(part, args, data),
        };
        return print_rows(&rows?, true);
    }
    let parent = args.data.clone().unwrap_or_else(std::env::temp_dir);
    let mut taken = Taken::new(args.json);
    if args.what.contains(&What::Recovery) {
        // All rounds recover from the same files.
        let place = below(&parent)?;
        progress(format_args!("writing {} keys", args.keys));
        taken.add(Child::new(Part::Fill, args, &place).run(0)?)?;
        for round in 0..args.rounds {
            progress(format_args!("round {} of {}: restart", round + 1, args.rounds));
            taken.add(Child::new(Part::Recover, args, &place).run(round)?)?;
        }
    }
    if args.what.contains(&What::Snapshots) {
        for round in 0..args.rounds {
            progress(format_args!(
                "round {} of {}: writes without a snapshot",
                round + 1,
                args.rounds
            ));
            taken.add(Child::new(Part::Quiet, args, &below(&parent)?).run(round)?)?;
            progress(format_args!(
                "round {} of {}: writes with a snapshot",
                round + 1,
                args.rounds
            ));
            taken.add(Child::new(Part::Snapshot, args, &below(&parent)?).run(round)?)?;
        }
    }
    let compared = compared(&taken);
    taken.add(compared)?;
    taken.finish()
}

/// Returns the cost of a snapshot: the medians of both cases, compared.
fn compared(taken: &Taken) -> Vec<Row> {
    let both = |metric| taken.both(Part::Snapshot.case(), Part::Quiet.case(), metric);
    let gap = both("longest-gap").map(|(with, without)| with - without);
    let ratio = |metric| both(metric).map(|(with, without)| with / without);
    let case = "storage-snapshot/storage-quiet";
    let row =
        |metric, unit, value: Option<f64>| value.map(|v| Row::ours(case, metric, unit, 0, Some(v)));
    let rows = [
        row("longest-gap-more", "ms", gap),
        row("ops-ratio", "x", ratio("ops")),
        row("p99-ratio", "x", ratio("p99")),
        row("peak-memory-ratio", "x", ratio("peak-memory")),
    ];
    rows.into_iter().flatten().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_a_snapshot_costs_is_the_distance_of_the_medians() {
        let mut taken = Taken::default();
        for (round, quiet, snapshot) in [(0, 5.0, 9.0), (1, 6.0, 40.0), (2, 7.0, 10.0)] {
            let row =
                |part: Part, value| Row::ours(part.case(), "longest-gap", "ms", round, Some(value));
            taken.add(vec![row(Part::Quiet, quiet), row(Part::Snapshot, snapshot)]).expect("kept");
        }
        let compared = compared(&taken);
        assert_eq!(compared.len(), 1, "nothing else was measured");
        assert_eq!(
            (compared[0].metric.as_str(), compared[0].value),
            ("longest-gap-more", Some(4.0))
        );
    }
}
