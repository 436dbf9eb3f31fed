//! Checks answers and events against the reference model of the store.
//!
//! The order of the log decides: an answer is correct if it fits the state at some index between
//! what had been seen before the request and what is committed now.
//!
//! This file tracks the requests of nodes, and passes each answer to the file of its kind.

mod events;
mod observers;
mod outside;
mod reads;
mod rules;
#[cfg(test)]
mod tests;
mod views;
mod watches;
mod writes;

use std::collections::BTreeMap;

use bytes::Bytes;
use diskeyval_core::{
    Answer, Error, Incarnation, KeyRange, NodeId, Position, Read, Request, Ticket, Watched,
};
use diskeyval_proto::inspect::What;

use super::facts::Comparisons;
use super::findings::Findings;
use super::store::{Sent, StoreModel, WriteId, WriteResult, id_of};
use crate::trace::notes::name;
use writes::WriteRecord;

/// The reference model, and all that callers have asked and learned.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Clients {
    names: Vec<NodeId>,
    pub(crate) store: StoreModel,
    pending: BTreeMap<Ticket, Pending>,
    /// The number of requests so far, of nodes and clients.
    requests: u64,
    /// Writes of each node with an unknown outcome, by request number.
    unknown_outcomes: Vec<BTreeMap<u64, WriteId>>,
    write_records: BTreeMap<WriteId, WriteRecord>,
    /// The highest index that any answer has shown so far.
    seen: u64,
    /// The longest time that any clock can have counted, if that is known.
    pub(crate) counted: Option<super::expiry::Counted>,
    /// By the numbers of the nodes.
    process_runs: Vec<ProcessRun>,
    outside: outside::Outside,
    scans: views::Scans,
}

/// A request that a node has not answered yet.
#[derive(Clone, Debug, Hash)]
struct Pending {
    node: usize,
    /// The number of this request, and that of the oldest write that was pending at this node at
    /// the time, which may be this one.
    number: u64,
    oldest: u64,
    asked: Asked,
    invocation: Invocation,
    /// How many turns its node had taken.
    turn: u64,
    /// The program no longer waits for it.
    is_dropped: bool,
}

/// The state of the log when a request was sent.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Invocation {
    /// The highest index that any answer had shown.
    seen: u64,
    /// The commit index, even if no node knew it yet.
    committed: u64,
}

impl Invocation {
    /// Returns the oldest state that a read may return.
    fn oldest_state(self, read: Read) -> u64 {
        match read {
            Read::Local => 0,
            Read::AtLeast(revision) => revision.min(self.committed),
            _ => self.committed,
        }
    }
}

/// A request, as far as its answer is checked.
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

