//! Moves leadership away from a machine that is clearly worse than a majority of the voters: one
//! that has little bandwidth, is starved of CPU, or is far away.
//!
//! # Complaints
//!
//! Each voter that could replace the leader times round trips to it (`measuring.rs`). A round trip
//! is *slow* if it takes over four times as long as those to the other voters. After 20 election
//! timeouts of slow round trips, the voter sends *complaints* to all members, with one of three
//! urgencies. From the lowest to the highest:
//!
//! - `BackingOff`: the leader is slow, but may stay for now, since another one was replaced within
//!   the last hour. A loaded leader always looks worse than idle followers, so without a back-off,
//!   leadership would move for ever.
//! - `Replace`: the leader should be replaced.
//! - `CallsFail`: reads or writes of the voter's application fail, too. No excuse counts then.
//!
//! # Replacing the leader
//!
//! A leader is replaced when a majority of all voters complain with at least `Replace`, unless the
//! leader has an *excuse*, such as a snapshot that it is sending (`excuses.rs`). That takes two
//! steps on each node:
//!
//! | Node       | First step                  | Second step, if the term has not ended |
//! |------------|-----------------------------|----------------------------------------|
//! | the leader | tries a leadership transfer | steps down                             |
//! | a follower | waits for that transfer     | closes its link to the leader          |
//!
//! Closing the link drops the messages that are queued on it. They would keep resetting the
//! follower's election timer.
//!
//! No rule of safety depends on any of this: a leader may step down, and a link may break, at any
//! time.

mod excuses;
mod measuring;
mod round_trips;
mod snapshot_transfers;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use crate::engine::parts::{Facts, Parts};
use crate::mutants::{Mutant, is, mutate};
use crate::small::SmallMap;
use crate::transport::{Complaint, Urgency};
use crate::types::{Configuration, Decision, Instant, NodeId, SlowRoundTrip, Term};
use round_trips::{BACK_OFF_PERIOD, RoundTrips};
use snapshot_transfers::SnapshotTransfers;

/// Election timeouts that a new leader has to bring its followers up to date, before they time it.
const GRACE_TIMEOUTS: u32 = 10;

/// Election timeouts between two closings of the link to a slow leader.
const RECONNECT_TIMEOUTS: u32 = 10;

/// Election timeouts until a complaint expires, unless the voter repeats it.
const COMPLAINT_TIMEOUTS: u32 = 4;

/// Election timeouts that a follower gives its leader to yield, before it closes the link.
const YIELD_TIMEOUTS: u32 = 3;

/// How long the status still names a slow leader after its term. An alert needs a minute to fire.
const STATUS_RETENTION: Duration = Duration::from_secs(120);

/// What a node knows about the speed of its leader. The leader and the followers both keep this.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct SlowLeaders {
    /// The last leader that this node has known, and its term. It stays set while Raft knows no
    /// leader, since a follower of a slow leader often loses contact for a while within the term.
    leader: Option<(Term, NodeId)>,
    /// The measurements of this node, which decide whether it complains.
    round_trips: RoundTrips,
    /// When this node next times its round trips. `None` on the leader, which measures nothing.
    next_measurement_at: Option<Instant>,
    /// The last complaint of each voter about `leader`, this node's included.
    complaints: SmallMap<NodeId, ReceivedComplaint>,
    /// For `excuses.rs`: the progress of the snapshots that this node sends.
    snapshot_transfers: SnapshotTransfers,
    /// For `excuses.rs`: until when the last complaint about a very long round trip counts.
    severe_complaint_until: Instant,
    /// How far this node has come with replacing `leader`.
    replacement: Replacement,
    /// The last leader of which a majority has complained without an excuse, with the latest
    /// complaint, for the status.
    last_slow_leader: Option<(NodeId, ReceivedComplaint)>,
}

/// The progress of replacing a slow leader, which takes two steps.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
enum Replacement {
    #[default]
    NotBegun,
    /// The first step is taken. The second is taken, or repeated, no earlier than this.
    Begun { next_step_at: Instant },
}

#[derive(Clone, Copy, Debug, Hash)]
struct ReceivedComplaint {
    complaint: Complaint,
    received_at: Instant,
}

impl SlowLeaders {
    /// Begins to judge the leader of a new term. If the same node is elected again, its round trips
    /// are kept.
    #[cold]
    pub(in crate::engine) fn on_leader_known(&mut self, node: &mut Parts<'_>) {
        let term = node.raft.term();
        if self.leader_of(term).is_some() {
            // The leader of this term is known already.
            return;
        }
        let Some(leader) = node.raft.leader().cloned() else { return };
        let previous_leader = self.leader.replace((term, leader.clone())).map(|(_, id)| id);
        let has_changed = previous_leader.as_ref() != Some(&leader);
        let was_being_replaced = self.replacement != Replacement::NotBegun;

        self.replacement = Replacement::NotBegun;
        self.complaints.clear();
        if has_changed {
            // What was measured and reported under the previous leader says nothing about this one.
            self.round_trips.forget_leader();
            self.round_trips.forget_snapshot_transfer();
            self.severe_complaint_until = Instant::ZERO;
            if was_being_replaced && let Some(previous_leader) = previous_leader {
                // Leadership moves to the voter with the highest priority, which could be the slow
                // one again.
                node.raft.ignore_priority_until(&previous_leader, node.now + BACK_OFF_PERIOD);
                self.round_trips.back_off(node.now);
            }
        }

        let timeout = node.settings.election_timeout;
        let delay = if has_changed { timeout * GRACE_TIMEOUTS } else { timeout };
        self.next_measurement_at =
            if leader == node.own.id { None } else { Some(node.now + delay) };
    }

