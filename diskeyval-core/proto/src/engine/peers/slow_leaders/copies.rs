//! Follows the copies that a leader sends: whether they advance, and whether they gain on the writes.
//!
//! If writes alone fill an uplink, a receiver gets no more than each follower. Then the copy is not the cause of the delays.

use crate::raft::{CopyProgress, Raft};
use crate::small::SmallMap;
use crate::types::{MAX_BATCH, NodeId};

/// A copy has to get so many bytes for each byte that is written.
const GAIN: u64 = 2;

/// A receiver confirms a whole chunk or append at a time, so it may have this much more than the leader knows.
const UNCONFIRMED: u64 = MAX_BATCH as u64;

/// The best news of all copies.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Advance {
    None,
    /// A copy advances, but does not gain on the writes.
    Outrun,
    Gaining,
}

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Copies {
    followers: SmallMap<NodeId, (CopyProgress, Shortfall)>,
    /// The chunks that all observers have got.
    observers: (u64, Shortfall),
    written: u64,
}

/// The bytes by which a receiver has lately missed [`GAIN`].
#[derive(Clone, Copy, Debug, Default, Hash)]
struct Shortfall(u64);

impl Shortfall {
    fn note(&mut self, written: u64, received: u64, has_moved: bool) -> Advance {
        // The limit forgets a burst after two chunks. One chunk must not be enough.
        self.0 = (self.0 + written * GAIN).saturating_sub(received).min(UNCONFIRMED * 3);
        match (has_moved, self.0 > UNCONFIRMED) {
            (false, _) => Advance::None,
            (true, true) => Advance::Outrun,
            (true, false) => Advance::Gaining,
        }
    }
}

impl Copies {
    /// Returns how the copies have advanced since the last call. `fed` counts the chunks for observers.
    pub(super) fn check(&mut self, raft: &Raft, fed: u64) -> Advance {
        let total = raft.log().total_taken_bytes();
        let written = total.saturating_sub(core::mem::replace(&mut self.written, total));
        let chunks = fed.saturating_sub(core::mem::replace(&mut self.observers.0, fed));
        let mut best = self.observers.1.note(written, chunks * UNCONFIRMED, chunks > 0);
        let known = core::mem::take(&mut self.followers);
        for (id, present) in raft.copies() {
            let mut shortfall = Shortfall::default();
            if let Some((before, former)) = known.get(id) {
                let of_log = raft.log().bytes_between(before.matched, present.matched) as u64;
                let received = of_log + present.received.saturating_sub(before.received);
                shortfall = *former;
                best = best.max(shortfall.note(written, received, *before != present));
            }
            self.followers.insert(id.clone(), (present, shortfall));
        }
        best
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Counts the checks, among 100, at which a copy gains. It gets a chunk at every eighth check; so many eighths of one are written meanwhile.
    fn gains(shortfall: &mut Shortfall, eighths_written: u64) -> usize {
        let received = |check: u64| if check % 8 == 7 { UNCONFIRMED } else { 0 };
        let written = UNCONFIRMED * eighths_written / 64;
        (0..100).filter(|check| shortfall.note(written, received(*check), true) == Advance::Gaining).count()
    }

    #[test]
    fn a_copy_gains_if_it_gets_twice_what_is_written() {
        assert_eq!([0, 4, 8].map(|written| gains(&mut Shortfall::default(), written)), [100, 100, 5]);
    }

    #[test]
    fn a_burst_is_forgotten_after_two_chunks() {
        let mut shortfall = Shortfall::default();
        assert_eq!([8000, 0].map(|written| gains(&mut shortfall, written)), [0, 85]);
        assert_eq!(shortfall.note(0, 0, false), Advance::None);
    }
}
