//! Applies committed entries, and passes their results on: to pending requests, to the program, and
//! to the parts that follow the members.

use crate::engine::Engine;
use crate::engine::parts::parts;
use crate::engine::peers::far_updates::contended_key;
use crate::io::{Change, Effect, Event};
use crate::kv::{Applied, Decision};
use crate::mutants::{Mutant, is, mutate};
use crate::types::{Content, Fault, Operations, Payload, SessionId, Update, Write, WriteResult};

/// What was applied in a pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::engine) enum Advance {
    /// No entry.
    None,
    /// Only writes to the store.
    Writes,
    /// Members, sessions, or the first entry of a leader: steps that were held back may be possible
    /// now.
    Other,
}

impl Engine {
    /// Prefetches the memory that a leader needs to apply a write that it has just sent. A driver
    /// calls this while it waits for the followers.
    #[inline]
    pub(crate) fn prepare_apply(&self) {
        let last = self.raft.log().last().index;
        // Several writes are loaded together when they are applied.
        if self.raft.is_leader()
            && last > self.applying.began_with.0
            && last == self.state.kv.applied().next()
        {
            for payload in self.raft.log().next_up_to(last) {
                self.state.kv.prefetch_one(payload);
            }
        }
    }

    /// Applies as many committed entries as this turn may (`state/applying.rs`).
    pub(in crate::engine) fn apply_committed(&mut self) -> Advance {
        let mut advance = Advance::None;
        self.report_resync();
        // How many of the next entries have their memory prefetched.
        let mut prefetched = 0;
        let limit = self.applying.limit(&self.raft, self.state.kv.applied());
        while self.applying.has_budget(&self.raft, &self.state.kv)
            && let Some((index, mut payload)) = self.raft.take_committed(limit)
        {
            // Prefetching a single entry would only look it up twice.
            if prefetched == 0 && index < self.raft.commit() {
                prefetched = self
                    .state
                    .kv
                    .prefetch(core::iter::once(&payload).chain(self.raft.next_committed()));
            }
            prefetched = prefetched.saturating_sub(1);
            // Entries of an earlier run were already reported as events. Entries before the
            // admission of this node are no changes for the program.
            let is_replayed = index <= self.raft.last_restored();
            let is_silent = is_replayed || !self.serves_its_state();
            self.reported.is_resync_due |= is_replayed || (is_silent && payload.is_write());
            if let Payload::Write(write) = &mut payload
                && !self.raft.is_leader()
                && is(Mutant::FollowersKeepNoAnswers)
            {
                write.floor = write.seq;
            }
            advance =
                advance.max(if payload.is_write() { Advance::Writes } else { Advance::Other });
            let establishes_leader = matches!(payload, Payload::Noop);
            mutate!(establishes_leader, PauseOutlivesElection => false);
            if establishes_leader {
                self.requests.leader_is_established();
            }
            // Only a cluster in several places pays for this copy.
            let operations = match &payload {
                Payload::Write(Write { content: Content::Batch(operations), .. })
                    if self.distances.may_have_far_peer() =>
                {
                    Some(operations.clone())
                }
                _ => None,
            };
            match self.state.apply(index, payload, &self.raft) {
                Applied::Nothing => {}
                Applied::Members => self.on_members_applied(),
                Applied::Session { .. } if self.observer.uplink().is_some() => {}
                Applied::Session { owner, id } => {
                    if owner.node == self.own.id && owner.boot == self.own.boot {
                        self.requests.session_opened(id);
                    } else if owner.node == self.own.id && id.is_some() {
                        if self.admission.admitted {
                            self.requests.session_replaced();
                        } else {
                            self.requests.session_ended();
                        }
                    }
                }
                Applied::Write { session, seq, decision, update } => {
                    if let Some(update) = update {
                        self.report_update(update, is_silent);
                    }
                    self.requests.decided(session, seq, decision);
                }
                Applied::Batch { session, seq, mut decision, updates } => {
                    if let (Some(operations), Decision::First(result)) =
                        (&operations, &mut decision)
                    {
                        self.follow_far_updates(session, operations, &updates, result);
                    }
                    for update in updates {
                        self.report_update(update, is_silent);
                    }
                    self.requests.decided(session, seq, decision);
                }
                Applied::Expired { updates } => {
                    for update in updates {
                        self.report_update(update, is_silent);
                    }
                }
            }
            self.raft.on_applied(self.state.kv.checkpoint());
            self.report_resync();
        }
        self.set_cluster_and_version();
        if self.state.quota.is_undecided()
            && self.serves_its_state()
            && let Some(raised) = self.state.quota.choose(
                self.own.incarnation,
                &self.raft,
                &self.state.kv,
                &mut self.transport,
            )
        {
            self.effects.push_back(Effect::Event(raised));
        }
        self.state.quota.refresh(&self.own.id, self.now, &self.raft, &self.transport);
        advance
    }

