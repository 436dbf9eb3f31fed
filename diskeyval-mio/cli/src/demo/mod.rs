//! `demo`: a cluster of child processes with faults, and a check of what its clients have seen.
//!
//! The parent starts children of its own executable (`child`), sends them orders and receives their
//! reports ([`messages`]), causes faults (`disturb`), and checks the resulting history
//! ([`report`]). A child is a node with clients ([`worker`], `clients`).
//!
//! The laboratory adds its scenarios by the two traits in [`scenario`].

mod args;
mod child;
mod clients;
pub mod clock;
pub mod cluster;
mod disturb;
pub mod interrupt;
pub mod keep;
pub mod messages;
pub mod node;
pub mod progress;
mod recorded;
pub mod report;
pub mod scenario;
pub mod store;
pub mod worker;

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::time::{Duration, Instant};

use diskeyval_checker::history::{History, Record};
use diskeyval_checker::lines;

pub use args::DemoArgs;
pub use scenario::Standard;

use crate::exit::Failure;
use cluster::{Beginning, Cluster, Halt, name};
use disturb::{Disturber, Manner};
use interrupt::Interrupt;
use keep::Keep;
use messages::Work;
use progress::Progress;
use report::{Report, Run};
use scenario::Scenario;

/// The number of keys that the clients use.
pub const KEYS: u64 = 100;

/// The pause of a client between two operations in microseconds: minimum and maximum.
const PAUSE: (u64, u64) = (1_000, 8_000);

/// The interval between updates of the progress line.
const REFRESH: Duration = Duration::from_millis(200);

/// Runs the demo.
pub fn run(args: &DemoArgs, scenario: &mut dyn Scenario) -> Result<(), Failure> {
    let interrupt = Interrupt::watch().map_err(Failure::failed)?;
    let file = args.history.as_ref().map(|path| {
        let create = File::create(path);
        create.map_err(|error| Failure::failed(format!("cannot write {}: {error}", path.display())))
    });
    let file = file.transpose()?;

    // It is deleted after the nodes have stopped.
    let keep = Keep::chosen(args.memory, args.data.as_deref()).map_err(Failure::failed)?;

    let record = args.record.as_deref().map(Keep::at).transpose().map_err(Failure::failed)?;

    let mut progress = Progress::new();
    progress.announce(&announcement(args, scenario.newcomers()));
    let storage = if keep.is_some() { "durable" } else { "memory-only" };
    progress.event(&format!("starting {} {storage} nodes with mutual TLS", args.nodes));
    let started = start(args, scenario, keep.as_ref(), record.as_ref(), interrupt);
    progress.clear();
    let mut cluster = started.map_err(|halt| Failure::failed(halt.why()))?;

    let span = Duration::from_secs(args.seconds.into());
    let every = Duration::from_secs(args.disturb_every.into());
    let out_of_action = Duration::from_millis(args.disturb_for.into());
    let end = Instant::now() + span;
    let manner = if scenario.newcomers() > 0 {
        Manner::KillsAmongMembers
    } else if args.kills {
        Manner::OnlyKills
    } else {
        Manner::Everything
    };
    let mut disturber = Disturber::new(manner, keep.is_some(), every, out_of_action, end);
    scenario.begin(&cluster);
    progress.restart();
    let begin = clock::now();
    let played = play(&mut cluster, &mut disturber, scenario, &progress, end);
    let stopped = clock::now();
    // Leadership moves again while the nodes stop, which does not count.
    let terms = cluster.leaders().clone();
    let leaders: Vec<usize> = terms.values().copied().collect();
    let finished = match played {
        Ok(()) | Err(Halt::Interrupted) => {
            finish(&mut cluster, &mut disturber, scenario, &progress)
        }
        trouble @ Err(_) => trouble,
    };
    progress.clear();

    let mut records = cluster.take_history();
    // Redis ports take turns by these keys. No client has written them.
    const CLAIMS: &str = "__redis__/claim/";
    records.retain(|one| !matches!(one, Record::Event(event) if event.key.starts_with(CLAIMS)));
    if let (Some(file), Some(path)) = (file, &args.history) {
        write_history(file, &records).map_err(|error| {
            Failure::failed(format!("cannot write {}: {error}", path.display()))
        })?;
    }
    let recorded = args.record.as_deref().filter(|_| finished.is_ok());
    let recorded = recorded.map_or(Ok(()), |dir| recorded::check(dir, &disturber.done, &terms));
    let run = Run {
        nodes: args.nodes.into(),
        clients: args.clients.into(),
        begin,
        end: stopped,
        findings: scenario.findings(&leaders),
        leaders,
        disturbances: disturber.done,
        trouble: finished.err().map(Halt::why),
    };
    let report = Report::new(run, &records.into_iter().collect::<History>());
    let result = report.result().map_err(Failure::failed).and(recorded);
    report
        .print(result.is_ok(), args.json, &mut io::stdout().lock())
        .map_err(|error| Failure::failed(format!("cannot write the report to stdout: {error}")))?;
    result
}

