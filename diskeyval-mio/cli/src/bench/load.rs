//! One case: a new cluster, and a load through the handle of its leader.

use std::fmt;
use std::path::Path;
use std::time::Duration;

use diskeyval_mio::{Cluster, Config, Error, Metrics, Node};

use super::drive::{self, Counted, KEY, Load, Span, To};
use super::memory::resident;
use super::outside::Outside;
use super::place::{below, durable};
use super::row::Row;
use super::{By, Op, own_loop};
use crate::exit::Failure;

/// The time that a cluster has to start.
pub const PATIENCE: Duration = Duration::from_secs(30);

/// The load runs for this long before the measurement starts.
pub const WARM_UP: Duration = Duration::from_millis(200);

/// What is measured.
pub struct Case<'a> {
    pub op: Op,
    pub in_flight: usize,
    pub by: By,
    pub nodes: usize,
    pub keys: u64,
    /// The size of each value.
    pub value: u16,
    pub span: Duration,
    /// The directory for durable nodes.
    pub data: Option<&'a Path>,
    /// Whether the load comes through a client outside the cluster.
    pub(super) is_remote: bool,
    pub(super) recorders: Recorders<'a>,
}

/// What the nodes record.
#[derive(Clone, Copy)]
pub(super) enum Recorders<'a> {
    None,
    /// As by default.
    Flight,
    /// That, and a full recording in this directory.
    Full(&'a Path),
}

impl fmt::Display for Case<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let storage = if self.data.is_some() { "fsync" } else { "mem" };
        let from = if self.is_remote { "remote" } else { "embed" };
        write!(f, "{from}-{storage}-{}-c{}", self.op.name(), self.in_flight)
    }
}

impl Case<'_> {
    /// Returns the configuration of a node. `place` has the directories of durable ones.
    pub fn configure(&self, mut config: Config, place: Option<&tempfile::TempDir>) -> Config {
        config.max_clock_drift = (self.op == Op::Lease).then_some(100);
        match self.recorders {
            Recorders::None => config.limits.flight_bytes = 0,
            Recorders::Flight => {}
            Recorders::Full(dir) => config = config.record(&dir.to_string_lossy()),
        }
        match place {
            Some(place) => durable(config, place.path()),
            None => config,
        }
    }

    /// Returns the size of a key and its value in bytes.
    pub fn payload(&self) -> u64 {
        KEY + u64::from(self.value)
    }

    /// Returns `true` if the cost for the disk is counted.
    pub(super) fn counts_cost(&self) -> bool {
        self.data.is_some() && self.op == Op::Put
    }

    /// Returns by how many bytes the memory of one node has grown for each key, from the size of
    /// this process in MiB before.
    pub fn bytes_per_key(&self, before: Option<f64>) -> Option<f64> {
        let grown = resident()? - before?;
        Some(grown * f64::from(1 << 20) / (self.keys * self.nodes as u64) as f64)
    }
}

/// The result.
pub struct Measured {
    pub counted: Counted,
    /// The cost of the writes for the disk, if there is one.
    pub cost: Option<Cost>,
    /// By how many bytes the memory of one node has grown for each key. The log and the history of
    /// updates count as well.
    pub bytes_per_key: Option<f64>,
}

impl Measured {
    pub fn rows(&self, peer: &str, case: &Case<'_>, round: u16) -> Vec<Row> {
        let row = |metric: &str, unit: &str, value| {
            Row::of(peer, &case.to_string(), metric, unit, round, value)
        };
        let counted = &self.counted;
        let mut rows = vec![
            row("ops", "1/s", Some(counted.ops_per_second())),
            row("p50", "us", counted.micros(0.5)),
            row("p99", "us", counted.micros(0.99)),
            row("p999", "us", counted.micros(0.999)),
            row("longest-gap", "ms", Some(counted.longest_gap())),
        ];
        rows.extend(self.bytes_per_key.map(|bytes| row("memory-per-key", "B", Some(bytes))));
        if let Some(cost) = &self.cost {
            rows.push(row("writes-per-sync", "1", cost.writes_per_sync));
            rows.push(row("writes-per-sync-of-followers", "1", cost.writes_per_sync_of_followers));
            rows.push(row("bytes-per-payload-byte", "1", cost.bytes_per_payload_byte));
        }
        rows
    }
}

/// The cost of writes for the disk, from the counters of the nodes.
pub struct Cost {
    writes_per_sync: Option<f64>,
    writes_per_sync_of_followers: Option<f64>,
    pub bytes_per_payload_byte: Option<f64>,
}

impl Cost {
    /// Returns the cost for nodes of this adapter.
    pub fn of(nodes: &[Node], leader: &Node, before: &[Metrics], payload: u64) -> Cost {
        let now = nodes.iter().map(|node| (node.id() == leader.id(), node.metrics()));
        Cost::between(now.zip(before).map(|((leads, now), before)| (leads, *before, now)), payload)
    }

    /// Computes the cost from the counters of each node before and after. `true` marks the leader.
    /// `payload` is the size of a key and its value.
    pub fn between(nodes: impl Iterator<Item = (bool, Metrics, Metrics)>, payload: u64) -> Cost {
        let (mut writes, mut bytes, mut own, mut others, mut followers) = (0, 0, 0, 0, 0);
        for (leads, before, now) in nodes {
            let syncs = now.persistence_saves - before.persistence_saves;
            if leads {
                writes = now.proposals_committed - before.proposals_committed;
                bytes = now.persistence_bytes_written - before.persistence_bytes_written;
                own = syncs;
            } else {
                others += syncs;
                followers += 1;
            }
        }
        Cost {
            writes_per_sync: ratio(writes, own),
            writes_per_sync_of_followers: ratio(writes * followers, others),
            bytes_per_payload_byte: ratio(bytes, writes * payload),
        }
    }
}

