//! Inserts violations into histories of real runs. `check` must find each of them, report the
//! correct rule, and name the line.
//!
//! `broken.rs` does the same with a simulated register. These histories come from a cluster under
//! faults: with concurrent operations, unknown outcomes, nodes that restart, and large values.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use diskeyval_sim::choice::Choices;
use diskeyval_sim::draw::Wishes;
use diskeyval_sim::faults::Fault;
use diskeyval_sim::history::{Action, Event, Operation, Outcome, Record};
use diskeyval_sim::internal::hunt::run_seed;
use diskeyval_sim::report::{Report, Rule, Violation};
use diskeyval_sim::run::Wanted;
use diskeyval_sim::{History, check, lines};

use crate::common;
use crate::common::sim;

/// In how many places each kind is inserted.
const PLACES: usize = 12;

/// The history of a real run, as the lines of its file.
static RECORDED: LazyLock<Vec<Record>> = LazyLock::new(|| {
    let wishes = Wishes {
        nodes: Some(5),
        hostile: Some(core::time::Duration::from_secs(60)),
        faults: Some(vec![Fault::Crash, Fault::Partition, Fault::CutLink]),
        whole: true,
    };
    let history = (0..)
        .map(|seed| run_seed(seed, &wishes, Wanted { notes: None, history: true }, &[]))
        .inspect(|ran| assert_eq!(ran.violation, None))
        .filter_map(|ran| ran.history.filter(|_| ran.unknown > 0 && ran.most_in_flight >= 4))
        .find(|history| history.operations().len() >= 500 && history.events().len() >= 500)
        .expect("there are many seeds");
    history.records().collect()
});

fn judge(records: &[Record]) -> Report {
    let text: String =
        records.iter().map(|record| format!("{}\n", lines::to_line(record))).collect();
    check(&lines::read(text.as_bytes()).expect("a history that was written is read"))
}

fn operation(record: &Record) -> Option<&Operation> {
    if let Record::Operation(operation) = record { Some(operation) } else { None }
}

fn event(record: &Record) -> Option<&Event> {
    if let Record::Event(event) = record { Some(event) } else { None }
}

/// Returns the value that an answered set has written.
fn set_value(operation: &Operation) -> Option<&str> {
    match &operation.action {
        Action::Set { value, outcome: Outcome::Ok(()) } => Some(value),
        _ => None,
    }
}

/// Returns the value that a read found.
fn read_value(operation: &Operation) -> Option<&str> {
    match &operation.action {
        Action::Get { outcome: Outcome::Ok(found) } => found.as_deref(),
        _ => None,
    }
}

/// Returns the line number of a record.
fn line(place: usize) -> u64 {
    place as u64 + 1
}

/// Inserts a violation at several random places. `plant` returns the line that must be reported.
#[track_caller]
fn each_is_found(
    places: impl Fn(&[Record]) -> Vec<usize>,
    plant: impl Fn(&mut Vec<Record>, usize) -> u64,
    found: impl Fn(&Report) -> Vec<&Violation>,
) {
    let sound = &*RECORDED;
    let report = judge(sound);
    assert!(report.is_clean() && report.undecided.is_empty(), "{report}");
    assert!(report.operations >= 500 && report.unknown > 0 && report.nodes > 5, "{report}");
    let mut places = places(sound);
    assert!(places.len() >= PLACES, "there are only {} places", places.len());
    let mut choices = Choices::from_seed(1);
    for _ in 0..PLACES {
        let place = places.swap_remove(choices.place(places.len()));
        let mut records = sound.clone();
        let line = plant(&mut records, place);
        let report = judge(&records);
        let named = |violation: &&Violation| {
            violation.evidence.iter().any(|evidence| evidence.line == line)
        };
        assert!(
            found(&report).iter().any(named),
            "place {place}, line {line} is not named: {report}"
        );
        assert!(report.to_string().contains(&format!("line {line}: ")), "line {line}: {report}");
    }
}

fn by_rule(rule: Rule) -> impl Fn(&Report) -> Vec<&Violation> {
    move |report| report.violations().filter(|violation| violation.rule == rule).collect()
}

/// Returns the answered sets of each key.
fn sets(records: &[Record]) -> BTreeMap<&str, Vec<&Operation>> {
    let mut sets = BTreeMap::<_, Vec<_>>::new();
    for operation in
        records.iter().filter_map(operation).filter(|operation| set_value(operation).is_some())
    {
        sets.entry(operation.key.as_str()).or_default().push(operation);
    }
    sets
}

/// Returns a set whose value was certainly overwritten before this time.
fn overwritten<'r>(sets: &[&'r Operation], before: u64) -> Option<&'r Operation> {
    let last = sets
        .iter()
        .filter(|set| set.returned.is_some_and(|end| end < before))
        .max_by_key(|set| set.call)?;
    sets.iter()
        .copied()
        .filter(|set| set.returned.is_some_and(|end| end < last.call))
        .max_by_key(|set| set.call)
}

