//! What a run can ask of its world.

use core::time::Duration;

use diskeyval_core::{Answer, Engine, NodeId, RaftRole, Request, Standing, Term, Ticket};
use diskeyval_host::simulation::Driver;
use diskeyval_proto::inspect::Vitals;

use super::{Node, World};
use crate::workload::program::{Instruction, OWN_TICKETS};

impl World<'_> {
    /// Returns the live leader of the highest term. One that forced a new cluster, or is of another
    /// environment, does not count.
    pub(crate) fn leader(&self) -> Option<(usize, Term)> {
        let leads = |(node, this): (usize, &Node)| {
            let vitals = this.engine()?.vitals();
            (vitals.role == RaftRole::Leader && !self.has_own_cluster(node) && self.is_ours(node))
                .then_some((node, vitals.term))
        };
        self.nodes.iter().enumerate().filter_map(leads).max_by_key(|(_, term)| *term)
    }

    /// Returns how many elections have begun in the terms after one, up to another. A leap of a
    /// fresh voter is none.
    pub(crate) fn elections_between(&self, after: u64, last: u64) -> u64 {
        let terms = self.terms.iter().filter(|term| (after + 1..=last).contains(term));
        terms.filter(|term| self.terms.contains(&(**term - 1))).count() as u64
    }

    /// Returns the quota of a node.
    pub(crate) fn quota(&self, node: usize) -> Option<usize> {
        self.nodes[node].settings.limits().state_bytes
    }

    /// Returns whether any node has a quota.
    pub(crate) fn has_quota(&self) -> bool {
        (0..self.nodes.len()).any(|node| self.quota(node).is_some())
    }

    /// Returns the name of a node.
    pub(crate) fn id(&self, node: usize) -> NodeId {
        self.names[node].clone()
    }

    pub(crate) fn engine(&self, node: usize) -> Option<&Engine> {
        self.nodes[node].engine()
    }

    /// Returns whether these nodes have answered all requests.
    pub(crate) fn has_answered(&self, nodes: &[usize]) -> bool {
        nodes.iter().all(|node| self.nodes[*node].driver.as_ref().is_none_or(Driver::has_answered))
    }

    /// Returns how many processes a node has had.
    pub(crate) fn process_run(&self, node: usize) -> u32 {
        self.nodes[node].life
    }

    /// Returns whether a node was admitted.
    pub(crate) fn was_member(&self, node: usize) -> bool {
        self.nodes[node].was_member
    }

    /// Returns whether all nodes are admitted, except those whose damaged disk makes that
    /// impossible.
    pub(crate) fn all_are_admitted(&self) -> bool {
        let mut others = self.nodes.iter().filter(|node| !node.forces_new_cluster);
        others.all(|node| match node.engine() {
            None => node.has_damaged_disk,
            Some(engine) => {
                let is_over =
                    || matches!(engine.status().standing, Standing::Halted(_) | Standing::Stopping);
                engine.is_member() || (node.has_damaged_disk && is_over())
            }
        })
    }

    /// Sends a request of the run itself to a node.
    pub(crate) fn ask(&mut self, node: usize, request: Request, budget: Duration) -> Ticket {
        let ticket = self.own_ticket();
        self.instructions.push(Instruction::Ask { client: 0, node, ticket, request, budget });
        self.carry_out_requests();
        ticket
    }

    pub(super) fn own_ticket(&mut self) -> Ticket {
        let ticket = Ticket(OWN_TICKETS + self.own_answers.len() as u64);
        self.own_answers.insert(ticket, None);
        ticket
    }

    /// Returns the answer to such a request, if there is one.
    pub(crate) fn own_answer(&self, ticket: Ticket) -> Option<&Answer> {
        self.own_answers.get(&ticket)?.as_ref()
    }

    pub(crate) fn vitals(&self, node: usize) -> Option<Vitals> {
        self.engine(node).map(Engine::vitals)
    }

    /// Returns the hash of all events of the run.
    pub(crate) fn digest(&self) -> u128 {
        self.hash.digest128()
    }

    pub(crate) fn is_up(&self, node: usize) -> bool {
        self.engine(node).is_some()
    }

    /// Returns `true` with a probability of `part` in `whole`, drawn from the plan's noise.
    pub(crate) fn chance(&mut self, part: u64, whole: u64) -> bool {
        self.noise.chance(part, whole)
    }

    /// Returns a random number below `end`, drawn from the plan's noise.
    pub(crate) fn below(&mut self, end: u64) -> u64 {
        self.noise.below(end)
    }
}
