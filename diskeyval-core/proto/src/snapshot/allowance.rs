//! How much of a state one turn may send, to all its receivers together. The rest waits for the next turn, which follows at once, so
//! heartbeats and answers pass in between, and the windows of far receivers still fill.

use bytes::Bytes;

use crate::kv::{Corrupted, Encoder};
use crate::types::{Instant, Settings, state_bytes};

#[derive(Clone, Debug, Hash)]
pub(crate) struct Allowance {
    /// In bytes. A key counts as much more as in the size of the state.
    each_turn: usize,
    left: usize,
    /// Work has waited in this turn.
    is_short: bool,
}

impl Allowance {
    pub(crate) fn new(settings: &Settings) -> Allowance {
        let each_turn = settings.allowance();
        Allowance { each_turn, left: each_turn, is_short: false }
    }

    #[inline]
    pub(crate) fn renew(&mut self) {
        self.left = self.each_turn;
        self.is_short = false;
    }

    /// Returns `true` if this turn may send another chunk. Ask only if one could be sent.
    pub(crate) fn has_room(&mut self) -> bool {
        if self.left == 0 {
            self.is_short = true;
        }
        self.left > 0
    }

    pub(crate) fn spend(&mut self, bytes: usize) {
        self.left = self.left.saturating_sub(bytes);
    }

    /// Returns the next bytes of a state, and spends their work.
    pub(crate) fn encode(&mut self, encoder: &mut Encoder, count: usize) -> Result<Bytes, Corrupted> {
        let before = encoder.pairs_made();
        let bytes = encoder.next(count)?;
        self.spend(bytes.len() + (encoder.pairs_made() - before) * state_bytes::OVERHEAD);
        Ok(bytes)
    }

    /// Returns when the next turn is due.
    #[inline]
    pub(crate) fn deadline(&self, now: Instant) -> Option<Instant> {
        self.is_short.then_some(now)
    }
}
