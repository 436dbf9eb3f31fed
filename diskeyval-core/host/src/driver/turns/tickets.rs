//! Matches the answers of an engine with those who wait for them.

use std::collections::{BTreeMap, HashMap};
use std::mem;

use diskeyval_proto::Ticket;
use diskeyval_proto::internal::BuildIdHasher;

/// The receivers of outstanding answers, by ticket.
#[derive(Debug)]
pub struct Tickets<R> {
    pub(super) last: u64,
    pub(super) waiting: HashMap<u64, R, BuildIdHasher>,
}

impl<R> Tickets<R> {
    /// The ticket for requests of the driver itself. It is never issued.
    pub const OWN: Ticket = Ticket(0);

    /// Returns the ticket that is issued next.
    pub(super) fn next(&self) -> Ticket {
        Ticket(self.last + 1)
    }

    /// Issues a new ticket for a receiver.
    pub fn issue(&mut self, who: R) -> Ticket {
        self.last += 1;
        self.waiting.insert(self.last, who);
        Ticket(self.last)
    }

    /// Removes and returns the receiver of an answer.
    pub fn redeem(&mut self, ticket: Ticket) -> Option<R> {
        self.waiting.remove(&ticket.0)
    }

    /// Removes and returns some receivers, in the order of their tickets.
    pub(super) fn extract_if(&mut self, is_wanted: impl Fn(&R) -> bool) -> impl Iterator<Item = R> {
        let wanted: BTreeMap<u64, R> = self.waiting.extract_if(|_, who| is_wanted(who)).collect();
        wanted.into_values()
    }

    /// Removes and returns all receivers, in no order.
    pub fn all(&mut self) -> impl Iterator<Item = R> + use<R> {
        mem::take(&mut self.waiting).into_values()
    }
}

impl<R> Default for Tickets<R> {
    fn default() -> Tickets<R> {
        Tickets { last: 0, waiting: HashMap::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ticket_is_redeemed_once() {
        let mut tickets = Tickets::default();
        let (a, b) = (tickets.issue("a"), tickets.issue("b"));
        assert_ne!(a, b);
        assert_ne!(a, Tickets::<&str>::OWN);
        assert_eq!((tickets.redeem(b), tickets.redeem(b)), (Some("b"), None));
        assert!(tickets.all().eq(["a"]));
        assert_eq!(tickets.redeem(a), None);
    }
}
