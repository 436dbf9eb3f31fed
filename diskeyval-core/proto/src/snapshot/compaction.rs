//! Snapshots of this node's own state: when one is due, how it is written, and how the log is
//! compacted afterwards.
//!
//! In memory-only mode nothing is written, and the log can be compacted at once. On a disk, a
//! frozen clone of the state is written in parts, at most one per turn, so that commits continue.
//!
//! Entries that all members hold leave the memory early. A memory-only node takes a snapshot for
//! that, which is free. A node with a disk needs none, since its files keep the entries. It keeps a
//! tail of them in memory. It also repairs corrupted files from memory, so a repair stops the early
//! release, and begins with a snapshot.

use alloc::vec::Vec;
use core::time::Duration;

use super::catch_up::nearly_full;
use crate::config::{Limits, Settings};
use crate::io::Answer;
use crate::kv::{Corrupted, Encoder, Machine, Snapshot};
use crate::mutants::mutate;
use crate::raft::Raft;
use crate::requests::PendingRequests;
use crate::types::{Asker, Doubt, EntryId, Error, Fault, Index, Instant, NodeId, StorageKind};

/// The largest part of a snapshot that one turn writes, in bytes.
const MAX_SLICE_BYTES: usize = 256 << 10;

/// The number of log entries that one turn removes. Freeing hundreds of thousands at once would
/// take longer than a commit.
const MAX_RELEASED_PER_TURN: u64 = 4096;

/// The number of bytes of keys and values that a replay touches in about the time that one byte of
/// log takes.
const TOUCHED_PER_LOG_BYTE: u64 = 16;

/// The pause after a snapshot for which the disk had no room.
const FULL_DISK_PAUSE: Duration = Duration::from_secs(1);

#[derive(Clone, Debug, Hash)]
pub(super) struct Compaction {
    /// A snapshot is due when the log has grown by more than these bytes since the last one, and by
    /// more than `snapshot_bytes`.
    compact_every: u64,
    /// The limit of the log.
    max_log_bytes: usize,
    /// The part of the log that stays in memory, so that followers that lag slightly, or were
    /// briefly away, need no snapshot.
    tail_bytes: u64,
    /// A longer log makes a snapshot necessary, however large the state is. Otherwise the log would
    /// become full.
    long_log_bytes: usize,
    /// The voters in the applied state. `stagger` compares them to notice a change.
    voters: Vec<NodeId>,
    /// The total bytes of applied entries at which this voter's next staggered snapshot is due.
    /// `None` unless this node has a disk and is one of several voters.
    pub(super) turn_at: Option<u64>,
    /// The size of the last snapshot that was written to the disk.
    snapshot_bytes: u64,
    /// The total bytes of applied entries when the last snapshot was started.
    applied_bytes_at_start: u64,
    /// The total bytes that applying had touched when the last snapshot was started.
    touched_bytes_at_start: u64,
    /// The snapshot that is being written to the disk.
    writing: Option<Writing>,
    /// The last entry of the snapshot that is completely written, but not durable yet.
    written: Option<EntryId>,
    /// The last entry of the latest durable snapshot.
    durable: EntryId,
    /// The log can be compacted up to this index.
    release_to: Index,
    /// The log up to this index can leave the memory, since every member holds it. The next
    /// snapshot clears it.
    replicated: Option<Index>,
    /// The next turn continues to compact.
    is_releasing: bool,
    /// Entries that could be compacted stay for a follower.
    is_held_for_follower: bool,
    /// The requests for a snapshot that are not answered yet.
    open_requests: Vec<SnapshotRequest>,
    /// There was no room for the last snapshot. No new one is started before this time.
    paused_until: Option<Instant>,
}

#[derive(Clone, Debug, Hash)]
struct Writing {
    encoder: Encoder,
    /// The bytes that were passed to the store so far.
    bytes: u64,
}

/// A request for a snapshot.
#[derive(Clone, Debug, Hash)]
struct SnapshotRequest {
    ticket: Asker,
    /// The snapshot must include the entries up to this index.
    min_index: Index,
    deadline: Instant,
}

fn voters(kv: &Machine) -> Vec<NodeId> {
    kv.members().iter().flat_map(|members| &members.seats).map(|seat| seat.id.clone()).collect()
}

