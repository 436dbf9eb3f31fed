//! A turn of a node: passes the inputs to its driver, carries out the effects, and checks and
//! hashes them.

use core::time::Duration;

use diskeyval_core::{DiskOp, Effect, Engine, Event, Fault, OpId, RaftRole};
use diskeyval_host::StopReason;
use diskeyval_host::simulation::Output;
use diskeyval_proto::Record;
use diskeyval_proto::inspect::{Said, Vitals, Word};
use diskeyval_proto::internal::{Decision, StepDown};

use super::pressure::Work;
use super::{World, ask_checkers};
use crate::env::network::End;
use crate::rules::conduct::{check_copied, check_synced, has_state};
use crate::trace::notes::What;
use crate::trace::observe::{Turn, incarnation};
use crate::trace::sealed::Sealed;
use crate::workload::tasks::Place;

/// The results of one turn. The buffers are reused, so that most turns allocate nothing.
#[derive(Clone, Default)]
pub(super) struct Scratch {
    pub(super) output: Output,
    words: Vec<(usize, Word)>,
    ops: Vec<(OpId, DiskOp)>,
}

impl World<'_> {
    pub(super) fn take_turn(&mut self, node: usize) {
        self.collect_calls(Place::Node(node));
        let this = &mut self.nodes[node];
        if this.driver.as_ref().is_none_or(|driver| driver.has_ended()) {
            return this.inbox.clear();
        }
        if self.postpone_turn(node) {
            return;
        }
        let this = &mut self.nodes[node];
        let mut work = Work::begin(this.engine(), &this.inbox);
        let mut scratch = self.scratch.take().unwrap_or_default();
        let role = this.last.map_or(RaftRole::Follower, |vitals| vitals.role);
        let with_byzantine_peers =
            this.last.filter(|_| role == RaftRole::Leader && !self.byzantine_peers.is_empty());
        let before = with_byzantine_peers
            .and_then(|vitals| Some((vitals, this.engine()?.metrics().quorum_lost)));
        let clock = this.clock.look(self.now);
        self.coverage.count_inputs(this.inbox.len());
        scratch.output.tape = self.guests.recorders().map(|_| Default::default());
        if let Some(driver) = &mut this.driver {
            driver.context().set_time(clock);
            if self.variants.has_dates() {
                driver.set_date(self.conditions.time_of_day(Place::Node(node), self.now));
            }
            driver.turn(&mut this.inbox, &mut scratch.output);
        }
        if let (Some((inputs, effects)), Some(recorders), Some(engine)) =
            (scratch.output.tape.take(), self.guests.recorders(), this.engine())
        {
            recorders.turn(node, (self.now, clock), &inputs, &effects, engine);
        }
        let was_calm = self.conduct.calm.was_calm(node, clock);
        if self.is_slow(node) {
            self.conduct.calm.is_delayed(node);
        }
        for effect in scratch.output.effects.drain(..) {
            match effect {
                Effect::Send { conn, bytes } => {
                    let (size, before) = (bytes.len(), scratch.words.len());
                    self.send(node, End::of(conn.0), bytes, &mut scratch.words);
                    match has_state(&scratch.words[before..]) {
                        true => work.copied += size,
                        false => work.moved += size,
                    }
                }
                Effect::Disk { op, what } => scratch.ops.push((op, what)),
                Effect::Dial { dial, peer, address, within } => {
                    self.dial(node, dial, &peer, &address, within)
                }
                Effect::Close { conn, why } => self.close(End::of(conn.0), &why),
                _ => unreachable!("the driver keeps the other effects"),
            }
        }
        // Reports about the progress of a copy are of the kind `ending`.
        if work.copied > 0 || scratch.words.iter().any(|(_, word)| word.kind() == "ending") {
            self.conduct.calm.sees_copy();
        }
        self.see_wait(node, clock);
        let halted = match scratch.output.end.take() {
            Some(StopReason::Halted(fault)) => Some(fault),
            Some(StopReason::Stopped | StopReason::Crashed) => {
                self.has_stopped(node);
                None
            }
            None => None,
        };
        if let Some((first, _)) = self.engine(node).and_then(Engine::founded) {
            self.fleet.empty_at = first.index;
        }
        self.note_records(node);
        self.see_what_is_durable(node);
        self.see_members(node);
        self.ask_disk(node, &mut scratch.ops);
        self.charge(node, work);
        if work.copied > 0 {
            let shares = self.conduct.pressure.check_sharing(node, &scratch.words);
            self.judge(shares);
        }
        if self.variants.applies_later {
            self.judge(check_copied(node, work.copied, self.nodes[node].settings.limits()));
        }
        if was_calm {
            self.guests.for_each_checker(&mut |checker| checker.calm_turn_follows(Sealed));
        }
        self.watch(node, role, &scratch, halted.as_ref());
        if let Some(before) = before {
            self.see_former_leader(node, before);
        }
        self.count_lease_reads(node);
        let misled = self.see_damage(node, &scratch.output.events);
        for (number, valid_until) in &scratch.output.leases {
            let valid_until = valid_until.map(|at| Duration::from_nanos(at.as_nanos()));
            self.with_program(|program, hands| program.lease(hands, node, *number, valid_until));
        }
        for (ticket, answer) in scratch.output.answers.drain(..) {
            self.pass_answer(node, ticket, &answer);
        }
        for event in scratch.output.events.drain(..) {
            if matches!(event, Event::Removed) {
                self.coverage.count("members: a removed node learns of its removal");
            }
            if let Event::Decision { decision, .. } = &event {
                match **decision {
                    Decision::StepsDown(StepDown::QuorumLost(waited)) => {
                        self.check_patience(node, waited)
                    }
                    Decision::StepsDown(_) => {}
                    _ => self.see_decision(node, decision),
                }
            }
            self.with_program(|program, hands| program.event(hands, node, &event));
        }
        scratch.words.clear();
        scratch.output.leases.clear();
        *self.scratch = Some(scratch);
        self.wake_tasks(Place::Node(node));
        match halted {
            Some(Fault::Storage(_)) => self.has_halted(node),
            Some(Fault::Superseded) => self.was_superseded(node),
            _ if misled => self.restart_misled(node),
            _ => self.set_alarm(node),
        }
    }

    fn count_lease_reads(&mut self, node: usize) {
        let Some(engine) = self.nodes[node].engine().filter(|_| self.setting.lease) else { return };
        if engine.metrics().lease_reads > 0 {
            self.coverage.count("read: lease");
        }
    }

    /// Counts a commit of a follower that its leader has not made yet.
    fn count_shared_commit(&mut self, follower: &Vitals) {
        let Some(leader) = self.leader().and_then(|(leader, _)| self.engine(leader)) else {
            return;
        };
        let Vitals { term, commit, .. } = leader.vitals();
        if term != follower.term || commit >= follower.commit {
            return;
        }
        let members_change = leader.members_at().index > commit;
        self.coverage.count("commit: a follower is ahead of its leader");
        if members_change {
            self.coverage.count("commit: a follower is ahead of its leader, whose members change");
        }
    }

    /// Adds the new records of a node to the trace, if one is wanted.
    fn note_records(&mut self, node: usize) {
        let Some(engine) = self.nodes[node].engine() else { return };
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
        let Some(engine) = this.engine() else { return };
        let durable = engine.journal_durable();
        if !this.opened {
            let Some(kept) = engine.found().map(<[Record]>::to_vec) else { return };
            if this.replica.is_some() {
                this.incarnation = incarnation(&kept);
            }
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

    fn watch(&mut self, node: usize, role: RaftRole, scratch: &Scratch, halted: Option<&Fault>) {
        let this = &mut self.nodes[node];
        let Some(engine) = this.engine() else { return };
        let vitals = engine.vitals();
        let is_admitted = engine.is_member() && engine.journal().1 == engine.journal_durable();
        // As long as its log is not fully durable, it may lose the entry that admitted it: the
        // others have committed that without it.
        if !this.was_member && is_admitted {
            this.was_member = true;
            if this.was_reset {
                self.coverage.count("seat: bound to the next incarnation of a node");
            }
            if core::mem::take(&mut this.was_damaged) {
                self.coverage.count("seat: bound to a node that was damaged");
            }
        }
        let before = this.last.replace(vitals);
        let Some(engine) = this.engine() else { return };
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
            answers: &scratch.output.answers,
            events: &scratch.output.events,
            leases: &scratch.output.leases,
            halted,
        };
        let checked = ask_checkers(&mut self.guests, |checker| checker.turn(&turn));
        let members = this.members.as_ref().filter(|_| !this.forces_new_cluster);
        let conduct = self.conduct.turn(&turn, role == RaftRole::Leader, &self.names, members);
        // Restored directories are clusters of their own. The scenario checks that at most one
        // serves.
        let is_watched = before != Some(vitals)
            && self.variants.init().is_some()
            && self.variants.returns.is_none();
        let needs_permission = self.variants.discovery.is_some() || !self.setting.memory;
        let start =
            if is_watched { self.conduct.inits.turn(&turn, needs_permission) } else { Ok(()) };
        self.violation = self.violation.take().or(start.err()).or(checked.err());
        self.judge(conduct);
        if before != Some(vitals) {
            self.coverage.count_role(role, vitals.role);
            self.terms.insert(vitals.term.0);
            if vitals.role == RaftRole::Follower
                && before.is_some_and(|before| before.commit < vitals.commit)
            {
                self.count_shared_commit(&vitals);
            }
            // The empty state after `init` is like a genesis: it may still be lost with its node.
            let has_entry = vitals.commit.0 > 0 && vitals.commit != self.fleet.empty_at;
            self.fleet.is_founded |= has_entry && self.is_ours(node);
            self.hash_event(1, (node as u64) << 8 | vitals.role as u64, vitals.term.0);
            self.hash_event(
                2,
                vitals.commit.0 << 32 | vitals.applied.0,
                vitals.last.index.0 << 32 | vitals.last.term.0,
            );
        }
        if self.is_traced {
            let changed = before
                .is_none_or(|before| (before.role, before.term) != (vitals.role, vitals.term));
            if changed {
                self.note(What::Role { node, role: vitals.role, term: vitals.term });
            }
            if before.is_none_or(|before| before.commit != vitals.commit) && vitals.commit.0 > 0 {
                self.note(What::Commit { node, index: vitals.commit.0 });
            }
            for (ticket, answer) in &scratch.output.answers {
                let text = crate::trace::texts::describe_answer(answer);
                self.note(What::Answer { ticket: ticket.0, node, text });
            }
            for event in &scratch.output.events {
                if let Some(text) = crate::trace::texts::describe_event(event) {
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
