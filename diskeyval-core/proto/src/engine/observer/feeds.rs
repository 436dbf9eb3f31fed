//! What a member sends to its observers: the entries that it has applied, or its state if the log no longer has them.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::engine::Engine;
use crate::kv::{Encoder, Machine};
use crate::raft::Raft;
use crate::snapshot::freeze;
use crate::transport::Queued;
use crate::types::entry::MAX_BATCH_ENTRIES;
use crate::types::{ConnId, Index};

/// The bytes of entries or of a snapshot in one message, unless one entry is larger.
const CHUNK: usize = 256 << 10;

/// The snapshots that are on their way to observers.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct Feeds(BTreeMap<ConnId, Encoder>);

impl Feeds {
    /// Returns what follows an entry, up to the last one that this node has applied.
    fn next_after(&mut self, conn: ConnId, after: Index, raft: &Raft, kv: &Machine) -> Option<Queued> {
        let missing = kv.applied().0.checked_sub(after.0).filter(|missing| *missing > 0)?;
        if after == Index(0) || after < raft.log().base().index {
            // A state that this node has installed meanwhile takes the place of the rest. The observer finds the mix malformed.
            self.0.insert(conn, Encoder::new(freeze(raft, kv)?));
            return Some(Queued::State(kv.applied()));
        }
        // A membership counts as 32 entries of a batch.
        let count = usize::try_from(missing).unwrap_or(usize::MAX).min(MAX_BATCH_ENTRIES / 32);
        let entries: Vec<Bytes> = raft.log().batch(after.next(), CHUNK).take(count).cloned().collect();
        (!entries.is_empty()).then(|| Queued::Entries(after.next(), entries))
    }

    /// Returns the next bytes of a snapshot, and whether these are the last. If the memory of the state is corrupted, the observer
    /// finds the snapshot incomplete, and asks another member.
    fn next_chunk(&mut self, conn: ConnId) -> (Bytes, bool) {
        let chunk =
            self.0.get_mut(&conn).and_then(|encoder| Some((encoder.next(CHUNK).ok()?, encoder.is_done())));
        let (bytes, done) = chunk.unwrap_or((Bytes::new(), true));
        if done {
            self.forget(conn);
        }
        (bytes, done)
    }

    pub(in crate::engine) fn forget(&mut self, conn: ConnId) {
        self.0.remove(&conn);
    }
}

impl Engine {
    /// Sends each observer of this member what was applied since the last turn.
    #[cold]
    pub(in crate::engine) fn feed_observers(&mut self) {
        let Engine { raft, state, transport, settings, feeds, .. } = self;
        let limit = settings.limits.log_bytes.max(settings.limits.buffer_bytes);
        let next = |conn, after| feeds.next_after(conn, after, raft, &state.kv);
        transport.feed_observers(next, (raft.leader(), raft.term()), limit);
        transport.send_states(|conn| feeds.next_chunk(conn));
    }
}