#[test]
fn a_stale_read() {
    let old = |records: &[Record], place: usize| {
        let read = operation(&records[place]).filter(|read| read_value(read).is_some())?;
        let sets = sets(records);
        let old = overwritten(sets.get(read.key.as_str())?, read.call)?;
        Some((set_value(old).map(ToOwned::to_owned), old.revision))
    };
    // Once with the revision, which shows the violation directly, and once without, so that the
    // search has to find it.
    for tells_revision in [true, false] {
        each_is_found(
            |records| (0..records.len()).filter(|place| old(records, *place).is_some()).collect(),
            |records, place| {
                let (value, revision) = old(records, place).expect("a place");
                let Record::Operation(read) = &mut records[place] else {
                    panic!("a place is a read")
                };
                read.action = Action::Get { outcome: Outcome::Ok(value) };
                read.revision = revision.filter(|_| tells_revision);
                line(place)
            },
            |report| report.stale.iter().collect(),
        );
    }
}

/// Returns whether some operation has read the value, or swapped it.
fn is_observed(records: &[Record], key: &str, value: &str) -> bool {
    records.iter().filter_map(operation).any(|other| {
        let swaps = matches!(
            &other.action,
            Action::CompareAndSet { expect, .. } if expect.as_deref() == Some(value)
        );
        other.key == key && (swaps || read_value(other) == Some(value))
    })
}

/// Returns for each stream the revisions of its first and its last event.
fn spans(records: &[Record]) -> BTreeMap<&str, (u64, u64)> {
    let mut spans = BTreeMap::new();
    for event in records.iter().filter_map(event) {
        let span = spans.entry(event.node.as_str()).or_insert((event.revision, event.revision));
        *span = (span.0.min(event.revision), span.1.max(event.revision));
    }
    spans
}

/// Returns whether some stream has events before and after a revision.
fn is_spanned(records: &[Record], revision: u64) -> bool {
    spans(records).values().any(|(first, last)| *first < revision && revision < *last)
}

/// An acknowledged write without any trace: no node reports it, and no client reads it.
#[test]
fn a_lost_write_that_no_node_reports() {
    each_is_found(
        |records| {
            let is_place = |place: &usize| {
                let set = operation(&records[*place]).filter(|set| set_value(set).is_some());
                set.and_then(|set| set.revision)
                    .is_some_and(|revision| is_spanned(records, revision))
            };
            (0..records.len()).filter(is_place).collect()
        },
        |records, place| {
            let (revision, key) = operation(&records[place])
                .map(|set| (set.revision, set.key.clone()))
                .expect("a set");
            let value = operation(&records[place]).and_then(set_value).expect("a set").to_owned();
            // The only records that may come before it and are removed are its own traces.
            let before = records[..place]
                .iter()
                .filter(|record| is_of(record, revision, &key, &value))
                .count();
            let mut at = 0;
            records.retain(|record| {
                at += 1;
                at == place + 1 || !is_of(record, revision, &key, &value)
            });
            line(place - before)
        },
        |report| report.lost.iter().collect(),
    );
}

/// Returns whether a record shows a write: as an event, a read, or a swap of its value.
fn is_of(record: &Record, revision: Option<u64>, key: &str, value: &str) -> bool {
    match record {
        Record::Event(event) => Some(event.revision) == revision,
        Record::Operation(operation) => {
            is_observed(&[Record::Operation(operation.clone())], key, value)
        }
    }
}

/// An acknowledged write that later reads do not see, in a history without events.
#[test]
fn a_lost_write_that_reads_do_not_see() {
    // After the last set of a key has returned, a read finds the value from before that set.
    let lost = |records: &[Record], place: usize| {
        let read = operation(&records[place]).filter(|read| read_value(read).is_some())?;
        let value = read_value(read)?;
        let set = records.iter().position(|record| {
            let set = operation(record);
            set.is_some_and(|set| {
                set.key == read.key
                    && set_value(set) == Some(value)
                    && set.returned < Some(read.call)
            })
        })?;
        let call = operation(&records[set])?.call;
        let sets = sets(records);
        let before =
            sets.get(read.key.as_str())?.iter().filter(|older| older.returned < Some(call));
        let before = before.max_by_key(|older| older.call)?;
        Some(set_value(before)?.to_owned())
    };
    each_is_found(
        |records| (0..records.len()).filter(|place| lost(records, *place).is_some()).collect(),
        |records, place| {
            let old = lost(records, place).expect("a place");
            let Record::Operation(read) = &mut records[place] else { panic!("a place is a read") };
            read.action = Action::Get { outcome: Outcome::Ok(Some(old)) };
            read.revision = None;
            // Without events, only the answers are left. Line numbers have to be adjusted.
            let before = records[..place].iter().filter(|record| event(record).is_some()).count();
            records.retain(|record| event(record).is_none());
            line(place - before)
        },
        |report| report.stale.iter().chain(&report.lost).collect(),
    );
}

