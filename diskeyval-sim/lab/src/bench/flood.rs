//! `bench flood`: measures writes while the leader is flooded with connections.

mod flooder;
mod victim;

use std::io::{self, Write};
use std::process::Command;
use std::sync::mpsc;
use std::time::Duration;

use diskeyval::bench::seconds;
use diskeyval::exit::Failure;
use diskeyval_mio::{Metrics, Tls};
use diskeyval_processes::{Child, report, requests};
use serde::{Deserialize, Serialize};

use self::victim::{Service, Victim};

/// The largest allowed growth of a node in MiB.
const MAX_GROWTH: f64 = 64.0;

/// The time by which a closed connection may be noticed late.
const NOTICE: Duration = Duration::from_secs(1);

/// Measure writes while the leader is flooded with connections
///
/// A cluster of three nodes in this process receives --writes writes per second: first without a
/// flood, then for the same time while another process floods the leader. The flood comes in waves
/// of connections: some send nothing, some send one byte per second, and some announce a message of
/// the largest length. Half of the latter do so before the TLS handshake, the others after one with
/// the stolen certificate of a member. A wave ends when the node has closed all of them.
///
/// The exit code is 1 if there was an election, if memory grew by 64 MiB or more, or if a
/// connection stayed open beyond its deadline. The latency of the writes is only reported: it
/// depends on this machine, whose cores the flood shares.
#[derive(Debug, clap::Args)]
#[command(
    verbatim_doc_comment,
    after_help = "\
Examples:
  cargo lab bench flood
  cargo lab bench flood --silent 5000 --seconds 60 --json"
)]
pub(crate) struct FloodArgs {
    /// Duration without a flood, and then with one, in seconds each
    #[arg(long, value_name = "SECONDS", default_value = "10", value_parser = seconds)]
    seconds: Duration,

    /// Number of connections per wave that send nothing
    #[arg(
        long,
        value_name = "N",
        default_value_t = 1000,
        value_parser = clap::value_parser!(u16).range(..=20_000)
    )]
    silent: u16,

    /// Number of connections per wave that send one byte per second
    #[arg(
        long,
        value_name = "N",
        default_value_t = 200,
        value_parser = clap::value_parser!(u16).range(..=20_000)
    )]
    slow: u16,

    /// Number of connections per wave that announce a message of the largest length
    #[arg(
        long,
        value_name = "N",
        default_value_t = 50,
        value_parser = clap::value_parser!(u16).range(..=20_000)
    )]
    bombs: u16,

    /// Number of writes per second
    #[arg(
        long,
        value_name = "N",
        default_value_t = 500,
        value_parser = clap::value_parser!(u32).range(1..=20_000)
    )]
    writes: u32,

    /// Print the results as one JSON object instead of text
    #[arg(long)]
    json: bool,
}

/// The orders for the flooding process, as one line of JSON, so that no key is written to a disk.
#[derive(Serialize, Deserialize)]
struct Orders {
    port: u16,
    silent: u16,
    slow: u16,
    bombs: u16,
    /// The period in which waves start.
    millis: u64,
    /// After this time, a connection counts as never closed.
    patience_millis: u64,
    /// The node id of the stolen certificate.
    name: String,
    tls: Tls,
}

/// The report of each wave.
#[derive(Serialize, Deserialize)]
struct Wave {
    connections: usize,
    /// The number of connections that the node has closed.
    closed: usize,
    /// How long the last of them was open.
    longest_millis: u64,
}

/// The result.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Report {
    peace: Service,
    flood: Service,
    p99_ratio: f64,
    /// The largest growth in MiB.
    #[serde(rename = "grownMiB")]
    grown_mib: Option<f64>,
    elections: u64,
    connections: usize,
    not_closed: usize,
    longest_open_ms: u64,
    deadline_ms: u64,
    counted: Metrics,
}

pub(super) fn run(args: &FloodArgs) -> Result<(), Failure> {
    let victim = Victim::start()?;
    // The first run is not counted. It brings the memory to its usual size.
    victim.write(args.writes, Duration::from_secs(1), || Ok(()))?;
    let (peace, ()) = victim.write(args.writes, args.seconds, || Ok(()))?;
    let (before, size) = (victim.elections(), diskeyval::bench::memory::resident());
    let (flood, waves) = victim.write(args.writes, args.seconds, || flood(args, &victim))?;
    let deadline = victim.deadline() + NOTICE;
    let report = Report {
        p99_ratio: flood.p99_ms / peace.p99_ms,
        grown_mib: flood.largest_mib.zip(size).map(|(largest, size)| largest - size),
        peace,
        flood,
        elections: victim.elections() - before,
        connections: waves.iter().map(|wave| wave.connections).sum(),
        not_closed: waves.iter().map(|wave| wave.connections - wave.closed).sum(),
        longest_open_ms: waves.iter().map(|wave| wave.longest_millis).max().unwrap_or(0),
        deadline_ms: millis(deadline),
        counted: victim.metrics(),
    };
    victim.end();
    let printed = if args.json {
        serde_json::to_string(&report)
            .map_err(io::Error::other)
            .and_then(|json| writeln!(io::stdout(), "{json}"))
    } else {
        tell(&report, waves.len())
    };
    printed
        .map_err(|error| Failure::failed(format!("cannot write the report to stdout: {error}")))?;
    check(&report)
}

