//! Watch requests that wait for an update.

mod range_index;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::mem;

use crate::io::Watched;
use crate::kv::{History, Machine, update_bytes};
use crate::mutants::mutate;
use crate::types::{Asker, Index, Instant, KeyRange, Position, Update};
use range_index::RangeIndex;

/// The most bytes of updates in one answer. A batch is returned as a whole.
const MAX_ANSWER: usize = 256 << 10;

/// A watch that has seen everything up to its position.
#[derive(Clone, Debug, Hash)]
pub(crate) struct PendingWatch {
    pub(crate) range: KeyRange,
    pub(crate) after: Position,
    pub(crate) deadline: Instant,
}

/// The latest updates, and the watches that wait for more.
///
/// An update costs one search of an index, and touches only the watches whose ranges have its key.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Watches {
    pub(crate) history: History,
    waiting: BTreeMap<Asker, PendingWatch>,
    deadlines: BTreeSet<(Instant, Asker)>,
    index: RangeIndex<Asker>,
    /// How often a key was compared with a range.
    pub(crate) steps: u64,
    /// New ones, which were not compared with the history yet.
    new: Vec<Asker>,
    /// The others were compared with every update up to this revision.
    compared: u64,
    /// The watches that began after the revision of this node. Either the node lags, or the cluster
    /// was rolled back.
    ahead: BTreeSet<Asker>,
    /// Those of them for which a linearizable read is in progress.
    checked: Option<BTreeSet<Asker>>,
}

/// The updates for one answer.
#[derive(Default)]
struct Found {
    updates: Vec<Update>,
    bytes: usize,
    /// The updates after this revision do not fit.
    full_at: Option<u64>,
    /// One of the updates has given up its values.
    has_gap: bool,
}

impl Watches {
    /// Creates a history of so many bytes, without watches.
    pub(crate) fn new(history_bytes: usize) -> Watches {
        Watches {
            history: History::new(history_bytes),
            waiting: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            index: RangeIndex::new(),
            steps: 0,
            new: Vec::new(),
            compared: 0,
            ahead: BTreeSet::new(),
            checked: None,
        }
    }

    pub(crate) fn len(&self) -> usize {
        self.waiting.len()
    }

    pub(crate) fn add(&mut self, ticket: Asker, watch: PendingWatch, applied: Index) {
        if watch.after.revision() > applied.0 {
            self.ahead.insert(ticket);
        }
        self.index.insert(&watch.range, ticket);
        self.new.push(ticket);
        self.deadlines.insert((watch.deadline, ticket));
        self.waiting.insert(ticket, watch);
    }

    fn remove(&mut self, ticket: Asker) -> Option<PendingWatch> {
        let watch = self.waiting.remove(&ticket)?;
        self.deadlines.remove(&(watch.deadline, ticket));
        self.ahead.remove(&ticket);
        self.index.remove(&watch.range, ticket);
        Some(watch)
    }

    /// Removes a watch whose answer nobody wants.
    pub(crate) fn cancel(&mut self, ticket: Asker) {
        self.remove(ticket);
    }

    /// Notes that the history reaches up to an index. Returns `true` if there are watches.
    pub(crate) fn go_on_to(&mut self, applied: Index) -> bool {
        self.history.follow(applied);
        if self.waiting.is_empty() {
            self.new.clear();
            // Otherwise the next watch would be compared with all updates since the last one.
            self.compared = applied.0;
        }
        !self.waiting.is_empty()
    }

    /// Removes and answers the watches for which there is something to report.
    pub(crate) fn take_answers(&mut self, kv: &Machine) -> Vec<(Asker, Watched)> {
        let applied = kv.applied().0;
        let is_new = !self.new.is_empty() || applied != self.compared;
        if kv.cluster().is_none() || self.waiting.is_empty() || !is_new {
            return Vec::new();
        }
        let compared = mem::replace(&mut self.compared, applied);
        let (mut late, mut count, mut from) = (RangeIndex::new(), 0, compared);
        let mut answers = Vec::new();
        for ticket in mem::take(&mut self.new) {
            answers.extend(self.take_gap(ticket, 0, kv));
            if let Some(watch) =
                self.waiting.get(&ticket).filter(|watch| watch.after.revision() < compared)
            {
                late.insert(&watch.range, ticket);
                (count, from) = (count + 1, from.min(watch.after.revision()));
            }
        }
        if !self.history.reaches_back_to(compared) {
            let all: Vec<Asker> = self.waiting.keys().copied().collect();
            answers
                .extend(all.into_iter().filter_map(|ticket| self.take_gap(ticket, compared, kv)));
        }
        // The new watches catch up together, and then all go on together.
        let mut found = BTreeMap::new();
        self.steps += self.search(&late, count, (from, compared), &mut found);
        self.steps += self.search(&self.index, self.waiting.len(), (compared, applied), &mut found);
        for (ticket, Found { updates, full_at, has_gap, .. }) in found {
            let position = Position::new(kv.cluster(), full_at.unwrap_or(applied));
            let watched = if has_gap {
                Watched::Gap { view: kv.view() }
            } else {
                Watched::Updates { updates, position }
            };
            answers.push(self.take_gap(ticket, compared, kv).unwrap_or((ticket, watched)));
            self.remove(ticket);
        }
        answers
    }

    /// Removes and answers a watch if it has missed updates.
    fn take_gap(&mut self, ticket: Asker, seen: u64, kv: &Machine) -> Option<(Asker, Watched)> {
        self.waiting.get(&ticket).filter(|watch| watch.has_gap(seen, &self.history, kv))?;
        self.remove(ticket);
        Some((ticket, Watched::Gap { view: kv.view() }))
    }

