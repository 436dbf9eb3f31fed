//! How much of a state one turn may send, to all its receivers together. The rest waits for the next turn, which follows at once, so
//! heartbeats and answers pass in between, and the windows of far receivers still fill.

use bytes::Bytes;

use crate::kv::{Corrupted, Encoder};
use crate::types::{Instant, Settings, state_bytes};

#[derive(Clone, Debug, Hash)]
pub(crate) struct Allowance {
    /// In bytes. A key counts as much more as in the size of the state.
    bytes_per_turn: usize,
    bytes_left: usize,
    /// Work has waited in this turn.
    has_deferred_work: bool,
}

impl Allowance {
    pub(crate) fn new(settings: &Settings) -> Allowance {
        let bytes_per_turn = settings.allowance();
        Allowance { bytes_per_turn, bytes_left: bytes_per_turn, has_deferred_work: false }
    }

    #[inline]
    pub(crate) fn renew(&mut self) {
        self.bytes_left = self.bytes_per_turn;
        self.has_deferred_work = false;
    }

    /// Returns `true` if this turn may send another chunk. Ask only if one could be sent.
    pub(crate) fn has_room(&mut self) -> bool {
        if self.bytes_left == 0 {
            self.has_deferred_work = true;
        }
        self.bytes_left > 0
    }

    pub(crate) fn spend(&mut self, bytes: usize) {
        self.bytes_left = self.bytes_left.saturating_sub(bytes);
    }

    /// Returns the next bytes of a state, and spends their work.
    pub(crate) fn encode(&mut self, encoder: &mut Encoder, max_bytes: usize) -> Result<Bytes, Corrupted> {
        let pairs_before = encoder.pairs_made();
        let bytes = encoder.next(max_bytes)?;
        self.spend(bytes.len() + (encoder.pairs_made() - pairs_before) * state_bytes::OVERHEAD);
        Ok(bytes)
    }

    /// Returns when the next turn is due.
    #[inline]
    pub(crate) fn deadline(&self, now: Instant) -> Option<Instant> {
        self.has_deferred_work.then_some(now)
    }
}
