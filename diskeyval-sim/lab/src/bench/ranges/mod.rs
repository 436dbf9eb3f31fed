//! `bench ranges`: measures scans, counts and appends, and what watches and backups cost writes.

mod scans;
mod transactions;
mod writes;

use std::fmt;
use std::time::Duration;

use clap::ValueEnum;
use diskeyval::bench::load::lead;
use diskeyval::bench::row::Row;
use diskeyval::bench::{drive, progress, seconds};
use diskeyval::exit::Failure;
use diskeyval_mio::Cluster;

use super::taken::Taken;

/// Measure scans, watches, backups, counts and appends
///
/// All nodes of a cluster are in this process, over loopback and mutual TLS, and keep their data in
/// memory. Two cases are measured by turns in the same cluster, and compared.
///
/// Scans: 100,000 keys are read, by pages of `scan` and by `range` of a view, and from a `BTreeMap`
/// with the same keys. The read barrier is measured alone, and subtracted.
///
/// Watches: writes to 100,000 keys, without watches, and while 1,000 threads watch one key each.
///
/// Backups: writes to a million keys, with and without backups of all of them one after the other.
///
/// Counts: batches of 1,000 `check_count` over a thousand keys, and over a million.
///
/// Appends: threads that call `set` with new keys, `append`, a transaction that only adds to one
/// counter, and a transaction that reads and sets a key of its own. Calls of a function beyond the
/// first count as conflicts.
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Examples:
  cargo lab bench ranges
  cargo lab bench ranges --what backups --rounds 9 --json"
)]
pub(crate) struct RangesArgs {
    /// What is measured
    #[arg(
        long,
        value_name = "WHAT,…",
        value_delimiter = ',',
        default_value = "scans,watches,backups,counts,appends"
    )]
    what: Vec<What>,

    /// How often everything is measured
    #[arg(
        long,
        value_name = "N",
        default_value_t = 5,
        value_parser = clap::value_parser!(u16).range(1..)
    )]
    rounds: u16,

    /// How many nodes the cluster has
    #[arg(
        long,
        value_name = "N",
        default_value_t = 3,
        value_parser = clap::value_parser!(u8).range(1..=7)
    )]
    nodes: u8,

    /// How many writes are in flight
    #[arg(
        long,
        value_name = "N",
        default_value_t = 64,
        value_parser = clap::value_parser!(u16).range(1..=4096)
    )]
    in_flight: u16,

    /// How long writes are measured in each case
    #[arg(long, value_name = "SECONDS", default_value = "2", value_parser = seconds)]
    seconds: Duration,

    /// Print every figure as one JSON object a line, and the table on stderr
    #[arg(long)]
    json: bool,
}

/// What is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum What {
    /// Scans, compared with a `BTreeMap`
    Scans,
    /// Writes with and without watches
    Watches,
    /// Writes with and without backups
    Backups,
    /// `check_count` over few and many keys
    Counts,
    /// Appends beside plain writes, and transactions that only add
    Appends,
}

impl What {
    fn keys(self) -> u64 {
        match self {
            What::Scans | What::Watches => 100_000,
            What::Backups | What::Counts => 1_000_000,
            What::Appends => 0,
        }
    }
}

impl fmt::Display for What {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            What::Scans => "scans",
            What::Watches => "watches",
            What::Backups => "backups",
            What::Counts => "counts",
            What::Appends => "appends",
        })
    }
}

pub(super) fn run(args: &RangesArgs) -> Result<(), Failure> {
    let mut taken = Taken::new(args.json);
    for &what in &args.what {
        let failed = |error| Failure::failed(format!("{what}: {error}"));
        progress(format_args!("{what}: {} keys are written", what.keys()));
        let cluster = Cluster::dev(args.nodes.into()).map_err(Failure::failed)?;
        let leader = lead(&cluster).map_err(failed)?;
        drive::fill(leader, what.keys()).map_err(failed)?;
        for round in 0..args.rounds {
            progress(format_args!("round {} of {}: {what}", round + 1, args.rounds));
            let rows = match what {
                What::Scans => scans::measure(leader, round).map_err(failed)?,
                What::Watches | What::Backups => writes::measure(what, args, leader, round)?,
                What::Counts => transactions::measure_counts(leader, round).map_err(failed)?,
                What::Appends => {
                    transactions::measure_appends(args, leader, round).map_err(failed)?
                }
            };
            taken.add(rows)?;
        }
        let compared = match what {
            What::Scans => scans::compared(&taken),
            What::Watches | What::Backups => writes::compared(what, &taken),
            What::Counts => transactions::compare_counts(&taken),
            What::Appends => transactions::compare_appends(&taken),
        };
        taken.add(compared)?;
        cluster.end();
    }
    taken.finish()
}

/// Returns a figure that compares two cases.
fn comparison(cases: &str, metric: &str, unit: &str, value: Option<f64>) -> Option<Row> {
    value.map(|value| Row::ours(cases, metric, unit, 0, Some(value)))
}
