//! Measures writes to a cluster with many keys, with and without a snapshot at the same time.

use std::fmt;
use std::path::Path;
use std::thread;
use std::time::{Duration, Instant};

use diskeyval::bench::drive::{self, Load, PAYLOAD, Span, To, VALUE};
use diskeyval::bench::load::{Cost, counters, lead, still_leads};
use diskeyval::bench::memory::peak;
use diskeyval::bench::place::durable;
use diskeyval::bench::row::Row;
use diskeyval::bench::{By, Op};
use diskeyval::exit::Failure;
use diskeyval_mio::{Cluster, Error, Node};

use super::{Part, StorageArgs};

/// A growth of the log that is never reached, so that no node writes a snapshot by itself.
const NEVER: u64 = 1 << 40;

/// The limit of the log. Voters take turns with their snapshots before the log is half full.
const LOG_LIMIT: u64 = 8 << 30;

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.case())
    }
}

pub(super) fn run(part: Part, args: &StorageArgs, data: &Path) -> Result<Vec<Row>, Failure> {
    let failed = |error: Error| Failure::failed(format!("{part}: {error}"));
    let cluster = Cluster::dev_with(args.nodes.into(), |config| {
        let mut config = durable(config, data);
        if let Some(kept) = &mut config.persistence {
            kept.compact_every = NEVER;
        }
        config.limits.log_bytes = usize::try_from(LOG_LIMIT).unwrap_or(usize::MAX);
        config
    })
    .map_err(Failure::failed)?;
    let leader = lead(&cluster).map_err(failed)?;
    let before = counters(cluster.nodes());
    drive::fill(leader, args.keys).map_err(failed)?;
    let filled = leader.status().map_err(failed)?;
    let span = Span::of(args.seconds, Duration::ZERO);
    let value = drive::value(VALUE);
    let load = Load { to: To::Node(leader.clone()), op: Op::Put, keys: args.keys, value, span };
    let writers = if part == Part::Snapshot { cluster.nodes() } else { &[] };
    let (counted, ends) = thread::scope(|scope| {
        let snapshot = |node: &Node| node.snapshot().map(|_| Instant::now());
        let writers: Vec<_> =
            writers.iter().map(|node| scope.spawn(move || snapshot(node))).collect();
        let counted = load.run(By::Calls, args.in_flight.into());
        let ends =
            writers.into_iter().map(|writer| writer.join().expect("a snapshot does not panic"));
        (counted, ends.collect::<Result<Vec<Instant>, Error>>())
    });
    let durable_after = ends.map_err(failed)?.into_iter().max().map(|end| end - span.begin);
    let counted = counted.map_err(failed)?;
    still_leads(leader, &part)?;
    let cost = Cost::of(cluster.nodes(), leader, &before, PAYLOAD);
    let memory = peak();
    if durable_after.is_some_and(|after| after > args.seconds) {
        return Err(Failure::failed(
            "the snapshots took longer than the measurement: use more --seconds",
        ));
    }
    let written: u64 =
        counters(cluster.nodes()).iter().map(|metrics| metrics.snapshots_taken).sum();
    if written > writers.len() as u64 {
        return Err(Failure::failed(
            "a node wrote a snapshot by itself during the measurement: use fewer --seconds or \
             --keys, or a larger disk",
        ));
    }
    cluster.end();
    let row = |metric: &str, unit: &str, value| Row::ours(part.case(), metric, unit, 0, value);
    let mut rows = vec![
        row("ops", "1/s", Some(counted.ops_per_second())),
        row("p50", "us", counted.micros(0.5)),
        row("p99", "us", counted.micros(0.99)),
        row("longest-gap", "ms", Some(counted.longest_gap())),
        row("peak-memory", "MiB", memory),
        row("bytes-per-payload-byte", "1", cost.bytes_per_payload_byte),
        row("log-bytes", "B", Some(filled.log_bytes as f64)),
    ];
    if let Some(after) = durable_after {
        rows.push(row("snapshot-durable-after", "ms", Some(after.as_secs_f64() * 1e3)));
    }
    Ok(rows)
}
