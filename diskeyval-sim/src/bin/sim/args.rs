//! The command line.

use core::ops::Range;
use core::time::Duration;
use std::path::PathBuf;

use clap::{ArgGroup, Parser, Subcommand};
use diskeyval_sim::draw::Wishes;
use diskeyval_sim::faults::{Fault, parse_list};
use diskeyval_sim::internal::draw::kinds::{Seed, split_kind};
use diskeyval_sim::internal::linear::Budget;
use diskeyval_sim::plan::text::{parse_span, write_span};

/// The simulator of diskeyval: runs real engines in a simulated environment and checks every step.
#[derive(Parser)]
#[command(name = "sim", version, after_help = EXAMPLES)]
pub(crate) struct Args {
    #[command(subcommand)]
    pub(crate) command: Command,
}

const EXAMPLES: &str = "\
Examples:
  sim run --seed 7                          one run, generated from a seed
  sim run --seed 7 --html run.html          the same, as a picture for a browser
  sim hunt --seeds 0..2000                  many runs, on all cores
  sim explore                               all runs of small clusters with few faults
  sim shrink --seed 7 --out small.schedule  shrink a seed that fails
  sim replay small.schedule --trace -       replay it with a trace of all events
  sim costs                                 what callers meet when a node crashes or a disk hangs
  sim images                                crash a node at every disk operation of a run
  sim rot                                   corrupt every byte of a node's files in turn
  sim check history.jsonl                   check a recorded history
  sim mutants                               count the deliberate bugs that the simulator finds

Exit codes: 0 no rule is violated, 1 a rule is violated, 2 invalid arguments or an invalid file,
3 no violation was found, but `explore` or `check` used up a budget";

#[derive(Subcommand)]
pub(crate) enum Command {
    /// Run one seed: a fault phase, then a recovery phase in which a majority must make progress.
    #[command(after_help = RUN_HELP)]
    Run(RunArgs),
    /// Run many seeds, on several threads.
    #[command(after_help = HUNT_HELP)]
    Hunt(HuntArgs),
    /// Visit all runs of a small cluster in which at most a few steps are changed by a fault.
    #[command(after_help = EXPLORE_HELP)]
    Explore(ExploreArgs),
    /// Shrink a seed that fails to a schedule file that is as small as possible.
    #[command(after_help = SHRINK_HELP)]
    Shrink(ShrinkArgs),
    /// Run a schedule file.
    #[command(after_help = REPLAY_HELP)]
    Replay(ReplayArgs),
    /// Check a recorded history: is it linearizable, and was nothing lost, duplicated or stale?
    ///
    /// A history has one JSON object a line. The report goes to standard output.
    #[command(after_help = CHECK_HELP)]
    Check(CheckArgs),
    /// Measure what ordinary faults cost the callers of a cluster, and print the table.
    #[command(after_help = COSTS_HELP)]
    Costs(CostsArgs),
    /// Crash a node at every operation of its disk, in every way, and check what it recovers.
    #[command(after_help = IMAGES_HELP)]
    Images(ImagesArgs),
    /// Corrupt every byte of a node's files in turn, and check what the node does.
    #[command(after_help = ROT_HELP)]
    Rot(RotArgs),
    /// Build the core with deliberate errors (mutants), and count how many of them are found.
    #[command(after_help = MUTANTS_HELP)]
    Mutants(MutantsArgs),
}

const RUN_HELP: &str = "\
Examples:
  sim run --seed 7
  sim run --seed 7 --nodes 3 --time 20s --faults crash,partition --trace -
  sim run --seed 7 --history history.jsonl && sim check history.jsonl
  sim run --seed 7 --plan > seven.schedule
  sim run --faults help
The same seed and options are the same run, event by event: the digest says so.";

const COSTS_HELP: &str = "\
Examples:
  sim costs                                 the table of the manual
  sim costs --seeds 100..120 --only disk    some of its rows, with other seeds
  sim costs --seeds 7..8 --only 'rolling restart' --plan
Each cell has the worst of all seeds.";

#[derive(clap::Args)]
pub(crate) struct CostsArgs {
    /// The seeds; those of the manual otherwise.
    #[arg(long, value_name = "A..B", value_parser = parse_seeds)]
    pub(crate) seeds: Option<Seeds>,
    /// Run only the rows whose cluster, event and node contain this text.
    #[arg(long, value_name = "TEXT", default_value = "")]
    pub(crate) only: String,
    /// Print the schedule of the first of these rows and seeds, for `sim replay`, and run nothing.
    #[arg(long)]
    pub(crate) plan: bool,
}

