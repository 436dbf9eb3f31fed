//! Reads that the threads of a program answer themselves, between two turns of the engine.
//!
//! A driver takes a [`Reader`] after a turn, before it passes on any answer or event, and withdraws the reader before the next turn.
//! So a reader always has the present state, and its lease ends before the node sends `TimeoutNow` or a vote. Nothing shares the keys
//! during a turn, so writes copy nothing.

use super::{Engine, Phase};
use crate::io::Read;
use crate::kv::Keys;
use crate::mutants::{Mutant, is};
use crate::types::{Instant, Versioned};

/// The keys of a node, valid until its next turn.
#[derive(Clone, Debug)]
pub struct Reader {
    keys: Keys,
    max_key: usize,
    /// No other node can lead before this time.
    lease_until: Option<Instant>,
}

impl Reader {
    /// Returns the value of a key, or `None` if only the engine can answer. `now` reads the clock of the engine.
    #[inline]
    pub fn get(&self, key: &[u8], read: Read, now: impl FnOnce() -> Instant) -> Option<Option<Versioned>> {
        let is_allowed = match read {
            Read::Local => true,
            Read::Lease => {
                self.lease_until.is_some_and(|until| now() < until || is(Mutant::ReaderOutlivesLease))
            }
            Read::Linearizable => false,
        };
        (is_allowed && key.len() <= self.max_key).then(|| self.keys.get(key).cloned())
    }
}

impl Engine {
    /// Returns the keys, unless this node is opening or would refuse a read.
    pub(crate) fn reader(&self) -> Option<Reader> {
        let serves = matches!(self.phase, Phase::Running) && self.autopilot.handover.is_none();
        (serves && self.disk.opening.is_none()).then(|| Reader {
            keys: self.state.kv.shared_keys(),
            max_key: self.settings.limits.max_key,
            lease_until: self.raft.lease_until().filter(|_| self.state.kv.applied() >= self.raft.commit()),
        })
    }
}
