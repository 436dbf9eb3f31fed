//! `demo` and `failover`: clusters of child processes with faults, and a check of what their clients have
//! seen.
//!
//! The parent starts children of its own executable ([`child`]), sends them orders and receives their
//! reports ([`messages`]), causes faults ([`disturb`]), and checks the resulting history ([`report`]). A child
//! is a node with clients ([`worker`], [`clients`]).

mod args;
mod child;
mod clients;
mod clock;
mod cluster;
#[cfg(unix)]
mod discovery;
mod disturb;
mod failover;
mod interrupt;
mod keep;
mod messages;
mod node;
mod progress;
mod recorded;
mod redis;
mod report;
mod reshape;
mod store;
mod worker;

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::time::{Duration, Instant};

use diskeyval_core::MAX_MEMBERS;
use diskeyval_sim::{History, history::Record, lines};

pub(crate) use args::{DemoArgs, FailoverArgs};
#[cfg(unix)]
pub(crate) use discovery::service;
pub(crate) use failover::run as failover;
pub(crate) use worker::run as node;

use crate::exit::Failure;
use cluster::{Beginning, Cluster, Halt, name};
use disturb::{Disturber, Manner};
use interrupt::Interrupt;
use keep::Keep;
use messages::Work;
use node::Adapter;
use progress::Progress;
use report::{Report, Run};
use reshape::{NEWCOMERS, Reshaper};

/// The number of keys that the clients use.
const KEYS: u64 = 100;

/// The pause of a client between two operations in microseconds: minimum and maximum.
const PAUSE: (u64, u64) = (1_000, 8_000);

/// The interval between updates of the progress line.
const REFRESH: Duration = Duration::from_millis(200);