impl Compaction {
    pub(super) fn new(settings: &Settings) -> Compaction {
        let mut compaction = Compaction {
            compact_every: settings.compact_every,
            max_log_bytes: 0,
            tail_bytes: 0,
            long_log_bytes: 0,
            voters: Vec::new(),
            turn_at: None,
            snapshot_bytes: 0,
            applied_bytes_at_start: 0,
            touched_bytes_at_start: 0,
            writing: None,
            written: None,
            durable: EntryId::default(),
            release_to: Index(0),
            replicated: None,
            is_releasing: false,
            is_held_for_follower: false,
            open_requests: Vec::new(),
            paused_until: None,
        };
        compaction.set_limits(&settings.limits);
        compaction
    }

    /// Sets the sizes that follow from the limit of the log.
    pub(super) fn set_limits(&mut self, limits: &Limits) {
        let tail_bytes = (usize::try_from(self.compact_every).unwrap_or(usize::MAX) / 4)
            .min(limits.log_bytes / 4);
        self.max_log_bytes = limits.log_bytes;
        self.tail_bytes = tail_bytes as u64;
        self.long_log_bytes = (limits.log_bytes / 2 + tail_bytes).min(nearly_full(limits));
    }

    /// Continues from the snapshot that was read at the start.
    pub(super) fn recall(&mut self, raft: &Raft, kv: &Machine) {
        self.durable = raft.store().durable_snapshot();
        self.snapshot_bytes = raft.store().snapshot_bytes();
        self.voters = voters(kv);
    }

    /// Returns about how many bytes the log grows from one snapshot to the next.
    fn period(&self) -> u64 {
        self.compact_every.max(self.snapshot_bytes).min(self.max_log_bytes as u64 / 2)
    }

    /// Spreads the next snapshots of new voters over one period, by their ranks. A snapshot slows
    /// the flushes of its node, and a commit need not wait for one slow voter.
    pub(super) fn stagger(&mut self, own: &NodeId, raft: &Raft, kv: &Machine) {
        let voters = voters(kv);
        if voters == self.voters {
            return;
        }
        self.voters = voters;
        let count = self.voters.len() as u64;
        if count <= 1 || raft.storage() != StorageKind::Disk {
            self.turn_at = None;
            return;
        }
        let rank = self.voters.iter().position(|id| id == own);
        self.turn_at = rank
            .map(|rank| raft.log().total_taken_bytes() + self.period() / count * (rank as u64 + 1));
    }

    pub(super) fn ask(&mut self, ticket: Asker, min_index: Index, deadline: Instant) {
        self.open_requests.push(SnapshotRequest { ticket, min_index, deadline });
    }

    /// Records that every member holds the log up to `up_to`.
    ///
    /// A node with a disk keeps the tail before that entry: a replica that a rollout has removed
    /// returns with its directory, and a snapshot would erase its history. No node can know whether
    /// such a replica is away.
    pub(super) fn shorten(&mut self, up_to: Index, raft: &Raft) {
        self.replicated = Some(match raft.storage() {
            StorageKind::Memory => up_to,
            StorageKind::Disk => {
                raft.log().tail_of(up_to.min(raft.log().last().index), self.tail_bytes)
            }
        });
    }

    /// Removes and returns all open requests.
    pub(super) fn take_tickets(&mut self) -> impl Iterator<Item = Asker> + use<> {
        core::mem::take(&mut self.open_requests).into_iter().map(|request| request.ticket)
    }

    /// Returns `true` if the next part can be written, or more of the log removed.
    pub(super) fn has_work(&self, raft: &Raft) -> bool {
        (self.writing.is_some() && raft.store().snapshot_room() > 0) || self.is_releasing
    }

    /// Returns the time before which no snapshot is started.
    pub(super) fn paused_until(&self) -> Option<Instant> {
        self.paused_until
    }

    pub(super) fn request_deadline(&self) -> Option<Instant> {
        self.open_requests.iter().map(|request| request.deadline).min()
    }

