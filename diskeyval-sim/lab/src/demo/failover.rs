//! `failover`: measures how long no write succeeds after the leader was killed.

use std::io::{self, Write};
use std::time::Duration;

use diskeyval::demo::Standard;
use diskeyval::demo::clock;
use diskeyval::demo::cluster::{Beginning, Cluster, Halt, name};
use diskeyval::demo::interrupt::Interrupt;
use diskeyval::demo::keep::Keep;
use diskeyval::demo::messages::Work;
use diskeyval::demo::progress::Progress;
use diskeyval::demo::report::{longest_pause, rounded, write_answered};
use diskeyval::exit::Failure;
use diskeyval_checker::choice::Choices;
use diskeyval_checker::history::History;
use diskeyval_checker::history::Record;
use diskeyval_checker::report::Report as Checked;
use diskeyval_checker::report::check;
use diskeyval_mio::Config;
use serde::Serialize;

use super::args::FailoverArgs;

const NODES: usize = 3;

/// The number of writes before a leader is killed, and after there is a new one.
const WRITES: u64 = 100;

/// The limits for the median and for the maximum, as multiples of the longest election timeout.
const LIMITS: (u32, u32) = (2, 4);

/// The result of one round.
struct Round {
    /// The time without a successful write.
    pause: u64,
    checked: Checked,
}

/// The JSON output.
#[derive(Serialize)]
struct Figures {
    rounds: usize,
    median_ms: f64,
    worst_ms: f64,
    /// The longest election timeout.
    t_ms: f64,
    median_limit_ms: f64,
    worst_limit_ms: f64,
    within_limits: bool,
    lost: usize,
    duplicated: usize,
    stale: usize,
    other_violations: usize,
}

/// Runs all rounds.
pub(crate) fn run(args: &FailoverArgs) -> Result<(), Failure> {
    let interrupt = Interrupt::watch().map_err(Failure::failed)?;
    let longest = Config::new("any").map_err(Failure::failed)?.election_timeout * 2;
    let progress = Progress::new();
    let mut rounds = Vec::new();
    for number in 1..=args.rounds {
        progress.refresh(&format!("round {number} of {}", args.rounds));
        match round(&interrupt, args.memory) {
            Ok(round) => {
                progress.event(&format!(
                    "round {number} of {}: {:.0} ms without a write",
                    args.rounds,
                    clock::millis(round.pause)
                ));
                rounds.push(round);
            }
            Err(Halt::Interrupted) => break,
            Err(halt) => {
                progress.clear();
                return Err(Failure::failed(format!("round {number}: {}", halt.why())));
            }
        }
    }
    progress.clear();
    if rounds.is_empty() {
        return Err(Failure::failed(Halt::Interrupted.why()));
    }
    let figures = figures(&rounds, longest);
    print(&figures, &rounds, args.json, &mut io::stdout().lock())
        .map_err(|error| Failure::failed(format!("cannot write the report to stdout: {error}")))?;
    result(&figures).map_err(Failure::failed)
}

/// Runs one round with a new cluster, so that rounds do not influence each other.
fn round(interrupt: &Interrupt, memory: bool) -> Result<Round, Halt> {
    let keep = Keep::chosen(memory, None)?;
    let mut dice = Choices::from_seed(clock::now());
    let work = Work {
        clients: vec![1],
        seed: clock::now(),
        keys: 10,
        only_writes: true,
        // A short interval, so that the result is exact to a millisecond.
        pause: (500, 500),
    };
    let beginning = Beginning {
        nodes: NODES,
        founders: NODES,
        is_proxied: false,
        work: &|_| work.clone(),
        keep: keep.as_ref(),
        record: None,
        scenario: &Standard,
    };
    let mut cluster = Cluster::start(&beginning, interrupt.clone())?;
    cluster.mark()?;

    let Some((&term, &leader)) = cluster.leaders().last_key_value() else {
        return Err(Halt::Trouble("no node became leader".into()));
    };
    let writer = (leader + 1) % NODES;
    cluster.go(writer);
    let enough = WRITES + dice.below(WRITES);
    written(&mut cluster, writer, enough)?;
    let killed = clock::now();
    cluster.kill(leader)?;
    cluster.wait("a new leader", |cluster| {
        cluster
            .leaders()
            .last_key_value()
            .is_some_and(|(&now, &other)| now > term && other != leader)
    })?;
    written(&mut cluster, writer, WRITES)?;
    let end = clock::now();
    cluster.stop()?;
    cluster.mark()?;
    cluster.compare_states()?;

    let records = cluster.take_history();
    let answered = |record: &Record| match record {
        Record::Operation(operation) => write_answered(operation),
        Record::Event(_) => None,
    };
    let moments: Vec<u64> = records.iter().filter_map(answered).collect();
    // The time starts with the last answer before the kill.
    let before = moments.iter().copied().filter(|&moment| moment <= killed).max().unwrap_or(killed);
    let pause = longest_pause(moments, before, end);
    Ok(Round { pause, checked: check(&records.into_iter().collect::<History>()) })
}

