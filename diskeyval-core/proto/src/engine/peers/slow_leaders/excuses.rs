//! The reasons for which a slow leader stays.
//!
//! 1. Its priority is higher than that of every complaining voter.
//! 2. It is sending a snapshot. A snapshot fills the uplink of any leader, and would start again
//!    under the next one. While the snapshot advances, the leader sends a *notice* of that to all
//!    members.
//!
//! A snapshot that is slower than the writes may never end. So the leader sends no notice of such a
//! snapshot after a *severe* complaint: one whose round trip took a whole election timeout.
//!
//! A notice is queued after the snapshot itself, so it may not reach the member that gets the
//! snapshot. Therefore a member that is receiving a snapshot acts as if it had the notice. A member
//! that does not vote cannot tell whether a snapshot is on its way to it, and leaves the
//! replacement to the voters.
//!
//! None of this applies once a single voter complains that calls fail.

use core::time::Duration;

use super::snapshot_transfers::TransferProgress;
use super::{ReceivedComplaint, SlowLeaders};
use crate::engine::parts::Parts;
use crate::engine::peers::peer_facts::LAG_INTERVAL;
use crate::mutants::{Mutant, is, mutate};
use crate::transport::Urgency;
use crate::types::{NodeId, millis};

/// Election timeouts for which a severe complaint is remembered. Round trips under load vary
/// widely, so one quick round trip must not end it.
const SEVERE_COMPLAINT_TIMEOUTS: u32 = 20;

/// Election timeouts for which a notice of a snapshot transfer excuses the leader. The excuse lasts
/// that long, plus twice the interval between notices ([`LAG_INTERVAL`]).
const SNAPSHOT_NOTICE_TIMEOUTS: u32 = 20;

impl SlowLeaders {
    /// Returns `true` if the leader has one of the two excuses.
    pub(super) fn has_excuse(&self, node: &Parts<'_>, leader: &NodeId) -> bool {
        let leader_priority = node.raft.priority_of(leader);
        let is_preferred =
            self.complaints.keys().all(|id| node.raft.priority_of(id) < leader_priority);
        let sends_snapshot = self.round_trips.has_snapshot_transfer(node.now);
        !self.calls_fail() && (is_preferred || sends_snapshot)
    }

    /// Returns `true` if this node takes no step against the leader, since it may be about to get a
    /// snapshot.
    pub(super) fn leaves_replacement_to_voters(&self, node: &Parts<'_>) -> bool {
        let is_voter =
            node.raft.configuration().is_admitted_voter(&node.own.id, node.own.incarnation);
        let may_await_snapshot = !node.raft.is_leader() && !is_voter;
        mutate!(may_await_snapshot, LearnerBreaksOffItsCopy => false);
        may_await_snapshot && !self.calls_fail()
    }

    /// Returns `true` if any voter complains that calls fail.
    fn calls_fail(&self) -> bool {
        let calls_fail =
            self.complaints.values().any(|last| last.complaint.urgency == Urgency::CallsFail);
        mutate!(calls_fail, PreferredLeaderYields => true);
        calls_fail
    }

    /// Remembers a complaint for a while if it is severe.
    pub(super) fn record_if_severe(
        &mut self,
        received: ReceivedComplaint,
        election_timeout: Duration,
    ) {
        let now = received.received_at;
        if received.complaint.round_trip_ms >= millis(election_timeout) {
            self.severe_complaint_until = now + election_timeout * SEVERE_COMPLAINT_TIMEOUTS;
        }
    }

    /// Leader only: checks whether a snapshot transfer that excuses its slowness has advanced since
    /// the last call. If so, records that and returns `true`, and the caller notifies the members.
    /// `observer_chunks` is the total number of snapshot chunks sent to observers.
    pub(in crate::engine) fn renew_snapshot_excuse(
        &mut self,
        node: &mut Parts<'_>,
        observer_chunks: u64,
    ) -> bool {
        let progress = self.snapshot_transfers.sample(node.raft, observer_chunks);
        let has_severe_complaint = node.now < self.severe_complaint_until;
        let renews_excuse = match progress {
            // There is no transfer, or its receiver is stuck and takes no bytes.
            TransferProgress::None => false,
            // Such a transfer may never end, so it is an excuse only while no complaint is severe.
            TransferProgress::SlowerThanWrites => !has_severe_complaint,
            TransferProgress::FasterThanWrites => true,
        };
        mutate!(renews_excuse, OutrunCopyExcuses => progress != TransferProgress::None);
        mutate!(renews_excuse, StuckCopyExcuses => match progress {
            TransferProgress::None => node.raft.configuration().has_learners(),
            _ => renews_excuse,
        });
        if !renews_excuse || !node.raft.is_leader() {
            return false;
        }
        self.on_snapshot_transfer_progress(node);
        true
    }

    /// Records that a snapshot transfer of the leader has advanced, so that delays are expected for
    /// a while.
    pub(in crate::engine) fn on_snapshot_transfer_progress(&mut self, node: &mut Parts<'_>) {
        node.raft.expect_snapshot_transfer();
        if is(Mutant::CopyDeposesLeader) {
            return;
        }
        let valid_for =
            node.settings.election_timeout * SNAPSHOT_NOTICE_TIMEOUTS + LAG_INTERVAL * 2;
        self.round_trips.record_snapshot_transfer(node.now, valid_for);
    }
}