/// A write takes effect a second time, after all others: a node reports it again.
#[test]
fn a_duplicated_write() {
    each_is_found(
        |records| {
            let is_place =
                |place: &usize| event(&records[*place]).is_some_and(|event| event.value.is_some());
            (0..records.len()).filter(is_place).collect()
        },
        |records, place| {
            let again = event(&records[place]).expect("an event").clone();
            let highest =
                records.iter().filter_map(event).map(|event| event.revision).max().expect("some");
            records.push(Record::Event(Event { revision: highest + 1, ..again }));
            line(records.len() - 1)
        },
        |report| report.duplicated.iter().collect(),
    );
}

/// The same, visible only to reads: a value is there again after it was overwritten.
#[test]
fn a_duplicated_write_that_only_reads_show() {
    let end = |records: &[Record]| {
        records.iter().filter_map(operation).filter_map(|op| op.returned).max()
    };
    each_is_found(
        |records| {
            let end = end(records).expect("some were answered");
            let sets = sets(records);
            let is_place = |place: &usize| {
                let set = operation(&records[*place]).filter(|set| set_value(set).is_some());
                // It was certainly overwritten.
                set.is_some_and(|set| {
                    let later = |other: &&&Operation| {
                        set.returned < Some(other.call) && other.returned < Some(end)
                    };
                    sets[set.key.as_str()].iter().any(|other| later(&other))
                })
            };
            (0..records.len()).filter(is_place).collect()
        },
        |records, place| {
            let set = operation(&records[place]).expect("a set").clone();
            let end = end(records).expect("some were answered");
            let value = set_value(&set).map(ToOwned::to_owned);
            records.push(Record::Operation(Operation {
                client: 99,
                action: Action::Get { outcome: Outcome::Ok(value) },
                call: end + 1,
                returned: Some(end + 2),
                revision: None,
                ..set
            }));
            line(records.len() - 1)
        },
        |report| report.stale.iter().chain(&report.duplicated).collect(),
    );
}

/// A node skips a change that others report, without reporting a gap.
#[test]
fn a_missed_event() {
    each_is_found(
        |records| {
            let spans = spans(records);
            let is_place = |place: &usize| {
                let Some(event) = event(&records[*place]) else { return false };
                let (first, last) = spans[event.node.as_str()];
                let is_elsewhere =
                    |other: &&Event| other.node != event.node && other.revision == event.revision;
                let others =
                    records[..*place].iter().filter_map(self::event).filter(is_elsewhere).count();
                first < event.revision && event.revision < last && others > 0
            };
            (0..records.len()).filter(is_place).collect()
        },
        |records, place| {
            let missed = event(&records[place]).expect("an event").revision;
            records.remove(place);
            let first = records
                .iter()
                .position(|record| event(record).is_some_and(|e| e.revision == missed));
            line(first.expect("others report it"))
        },
        // If the write was acknowledged, it is lost on that node; otherwise an event is missing.
        |report| report.lost.iter().chain(by_rule(Rule::MissedEvent)(report)).collect(),
    );
}

/// A client is told that its write had no effect, although it had.
#[test]
fn a_write_reported_as_failed_that_took_effect() {
    each_is_found(
        |records| {
            let is_seen = |set: &Operation| {
                let value = set_value(set).expect("a set");
                let is_reported =
                    |event: &Event| event.key == set.key && event.value.as_deref() == Some(value);
                is_observed(records, &set.key, value)
                    || records.iter().filter_map(event).any(is_reported)
            };
            let is_place = |place: &usize| {
                operation(&records[*place])
                    .filter(|set| set_value(set).is_some())
                    .is_some_and(is_seen)
            };
            (0..records.len()).filter(is_place).collect()
        },
        |records, place| {
            let Record::Operation(set) = &mut records[place] else { panic!("a place is a set") };
            let Action::Set { outcome, .. } = &mut set.action else { panic!("a place is a set") };
            (*outcome, set.revision) = (Outcome::Refused, None);
            line(place)
        },
        by_rule(Rule::RefusedSeen),
    );
}

/// Checks once that the command reports the same: the exit code, the rule, the line.
#[test]
fn the_command_reports_the_violation() {
    let mut records = RECORDED.clone();
    let text = |records: &[Record]| -> String {
        records.iter().map(|record| format!("{}\n", lines::to_line(record))).collect()
    };
    assert_eq!(sim(&["check", "-"], &text(&records)).status.code(), Some(0));
    let reported =
        records.iter().rposition(|record| event(record).is_some_and(|event| event.value.is_some()));
    let again = event(&records[reported.expect("an event")]).expect("an event").clone();
    records.push(Record::Event(Event { revision: again.revision + 1000, ..again }));
    let output = sim(&["check", "-"], &text(&records));
    let told = common::told(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{told}");
    assert!(
        told.contains(", 1 duplicated, ") && told.contains(&format!("line {}: ", records.len())),
        "{told}"
    );
    // Writing and reading a history preserves everything.
    let again: History = records.iter().cloned().collect();
    assert_eq!(lines::read(text(&records).as_bytes()).expect("a history"), again);
}