/// Runs the demo.
pub(crate) fn run(args: &DemoArgs) -> Result<(), Failure> {
    if args.discover {
        #[cfg(unix)]
        return discovery::run(args);
        #[cfg(not(unix))]
        return Err(Failure::input("--discover needs Linux with user namespaces: run the demo without it"));
    }
    let interrupt = Interrupt::watch().map_err(Failure::failed)?;
    let file = args.history.as_ref().map(|path| {
        let create = File::create(path);
        create.map_err(|error| Failure::failed(format!("cannot write {}: {error}", path.display())))
    });
    let file = file.transpose()?;

    if args.reshape && usize::from(args.nodes) + NEWCOMERS > MAX_MEMBERS {
        return Err(Failure::input(format!(
            "--reshape adds {NEWCOMERS} nodes to --nodes, and a cluster has at most {MAX_MEMBERS}: use --nodes {} or fewer",
            MAX_MEMBERS - NEWCOMERS
        )));
    }
    if args.mixed && cfg!(not(feature = "smol")) {
        return Err(Failure::input(
            "--mixed needs the feature `smol`: install diskeyval-mio with --features smol, or use `cargo diskeyval` in a clone",
        ));
    }
    // It is deleted after the nodes have stopped.
    let keep = Keep::chosen(args.memory, args.data.as_deref()).map_err(Failure::failed)?;

    let record = args.record.as_deref().map(Keep::at).transpose().map_err(Failure::failed)?;

    let mut progress = Progress::new();
    progress.announce(&announcement(args));
    let storage = if keep.is_some() { "durable" } else { "memory-only" };
    progress.event(&format!("starting {} {storage} nodes with mutual TLS", args.nodes));
    let started = start(args, keep.as_ref(), record.as_ref(), interrupt);
    progress.clear();
    let mut cluster = started.map_err(|halt| Failure::failed(halt.why()))?;

    let span = Duration::from_secs(args.seconds.into());
    let every = Duration::from_secs(args.disturb_every.into());
    let out_of_action = Duration::from_millis(args.disturb_for.into());
    let end = Instant::now() + span;
    let manner = match (args.reshape, args.kills) {
        (true, _) => Manner::KillsAmongMembers,
        (false, true) => Manner::OnlyKills,
        (false, false) => Manner::Everything,
    };
    let mut disturber = Disturber::new(manner, keep.is_some(), every, out_of_action, end);
    let mut reshaper = args.reshape.then(|| Reshaper::new(&cluster));
    progress.restart();
    let begin = clock::now();
    let played = play(&mut cluster, &mut disturber, reshaper.as_mut(), &progress, end);
    let stopped = clock::now();
    // Leadership moves again while the nodes stop, which does not count.
    let terms = cluster.leaders().clone();
    let leaders = terms.values().copied().collect();
    let finished = match played {
        Ok(()) | Err(Halt::Interrupted) => finish(&mut cluster, &mut disturber, reshaper.as_mut(), &progress),
        trouble @ Err(_) => trouble,
    };
    progress.clear();

    let mut records = cluster.take_history();
    // Redis ports take turns by these keys. No client has written them.
    records.retain(
        |record| !matches!(record, Record::Event(event) if event.key.starts_with("__redis__/claim/")),
    );
    if let (Some(file), Some(path)) = (file, &args.history) {
        write_history(file, &records)
            .map_err(|error| Failure::failed(format!("cannot write {}: {error}", path.display())))?;
    }
    let recorded = args.record.as_deref().filter(|_| finished.is_ok());
    let recorded = recorded.map_or(Ok(()), |dir| recorded::check(dir, &disturber.done, &terms));
    let adapters = args.mixed.then(|| cluster.adapters());
    let run = Run {
        nodes: args.nodes.into(),
        clients: args.clients.into(),
        begin,
        end: stopped,
        leaders,
        adapters,
        disturbances: disturber.done,
        reshaped: reshaper.map(|reshaper| reshaper.done),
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
fn announcement(args: &DemoArgs) -> String {
    let processes = usize::from(args.nodes) + if args.reshape { NEWCOMERS } else { 0 };
    let mut line =
        format!("{processes} node processes, {} clients, {} s of load", args.clients, args.seconds);
    if args.disturb_every > 0 {
        line += &format!("; nodes fail every {} s", args.disturb_every);
    }
    if args.reshape {
        line += "; members join and leave";
    }
    line + ". Then the check: no write lost or applied twice, no stale read"
}

/// Starts the nodes, and prints the first lines.
fn start(
    args: &DemoArgs,
    keep: Option<&Keep>,
    record: Option<&Keep>,
    interrupt: Interrupt,
) -> Result<Cluster, Halt> {
    let founders = usize::from(args.nodes);
    let nodes = founders + if args.reshape { NEWCOMERS } else { 0 };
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
        outside: None,
    };
    let beginning = Beginning {
        nodes,
        founders,
        // With membership changes, the nodes connect directly to each other.
        is_proxied: !args.reshape,
        is_remote: args.remote,
        work: &work,
        keep,
        record,
        adapter: &|node| Adapter::of(node, args.mixed),
    };
    let mut cluster = Cluster::start(&beginning, interrupt)?;
    cluster.mark()?;
    Ok(cluster)
}

/// Runs the clients, the faults and the membership changes.
fn play(
    cluster: &mut Cluster,
    disturber: &mut Disturber,
    mut reshaper: Option<&mut Reshaper>,
    progress: &Progress,
    end: Instant,
) -> Result<(), Halt> {
    for number in cluster.members() {
        cluster.go(number);
    }
    let (mut refreshed, mut known) = (Instant::now(), None);
    while Instant::now() < end {
        cluster.listen(end.saturating_duration_since(Instant::now()))?;
        let wants_peace = reshaper.as_ref().is_some_and(|reshaper| reshaper.wants_peace());
        if let Some(happened) = disturber.act(cluster, wants_peace)? {
            progress.event(&happened);
        }
        if let Some(reshaper) = &mut reshaper
            && let Some(happened) = reshaper.act(cluster, disturber.current().is_none())?
        {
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
    let quiet =
        notes.iter().filter_map(|(_, last)| *last).max().map(|last| clock::now().saturating_sub(last));
    if let Some(quiet) = quiet.filter(|&quiet| quiet > clock::nanos(REFRESH)) {
        line += &format!(", no write for {:.0} ms", clock::millis(quiet));
    }
    line
}

/// Ends all faults, and waits until every member has reported everything that was committed.
fn finish(
    cluster: &mut Cluster,
    disturber: &mut Disturber,
    reshaper: Option<&mut Reshaper>,
    progress: &Progress,
) -> Result<(), Halt> {
    if let Some(happened) = disturber.heal(cluster)? {
        progress.event(&happened);
    }
    if let Some(reshaper) = reshaper {
        reshaper.complete(cluster, &|happened| progress.event(happened))?;
    }
    progress.event("stopping the clients");
    cluster.stop()?;
    cluster.mark()?;
    cluster.compare_states()?;
    cluster.record(&cluster.members())?;
    progress.event("stopping the nodes");
    cluster.end()
}

fn write_history(file: File, records: &[Record]) -> io::Result<()> {
    let mut out = BufWriter::new(file);
    for record in records {
        writeln!(out, "{}", lines::to_line(record))?;
    }
    out.flush()
}
