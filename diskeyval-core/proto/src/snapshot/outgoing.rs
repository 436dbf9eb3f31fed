//! Snapshot transfers to followers that need compacted entries.
//!
//! The frozen state (`frozen.rs`) is sent in chunks, as many as fit into the window. The followers
//! share the bytes that one turn may send (`allowance.rs`) in round-robin order.
//!
//! Each transfer has an id (`transfer_id`), and its chunks are contiguous on one link. The follower
//! answers each chunk with the number of bytes that it has. If that is less than expected, it only
//! counts as answer to the current transfer. After a new link, the leader starts a new transfer
//! with an empty chunk, to ask how much the follower has, and continues from there. If the follower
//! has more than was sent, from an earlier transfer of the same state, the leader skips those
//! bytes.

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use super::{Allowance, Frozen};
use crate::config::{MAX_BATCH, Settings};
use crate::kv::{Corrupted, Encoder, Machine};
use crate::mutants::{Mutant, is, mutate};
use crate::raft::{Raft, Replication, SnapshotChunk};
use crate::small::SmallMap;
use crate::types::{ClusterId, EntryId, Fault, Incarnation, Index, Instant, NodeId, Term};

/// The window has at least this many chunks.
const MIN_WINDOW_CHUNKS: usize = 4;

#[derive(Clone, Debug, Hash)]
pub(super) struct Transfers {
    /// The size of a chunk in bytes.
    chunk_bytes: usize,
    /// The largest number of unanswered chunks for one follower.
    window: usize,
    /// The time without an answer to a chunk after which a follower that answers other messages is
    /// asked how much it has.
    retry_timeout: Duration,
    /// The time without an answer after which the transfer to a follower without a link is dropped,
    /// and a follower that has confirmed all chunks is asked again.
    idle_timeout: Duration,
    outgoing: SmallMap<NodeId, Outgoing>,
    pub(super) allowance: Allowance,
    /// The follower that was served last. The next turn begins with the follower after it.
    last_served: Option<NodeId>,
    /// The last transfer id of this process run.
    last_transfer_id: u64,
}

/// The state that is being sent to a follower.
#[derive(Clone, Debug, Hash)]
struct Outgoing {
    incarnation: Incarnation,
    term: Term,
    encoder: Encoder,
    transfer_id: u64,
    /// A resumed transfer has asked with an empty chunk how much the follower has, and waits for
    /// the answer.
    is_asking_offset: bool,
    /// The bytes that the follower has confirmed, as far as the encoder has produced them.
    acked_bytes: u64,
    /// The bytes that the follower has last reported. They exceed `acked_bytes` if it has more from
    /// an earlier transfer.
    reported_bytes: u64,
    /// The chunks after `acked_bytes`. They are encoded, and may have been sent.
    unacked: VecDeque<Bytes>,
    /// How many chunks of `unacked` were sent in this transfer.
    sent_chunks: usize,
    /// When the follower last answered, or when the first chunk after that answer was sent.
    last_answer: Instant,
}