    /// Records who has won or lost the race for a key, and advises a winner to give way to a far
    /// member (`peers/far_updates.rs`).
    #[inline(never)]
    fn follow_far_updates(
        &mut self,
        session: SessionId,
        operations: &Operations,
        updates: &[Update],
        result: &mut WriteResult,
    ) {
        if let WriteResult::Batch(batch) = result
            && !batch.applied
            && let Some(owner) = self.state.kv.sessions().owner(session)
            && let Some(distance) = self.distances.of_far_peer(&owner.node)
            && let Some(key) = contended_key(operations, &batch.results)
        {
            self.far_updates.record_loss(key, session, distance, self.now);
        }
        let pause = self.far_updates.record_updates(session, updates, self.now);
        if !pause.is_zero() {
            result.advise_pause(pause);
        }
    }

    /// Passes the change of a key on to watches, and to the program unless `is_silent`.
    fn report_update(&mut self, update: Update, is_silent: bool) {
        if self.reported.listening && !is_silent {
            self.report_change(&update);
        }
        self.state.handovers.record_update(&update, &self.state.kv);
        self.state.watches.history.push(update);
    }

    #[inline]
    fn report_change(&mut self, update: &Update) {
        if matches!(self.effects.back(), Some(Effect::Event(Event::Change(_))))
            && is(Mutant::EventsMerged)
        {
            return;
        }
        self.effects.push_back(Effect::Event(Event::Change(Change::from(update))));
    }

    /// Reports one `Resync` in place of all changes before, once this node serves and has applied
    /// everything that an earlier run has stored.
    pub(in crate::engine) fn report_resync(&mut self) {
        let applied = self.state.kv.applied();
        if self.reported.is_resync_due
            && self.serves_its_state()
            && applied >= self.raft.last_restored()
        {
            self.effects.extend(self.reported.resync(applied).map(Effect::Event));
        }
    }

    /// Passes the id of a bootstrapped cluster to transport and store, and sets the protocol
    /// version that the state requires of peers.
    #[inline(always)]
    pub(in crate::engine) fn set_cluster_and_version(&mut self) {
        if let Some(genesis) = self.raft.log().genesis()
            && self.raft.is_bootstrapped()
        {
            let cluster = genesis.cluster;
            self.transport.set_cluster(cluster);
            self.raft.store_mut().set_cluster(cluster);
        }
        self.transport.require_version(self.state.kv.level().protocol());
    }

    /// Passes the applied membership on to the other parts, and records whether it admits this
    /// node.
    pub(in crate::engine) fn on_members_applied(&mut self) {
        if self.transport.lookout().is_some() {
            // The lookout calls this at its end.
            return;
        }
        // An observer that becomes a member sees no change of term or leader, so it has to begin
        // judging the leader here.
        self.slow_leaders.on_leader_known(parts!(self));
        let Some(members) = self.state.kv.members() else { return };
        if let Some(entry) = self.raft.configuration_at(self.state.kv.applied()) {
            self.transport.set_members(entry.index, members.clone());
        }
        self.raft.forget_former_members();
        self.snapshots.on_members_applied(&self.own.id, &self.raft, &self.state.kv);
        let is_named = members.admits(&self.own.id, self.own.incarnation);
        if self.admission.admitted && !is_named {
            if members.has_replaced(&self.own.id, self.own.incarnation) {
                self.raft.fail(Fault::Superseded);
            }
            // A later entry may add the node again. If none does, the other members will report the
            // removal.
            self.admission.admitted = false;
            if members.member(&self.own.id).is_none() && self.observer.uplink().is_none() {
                self.requests.session_ended();
            }
        }
        if is_named {
            let is_newly_admitted = self.admission.admit(self.state.kv.applied());
            if is_newly_admitted {
                self.effects.push_back(Effect::Event(Event::Admitted));
            }
            if self.observer.uplink().is_none() {
                self.requests.want_session();
            }
        }
        for peer in self.raft.damaged() {
            self.introduce_to_damaged(&peer);
        }
    }
}
