//! Watch requests that wait for an update.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

use crate::io::Watched;
use crate::kv::{History, Machine};
use crate::mutants::{Mutant, is};
use crate::types::{Asker, Index, Instant, KeyRange, Position};

/// A watch that has seen everything up to its position.
#[derive(Clone, Debug, Hash)]
pub(crate) struct PendingWatch {
    pub(crate) range: KeyRange,
    pub(crate) after: Position,
    pub(crate) deadline: Instant,
}

/// The latest updates, and the watches that wait for more.
///
/// Those of one key are found by the key, so an update costs one lookup, however many there are.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Watches {
    pub(crate) history: History,
    waiting: BTreeMap<Asker, PendingWatch>,
    deadlines: BTreeSet<(Instant, Asker)>,
    by_key: BTreeMap<Bytes, Vec<Asker>>,
    of_ranges: Vec<Asker>,
    /// New ones, which were not compared with the history yet.
    new: Vec<Asker>,
    /// The others were compared with every update up to this revision.
    compared: u64,
    /// The watches that began after the revision of this node. Either the node lags, or the cluster was rolled back.
    ahead: BTreeSet<Asker>,
    /// Those of them for which a linearizable read is in progress.
    checked: Option<BTreeSet<Asker>>,
}

impl Watches {
    /// Creates a history of so many bytes, without watches.
    pub(crate) fn new(history_bytes: usize) -> Watches {
        Watches {
            history: History::new(history_bytes),
            waiting: BTreeMap::new(),
            deadlines: BTreeSet::new(),
            by_key: BTreeMap::new(),
            of_ranges: Vec::new(),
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
        match watch.range.only_key() {
            Some(key) => self.by_key.entry(key.clone()).or_default().push(ticket),
            None => self.of_ranges.push(ticket),
        }
        self.new.push(ticket);
        self.deadlines.insert((watch.deadline, ticket));
        self.waiting.insert(ticket, watch);
    }

    fn remove(&mut self, ticket: Asker) -> Option<PendingWatch> {
        let watch = self.waiting.remove(&ticket)?;
        self.deadlines.remove(&(watch.deadline, ticket));
        self.ahead.remove(&ticket);
        match watch.range.only_key() {
            Some(key) => {
                if let Some(tickets) = self.by_key.get_mut(key) {
                    tickets.retain(|other| *other != ticket);
                    if tickets.is_empty() {
                        self.by_key.remove(key);
                    }
                }
            }
            None => self.of_ranges.retain(|other| *other != ticket),
        }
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
        let new = mem::take(&mut self.new).into_iter().map(|ticket| (ticket, 0));
        let mut candidates: Vec<(Asker, u64)> = new.collect();
        if !self.history.reaches_back_to(compared) {
            candidates.extend(self.waiting.keys().map(|ticket| (*ticket, compared)));
        } else if applied != compared {
            for key in self.history.keys_after(compared) {
                let of_key = self.by_key.get(key).into_iter().flatten();
                let of_range = self
                    .of_ranges
                    .iter()
                    .filter(|ticket| self.waiting.get(ticket).is_some_and(|watch| watch.range.contains(key)));
                candidates.extend(of_key.chain(of_range).map(|ticket| (*ticket, compared)));
            }
        }
        let mut answers = Vec::new();
        for (ticket, seen) in candidates {
            let answer = self.waiting.get(&ticket).and_then(|watch| watch.answer(seen, &self.history, kv));
            if let Some(answer) = answer {
                self.remove(ticket);
                answers.push((ticket, answer));
            }
        }
        answers
    }

    /// Removes the watches whose time is over. Each has seen everything up to the position that is returned with it.
    pub(crate) fn expire(&mut self, now: Instant, kv: &Machine) -> Vec<(Asker, Watched)> {
        let mut answers = Vec::new();
        while let Some((_, ticket)) = self.deadlines.first().copied().filter(|(deadline, _)| *deadline <= now)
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

    /// Takes the revision that this read has found, unless it has failed. Removes and returns the watches that are still ahead.
    pub(crate) fn end_check(&mut self, latest: Option<u64>) -> Vec<Asker> {
        let Some((mut checked, latest)) = self.checked.take().zip(latest) else { return Vec::new() };
        self.ahead.retain(|ticket| !checked.contains(ticket));
        checked
            .retain(|ticket| self.waiting.get(ticket).is_some_and(|watch| watch.after.revision() > latest));
        checked.into_iter().filter(|ticket| self.remove(*ticket).is_some()).collect()
    }

    /// Removes all watches.
    pub(crate) fn close(&mut self) -> Vec<Asker> {
        self.deadlines.clear();
        self.by_key.clear();
        self.ahead.clear();
        self.of_ranges.clear();
        mem::take(&mut self.waiting).into_keys().collect()
    }

    /// Returns the first deadline.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.deadlines.first().map(|(deadline, _)| *deadline)
    }
}

impl PendingWatch {
    /// Returns the updates after the position, or a gap, or `None` if there is nothing to report yet. The watch was compared
    /// with all updates up to `seen` before, so only later ones matter, even if the history has lost the others.
    fn answer(&self, seen: u64, history: &History, kv: &Machine) -> Option<Watched> {
        let cluster = kv.cluster();
        let is_elsewhere = self.after.cluster().is_some_and(|other| Some(other) != cluster);
        if is_elsewhere && !is(Mutant::PositionWithoutCluster) {
            return Some(Watched::Gap { view: kv.view() });
        }
        let seen = if is(Mutant::QuietWatchFallsBehind) { 0 } else { seen };
        let after = self.after.revision().max(seen);
        if !history.reaches_back_to(after) {
            return Some(Watched::Gap { view: kv.view() });
        }
        let (updates, up_to) = history.find(&self.range, after, kv.applied().0);
        let position = Position::new(cluster, up_to);
        (!updates.is_empty()).then_some(Watched::Updates { updates, position })
    }

    /// The answer of a watch that was compared with every update, and has found none.
    fn nothing(&self, kv: &Machine) -> Watched {
        let position = match kv.cluster() {
            Some(cluster) => Position::new(Some(cluster), self.after.revision().max(kv.applied().0)),
            None => self.after,
        };
        Watched::Updates { updates: Vec::new(), position }
    }
}
