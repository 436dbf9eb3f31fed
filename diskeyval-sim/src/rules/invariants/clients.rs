//! Checks answers and events against the reference model of the store.
//!
//! The order of the log decides: an answer is correct if it fits the state at some index between
//! what had been seen before the request and what is committed now.

mod observers;
mod outside;
mod reads;
#[cfg(test)]
mod tests;
mod views;

use core::time::Duration;
use std::collections::BTreeMap;

use bytes::Bytes;
use diskeyval_core::{
    Answer, Change, Error, Event, Incarnation, KeyRange, NodeId, Position, Read, Request, Ticket,
    Update, Versioned, Watched,
};
use diskeyval_proto::inspect::What;

use super::facts::Comparisons;
use super::findings::Findings;
use super::store::{Expired, Sent, StoreModel, Told, WriteId, id_of, is_without_effect};
use crate::trace::notes::name;
use views::read_again;

#[derive(Clone, Debug, Hash)]
pub(crate) struct Clients {
    names: Vec<NodeId>,
    pub(crate) store: StoreModel,
    pending: BTreeMap<Ticket, Pending>,
    questions: u64,
    /// Writes of each node with an unknown outcome, by request number.
    unknown_outcomes: Vec<BTreeMap<u64, WriteId>>,
    /// How many times each write was requested, was refused, and took effect.
    fates: BTreeMap<WriteId, Fate>,
    /// The highest index that any answer has shown so far.
    seen: u64,
    /// The longest time that any clock can have counted, if that is known.
    pub(crate) counted: Option<Duration>,
    lives: Vec<Life>,
    outside: outside::Outside,
    scans: views::Scans,
}

#[derive(Clone, Debug, Hash)]
struct Pending {
    node: usize,
    /// The number of this request, and that of the oldest write that was pending at this node at
    /// the time, which may be this one.
    question: u64,
    oldest: u64,
    asked: Asked,
    then: Then,
    /// How many turns its node had taken.
    turn: u64,
    /// The program no longer waits for it.
    is_dropped: bool,
}

/// The state of the log when a request was sent.
#[derive(Clone, Copy, Debug, Hash)]
struct Then {
    /// The highest index that any answer had shown.
    seen: u64,
    /// The commit index, even if no node knew it yet.
    committed: u64,
}

impl Then {
    /// Returns the oldest state that a read may return.
    fn oldest_state(self, read: Read) -> u64 {
        match read {
            Read::Local => 0,
            Read::AtLeast(revision) => revision.min(self.committed),
            _ => self.committed,
        }
    }
}

#[derive(Clone, Debug, Hash)]
enum Asked {
    Write(Sent),
    Get(Bytes, Read),
    View(Read),
    Scan(Box<diskeyval_core::Scan>, Read),
    Watch(KeyRange, Position),
    /// The only check is that there is an answer.
    Other,
}

#[derive(Clone, Copy, Debug, Default, Hash)]
struct Fate {
    asked: u32,
    without_effect: u32,
    took_effect: u32,
    /// It had not taken effect when its writer learned that it never will.
    has_no_effect: bool,
    /// It was written by a client outside the cluster.
    is_from_outside: bool,
    /// What the clocks had counted when it was first requested. A later request may have no effect.
    counted: Option<Duration>,
}

#[derive(Clone, Copy, Debug, Default, Hash)]
struct Life {
    /// The last index that it had applied before its current turn, and after it.
    before: u64,
    applied: u64,
    /// The next change that it has to report, once it has reported any.
    next_change: Option<usize>,
    /// Up to which revision it last reported that it skipped changes.
    resynced: u64,
    /// How many turns it has taken, and the last one in which its state was replaced.
    turns: u64,
    replaced: u64,
    /// It has been an observer.
    has_observed: bool,
}

impl Clients {
    pub(crate) fn new(names: &[NodeId]) -> Clients {
        Clients {
            names: names.to_vec(),
            store: StoreModel::default(),
            pending: BTreeMap::new(),
            questions: 0,
            unknown_outcomes: vec![BTreeMap::new(); names.len()],
            fates: BTreeMap::new(),
            seen: 0,
            counted: None,
            lives: vec![Life::default(); names.len()],
            outside: outside::Outside::default(),
            scans: views::Scans::default(),
        }
    }

