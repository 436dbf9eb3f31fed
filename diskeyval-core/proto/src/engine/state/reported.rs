//! The state that was last reported to the program, so that only changes are reported.

use crate::io::Event;
use crate::mutants::{Mutant, is};
use crate::types::{Index, NodeId, Term};

#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct Reported {
    /// The program wants events about changes.
    pub(in crate::engine) listening: bool,
    /// There were changes without events. The program still has to get a `Resync` instead.
    pub(in crate::engine) resync_pending: bool,
    pub(in crate::engine) not_admitted: bool,
    leader: (Option<NodeId>, Term),
}

impl Reported {
    /// The node begins again, with another state.
    pub(in crate::engine) fn restart(&mut self) {
        *self = Reported { listening: self.listening, ..Reported::default() };
    }

    /// Returns the leader and its term if they are not the last ones reported.
    #[inline]
    pub(in crate::engine) fn other_leader(
        &self,
        (leader, term): (Option<&NodeId>, Term),
    ) -> Option<(Option<NodeId>, Term)> {
        let (reported, reported_term) = &self.leader;
        let is_same_term = *reported_term == term || leader.is_none();
        (reported.as_ref() != leader || !is_same_term).then(|| (leader.cloned(), term))
    }

    pub(in crate::engine) fn report_leader(&mut self, (leader, term): (Option<NodeId>, Term)) -> Event {
        self.leader = (leader.clone(), term);
        Event::Leader { leader, term }
    }

    /// Returns one `Resync` in place of all changes before. The state is complete.
    pub(in crate::engine) fn resync(&mut self, applied: Index) -> Option<Event> {
        let is_due = core::mem::take(&mut self.resync_pending) && self.listening;
        if !is_due {
            return None;
        }
        if is(Mutant::NoResync) {
            return None;
        }
        Some(Event::Resync { revision: applied.0 })
    }
}