    /// Returns `true` if a snapshot should be started now.
    pub(super) fn is_due(&self, raft: &Raft, kv: &Machine) -> bool {
        let is_idle = self.writing.is_none() && self.written.is_none();
        let has_room = self.paused_until.is_none();
        mutate!(has_room, FullDiskIsTriedAtOnce => true);
        let has_new_entries = kv.applied() > self.durable.index;
        let is_requested =
            self.open_requests.iter().any(|request| request.min_index > self.durable.index);
        let grown = raft.log().total_taken_bytes() - self.applied_bytes_at_start;
        let store = raft.store();
        let threshold = self.compact_every.max(self.snapshot_bytes);
        let is_needed_for_repair =
            store.is_repairing() && (store.needs_snapshot() || !raft.can_rewrite_log());
        let is_due_for_store = is_needed_for_repair
            || (store.wants_snapshot(threshold, kv.applied()) && has_new_entries);
        // A log that stays for a follower is not shortened by one snapshot after the other.
        let would_shorten_log = has_new_entries
            && (!self.is_held_for_follower || grown > self.max_log_bytes as u64 / 4);
        let is_long = raft.log().stored_bytes() > self.long_log_bytes && would_shorten_log;
        mutate!(is_long, LongLogIsLeft => false);
        // A memory-only snapshot writes nothing, and lets the log release what every member holds.
        let is_free =
            self.replicated.is_some() && has_new_entries && raft.storage() == StorageKind::Memory;
        let is_replay_costly = kv.touched().saturating_sub(self.touched_bytes_at_start)
            / TOUCHED_PER_LOG_BYTE
            > threshold
            && has_new_entries;
        mutate!(is_replay_costly, ReplayUnbounded => false);
        let has_grown = grown > threshold
            || (self.turn_at.is_some_and(|at| raft.log().total_taken_bytes() >= at)
                && has_new_entries);
        is_idle
            && has_room
            && (is_requested
                || is_due_for_store
                || has_grown
                || is_replay_costly
                || is_long
                || is_free)
    }

    /// Starts to write a snapshot, in place of one that is in progress.
    pub(super) fn begin(
        &mut self,
        snapshot: Snapshot,
        raft: &mut Raft,
        kv: &Machine,
        requests: &mut PendingRequests,
    ) {
        let last = snapshot.last;
        self.applied_bytes_at_start = raft.log().total_taken_bytes();
        // `turn_at` advances by whole periods, however late a burst of writes has made this
        // snapshot. Otherwise bursts would bring the voters in step.
        let horizon = self.applied_bytes_at_start + self.period() / 8;
        let period = self.period().max(1);
        if let Some(at) = &mut self.turn_at
            && *at <= horizon
        {
            *at += ((horizon - *at) / period + 1) * period;
        }
        self.touched_bytes_at_start = kv.touched();
        self.written = None;
        raft.store_mut().require_format_for(snapshot.machine.level());
        raft.store_mut().begin_snapshot(last);
        match raft.storage() {
            StorageKind::Memory => {
                raft.store_mut().end_snapshot();
                self.written = Some(last);
            }
            StorageKind::Disk => {
                self.writing = Some(Writing { encoder: Encoder::new(snapshot), bytes: 0 });
            }
        }
        self.record_durable(raft, kv, requests);
    }

    /// Returns the last entry of the snapshot that is not durable yet.
    fn in_progress(&self) -> Option<EntryId> {
        self.writing.as_ref().map(|writing| writing.encoder.last()).or(self.written)
    }

    /// Abandons the snapshot in progress and begins a pause, if the disk had no room for it.
    /// Returns `true` in that case.
    pub(super) fn abandon_if_no_room(&mut self, now: Instant, raft: &Raft) -> bool {
        let last = self.in_progress();
        // The same state may be written again to replace a corrupted file.
        let durable = raft.store().durable_snapshot().index;
        let is_durable = |last: EntryId| {
            last.index < durable || (last.index == durable && !raft.store().needs_snapshot())
        };
        let is_lost =
            last.is_some_and(|last| !is_durable(last)) && !raft.store().is_writing_snapshot();
        if is_lost {
            self.writing = None;
            self.written = None;
            self.paused_until = Some(now + FULL_DISK_PAUSE);
        }
        is_lost
    }

    /// Returns `true` once when the pause ends.
    pub(super) fn take_end_of_pause(&mut self, now: Instant) -> bool {
        self.paused_until.take_if(|at| now >= *at).is_some()
    }