    /// Adds the updates after one revision and up to another to the answers of so many watches.
    /// Returns the steps that this has taken.
    fn search(
        &self,
        index: &RangeIndex<Asker>,
        mut with_room: usize,
        (after, up_to): (u64, u64),
        found: &mut BTreeMap<Asker, Found>,
    ) -> u64 {
        let mut steps = 0;
        if after >= up_to {
            return steps;
        }
        for (revision, key, read) in self.history.updates_after(after) {
            if revision > up_to || with_room == 0 {
                break;
            }
            let mut update = None;
            steps += index.find(key, &mut |ticket| {
                if self.waiting.get(&ticket).is_some_and(|watch| watch.after.revision() < revision)
                    && let found @ Found { full_at: None, .. } = found.entry(ticket).or_default()
                {
                    match update.get_or_insert_with(&read) {
                        Some(update) => found.add(update),
                        None => (found.has_gap, found.full_at) = (true, Some(revision)),
                    }
                    with_room -= usize::from(found.full_at.is_some());
                }
            });
        }
        steps
    }

    /// Removes the watches whose time is over. Each has seen everything up to the position that is
    /// returned with it.
    pub(crate) fn expire(&mut self, now: Instant, kv: &Machine) -> Vec<(Asker, Watched)> {
        let mut answers = Vec::new();
        while let Some((_, ticket)) =
            self.deadlines.first().copied().filter(|(deadline, _)| *deadline <= now)
        {
            let watch = self.remove(ticket);
            answers.extend(watch.map(|watch| (ticket, watch.nothing(kv))));
        }
        answers
    }

    /// Returns `true` if a linearizable read has to begin now.
    #[inline]
    pub(crate) fn begin_check(&mut self) -> bool {
        let is_due = !self.ahead.is_empty() && self.checked.is_none();
        if is_due {
            self.checked = Some(self.ahead.clone());
        }
        is_due
    }

    /// Takes the revision that this read has found, unless it has failed. Removes and returns the
    /// watches that are still ahead.
    pub(crate) fn end_check(&mut self, latest: Option<u64>) -> Vec<Asker> {
        let Some((mut checked, latest)) = self.checked.take().zip(latest) else {
            return Vec::new();
        };
        self.ahead.retain(|ticket| !checked.contains(ticket));
        checked.retain(|ticket| {
            self.waiting.get(ticket).is_some_and(|watch| watch.after.revision() > latest)
        });
        checked.into_iter().filter(|ticket| self.remove(*ticket).is_some()).collect()
    }

    /// Removes all watches.
    pub(crate) fn close(&mut self) -> Vec<Asker> {
        self.deadlines.clear();
        self.ahead.clear();
        self.index = RangeIndex::new();
        mem::take(&mut self.waiting).into_keys().collect()
    }

    /// Returns the first deadline.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.deadlines.first().map(|(deadline, _)| *deadline)
    }
}

impl Found {
    fn add(&mut self, update: &Update) {
        self.bytes += update_bytes(update);
        let last = self.updates.last().map(|last| last.revision);
        self.full_at = last.filter(|last| self.bytes > MAX_ANSWER && *last != update.revision);
        self.updates.extend(self.full_at.is_none().then(|| update.clone()));
    }
}

impl PendingWatch {
    /// Returns `true` if updates are missing. The watch was compared with all updates up to `seen`
    /// before, so only later ones matter.
    fn has_gap(&self, seen: u64, history: &History, kv: &Machine) -> bool {
        let is_elsewhere = self.after.cluster().is_some_and(|other| Some(other) != kv.cluster());
        mutate!(is_elsewhere, PositionWithoutCluster => false);
        let is_lost = |after| !history.reaches_back_to(after);
        let has_lost_updates = is_lost(self.after.revision()) && is_lost(seen);
        mutate!(has_lost_updates, QuietWatchFallsBehind => is_lost(self.after.revision()));
        is_elsewhere || has_lost_updates
    }

    /// The answer of a watch that was compared with every update, and has found none.
    fn nothing(&self, kv: &Machine) -> Watched {
        let position = match kv.cluster() {
            Some(cluster) => {
                Position::new(Some(cluster), self.after.revision().max(kv.applied().0))
            }
            None => self.after,
        };
        Watched::Updates { updates: Vec::new(), position }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::types::Cause;

    #[test]
    fn each_answer_has_a_bounded_size_and_whole_batches_after_its_own_position() {
        let mut watches = Watches::new(usize::MAX);
        for (revision, keys) in (1..).zip([&["k", "k2"][..], &["other"], &["k"], &["k"]]) {
            watches.history.begin_entry(Index(revision));
            for key in keys {
                let value = Some(alloc::vec![0; 200 << 10].into());
                watches.history.push(Update::new((*key).into(), value, revision, None, Cause::Set));
            }
        }
        for after in 0..5 {
            let watch = PendingWatch {
                range: KeyRange::prefix("k"),
                after: after.into(),
                deadline: Instant::ZERO,
            };
            watches.add(Asker::Client(after), watch, Index(4));
        }
        let mut found = BTreeMap::new();
        watches.search(&watches.index, 5, (0, 4), &mut found);
        let answers = found
            .values()
            .map(|found| (found.updates[0].revision, found.updates.len(), found.full_at));
        assert!(answers.eq([(1, 2, Some(1)), (3, 1, Some(3)), (3, 1, Some(3)), (4, 1, None)]));
    }
}