    pub(crate) fn add_node(&mut self, id: &NodeId) {
        self.names.push(id.clone());
        self.unknown_outcomes.push(BTreeMap::new());
        self.lives.push(Life::default());
    }

    /// Returns the model of a new cluster that one node was forced to start: with the state of the
    /// node's log, and with its unanswered requests.
    pub(crate) fn new_cluster(
        &self,
        node: usize,
        incarnation: Incarnation,
        log: &[&What],
        revision: u64,
    ) -> Clients {
        let unborn = vec![Life::default(); self.lives.len()];
        let mut next = Clients {
            store: StoreModel::default(),
            pending: BTreeMap::new(),
            lives: unborn,
            outside: outside::Outside::default(),
            ..self.clone()
        };
        // What the node holds takes effect now, even if it was settled in the former cluster.
        for fate in next.fates.values_mut() {
            (fate.took_effect, fate.has_no_effect) = (0, false);
            if fate.is_from_outside {
                // Its former node may still have a write that the other cluster has refused.
                fate.without_effect = 0;
            }
        }
        next.unknown_outcomes.iter_mut().for_each(BTreeMap::clear);
        for id in log.iter().filter_map(|what| next.store.apply(what)) {
            next.fates.entry(id).or_default().took_effect += 1;
        }
        next.seen = next.store.applied();
        next.store.leap(revision, (self.names[node].clone(), Some(incarnation)));
        let of_it = self.pending.iter().filter(|(_, pending)| pending.node == node);
        let then = Then { seen: 0, committed: 0 };
        next.pending =
            of_it.map(|(ticket, pending)| (*ticket, Pending { then, ..pending.clone() })).collect();
        next.lives[node] = self.lives[node];
        next
    }

    /// The outcome of all pending requests of the node is unknown.
    pub(crate) fn crashed(&mut self, node: usize) {
        self.lives[node] = Life::default();
        for (_, pending) in self.pending.extract_if(.., |_, pending| pending.node == node) {
            if let Asked::Write(sent) = &pending.asked {
                self.unknown_outcomes[node].extend(id_of(sent).map(|id| (pending.question, id)));
            }
        }
    }

    pub(crate) fn asked(&mut self, node: usize, ticket: Ticket, request: &Request) {
        let (asked, then) = self.note_request(request);
        let (question, turn) = (self.questions, self.lives[node].turns);
        self.questions += 1;
        let is_write =
            |pending: &&Pending| pending.node == node && matches!(pending.asked, Asked::Write(_));
        let oldest = self.pending.values().filter(is_write).map(|pending| pending.question).min();
        let oldest = oldest.unwrap_or(question);
        self.pending.insert(
            ticket,
            Pending { node, question, oldest, asked, then, turn, is_dropped: false },
        );
    }

    pub(crate) fn dropped(&mut self, ticket: Ticket) {
        self.pending.entry(ticket).and_modify(|pending| pending.is_dropped = true);
    }

    fn note_request(&mut self, request: &Request) -> (Asked, Then) {
        let asked = match request {
            Request::Write(command) => self.asked_to_write(Sent::Command(command.clone())),
            Request::Batch(batch) => self.asked_to_write(Sent::batch(batch)),
            Request::Get { key, read } => Asked::Get(key.clone(), *read),
            Request::ViewWith { read } | Request::Backup { read } => Asked::View(*read),
            Request::ViewOf { range, read } if *range == KeyRange::all() => Asked::View(*read),
            Request::Scan { scan, read } => Asked::Scan(scan.clone(), *read),
            Request::Watch { range, after, .. } => Asked::Watch(range.clone(), *after),
            _ => Asked::Other,
        };
        (asked, Then { seen: self.seen, committed: self.store.applied() })
    }

    fn asked_to_write(&mut self, sent: Sent) -> Asked {
        if let Some(id) = id_of(&sent) {
            let fate = self.fates.entry(id).or_default();
            (fate.asked, fate.has_no_effect, fate.counted) =
                (fate.asked + 1, false, fate.counted.or(self.counted));
        }
        Asked::Write(sent)
    }

