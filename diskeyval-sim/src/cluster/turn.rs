//! A turn of a node: passes the inputs to the engine, carries out its effects, and checks and hashes them.

use core::time::Duration;

use diskeyval_core::inspect::{Said, Word};
use diskeyval_core::{Answer, DiskOp, Effect, Event, Fault, Instant, NodeId, OpId, Record, RoleName, Ticket};

use super::{World, net};
use crate::trace::notes::{What, name};
use crate::trace::observe::{Turn, Violation};

/// The results of one turn. The buffers are reused, so that most turns allocate nothing.
#[derive(Clone, Default)]
pub(super) struct Scratch {
    effects: Vec<Effect>,
    words: Vec<(usize, Word)>,
    answers: Vec<(Ticket, Answer)>,
    events: Vec<Event>,
    leases: Vec<(u64, Option<Instant>)>,
    ops: Vec<(OpId, DiskOp)>,
}

impl World<'_, '_, '_> {
    pub(super) fn take_turn(&mut self, node: usize) {
        let this = &mut self.nodes[node];
        let Some(engine) = &mut this.engine else { return };
        let mut scratch = core::mem::take(&mut self.scratch);
        let role = this.last.map_or(RoleName::Follower, |vitals| vitals.role);
        let with_byzantine_peers =
            this.last.filter(|_| role == RoleName::Leader && !self.byzantine_peers.is_empty());
        let before = with_byzantine_peers.map(|vitals| (vitals, engine.metrics().quorum_lost));
        let clock = this.clock.look(self.now);
        let inputs = self.watchers.recorders.is_some().then(|| this.inbox.clone());
        let mut turn = engine.turn(clock);
        self.coverage.count_inputs(this.inbox.len());
        for input in this.inbox.drain(..) {
            turn.input(input);
        }
        scratch.effects.extend(turn.end());
        if let (Some(recorders), Some(inputs)) = (&mut self.watchers.recorders, inputs) {
            recorders.turn(node, (self.now, clock), &inputs, &scratch.effects, engine);
        }
        let mut halted = None;
        for effect in scratch.effects.drain(..) {
            match effect {
                Effect::Send { conn, bytes } => self.send(node, conn, bytes, &mut scratch.words),
                Effect::Disk { op, what } => scratch.ops.push((op, what)),
                Effect::Answer { ticket, answer } => scratch.answers.push((ticket, answer)),
                Effect::Event(event) => scratch.events.push(event),
                Effect::Lease { handle, valid_until } => scratch.leases.push((handle, valid_until)),
                Effect::Dial { dial, address, within, .. } => self.dial(node, dial, &address, within),
                Effect::Close { conn, why } => {
                    let (conn, side) = net::conn_of(conn);
                    self.check_blame(node, conn, side, &why);
                    self.close(conn, side);
                }
                Effect::Halt { fault } => halted = Some(fault),
                _ => unreachable!("an effect that this simulator does not know"),
            }
        }
        self.note_records(node);
        self.see_what_is_durable(node);
        self.see_members(node);
        self.ask_disk(node, &mut scratch.ops);
        self.watch(node, role, &scratch, halted.as_ref());
        self.must_end_transfer(node);
        self.record_contacts(node);
        self.must_have_a_quorum(node);
        if let Some(before) = before {
            self.must_not_follow_a_nonmember(node, before);
        }
        self.count_lease_reads(node);
        self.must_not_be_too_new(node);
        if role != RoleName::Leader {
            self.must_be_understood(node);
        }
        let misled = self.see_damage(node, &scratch.events);
        for (number, valid_until) in &scratch.leases {
            let valid_until = valid_until.map(|at| Duration::from_nanos(at.as_nanos()));
            self.with_program(|program, hands| program.lease(hands, node, *number, valid_until));
        }
        for (ticket, answer) in scratch.answers.drain(..) {
            self.nodes[node].waiting -= 1;
            // Answers to the run's own requests are not passed to the program.
            let own = self.own_answers.get_mut(&ticket).map(|own| *own = Some(answer.clone())).is_some();
            if matches!(answer, Answer::Stopped) {
                self.has_stopped(node);
            }
            self.recovery_answered(node, &answer);
            self.coverage.count_answer(&answer);
            if !own {
                self.with_program(|program, hands| program.answered(hands, node, ticket, &answer));
            }
        }
        for event in scratch.events.drain(..) {
            if matches!(event, Event::Removed) {
                self.coverage.count("members: a removed node learns of its removal");
            }
            self.with_program(|program, hands| program.event(hands, node, &event));
        }
        scratch.words.clear();
        scratch.leases.clear();
        self.scratch = scratch;
        match halted {
            Some(Fault::Storage(_)) => self.has_halted(node),
            Some(Fault::Superseded) => self.was_superseded(node),
            _ if misled => self.restart_misled(node),
            _ => self.set_alarm(node),
        }
    }

    /// Checks that the program of the release before gets no log entry that it does not understand, from its peers or its disk,
    /// and that no node writes one unasked.
    fn must_not_be_too_new(&mut self, node: usize) {
        let this = &self.nodes[node];
        if !self.asked_for_batches && this.engine.as_ref().is_some_and(|engine| engine.level() > 1) {
            let what = format!("{} has a new kind of log entry, but there was no batch", name(node));
            self.blame(Violation { rule: "U2", what });
        }
        let this = &self.nodes[node];
        if this.is_old && this.engine.as_ref().is_some_and(|engine| engine.level() > 1) {
            let what = format!("{} has a log entry that its older program does not understand", name(node));
            self.blame(Violation { rule: "U1", what });
        }
    }

    /// Checks that a new leader has a majority that understands its log. It could commit nothing.
    fn must_be_understood(&mut self, node: usize) {
        let Some(engine) = self.nodes[node].engine.as_ref() else { return };
        if engine.level() < 2 || !engine.is_leader() {
            return;
        }
        // A node that was restarted since may have voted for it before. Of two processes with one id, either may hold the seat.
        let is_old = |id: &NodeId| {
            let mut processes = self.names.iter().zip(&self.nodes).filter(|(name, _)| *name == id);
            processes.all(|(_, node)| {
                node.is_old && self.now.since(node.old_since) > self.setting.election_timeout
            })
        };
        let Some(members) = engine.members() else { return };
        let old = members.seats.iter().filter(|(id, _)| is_old(id)).count();
        if members.seats.len() - old <= members.seats.len() / 2 {
            let what = format!("{} is elected, but {old} voters do not understand its log", name(node));
            self.blame(Violation { rule: "U3", what });
        }
    }

    fn count_lease_reads(&mut self, node: usize) {
        let Some(engine) = self.nodes[node].engine.as_ref().filter(|_| self.setting.lease) else { return };
        if engine.metrics().lease_reads > 0 {
            self.coverage.count("read: lease");
        }
    }

    /// Adds the new records of a node to the trace, if one is wanted.
    fn note_records(&mut self, node: usize) {
        let Some(engine) = &self.nodes[node].engine else { return };
        if self.watchers.notes.is_some() && !engine.journal().0.is_empty() {
            let text = engine.journal().0.iter().map(describe).collect::<Vec<_>>().join(", ");
            let record = engine.journal().1;
            self.note(What::Store { node, record, text });
        }
    }

    /// Handles that a node has opened, or that more of its log is durable.
    fn see_what_is_durable(&mut self, node: usize) {
        let now = self.now;
        let this = &mut self.nodes[node];
        let Some(engine) = &this.engine else { return };
        let durable = engine.journal_durable();
        if !this.opened {
            let Some(kept) = engine.found().map(<[Record]>::to_vec) else { return };
            this.opened = true;
            this.durable = durable;
            this.log.open(durable);
            if core::mem::take(&mut this.was_torn) {
                self.coverage.count("disk: torn end of the log removed");
            }
            if kept.iter().any(|record| matches!(record, Record::Base { .. })) {
                self.coverage.count("disk: node opened with a snapshot");
            }
            // It may have crashed before the recovery was durable.
            self.nodes[node].forces_new_cluster = self.has_own_cluster(node);
            self.check(|checker| checker.started(now, node, &kept));
        } else if durable > this.durable {
            this.durable = durable;
            if !self.setting.memory {
                self.check_synced(node, durable);
            }
            self.check(|checker| checker.stored(now, node, durable));
            self.note(What::Durable { node, record: durable });
        }
    }

    /// Checks that a leader accepts writes again one election timeout after it began to hand over, even if
    /// the transfer failed.
    fn must_end_transfer(&mut self, node: usize) {
        let this = &mut self.nodes[node];
        let Some(engine) = this.engine.as_ref().filter(|engine| engine.vitals().hands_over) else {
            this.hands_over = None;
            return;
        };
        let (now, nth) = (this.clock.reckon(self.now), engine.metrics().transfers_started);
        let (since, _) = *this.hands_over.take_if(|(_, former)| *former == nth).get_or_insert((now, nth));
        this.hands_over = Some((since, nth));
        if now.since(since) >= self.setting.election_timeout {
            let lasting = now.since(since);
            let what = format!(
                "the leader {} has refused writes for {lasting:?} because of a transfer of leadership",
                name(node)
            );
            self.blame(Violation { rule: "V9", what });
        }
    }

    fn watch(&mut self, node: usize, role: RoleName, scratch: &Scratch, halted: Option<&Fault>) {
        let this = &mut self.nodes[node];
        let Some(engine) = &this.engine else { return };
        let vitals = engine.vitals();
        // As long as its log is not fully durable, it may lose the entry that admitted it: the others have
        // committed that without it.
        if !this.was_member && engine.is_member() && engine.journal().1 == engine.journal_durable() {
            this.was_member = true;
            if this.was_reset {
                self.coverage.count("seat: bound to the next incarnation of a node");
            }
            if core::mem::take(&mut this.was_damaged) {
                self.coverage.count("seat: bound to a node that was damaged");
            }
        }
        let before = this.last.replace(vitals);
        if engine.journal().0.iter().any(|record| matches!(record, Record::Base { .. })) {
            self.coverage.count("disk: log replaced by a snapshot");
        }
        let turn = Turn {
            at: self.now,
            node,
            clock: this.clock.reckon(self.now),
            engine,
            vitals,
            records: engine.journal().0,
            recorded: engine.journal().1,
            words: &scratch.words,
            answers: &scratch.answers,
            events: &scratch.events,
            leases: &scratch.leases,
            halted,
        };
        for checker in &mut self.watchers.checkers {
            if let Err(violation) = checker.turn(&turn) {
                self.violation.get_or_insert(violation);
            }
        }
        if before != Some(vitals) {
            self.coverage.count_role(role, vitals.role);
            self.hash_event(1, (node as u64) << 8 | vitals.role as u64, vitals.term.0);
            self.hash_event(
                2,
                vitals.commit.0 << 32 | vitals.applied.0,
                vitals.last.index.0 << 32 | vitals.last.term.0,
            );
        }
        if self.watchers.notes.is_some() {
            let changed =
                before.is_none_or(|before| (before.role, before.term) != (vitals.role, vitals.term));
            if changed {
                self.note(What::Role { node, role: vitals.role, term: vitals.term });
            }
            if before.is_none_or(|before| before.commit != vitals.commit) && vitals.commit.0 > 0 {
                self.note(What::Commit { node, index: vitals.commit.0 });
            }
            for (ticket, answer) in &scratch.answers {
                let text = crate::workload::clients::tell(answer);
                self.note(What::Answer { ticket: ticket.0, node, text });
            }
            for event in &scratch.events {
                if let Some(text) = crate::workload::clients::tell_event(event) {
                    self.note(What::Event { node, text });
                }
            }
            if let Some(fault) = halted {
                self.note(What::Halt { node, text: fault.to_string() });
            }
        }
    }
}

/// Describes a record, for the trace.
fn describe(record: &Record) -> String {
    match record {
        Record::Incarnation(incarnation) => format!("incarnation {incarnation}"),
        Record::Ballot { term, vote: None } => format!("t{term}"),
        Record::Ballot { term, vote: Some(vote) } => format!("t{term} with its vote for {vote}"),
        Record::Entry { index, bytes } => match Said::parse(bytes.clone()) {
            Some(said) => format!("{index}{said}"),
            None => format!("{index}, which is not an entry"),
        },
        Record::Truncate { behind } => format!("the truncation after {behind}"),
        Record::Base { last } => format!("the start of its log after {last}"),
    }
}