/// What is known of a node since its process has started.
#[derive(Clone, Copy, Debug, Default, Hash)]
struct ProcessRun {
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
            requests: 0,
            unknown_outcomes: vec![BTreeMap::new(); names.len()],
            write_records: BTreeMap::new(),
            seen: 0,
            counted: None,
            process_runs: vec![ProcessRun::default(); names.len()],
            outside: outside::Outside::default(),
            scans: views::Scans::default(),
        }
    }

    /// Lets the log begin after an index. A former founder was lost before anything was visible,
    /// and its first revision may have been higher, since the clocks of machines differ.
    pub(crate) fn begin_after(&mut self, index: u64) {
        self.store.begin_after(index);
        self.pending.values_mut().for_each(|pending| pending.invocation.committed = 0);
        self.outside.forget_commits();
    }

    pub(crate) fn add_node(&mut self, id: &NodeId) {
        self.names.push(id.clone());
        self.unknown_outcomes.push(BTreeMap::new());
        self.process_runs.push(ProcessRun::default());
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
        let not_started = vec![ProcessRun::default(); self.process_runs.len()];
        let mut next = Clients {
            store: StoreModel::default(),
            pending: BTreeMap::new(),
            process_runs: not_started,
            outside: outside::Outside::default(),
            ..self.clone()
        };
        // What the node holds takes effect now, even if it was settled in the former cluster.
        for record in next.write_records.values_mut() {
            (record.took_effect, record.is_settled_without_effect) = (0, false);
            if record.is_from_outside {
                // Its former node may still have a write that the other cluster has refused.
                record.without_effect = 0;
            }
        }
        next.unknown_outcomes.iter_mut().for_each(BTreeMap::clear);
        for id in log.iter().filter_map(|what| next.store.apply(what)) {
            next.write_records.entry(id).or_default().took_effect += 1;
        }
        next.seen = next.store.applied();
        next.store.continue_as_new_cluster(revision, (self.names[node].clone(), Some(incarnation)));
        let own = self.pending.iter().filter(|(_, pending)| pending.node == node);
        let invocation = Invocation::default();
        next.pending = own
            .map(|(ticket, pending)| (*ticket, Pending { invocation, ..pending.clone() }))
            .collect();
        next.process_runs[node] = self.process_runs[node];
        next
    }

    /// The outcome of all pending requests of the node is unknown.
    pub(crate) fn crashed(&mut self, node: usize) {
        self.process_runs[node] = ProcessRun::default();
        for (_, pending) in self.pending.extract_if(.., |_, pending| pending.node == node) {
            if let Asked::Write(sent) = &pending.asked {
                self.unknown_outcomes[node].extend(id_of(sent).map(|id| (pending.number, id)));
            }
        }
    }

    /// Notes a request of a node.
    pub(crate) fn asked(&mut self, node: usize, ticket: Ticket, request: &Request) {
        let (asked, invocation) = self.note_request(request);
        let (number, turn) = (self.requests, self.process_runs[node].turns);
        self.requests += 1;
        let is_write =
            |pending: &&Pending| pending.node == node && matches!(pending.asked, Asked::Write(_));
        let oldest = self.pending.values().filter(is_write).map(|pending| pending.number).min();
        let oldest = oldest.unwrap_or(number);
        self.pending.insert(
            ticket,
            Pending { node, number, oldest, asked, invocation, turn, is_dropped: false },
        );
    }

    /// Notes that the program no longer waits for a request.
    pub(crate) fn dropped(&mut self, ticket: Ticket) {
        self.pending.entry(ticket).and_modify(|pending| pending.is_dropped = true);
    }

    fn note_request(&mut self, request: &Request) -> (Asked, Invocation) {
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
        (asked, Invocation { seen: self.seen, committed: self.store.applied() })
    }

    /// Records up to which index a node has applied the log by the end of its turn.
    pub(crate) fn applied(&mut self, node: usize, applied: u64, is_replaced: bool) {
        let run = &mut self.process_runs[node];
        run.turns += 1;
        if self.pending.is_empty() {
            // They are compared with those of pending requests alone. Other counts would keep equal
            // states apart.
            (run.turns, run.replaced) = (0, 0);
        } else if is_replaced {
            run.replaced = run.turns;
        }
        run.before = run.applied;
        run.applied = applied;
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
                findings.broken(rules::ONE_ANSWER, || {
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
                self.written(
                    node,
                    &pending,
                    sent,
                    result.clone().map(WriteResult::Command),
                    findings,
                );
            }
            (Asked::Write(sent @ Sent::Batch { .. }), Answer::Batched(result)) => {
                comparisons.writes += 1;
                self.written(
                    node,
                    &pending,
                    sent,
                    result.clone().map(WriteResult::Batch),
                    findings,
                );
            }
            (Asked::Get(key, read), Answer::Read(Ok(found))) => {
                comparisons.reads += 1;
                self.read(node, pending.invocation, key, *read, found.as_ref(), findings);
            }
            (Asked::Get(..), Answer::Read(Err(error))) => {
                if matches!(error, Error::Unknown(_)) {
                    findings.broken(rules::REFUSED_HAS_NO_EFFECT, || {
                        format!("{} answers a read as unknown", name(node))
                    });
                }
            }
            (Asked::Other, Answer::View(view)) => {
                self.check_local_revision(node, view, findings);
            }
            (Asked::View(read), Answer::Viewed(Ok(view))) => {
                comparisons.views += 1;
                self.check_view(node, pending.invocation, *read, view, findings);
            }
            (Asked::View(read), Answer::Backup(Ok(backup))) => {
                comparisons.views += 1;
                self.check_backup(node, pending.invocation, *read, backup, findings);
            }
            (Asked::Scan(scan, read), Answer::Scanned(Ok(page))) => {
                let from = pending.invocation.oldest_state(*read);
                self.check_page(&name(node), scan, from, page, findings);
            }
            (
                Asked::Watch(range, after),
                Answer::Watched(Ok(Watched::Updates { updates, position })),
            ) => {
                comparisons.updates += updates.len() as u64;
                self.check_updates(node, range, *after, updates, *position, findings);
            }
            (Asked::Watch(_, after), Answer::Watched(Ok(Watched::Gap { view }))) => {
                comparisons.gaps += 1;
                self.check_gap(&pending, *after, view.position(), findings);
            }
            (Asked::Scan(..) | Asked::Watch(..) | Asked::View(_) | Asked::Other, _) => {}
            (Asked::Write(_) | Asked::Get(..), _) => {
                findings.broken(rules::OWN_RESULT, || {
                    format!(
                        "{} answers the request {ticket} with an answer of another kind",
                        name(node)
                    )
                });
            }
        }
    }

    /// Checks at the end that all nodes that were undisturbed have answered everything.
    pub(crate) fn finished(&self, alone: &[usize], findings: &mut Findings) {
        if let Some((ticket, pending)) =
            self.pending.iter().find(|(_, pending)| alone.contains(&pending.node))
        {
            findings.broken(rules::ONE_ANSWER, || {
                format!("{} has never answered the request {ticket}", name(pending.node))
            });
        }
    }
}
