//! Snapshots of the state: written to the disk so that the log can be compacted, sent to lagging
//! followers, and received from a leader.
//!
//! A received snapshot replaces state and log only after it is complete, verified and durable, and
//! only if it is newer than what is committed here.
//!
//! A transfer belongs to the term of its leader. For a former leader to finish it, every member
//! would have to keep the log after that state.

mod allowance;
mod catch_up;
mod compaction;
mod frozen;
mod incoming;
mod outgoing;

use alloc::string::String;
use core::time::Duration;

use crate::config::{Limits, Settings};
use crate::io::Answer;
use crate::kv::{Machine, Snapshot};
use crate::raft::{Base, Raft, SnapshotMessage};
use crate::requests::PendingRequests;
use crate::types::{Asker, CloseReason, Deadline, Index, Instant, NodeId, Refusal, Timer};
pub(crate) use allowance::Allowance;
use catch_up::CatchUps;
use compaction::Compaction;
pub(crate) use frozen::Frozen;
use incoming::Incoming;
use outgoing::Transfers;

/// The snapshots of a node that are being written, sent, received or installed.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Snapshots {
    now: Instant,
    compaction: Compaction,
    /// The state that the snapshot transfers to followers and observers share.
    pub(crate) frozen: Frozen,
    /// The snapshots that this leader is sending.
    transfers: Transfers,
    catch_ups: CatchUps,
    /// The snapshot that a leader is sending to this node.
    incoming: Option<Incoming>,
    /// A verified snapshot that is not durable yet.
    installing: Option<Snapshot>,
    /// `installing` was sent to this observer by a member, so no leader waits for an
    /// acknowledgement.
    is_for_observer: bool,
}

/// Returns a snapshot of the current state; `None` before the first ordinary entry.
pub(crate) fn freeze(raft: &Raft, kv: &Machine) -> Option<Snapshot> {
    let applied = kv.applied();
    if !raft.log().has_state() {
        return None;
    }
    Some(Snapshot {
        last: raft.entry_at(applied)?,
        genesis: raft.log().genesis()?.clone(),
        configuration: raft.configuration_at(applied)?,
        machine: kv.clone(),
    })
}

impl Snapshots {
    pub(crate) fn new(settings: &Settings) -> Snapshots {
        Snapshots {
            now: Instant::ZERO,
            compaction: Compaction::new(settings),
            frozen: Frozen::new(settings),
            transfers: Transfers::new(settings),
            catch_ups: CatchUps::new(settings),
            incoming: None,
            installing: None,
            is_for_observer: false,
        }
    }

    /// Takes another limit of the log.
    pub(crate) fn set_limits(&mut self, limits: &Limits) {
        self.compaction.set_limits(limits);
        self.catch_ups.set_limits(limits);
    }

    /// Continues from the snapshot that was read at the start.
    pub(crate) fn resume_after_opening(&mut self, raft: &Raft, kv: &Machine) {
        self.compaction.recall(raft, kv);
    }

    /// Staggers the snapshots of the voters again, after an entry or a snapshot may have changed
    /// the members.
    pub(crate) fn on_members_applied(&mut self, own: &NodeId, raft: &Raft, kv: &Machine) {
        self.compaction.stagger(own, raft, kv);
    }

    /// Returns the total bytes of applied entries at which this voter's next staggered snapshot is
    /// due.
    pub(crate) fn staggered_at_bytes(&self) -> Option<u64> {
        self.compaction.turn_at
    }

    /// Describes why snapshot transfers do not end, if that is the case.
    pub(crate) fn trouble(&self) -> Option<String> {
        if !self.frozen.has_lost_log {
            return None;
        }
        let trouble = "writes have filled the log while a replica was copying the data, so the \
                       copy begins again: lower the load, or raise `logBytes`";
        Some(trouble.into())
    }

    /// Returns the bytes that this node has of a snapshot that is still arriving.
    pub(crate) fn received_bytes(&self) -> Option<u64> {
        self.incoming.as_ref().and_then(Incoming::received_bytes)
    }

    /// Returns the bytes that a follower has confirmed of the snapshot that it is sent.
    pub(crate) fn bytes_sent_to(&self, peer: &NodeId) -> Option<u64> {
        self.transfers.acknowledged_by(peer)
    }

    /// Begins a turn of the engine: sets the time, and renews the allowance for sending.
    pub(crate) fn wake(&mut self, now: Instant) {
        self.now = now;
        self.transfers.allowance.renew();
    }

