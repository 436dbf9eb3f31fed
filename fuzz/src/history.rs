//! Parses any text as a history, and checks it.

use diskeyval_sim::history::History;
use diskeyval_sim::internal::linear::Budget;
use diskeyval_sim::lines::{parse_line, read, to_line};
use diskeyval_sim::report::check_within;

/// This target does not test the result of the search, so the search is short.
const BUDGET: Budget = Budget { steps: 2_000 };

/// A history that was parsed must survive writing and parsing, and checking it must not panic.
pub fn run(bytes: &[u8]) {
    let history = match read(bytes) {
        Ok(history) => history,
        Err(why) => return drop(why.to_string()),
    };
    let mut again = History::new();
    for record in history.records() {
        let line = to_line(&record);
        let same = parse_line(line.as_bytes()).unwrap_or_else(|why| panic!("{line}: {why}"));
        assert_eq!(same, record, "{line}");
        again.push(same);
    }
    let (one, other) = (check_within(&history, BUDGET), check_within(&again, BUDGET));
    assert_eq!((one.operations, one.events), (history.operations().len(), history.events().len()));
    assert_eq!((one.is_clean(), one.undecided.len()), (other.is_clean(), other.undecided.len()));
    drop(one.to_string());
}
