//! Heartbeats, the rounds that they carry, and the checks that are due with each of them.
//!
//! A *round* is a number that only grows. A follower *confirms* a heartbeat by sending its round
//! back. If the leader begins round 8 and n2 confirms it, the leader knows two things:
//!
//! - n2 still followed this leader after round 8 began. Reads (`read_index.rs`) and leases
//!   (`lease.rs`) need that.
//! - n2 has received everything that was sent on its link before round 8. Retries
//!   (`liveness/overdue_appends.rs`) need that.

use crate::mutants::mutate;
use crate::raft::common::Common;
use crate::raft::leader::Leader;
use crate::raft::leader::replication::append_header;
use crate::raft::liveness::overdue_appends::{Overdue, Retry};
use crate::raft::message::{Heartbeat, LeaderMessage};
use crate::raft::repair::reset_permission::Copies;
use crate::types::{Incarnation, Index, Instant, NodeId};

/// The round of a heartbeat while nothing waits for a confirmation.
const NO_ROUND: u64 = 0;

impl Leader {
    /// Returns when the next heartbeat is due.
    #[inline]
    pub(in crate::raft) fn heartbeat_at(&self) -> Instant {
        self.heartbeat_at
    }

    /// Sends the periodic heartbeat, and runs the checks that are due once in each heartbeat
    /// interval.
    pub(super) fn heartbeat(&mut self, common: &mut Common) {
        self.heartbeat_at = common.now + common.settings.heartbeat;
        let lags = self
            .followers
            .values_mut()
            .map(|follower| (follower.progress.matched, &mut follower.lag));
        self.catch_up.on_heartbeat(common.commit(), common.now, common.patience.timeout(), lags);
        if common.commit() == common.log.last().index {
            // Followers with nothing to store are not stuck.
            self.headway.record(common.now);
        }
        self.comparison.on_heartbeat(common.checkpoints.latest(), &common.id);
        let overdue = Overdue::at(common.now, common.settings.election_timeout);
        self.retry_overdue_appends(common, &overdue);
        let round = self.heartbeat_round(common, &overdue);
        self.send_heartbeats(common, round);
        self.permit_damaged_members_to_reset(common);
    }

    /// Returns the round for a periodic heartbeat, and begins a new one if needed.
    fn heartbeat_round(&self, common: &mut Common, overdue: &Overdue) -> u64 {
        if let Some(read_round) = self.rounds.current() {
            // Reads go first. An overdue append may have to wait for a later round.
            return read_round;
        }
        if self.lease.is_enabled() {
            // Each confirmed round renews the lease.
            return common.next_round();
        }
        let linked = self.followers.values().filter(|follower| follower.linked);
        match overdue.last_round_before(linked.map(|follower| &follower.progress)) {
            None => NO_ROUND,
            // Any round that began after all overdue appends were sent will do.
            Some(before) if common.last_round() > before => common.last_round(),
            Some(_) => common.next_round(),
        }
    }

    /// Sends a heartbeat to each linked follower, which asks it to confirm `round`.
    pub(super) fn send_heartbeats(&mut self, common: &mut Common, round: u64) {
        debug_assert!(round <= common.last_round(), "only rounds that have begun are sent");
        self.lease.on_round_sent(round, common.now);
        let configuration = common.configuration().entry();
        for (peer, follower) in &mut self.followers {
            // A heartbeat that cannot be sent counts as a failed append.
            if !follower.linked {
                common.metrics.append_entries_failed += 1;
                continue;
            }
            let progress = &mut follower.progress;
            progress.on_round_sent(round);
            follower.quickness.on_heartbeat_sent(common.now);
            // Beyond `matched`, the follower may have entries of another leader, which it must not
            // commit.
            let commit = common.commit().min(progress.matched);
            mutate!(commit, HeartbeatCommitUnclamped => common.commit());
            follower.commit_view.on_sent(commit);
            debug_assert!(
                follower.commit_view.sent() <= common.commit(),
                "only what is committed here was sent as committed"
            );
            common.metrics.append_entries_sent += 1;
            let heartbeat = Heartbeat {
                term: common.term(),
                configuration,
                commit,
                round,
                compare_at: self.comparison.index(),
                verdict: self.comparison.verdict(),
            };
            common.send_leader_message(peer, LeaderMessage::Heartbeat(heartbeat));
        }
    }

    /// Asks each follower at which an overdue append has arrived whether it holds all entries that
    /// were sent.
    fn retry_overdue_appends(&mut self, common: &mut Common, overdue: &Overdue) {
        for (peer, follower) in self.followers.iter_mut().filter(|(_, follower)| follower.linked) {
            match overdue.retry(&follower.progress, &common.log) {
                None => {}
                Some(Retry::Probe(prev)) => {
                    follower.progress.on_empty_probe_sent(prev.index, common.now);
                    common.metrics.append_entries_sent += 1;
                    let append = append_header(common).after(prev);
                    common.send_leader_message(peer, LeaderMessage::Append(append));
                }
                Some(Retry::StartOver) => follower.progress.probe_again(),
            }
        }
    }

    /// Sends reset permissions to the damaged members that the cluster does not depend on.
    fn permit_damaged_members_to_reset(&self, common: &mut Common) {
        if common.peers.damaged.is_empty() {
            return;
        }
        let copies = Copies {
            own_id: &common.id,
            own_matched: self.own_matched,
            linked: &|id| Some(&self.follower(id).filter(|follower| follower.linked)?.progress),
            configuration: common.configuration(),
            commit: common.commit(),
            possibly_committed: self.shared_commit.possibly_committed(common.commit()),
            is_established: self.is_established(common),
        };
        for peer in copies.dispensable(&common.peers.damaged) {
            common.send_leader_message(&peer, LeaderMessage::Offer { term: common.term() });
        }
    }

    /// Records the state hash that a voter reports. If the comparison shows that this node's state
    /// has diverged, this node halts.
    pub(super) fn record_state_hash(
        &mut self,
        common: &mut Common,
        from: &NodeId,
        incarnation: Incarnation,
        at: Index,
        hash: u128,
    ) {
        if !common.configuration().is_admitted_voter(from, incarnation) {
            return;
        }
        common.metrics.hashes_compared += 1;
        let voters = common.configuration().len();
        if let Some(verdict) = self.comparison.report(from, at, hash, voters)
            && let Some(fault) = common.checkpoints.check(verdict)
        {
            // The other members need the result before this node halts.
            self.heartbeat(common);
            common.fault.get_or_insert(fault);
        }
    }
}
