//! A follower's side of a complaint: it sends echo requests, lets `round_trips.rs` judge their
//! times, and complains.

use core::time::Duration;

use super::SlowLeaders;
use crate::engine::parts::Parts;
use crate::transport::{Complaint, Service, Transport};
use crate::types::{Instant, NodeId};

/// Election timeouts after which a node that could not replace the leader checks again whether it
/// could.
const RECHECK_TIMEOUTS: u32 = 10;

impl SlowLeaders {
    /// Returns when [`measure_round_trips`](Self::measure_round_trips) is due.
    #[inline]
    pub(in crate::engine) fn deadline(&self) -> Option<Instant> {
        self.next_measurement_at
    }

    /// Forgets the round trips to a peer whose link has closed or was replaced.
    pub(in crate::engine) fn link_down(&mut self, peer: &NodeId) {
        self.round_trips.link_down(peer);
    }

    /// Begins a round trip to a linked peer, unless one is under way.
    pub(in crate::engine) fn request_echo(
        &mut self,
        transport: &mut Transport,
        peer: &NodeId,
        now: Instant,
    ) {
        if !self.round_trips.awaits_echo(peer)
            && transport.send_service(peer, Service::EchoRequest, &[])
        {
            self.round_trips.begin(peer, now);
        }
    }

    /// Ends the round trip to a peer that has answered an echo request, and returns its time.
    pub(in crate::engine) fn on_echo(&mut self, from: &NodeId, now: Instant) -> Option<Duration> {
        self.round_trips.end(from, now)
    }

    /// Follower only: judges the last round trips, begins the next ones, and
    /// complains if the leader is slow.
    #[cold]
    pub(in crate::engine) fn measure_round_trips(&mut self, node: &mut Parts<'_>) {
        let is_receiving_snapshot = node.snapshots.received_bytes().is_some();
        if is_receiving_snapshot {
            // The leader's notice of this snapshot may be queued after the snapshot itself.
            self.on_snapshot_transfer_progress(node);
        }
        let now = node.now;
        let timeout = node.settings.election_timeout;
        let own_id = &node.own.id;
        let Some(leader) = self.leader_of(node.raft.term()) else {
            self.next_measurement_at = None;
            return;
        };

        // Measure only if this node could lead, and the others form a majority without the leader.
        let configuration = node.raft.configuration();
        let could_lead = configuration.is_admitted_voter(own_id, node.own.incarnation)
            && !node.raft.is_disk_full(own_id);
        let has_majority_without_leader = configuration.is_majority(|id| *id != leader);
        if !could_lead || !has_majority_without_leader {
            self.round_trips.forget_leader();
            self.next_measurement_at = Some(now + timeout * RECHECK_TIMEOUTS);
            return;
        }

        let metrics = &node.requests.metrics;
        let failed_calls =
            node.requests.overloads + metrics.proposal_timeouts + metrics.read_barriers_failed;
        self.round_trips.record_failed_calls(failed_calls, now, timeout);
        let verdict = self.round_trips.judge(own_id, &leader, configuration, now, timeout);

        self.send_echo_requests(node, &leader);
        self.next_measurement_at =
            Some(now + self.round_trips.time_to_next_measurement(now, timeout));

        if let Some((round_trip_ms, urgency)) = verdict {
            let complaint = Complaint { term: node.raft.term(), round_trip_ms, urgency };
            node.transport.send_to_all(|| Service::Complaint(complaint));
            self.on_complaint(node, own_id, complaint);
        }
    }

    /// Begins a round trip to the leader. If the leader may be slow, also times the other voters,
    /// to compare.
    fn send_echo_requests(&mut self, node: &mut Parts<'_>, leader: &NodeId) {
        let times_all_voters = self.round_trips.suspects_leader();
        for voter in node.raft.configuration().names() {
            if voter == leader || (times_all_voters && *voter != node.own.id) {
                self.request_echo(node.transport, voter, node.now);
            }
        }
    }
}
