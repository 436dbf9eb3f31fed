//! Moves leadership around a broken link. If only the link between the leader and one member is
//! broken, another voter reaches everybody.
//!
//! 1. A member that hears no leader sends echo requests to the voters. When some have answered for
//!    two election timeouts, it names the others to them. A member that is cut off gets no echo,
//!    and an election or a short cut is over by then.
//! 2. A voter whose living leader is named asks that leader for a transfer to itself, if it is
//!    linked to all voters. It does so once in 10 s, and the pause doubles.
//! 3. The member goes on naming those voters to its leader while it cannot reach them. Meanwhile
//!    neither end of the link gets the leadership by its priority.
//!
//! No rule of safety depends on this: anybody may ask for a transfer at any time.

use alloc::vec::Vec;
use core::time::Duration;

use super::slow_leaders::SlowLeaders;
use crate::engine::parts::{Belonging, Parts};
use crate::mutants::mutate;
use crate::small::SmallMap;
use crate::transport::Service;
use crate::types::{Decision, Instant, NodeId};

/// Election timeouts for which a voter has to answer (rule 1).
const ECHO_TIMEOUTS: u32 = 2;

/// The first pause between two requests for a transfer. It starts again after a calm hour.
const MIN_PAUSE: Duration = Duration::from_secs(10);
const CALM: Duration = Duration::from_hours(1);

/// Election timeouts between two reports to the leader, and for which a report counts (rule 3).
const REPORT_TIMEOUTS: u32 = 3;
const PASSED_OVER_TIMEOUTS: u32 = 10;

/// No request of an operator has this number, so a refusal is ignored.
const QUESTION: u64 = u64::MAX;

#[derive(Clone, Debug, Default, Hash)]
pub(in crate::engine) struct BrokenLinks {
    /// When the next echoes are requested. Set while this member hears no leader.
    echoes_at: Option<Instant>,
    /// The first and the last echo of each voter since then.
    echoes: SmallMap<NodeId, (Instant, Instant)>,
    /// The voters that this member has named, and when it names them to its leader again.
    named: Vec<NodeId>,
    report_at: Instant,
    /// The earliest time of this voter's next request, and the pause before that.
    request_at: Instant,
    pause: Duration,
}

impl BrokenLinks {
    #[inline]
    pub(in crate::engine) fn deadline(&self) -> Option<Instant> {
        self.echoes_at
    }

    pub(in crate::engine) fn check(&mut self, node: &mut Parts<'_>, timer: &mut SlowLeaders) {
        let searches = node.raft.is_leader_silent()
            && node.facts().belonging() == Belonging::Member
            && !node.transport.has_lost_entries
            && !node.phase.is_ending();
        if !searches {
            self.echoes_at = None;
            self.echoes.clear();
            return self.report_to_leader(node);
        }
        if self.echoes_at.is_none_or(|at| at <= node.now) {
            self.search(node, timer);
        }
    }

    /// Requests the next echoes, and names the voters that send none (rule 1).
    fn search(&mut self, node: &mut Parts<'_>, timer: &mut SlowLeaders) {
        let (now, timeout) = (node.now, node.settings.election_timeout);
        self.echoes_at = Some(now + timeout / 2);
        self.echoes.retain(|_, (_, last)| now.since(*last) < timeout * ECHO_TIMEOUTS);
        let voters = || node.raft.configuration().names().filter(|id| **id != node.own.id);
        // A connection that has only been reset is soon back.
        let is_silent =
            |id: &&NodeId| !self.echoes.contains_key(*id) && !node.transport.awaits_dial(id);
        let silent = Vec::from_iter(voters().filter(is_silent).cloned());
        for voter in voters() {
            timer.request_echo(node.transport, voter, now);
            let has_answered = self.echoes.get(voter).is_some_and(|(first, last)| {
                now.since(*first) >= timeout * ECHO_TIMEOUTS && now.since(*last) < timeout
            });
            mutate!(has_answered, UnreachableNeedsNoEcho => true);
            if has_answered && !silent.is_empty() {
                self.named.clone_from(&silent);
                let report = Service::Unreachable { voters: silent.clone() };
                node.transport.send_service(voter, report, &[]);
            }
        }
    }

    pub(in crate::engine) fn on_echo(&mut self, from: &NodeId, now: Instant) {
        if self.echoes_at.is_some() {
            self.echoes.entry(from.clone()).or_insert((now, now)).1 = now;
        }
    }

    /// Forgets the echoes of a voter: a link that keeps breaking is no better route.
    pub(in crate::engine) fn link_down(&mut self, peer: &NodeId) {
        self.echoes.remove(peer);
    }

    /// Rule 3.
    fn report_to_leader(&mut self, node: &mut Parts<'_>) {
        if self.named.is_empty() || node.now < self.report_at {
            return;
        }
        self.report_at = node.now + node.settings.election_timeout * REPORT_TIMEOUTS;
        let configuration = node.raft.configuration();
        self.named.retain(|id| configuration.has_member(id) && !node.transport.reaches(id));
        let Some(leader) = node.raft.leader().filter(|_| !self.named.is_empty()) else { return };
        if *leader == node.own.id {
            // A leader hands over only to a voter that it reaches.
            return;
        }
        let report = Service::Unreachable { voters: self.named.clone() };
        node.transport.send_service(leader, report, &[]);
    }

    /// Handles the report that a member cannot reach these voters.
    pub(in crate::engine) fn on_report(
        &mut self,
        node: &mut Parts<'_>,
        from: &NodeId,
        voters: &[NodeId],
    ) {
        let sender = node.facts().members().zip(node.raft.linked_incarnation(from));
        if !sender.is_some_and(|(members, incarnation)| members.admits(from, incarnation)) {
            return;
        }
        let until = node.now + node.settings.election_timeout * PASSED_OVER_TIMEOUTS;
        mutate!(until, UnreachableIsPreferred => node.now);
        // A voter that this node does not reach either may be down, which says nothing of a link.
        for voter in voters.iter().filter(|voter| node.transport.reaches(voter)) {
            node.raft.ignore_priority_at_least_until(voter, until);
            node.raft.ignore_priority_at_least_until(from, until);
        }
        let is_named = |leader: &&NodeId| voters.contains(leader) && **leader != node.own.id;
        if let Some(leader) = node.raft.leader().filter(is_named).cloned()
            && node.now >= self.request_at
            && can_lead_all(node)
        {
            let is_calm = node.now.since(self.request_at) >= CALM;
            self.pause = if is_calm { MIN_PAUSE } else { (self.pause * 2).clamp(MIN_PAUSE, CALM) };
            self.request_at = node.now + self.pause;
            let transfer = Service::Transfer { question: QUESTION, to: Some(node.own.id.clone()) };
            node.transport.send_service(&leader, transfer, &[]);
            node.report_decision(Decision::LeadsAround(from.clone(), leader));
        }
    }
}

/// Returns `true` if this node is a healthy voter that hears its leader, and reaches all voters.
fn can_lead_all(node: &Parts<'_>) -> bool {
    let (id, configuration) = (&node.own.id, node.raft.configuration());
    configuration.is_admitted_voter(id, node.own.incarnation)
        && configuration.names().all(|voter| voter == id || node.transport.reaches(voter))
        && node.raft.has_living_leader()
        && !node.raft.is_disk_full(id)
        && !node.raft.is_disk_stalled()
        && !node.phase.is_ending()
}
