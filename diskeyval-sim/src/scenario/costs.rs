//! The table of costs: what callers meet during one ordinary event.
//!
//! The rules have bounds, so the store can get much worse below them unseen. This table is checked
//! in, and shows such a change. Each row is a schedule, which the programs of `workload/callers.rs`
//! live through.

use core::fmt::{self, Write};
use core::ops::Range;
use core::time::Duration;

use super::run::{invariants, run_program};
use crate::cluster::Watchers;
use crate::schedule::plan::Plan;
use crate::trace::observe::Checker;
use crate::workload::callers::{Callers, Calls, Costs};

/// The seeds of the table in the manual.
pub const SEEDS: Range<u64> = 0..3;

/// Each cluster with its number of nodes and its settings.
const CLUSTERS: [(&str, u64, &str); 2] = [
    ("Three fixed voters", 3, ""),
    ("Four replicas with discovery", 4, "discovery scenario steady replicas 4 haste 1 after 0\n"),
];

/// Each event with its lines. It begins at 30 s, when the callers have settled.
const EVENTS: [(&str, &str); 12] = [
    ("crash", "at 30s crash NODE for 15s"),
    ("orderly stop", "at 30s restart NODE for 15s"),
    ("pause of 3 s", "at 30s freeze NODE for 3s"),
    ("lost machine", "at 30s vanish NODE for 15s"),
    ("one fsync of 3 s", "at 30s stalled-disk NODE for 3s"),
    ("hanging disk", "at 30s stalled-disk NODE for 15s"),
    (
        "hanging disk, 8 MB written",
        "at 30s stalled-disk NODE for 15s\nat 32s load leader for 2500ms \
         rate 100 size 32000 keys 1048576",
    ),
    // A node has two segments of 16 MiB in advance, and takes writes until half of the second is
    // used.
    (
        "full disk",
        "at 15s load leader for 4500ms rate 100 size 32000 keys 1048576\nat 30s full-disk NODE for \
         19s\nat 30s load leader for 4200ms rate 100 size 32000 keys 1048576",
    ),
    ("cut of 1 s", "at 30s isolate NODE for 1s"),
    ("cut", "at 30s isolate NODE for 15s"),
    ("cut, cannot send", "at 30s mute NODE for 15s"),
    ("cut, cannot receive", "at 30s deaf NODE for 15s"),
];

/// The lines by which nothing passes between the leader and one follower.
const BROKEN_LINK: &str =
    "at 30s hold leader for 15s to follower\nat 30s hold follower for 15s to leader";

/// The lines by which the leader alone has a working disk.
const BOTH_DISKS_HANG: &str = "at 20s transfer n2 for 1s to n1 any no\nat 30s \
                               stalled-disk n2 for 15s\nat 30s stalled-disk n3 for 15s";

/// After these events, the program at the node does not run. What its last call has met depends on
/// chance.
const STOP_THE_PROGRAM: [&str; 5] =
    ["crash", "orderly stop", "pause of 3 s", "lost machine", "rolling restart"];

/// One event in one cluster.
pub struct Row {
    cluster: &'static str,
    event: &'static str,
    /// The role of the node that the event hits.
    node: &'static str,
    /// The schedule, without its noise.
    lines: String,
}

/// Returns all rows.
pub fn rows() -> Vec<Row> {
    let mut rows = Vec::new();
    for (cluster, nodes, settings) in CLUSTERS {
        let mut add = |event, node, seconds: u64, lines: String| {
            let common = "compact-every 67108864\ncallers";
            let lines = format!("nodes {nodes}\nhostile {seconds}s\n{common}\n{settings}{lines}\n");
            rows.push(Row { cluster, event, node, lines });
        };
        for (event, lines) in EVENTS {
            for node in ["leader", "follower"] {
                add(event, node, 55, lines.replace("NODE", node));
            }
        }
        add("link to the leader broken", "follower", 55, BROKEN_LINK.into());
        // A schedule cannot name the voters among replicas.
        if settings.is_empty() {
            add("both followers' disks hang", "followers", 55, BOTH_DISKS_HANG.into());
        }
        let restarts: Vec<String> = (0..nodes).map(|nth| restart_under_load(nth, nodes)).collect();
        add("rolling restart", "each", 30 + 24 * nodes, restarts.join("\n"));
    }
    rows
}

