//! One figure per line, as JSON. All programs that are compared use this format.

use diskeyval_proto::internal::SmallSort;
use serde::{Deserialize, Serialize};

/// The name of the blocking adapter in the results.
pub(super) const OURS: &str = "diskeyval";

/// One figure.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Row {
    /// The program.
    pub(super) peer: String,
    /// The operation.
    pub case: String,
    /// The measured quantity.
    pub metric: String,
    pub unit: String,
    /// The number of the run.
    pub run: u32,
    /// `None` if there was nothing to measure.
    pub value: Option<f64>,
}

impl Row {
    /// Creates a figure of a program.
    pub fn of(
        peer: &str,
        case: &str,
        metric: &str,
        unit: &str,
        round: u16,
        value: Option<f64>,
    ) -> Row {
        let (peer, case) = (peer.into(), case.into());
        Row { peer, case, metric: metric.into(), unit: unit.into(), run: u32::from(round), value }
    }

    /// Creates a figure of the blocking adapter.
    pub fn ours(case: &str, metric: &str, unit: &str, round: u16, value: Option<f64>) -> Row {
        Row::of(OURS, case, metric, unit, round, value)
    }

    /// Returns the rows in the output of a program. Other lines are ignored.
    pub fn read_all(text: &str) -> Result<Vec<Row>, serde_json::Error> {
        text.lines().filter(|line| line.starts_with('{')).map(serde_json::from_str).collect()
    }

    /// Returns the part of the name that two comparable cases share: the operation and the number
    /// in flight at the end (`put-c64`).
    pub(super) fn shape(case: &str) -> &str {
        let mut dashes = case.rmatch_indices('-').map(|(at, _)| at);
        dashes.nth(1).map_or(case, |at| &case[at + 1..])
    }
}

/// Returns the median.
pub fn median(mut values: Vec<f64>) -> Option<f64> {
    values.small_sort_by(f64::total_cmp);
    let middle = values.len() / 2;
    match values.len() {
        0 => None,
        len if len % 2 == 1 => Some(values[middle]),
        _ => Some((values[middle - 1] + values[middle]) / 2.0),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shape_of_a_case_is_its_last_two_words() {
        assert_eq!(Row::shape("tls-tmpfs-put-c64"), "put-c64");
        assert_eq!(Row::shape("put-c64"), "put-c64");
        assert_eq!(Row::shape("put"), "put");
    }

    #[test]
    fn the_median_is_in_the_middle() {
        assert_eq!(median(vec![]), None);
        assert_eq!(median(vec![3.0, 1.0, 2.0]), Some(2.0));
        assert_eq!(median(vec![4.0, 1.0, 2.0, 3.0]), Some(2.5));
    }
}
