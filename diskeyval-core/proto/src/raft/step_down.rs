//! When a leader steps down by its own decision, so that another voter can lead.

use crate::mutants::mutate;
use crate::raft::common::Common;
use crate::raft::{Raft, Role, Transition};
use crate::types::{Instant, StepDown};

impl Common {
    /// Returns when a leader gives up on its busy disk. The only voter never does: no other node
    /// could lead, and reads need no disk.
    #[inline]
    pub(super) fn leader_gives_up_on_disk_at(&self) -> Option<Instant> {
        let stalls_at = self.patience.disk_stalls_at(self.busy_since())?;
        let has_other_voters = !self.is_alone();
        mutate!(has_other_voters, SoleVoterStepsDown => true);
        has_other_voters.then_some(stalls_at)
    }
}

impl Raft {
    /// Steps down or hands over if this node leads and must not go on. Returns the reason.
    #[inline]
    pub(super) fn step_down_if_needed(&mut self) -> Option<StepDown> {
        let Role::Leader(leader) = &mut self.role else { return None };
        let common = &mut self.common;
        let why = if leader.has_lost_its_quorum(common) {
            common.metrics.quorum_lost += 1;
            common.patience.on_quorum_lost(common.now);
            StepDown::QuorumLost(common.patience.timeout())
        } else if leader.is_stuck(common) {
            common.election.steps_aside = true;
            StepDown::Stuck
        } else if common.is_disk_stalled() && common.leader_gives_up_on_disk_at().is_some() {
            // A transfer needs a leader, and spares the others their election timeout.
            leader.tick_transfer(common);
            if leader.is_transferring_leadership() {
                return None;
            }
            let why = StepDown::DiskStalled(common.patience.timeout());
            if leader.hand_over_for_disk(common) {
                return Some(why);
            }
            why
        } else {
            return None;
        };
        common.record_lost_term();
        self.transition(Transition::Follow(self.common.term(), None));
        Some(why)
    }
}
