//! `bench wide`: times many calls at a size N and at ten times that, to find those that grow faster
//! than their input.

mod cases;
mod run;
mod setups;

use std::io::{self, Write};
use std::path::PathBuf;

use clap::ValueEnum;
use diskeyval::bench::report::cannot_print;
use diskeyval::exit::Failure;

use cases::{GROUPS, Group};
use run::{Run, Timed};
use setups::Setup;

type Outcome<T = ()> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// A higher growth is marked. 10 is linear.
const MAX_GROWTH: f64 = 15.0;

/// Time many calls at a size N and at 10 N, and mark those that grow more than 15 times
///
/// Each group of cases gets new nodes for each size. They are in this process, and keep their data
/// in memory. The times are processor time in milliseconds, of all nodes and their caller; for the
/// Redis port, of the server alone. `wait` is the most processor time that has passed at 10 N while
/// one request waited for the loop of the node.
#[derive(Debug, clap::Args)]
#[command(after_help = "\
Examples:
  cargo lab bench wide
  cargo lab bench wide --through client,observer --groups locks,watches --rounds 5
  cargo lab bench wide --through redis --redis-server valkey-server")]
pub(crate) struct WideArgs {
    /// Who makes the calls [default: all]
    #[arg(long, value_name = "SETUP,…", value_delimiter = ',')]
    through: Vec<Setup>,

    /// The groups of cases [default: all]
    #[arg(
        long,
        value_name = "GROUP,…",
        value_delimiter = ',',
        value_parser = Vec::from_iter(GROUPS.iter().map(|group| group.name))
    )]
    groups: Vec<String>,

    /// How often everything is measured. The least time counts
    #[arg(
        long,
        value_name = "N",
        default_value_t = 1,
        value_parser = clap::value_parser!(u16).range(1..)
    )]
    rounds: u16,

    /// Also time the cases of the Redis port with this server, at 10 N
    #[arg(long, value_name = "PROGRAM")]
    redis_server: Option<PathBuf>,
}

pub(super) fn run(args: &WideArgs) -> Result<(), Failure> {
    let print = |line: String| writeln!(io::stdout(), "{}", line.trim_end()).map_err(cannot_print);
    let setups = if args.through.is_empty() { Setup::value_variants() } else { &args.through };
    let is_named = |group: &&Group| {
        args.groups.is_empty() || args.groups.iter().any(|name| name == group.name)
    };
    let other = if args.redis_server.is_some() { "   other  ratio" } else { "" };
    print(format!(
        "{:48} {:>8} {:>8} {:>7} {:>7}{other}",
        "", "at N", "at 10 N", "growth", "wait"
    ))?;
    for setup in setups {
        for group in GROUPS
            .iter()
            .filter(is_named)
            .filter(|group| group.is_for_redis == (*setup == Setup::Redis))
        {
            let title = format!("{setup}, {}, N = {}", group.name, group.n);
            print(format!("-- {title}"))?;
            let rows = rows(args, *setup, group)
                .map_err(|error| Failure::failed(format!("{title}: {error}")))?;
            rows.into_iter().try_for_each(print)?;
        }
    }
    Ok(())
}

fn rows(args: &WideArgs, setup: Setup, group: &Group) -> Outcome<Vec<String>> {
    let measure = |n, server| -> Outcome<Vec<Timed>> {
        let mut least = Vec::<Timed>::new();
        for _ in 0..args.rounds {
            let mut run = Run::new(setup.start(server)?, n);
            (group.cases)(&mut run)?;
            let mut earlier = least.into_iter();
            least = run.finish().into_iter().map(|timed| timed.least(earlier.next())).collect();
        }
        Ok(least)
    };
    let (small, large) = (measure(group.n, None)?, measure(10 * group.n, None)?);
    let server = args.redis_server.as_deref().filter(|_| group.is_for_redis);
    let mut others =
        server.map_or(Ok(Vec::new()), |server| measure(10 * group.n, Some(server)))?.into_iter();
    let row = |(small, Timed { name, ms, wait_ms }): (Timed, Timed)| {
        let growth = ms / small.ms;
        let mark = if growth > MAX_GROWTH { '!' } else { ' ' };
        let other = others.next().map(|other| format!("{:8.1} {:6.1}", other.ms, ms / other.ms));
        format!(
            "{name:48} {:8.1} {ms:8.1} {growth:7.1}{mark}{wait_ms:7.0}{}",
            small.ms,
            other.unwrap_or_default()
        )
    };
    Ok(small.into_iter().zip(large).map(row).collect())
}
