//! The addresses of a member: from the options of this node, and from the log.

use crate::types::Address;

/// Up to two addresses. Each one is used until a connection to it fails.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Dials {
    first: Option<Address>,
    second: Option<Address>,
    is_second_next: bool,
}

impl Dials {
    /// Creates the list. The configured address comes first, so that a whole cluster can be moved
    /// to new addresses.
    pub(super) fn to(listed: Option<&Address>, kept: Option<&Address>) -> Dials {
        let first = listed.or(kept).cloned();
        let second = kept.filter(|kept| Some(*kept) != first.as_ref()).cloned();
        Dials { first, second, is_second_next: false }
    }

    /// Updates the addresses, and continues with the one that is next.
    pub(super) fn renew(&mut self, listed: Option<&Address>, kept: Option<&Address>) {
        let next = self.next().cloned();
        *self = Dials::to(listed, kept);
        self.is_second_next = self.second.is_some() && self.second == next;
    }

    /// Makes an address the next one. Returns `true` if it was not.
    pub(super) fn prefer(&mut self, address: &Address) -> bool {
        let is_new = self.next() != Some(address);
        if is_new {
            *self = Dials::to(Some(address), self.next());
        }
        is_new
    }

    pub(super) fn next(&self) -> Option<&Address> {
        if self.is_second_next { self.second.as_ref() } else { self.first.as_ref() }
    }

    /// Notes a failed connection.
    pub(super) fn failed(&mut self) {
        self.is_second_next = !self.is_second_next && self.second.is_some();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(port: u16) -> Address {
        Address::new("localhost", port).expect("a good address")
    }

    #[test]
    fn both_addresses_are_tried_in_turn_and_the_configured_one_comes_first() {
        let mut dials = Dials::to(Some(&at(1)), Some(&at(2)));
        let mut tried = alloc::vec::Vec::new();
        for _ in 0..3 {
            tried.push(dials.next().cloned());
            dials.failed();
        }
        assert_eq!(tried, [Some(at(1)), Some(at(2)), Some(at(1))]);
        dials.renew(Some(&at(1)), Some(&at(2)));
        assert_eq!(dials.next(), Some(&at(2)), "it goes on where it was");
        dials.renew(None, Some(&at(3)));
        assert_eq!(dials.next(), Some(&at(3)));
        dials.failed();
        assert_eq!(dials.next(), Some(&at(3)), "there is no other");
        assert_eq!(Dials::to(None, None).next(), None);
    }
}