/// Returns the lines by which one node is down for 20 s, while 3 MB are written at the next one.
/// The others have forgotten its address by then.
fn restart_under_load(nth: u64, nodes: u64) -> String {
    let (at, node, next) = (30 + 24 * nth, nth + 1, (nth + 1) % nodes + 1);
    format!(
        "at {at}s restart n{node} for 20s\nat {}s load n{next} for 1s rate 100 size 30000 keys \
         1048576",
        at + 17
    )
}

impl Row {
    /// Returns the schedule of a seed.
    pub fn plan(&self, seed: u64) -> Plan {
        // The table of the manual is that of these values.
        let noise = seed % (1 << 48) * 105 + 3;
        Plan::parse(&format!("diskeyval schedule 2\nnoise {noise}\napplies-later\n{}", self.lines))
            .expect("a schedule")
    }

    /// Returns the worst costs of all seeds, or the first violation of a rule.
    fn measure(&self, seeds: Range<u64>) -> Result<Costs, String> {
        let mut worst = Costs::default();
        for seed in seeds {
            let (plan, mut callers) = (self.plan(seed), Callers::default());
            let mut invariants = invariants(&plan);
            let watchers = Watchers::new(vec![&mut invariants as &mut dyn Checker], None);
            if let Some(violation) = run_program(&plan, &mut callers, watchers).violation {
                return Err(format!("{self}, seed {seed}: violated: {violation}"));
            }
            worst = worst.max(callers.costs());
        }
        Ok(worst)
    }
}

impl fmt::Display for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}, {}, {}", self.cluster, self.event, self.node)
    }
}

/// Runs the rows, and returns one table of Markdown for each cluster.
///
/// # Errors
/// The row and the seed that violate a rule.
pub fn table(rows: &[Row], seeds: Range<u64>) -> Result<String, String> {
    let mut text = String::new();
    for rows in rows.chunk_by(|one, next| one.cluster == next.cluster) {
        let columns = "At | Program at that node | Other programs | Remote clients | Watchers | \
                       Lost locks | Gaps | Snapshots";
        let _ = writeln!(text, "| {} | {columns} |\n|{}", rows[0].cluster, "---|".repeat(9));
        for row in rows {
            let Costs { calls, longest_silence, lost_locks, has_gap, has_snapshot } =
                row.measure(seeds.clone())?;
            let [mut hit, others, clients] = calls.map(describe_calls);
            if STOP_THE_PROGRAM.contains(&row.event) {
                hit = "–".into();
            }
            let holders = ["that node", "other nodes", "clients"].into_iter().zip(lost_locks);
            let lost: Vec<&str> =
                holders.filter(|(_, is_lost)| *is_lost).map(|(name, _)| name).collect();
            let [gaps, snapshots] = [has_gap, has_snapshot].map(|has| if has { "yes" } else { "" });
            let (watchers, lost) = (describe_silence(longest_silence), lost.join(", "));
            let cells =
                [row.event, row.node, &hit, &others, &clients, watchers, &lost, gaps, snapshots];
            let _ = writeln!(text, "| {} |", cells.join(" | "));
        }
        text.push('\n');
    }
    Ok(text)
}

/// Rounds coarsely, so that a change that only shifts the course of a run leaves the table alone.
fn describe_calls(Calls { failed, longest_pause }: Calls) -> String {
    let is_below = |millis| longest_pause < Duration::from_millis(millis);
    let pause = match () {
        () if is_below(250) && failed == 0 => return String::new(),
        () if is_below(1_500) => "≤ 1.5 s",
        () if is_below(1_900) => "≤ 1.9 s",
        () if is_below(5_000) => "≤ 5 s",
        () => "> 5 s",
    };
    match failed {
        0 => pause.into(),
        _ => format!("**fail**, {pause}"),
    }
}

/// Describes the longest time for which a client that only watches has got no update.
fn describe_silence(silence: Duration) -> &'static str {
    match silence.as_millis() {
        ..500 => "",
        500..2_500 => "≤ 2.5 s",
        2_500..5_000 => "≤ 5 s",
        _ => "> 5 s",
    }
}
