//! When a leader steps down by its own decision, so that another voter can lead.

use core::fmt;
use core::time::Duration;

use crate::mutants::mutate;
use crate::raft::common::Common;
use crate::raft::{Raft, Role, Transition};
use crate::types::{Instant, millis};

/// The beginning of each text of a `StepDown`.
pub const STEPS_DOWN: &str = "steps down as leader";

/// Why a leader has stepped down. The times are its patience (the adaptive election timeout).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StepDown {
    /// No majority has answered (`leader/check_quorum.rs`).
    QuorumLost(Duration),
    /// The followers answer, but store nothing (`repair/room.rs`).
    Stuck,
    /// Its own disk has finished nothing.
    DiskStalled(Duration),
}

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
    /// Steps down if this node leads and must not go on. Returns the reason.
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
            StepDown::DiskStalled(common.patience.timeout())
        } else {
            return None;
        };
        common.record_lost_term();
        self.transition(Transition::Follow(self.common.term(), None));
        Some(why)
    }
}

impl fmt::Display for StepDown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{STEPS_DOWN}, since ")?;
        match *self {
            StepDown::QuorumLost(time) => {
                write!(
                    f,
                    "it has had no contact with a majority of the voters for {} ms",
                    millis(time)
                )
            }
            StepDown::Stuck => f.write_str(
                "the other voters answer, but store none of its entries: check their disks",
            ),
            StepDown::DiskStalled(time) => {
                write!(f, "its disk has finished nothing for {} ms: check the disk", millis(time))
            }
        }
    }
}
