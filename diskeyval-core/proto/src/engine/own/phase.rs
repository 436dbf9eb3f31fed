//! What the process of a node does. Each phase owns the data that only it needs.

use alloc::boxed::Box;
use alloc::vec::Vec;

use crate::engine::disk::damaged::NextIncarnation;
use crate::engine::disk::opening::Opener;
use crate::fleet::handover::Handover;
use crate::types::{Asker, Damage, Fault, Instant};

#[derive(Clone, Debug, Hash)]
pub(in crate::engine) enum Phase {
    /// The node reads its directory, and accepts no connections. A node without a directory skips
    /// this phase.
    Opening(Box<Opener>),
    /// The normal phase, also while the node waits for a cluster or for its admission.
    Serving,
    /// The node refuses its program, and waits until the cluster can do without it. It still votes,
    /// leads, answers local reads, and serves remote clients and observers.
    HandingOver(Box<Ending>),
    /// Leadership is being transferred and the log is being sealed. Then the node stops.
    Stopping {
        /// The requests to stop, which are answered then.
        stop_requests: Vec<Asker>,
        /// When the node stops without waiting any longer.
        give_up_at: Instant,
    },
    /// The node has stopped on request.
    Stopped,
    /// The node has stopped after a fault that endangers its guarantees.
    Halted(Fault),
    /// The node has damaged files and does not take part in the cluster until it may reset its
    /// storage.
    Damaged(Damage, Box<NextIncarnation>),
}

/// A handover in progress.
#[derive(Clone, Debug, Hash)]
pub(in crate::engine) struct Ending {
    /// The other voters that were ending when their links closed.
    pub(in crate::engine) ended_voters: Vec<crate::types::NodeId>,
    pub(in crate::engine) handover: Handover,
    /// The requests to stop.
    pub(in crate::engine) stop_requests: Vec<Asker>,
    /// Until when the handover waits for the leases of the program to end.
    pub(in crate::engine) leases_end_by: Instant,
}

impl Phase {
    /// Returns `true` if `next` may follow this phase.
    pub(in crate::engine) fn leads_to(&self, next: &Phase) -> bool {
        use Phase::{Damaged, Halted, HandingOver, Opening, Serving, Stopped, Stopping};
        match self {
            Opening(_) => matches!(next, Serving | Damaged(..) | Stopped | Halted(_)),
            // After a reset, the node opens its directory again.
            Serving => matches!(next, HandingOver(_) | Stopping { .. } | Opening(_) | Halted(_)),
            HandingOver(_) => matches!(next, Stopping { .. } | Halted(_)),
            Stopping { .. } => matches!(next, Stopped | Halted(_)),
            Damaged(..) => matches!(next, Opening(_) | Stopped | Halted(_)),
            Halted(_) => matches!(next, Stopped),
            // The disk may fail in the last turn.
            Stopped => matches!(next, Halted(_)),
        }
    }

    /// Returns `true` if the node has its log, and has not begun to stop.
    #[inline]
    pub(in crate::engine) fn takes_part(&self) -> bool {
        matches!(self, Phase::Serving | Phase::HandingOver(_))
    }

    /// Returns `true` if the node was asked to end.
    pub(in crate::engine) fn is_ending(&self) -> bool {
        matches!(self, Phase::HandingOver(_) | Phase::Stopping { .. } | Phase::Stopped)
    }

    #[inline]
    pub(in crate::engine) fn is_damaged(&self) -> bool {
        matches!(self, Phase::Damaged(..))
    }

    #[inline]
    pub(in crate::engine) fn is_opening(&self) -> bool {
        matches!(self, Phase::Opening(_))
    }

    /// Returns `true` if the node cannot start for lack of room on its disk.
    pub(in crate::engine) fn lacks_room(&self) -> bool {
        matches!(self, Phase::Opening(opener) if opener.opening.lacks_room())
    }

    #[inline]
    pub(in crate::engine) fn handover(&self) -> Option<&Ending> {
        if let Phase::HandingOver(ending) = self { Some(ending) } else { None }
    }

    /// Returns the requests to stop that wait in this phase.
    pub(in crate::engine) fn into_stop_requests(self) -> Vec<Asker> {
        match self {
            Phase::HandingOver(ending) => ending.stop_requests,
            Phase::Stopping { stop_requests, .. } => stop_requests,
            Phase::Opening(_)
            | Phase::Serving
            | Phase::Stopped
            | Phase::Halted(_)
            | Phase::Damaged(..) => Vec::new(),
        }
    }
}