const EXPLORE_HELP: &str = "\
Examples:
  sim explore                                  all ready-made scopes, with one move
  sim explore election --moves 2
  sim explore mine.schedule --out found.schedule
Scopes: election, leader-change, failover, membership, lease-read, follower-read, follower-write,
expiring-lock, moving-client, upgrade, reset-node, snapshot, discovery-founding,
discovery-in-memory, discovery-replacing.
A move changes one step: a message is late or lost, a disk or a timer is late, a node crashes.
Exit code 3: no violation was found, but a budget was used up.";

#[derive(clap::Args)]
pub(crate) struct ExploreArgs {
    /// Names of ready-made scopes, or schedule files; all ready-made scopes otherwise.
    #[arg(value_name = "SCOPE")]
    pub(crate) scopes: Vec<String>,
    /// The most moves in one run. Each one more takes some hundred times as long.
    #[arg(
        long,
        value_name = "N",
        default_value_t = 1,
        value_parser = clap::value_parser!(u32).range(0..=100)
    )]
    pub(crate) moves: u32,
    /// Runs with at most this many moves have a recovery phase, which checks progress.
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub(crate) recovering: u32,
    /// Give up a scope after this many states.
    #[arg(long, value_name = "N")]
    pub(crate) states: Option<u64>,
    /// Give up a scope if the hashes of its states take this many MiB.
    #[arg(long, value_name = "MIB", default_value_t = 1024)]
    pub(crate) memory: u64,
    /// Write the schedule of a violation to this file, instead of printing it.
    #[arg(long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    /// The number of threads; one for each core otherwise.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    pub(crate) jobs: Option<u16>,
}

const SHRINK_HELP: &str = "\
Examples:
  sim shrink --seed 7 --out small.schedule
  sim shrink --seed 7 --nodes 3 --faults crash    use the options with which the seed failed
  sim shrink --file large.schedule --out small.schedule
What comes out breaks the same rule as what went in. It is written with what it breaks at its top.";

const REPLAY_HELP: &str = "\
Examples:
  sim replay small.schedule
  sim replay small.schedule --trace trace.txt --html run.html
Schedules are written by `sim shrink` and `sim run --plan`, or by hand.";

const HUNT_HELP: &str = "\
Examples:
  sim hunt --seeds 0..2000
  sim hunt --seeds 5000.. --time-limit 10m    as many seeds as fit into ten minutes
  sim hunt --seeds discovery:0..500           only runs of one kind: load, programs, discovery, \
                         pressure, stops, init, ranges or returns
The last lines are a table of the events that the runs have reached, and a list of those that none \
                         has reached.
Only a violation fails a hunt, unless you add --require-coverage.";

const CHECK_HELP: &str = "\
Examples:
  sim check history.jsonl
  zcat history.jsonl.gz | sim check -

Exit codes:
  0  no violation
  1  a violation
  2  invalid arguments or an invalid history
  3  no violation found, but some keys are undecided: use more --steps";

const MUTANTS_HELP: &str = "\
Examples:
  sim mutants
  sim mutants --only no-read-round --trace trace.txt
  sim mutants --recorded --search-for 20s
  sim mutants --only silence-shrinks --seeds discovery:0..10000
Each mutant is a wrong behaviour with a name, compiled into the core by its feature `mutants`. \
                            `cargo sim` has that