    /// Applies the next committed entry.
    pub(crate) fn committed(&mut self, what: &What, findings: &mut Findings) {
        let took_effect = self.store.apply(what);
        self.check_ended(findings);
        self.check_times(findings);
        let Some(id) = took_effect else { return };
        let fate = self.fates.entry(id).or_default();
        fate.took_effect += 1;
        let fate = *fate;
        self.check_fate(fate, findings);
        if fate.has_no_effect {
            findings.broken("E9", || {
                let index = self.store.applied();
                format!(
                    "entry {index} contains a write that was over when a later one of its node or \
                     client was answered"
                )
            });
        }
    }

    /// Checks the time of the last entry, and that nothing has expired before its own.
    fn check_times(&self, findings: &mut Findings) {
        let index = self.store.applied();
        if let Some(wrong) = self.store.wrong_time() {
            findings.broken("T3", || format!("at entry {index}, {wrong}"));
        }
        for Expired { key, index: set_at, ttl } in self.store.expired() {
            let asked = self.store.write_at(*set_at).and_then(|id| self.fates.get(&id)?.counted);
            let lived = self.counted.zip(asked).map(|(now, asked)| now.saturating_sub(asked));
            if let Some(lived) = lived.filter(|lived| lived < ttl) {
                findings.broken("T1", || {
                    format!(
                        "{key:?} expires at entry {index} after {lived:?}, but was to live for \
                         {ttl:?}"
                    )
                });
            }
        }
    }

    /// Returns `false` if there were equal requests, so that it is unknown whose entry the log has.
    fn is_unique(&self, id: &WriteId) -> bool {
        self.fates.get(id).is_some_and(|fate| fate.asked == 1)
    }

    /// Checks that no writer has declared a write as ended that a client still waits for.
    fn check_ended(&self, findings: &mut Findings) {
        let Some(ended) = self.store.ended().filter(|id| self.is_unique(id)) else { return };
        let waits = |pending: &Pending| matches!(&pending.asked, Asked::Write(sent) if id_of(sent).as_ref() == Some(ended));
        if let Some((ticket, pending)) =
            self.pending.iter().find(|(_, pending)| waits(pending) && !pending.is_dropped)
        {
            findings.broken("E3", || {
                let (node, index) = (name(pending.node), self.store.applied());
                format!(
                    "{node} has not answered the write {ticket}, but marked it as ended before \
                     entry {index}"
                )
            });
        }
    }

    /// Checks that a write takes effect no more often than it was requested,
    /// and not at all if its writer was told that it has no effect, before or later.
    fn check_fate(&self, fate: Fate, findings: &mut Findings) {
        let Fate { asked, without_effect, took_effect, is_from_outside, .. } = fate;
        let index = self.store.applied();
        let [once, refused] = if is_from_outside { ["C1", "C1"] } else { ["E2", "E5"] };
        if took_effect > asked {
            findings.broken(once, || {
                format!(
                    "a value that was written {asked} times has taken effect {took_effect} times \
                     at entry {index}"
                )
            });
        } else if took_effect + without_effect > asked {
            findings.broken(refused, || {
                format!("a write that was refused, or did not match, takes effect at entry {index}")
            });
        }
    }

    /// Records up to which index a node has applied the log by the end of its turn.
    pub(crate) fn applied(&mut self, node: usize, applied: u64, is_replaced: bool) {
        let life = &mut self.lives[node];
        life.turns += 1;
        if self.pending.is_empty() {
            // They are compared with those of pending requests alone. Other counts would keep equal
            // states apart.
            (life.turns, life.replaced) = (0, 0);
        } else if is_replaced {
            life.replaced = life.turns;
        }
        life.before = life.applied;
        life.applied = applied;
    }

