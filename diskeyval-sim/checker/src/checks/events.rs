//! Compares the events that nodes reported with each other and with the answers to clients.
//!
//! A stream may begin late (its node joined late, or the recording began late) and end early (the
//! node was disconnected, or the recording ended). So a change is missing in a stream only if its
//! revision is strictly between the lowest and the highest revision of that stream. Keys that one
//! batch has changed share a revision. The revision of a write is known if its answer or an event
//! of its value names it. Otherwise it is known to be between two others: the store orders all
//! writes in one log, so a write has a higher revision than every write that was answered before
//! its call, and a lower one than every write that was called after its answer.
//!
//! The times of events are not checked: an event may be recorded long after it was reported.

use std::collections::{BTreeMap, BTreeSet};

use super::{Index, Origin};
use crate::history::{Effect, Event, Operation, OrAbsent, Quoted};
use crate::report::{Rule, Violation};

/// Returns the violations.
pub(crate) fn check(index: &Index<'_>) -> Vec<Violation> {
    if index.history.events().is_empty() {
        return Vec::new();
    }
    let told = EventIndex::new(index);
    let mut found = Vec::new();
    order_in_streams(index, &told, &mut found);
    agreement(index, &told, &mut found);
    origins(index, &told, &mut found);
    answers(index, &told, &mut found);
    missed_changes(index, &told, &mut found);
    unreported_writes(index, &told, &mut found);
    found
}

/// The events, indexed. Events are named by their positions in the history.
struct EventIndex<'h> {
    streams: BTreeMap<&'h str, Stream<'h>>,
    /// The first event of each change.
    changes: BTreeMap<Change<'h>, usize>,
    /// For each value of a key, the first event of each of its revisions.
    values: BTreeMap<(&'h str, &'h str), BTreeMap<u64, usize>>,
}

/// A revision and a key.
type Change<'h> = (u64, &'h str);

#[derive(Default)]
struct Stream<'h> {
    events: Vec<usize>,
    revisions: BTreeSet<u64>,
    changes: BTreeSet<Change<'h>>,
}

impl Stream<'_> {
    /// Returns whether the revision is there as a whole. The first and the last one may have been
    /// cut.
    fn has_all_of(&self, revision: u64) -> bool {
        self.revisions.first().is_some_and(|&first| first < revision)
            && self.revisions.last().is_some_and(|&last| revision < last)
    }

    /// Returns whether both bounds are within the stream.
    fn spans(&self, low: u64, high: u64) -> bool {
        self.revisions.first().is_some_and(|&first| first <= low)
            && self.revisions.last().is_some_and(|&last| high <= last)
    }
}