    /// Passes the next part of the snapshot in progress to the store, as far as the store has room.
    pub(super) fn write_slice(&mut self, raft: &mut Raft) {
        let Some(writing) = &mut self.writing else { return };
        let room = raft.store().snapshot_room().min(MAX_SLICE_BYTES);
        if room == 0 {
            return;
        }
        let last = writing.encoder.last();
        match writing.encoder.next(room) {
            Ok(slice) => {
                writing.bytes += slice.len() as u64;
                raft.store_mut().push_snapshot(slice);
            }
            Err(Corrupted) => {
                raft.fail(Fault::Corrupted { at: last.index });
                return;
            }
        }
        if writing.encoder.is_done() {
            self.snapshot_bytes = writing.bytes;
            self.writing = None;
            self.written = Some(last);
            raft.store_mut().end_snapshot();
        }
    }

    /// Records that a snapshot has become durable, if one has, and answers the requests for it.
    #[inline(always)]
    pub(super) fn record_durable(
        &mut self,
        raft: &mut Raft,
        kv: &Machine,
        requests: &mut PendingRequests,
    ) {
        let durable = raft.store().durable_snapshot();
        if durable.index <= self.durable.index {
            // The same state may have been written again, in place of a corrupted file.
            let is_store_done = !raft.store().is_writing_snapshot();
            self.written.take_if(|written| is_store_done && written.index <= durable.index);
            return;
        }
        self.durable = durable;
        self.written.take_if(|written| written.index <= durable.index);
        raft.on_snapshot_durable(durable.index);
        let last = durable.index.min(kv.applied());
        let replicated = self.replicated.take().unwrap_or_default().min(last);
        self.release_to =
            raft.log().tail_of(last, self.tail_bytes).min(raft.sent_to_spares()).max(replicated);
        self.answer_durable(requests);
    }

    fn answer_durable(&mut self, requests: &mut PendingRequests) {
        let durable = self.durable.index;
        for request in self.open_requests.extract_if(.., |request| request.min_index <= durable) {
            requests.answer(request.ticket, Answer::Snapshot(Ok(durable.0)));
        }
    }

    /// Returns up to which entry the log can be compacted, unless a follower needs it.
    #[inline]
    pub(super) fn releasable(&self, raft: &Raft, kv: &Machine) -> Index {
        let Some(replicated) = self.replicated else { return self.release_to };
        if raft.storage() == StorageKind::Memory || raft.store().is_repairing() {
            return self.release_to;
        }
        // Released entries count against `logBytes` until one snapshot contains all of them.
        let limit = self.in_progress().map_or(replicated, |last| last.index);
        self.release_to.max(replicated.min(limit).min(kv.applied()))
    }

    /// Returns about how many bytes of log are as expensive as a snapshot.
    pub(super) fn snapshot_cost(&self, kv: &Machine) -> usize {
        usize::try_from(self.compact_every).unwrap_or(usize::MAX).max(kv.bytes())
    }

    /// Compacts the log towards `up_to`, by at most [`MAX_RELEASED_PER_TURN`] entries.
    pub(super) fn compact_log(&mut self, up_to: Index, raft: &mut Raft) {
        self.is_held_for_follower = up_to < self.release_to;
        let base = raft.log().base().index;
        let step = up_to.min(Index(base.0 + MAX_RELEASED_PER_TURN));
        if step > base {
            raft.compact_log(step);
        }
        self.is_releasing = up_to > step && raft.log().base().index == step;
    }

    /// Answers the requests that are fulfilled, or whose deadline has passed.
    pub(super) fn expire(&mut self, now: Instant, requests: &mut PendingRequests) {
        if self.open_requests.is_empty() {
            return;
        }
        // A requested snapshot may have been durable already.
        self.answer_durable(requests);
        let why = match self.paused_until {
            None => "the snapshot is still being written",
            Some(_) => "there is no room for the snapshot on this node's disk",
        };
        for request in self.open_requests.extract_if(.., |request| request.deadline <= now) {
            let error = Error::Unknown(Doubt::Deadline { why: why.into() });
            requests.answer(request.ticket, Answer::Snapshot(Err(error)));
        }
    }
}