    /// Checks an answer.
    pub(crate) fn answered(
        &mut self,
        node: usize,
        ticket: Ticket,
        answer: &Answer,
        comparisons: &mut Comparisons,
        findings: &mut Findings,
    ) {
        let pending = self.pending.remove(&ticket);
        let is_judged = matches!(answer, Answer::Written(_) | Answer::Batched(_) | Answer::Read(_));
        let Some(pending) = pending.filter(|pending| pending.node == node) else {
            if is_judged {
                findings.broken("V2", || {
                    format!(
                        "{} answers the request {ticket}, which is not pending there",
                        name(node)
                    )
                });
            }
            return;
        };
        match (&pending.asked, answer) {
            (Asked::Write(sent @ Sent::Command(_)), Answer::Written(result)) => {
                comparisons.writes += 1;
                self.written(node, &pending, sent, result.clone().map(Told::Command), findings);
            }
            (Asked::Write(sent @ Sent::Batch { .. }), Answer::Batched(result)) => {
                comparisons.writes += 1;
                self.written(node, &pending, sent, result.clone().map(Told::Batch), findings);
            }
            (Asked::Get(key, read), Answer::Read(Ok(found))) => {
                comparisons.reads += 1;
                self.read(node, pending.then, key, *read, found.as_ref(), findings);
            }
            (Asked::Get(..), Answer::Read(Err(error))) => {
                if matches!(error, Error::Unknown(_)) {
                    findings.broken("E5", || format!("{} answers a read as unknown", name(node)));
                }
            }
            (Asked::Other, Answer::View(view)) => {
                let (Life { before, applied, .. }, revision) = (self.lives[node], view.revision());
                if !(before..=applied).contains(&revision) {
                    findings.broken("E7", || {
                        let node = name(node);
                        format!(
                            "{node} returns its keys at revision {revision}, but has applied \
                             {before} to {applied}"
                        )
                    });
                }
            }
            (Asked::View(read), Answer::Viewed(Ok(view))) => {
                comparisons.views += 1;
                self.check_view(node, pending.then, *read, view, findings);
            }
            (Asked::View(read), Answer::Backup(Ok(backup))) => {
                comparisons.views += 1;
                match read_again(backup) {
                    Some(backup) => {
                        self.check_view(node, pending.then, *read, &backup.view(), findings)
                    }
                    None => findings.broken("E7", || {
                        format!("{} creates a backup that cannot be read", name(node))
                    }),
                }
            }
            (Asked::Scan(scan, read), Answer::Scanned(Ok(page))) => {
                let from = pending.then.oldest_state(*read);
                self.check_page(&name(node), scan, from, page, findings);
            }
            (Asked::Scan(..), _) => {}
            (
                Asked::Watch(range, after),
                Answer::Watched(Ok(Watched::Updates { updates, position })),
            ) => {
                comparisons.updates += updates.len() as u64;
                self.check_updates(node, range, *after, updates, *position, findings);
            }
            (Asked::Watch(_, after), Answer::Watched(Ok(Watched::Gap { view }))) => {
                comparisons.gaps += 1;
                let Life { turns, replaced, before, applied, .. } = self.lives[node];
                let is_elsewhere =
                    after.cluster().is_some_and(|other| Some(other) != view.position().cluster());
                // In its first turn, it is compared with the history of the node, which is bounded.
                // So is what one turn adds, but the last update always stays.
                let has_waited = pending.turn + 1 < turns && replaced <= pending.turn;
                let changes = self.store.changes().iter();
                let mut news: Vec<u64> = changes.map(|change| change.revision).collect();
                news.retain(|revision| *revision > before && *revision <= applied);
                news.dedup();
                if has_waited && news.len() <= 1 && !is_elsewhere {
                    findings.broken("W2", || {
                        format!("{} reports a gap to a pending watch after {after}", name(node))
                    });
                }
            }
            (Asked::Watch(..) | Asked::View(_), _) => {}
            (Asked::Other, _) => {}
            (Asked::Write(_) | Asked::Get(..), _) => {
                findings.broken("E3", || {
                    format!(
                        "{} answers the request {ticket} with an answer of another kind",
                        name(node)
                    )
                });
            }
        }
    }

    /// Returns whether a watch has got all changes of its keys between the two positions.
    fn are_all_updates(
        &self,
        range: &KeyRange,
        after: Position,
        updates: &[Update],
        position: Position,
    ) -> bool {
        let (from, to) = (after.revision(), position.revision());
        let is_elsewhere =
            after.cluster().is_some_and(|cluster| Some(cluster) != position.cluster());
        let expected = self.store.changes().iter();
        let expected = expected.filter(|change| {
            change.revision > from && change.revision <= to && range.contains(&change.key)
        });
        !is_elsewhere && updates.iter().map(Change::from).eq(expected.cloned())
    }

