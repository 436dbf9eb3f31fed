//! Rule V6 while the members change: a leader that has no contact with a majority of the voters steps down,
//! whatever other nodes it has contact with. Time is measured by its own clock.

use diskeyval_core::{NodeId, RoleName};

use super::World;
use crate::trace::notes::name;
use crate::trace::observe::Violation;

impl World<'_, '_, '_> {
    /// Records contact with every node from which something has arrived by this turn, however long that was
    /// in transit.
    pub(super) fn record_contacts(&mut self, node: usize) {
        let this = &mut self.nodes[node];
        let (now, arrived) = (this.clock.reckon(self.now), core::mem::take(&mut this.arrived));
        for (from, heard) in this.last_contact.iter_mut().enumerate() {
            if arrived & (1 << from) != 0 {
                *heard = Some(now);
            }
        }
    }

    /// Checks the rule after a turn of a node. A leader steps down after one election timeout without
    /// contact; the check allows two, from when it began to lead.
    pub(super) fn must_have_a_quorum(&mut self, node: usize) {
        let limit = self.setting.election_timeout * 2;
        let this = &mut self.nodes[node];
        let now = this.clock.reckon(self.now);
        let leads = this.engine.as_ref().is_some_and(|engine| engine.vitals().role == RoleName::Leader);
        this.leads_since = this.leads_since.filter(|_| leads).or(leads.then_some(now));
        let this = &self.nodes[node];
        let has_led = this.leads_since.is_some_and(|since| now.since(since) >= limit);
        let Some(members) = this.members.as_ref().filter(|_| has_led && !this.forces_new_cluster) else {
            return;
        };
        let is_heard = |id: &NodeId| {
            let mut lives = this.last_contact.iter().enumerate().filter(|(from, _)| self.names[*from] == *id);
            *id == self.names[node]
                || lives.any(|(_, heard)| heard.is_some_and(|heard| now.since(heard) < limit))
        };
        // Until a change of the voters is committed, the incoming ones cannot make the leader step down.
        let voters = if members.outgoing.is_empty() { &members.seats } else { &members.outgoing };
        let heard = voters.iter().filter(|(id, _)| is_heard(id)).count();
        if heard <= voters.len() / 2 {
            let what = format!(
                "the leader {} has had contact with only {heard} of {} voters, itself included, for {limit:?}",
                name(node),
                voters.len()
            );
            self.blame(Violation { rule: "V6", what });
        }
    }
}
