//! Limits the bytes of snapshots that one turn of the engine sends, to all receivers together. The
//! rest waits for the next turn, which follows at once. So heartbeats and answers pass in between,
//! and the throughput is not limited.

use bytes::Bytes;

use crate::config::Settings;
use crate::kv::{Corrupted, Encoder};
use crate::types::{Instant, state_bytes};

/// The bytes of snapshots that the current turn may still send.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Allowance {
    /// The limit of one turn, which its last chunk may exceed.
    bytes_per_turn: usize,
    /// What the current turn may still send.
    bytes_left: usize,
    /// A chunk had to wait in this turn. Set by `may_send_or_defer`.
    has_deferred_work: bool,
}

impl Allowance {
    pub(crate) fn new(settings: &Settings) -> Allowance {
        let bytes_per_turn = settings.allowance();
        Allowance { bytes_per_turn, bytes_left: bytes_per_turn, has_deferred_work: false }
    }

    /// Restores the full allowance, at the beginning of a turn.
    #[inline]
    pub(crate) fn renew(&mut self) {
        self.bytes_left = self.bytes_per_turn;
        self.has_deferred_work = false;
    }

    /// Returns `true` if this turn may send another chunk, and otherwise makes the next turn due at
    /// once. Call it only if a chunk is ready to be sent.
    pub(crate) fn may_send_or_defer(&mut self) -> bool {
        if self.bytes_left == 0 {
            self.has_deferred_work = true;
        }
        self.bytes_left > 0
    }

    pub(crate) fn spend(&mut self, bytes: usize) {
        self.bytes_left = self.bytes_left.saturating_sub(bytes);
    }

    /// Encodes the next bytes of a state, and charges them to the allowance. A key costs time to
    /// encode even if it is short, so each is charged a fixed `OVERHEAD` on top of its bytes.
    pub(crate) fn encode(
        &mut self,
        encoder: &mut Encoder,
        max_bytes: usize,
    ) -> Result<Bytes, Corrupted> {
        let pairs_before = encoder.pairs_encoded();
        let bytes = encoder.next(max_bytes)?;
        self.spend(bytes.len() + (encoder.pairs_encoded() - pairs_before) * state_bytes::OVERHEAD);
        Ok(bytes)
    }

    /// Returns `now` if a chunk waits for the next turn.
    #[inline]
    pub(crate) fn deadline(&self, now: Instant) -> Option<Instant> {
        self.has_deferred_work.then_some(now)
    }
}