    /// Checks the updates of a watch.
    fn check_updates(
        &self,
        node: usize,
        range: &KeyRange,
        after: Position,
        updates: &[Update],
        position: Position,
        findings: &mut Findings,
    ) {
        let applied = self.lives[node].applied;
        let is_complete = self.are_all_updates(range, after, updates, position);
        if !is_complete || position.revision() > applied.max(after.revision()) {
            findings.broken("W1", || {
                let revisions: Vec<u64> = updates.iter().map(|update| update.revision).collect();
                format!(
                    "{} returns the updates {revisions:?} of a watch after {after}, up to \
                     {position}; it has applied {applied}",
                    name(node)
                )
            });
        }
    }

    fn written(
        &mut self,
        node: usize,
        pending: &Pending,
        sent: &Sent,
        result: Result<Told, Error>,
        findings: &mut Findings,
    ) {
        let is_without_effect = match &result {
            Ok(told) => {
                self.check_outcome(node, pending.then, sent, told, findings);
                self.seen = self.seen.max(told.revision());
                is_without_effect(sent, told)
            }
            Err(Error::Refused(_)) => true,
            Err(Error::Unknown(_)) => false,
        };
        self.note_effect(is_without_effect, sent, findings);
        match result {
            Ok(_) => self.settle(node, pending.oldest),
            Err(Error::Unknown(_)) => {
                let write = id_of(sent).map(|id| (pending.question, id));
                self.unknown_outcomes[node].extend(write);
            }
            Err(Error::Refused(_)) => {}
        }
    }

    fn note_effect(&mut self, is_without_effect: bool, sent: &Sent, findings: &mut Findings) {
        if is_without_effect && let Some(id) = id_of(sent) {
            let fate = self.fates.entry(id).or_default();
            fate.without_effect += 1;
            let fate = *fate;
            self.check_fate(fate, findings);
        }
    }

    /// Settles the writes with an unknown outcome that came before a write that was now answered:
    /// if they have not taken effect yet, they never will.
    fn settle(&mut self, node: usize, oldest: u64) {
        let later = self.unknown_outcomes[node].split_off(&oldest);
        let settled = core::mem::replace(&mut self.unknown_outcomes[node], later);
        self.are_settled(settled.into_values());
    }

    fn are_settled(&mut self, writes: impl Iterator<Item = WriteId>) {
        for id in writes {
            let fate = self.fates.entry(id).or_default();
            // If there were equal requests, it is unknown which of them took effect.
            fate.has_no_effect = fate.asked == 1 && fate.took_effect == 0;
        }
    }

    /// Checks that the outcome is that of the entry that it names, and that this entry is the
    /// node's own write.
    fn check_outcome(
        &mut self,
        node: usize,
        then: Then,
        sent: &Sent,
        told: &Told,
        findings: &mut Findings,
    ) {
        let (revision, applied, committed) =
            (told.revision(), self.lives[node].applied, self.store.applied());
        if revision > applied || revision > committed {
            return findings.broken("E3", || {
                let node = name(node);
                format!(
                    "{node} answers a write with revision {revision}, but has applied only up to \
                     {applied}, and {committed} is committed"
                )
            });
        }
        let Then { seen, committed: before } = then;
        if revision <= seen {
            findings.broken("E1", || {
                format!(
                    "a write at {} got revision {revision}, but {seen} was visible before it \
                     started",
                    name(node)
                )
            });
        }
        let is_of_observer = self.lives[node].has_observed && self.is_write_of_observer(sent, told);
        let owner = &self.names[node];
        let Some(decision) = self.store.decision(revision) else {
            return findings.broken("E3", || {
                format!(
                    "{} answers a write with revision {revision}, which is no write",
                    name(node)
                )
            });
        };
        let is_own = sent.is_logged_as(&decision.sent)
            && decision.owner == *owner
            && decision.outcome.is(told, revision);
        if !is_own && !is_of_observer {
            let rule = if matches!(sent, Sent::Batch { .. }) { "B1" } else { "E3" };
            findings.broken(rule, || {
                let (node, expected) =
                    (name(node), (&decision.owner, &decision.sent, &decision.outcome));
                format!(
                    "{node} answers {sent:?} with {told:?}, but the result of entry {revision} is \
                     {expected:?}"
                )
            });
        }
        if core::mem::replace(&mut decision.told, true) {
            findings.broken("E3", || {
                format!("{} answers two writes with entry {revision}", name(node))
            });
        }
        if revision <= before {
            findings.broken("E8", || {
                let node = name(node);
                format!(
                    "{node} answers a write with revision {revision}, but {before} was committed \
                     before the request"
                )
            });
        }
    }