feature; without it, this command builds itself again from its sources.
A hint is the case that found a mutant last. If it misses, --recorded searches on: first in cases \
                            of its kind (seeds,
values of the schedule's noise, crash states or corruption), then in all other kinds. Only a \
                            mutant that survives fails.
--renew replaces such a hint by an exact schedule where it can, which a change of timing does not \
                            make stale.";

const IMAGES_HELP: &str = "\
Examples:
  sim images                 all of them
  sim images --every 20      a slice
  sim images --only 12345    one of them, in words
The same images have the same numbers on every machine, and with any number of threads.";

const ROT_HELP: &str = "\
Examples:
  sim rot                    one bit of every byte
  sim rot --bits             all of them
  sim rot --every 20         a slice
  sim rot --only 12345       one case, in words
The same cases have the same numbers with the same --bits and --running.";

/// Options that are not drawn from the seed.
#[derive(clap::Args, Clone)]
pub(crate) struct WishArgs {
    /// The number of nodes, 1 to 7; drawn from the seed otherwise.
    #[arg(long, value_name = "N", value_parser = parse_nodes)]
    pub(crate) nodes: Option<usize>,
    /// The length of the fault phase, in simulated time: 20s, 1.5s, 800ms; drawn otherwise.
    #[arg(long, value_name = "SPAN", value_parser = parse_time)]
    pub(crate) time: Option<Duration>,
    /// The kinds of faults: names with commas, `all`, `none`, or `help` for the list; drawn
    /// otherwise.
    #[arg(long, value_name = "LIST")]
    pub(crate) faults: Option<String>,
}

#[derive(clap::Args)]
pub(crate) struct RunArgs {
    /// The seed that determines the run: a number, or a kind of run and a number, as in
    /// `discovery:7`.
    #[arg(
        long,
        value_name = "N",
        allow_negative_numbers = true,
        value_parser = parse_seed,
        default_value_t = 0
    )]
    pub(crate) seed: u64,
    #[command(flatten)]
    pub(crate) wishes: WishArgs,
    #[command(flatten)]
    pub(crate) look: LookArgs,
    /// Print the plan as a schedule file, and do not run it.
    #[arg(long)]
    pub(crate) plan: bool,
}

/// The files that are written about a run.
#[derive(clap::Args)]
pub(crate) struct LookArgs {
    /// Write every event, one a line; `-` is standard output.
    #[arg(long, value_name = "FILE")]
    pub(crate) trace: Option<PathBuf>,
    /// Write the requests and answers of all clients, for `sim check`.
    #[arg(long, value_name = "FILE")]
    pub(crate) history: Option<PathBuf>,
    /// Write an HTML page that shows the run.
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
}

#[derive(clap::Args)]
pub(crate) struct HuntArgs {
    /// The seeds; the last one is not included. `A..` has no end, for use with --time-limit.
    #[arg(long, value_name = "A..B", value_parser = parse_seeds, default_value = "0..2000")]
    pub(crate) seeds: Seeds,
    #[command(flatten)]
    pub(crate) wishes: WishArgs,
    /// The number of threads; one for each core otherwise.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    pub(crate) jobs: Option<u16>,
    /// Start no more seeds after this real time: 300s, 5m, 1h.
    #[arg(long, value_name = "SPAN", value_parser = parse_limit)]
    pub(crate) time_limit: Option<Duration>,
    /// Stop after this many seeds that fail.
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub(crate) failures: usize,
    /// Also fail if an expected event was never reached. The rarest events need several thousand
    /// seeds.
    #[arg(long, conflicts_with_all = ["nodes", "time", "faults"])]
    pub(crate) require_coverage: bool,
}

#[derive(clap::Args)]
#[command(group = ArgGroup::new("what").required(true).args(["seed", "file"]))]
pub(crate) struct ShrinkArgs {
    /// The seed that fails.
    #[arg(long, value_name = "N", allow_negative_numbers = true, value_parser = parse_seed)]
    pub(crate) seed: Option<u64>,
    /// A schedule file that fails, instead of a seed.
    #[arg(long, conflicts_with_all = ["nodes", "time", "faults"], value_name = "FILE")]
    pub(crate) file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) wishes: WishArgs,
    /// Where to write the schedule; standard output otherwise.
    #[arg(long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    /// Try at most this many schedules.
    #[arg(long, value_name = "N", default_value_t = 3000)]
    pub(crate) tries: u64,
}

#[derive(clap::Args)]
pub(crate) struct ReplayArgs {
    /// The schedule file.
    pub(crate) file: PathBuf,
    #[command(flatten)]
    pub(crate) look: LookArgs,
}

#[derive(clap::Args)]
pub(crate) struct CheckArgs {
    /// The history; `-` is standard input.
    pub(crate) file: PathBuf,
    /// The number of search steps for a key before it is reported as undecided.
    #[arg(long, value_name = "N", default_value_t = Budget::default().steps)]
    pub(crate) steps: u64,
}

#[derive(clap::Args)]
pub(crate) struct ImagesArgs {
    #[command(flatten)]
    pub(crate) which: WhichArgs,
}