/// Checks what has to hold on every machine.
fn check(report: &Report) -> Result<(), Failure> {
    if report.not_closed > 0 || report.longest_open_ms > report.deadline_ms {
        return Err(Failure::failed(format!(
            "the leader kept connections open beyond their deadline: {} were never closed, the \
             last one was open for {} ms (limit: {} ms)",
            report.not_closed, report.longest_open_ms, report.deadline_ms
        )));
    }
    if report.elections > 0 {
        return Err(Failure::failed(format!(
            "{} elections were started during the flood: is this machine too busy?",
            report.elections
        )));
    }
    if report.grown_mib.is_some_and(|grown| grown >= MAX_GROWTH) {
        return Err(Failure::failed(format!(
            "memory grew by {MAX_GROWTH} MiB or more during the flood"
        )));
    }
    Ok(())
}

fn tell(report: &Report, waves: usize) -> io::Result<()> {
    let mut out = io::stdout();
    let Report { peace, flood, counted, .. } = report;
    for (what, service) in [("no flood", peace), ("flood   ", flood)] {
        writeln!(
            out,
            "{what}  {} writes, p50 {:.2} ms, p99 {:.2} ms, longest {:.1} ms",
            service.writes, service.p50_ms, service.p99_ms, service.longest_ms
        )?;
    }
    writeln!(out, "p99 with the flood / without it: {:.2}", report.p99_ratio)?;
    match report.grown_mib {
        Some(grown) => {
            writeln!(out, "memory grew by at most {grown:.1} MiB, including the written data")?
        }
        None => writeln!(out, "memory was not measured: this system has no /proc")?,
    }
    writeln!(out, "{} elections", report.elections)?;
    writeln!(
        out,
        "{} connections in {waves} waves; {} were never closed, the longest was open for {} ms \
         (limit: {} ms)",
        report.connections, report.not_closed, report.longest_open_ms, report.deadline_ms
    )?;
    writeln!(
        out,
        "the leader accepted {} connections and refused {} at its limit; handshakes: {} closed to \
         make room, {} timed out, {} failed; after the handshake: {} over a limit, {} refused",
        counted.connections_accepted,
        counted.connections_turned_away,
        counted.handshakes_cut,
        counted.handshakes_late,
        counted.handshakes_refused,
        counted.links_crowded,
        counted.links_refused,
    )
}

/// Starts a process that floods the node, and waits for its end.
fn flood(args: &FloodArgs, victim: &Victim) -> Result<Vec<Wave>, Failure> {
    let failed = |what: &str, error: &dyn std::fmt::Display| {
        Failure::failed(format!("cannot {what}: {error}"))
    };
    let (name, tls) = victim.stolen();
    let orders = Orders {
        port: victim.port(),
        silent: args.silent,
        slow: args.slow,
        bombs: args.bombs,
        millis: millis(args.seconds),
        patience_millis: millis(victim.deadline() * 3),
        name,
        tls,
    };
    let own =
        std::env::current_exe().map_err(|error| failed("find the path of this program", &error))?;
    let (sender, reports) = mpsc::channel();
    // The receiver outlives the process.
    let heard = move |wave: Option<Wave>| _ = sender.send(wave);
    let child = Child::start(Command::new(own).args(["bench", "flooder"]), &orders, heard)
        .map_err(|error| failed("start the flooding process", &error))?;
    let waves: Vec<Wave> = reports.iter().map_while(|wave| wave).collect();
    let status = child.wait(Duration::MAX).expect("it has no limit");
    if !status.success() || waves.is_empty() {
        return Err(Failure::failed(format!(
            "the flooding process failed: {status}, {} waves",
            waves.len()
        )));
    }
    Ok(waves)
}

/// The main function of the flooding process.
pub(super) fn flooder() -> Result<(), Failure> {
    let (orders, _requests) = requests::<Orders, ()>().map_err(Failure::input)?;
    flooder::flood(&orders, |wave| report(&wave)).map_err(Failure::failed)
}

fn millis(span: Duration) -> u64 {
    u64::try_from(span.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_limit_is_checked() {
        let service =
            || Service { writes: 1, p50_ms: 1.0, p99_ms: 1.0, longest_ms: 1.0, largest_mib: None };
        let good = || Report {
            peace: service(),
            flood: service(),
            p99_ratio: 1.0,
            grown_mib: Some(1.0),
            elections: 0,
            connections: 10,
            not_closed: 0,
            longest_open_ms: 3000,
            deadline_ms: 4000,
            counted: Metrics::default(),
        };
        assert!(check(&good()).is_ok());
        assert!(check(&Report { not_closed: 1, ..good() }).is_err());
        assert!(check(&Report { longest_open_ms: 4001, ..good() }).is_err());
        assert!(check(&Report { elections: 1, ..good() }).is_err());
        assert!(check(&Report { grown_mib: Some(64.0), ..good() }).is_err());
    }
}
