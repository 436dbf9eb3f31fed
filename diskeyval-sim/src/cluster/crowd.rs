//! A crowd of remote clients with the default timeouts, and the rule C7 for their calls and leases.
//!
//! A call has to succeed if its client was connected to a node that goes on running, and a healthy majority has had one leader throughout
//! the second half of the call. Nodes that end count as healthy. A lease has to outlive outages of a quarter of its time to live.

use core::time::Duration;

use diskeyval_core::{Answer, ClientAccess, Op, Request, Term, Ticket};

use super::load::Load;
use super::{Due, Time, World};
use crate::rules::conduct::Checked;
use crate::trace::observe::Violation;
use crate::workload::clients::tell;
use crate::workload::program::BUDGET;

/// The number of the first client.
const FIRST: u64 = 3001;

/// How often the clients and the leader are looked at.
const LOOK_EVERY: Duration = Duration::from_millis(20);

/// The time from the beginning of a call to the next one of its client.
const PAUSE: Duration = Duration::from_millis(700);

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
    /// The node to which the client was connected then.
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

    /// Lets each client make calls for some time. With a `lasting` of zero, it makes no further one.
    pub(crate) fn let_crowd_call(&mut self, lasting: Duration) {
        self.fleet.crowd.calls_until = self.now + lasting;
    }

    /// Lets each client take a lease, and keep it.
    pub(crate) fn let_crowd_hold(&mut self, ttl: Duration) {
        self.crowd()
            .for_each(|number| _ = self.ask_client_now(number, Request::Lease { handle: 1, ttl }, BUDGET));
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
            let last = self.fleet.crowd.calls[place];
            if let Some(call @ Call { ticket: Some(ticket), .. }) = last {
                let Some(answer) = self.own_answer(ticket) else { continue };
                self.judge(self.check_call(number, call, answer));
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
        self.judge(self.check_leases_of_crowd());
        self.schedule_in(LOOK_EVERY, Due::Load(Load::Crowd));
    }

    fn leader_of_healthy_majority(&self) -> Option<(usize, Term)> {
        let (leader, term) = self.leader().filter(|_| !self.fleet.is_under_pressure)?;
        let is_healthy = |node: &usize| {
            let this = &self.nodes[*node];
            self.is_awake(*node) && this.opened && !this.stopped && self.network.are_connected(leader, *node)
        };
        let voters = &self.nodes[leader].members.as_ref()?.seats;
        let votes = |node: &usize| voters.iter().any(|(id, _)| *id == self.names[*node]);
        let healthy = (0..self.nodes.len()).filter(votes).filter(is_healthy).count();
        (is_healthy(&leader) && healthy > voters.len() / 2).then_some((leader, term))
    }

    fn check_call(&self, number: u64, call: Call, answer: &Answer) -> Checked {
        let (leader, since) = self.fleet.crowd.leader;
        let had_leader = leader.is_some() && since <= call.began + BUDGET / 2;
        let had_node = call.node.is_some_and(|node| !self.nodes[node].is_mute());
        if had_leader && had_node && !matches!(answer, Answer::Batched(Ok(_))) {
            let (led, answer) = (self.now.since(since), tell(answer));
            let what =
                format!("a healthy majority has had its leader for {led:?}, and c{number} answers: {answer}");
            return Err(Violation::new("C7", what));
        }
        Ok(())
    }

    fn check_leases_of_crowd(&self) -> Checked {
        let Crowd { ttl: Some(ttl), outage, .. } = *self.fleet.crowd else { return Ok(()) };
        match self.clients.iter().find(|client| client.number >= FIRST && client.has_lost_lease) {
            Some(client) if outage < ttl / 4 => {
                let what =
                    format!("c{} has lost a lease of {ttl:?}, after an outage of {outage:?}", client.number);
                Err(Violation::new("C7", what))
            }
            _ => Ok(()),
        }
    }
}
