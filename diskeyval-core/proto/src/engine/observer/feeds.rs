//! The member's side of observing. A *feed* is what a member sends to one of its observers: the
//! entries that it has applied, or a snapshot if its log no longer has them.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use crate::config::{Limits, Settings};
use crate::engine::peers::peer_facts::LAG_INTERVAL;
use crate::kv::{Encoder, Machine};
use crate::mutants::mutate;
use crate::raft::Raft;
use crate::snapshot::{Allowance, Frozen};
use crate::transport::{Queued, Transport};
use crate::types::entry::MAX_BATCH_ENTRIES;
use crate::types::{CloseReason, ConnId, Index, Instant};

/// The bytes of entries or of a snapshot in one message, unless one entry is larger.
const CHUNK_BYTES: usize = 256 << 10;

#[derive(Clone, Debug, Hash)]
pub(in crate::engine) struct Feeds {
    /// The snapshots that are on their way to observers.
    snapshots: BTreeMap<ConnId, Encoder>,
    /// Limits the bytes of snapshots that one turn encodes.
    pub(in crate::engine) allowance: Allowance,
    /// The observer that got the last snapshot chunk. The next turn begins after it.
    last_served: Option<ConnId>,
    /// The total number of snapshot chunks sent to observers.
    pub(in crate::engine) chunks: u64,
    /// When this member last knew a leader.
    had_leader_at: Option<Instant>,
    /// When this member last kept up with a leader.
    kept_up_at: Option<Instant>,
}

impl Feeds {
    pub(in crate::engine) fn new(settings: &Settings) -> Feeds {
        let allowance = Allowance::new(settings);
        Feeds {
            snapshots: BTreeMap::new(),
            allowance,
            last_served: None,
            chunks: 0,
            had_leader_at: None,
            kept_up_at: None,
        }
    }

    /// Records the state of this member, and returns `true` if it is fit to serve observers.
    /// `is_lagging` is what its leader reports; `None` without a leader. The time limits outlast a
    /// failover, and a lag that only one report shows.
    pub(in crate::engine) fn update_fitness(
        &mut self,
        is_lagging: Option<bool>,
        now: Instant,
        election_timeout: Duration,
    ) -> bool {
        if is_lagging.is_some() {
            self.had_leader_at = Some(now);
        }
        let keeps_up = is_lagging == Some(false);
        mutate!(keeps_up, LaggingMemberKeepsObservers => true);
        if keeps_up {
            self.kept_up_at = Some(now);
        }
        let is_within = |at: Option<Instant>, limit| at.is_some_and(|at| now.since(at) < limit);
        is_within(self.had_leader_at, election_timeout * 2)
            && is_within(self.kept_up_at, election_timeout * 2 + LAG_INTERVAL)
    }

    /// Returns what to send to an observer that has the log up to `after`: the next applied
    /// entries, or a snapshot, which this call begins.
    fn next_after(
        &mut self,
        conn: ConnId,
        after: Index,
        frozen: &mut Frozen,
        raft: &Raft,
        kv: &Machine,
    ) -> Option<Queued> {
        let missing = kv.applied().0.checked_sub(after.0).filter(|missing| *missing > 0)?;
        if after == Index(0) || after < raft.log().base().index {
            // A state that this node has installed meanwhile replaces the rest. The observer finds
            // the mix malformed.
            let encoder = Encoder::new(frozen.share(raft, kv)?);
            let last = encoder.last().index;
            self.snapshots.insert(conn, encoder);
            return Some(Queued::State(last));
        }
        // A membership counts as 32 entries of a batch.
        let count = usize::try_from(missing).unwrap_or(usize::MAX).min(MAX_BATCH_ENTRIES / 32);
        let entries: Vec<Bytes> =
            raft.log().batch(after.next(), CHUNK_BYTES).take(count).cloned().collect();
        (!entries.is_empty()).then(|| Queued::Entries(after.next(), entries))
    }

    /// Returns the next bytes of a snapshot, and whether these are the last; `None` if they have to
    /// wait for the next turn. If the memory of the state is corrupted, the observer finds the
    /// snapshot incomplete, and asks another member.
    fn next_chunk(&mut self, conn: ConnId) -> Option<(Bytes, bool)> {
        if !self.allowance.may_send_or_defer() {
            return None;
        }
        let encode = |encoder: &mut Encoder| {
            Some((self.allowance.encode(encoder, CHUNK_BYTES).ok()?, encoder.is_done()))
        };
        let (bytes, done) =
            self.snapshots.get_mut(&conn).and_then(encode).unwrap_or((Bytes::new(), true));
        if done {
            self.forget(conn);
        }
        self.last_served = Some(conn);
        self.chunks += 1;
        Some((bytes, done))
    }

    /// Returns `true` if any observer is receiving a snapshot.
    #[inline]
    pub(in crate::engine) fn has_transfers(&self) -> bool {
        !self.snapshots.is_empty()
    }

    /// Returns `true` if the observer on a connection is receiving a snapshot.
    pub(in crate::engine) fn has_transfer_to(&self, conn: ConnId) -> bool {
        self.snapshots.contains_key(&conn)
    }

    /// Drops the snapshot transfer on a connection, if there is one.
    pub(in crate::engine) fn forget(&mut self, conn: ConnId) {
        self.snapshots.remove(&conn);
    }

    /// Sends each observer of this member what was applied since the last turn.
    #[cold]
    pub(in crate::engine) fn send(
        &mut self,
        frozen: &mut Frozen,
        raft: &Raft,
        kv: &Machine,
        transport: &mut Transport,
        limits: &Limits,
    ) {
        let limit = limits.log_bytes.max(limits.buffer_bytes);
        let next = |conn, after| self.next_after(conn, after, frozen, raft, kv);
        transport.feed_observers(next, (raft.leader(), raft.term()), limit);
        for (conn, _) in
            self.snapshots.extract_if(.., |_, encoder| frozen.is_outdated(encoder.last()))
        {
            transport.close_client(conn, CloseReason::Replaced);
        }
        self.allowance.renew();
        transport.send_states(self.last_served, |conn| self.next_chunk(conn));
        self.snapshots.retain(|conn, _| transport.clients.is_observer(*conn));
    }
}
