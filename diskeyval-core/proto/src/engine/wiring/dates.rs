//! Connects the calendar (`state/dates.rs`) to consensus, messages and writes.

use crate::engine::Engine;
use crate::engine::state::dates::{Dates, Parts};
use crate::types::NodeId;

impl Engine {
    /// Returns the calendar, and the parts that it needs.
    pub(in crate::engine) fn dates(&mut self) -> (&mut Dates, Parts<'_>) {
        let Engine { now, own, settings, raft, transport, state, .. } = self;
        let (kv, clock) = (&state.kv, &mut state.clock);
        (&mut state.dates, Parts { now: *now, id: &own.id, settings, raft, transport, kv, clock })
    }

    /// Lets a leader keep its calendar. Returns `true` if that has appended an entry, or has let
    /// batches go on.
    #[inline(always)]
    pub(in crate::engine) fn keep_calendar(&mut self) -> bool {
        self.state.dates.has_work(self.now, &self.raft) && self.work_on_calendar()
    }

    #[cold]
    fn work_on_calendar(&mut self) -> bool {
        let last = self.raft.log().last();
        let was_waiting = !self.state.dates.allows_batch(self.now, &self.raft);
        let (dates, mut node) = self.dates();
        dates.keep(&mut node, false);
        let goes_on = was_waiting && self.state.dates.allows_batch(self.now, &self.raft);
        if goes_on {
            self.requests.leader_is_established();
        }
        goes_on || last != self.raft.log().last()
    }

    /// Returns `true` if a batch may get its stamp now. The calendar is written first if it is due.
    #[inline]
    pub(super) fn calendar_allows_batch(&mut self) -> bool {
        if self.state.dates.has_work(self.now, &self.raft) {
            let (dates, mut node) = self.dates();
            dates.keep(&mut node, true);
        }
        self.state.dates.allows_batch(self.now, &self.raft)
    }

    /// Asks a peer that has linked for its date, if this node leads.
    pub(super) fn ask_for_date(&mut self, peer: &NodeId) {
        let (dates, mut node) = self.dates();
        dates.on_link_up(peer, &mut node);
    }
}
