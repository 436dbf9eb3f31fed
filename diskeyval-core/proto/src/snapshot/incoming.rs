//! A snapshot that a leader is sending to this node. All its chunks come from one leader in one
//! term, belong to one snapshot, and are contiguous.

use crate::kv::{Decoder, Snapshot};
use crate::mutants::{Mutant, is, mutate};
use crate::raft::{Raft, SnapshotChunk};
use crate::types::{CloseReason, EntryId, NodeId, Term};

#[derive(Clone, Debug, Hash)]
pub(super) struct Incoming {
    from: NodeId,
    term: Term,
    /// The last entry that the snapshot includes.
    pub(super) last: EntryId,
    /// The bytes received so far, and so the offset of the next chunk.
    offset: u64,
    /// `None` once all bytes were received.
    decoder: Option<Decoder>,
}

impl Incoming {
    fn new(from: &NodeId, chunk: &SnapshotChunk) -> Incoming {
        let decoder = Some(Decoder::default());
        Incoming { from: from.clone(), term: chunk.term, last: chunk.last, offset: 0, decoder }
    }

    /// Returns the bytes received so far; `None` once the snapshot is complete.
    pub(super) fn received_bytes(&self) -> Option<u64> {
        self.decoder.as_ref().map(|_| self.offset)
    }

    /// Returns `true` if a chunk belongs to this snapshot, sender and term.
    fn matches(&self, from: &NodeId, chunk: &SnapshotChunk) -> bool {
        self.from == *from && self.term == chunk.term && self.last == chunk.last
    }
}

/// Handles a chunk. Returns the snapshot once it is complete and verified.
pub(super) fn receive_chunk(
    incoming: &mut Option<Incoming>,
    from: &NodeId,
    chunk: &SnapshotChunk,
    raft: &mut Raft,
) -> Result<Option<Snapshot>, CloseReason> {
    if raft.skip_snapshot_if_held(chunk.last) {
        return Ok(None);
    }
    if let Some(other) = incoming
        && !other.matches(from, chunk)
        && other.offset > 0
        && is(Mutant::ChunksMixed)
    {
        other.from = from.clone();
        other.term = chunk.term;
        other.last = chunk.last;
    }
    let is_known_snapshot = incoming.as_ref().is_some_and(|incoming| incoming.matches(from, chunk));
    if !is_known_snapshot && chunk.offset == 0 {
        *incoming = Some(Incoming::new(from, chunk));
    }
    let mut complete = None;
    let (last, offset) = match incoming.as_mut().filter(|incoming| incoming.matches(from, chunk)) {
        Some(partial) => {
            if partial.offset == chunk.offset
                && let Some(decoder) = &mut partial.decoder
            {
                if decoder.push(&chunk.bytes).is_err() {
                    *incoming = None;
                    return Err(CloseReason::Malformed);
                }
                partial.offset += chunk.bytes.len() as u64;
                if chunk.done {
                    complete = partial.decoder.take();
                }
            }
            (partial.last, partial.offset)
        }
        // This chunk does not continue any partial snapshot.
        None => (EntryId::default(), 0),
    };
    raft.acknowledge_chunk(from, chunk.transfer_id, last, offset);
    let Some(decoder) = complete else { return Ok(None) };
    let fits = |snapshot: &Snapshot| {
        let fits = snapshot.last == chunk.last && snapshot.genesis.cluster == chunk.log;
        mutate!(fits, ChunksMixed => true);
        fits
    };
    let snapshot = decoder.finish().ok().filter(fits);
    if snapshot.is_none() {
        *incoming = None;
        return Err(CloseReason::Malformed);
    }
    Ok(snapshot)
}
