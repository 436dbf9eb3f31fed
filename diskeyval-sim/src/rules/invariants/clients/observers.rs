//! Observers write as clients of a member.

use super::Clients;
use crate::rules::invariants::store::{Sent, WriteResult};

impl Clients {
    pub(crate) fn observes(&mut self, node: usize, is_observer: bool) {
        self.process_runs[node].has_observed |= is_observer;
    }

    /// Returns whether an entry is a write that was sent by a client, with this result.
    pub(super) fn is_write_of_observer(&mut self, sent: &Sent, answered: &WriteResult) -> bool {
        let revision = answered.revision();
        let is_right = match (sent, answered) {
            (Sent::Command(command), WriteResult::Command(outcome)) => {
                self.store.is_outcome_of(command, outcome)
            }
            _ => self
                .store
                .decision(revision)
                .is_some_and(|it| sent.is_logged_as(&it.sent) && it.outcome.is(answered, revision)),
        };
        is_right && self.store.decision(revision).is_some_and(|it| it.is_of_client)
    }
}