fn ratio(of: u64, by: u64) -> Option<f64> {
    (of > 0 && by > 0).then(|| of as f64 / by as f64)
}

/// Returns the counters of all nodes.
pub fn counters(nodes: &[Node]) -> Vec<Metrics> {
    nodes.iter().map(Node::metrics).collect()
}

/// Measures one case in a new cluster.
pub fn measure(case: &Case<'_>) -> Result<Measured, Failure> {
    if case.by == By::Loop {
        return own_loop::measure(case);
    }
    let place = case.data.map(below).transpose()?;
    let outside = Outside::new().map_err(Failure::failed)?;
    let cluster = Cluster::dev_with(case.nodes, |config| {
        let config = if case.is_remote { outside.let_in(config) } else { config };
        case.configure(config, place.as_ref())
    })
    .map_err(Failure::failed)?;
    let failed = |error: Error| Failure::failed(format!("{case}: {error}"));
    let leader = lead(&cluster).map_err(failed)?;
    let (value, size) = (drive::value(case.value), resident());
    drive::fill_by(|set| leader.submit(set), case.keys, &value).map_err(failed)?;
    let bytes_per_key = case.bytes_per_key(size);
    let span = Span::of(case.span, WARM_UP);
    let to = match case.is_remote {
        true => To::Client(outside.connect(leader).map_err(Failure::failed)?),
        false => To::Node(leader.clone()),
    };
    let load = Load { to, op: case.op, keys: case.keys, value, span };
    let before = counters(cluster.nodes());
    let counted = load.run(case.by, case.in_flight).map_err(failed)?;
    let cost =
        case.counts_cost().then(|| Cost::of(cluster.nodes(), leader, &before, case.payload()));
    still_leads(leader, case)?;
    cluster.end();
    Ok(Measured { counted, cost, bytes_per_key })
}

/// Waits until all nodes are admitted and one leads.
pub fn lead(cluster: &Cluster) -> Result<&Node, Error> {
    for node in cluster.nodes() {
        node.wait_ready(PATIENCE)?;
    }
    cluster.leader(PATIENCE)
}

/// Returns an error if the leader has changed, because the load then measures something else.
pub fn still_leads(leader: &Node, case: &dyn fmt::Display) -> Result<(), Failure> {
    if leader.is_leader() {
        return Ok(());
    }
    Err(changed_leader(case))
}

pub fn changed_leader(case: &dyn fmt::Display) -> Failure {
    Failure::failed(format!(
        "{case}: the leader changed during the measurement, so there is no valid result: is this \
         machine too busy?"
    ))
}

#[cfg(test)]
mod tests {
    use super::super::row::OURS;
    use super::*;

    /// A case that takes a moment.
    fn small(op: Op, by: By) -> Case<'static> {
        let span = Duration::from_millis(100);
        Case {
            op,
            in_flight: 4,
            by,
            nodes: 1,
            keys: 100,
            value: 10,
            span,
            data: None,
            is_remote: false,
            recorders: Recorders::Flight,
        }
    }

    /// Returns the name of a case that has measured something. A busy machine may finish no
    /// operation within a short span.
    fn name_after_measuring(mut case: Case<'_>) -> String {
        loop {
            let rows = measure(&case).expect("it runs").rows(OURS, &case, 0);
            if rows[0].value.is_some_and(|ops| ops > 0.0) {
                return rows[0].case.clone();
            }
            assert!(case.span < Duration::from_secs(30), "{} measures nothing", rows[0].case);
            case.span *= 4;
        }
    }

    #[test]
    fn each_way_to_make_the_load_measures_something() {
        for by in [By::Calls, By::Inline, By::Waits, By::Threads, By::Loop] {
            for op in [Op::Put, Op::Get, Op::Batch] {
                assert_eq!(
                    name_after_measuring(small(op, by)),
                    format!("embed-mem-{}-c4", op.name())
                );
            }
        }
    }

    #[test]
    fn a_client_outside_the_cluster_makes_the_same_load() {
        let case = Case { in_flight: 300, nodes: 3, is_remote: true, ..small(Op::Put, By::Calls) };
        assert_eq!(name_after_measuring(case), "remote-mem-put-c300");
    }

    #[test]
    fn a_durable_cluster_tells_what_a_write_costs_and_leaves_nothing_behind() {
        let parent = below(&std::env::temp_dir()).expect("a directory");
        let data = Some(parent.path());
        let case = Case { in_flight: 1, value: 100, data, ..small(Op::Put, By::Waits) };
        let rows = measure(&case).expect("it runs").rows(OURS, &case, 0);
        assert_eq!(rows[0].case, "embed-fsync-put-c1");
        let value = |metric| rows.iter().find(|row| row.metric == metric).and_then(|row| row.value);
        let writes_per_sync = value("writes-per-sync").expect("it was counted");
        assert!((0.5..=1.0).contains(&writes_per_sync), "{writes_per_sync}");
        // One flush has 4 KiB and contains one write.
        assert!(value("bytes-per-payload-byte").is_some_and(|ratio| ratio > 30.0));
        assert_eq!(std::fs::read_dir(parent.path()).expect("it is there").count(), 0);
    }
}
