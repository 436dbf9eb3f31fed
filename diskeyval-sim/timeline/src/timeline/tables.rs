//! The results of a timeline, as tables.

use core::fmt;
use core::time::Duration;

use diskeyval_core::record::{Requests, utc};

use super::{Election, Slow, Timeline};

pub(super) struct Table {
    pub(super) title: &'static str,
    /// The first column has the time.
    pub(super) head: &'static [&'static str],
    pub(super) rows: Vec<(Duration, Vec<String>)>,
}

/// A duration with three digits or so.
pub(super) struct Short(pub(super) Duration);

impl fmt::Display for Short {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.as_micros() {
            micros @ ..1_000 => write!(f, "{micros} us"),
            micros @ ..10_000 => write!(f, "{}.{} ms", micros / 1_000, micros / 100 % 10),
            micros @ ..1_000_000 => write!(f, "{} ms", micros / 1_000),
            micros => write!(f, "{}.{:02} s", micros / 1_000_000, micros / 10_000 % 100),
        }
    }
}

/// Returns a moment in seconds.
pub(super) fn seconds(at: Duration) -> String {
    format!("{}.{:03}", at.as_secs(), at.subsec_millis())
}

pub(super) fn short(micros: u64) -> String {
    Short(Duration::from_micros(micros)).to_string()
}

/// Says what requests were.
pub(super) fn what(requests: &Requests) -> String {
    let Requests { kind, count, key, size, .. } = requests;
    let key = if *key == [0; 4] {
        String::new()
    } else {
        format!(" of key #{:08x}", u32::from_be_bytes(*key))
    };
    let more = if *count > 1 { format!(" and {} more", count - 1) } else { String::new() };
    format!("{kind}{key} ({size} bytes){more}")
}

impl Timeline {
    /// Returns a moment as `HH:MM:SS.mmm` in UTC.
    pub(super) fn time_of_day(&self, at: Duration) -> String {
        let time = self.start() + at;
        let second = time.as_secs();
        format!(
            "{:02}:{:02}:{:02}.{:03}",
            second / 3600 % 24,
            second / 60 % 60,
            second % 60,
            time.subsec_millis()
        )
    }

    pub(super) fn summary(&self) -> String {
        let (runs, length, start) =
            (self.joined.runs.len(), Short(self.length()), utc(self.start()));
        let has_run = |node: &usize| self.joined.runs.iter().any(|run| run.node == *node);
        let (with, without): (Vec<usize>, Vec<usize>) =
            (0..self.joined.names.len()).partition(has_run);
        let names = |nodes: &[usize]| {
            nodes
                .iter()
                .map(|node| self.joined.names[*node].as_str())
                .collect::<Vec<_>>()
                .join(", ")
        };
        let runs =
            if runs > with.len() { format!(" in {runs} process runs") } else { String::new() };
        let mut summary = format!("{}{runs}: {length} from {start}.", names(&with));
        if !without.is_empty() {
            summary += &format!(
                " There is no recording of {}, whose faults look like cuts.",
                names(&without)
            );
        }
        if self.joined.by_time_of_day > 0 {
            summary += " Some runs share no recorded message, and are placed by the time of day.";
        }
        self.with_hosts(&summary).replace(char::is_control, " ")
    }

    pub(super) fn tables(&self) -> [Table; 3] {
        let fault = |place: Option<usize>| place.map(|place| &self.incidents[place]);
        let election = |Election { at, term, leader, is_handed_over, after }: &Election| {
            let after = fault(*after)
                .map(|fault| format!("{} after: {}", Short(*at - fault.from), fault.headline()));
            (
                *at,
                vec![
                    term.to_string(),
                    leader.to_string(),
                    after
                        .or(is_handed_over.then(|| "it was handed over".into()))
                        .unwrap_or_default(),
                ],
            )
        };
        let slow = |Slow { at, node, requests, during }: &Slow| {
            let times =
                [requests.took(), requests.queued, requests.disk, requests.majority].map(short);
            let during = fault(*during)
                .map(|fault| format!("; meanwhile {}", fault.headline()))
                .unwrap_or_default();
            let what = format!("{}: {}{during}", what(requests), requests.verdict);
            (*at, [node.to_string()].into_iter().chain(times).chain([what]).collect())
        };
        let faults = self
            .incidents
            .iter()
            .map(|fault| (fault.from, vec![Short(fault.lasted()).to_string(), fault.to_string()]));
        let mut tables = [
            Table { title: "Faults", head: &["second", "lasted", "what"], rows: faults.collect() },
            Table {
                title: "Elections",
                head: &["second", "term", "leader", "why"],
                rows: self.elections.iter().map(election).collect(),
            },
            Table {
                title: "Slowest requests",
                head: &[
                    "second",
                    "node",
                    "took",
                    "for a turn",
                    "for the disk",
                    "for a majority",
                    "what",
                ],
                rows: self.slowest.iter().map(slow).collect(),
            },
        ];
        let cells =
            tables.iter_mut().flat_map(|table| &mut table.rows).flat_map(|(_, cells)| cells);
        cells.for_each(|cell| *cell = self.with_hosts(cell));
        tables
    }
}

impl fmt::Display for Timeline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.summary())?;
        for Table { title, head, rows } in self.tables() {
            if rows.is_empty() {
                writeln!(f, "\n{title}: none")?;
                continue;
            }
            let has_utc = f.alternate();
            let head: Vec<String> = ["UTC"]
                .iter()
                .filter(|_| has_utc)
                .chain(head)
                .map(|cell| (*cell).to_owned())
                .collect();
            let rows = rows.into_iter().map(|(at, cells)| {
                has_utc
                    .then(|| self.time_of_day(at))
                    .into_iter()
                    .chain([seconds(at)])
                    .chain(cells)
                    .collect()
            });
            let lines: Vec<Vec<String>> = [head.clone()].into_iter().chain(rows).collect();
            let width =
                |column: usize| lines.iter().map(|line| line[column].len()).max().unwrap_or(0);
            writeln!(f, "\n{title}")?;
            for line in &lines {
                let padded = |(column, cell): (usize, &String)| {
                    format!(
                        "  {cell:0$}",
                        if column + 1 < head.len() { width(column).min(80) } else { 0 }
                    )
                };
                let line: String = line.iter().enumerate().map(padded).collect();
                // Reasons are texts of other machines.
                writeln!(f, "{}", line.trim_end().replace(char::is_control, " "))?;
            }
        }
        Ok(())
    }
}