impl<'h> EventIndex<'h> {
    fn new(index: &Index<'h>) -> EventIndex<'h> {
        let (mut streams, mut changes) = (BTreeMap::<_, Stream<'_>>::new(), BTreeMap::new());
        let mut values = BTreeMap::<_, BTreeMap<_, _>>::new();
        for at in 0..index.history.events().len() {
            let Event { node, key, value, revision, .. } = index.event(at);
            let stream = streams.entry(node.as_str()).or_default();
            stream.events.push(at);
            stream.revisions.insert(*revision);
            stream.changes.insert((*revision, key.as_str()));
            changes.entry((*revision, key.as_str())).or_insert(at);
            if let Some(value) = value {
                values
                    .entry((key.as_str(), value.as_str()))
                    .or_default()
                    .entry(*revision)
                    .or_insert(at);
            }
        }
        EventIndex { streams, changes, values }
    }

    /// Returns the revision of a write that took effect, certainly or possibly, if it is known.
    fn revision_of(&self, index: &Index<'_>, at: usize) -> Option<u64> {
        let operation = index.operation(at);
        operation.revision_written().or_else(|| {
            let (key, value) = (operation.key.as_str(), operation.writes()?);
            let revisions =
                self.values.get(&(key, value)).filter(|revisions| revisions.len() == 1)?;
            (index.only_writer(key, value) == Some(at)).then_some(*revisions.first_key_value()?.0)
        })
    }

    /// Returns the names of the nodes whose streams include the revision of a change, but not the
    /// change.
    fn nodes_without(&self, change: Change<'_>) -> Option<String> {
        self.nodes(|stream| stream.has_all_of(change.0) && !stream.changes.contains(&change))
    }

    /// Returns the names of the nodes with such streams, if there are any.
    fn nodes(&self, fits: impl Fn(&Stream<'_>) -> bool) -> Option<String> {
        let nodes = self.streams.iter().filter(|(_, stream)| fits(stream));
        let names: Vec<String> = nodes.map(|(node, _)| Quoted(node).to_string()).collect();
        (!names.is_empty()).then(|| names.join(", "))
    }
}

/// Revisions never decrease within a stream, and each change is there once.
fn order_in_streams(index: &Index<'_>, told: &EventIndex<'_>, found: &mut Vec<Violation>) {
    for (node, stream) in &told.streams {
        let mut keys = BTreeSet::new();
        for pair in stream.events.windows(2) {
            let (before, after) = (index.event(pair[0]), index.event(pair[1]));
            if after.revision == before.revision {
                keys.insert(&before.key);
            } else {
                keys.clear();
            }
            let is_twice = keys.contains(&after.key);
            if after.revision >= before.revision && !is_twice {
                continue;
            }
            let what = if is_twice { "twice" } else { "after a higher one" };
            let detail =
                format!("node {} reported revision {} {what}", Quoted(node), after.revision);
            let draft = index.violation(Rule::EventOrder, &after.key, detail);
            found.push(draft.event(pair[0]).event(pair[1]).done());
        }
    }
}

/// The revision of a key is the same change on all nodes.
fn agreement(index: &Index<'_>, told: &EventIndex<'_>, found: &mut Vec<Violation>) {
    for at in 0..index.history.events().len() {
        let event = index.event(at);
        let first = told.changes[&(event.revision, event.key.as_str())];
        if index.event(first).value != event.value {
            let detail = format!("revision {} is two different changes", event.revision);
            let draft = index.violation(Rule::EventDisagreement, &event.key, detail);
            found.push(draft.event(first).event(at).done());
        }
    }
}

/// A reported value was written by a write that was not refused, and took effect no more often than
/// it was written.
fn origins(index: &Index<'_>, told: &EventIndex<'_>, found: &mut Vec<Violation>) {
    for (&(key, value), revisions) in &told.values {
        let shown = Quoted(value);
        let Some(&first) = revisions.values().next() else { continue };
        match index.origin(key, value) {
            Origin::Nobody => {
                let detail = format!("{shown} was reported, but nobody wrote it");
                found.push(index.violation(Rule::PhantomEvent, key, detail).event(first).done());
            }
            Origin::Refused(writer) => {
                let detail =
                    format!("{shown} was reported, but its write was said to have no effect");
                let draft = index.violation(Rule::RefusedSeen, key, detail);
                found.push(draft.operation(writer).event(first).done());
            }
            Origin::Writers(writers) => {
                let (writes, effects) = (index.possible_writers(key, value), revisions.len());
                if effects > writes {
                    let detail = format!(
                        "{shown} was written {writes} times, but took effect {effects} times"
                    );
                    let draft = index.violation(Rule::DuplicatedWrite, key, detail);
                    let draft = writers.iter().fold(draft, |draft, &at| draft.operation(at));
                    found.push(revisions.values().fold(draft, |draft, &at| draft.event(at)).done());
                }
            }
        }
    }
}

/// The revision in an answer is the one that nodes report.
fn answers(index: &Index<'_>, told: &EventIndex<'_>, found: &mut Vec<Violation>) {
    for at in 0..index.history.operations().len() {
        let operation = index.operation(at);
        let (revision, value) = match (operation.revision_written(), operation.revision_read()) {
            (Some(revision), _) => (revision, operation.writes()),
            (None, Some(revision)) => (revision, operation.observed()),
            (None, None) => continue,
        };
        let key = operation.key.as_str();
        let there = told.changes.get(&(revision, key)).copied();
        let there = there.filter(|&event| index.event(event).value.as_deref() != value);
        let elsewhere = || {
            let revisions = told.values.get(&(key, value?))?;
            let is_elsewhere =
                !revisions.contains_key(&revision) && index.only_writer(key, value?).is_some();
            revisions.values().next().copied().filter(|_| is_elsewhere)
        };
        if let Some(other) = there.or_else(elsewhere) {
            let event = index.event(other);
            let (answered, reported) = (OrAbsent(value), OrAbsent(event.value.as_deref()));
            let detail = format!(
                "a client was told of {answered} at revision {revision}, a node reported \
                 {reported} at {}",
                event.revision
            );
            let draft = index.violation(Rule::RevisionMismatch, key, detail);
            found.push(draft.operation(at).event(other).done());
        }
    }
}

/// A change that one node reports is reported by every node whose stream includes its revision.
fn missed_changes(index: &Index<'_>, told: &EventIndex<'_>, found: &mut Vec<Violation>) {
    let written =
        |at| Some(((index.operation(at).revision_written()?, &index.operation(at).key[..]), at));
    let answered: BTreeMap<Change<'_>, usize> =
        (0..index.history.operations().len()).filter_map(written).collect();
    for (&change, &at) in &told.changes {
        let Some(nodes) = told.nodes_without(change) else { continue };
        let event = index.event(at);
        let by_value = || index.only_writer(&event.key, event.value.as_deref()?);
        let is_answered = |&writer: &usize| {
            let writer = index.operation(writer);
            writer.effect() == Effect::Certain
                && (&writer.key, writer.writes()) == (&event.key, event.value.as_deref())
        };
        let writer = answered.get(&change).copied().or_else(by_value).filter(is_answered);
        let rule = if writer.is_some() { Rule::LostWrite } else { Rule::MissedEvent };
        let detail = format!("revision {} is not on {nodes}", change.0);
        let draft = index.violation(rule, &event.key, detail);
        let draft = writer.into_iter().fold(draft, |draft, writer| draft.operation(writer));
        found.push(draft.event(at).done());
    }
}

/// A write that was answered is reported by every node whose stream includes it.
fn unreported_writes(index: &Index<'_>, told: &EventIndex<'_>, found: &mut Vec<Violation>) {
    let bounds = Bounds::new(index, told);
    let has_batches =
        told.changes.keys().zip(told.changes.keys().skip(1)).any(|(one, next)| one.0 == next.0);
    for at in 0..index.history.operations().len() {
        let operation = index.operation(at);
        if operation.effect() != Effect::Certain {
            continue;
        }
        let (key, value) = (operation.key.as_str(), operation.writes());
        if value.is_some_and(|value| told.values.contains_key(&(key, value))) {
            continue;
        }
        let without = match operation.revision_written() {
            // Another value was reported with this revision. That is another violation.
            Some(revision) if told.changes.contains_key(&(revision, key)) => continue,
            Some(revision) => told.nodes_without((revision, key)),
            // A deletion has no value by which its event could be found.
            None if has_batches && may_be_overwritten(index, at) => continue,
            None => {
                let between = value.and_then(|_| bounds.around(operation));
                between.and_then(|(low, high)| told.nodes(|stream| stream.spans(low, high)))
            }
        };
        if let Some(nodes) = without {
            let detail = format!("a write was answered, but is not on {nodes}");
            found.push(index.violation(Rule::LostWrite, key, detail).operation(at).done());
        }
    }
}

/// Whether another write of the same key can have been in the same batch. Then only the last one is
/// reported.
fn may_be_overwritten(index: &Index<'_>, at: usize) -> bool {
    let write = index.operation(at);
    index.keys[write.key.as_str()].iter().filter(|other| **other != at).any(|other| {
        let other = index.operation(*other);
        let begins_before = write.returned.is_none_or(|returned| other.call <= returned);
        let ends_after = other.returned.is_none_or(|returned| write.call <= returned);
        other.effect() != Effect::None && begins_before && ends_after
    })
}

/// The bounds of a write's revision, according to its times.
struct Bounds {
    /// By time of return: the highest revision that was answered by then.
    answered: Vec<(u64, u64)>,
    /// By time of call: the lowest revision that was called from then on.
    called: Vec<(u64, u64)>,
}

impl Bounds {
    fn new(index: &Index<'_>, told: &EventIndex<'_>) -> Bounds {
        let known = |at| Some((index.operation(at), told.revision_of(index, at)?));
        let known: Vec<(&Operation, u64)> =
            (0..index.history.operations().len()).filter_map(known).collect();

        let answer = |&(operation, revision): &(&Operation, u64)| {
            Some((operation.returned.filter(|_| operation.effect() == Effect::Certain)?, revision))
        };
        let mut answered: Vec<(u64, u64)> = known.iter().filter_map(answer).collect();
        answered.sort_unstable();
        let mut highest = 0;
        for (_, revision) in &mut answered {
            highest = highest.max(*revision);
            *revision = highest;
        }

        let mut called: Vec<(u64, u64)> =
            known.iter().map(|(operation, revision)| (operation.call, *revision)).collect();
        called.sort_unstable();
        let mut lowest = u64::MAX;
        for (_, revision) in called.iter_mut().rev() {
            lowest = lowest.min(*revision);
            *revision = lowest;
        }
        Bounds { answered, called }
    }

    fn around(&self, operation: &Operation) -> Option<(u64, u64)> {
        let returned = operation.returned?;
        let before = self.answered.partition_point(|&(returned, _)| returned < operation.call);
        let after = self.called.partition_point(|&(call, _)| call <= returned);
        Some((self.answered.get(before.checked_sub(1)?)?.1, self.called.get(after)?.1))
    }
}
