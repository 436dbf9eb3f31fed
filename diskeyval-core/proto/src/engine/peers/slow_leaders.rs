//! Leadership leaves a machine that is clearly worse than a majority: narrow, starved or far.
//!
//! 1. Each voter times round trips, and complains to all members while its leader is slow (`round_trips.rs`).
//! 2. A leader yields when a majority of all voters complain. A higher priority holds, unless the calls of a voter fail.
//! 3. The leader tries a transfer, and then steps down. If it still seems to lead after that, the other members close their links to
//!    it: the bytes that are queued there would keep them loyal.
//! 4. A copy for a new member fills the uplink of any leader, and would begin again under the next. So while the leader reports that a
//!    copy advances, it yields only to calls that keep failing. A stuck receiver takes no bytes, and excuses nothing.
//!    Nor does a copy that the writes outrun (`copies.rs`), once round trips take an election timeout.
//!    A copy delays the reports to its receiver. So a member that receives a snapshot, or does not vote, assumes a copy.
//! 5. A loaded leader always looks worse than idle followers. So each change makes the voters more patient.
//!
//! No rule of safety depends on any of this: a leader may step down, and a link may break, at any time.

mod copies;
mod round_trips;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use crate::engine::parts::{Facts, Parts};
use crate::engine::peers::peer_facts::LAG_INTERVAL;
use crate::mutants::{Mutant, is, mutate};
use crate::small::SmallMap;
use crate::transport::{Complaint, Service, Urgency};
use crate::types::{Instant, NodeId, Term, millis};
use copies::{Advance, Copies};
use round_trips::{QUIET, RoundTrips};

/// A new leader has so many election timeouts to bring its followers up to date.
const GRACE_TIMEOUTS: u32 = 10;

/// A complaint counts for so many election timeouts, unless it is repeated.
const COMPLAINT_TIMEOUTS: u32 = 4;

/// A report of a copy counts for so many election timeouts, and two intervals between reports.
const COPY_TIMEOUTS: u32 = 20;

/// The status names a slow leader for so long afterwards. An alert needs a minute.
const REPORTED_FOR: Duration = Duration::from_secs(120);

#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct SlowLeaders {
    /// The last leader that this node has had, and its term. A follower of a slow leader often loses it for a while within that term.
    leader: Option<(Term, NodeId)>,
    round_trips: RoundTrips,
    /// When the next round is due. Only a follower needs a timer for that.
    round_at: Option<Instant>,
    /// The last complaint of each voter, this node included, and when it has arrived.
    complaints: SmallMap<NodeId, (Complaint, Instant)>,
    copies: Copies,
    /// Until when the last complaint of a whole election timeout counts. Round trips under load vary widely.
    grave_until: Instant,
    /// The leader has to yield, and this is the time of the next step.
    yields_at: Option<Instant>,
    /// The last leader of which a majority has complained, a complaint, and its time.
    reported: Option<(NodeId, Complaint, Instant)>,
}

impl SlowLeaders {
    #[inline]
    pub(in crate::engine) fn deadline(&self) -> Option<Instant> {
        self.round_at
    }

    /// Begins to judge the leader of a new term. One that is elected again has not yielded, so what is known of it stays.
    #[cold]
    pub(in crate::engine) fn note_leader(&mut self, node: &mut Parts<'_>) {
        let term = node.raft.term();
        let Some(leader) = node.raft.leader().filter(|_| self.leader_of(term).is_none()).cloned() else {
            return;
        };
        let former = self.leader.replace((term, leader.clone())).map(|(_, former)| former);
        let (is_new, had_to_yield) = (former.as_ref() != Some(&leader), self.yields_at.take().is_some());
        self.complaints.clear();
        if is_new {
            self.round_trips.forget_leader();
            self.round_trips.forget_copies();
            self.grave_until = Instant::ZERO;
        }
        if let Some(former) = former.filter(|_| is_new && had_to_yield) {
            node.raft.pass_over(&former, node.now + QUIET);
            self.round_trips.back_off(node.now);
        }
        let pause = node.settings.election_timeout * if is_new { GRACE_TIMEOUTS } else { 1 };
        self.round_at = (leader != node.own.id).then_some(node.now + pause);
    }

    fn leader_of(&self, term: Term) -> Option<NodeId> {
        self.leader.clone().filter(|(its_term, _)| *its_term == term).map(|(_, leader)| leader)
    }

    pub(in crate::engine) fn link_down(&mut self, peer: &NodeId) {
        self.round_trips.link_down(peer);
    }

    pub(in crate::engine) fn note_echo(&mut self, from: &NodeId, now: Instant) {
        self.round_trips.end(from, now);
    }

    /// Returns `true` if this node leads, and a copy that excuses it has advanced since the last call. `fed` counts the chunks for
    /// observers.
    pub(in crate::engine) fn check_copies(&mut self, node: &mut Parts<'_>, fed: u64) -> bool {
        let is_grave = node.now < self.grave_until;
        let advance = self.copies.check(node.raft, fed);
        let excuses = match advance {
            Advance::None => false,
            Advance::Outrun => !is_grave,
            Advance::Gaining => true,
        };
        mutate!(excuses, OutrunCopyExcuses => advance != Advance::None);
        mutate!(excuses, StuckCopyExcuses => excuses || (advance == Advance::None && node.raft.configuration().has_learners()));
        let is_copying = excuses && node.raft.is_leader();
        if is_copying {
            self.note_copy(node);
        }
        is_copying
    }

    /// Notes that a copy of the leader has advanced.
    pub(in crate::engine) fn note_copy(&mut self, node: &mut Parts<'_>) {
        node.raft.expect_copy();
        if is(Mutant::CopyDeposesLeader) {
            return;
        }
        let lasts = node.settings.election_timeout * COPY_TIMEOUTS + LAG_INTERVAL * 2;
        self.round_trips.note_copy(node.now, lasts);
    }

