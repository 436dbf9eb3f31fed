//! What the rules see of replicas that end: how long they have waited, whether another one is catching up, and their exits.

use diskeyval_core::{Index, Instant};

use super::World;
use crate::schedule::steps::HANDOVER;

impl World<'_> {
    /// A node takes a turn at this time of its clock.
    pub(super) fn see_wait(&mut self, node: usize, clock: Instant) {
        let this = &mut self.nodes[node];
        if this.replica.is_some()
            && this.is_ending
            && clock.since(*this.ending_since.get_or_insert(clock))
                >= self.fleet.overdue_after.unwrap_or(HANDOVER / 2)
        {
            self.conduct.replicas.allow_fewer_copies();
        }
    }

    /// A node has stopped by itself.
    pub(super) fn see_exit(&mut self, node: usize) {
        let this = &self.nodes[node];
        // Before the founding, and before it has read its directory, a node has no copy to hand over.
        let has_copy = this.opened && !this.has_damaged_disk && this.was_member && this.could_hand_over;
        if let Some(members) = self.latest_members()
            && has_copy
            && this.replica.is_some_and(|replica| self.is_temporary(replica))
        {
            self.judge(self.conduct.replicas.check_exit(members, &(self.id(node), this.incarnation)));
        }
    }

    /// The process of a node is asked to end.
    pub(super) fn see_request_to_end(&mut self, node: usize) {
        let this = &mut self.nodes[node];
        (this.is_ending, this.could_hand_over) = (true, this.opened && self.fleet.is_founded);
    }

    /// Notes whether a replica that stays lacks what was committed at the last look.
    pub(super) fn see_lags(&mut self) {
        let running = || self.nodes.iter().filter_map(|this| Some((this.is_ending, this.engine()?.vitals())));
        let (committed, at) = *self.fleet.lag;
        let lags = running().any(|(is_ending, vitals)| !is_ending && vitals.last.index < committed);
        let commit = running().map(|(_, vitals)| vitals.commit).max().unwrap_or(Index(0));
        *self.fleet.lag = (commit, if lags { at.max(self.now) } else { at });
    }

    /// Returns whether a successor may have made progress within the time of a handover. A temporary replica also waits for a successor
    /// whose disk hangs.
    pub(crate) fn may_prolong_handover(&self, node: usize) -> bool {
        let is_recent = |at| self.now < at + HANDOVER + self.setting.election_timeout * 4;
        let mut staying = self.nodes.iter().filter(|this| !this.is_ending && this.engine().is_some());
        let is_temporary = self.nodes[node].replica.is_some_and(|replica| self.is_temporary(replica));
        self.variants.discovery.is_some() && is_recent(self.fleet.lag.1)
            || is_temporary && staying.any(|this| self.now < this.disk.stalled_until() + HANDOVER / 2)
    }
}
