//! Guarantees at compile time that nothing is promised before it is durable.
//!
//! A store returns a [`Receipt`] for each write. A message that depends on the write (a vote, an
//! acknowledgement) is wrapped by [`Receipt::promise`]. Only a [`Durable`] witness unwraps it, and
//! only a store's [`Ledger`] creates one, when a sync has completed.
//!
//! ```
//! use diskeyval_proto::gate::{Gate, Ledger};
//!
//! let mut ledger = Ledger::default();
//! let mut gate = Gate::default();
//! let receipt = ledger.record();
//! gate.hold(receipt.promise("my vote is yours"));
//! assert_eq!(gate.release(&ledger.synced(ledger.last())), ["my vote is yours"]);
//! ```
//!
//! Wrong uses do not compile. A wrapped message cannot be accessed:
//!
//! ```compile_fail,E0616
//! # use diskeyval_proto::gate::{Gate, Ledger};
//! let sealed = Ledger::default().record().promise("too early");
//! let spoken: &str = sealed.claim;
//! ```
//!
//! A message that is not wrapped cannot be held by the gate:
//!
//! ```compile_fail,E0308
//! # use diskeyval_proto::gate::Gate;
//! let mut gate = Gate::default();
//! gate.hold("a claim without a receipt");
//! ```
//!
//! Neither a receipt nor a witness can be created elsewhere:
//!
//! ```compile_fail,E0423
//! # use diskeyval_proto::gate::Durable;
//! let durable = Durable(7);
//! ```
//!
//! ```compile_fail,E0423
//! # use diskeyval_proto::gate::Receipt;
//! let receipt = Receipt(7);
//! ```

use alloc::collections::VecDeque;
use alloc::vec::Vec;

/// Proves that the store has accepted a write, which may not be durable yet.
#[must_use]
#[derive(Clone, Debug, Hash)]
pub struct Receipt(u64);

impl Receipt {
    /// Wraps a message until the write of this receipt is durable.
    pub fn promise<T>(&self, claim: T) -> Promised<T> {
        Promised { after: self.0, claim }
    }

    /// Returns the receipt for both writes, which is that of the later one.
    pub fn and(&self, other: &Receipt) -> Receipt {
        Receipt(self.0.max(other.0))
    }
}

/// A message that cannot be accessed yet.
#[must_use]
#[derive(Clone, Debug, Hash)]
pub struct Promised<T> {
    after: u64,
    claim: T,
}

/// Proves that every write up to some number is durable.
#[derive(Debug)]
pub struct Durable(u64);

impl Durable {
    /// Returns whether a write is durable.
    pub fn covers(&self, receipt: &Receipt) -> bool {
        receipt.0 <= self.0
    }
}

/// Numbers the writes of one store. Numbers are never reused, so two writes of the same entry are
/// distinct.
#[derive(Clone, Debug, Default, Hash)]
pub struct Ledger {
    last: u64,
}

impl Ledger {
    /// Records that the store has accepted a write.
    pub fn record(&mut self) -> Receipt {
        self.last += 1;
        Receipt(self.last)
    }

    /// Returns the receipt for everything from before the first write.
    pub fn opened(&self) -> Receipt {
        Receipt(0)
    }

    /// Returns the number of the last write, counted from 1.
    pub fn last(&self) -> u64 {
        self.last
    }

    /// Returns the witness for all writes up to a number. The store calls this when a sync has
    /// completed.
    pub fn synced(&self, up_to: u64) -> Durable {
        Durable(up_to.min(self.last))
    }
}

/// Holds messages until the writes that they depend on are durable.
#[derive(Clone, Debug, Hash)]
pub struct Gate<T> {
    held: VecDeque<Promised<T>>,
}

impl<T> Default for Gate<T> {
    fn default() -> Gate<T> {
        Gate { held: VecDeque::new() }
    }
}

impl<T> Gate<T> {
    /// Adds a message.
    pub fn hold(&mut self, promised: Promised<T>) {
        // Ordered by write, not by arrival: a message that depends on an old vote does not wait for
        // a new entry.
        if self.held.back().is_none_or(|last| last.after <= promised.after) {
            return self.held.push_back(promised);
        }
        let place = self.held.partition_point(|held| held.after <= promised.after);
        self.held.insert(place, promised);
    }

    /// Returns every message whose write is durable, ordered by write.
    pub fn release(&mut self, durable: &Durable) -> Vec<T> {
        core::iter::from_fn(|| self.release_next(durable)).collect()
    }

    /// Returns the first message whose write is durable.
    pub fn release_next(&mut self, durable: &Durable) -> Option<T> {
        self.held.front().filter(|held| held.after <= durable.0)?;
        self.held.pop_front().map(|held| held.claim)
    }

    /// Returns whether no message is held.
    pub fn is_empty(&self) -> bool {
        self.held.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_waits_for_exactly_its_write() {
        let mut ledger = Ledger::default();
        let mut gate = Gate::default();
        let ballot = ledger.record();
        let early = ledger.synced(1);
        let entry = ledger.record();
        gate.hold(entry.promise("I have the entry"));
        gate.hold(ballot.promise("you have my vote"));
        assert_eq!(
            gate.release(&early),
            ["you have my vote"],
            "a later write does not hold it back"
        );
        assert!(gate.release(&early).is_empty(), "the entry is not durable yet");
        assert_eq!(gate.release(&ledger.synced(ledger.last())), ["I have the entry"]);
        assert!(gate.is_empty());
    }
}