/// Waits until this many more operations are answered.
fn written(cluster: &mut Cluster, writer: usize, more: u64) -> Result<(), Halt> {
    let answered = |cluster: &mut Cluster| cluster.notes(|notes| notes.answered as u64)[writer];
    let enough = answered(cluster) + more;
    let what = format!("answers to the writes at {}", name(writer));
    cluster.wait(&what, |cluster| answered(cluster) >= enough)
}

fn figures(rounds: &[Round], longest: Duration) -> Figures {
    let mut pauses: Vec<u64> = rounds.iter().map(|round| round.pause).collect();
    pauses.sort_unstable();
    let (upper, lower) = (pauses[pauses.len() / 2], pauses[(pauses.len() - 1) / 2]);
    let (median, worst) = (lower.midpoint(upper), pauses.last().copied().unwrap_or(upper));
    let limits = (clock::nanos(longest * LIMITS.0), clock::nanos(longest * LIMITS.1));
    let sum =
        |count: &dyn Fn(&Checked) -> usize| rounds.iter().map(|round| count(&round.checked)).sum();
    Figures {
        rounds: rounds.len(),
        median_ms: rounded(clock::millis(median)),
        worst_ms: rounded(clock::millis(worst)),
        t_ms: rounded(clock::millis(clock::nanos(longest))),
        median_limit_ms: rounded(clock::millis(limits.0)),
        worst_limit_ms: rounded(clock::millis(limits.1)),
        within_limits: median <= limits.0 && worst <= limits.1,
        lost: sum(&|checked| checked.lost.len()),
        duplicated: sum(&|checked| checked.duplicated.len()),
        stale: sum(&|checked| checked.stale.len()),
        other_violations: sum(&|checked| checked.others.len()),
    }
}

fn print(figures: &Figures, rounds: &[Round], json: bool, out: &mut impl Write) -> io::Result<()> {
    let Figures { median_ms, worst_ms, t_ms, median_limit_ms, worst_limit_ms, .. } = figures;
    writeln!(
        out,
        "time without a successful write after the leader was killed ({} rounds)\n",
        figures.rounds
    )?;
    writeln!(out, "median  {median_ms:>6.0} ms   limit: {median_limit_ms:.0} ms ({} T)", LIMITS.0)?;
    writeln!(out, "worst   {worst_ms:>6.0} ms   limit: {worst_limit_ms:.0} ms ({} T)", LIMITS.1)?;
    writeln!(out, "T       {t_ms:>6.0} ms   the longest election timeout\n")?;
    let Figures { lost, duplicated, stale, other_violations, .. } = figures;
    writeln!(
        out,
        "{lost} lost, {duplicated} duplicated, {stale} stale, {other_violations} other violations"
    )?;
    for round in rounds.iter().filter(|round| !round.checked.is_clean()) {
        writeln!(out, "\n{}", round.checked)?;
    }
    if json {
        writeln!(out, "{}", serde_json::to_string(figures)?)?;
    }
    out.flush()
}

fn result(figures: &Figures) -> Result<(), String> {
    let Figures { lost, duplicated, stale, other_violations, .. } = figures;
    if lost + duplicated + stale + other_violations > 0 {
        return Err("a history violates the guarantees: see the report".into());
    }
    if !figures.within_limits {
        return Err(format!(
            "no write succeeded for too long: median {:.0} ms, worst {:.0} ms (limits: {:.0} and \
             {:.0} ms)",
            figures.median_ms, figures.worst_ms, figures.median_limit_ms, figures.worst_limit_ms
        ));
    }
    Ok(())
}