// Which cases are checked, and how. This is no doc comment, since clap would print it in the help
// of the commands.
#[derive(clap::Args)]
pub(crate) struct WhichArgs {
    /// Check only every n-th case.
    #[arg(
        long,
        value_name = "N",
        default_value_t = 1,
        value_parser = clap::value_parser!(u64).range(1..)
    )]
    pub(crate) every: u64,
    /// Check only this case.
    #[arg(long, value_name = "K", conflicts_with = "every")]
    pub(crate) only: Option<u64>,
    /// Stop after this many cases that fail.
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub(crate) failures: usize,
    /// The number of threads; one for each core otherwise.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    pub(crate) jobs: Option<u16>,
}

#[derive(clap::Args)]
pub(crate) struct RotArgs {
    /// Flip all eight bits of each byte, instead of one.
    #[arg(long)]
    pub(crate) bits: bool,
    /// Try every n-th case in a whole cluster, too; 0 for none.
    #[arg(long, value_name = "N", default_value_t = RotArgs::CLUSTER)]
    pub(crate) cluster: u64,
    /// Corrupt every n-th byte while the node runs, and every n-th on all nodes; 0 for none.
    #[arg(long, value_name = "N", default_value_t = RotArgs::RUNNING)]
    pub(crate) running: u64,
    #[command(flatten)]
    pub(crate) which: WhichArgs,
}

impl RotArgs {
    pub(crate) const CLUSTER: u64 = 64;
    pub(crate) const RUNNING: u64 = 251;
}

#[derive(clap::Args)]
pub(crate) struct MutantsArgs {
    /// Only these mutants, with commas between their names; `help` lists them.
    #[arg(long, value_name = "NAMES")]
    pub(crate) only: Option<String>,
    /// The number of seeds to try for each mutant (after a hint: of each kind), or the only range
    /// of seeds to search.
    #[arg(long, value_name = "N|A..B", value_parser = parse_seeds_to_try, default_value = "10000")]
    pub(crate) seeds: SeedsToTry,
    /// Look for a crash (`images`) or for corruption (`rot`) that finds the mutant, instead of for
    /// a seed.
    #[arg(
        long,
        value_name = "WHAT",
        value_parser = ["images", "rot"],
        conflicts_with_all = ["recorded", "table"]
    )]
    pub(crate) by: Option<String>,
    /// Look for the mutant with the explorer, in these scopes or schedule files, or in all
    /// ready-made scopes.
    #[arg(
        long,
        value_name = "SCOPE",
        num_args = 0..,
        conflicts_with_all = ["by", "table", "seed", "file"]
    )]
    pub(crate) explore: Option<Vec<String>>,
    /// The most moves in a run of the explorer. It gives up a mutant after a minute.
    #[arg(long, value_name = "N", default_value_t = 1, requires = "explore")]
    pub(crate) moves: u32,
    /// Try the recorded hint of each mutant first, and search on if it misses.
    #[arg(long)]
    pub(crate) recorded: bool,
    /// The same, and rewrite the hints that miss.
    #[arg(
        long,
        conflicts_with_all = ["recorded", "by", "explore", "table", "seed", "file", "shrink"]
    )]
    pub(crate) renew: bool,
    /// Give up a mutant after searching for this real time: 20s, 5m. `--recorded --search-for 0s`
    /// tries only the hints.
    #[arg(long, value_name = "SPAN", value_parser = parse_span, conflicts_with = "explore")]
    pub(crate) search_for: Option<Duration>,
    /// The file of the hints, beside which --renew writes its schedules; `recorded.txt` of the
    /// sources otherwise.
    #[arg(
        long,
        value_name = "FILE",
        conflicts_with_all = ["by", "explore", "table", "seed", "file"]
    )]
    pub(crate) hints: Option<PathBuf>,
    /// For each mutant, print which rule finds it first, and whether others find it without that
    /// rule.
    #[arg(long, conflicts_with = "recorded")]
    pub(crate) table: bool,
    /// Run only this seed.
    #[arg(long, requires = "only", value_parser = parse_seed)]
    pub(crate) seed: Option<u64>,
    /// Shrink the seed that finds the mutant to a schedule file of this name; with `--only`.
    #[arg(
        long,
        requires = "only",
        value_name = "FILE",
        conflicts_with_all = ["trace", "history", "html"]
    )]
    pub(crate) shrink: Option<PathBuf>,
    /// Run this schedule file, instead of a seed.
    #[arg(long, requires = "only", value_name = "FILE", conflicts_with = "seed")]
    pub(crate) file: Option<PathBuf>,
    #[command(flatten)]
    pub(crate) look: LookArgs,
    /// The number of threads; one for each core otherwise.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1024))]
    pub(crate) jobs: Option<u16>,
}

