//! A crowd of remote clients with the default timeouts, which call and hold leases, and what the
//! rules have to know about them.

use core::time::Duration;

use diskeyval_core::{Answer, ClientAccess, Op, Request, Term, Ticket};

use super::load::Load;
use super::{Due, Time, World};
use crate::rules::conduct::{check_call, check_lost_lease};
use crate::workload::program::BUDGET;

/// The number of the first client.
const FIRST: u64 = 3001;

/// How often the clients and the leader are looked at.
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// The time from the beginning of a call to the next one of its client.
const PAUSE: Duration = Duration::from_millis(700);

/// Returns `true` for every other client of a crowd: it acts as one of the release before.
pub(super) fn is_of_release_before(number: u64) -> bool {
    number >= FIRST && number.is_multiple_of(2)
}

#[derive(Clone, Default)]
pub(super) struct Crowd {
    /// The last call of each client.
    calls: Vec<Option<Call>>,
    /// Until when the clients begin calls.
    calls_until: Time,
    /// The time to live of the lease of each client.
    ttl: Option<Duration>,
    /// The leader of a healthy majority, or none, and since when.
    leader: (Option<(usize, Term)>, Time),
    /// The whole time without such a leader since the leases were taken.
    outage: Duration,
}

#[derive(Clone, Copy)]
struct Call {
    /// `None` once the answer is checked.
    ticket: Option<Ticket>,
    began: Time,
    /// The node to which the client was connected then, unless that node has since had a slow link
    /// to the leader, or has fallen silent under a client of the release before.
    node: Option<usize>,
}

impl World<'_> {
    /// Starts the clients of the plan, or starts them again. They know the address of one node.
    pub(crate) fn gather_crowd(&mut self, node: usize) {
        let count = self.variants.crowd();
        if self.fleet.crowd.calls.len() < count {
            let access = ClientAccess::to_write("crowd").expect("a good name");
            self.crowd().for_each(|number| self.add_replica_client(number, vec![access.clone()]));
            self.go_on_with(Load::Crowd);
        }
        self.fleet.crowd.calls = vec![None; count];
        self.crowd().for_each(|number| self.begin_client_at(number, node));
    }

    fn crowd(&self) -> impl Iterator<Item = u64> + use<> {
        (FIRST..).take(self.variants.crowd())
    }

    /// Lets each client make calls for some time.
    pub(crate) fn let_crowd_call(&mut self, lasting: Duration) {
        self.fleet.crowd.calls_until = self.now + lasting;
    }

    /// Lets each client take a lease, and keep it.
    pub(crate) fn let_crowd_hold(&mut self, ttl: Duration) {
        self.crowd().for_each(|number| {
            _ = self.ask_client_now(number, Request::Lease { handle: 1, ttl }, BUDGET)
        });
        (self.fleet.crowd.ttl, self.fleet.crowd.outage) = (Some(ttl), Duration::ZERO);
    }

    /// Checks the answers and the leases, and begins the calls that are due.
    pub(super) fn look_at_crowd(&mut self) {
        let (leader, crowd) = (self.leader_of_healthy_majority(), &mut self.fleet.crowd);
        if leader != crowd.leader.0 {
            crowd.leader = (leader, self.now);
        }
        if leader.is_none() {
            crowd.outage += LOOK_EVERY;
        }
        for (place, number) in self.crowd().enumerate().take(self.fleet.crowd.calls.len()) {
            if let Some(call) = &mut self.fleet.crowd.calls[place] {
                let has_slow_link =
                    |node| leader.is_some_and(|(leader, _)| self.network.is_slowed(node, leader));
                let is_stuck =
                    |node: usize| self.nodes[node].is_mute() && is_of_release_before(number);
                call.node = call.node.filter(|node| !is_stuck(*node) && !has_slow_link(*node));
            }
            let last = self.fleet.crowd.calls[place];
            if let Some(call @ Call { ticket: Some(ticket), .. }) = last {
                let Some(answer) = self.own_answer(ticket) else { continue };
                let has_failed = matches!(answer, Answer::Batched(Err(_)));
                if call.node.is_some() {
                    let led_since = leader.map(|_| self.fleet.crowd.leader.1);
                    self.judge(check_call(number, answer, call.began + BUDGET / 2, led_since));
                }
                if has_failed {
                    self.conduct.pressure.call_failed(self.now);
                }
                self.fleet.crowd.calls[place] = Some(Call { ticket: None, ..call });
            }
            if self.now < self.fleet.crowd.calls_until
                && last.is_none_or(|call| self.now >= call.began + PAUSE)
            {
                let write = Request::Batch(Op::set("crowd", number.to_string()).into());
                let (node, ticket) =
                    (self.node_serving(number), Some(self.ask_client_now(number, write, BUDGET)));
                self.fleet.crowd.calls[place] = Some(Call { ticket, began: self.now, node });
            }
        }
        if let Some(ttl) = self.fleet.crowd.ttl
            && let Some(client) =
                self.clients.iter().find(|client| client.number >= FIRST && client.has_lost_lease)
        {
            self.judge(check_lost_lease(client.number, ttl, self.fleet.crowd.outage));
        }
        self.schedule_in(LOOK_EVERY, Due::Load(Load::Crowd));
    }

    fn leader_of_healthy_majority(&self) -> Option<(usize, Term)> {
        if self.fleet.is_under_pressure
            || self.network.has_narrow_uplink()
            || self.now < *self.fleet.queues_end_at
        {
            return None;
        }
        let (leader, term) = self.leader()?;
        let is_healthy = |node: &usize| {
            let this = &self.nodes[*node];
            self.is_awake(*node)
                && this.opened
                && !this.stopped
                && self.network.are_connected(leader, *node)
        };
        let voters = &self.nodes[leader].members.as_ref()?.seats;
        let votes = |node: &usize| voters.iter().any(|(id, _)| *id == self.names[*node]);
        let healthy = (0..self.nodes.len()).filter(votes).filter(is_healthy).count();
        (is_healthy(&leader) && healthy > voters.len() / 2).then_some((leader, term))
    }

    /// Returns how often the clients have connected to a node.
    pub(crate) fn connections_of_crowd(&self) -> u64 {
        self.crowd().map(|number| self.connections_of_client(number)).sum()
    }
}