impl Transfers {
    pub(super) fn new(settings: &Settings) -> Transfers {
        let chunk_bytes = MAX_BATCH.min(settings.limits.append_window / MIN_WINDOW_CHUNKS).max(1);
        let window = settings.limits.append_window / chunk_bytes;
        mutate!(window, WindowIsOneChunk => 1);
        Transfers {
            chunk_bytes,
            window,
            retry_timeout: settings.election_timeout,
            idle_timeout: settings.rpc_timeout * 4,
            outgoing: SmallMap::new(),
            allowance: Allowance::new(settings),
            last_served: None,
            last_transfer_id: 0,
        }
    }

    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.outgoing.is_empty()
    }

    /// Returns the last entry of the snapshot for a follower, which continues with the log after
    /// that entry.
    pub(super) fn last_for(&self, peer: &NodeId) -> Option<Index> {
        self.outgoing.get(peer).map(|outgoing| outgoing.encoder.last().index)
    }

    /// Returns the bytes that a follower has confirmed.
    pub(super) fn acknowledged_by(&self, peer: &NodeId) -> Option<u64> {
        self.outgoing.get(peer).map(|outgoing| outgoing.acked_bytes)
    }

    /// Sends chunks to the followers that need a snapshot, as far as their window allows.
    #[inline(always)]
    pub(super) fn send(
        &mut self,
        now: Instant,
        frozen: &mut Frozen,
        raft: &mut Raft,
        kv: &Machine,
    ) {
        if !self.outgoing.is_empty() || raft.has_lagging() {
            self.send_chunks(now, frozen, raft, kv);
        }
    }

    fn send_chunks(&mut self, now: Instant, frozen: &mut Frozen, raft: &mut Raft, kv: &Machine) {
        self.drop_abandoned(now, raft);
        let mut lagging: Vec<_> = raft
            .followers_needing_snapshot()
            .map(|(id, incarnation, last)| (id.clone(), incarnation, last))
            .collect();
        let next = lagging
            .iter()
            .position(|(id, ..)| Some(id) == self.last_served.as_ref())
            .map_or(0, |index| index + 1);
        lagging.rotate_left(next);
        for (peer, incarnation, last) in &lagging {
            if *last == EntryId::default() || self.is_overdue(peer, now, raft) {
                self.begin(peer, *incarnation, now, frozen, raft, kv);
            }
        }
        if self.drop_outdated(frozen, raft) {
            self.send(now, frozen, raft, kv);
            return;
        }
        for (peer, ..) in lagging {
            let Some(outgoing) = self.outgoing.get_mut(&peer) else { continue };
            if is(Mutant::AllowanceForEachFollower) {
                self.allowance.renew();
            }
            while outgoing.can_advance(self.window) && self.allowance.may_send_or_defer() {
                if !outgoing.awaits_answer() {
                    outgoing.last_answer = now;
                }
                match outgoing.advance(self.chunk_bytes, &mut self.allowance) {
                    Ok(Some(chunk)) => raft.send_chunk(&peer, chunk),
                    Ok(None) => {}
                    Err(Corrupted) => {
                        raft.fail(Fault::Corrupted { at: outgoing.encoder.last().index });
                        return;
                    }
                }
                self.last_served = Some(peer.clone());
            }
        }
    }

    /// Ends the transfers of an earlier state than the frozen one. Returns `true` if there were
    /// any.
    pub(super) fn drop_outdated(&mut self, frozen: &Frozen, raft: &mut Raft) -> bool {
        let before = self.outgoing.len();
        self.outgoing.retain(|peer, outgoing| {
            let is_outdated = frozen.is_outdated(outgoing.encoder.last());
            if is_outdated {
                raft.set_snapshot_in_transfer(peer, EntryId::default());
            }
            !is_outdated
        });
        self.outgoing.len() < before
    }

    /// Returns `true` if a chunk has no answer although the follower has answered other messages
    /// since. It may not have accepted this leader yet. Asking again is cheap.
    fn is_overdue(&self, peer: &NodeId, now: Instant, raft: &Raft) -> bool {
        let Some(outgoing) = self.outgoing.get(peer) else { return false };
        let last_contact = raft.progress(peer).and_then(|progress| progress.last_contact);
        // The follower may also have the whole snapshot, but be unable to store it.
        let timeout = if outgoing.awaits_answer() { self.retry_timeout } else { self.idle_timeout };
        now.since(outgoing.last_answer) >= timeout
            && last_contact.is_some_and(|at| at > outgoing.last_answer)
    }

    /// Drops the transfers that cannot continue.
    fn drop_abandoned(&mut self, now: Instant, raft: &Raft) {
        let term = raft.term();
        self.outgoing.retain(|peer, outgoing| {
            let is_needed = match raft.progress(peer).map(|progress| &progress.replication) {
                Some(Replication::Snapshot { .. }) if raft.is_lagging(peer) => true,
                // The follower has no link, or does not know yet that it lags.
                Some(Replication::Snapshot { .. } | Replication::Probe { .. }) | None => {
                    now.since(outgoing.last_answer) < self.idle_timeout
                }
                Some(Replication::Stream { .. }) => false,
            };
            is_needed && raft.is_leader() && outgoing.term == term
        });
    }

    /// Starts a transfer, or resumes the previous one under a new id.
    fn begin(
        &mut self,
        peer: &NodeId,
        incarnation: Incarnation,
        now: Instant,
        frozen: &mut Frozen,
        raft: &mut Raft,
        kv: &Machine,
    ) {
        self.last_transfer_id += 1;
        let transfer_id = self.last_transfer_id;
        let base = raft.log().base().index;
        let resumable = self.outgoing.get_mut(peer).filter(|outgoing| {
            outgoing.incarnation == incarnation && outgoing.encoder.last().index >= base
        });
        if let Some(outgoing) = resumable {
            outgoing.transfer_id = transfer_id;
            outgoing.is_asking_offset = true;
            outgoing.sent_chunks = 0;
            outgoing.last_answer = now;
            raft.set_snapshot_in_transfer(peer, outgoing.encoder.last());
            raft.send_chunk(peer, outgoing.chunk(outgoing.acked_bytes, false, Bytes::new()));
            return;
        }
        self.outgoing.remove(peer);
        let Some(snapshot) = frozen.share(raft, kv) else { return };
        raft.set_snapshot_in_transfer(peer, snapshot.last);
        let outgoing = Outgoing {
            incarnation,
            term: raft.term(),
            encoder: Encoder::new(snapshot),
            transfer_id,
            is_asking_offset: false,
            acked_bytes: 0,
            reported_bytes: 0,
            unacked: VecDeque::new(),
            sent_chunks: 0,
            last_answer: now,
        };
        self.outgoing.insert(peer.clone(), outgoing);
    }

    /// Handles the report of a follower that it has `offset` bytes of the snapshot that ends with
    /// `last`.
    pub(super) fn on_acknowledgement(
        &mut self,
        from: &NodeId,
        transfer_id: u64,
        last: EntryId,
        offset: u64,
        now: Instant,
        raft: &mut Raft,
    ) {
        let Some(outgoing) = self.outgoing.get_mut(from) else { return };
        if last == outgoing.encoder.last() && outgoing.acknowledge_up_to(offset) {
            // Chunks of earlier transfers may still be on their way. Sending them again would fill
            // a narrow link.
            if outgoing.transfer_id == transfer_id {
                outgoing.is_asking_offset = false;
            }
            if outgoing.is_asking_offset && is(Mutant::ChunksAreRepeated) {
                outgoing.is_asking_offset = false;
            }
            outgoing.last_answer = now;
        } else if outgoing.transfer_id == transfer_id {
            // The follower has another snapshot, or has lost this one. The transfer starts again.
            self.outgoing.remove(from);
            raft.set_snapshot_in_transfer(from, EntryId::default());
        }
    }
}