fn parse_seed(text: &str) -> Result<u64, String> {
    text.parse().map(|Seed(seed)| seed)
}

/// A range of seeds.
#[derive(Clone, Debug)]
pub(crate) struct Seeds(pub(crate) Range<u64>);

fn parse_seeds(text: &str) -> Result<Seeds, String> {
    let wrong = || format!("{text:?} is not a range of seeds: use for example 0..2000");
    let (kind, numbers) = split_kind(text)?;
    let count = kind.end - kind.start;
    let (from, to) = numbers.split_once("..").ok_or_else(wrong)?;
    let from: u64 = from.parse().map_err(|_| wrong())?;
    let to = if to.is_empty() { count } else { to.parse().map_err(|_| wrong())? };
    if from >= to {
        return Err(format!(
            "there is no seed in {from}..{to}: the second number must be larger than the first"
        ));
    }
    if to > count {
        return Err(format!("this kind of run has only {count} seeds: use a smaller range"));
    }
    Ok(Seeds(kind.start + from..kind.start + to))
}

/// The seeds in which a mutant is searched for.
#[derive(Clone, Debug)]
#[cfg_attr(
    not(feature = "mutants"),
    expect(dead_code, reason = "the build with mutants parses them again")
)]
pub(crate) enum SeedsToTry {
    First(u64),
    Only(Seeds),
}

#[cfg(feature = "mutants")]
impl SeedsToTry {
    pub(crate) fn range(&self) -> Range<u64> {
        match self {
            SeedsToTry::First(count) => 0..*count,
            SeedsToTry::Only(seeds) => seeds.0.clone(),
        }
    }
}

fn parse_seeds_to_try(text: &str) -> Result<SeedsToTry, String> {
    text.parse().map(SeedsToTry::First).or_else(|_| parse_seeds(text).map(SeedsToTry::Only))
}

fn parse_nodes(text: &str) -> Result<usize, String> {
    let most = diskeyval_core::MAX_MEMBERS;
    let nodes = text.parse().ok().filter(|nodes| (1..=most).contains(nodes));
    nodes.ok_or_else(|| format!("{text:?} is not a valid number of nodes: use 1 to {most}"))
}

fn parse_time(text: &str) -> Result<Duration, String> {
    let span = parse_span(text)?;
    let day = Duration::from_secs(24 * 3600);
    if span.is_zero() || span > day {
        return Err("the fault phase must be longer than 0 s, and at most a day (86400s)".into());
    }
    Ok(span)
}

fn parse_limit(text: &str) -> Result<Duration, String> {
    let limit = parse_span(text)?;
    if limit.is_zero() {
        return Err("the time limit must be greater than 0: use for example 300s, 5m or 1h".into());
    }
    Ok(limit)
}

impl WishArgs {
    /// Returns `Ok(None)` if the list of faults was asked for.
    pub(crate) fn wishes(&self) -> Result<Option<Wishes>, crate::exit::Failure> {
        let faults = match self.faults.as_deref() {
            Some("help") => return Ok(None),
            Some(list) => Some(parse_list(list).map_err(crate::exit::Failure::new)?),
            None => None,
        };
        Ok(Some(Wishes { nodes: self.nodes, hostile: self.time, faults, whole: false }))
    }

    /// Returns the options as they would be typed.
    pub(crate) fn typed(&self) -> String {
        let mut typed = String::new();
        if let Some(nodes) = self.nodes {
            typed.push_str(&format!(" --nodes {nodes}"));
        }
        if let Some(time) = self.time {
            typed.push_str(&format!(" --time {}", write_span(time)));
        }
        if let Some(faults) = &self.faults {
            let names: Vec<&str> = faults.split(',').map(str::trim).collect();
            typed.push_str(&format!(" --faults {}", names.join(",")));
        }
        typed
    }
}

/// Prints the list of `--faults help`.
pub(crate) fn list_faults() {
    for fault in Fault::ALL {
        crate::exit::say(format_args!("{:<14} {}", fault.name(), fault.what()));
    }
}