    /// Checks that a node has answered all writes that it has applied by the end of its turn.
    pub(crate) fn check_waiting(&self, node: usize, findings: &mut Findings) {
        let Life { before, applied, .. } = self.lives[node];
        if before == applied {
            return;
        }
        let waits = self.pending.iter().filter(|(_, pending)| pending.node == node);
        for (ticket, pending) in waits {
            let Asked::Write(sent) = &pending.asked else { continue };
            let Some(id) = id_of(sent).filter(|id| self.is_unique(id)) else { continue };
            if let Some(at) = self.store.decided_at(&id, before, applied) {
                findings.broken("V2", || {
                    format!(
                        "{} has applied {at}, for which the request {ticket} waits, but does not \
                         answer it",
                        name(node)
                    )
                });
            }
        }
    }

    /// Checks that a node reports every change, in order, from the first that it reports. An
    /// observer counts as a member.
    pub(crate) fn reported(
        &mut self,
        node: usize,
        is_member: bool,
        events: &[Event],
        comparisons: &mut Comparisons,
        findings: &mut Findings,
    ) {
        for event in events {
            match event {
                Event::Change(change) => {
                    comparisons.events += 1;
                    self.check_change(node, change, findings);
                }
                Event::Resync { revision } => {
                    comparisons.resyncs += 1;
                    self.check_resync(node, *revision, findings);
                }
                _ => {}
            }
        }
        // A removed node may become a member again. It then reports all changes in between as one
        // gap.
        if !is_member {
            return;
        }
        let life = self.lives[node];
        let missed = life.next_change.and_then(|next| self.store.changes().get(next));
        if let Some(missed) = missed.filter(|missed| missed.revision <= life.applied) {
            findings.broken("E6", || {
                let (node, revision, applied) = (name(node), missed.revision, life.applied);
                format!(
                    "{node} has applied {applied}, but does not report the change of revision \
                     {revision}"
                )
            });
            self.lives[node].next_change = None;
        }
    }

    /// Checks a report that changes up to here were skipped: the node has applied them, and has
    /// reported none after them.
    fn check_resync(&mut self, node: usize, revision: u64, findings: &mut Findings) {
        let changes = self.store.changes();
        let life = &mut self.lives[node];
        let next = changes.partition_point(|known| known.revision <= revision);
        let is_news =
            life.resynced < revision && life.next_change.is_none_or(|former| former <= next);
        if !is_news || revision > life.applied {
            let applied = life.applied;
            return findings.broken("E6", || {
                let node = name(node);
                format!(
                    "{node} skips events up to {revision}, but has applied only up to {applied}, \
                     or has reported later events"
                )
            });
        }
        life.resynced = revision;
        life.next_change = Some(next);
    }

    fn check_change(&mut self, node: usize, change: &Change, findings: &mut Findings) {
        let changes = self.store.changes();
        let next = self.lives[node]
            .next_change
            .unwrap_or_else(|| changes.partition_point(|known| known.revision < change.revision));
        let is_applied = change.revision <= self.lives[node].applied;
        if changes.get(next) == Some(change) && is_applied {
            self.lives[node].next_change = Some(next + 1);
            return;
        }
        findings.broken("E6", || {
            let (node, told) = (name(node), change.revision);
            match changes.get(next) {
                Some(next) if is_applied => {
                    format!(
                        "{node} reports the change of revision {told}, but the next one is that \
                         of revision {}",
                        next.revision
                    )
                }
                _ => {
                    format!(
                        "{node} reports the change of revision {told}, which is not committed, or \
                         not applied there"
                    )
                }
            }
        });
    }

    /// Checks at the end that all nodes that were undisturbed have answered everything.
    pub(crate) fn finished(&self, alone: &[usize], findings: &mut Findings) {
        if let Some((ticket, pending)) =
            self.pending.iter().find(|(_, pending)| alone.contains(&pending.node))
        {
            findings.broken("V2", || {
                format!("{} has never answered the request {ticket}", name(pending.node))
            });
        }
    }
}

/// Formats the result of a read.
struct Found<'f>(Option<&'f Versioned>);

impl core::fmt::Display for Found<'_> {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        match self.0 {
            Some(found) => write!(f, "a value of revision {}", found.revision),
            None => f.write_str("that there is none"),
        }
    }
}