    fn has_work(&self, raft: &Raft) -> bool {
        self.compaction.has_work(raft) || !self.frozen.old_states.is_empty()
    }

    /// Returns when the next step is due, or a request expires.
    pub(crate) fn deadline(&self, raft: &Raft) -> Option<Deadline> {
        let work_at = if self.has_work(raft) {
            Some(self.now)
        } else {
            self.transfers.allowance.deadline(self.now)
        };
        let next = work_at.into_iter().chain(self.compaction.paused_until()).min();
        let next = next.map(|at| Deadline { at, why: Timer::Snapshot });
        let request =
            self.compaction.request_deadline().map(|at| Deadline { at, why: Timer::Request });
        next.into_iter().chain(request).min()
    }

    /// Handles a request for a snapshot. Returns `false` if there is no cluster yet. In a new one,
    /// the request waits for the entry after the genesis.
    pub(crate) fn ask(
        &mut self,
        ticket: Asker,
        budget: Duration,
        raft: &Raft,
        kv: &Machine,
    ) -> bool {
        let has_cluster = raft.log().has_state() || kv.applied() > Index(0);
        if has_cluster {
            self.compaction.ask(ticket, kv.applied(), self.now + budget);
        }
        has_cluster
    }

    /// Lets the node release the entries up to `up_to` from memory, since every member holds them.
    pub(crate) fn shorten_log(&mut self, up_to: Index, raft: &Raft) {
        self.compaction.shorten(up_to, raft);
    }

    /// Refuses all open requests for snapshots.
    pub(crate) fn close(&mut self, refusal: &Refusal, requests: &mut PendingRequests) {
        for ticket in self.compaction.take_tickets() {
            requests.answer(ticket, Answer::Snapshot(Err(refusal.clone().into())));
        }
    }

    /// Returns `true` while a snapshot that will replace the state is being written.
    pub(crate) fn is_installing(&self) -> bool {
        self.installing.is_some()
    }

    /// Returns `true` if the disk had no room for the last snapshot.
    pub(crate) fn lacks_room(&self) -> bool {
        self.compaction.paused_until().is_some()
    }

    /// Cancels the installation of a snapshot.
    pub(crate) fn cancel_install(&mut self) {
        self.installing = None;
    }

    /// Sends chunks to the followers that need a snapshot, as far as their window allows.
    pub(crate) fn send(&mut self, raft: &mut Raft, kv: &Machine) {
        self.transfers.send(self.now, &mut self.frozen, raft, kv);
    }

    /// Handles a message about a snapshot. Returns `true` if the state was replaced. An error means
    /// that the sender of the last message violated the protocol. `has_observer_transfers` is as in
    /// [`Snapshots::finish`].
    pub(crate) fn receive_message(
        &mut self,
        message: SnapshotMessage,
        has_observer_transfers: bool,
        raft: &mut Raft,
        kv: &mut Machine,
        requests: &mut PendingRequests,
    ) -> Result<bool, CloseReason> {
        match message {
            SnapshotMessage::Received { from, transfer_id, last, offset } => {
                self.transfers.on_acknowledgement(&from, transfer_id, last, offset, self.now, raft);
                // If the only receiver has to begin again, it gets the current state.
                self.frozen
                    .drop_if_unusable(raft, has_observer_transfers || !self.transfers.is_empty());
                Ok(false)
            }
            SnapshotMessage::Chunk { from, chunk } => {
                let Some(snapshot) =
                    incoming::receive_chunk(&mut self.incoming, &from, &chunk, raft)?
                else {
                    return Ok(false);
                };
                self.is_for_observer = false;
                // A new leader may know less of the log as committed than the one that has sent the
                // snapshot in progress. The snapshot in progress is committed all the same.
                if self.is_installing_same_or_newer(&snapshot) {
                    return Ok(false);
                }
                Ok(self.install(snapshot, raft, kv, requests))
            }
        }
    }

    fn is_installing_same_or_newer(&self, snapshot: &Snapshot) -> bool {
        self.installing
            .as_ref()
            .is_some_and(|installing| installing.last.index >= snapshot.last.index)
    }

