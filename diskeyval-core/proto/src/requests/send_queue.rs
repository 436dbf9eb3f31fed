//! The writes that have to be sent to the leader, and the pause after a leader has rejected one.

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use core::time::Duration;

use crate::types::Instant;

/// Writes are identified by their numbers.
#[derive(Clone, Debug, Hash)]
pub(super) struct SendQueue {
    /// Those to be sent now, in order.
    pub(super) next: VecDeque<u64>,
    /// Those that a leader has rejected. They are sent again after a pause.
    pub(super) rejected: Vec<u64>,
    pause_until: Option<Instant>,
    pub(super) pause: Duration,
}

impl SendQueue {
    pub(super) fn new(pause: Duration) -> SendQueue {
        SendQueue { next: VecDeque::new(), rejected: Vec::new(), pause_until: None, pause }
    }

    /// Removes all writes. The caller adds those that have to be sent again.
    pub(super) fn clear(&mut self) {
        self.next.clear();
        self.rejected.clear();
    }

    /// There is another leader, which need not be spared.
    pub(super) fn end_pause(&mut self) {
        self.pause_until = None;
    }

    /// Lets the pause end now, if there is one.
    pub(super) fn shorten_pause(&mut self, now: Instant) {
        self.pause_until = self.pause_until.map(|_| now);
    }

    /// Sends a write again after a pause.
    pub(super) fn reject(&mut self, seq: u64, now: Instant) {
        self.rejected.push(seq);
        self.begin_pause(now);
    }

    pub(super) fn begin_pause(&mut self, now: Instant) {
        self.pause_until.get_or_insert(now + self.pause);
    }

    /// Returns when the pause is over, if there is one.
    pub(super) fn pause_until(&self) -> Option<Instant> {
        self.pause_until
    }

    /// Returns `true` if the pause ends now. Then the rejected writes are next.
    pub(super) fn resume(&mut self, now: Instant) -> bool {
        let is_over = self.pause_until.take_if(|until| now >= *until).is_some();
        if is_over {
            self.next.extend(self.rejected.drain(..));
        }
        is_over
    }

    /// Makes the rejected writes next, before the end of the pause.
    pub(super) fn resume_now(&mut self) {
        self.next.extend(self.rejected.drain(..));
    }

    /// Removes the first writes if they have ended: all with numbers below `floor`.
    pub(super) fn skip_below(&mut self, floor: u64) {
        while self.next.pop_front_if(|seq| *seq < floor).is_some() {}
    }
}
