//! V6 and V9: a leader steps down without a majority, a sole voter never does, and a leader gives
//! up a transfer in time. Time is measured by its own clock.

use core::time::Duration;

use diskeyval_core::{Instant, NodeId, RaftRole, Term};
use diskeyval_proto::inspect::Members;

use super::{Checked, MAX_PATIENCE};
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Turn, Violation};

#[derive(Clone, Hash)]
pub(crate) struct Leaders {
    election_timeout: Duration,
    nodes: Vec<Node>,
}

#[derive(Clone, Default, Hash)]
struct Node {
    leads_since: Option<Instant>,
    /// The term of its last turn.
    term: Term,
    /// Since when it has been handing over leadership, and the number of that transfer.
    hands_over: Option<(Instant, u64)>,
    /// The nodes from which something has arrived that it has not handled yet, in order.
    arrived: Vec<usize>,
    /// When it last handled something from each node.
    last_contact: Vec<Option<Instant>>,
}

impl Leaders {
    pub(super) fn new(election_timeout: Duration) -> Leaders {
        Leaders { election_timeout, nodes: Vec::new() }
    }

    pub(super) fn add_node(&mut self) {
        self.nodes.push(Node::default());
    }

    pub(super) fn crashed(&mut self, node: usize) {
        self.nodes[node] = Node::default();
    }

    /// Something has arrived, however long it was in transit. The next turn of the receiver handles
    /// it.
    pub(crate) fn arrives(&mut self, from: usize, to: usize) {
        let arrived = &mut self.nodes[to].arrived;
        if let Err(place) = arrived.binary_search(&from) {
            arrived.insert(place, from);
        }
    }

    pub(super) fn turn(
        &mut self,
        turn: &Turn<'_>,
        names: &[NodeId],
        members: Option<&Members>,
        is_calm: bool,
    ) -> Checked {
        let this = &mut self.nodes[turn.node];
        for from in this.arrived.drain(..) {
            this.last_contact.resize(this.last_contact.len().max(from + 1), None);
            this.last_contact[from] = Some(turn.clock);
        }
        let leads = turn.vitals.role == RaftRole::Leader;
        let has_stepped_down =
            this.leads_since.is_some() && !leads && this.term == turn.vitals.term;
        this.term = turn.vitals.term;
        if has_stepped_down {
            check_step_down(turn, &names[turn.node])?;
        }
        this.leads_since = this.leads_since.filter(|_| leads).or(leads.then_some(turn.clock));
        let transfer = this.ends_transfer(turn, self.election_timeout);
        // The check allows twice the patience, since a turn may come late.
        let limit = self.election_timeout * 2 * if is_calm { 1 } else { MAX_PATIENCE };
        transfer.and(members.map_or(Ok(()), |members| this.has_quorum(turn, names, members, limit)))
    }
}

/// Checks that another voter can lead in the place of a leader that has stepped down by itself.
fn check_step_down(turn: &Turn<'_>, id: &NodeId) -> Checked {
    let is_sole_voter = |members: Members| {
        members.outgoing.is_empty() && matches!(&members.seats[..], [(voter, _)] if voter == id)
    };
    if turn.engine.members().is_some_and(is_sole_voter) {
        return Err(Violation::new(
            Rule::V6,
            format!("the sole voter {} steps down", name(turn.node)),
        ));
    }
    Ok(())
}

impl Node {
    /// Checks that a leader accepts writes again one election timeout after it began to hand over,
    /// even if the transfer failed.
    fn ends_transfer(&mut self, turn: &Turn<'_>, limit: Duration) -> Checked {
        let former = self.hands_over.take();
        if !turn.vitals.hands_over {
            return Ok(());
        }
        let nth = turn.engine.metrics().transfers_started;
        let (since, _) = *self
            .hands_over
            .insert(former.filter(|(_, former)| *former == nth).unwrap_or((turn.clock, nth)));
        let lasting = turn.clock.since(since);
        if lasting < limit {
            return Ok(());
        }
        let leader = name(turn.node);
        let what = format!(
            "the leader {leader} has refused writes for {lasting:?} because of a transfer of \
             leadership"
        );
        Err(Violation::new(Rule::V9, what))
    }

    /// Checks that a leader has contact with a majority of the voters, whatever other nodes it has
    /// contact with.
    fn has_quorum(
        &self,
        turn: &Turn<'_>,
        names: &[NodeId],
        members: &Members,
        limit: Duration,
    ) -> Checked {
        if self.leads_since.is_none_or(|since| turn.clock.since(since) < limit) {
            return Ok(());
        }
        let is_heard = |id: &NodeId| {
            let mut processes = self.last_contact.iter().zip(names).filter(|(_, name)| *name == id);
            *id == names[turn.node]
                || processes
                    .any(|(heard, _)| heard.is_some_and(|heard| turn.clock.since(heard) < limit))
        };
        // Until a change of the voters is committed, the incoming ones cannot make the leader step
        // down.
        let voters = if members.outgoing.is_empty() { &members.seats } else { &members.outgoing };
        let heard = voters.iter().filter(|(id, _)| is_heard(id)).count();
        if heard > voters.len() / 2 {
            return Ok(());
        }
        let what = format!(
            "the leader {} has had contact with only {heard} of {} voters, itself included, for \
             {limit:?}",
            name(turn.node),
            voters.len()
        );
        Err(Violation::new(Rule::V6, what))
    }
}