    /// Judges the round trips since the last round, and begins the next ones.
    #[cold]
    pub(in crate::engine) fn run_round(&mut self, node: &mut Parts<'_>) {
        if node.snapshots.received_bytes().is_some() {
            self.note_copy(node);
        }
        let (now, timeout, own) = (node.now, node.settings.election_timeout, &node.own.id);
        let voters = node.raft.configuration();
        // A majority of complaints has to be able to take over.
        let could_lead = voters.counts(own, node.own.incarnation) && !node.raft.is_disk_full(own);
        let Some(leader) = &self.leader_of(node.raft.term()) else { return self.round_at = None };
        if !could_lead || !voters.is_majority(0, |id| id != leader) {
            self.round_trips.forget_leader();
            return self.round_at = Some(now + timeout * GRACE_TIMEOUTS);
        }
        let counted = &node.requests.metrics;
        self.round_trips.note_failed_calls(
            node.requests.overloads + counted.proposal_timeouts + counted.read_barriers_failed,
            now,
            timeout,
        );
        let found = self.round_trips.judge(own, leader, voters, now, timeout);
        let asks_all = self.round_trips.is_suspicious();
        for peer in voters.names().filter(|id| *id == leader || asks_all && *id != own) {
            if !self.round_trips.is_open(peer) && node.transport.send_service(peer, Service::EchoRequest, &[])
            {
                self.round_trips.begin(peer, now);
            }
        }
        self.round_at = Some(now + self.round_trips.pause(now, timeout));
        if let Some((round_trip_ms, urgency)) = found {
            let complaint = Complaint { term: node.raft.term(), round_trip_ms, urgency };
            node.transport.send_to_all(|| Service::Complaint(complaint));
            self.note_complaint(node, &own.clone(), complaint);
        }
    }

    /// Counts a complaint. Voters repeat theirs in each round, so the steps of yielding need no timer.
    pub(in crate::engine) fn note_complaint(
        &mut self,
        node: &mut Parts<'_>,
        from: &NodeId,
        complaint: Complaint,
    ) {
        let (now, timeout, voters) = (node.now, node.settings.election_timeout, node.raft.configuration());
        let is_current = complaint.term == node.raft.term();
        let Some(leader) = self.leader_of(complaint.term).filter(|_| is_current && voters.has_name(from))
        else {
            return;
        };
        self.complaints.retain(|_, (_, at)| now.since(*at) < timeout * COMPLAINT_TIMEOUTS);
        self.complaints.insert(from.clone(), (complaint, now));
        if complaint.round_trip_ms >= millis(timeout) {
            self.grave_until = now + timeout * COPY_TIMEOUTS;
        }
        let is_majority = |least| {
            let complains =
                |id: &NodeId| self.complaints.get(id).is_some_and(|(one, _)| one.urgency >= least);
            let is_majority = voters.is_majority(0, complains);
            mutate!(is_majority, MinorityDeposesLeader => voters.is_majority(1, complains));
            is_majority
        };
        let is_urgent = self.complaints.iter().any(|(_, (one, _))| one.urgency == Urgency::CallsFail);
        mutate!(is_urgent, PreferredLeaderYields => true);
        let outranks = |id: &NodeId| node.raft.priority_of(id) >= node.raft.priority_of(&leader);
        let holds = self.round_trips.is_copying(now) || !self.complaints.keys().any(outranks);
        if !is_majority(Urgency::Patient) || holds && !is_urgent {
            return;
        }
        self.reported = Some((leader.clone(), complaint, now));
        let may_miss_reports = !node.raft.is_leader() && !voters.counts(&node.own.id, node.own.incarnation);
        mutate!(may_miss_reports, LearnerBreaksOffItsCopy => false);
        if is_majority(Urgency::Due) && (is_urgent || !may_miss_reports) {
            self.take_step(node, &leader, complaint);
        }
    }

    fn take_step(&mut self, node: &mut Parts<'_>, leader: &NodeId, complaint: Complaint) {
        if is(Mutant::SlowLeaderStays) {
            return;
        }
        let timeouts = match (node.raft.is_leader(), self.yields_at) {
            (_, Some(at)) if node.now < at => return,
            (true, None) => {
                node.decide(format!("gives up its leadership: {}", in_words(complaint)));
                node.raft.yield_to(&self.complaints.keys().collect::<Vec<_>>());
                1
            }
            (true, Some(_)) => return node.raft.step_aside(),
            (false, None) => 3,
            (false, Some(_)) => {
                node.transport.reconnect(leader);
                node.raft.hurry_election();
                GRACE_TIMEOUTS
            }
        };
        self.yields_at = Some(node.now + node.settings.election_timeout * timeouts);
    }

    /// Returns a member that is too slow to lead, or has lately been, and a description.
    pub(in crate::engine) fn trouble(&self, node: Facts<'_>) -> Option<(NodeId, String)> {
        let (slow, complaint, at) = self.reported.as_ref()?;
        let (age, term) = (node.now.since(*at), node.raft.term());
        let (what, lasts) = match complaint.term == term {
            true => ("is a slow leader", node.settings.election_timeout * COMPLAINT_TIMEOUTS),
            false => ("was too slow to stay leader", REPORTED_FOR),
        };
        (age < lasts && node.raft.configuration().has_name(slow)).then(|| {
            let why = in_words(*complaint);
            (
                slow.clone(),
                format!("{slow} {what}: {why}; check the network, the CPU limit and the load of its machine"),
            )
        })
    }
}

fn in_words(complaint: Complaint) -> String {
    format!(
        "a round trip to it took {} ms, over four times as long as among the other voters",
        complaint.round_trip_ms
    )
}
