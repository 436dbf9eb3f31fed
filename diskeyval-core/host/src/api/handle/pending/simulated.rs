//! How the simulator follows a request from its caller to its answer.

use std::sync::Arc;

use diskeyval_proto::Ticket;

use super::{Promise, Slot, State};

/// Shows whether the [`Pending`](super::Pending) of a request was dropped.
pub(crate) struct DropWatch(Option<Arc<Slot>>);

impl DropWatch {
    pub(crate) fn is_dropped(&self) -> bool {
        self.0.as_ref().is_some_and(|slot| matches!(*slot.lock(), State::Dropped))
    }
}

impl Promise {
    /// Creates a promise whose answer only the simulator takes.
    pub(crate) fn detached(ticket: Option<Ticket>) -> Promise {
        let mut promise = Promise::of(None);
        promise.ticket = ticket;
        promise
    }

    pub(crate) fn is_detached(&self) -> bool {
        self.slot.is_none()
    }

    /// Returns `true` if the answer goes to a task, and not to a function that the driver calls.
    pub(crate) fn is_awaited(&self) -> bool {
        self.slot.as_ref().is_some_and(|slot| matches!(*slot.lock(), State::Open { .. }))
    }

    /// Copies such a promise.
    pub(crate) fn copy(&self) -> Promise {
        assert!(self.is_detached(), "the request of a task cannot be copied");
        Promise::detached(self.ticket)
    }

    pub(crate) fn ticket(&self) -> Option<Ticket> {
        self.ticket
    }

    /// Gives the request of a task its ticket.
    pub(crate) fn follow(&mut self, ticket: Ticket) -> DropWatch {
        self.ticket = Some(ticket);
        DropWatch(self.slot.clone())
    }
}