    /// Installs the snapshot that an observer has got from a member, unless it has nothing new.
    /// Returns `true` if that has already replaced the state.
    pub(crate) fn install_for_observer(
        &mut self,
        snapshot: Snapshot,
        raft: &mut Raft,
        kv: &mut Machine,
        requests: &mut PendingRequests,
    ) -> bool {
        if self.is_installing_same_or_newer(&snapshot) || raft.commit_if_held(snapshot.last) {
            return false;
        }
        if self.installing.is_none() {
            self.is_for_observer = true;
        }
        self.install(snapshot, raft, kv, requests)
    }

    /// Installs a snapshot of a leader or of this node itself, once it is durable. Returns `true`
    /// if that has already replaced the state.
    pub(crate) fn install(
        &mut self,
        snapshot: Snapshot,
        raft: &mut Raft,
        kv: &mut Machine,
        requests: &mut PendingRequests,
    ) -> bool {
        self.installing = Some(snapshot.clone());
        self.compaction.begin(snapshot, raft, kv, requests);
        self.finish_install(raft, kv)
    }

    /// Abandons the snapshot in progress if the disk had no room for it. Returns `true` in that
    /// case.
    pub(crate) fn abandon_if_no_room(&mut self, raft: &Raft) -> bool {
        self.compaction.abandon_if_no_room(self.now, raft)
    }

    /// Starts a snapshot if one is due, writes the next part, and installs a durable snapshot from
    /// a leader. Returns `true` if that has replaced the state.
    pub(crate) fn write(
        &mut self,
        raft: &mut Raft,
        kv: &mut Machine,
        requests: &mut PendingRequests,
    ) -> bool {
        if self.compaction.take_end_of_pause(self.now)
            && let Some(snapshot) = self.installing.clone()
        {
            self.compaction.begin(snapshot, raft, kv, requests);
        }
        if !self.is_installing()
            && self.compaction.is_due(raft, kv)
            && let Some(snapshot) = freeze(raft, kv)
        {
            self.compaction.begin(snapshot, raft, kv, requests);
        }
        self.compaction.write_slice(raft);
        self.compaction.record_durable(raft, kv, requests);
        if self.incoming.is_none() && self.installing.is_none() {
            return false;
        }
        self.finish_install(raft, kv)
    }

    /// Compacts the log, and answers expired requests for snapshots. With `has_observer_transfers`,
    /// an observer is receiving the frozen state.
    pub(crate) fn finish(
        &mut self,
        has_observer_transfers: bool,
        raft: &mut Raft,
        kv: &Machine,
        requests: &mut PendingRequests,
    ) {
        let wanted = self.compaction.releasable(raft, kv);
        let snapshot_cost = self.compaction.snapshot_cost(kv);
        if !self.transfers.is_empty() {
            self.transfers.drop_outdated(&self.frozen, raft);
        }
        self.frozen.drop_if_unusable(raft, has_observer_transfers || !self.transfers.is_empty());
        let up_to = self.catch_ups.limit_for_followers(
            wanted,
            snapshot_cost,
            self.now,
            &self.transfers,
            raft,
        );
        let up_to = self.catch_ups.limit_for_state(up_to, self.frozen.needs_log_after(), raft);
        self.compaction.compact_log(up_to, raft);
        self.compaction.expire(self.now, requests);
        if !self.frozen.old_states.is_empty() {
            self.frozen.old_states.free_slice();
        }
    }

    /// Replaces state and log by the received snapshot, once that is durable.
    fn finish_install(&mut self, raft: &mut Raft, kv: &mut Machine) -> bool {
        // A partial snapshot is of no use once its entries are applied.
        self.incoming.take_if(|incoming| incoming.last.index <= kv.applied());
        let durable = raft.store().durable_snapshot();
        let Some(snapshot) = self.installing.take_if(|snapshot| snapshot.last == durable) else {
            return false;
        };
        self.incoming = None;
        let is_for_observer = core::mem::take(&mut self.is_for_observer);
        if raft.skip_snapshot_if_held(snapshot.last) {
            return false;
        }
        let Snapshot { last, genesis, configuration, mut machine } = snapshot;
        let Some(members) = machine.members().cloned() else { return false };
        let checkpoint = machine.checkpoint();
        let level = machine.level();
        raft.install(Base { last, level, genesis, configuration, members }, checkpoint);
        if is_for_observer {
            raft.drop_ack_if_no_leader();
        }
        // This node's outgoing snapshot transfers are of a state that no log continues.
        self.frozen.reset(kv.replace_by(machine));
        true
    }
}

#[cfg(test)]
mod tests;
