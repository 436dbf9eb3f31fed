//! Writes of clients in the model of the store. A client numbers its writes in a session, which is
//! a lease. So the model keeps them with the lease, and they end together.

use std::collections::BTreeSet;

use diskeyval_core::{Batch, Command, Expect, OpResult, Outcome};
use diskeyval_proto::inspect::OfClient;

use super::{Sent, StoreModel, id_of};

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

impl StoreModel {
    /// Returns whether the entry that an outcome names has done just what a command does. An
    /// observer sends commands as batches.
    pub(crate) fn is_outcome_of(&self, command: &Command, outcome: &Outcome) -> bool {
        let (key, revision) = (command.key(), outcome.revision());
        let before = self
            .found_all(revision.saturating_sub(1), |other| other == key)
            .next()
            .map(|(_, found)| found);
        let (expected, change) = match command {
            Command::Set { value, .. } => (Outcome::Set { revision }, Some(Some(value))),
            Command::CompareAndSet { expect, value, .. } => {
                let is_as_expected = match expect {
                    Expect::Absent => before.is_none(),
                    Expect::Value(expected) => {
                        before.as_ref().is_some_and(|it| it.value == *expected)
                    }
                    Expect::Revision(expected) => {
                        before.as_ref().is_some_and(|it| it.revision == *expected)
                    }
                };
                match is_as_expected {
                    true => (Outcome::Swapped { revision }, Some(Some(value))),
                    false => (
                        Outcome::Mismatch {
                            revision,
                            actual: before.map_or_default(|it| it.revision),
                        },
                        None,
                    ),
                }
            }
            _ => (Outcome::Deleted { revision, found: before.is_some() }, before.map(|_| None)),
        };
        let changes = &self.changes[self.changes.partition_point(|it| it.revision < revision)..];
        let changes = changes
            .iter()
            .take_while(|it| it.revision == revision)
            .map(|it| (&it.key, it.value.as_ref()));
        let has_value = |sent: &Sent| id_of(sent) == id_of(&Sent::Command(command.clone()));
        *outcome == expected
            && changes.eq(change.map(|value| (key, value)))
            && self.decisions.get(&revision).is_some_and(|decision| has_value(&decision.sent))
    }

    /// Carries out a batch. Returns `None` if a client has sent it by another node before, or in a
    /// session that has ended.
    pub(super) fn execute_once(
        &mut self,
        client: Option<OfClient>,
        batch: &Batch,
    ) -> Option<Vec<OpResult>> {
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