impl Outgoing {
    /// Returns `true` if a chunk may be sent now.
    fn can_advance(&self, window: usize) -> bool {
        let can_encode = !self.encoder.is_done() && self.unacked.len() < window;
        !self.is_asking_offset && (self.sent_chunks < self.unacked.len() || can_encode)
    }

    /// Returns the next chunk, unless the follower has it already.
    fn advance(
        &mut self,
        chunk_bytes: usize,
        allowance: &mut Allowance,
    ) -> Result<Option<SnapshotChunk>, Corrupted> {
        match self.unacked.get(self.sent_chunks) {
            Some(encoded) => allowance.spend(encoded.len()),
            None if self.acked_bytes < self.reported_bytes => {
                self.acked_bytes += allowance.encode(&mut self.encoder, chunk_bytes)?.len() as u64;
                return Ok(None);
            }
            None => self.unacked.push_back(allowance.encode(&mut self.encoder, chunk_bytes)?),
        }
        let bytes_in_flight: u64 =
            self.unacked.iter().take(self.sent_chunks).map(|chunk| chunk.len() as u64).sum();
        let bytes = self.unacked.get(self.sent_chunks).cloned().unwrap_or_default();
        self.sent_chunks += 1;
        let done = self.encoder.is_done() && self.sent_chunks == self.unacked.len();
        Ok(Some(self.chunk(self.acked_bytes + bytes_in_flight, done, bytes)))
    }

    fn chunk(&self, offset: u64, done: bool, bytes: Bytes) -> SnapshotChunk {
        SnapshotChunk {
            // [`Raft::send_chunk`] adds the term, cluster id and configuration.
            term: self.term,
            log: ClusterId(0),
            configuration: EntryId::default(),
            last: self.encoder.last(),
            transfer_id: self.transfer_id,
            offset,
            done,
            bytes,
        }
    }

    /// Records that the follower has `offset` bytes. Returns `false` if no chunk continues from
    /// there.
    fn acknowledge_up_to(&mut self, offset: u64) -> bool {
        let mut end = self.acked_bytes;
        let mut arrived = 0;
        for chunk in &self.unacked {
            if end >= offset {
                break;
            }
            end += chunk.len() as u64;
            arrived += 1;
        }
        if end > offset || (end < offset && self.encoder.is_done()) {
            return false;
        }
        self.unacked.drain(..arrived);
        self.acked_bytes = end;
        self.reported_bytes = offset;
        self.sent_chunks = self.sent_chunks.saturating_sub(arrived);
        true
    }

    /// Returns `true` if a chunk or a question is not answered yet.
    fn awaits_answer(&self) -> bool {
        self.is_asking_offset || self.sent_chunks > 0
    }
}