/// Returns the first line of output: what runs, for how long, and what is checked.
fn announcement(args: &DemoArgs, newcomers: usize) -> String {
    let processes = usize::from(args.nodes) + newcomers;
    let mut line =
        format!("{processes} node processes, {} clients, {} s of load", args.clients, args.seconds);
    if args.disturb_every > 0 {
        line += &format!("; nodes fail every {} s", args.disturb_every);
    }
    if newcomers > 0 {
        line += "; members join and leave";
    }
    line + ". Then the check: no write lost or applied twice, no stale read"
}

/// Starts the nodes, and prints the first lines.
fn start(
    args: &DemoArgs,
    scenario: &dyn Scenario,
    keep: Option<&Keep>,
    record: Option<&Keep>,
    interrupt: Interrupt,
) -> Result<Cluster, Halt> {
    let founders = usize::from(args.nodes);
    let nodes = founders + scenario.newcomers();
    let seed = clock::now();
    let work = |node: usize| Work {
        clients: (0..u64::from(args.clients))
            .filter(|client| client % nodes as u64 == node as u64)
            .map(|client| client + 1)
            .collect(),
        seed,
        keys: KEYS,
        only_writes: false,
        pause: PAUSE,
    };
    let beginning = Beginning {
        nodes,
        founders,
        // With membership changes, the nodes connect directly to each other.
        is_proxied: nodes == founders,
        work: &work,
        keep,
        record,
        scenario,
    };
    let mut cluster = Cluster::start(&beginning, interrupt)?;
    cluster.mark()?;
    Ok(cluster)
}

/// Runs the clients, the faults and the scenario.
fn play(
    cluster: &mut Cluster,
    disturber: &mut Disturber,
    scenario: &mut dyn Scenario,
    progress: &Progress,
    end: Instant,
) -> Result<(), Halt> {
    for number in cluster.members() {
        cluster.go(number);
    }
    let mut refreshed = Instant::now();
    let mut known = None;
    while Instant::now() < end {
        cluster.listen(end.saturating_duration_since(Instant::now()))?;
        if let Some(happened) = disturber.act(cluster, scenario.wants_peace())? {
            progress.event(&happened);
        }
        if let Some(happened) = scenario.act(cluster, disturber.current().is_none())? {
            progress.event(&happened);
        }
        let fresh = cluster.leaders().iter().filter(|(term, _)| Some(**term) > known);
        for (term, leader) in fresh {
            progress.event(&format!("{} leads in term {term}", name(*leader)));
        }
        known = cluster.leaders().last_key_value().map(|(term, _)| *term);
        if refreshed.elapsed() >= REFRESH {
            refreshed = Instant::now();
            progress.refresh(&standing(cluster, disturber));
        }
    }
    Ok(())
}

/// Returns the progress as one line.
fn standing(cluster: &Cluster, disturber: &Disturber) -> String {
    let notes = cluster.notes(|notes| (notes.answered, notes.last_write));
    let operations: usize = notes.iter().map(|(answered, _)| answered).sum();
    let leader = cluster.leader().map_or("none".into(), name);
    let mut line = format!("{operations} operations, leader {leader}");
    if let Some(current) = disturber.current() {
        line += &format!(", {current}");
    }
    let quiet = notes
        .iter()
        .filter_map(|(_, last)| *last)
        .max()
        .map(|last| clock::now().saturating_sub(last));
    if let Some(quiet) = quiet.filter(|&quiet| quiet > clock::nanos(REFRESH)) {
        line += &format!(", no write for {:.0} ms", clock::millis(quiet));
    }
    line
}

/// Ends all faults, and waits until every member has reported everything that was committed.
fn finish(
    cluster: &mut Cluster,
    disturber: &mut Disturber,
    scenario: &mut dyn Scenario,
    progress: &Progress,
) -> Result<(), Halt> {
    if let Some(happened) = disturber.heal(cluster)? {
        progress.event(&happened);
    }
    scenario.complete(cluster, &|happened| progress.event(happened))?;
    progress.event("stopping the clients");
    cluster.stop()?;
    cluster.mark()?;
    cluster.compare_states()?;
    cluster.record(&cluster.members())?;
    progress.event("stopping the nodes");
    cluster.end()
}

/// Writes a history as `sim check` reads it.
pub fn write_history(file: File, records: &[Record]) -> io::Result<()> {
    let mut out = BufWriter::new(file);
    for record in records {
        writeln!(out, "{}", lines::to_line(record))?;
    }
    out.flush()
}
