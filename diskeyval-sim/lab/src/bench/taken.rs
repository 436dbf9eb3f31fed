//! Figures of several rounds, and the table of their medians.

use std::fmt::Write as _;
use std::io::{self, Write as _};

use diskeyval::bench::report::{bounds, cannot_print, print_rows};
use diskeyval::bench::row::{Row, median};
use diskeyval::exit::Failure;

/// The collected figures.
#[derive(Default)]
pub(super) struct Taken {
    rows: Vec<Row>,
    /// Whether each row is printed as JSON at once, and the table on stderr.
    print: bool,
}

impl Taken {
    pub(super) fn new(print: bool) -> Taken {
        Taken { rows: Vec::new(), print }
    }

    pub(super) fn add(&mut self, rows: Vec<Row>) -> Result<(), Failure> {
        print_rows(&rows, self.print)?;
        self.rows.extend(rows);
        Ok(())
    }

    fn all(&self, case: &str, metric: &str) -> Vec<f64> {
        let rows = self.rows.iter().filter(|row| row.case == case && row.metric == metric);
        rows.filter_map(|row| row.value).collect()
    }

    /// Returns the medians of a metric in two cases.
    pub(super) fn both(&self, one: &str, other: &str, metric: &str) -> Option<(f64, f64)> {
        Some((median(self.all(one, metric))?, median(self.all(other, metric))?))
    }

    pub(super) fn finish(&self) -> Result<(), Failure> {
        let text = self.table();
        if self.print {
            let _ = write!(io::stderr(), "{text}");
            return Ok(());
        }
        write!(io::stdout(), "{text}").map_err(cannot_print)
    }

    fn table(&self) -> String {
        let mut text = String::new();
        let _ = writeln!(
            text,
            "{:<32} {:<24} {:>12} {:<5} {:>25}",
            "", "", "median", "", "[min .. max]"
        );
        let mut seen: Vec<(&str, &str)> = Vec::new();
        for Row { case, metric, unit, .. } in &self.rows {
            if seen.contains(&(case, metric)) {
                continue;
            }
            seen.push((case, metric));
            let values = self.all(case, metric);
            let (min, max) = bounds(values.iter().copied());
            let Some(middle) = median(values) else { continue };
            let spread = format!("[{min:.2} .. {max:.2}]");
            let _ = writeln!(text, "{case:<32} {metric:<24} {middle:>12.2} {unit:<5} {spread:>25}");
        }
        text
    }
}
