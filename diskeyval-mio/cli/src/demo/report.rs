//! The results of a run: figures, and the check of its history.

use std::io::{self, Write};

use diskeyval_checker::history::History;
use diskeyval_checker::history::{Action, Operation, Outcome};
use diskeyval_checker::report::Report as Checked;
use diskeyval_checker::report::check;
use serde::Serialize;
use serde_json::{Map, Value};

use super::clock::{millis, nanos};
use super::disturb::{Disturbance, Hit, Victim};
use super::scenario::Findings;

/// The data of a run.
pub(super) struct Run {
    pub(super) nodes: usize,
    pub(super) clients: usize,
    /// When the clients were started and stopped.
    pub(super) begin: u64,
    pub(super) end: u64,
    /// The leaders, in order.
    pub(super) leaders: Vec<usize>,
    pub(super) disturbances: Vec<Hit>,
    /// What the scenario adds.
    pub(super) findings: Findings,
    /// An error that the history does not show.
    pub(super) trouble: Option<String>,
}

/// The results.
pub(super) struct Report {
    run: Run,
    kinds: Vec<Tally>,
    reads: Latencies,
    writes: Latencies,
    /// The pause of the writes at each fault.
    pauses: Vec<u64>,
    longest_pause: u64,
    checked: Checked,
}

/// The operations of one kind.
struct Tally {
    name: &'static str,
    ok: usize,
    failed: usize,
    unknown: usize,
}

/// The durations of answers, sorted.
#[derive(Default)]
struct Latencies(Vec<u64>);

/// The JSON output.
#[derive(Serialize)]
struct Figures {
    nodes: usize,
    clients: usize,
    seconds: f64,
    operations: usize,
    failed: usize,
    unknown: usize,
    writes: usize,
    write_p50_ms: f64,
    write_p99_ms: f64,
    reads: usize,
    read_p50_ms: f64,
    read_p99_ms: f64,
    disturbances: usize,
    elections: usize,
    leader_changes: usize,
    #[serde(flatten)]
    of_scenario: Map<String, Value>,
    longest_pause_ms: f64,
    events: usize,
    lost: usize,
    duplicated: usize,
    stale: usize,
    other_violations: usize,
    undecided: usize,
    trouble: Option<String>,
}

impl Report {
    /// Checks the history, and computes the figures.
    pub(super) fn new(run: Run, history: &History) -> Report {
        let tally = |name| Tally { name, ok: 0, failed: 0, unknown: 0 };
        let [mut set, mut get, mut delete, mut swap] =
            ["set", "get", "delete", "compare and set"].map(tally);
        let (mut reads, mut writes) = (Latencies::default(), Latencies::default());
        let mut moments = Vec::new();
        for operation in history.operations().iter().map(|numbered| &numbered.record) {
            let tally = match operation.action {
                Action::Set { .. } => &mut set,
                Action::Get { .. } => &mut get,
                Action::Delete { .. } => &mut delete,
                Action::CompareAndSet { .. } => &mut swap,
            };
            tally.count(operation);
            if let Some(returned) = write_answered(operation) {
                writes.0.push(returned - operation.call);
                moments.push(returned);
            } else if let Some(returned) = answered(operation) {
                reads.0.push(returned - operation.call);
            }
        }
        reads.0.sort_unstable();
        writes.0.sort_unstable();
        moments.retain(|moment| (run.begin..=run.end).contains(moment));
        moments.extend([run.begin, run.end]);
        moments.sort_unstable();
        let pause = |hit: &Hit| pause_around(&moments, hit.began, hit.began + nanos(hit.lasting));
        let pauses = run.disturbances.iter().map(pause).collect();
        let longest_pause = longest_pause(moments, run.begin, run.end);
        Report {
            run,
            kinds: vec![set, get, delete, swap],
            reads,
            writes,
            pauses,
            longest_pause,
            checked: check(history),
        }
    }

    fn elections(&self) -> usize {
        self.run.leaders.len()
    }

    fn leader_changes(&self) -> usize {
        self.run.leaders.windows(2).filter(|pair| pair[0] != pair[1]).count()
    }

    fn seconds(&self) -> f64 {
        millis(self.run.end.saturating_sub(self.run.begin)) / 1e3
    }

