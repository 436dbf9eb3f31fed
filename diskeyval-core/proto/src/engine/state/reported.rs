//! The state that was last reported to the program, so that only changes are reported.

use crate::io::Event;
use crate::mutants::{Mutant, is};
use crate::types::{Index, NodeId, Term};

#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct Reported {
    /// The program wants events about changes.
    pub(in crate::engine) listening: bool,
    /// There were changes without events. The program still has to get a `Resync` instead.
    pub(in crate::engine) is_resync_due: bool,
    /// The program has been notified that this node is not admitted.
    pub(in crate::engine) not_admitted: bool,
    /// The leader and the term of the last `Event::Leader`.
    leader: (Option<NodeId>, Term),
}

impl Reported {
    /// Forgets all reports, because the node resets. The program keeps listening.
    pub(in crate::engine) fn restart(&mut self) {
        *self = Reported { listening: self.listening, ..Reported::default() };
    }

    /// Returns the leader and its term if they are not the last ones reported.
    #[inline]
    pub(in crate::engine) fn unreported_leader(
        &self,
        (leader, term): (Option<&NodeId>, Term),
    ) -> Option<(Option<NodeId>, Term)> {
        let (reported, reported_term) = &self.leader;
        let is_same_term = *reported_term == term || leader.is_none();
        (reported.as_ref() != leader || !is_same_term).then(|| (leader.cloned(), term))
    }

    /// Records a leader as reported, and returns the event for it.
    pub(in crate::engine) fn report_leader(
        &mut self,
        (leader, term): (Option<NodeId>, Term),
    ) -> Event {
        self.leader = (leader.clone(), term);
        Event::Leader { leader, term }
    }

    /// Returns one `Resync` instead of all unreported changes. The caller has checked that the
    /// state is complete.
    pub(in crate::engine) fn resync(&mut self, applied: Index) -> Option<Event> {
        let is_due = core::mem::take(&mut self.is_resync_due) && self.listening;
        if !is_due {
            return None;
        }
        if is(Mutant::NoResync) {
            return None;
        }
        Some(Event::Resync { revision: applied.0 })
    }
}
