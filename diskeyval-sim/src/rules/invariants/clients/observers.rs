//! Observers serve a copy of the state, and write as clients of a member. All rules of the answers of a node hold for that copy.

use diskeyval_core::Event;

use super::Clients;
use crate::rules::invariants::findings::Findings;
use crate::rules::invariants::store::{Sent, Told};
use crate::trace::notes::name;

impl Clients {
    /// Returns up to which index the state has the log that a node served at the end of its last turn.
    pub(crate) fn served(&self, node: usize) -> u64 {
        self.lives[node].applied
    }

    /// Checks the state that a node serves, if it has a copy or has had one. Returns whether a snapshot may have replaced it.
    pub(crate) fn observes(
        &mut self,
        node: usize,
        (served, is_copy): (u64, bool),
        events: &[Event],
        findings: &mut Findings,
    ) -> bool {
        let (life, committed) = (&mut self.lives[node], self.store.applied());
        life.has_observed |= is_copy;
        if life.has_observed && !(life.applied..=committed).contains(&served) {
            let (node, before) = (name(node), life.applied);
            findings.broken("E7", || {
                format!(
                    "{node} serves the state at {served} after that at {before}; {committed} is committed"
                )
            });
        }
        let has_changes = events.iter().any(|event| matches!(event, Event::Change(_)));
        if is_copy && has_changes {
            // It has not skipped any change unless it has said so.
            life.next_change.get_or_insert(0);
        }
        // Only an event shows a snapshot, and a program that does not listen gets none.
        let is_resync = |event: &Event| matches!(event, Event::Resync { .. });
        is_copy && served > life.applied && (events.iter().any(is_resync) || life.next_change.is_none())
    }

    /// Returns whether an entry is a write that was sent by a client, with this result.
    pub(super) fn is_write_of_observer(&mut self, sent: &Sent, told: &Told) -> bool {
        let revision = told.revision();
        let is_right = match (sent, told) {
            (Sent::Command(command), Told::Command(outcome)) => self.store.is_outcome_of(command, outcome),
            _ => self
                .store
                .decision(revision)
                .is_some_and(|it| sent.is_logged_as(&it.sent) && it.outcome.is(told, revision)),
        };
        is_right && self.store.decision(revision).is_some_and(|it| it.is_of_client)
    }
}