    /// Prints the results and then the verdict. If requested, a last line has the results as JSON.
    pub(super) fn print(
        &self,
        has_passed: bool,
        json: bool,
        out: &mut impl Write,
    ) -> io::Result<()> {
        self.print_table(out)?;
        if !self.checked.is_clean() || !self.checked.undecided.is_empty() {
            writeln!(out, "\n{}", self.checked)?;
        }
        if let Some(trouble) = &self.run.trouble {
            writeln!(out, "\nthe run failed, so its history is incomplete: {trouble}")?;
        }
        writeln!(out, "{}", verdict(has_passed))?;
        if json {
            writeln!(out, "{}", serde_json::to_string(&self.figures())?)?;
        }
        out.flush()
    }

    fn print_table(&self, out: &mut impl Write) -> io::Result<()> {
        let Run { nodes, clients, disturbances, .. } = &self.run;
        let (seconds, total) = (self.seconds(), self.checked.operations);
        writeln!(out, "{seconds:.1} s, {nodes} nodes, {clients} clients, {total} operations\n")?;
        writeln!(out, "{:18}{:>9}{:>9}{:>9}", "", "ok", "failed", "unknown")?;
        for Tally { name, ok, failed, unknown, .. } in &self.kinds {
            writeln!(out, "{name:18}{ok:>9}{failed:>9}{unknown:>9}")?;
        }
        writeln!(out, "\n{:18}{:>9}{:>9}", "latency", "p50", "p99")?;
        for (name, latencies) in [("writes", &self.writes), ("reads", &self.reads)] {
            let (p50, p99) = (latencies.percentile(50), latencies.percentile(99));
            writeln!(out, "{name:18}{:>6.2} ms{:>6.0} ms", millis(p50), millis(p99))?;
        }
        self.print_faults(out)?;
        let of = |what| disturbances.iter().filter(|done| done.what == what).count();
        writeln!(
            out,
            "\n{:18}{:>9}   leader: killed {}, frozen {}, cut off {}, silenced {}; others killed: \
             a follower {}, a random node {}, all nodes {}",
            "faults",
            disturbances.len(),
            of(Disturbance::Killed(Victim::Leader)),
            of(Disturbance::Frozen),
            of(Disturbance::CutOff),
            of(Disturbance::Silenced),
            of(Disturbance::Killed(Victim::Follower)),
            of(Disturbance::Killed(Victim::Any)),
            of(Disturbance::Killed(Victim::All)),
        )?;
        let changes = self.leader_changes();
        writeln!(out, "{:18}{:>9}   {changes} changes of leader", "elections", self.elections())?;
        for (name, count, remark) in &self.run.findings.rows {
            writeln!(out, "{name:18}{count:>9}   {remark}")?;
        }
        let pause = millis(self.longest_pause);
        writeln!(
            out,
            "{:18}{pause:>6.0} ms   without a successful write of any client",
            "longest pause"
        )?;
        let judged = [
            ("lost", self.checked.lost.len()),
            ("duplicated", self.checked.duplicated.len()),
            ("stale", self.checked.stale.len()),
            ("other violations", self.checked.others.len()),
        ];
        for (name, count) in judged {
            writeln!(out, "{name:18}{count:>9}")?;
        }
        let events = self.checked.events;
        writeln!(
            out,
            "\nchecked: the answers to all clients, and {events} events that the nodes reported"
        )
    }

    /// Prints a line for each fault, with the longest time in which no client could write.
    fn print_faults(&self, out: &mut impl Write) -> io::Result<()> {
        if !self.pauses.is_empty() {
            writeln!(out, "\n{:12}{:>15}", "time", "pause of writes")?;
        }
        for (hit, pause) in self.run.disturbances.iter().zip(&self.pauses) {
            let at = format!("at {:.1} s", millis(hit.began.saturating_sub(self.run.begin)) / 1e3);
            let lasting = hit.lasting.as_secs_f64();
            let end = if matches!(hit.what, Disturbance::Killed(_)) {
                ", and restarted after"
            } else {
                " for"
            };
            writeln!(out, "{at:18}{:>6.0} ms   {}{end} {lasting:.1} s", millis(*pause), hit.text)?;
        }
        Ok(())
    }

    fn figures(&self) -> Figures {
        let checked = &self.checked;
        Figures {
            nodes: self.run.nodes,
            clients: self.run.clients,
            seconds: rounded(self.seconds()),
            operations: checked.operations,
            failed: checked.failed,
            unknown: checked.unknown,
            writes: self.writes.0.len(),
            write_p50_ms: rounded(millis(self.writes.percentile(50))),
            write_p99_ms: rounded(millis(self.writes.percentile(99))),
            reads: self.reads.0.len(),
            read_p50_ms: rounded(millis(self.reads.percentile(50))),
            read_p99_ms: rounded(millis(self.reads.percentile(99))),
            disturbances: self.run.disturbances.len(),
            elections: self.elections(),
            leader_changes: self.leader_changes(),
            of_scenario: self.run.findings.figures.clone(),
            longest_pause_ms: rounded(millis(self.longest_pause)),
            events: checked.events,
            lost: checked.lost.len(),
            duplicated: checked.duplicated.len(),
            stale: checked.stale.len(),
            other_violations: checked.others.len(),
            undecided: checked.undecided.len(),
            trouble: self.run.trouble.clone(),
        }
    }