    /// Returns the leader of `term`, if it is the last leader that this node has known.
    fn leader_of(&self, term: Term) -> Option<NodeId> {
        let (known_term, leader) = self.leader.as_ref()?;
        (*known_term == term).then(|| leader.clone())
    }

    /// Records the complaint of a member (only voters send one), and takes the next step of
    /// replacing the leader if it has to yield. Voters repeat their complaints after each
    /// measurement, so these steps need no timer.
    pub(in crate::engine) fn on_complaint(
        &mut self,
        node: &mut Parts<'_>,
        from: &NodeId,
        complaint: Complaint,
    ) {
        let configuration = node.raft.configuration();
        if complaint.term != node.raft.term() || !configuration.has_member(from) {
            return;
        }
        let Some(leader) = self.leader_of(complaint.term) else { return };
        let received = ReceivedComplaint { complaint, received_at: node.now };
        self.store_complaint(from, received, node.settings.election_timeout);

        // The status names a slow leader even while the voters are backing off.
        let is_slow = self.majority_complains(configuration, Urgency::BackingOff);
        if !is_slow || self.has_excuse(node, &leader) {
            return;
        }
        self.last_slow_leader = Some((leader.clone(), received));

        // A learner takes no step, since the leader may be slow from sending it a snapshot.
        if !self.leaves_replacement_to_voters(node)
            && self.majority_complains(configuration, Urgency::Replace)
        {
            self.replace_leader(node, &leader, complaint);
        }
    }

    /// Stores the latest complaint of a voter, and drops the expired ones.
    fn store_complaint(
        &mut self,
        from: &NodeId,
        received: ReceivedComplaint,
        election_timeout: Duration,
    ) {
        let now = received.received_at;
        self.complaints
            .retain(|_, last| now.since(last.received_at) < election_timeout * COMPLAINT_TIMEOUTS);
        self.complaints.insert(from.clone(), received);
        self.record_if_severe(received, election_timeout);
    }

    /// Returns `true` if a majority of the voters complain with at least `min_urgency`.
    fn majority_complains(&self, configuration: Configuration<'_>, min_urgency: Urgency) -> bool {
        let complains = |id: &NodeId| {
            self.complaints.get(id).is_some_and(|last| last.complaint.urgency >= min_urgency)
        };
        let is_majority = configuration.is_majority(complains);
        mutate!(is_majority, MinorityDeposesLeader => configuration.is_majority_with(1, complains));
        is_majority
    }

    /// Takes the next step of replacing a slow leader, unless the previous step still has time to
    /// work.
    fn replace_leader(&mut self, node: &mut Parts<'_>, leader: &NodeId, complaint: Complaint) {
        if is(Mutant::SlowLeaderStays) {
            return;
        }
        if let Replacement::Begun { next_step_at } = self.replacement
            && node.now < next_step_at
        {
            return;
        }
        if node.raft.is_leader() {
            self.yield_leadership(node, complaint);
        } else {
            self.abandon_leader(node, leader);
        }
    }

    /// Leader only: takes a step, first a leadership transfer to a voter that complains, then
    /// stepping down.
    fn yield_leadership(&mut self, node: &mut Parts<'_>, complaint: Complaint) {
        if self.replacement == Replacement::NotBegun {
            node.report_decision(Decision::Yields(complaint.round_trip_ms));
            let complaining_voters: Vec<&NodeId> = self.complaints.keys().collect();
            node.raft.transfer_leadership_to_best_of(&complaining_voters);
            self.replacement =
                Replacement::Begun { next_step_at: node.now + node.settings.election_timeout };
        } else {
            node.raft.step_down_and_abstain();
        }
    }

    /// Follower only: takes a step, first waiting for the leader to yield, then closing the link to
    /// it.
    fn abandon_leader(&mut self, node: &mut Parts<'_>, leader: &NodeId) {
        let timeout = node.settings.election_timeout;
        if self.replacement == Replacement::NotBegun {
            self.replacement =
                Replacement::Begun { next_step_at: node.now + timeout * YIELD_TIMEOUTS };
        } else {
            node.transport.reconnect(leader);
            node.raft.hurry_election();
            self.replacement =
                Replacement::Begun { next_step_at: node.now + timeout * RECONNECT_TIMEOUTS };
        }
    }

    /// Returns the member that is too slow to lead, or recently was, and a description for the
    /// status.
    pub(in crate::engine) fn describe_for_status(
        &self,
        node: Facts<'_>,
    ) -> Option<(NodeId, String)> {
        let (slow, ReceivedComplaint { complaint, received_at }) =
            self.last_slow_leader.as_ref()?;
        let (what, max_age) = if complaint.term == node.raft.term() {
            ("is a slow leader", node.settings.election_timeout * COMPLAINT_TIMEOUTS)
        } else {
            ("was too slow to stay leader", STATUS_RETENTION)
        };
        if node.now.since(*received_at) >= max_age || !node.raft.configuration().has_member(slow) {
            return None;
        }
        let why = SlowRoundTrip(complaint.round_trip_ms);
        let description = format!(
            "{slow} {what}: {why}; check the network, the CPU limit and the load of its machine"
        );
        Some((slow.clone(), description))
    }
}
