//! A turn of a node: passes the inputs to the engine, carries out its effects, and checks and hashes them.

use core::time::Duration;

use diskeyval_core::inspect::{Said, Word};
use diskeyval_core::{Answer, DiskOp, Effect, Event, Fault, Instant, OpId, Record, RoleName, Ticket};

use super::{World, ask_checkers};
use crate::env::network::End;
use crate::rules::conduct::check_synced;
use crate::trace::notes::What;
use crate::trace::observe::Turn;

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

impl World<'_> {
    pub(super) fn take_turn(&mut self, node: usize) {
        let this = &mut self.nodes[node];
        let Some(engine) = &mut this.engine else { return };
        let mut scratch = core::mem::take(&mut *self.scratch);
        let role = this.last.map_or(RoleName::Follower, |vitals| vitals.role);
        let with_byzantine_peers =
            this.last.filter(|_| role == RoleName::Leader && !self.byzantine_peers.is_empty());
        let before = with_byzantine_peers.map(|vitals| (vitals, engine.metrics().quorum_lost));
        let clock = this.clock.look(self.now);
        let inputs = self.guests.recorders().is_some().then(|| this.inbox.clone());
        let mut turn = engine.turn(clock);
        self.coverage.count_inputs(this.inbox.len());
        for input in this.inbox.drain(..) {
            turn.input(input);
        }
        scratch.effects.extend(turn.end());
        if let (Some(recorders), Some(inputs)) = (self.guests.recorders(), inputs) {
            recorders.turn(node, (self.now, clock), &inputs, &scratch.effects, engine);
        }
        let mut halted = None;
        for effect in scratch.effects.drain(..) {
            match effect {
                Effect::Send { conn, bytes } => self.send(node, End::of(conn.0), bytes, &mut scratch.words),
                Effect::Disk { op, what } => scratch.ops.push((op, what)),
                Effect::Answer { ticket, answer } => scratch.answers.push((ticket, answer)),
                Effect::Event(event) => scratch.events.push(event),
                Effect::Lease { handle, valid_until } => scratch.leases.push((handle, valid_until)),
                Effect::Dial { dial, address, within, .. } => self.dial(node, dial, &address, within),
                Effect::Close { conn, why } => self.close(End::of(conn.0), &why),
                Effect::Halt { fault } => halted = Some(fault),
                _ => unreachable!("an effect that this simulator does not know"),
            }
        }
        self.note_records(node);
        self.see_what_is_durable(node);
        self.see_members(node);
        self.ask_disk(node, &mut scratch.ops);
        self.watch(node, role, &scratch, halted.as_ref());
        if let Some(before) = before {
            self.see_former_leader(node, before);
        }
        self.count_lease_reads(node);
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
        *self.scratch = scratch;
        match halted {
            Some(Fault::Storage(_)) => self.has_halted(node),
            Some(Fault::Superseded) => self.was_superseded(node),
            _ if misled => self.restart_misled(node),
            _ => self.set_alarm(node),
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
        if self.is_traced && !engine.journal().0.is_empty() {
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
                self.judge(check_synced(node, durable, self.nodes[node].log.reached()));
            }
            self.check(|checker| checker.stored(now, node, durable));
            self.note(What::Durable { node, record: durable });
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
        let checked = ask_checkers(&mut self.guests, |checker| checker.turn(&turn));
        let members = this.members.as_ref().filter(|_| !this.forces_new_cluster);
        let conduct = self.conduct.turn(&turn, role == RoleName::Leader, &self.names, members);
        self.violation = self.violation.take().or(checked.err());
        self.judge(conduct);
        if before != Some(vitals) {
            self.coverage.count_role(role, vitals.role);
            self.hash_event(1, (node as u64) << 8 | vitals.role as u64, vitals.term.0);
            self.hash_event(
                2,
                vitals.commit.0 << 32 | vitals.applied.0,
                vitals.last.index.0 << 32 | vitals.last.term.0,
            );
        }
        if self.is_traced {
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