    /// Returns an error with the first problem, if there is any.
    pub(super) fn result(&self) -> Result<(), String> {
        let checked = &self.checked;
        if let Some(trouble) = &self.run.trouble {
            return Err(trouble.clone());
        }
        if !checked.is_clean() {
            return Err(format!(
                "the history violates the guarantees: {} violations, see the report",
                checked.violations().count()
            ));
        }
        if !checked.undecided.is_empty() {
            let keys = checked.undecided.len();
            return Err(format!(
                "the check gave up on the history of {keys} keys: run it again with less load \
                 (--clients, --seconds)"
            ));
        }
        Ok(())
    }
}

impl Tally {
    fn count(&mut self, operation: &Operation) {
        match operation.outcome() {
            Outcome::Ok(()) => self.ok += 1,
            Outcome::Refused => self.failed += 1,
            Outcome::Unknown => self.unknown += 1,
        }
    }
}

impl Latencies {
    /// Returns the smallest duration that this percentage of all does not exceed.
    fn percentile(&self, percent: usize) -> u64 {
        let rank = (self.0.len() * percent).div_ceil(100);
        rank.checked_sub(1).and_then(|at| self.0.get(at)).copied().unwrap_or(0)
    }
}

/// Returns when an operation was answered.
pub(super) fn answered(operation: &Operation) -> Option<u64> {
    operation.returned.filter(|_| operation.outcome() == Outcome::Ok(()))
}

/// The same for a write.
pub fn write_answered(operation: &Operation) -> Option<u64> {
    answered(operation).filter(|_| !matches!(operation.action, Action::Get { .. }))
}

/// Rounds to three decimal places.
pub fn rounded(figure: f64) -> f64 {
    (figure * 1e3).round() / 1e3
}

/// Returns the longest time between `begin` and `end` without any of these moments.
pub fn longest_pause(mut moments: Vec<u64>, begin: u64, end: u64) -> u64 {
    moments.retain(|moment| (begin..=end).contains(moment));
    moments.extend([begin, end]);
    moments.sort_unstable();
    moments.windows(2).map(|pair| pair[1] - pair[0]).max().unwrap_or(0)
}

/// Returns the longest time between two of these sorted moments that lies at least partly between
/// `from` and `to`. The part before `from` does not count, since an earlier fault has caused it.
fn pause_around(moments: &[u64], from: u64, to: u64) -> u64 {
    let first = moments.partition_point(|moment| *moment <= from).saturating_sub(1);
    let pauses = moments[first..].windows(2).take_while(|pair| pair[0] <= to);
    pauses.map(|pair| pair[1] - pair[0].max(from)).max().unwrap_or(0)
}

/// Returns the line with which a demo ends.
pub fn verdict(has_passed: bool) -> &'static str {
    if has_passed {
        "PASSED: no write was lost or applied twice, and no read was stale"
    } else {
        "FAILED: the error message has the reason"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentile_is_the_least_that_so_many_do_not_exceed() {
        let latencies = Latencies((1..=200).collect());
        assert_eq!((latencies.percentile(50), latencies.percentile(99)), (100, 198));
        assert_eq!(Latencies(vec![7]).percentile(50), 7);
        assert_eq!(Latencies::default().percentile(99), 0);
    }

    #[test]
    fn each_fault_has_its_own_pause_even_if_that_outlasts_it() {
        let moments = [0, 9, 14, 15, 20, 21, 90, 92, 93];
        assert_eq!(pause_around(&moments, 10, 14), 4);
        assert_eq!(pause_around(&moments, 80, 85), 10);
        assert_eq!(pause_around(&moments, 20, 30), 69);
        assert_eq!(pause_around(&moments, 90, 99), 2);
    }

    #[test]
    fn a_pause_is_counted_to_both_ends() {
        assert_eq!(longest_pause(vec![15, 12, 30], 10, 40), 15);
        assert_eq!(longest_pause(vec![30, 5], 10, 40), 20);
        assert_eq!(longest_pause(vec![12, 99], 10, 40), 28);
        assert_eq!(longest_pause(Vec::new(), 10, 40), 30);
    }
}
