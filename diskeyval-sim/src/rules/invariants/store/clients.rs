//! Writes of clients in the model of the store. A client numbers its writes in a session, which is a lease. So the model keeps
//! them with the lease, and they end together.

use std::collections::BTreeSet;

use diskeyval_core::inspect::OfClient;
use diskeyval_core::{Batch, OpResult};

use super::Store;

/// The largest difference between the number of a write and the low-water mark of its session.
const WINDOW: u64 = 8192;

/// The writes of a session that have taken effect, from the low-water mark on.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Written {
    floor: u64,
    numbers: BTreeSet<u64>,
}

impl Written {
    /// Returns whether a write is new. It declares all numbers below `floor` as ended.
    fn is_new(&mut self, seq: u64, floor: u64) -> bool {
        self.floor = self.floor.max(floor.min(seq));
        self.numbers = self.numbers.split_off(&self.floor);
        seq >= self.floor && seq - self.floor < WINDOW && !self.numbers.contains(&seq)
    }
}

impl Store {
    /// Carries out a batch. Returns `None` if a client has sent it by another node before, or in a session that has ended.
    pub(super) fn execute_once(&mut self, client: Option<OfClient>, batch: &Batch) -> Option<Vec<OpResult>> {
        let key = client.map(|client| client.key);
        let Some((session, seq, floor)) = client.and_then(|client| client.number) else {
            return Some(self.execute_batch(batch, key));
        };
        if !self.expiries.lease(session, key)?.written.is_new(seq, floor) {
            return None;
        }
        let results = self.execute_batch(batch, key);
        // Unless the batch has ended the session.
        if let Some(lease) = self.expiries.lease(session, key) {
            lease.written.numbers.insert(seq);
        }
        Some(results)
    }
}
