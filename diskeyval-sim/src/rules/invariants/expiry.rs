//! How long anything can have lived, by the clocks of all nodes, and which leases nodes believe in.

use core::time::Duration;
use std::collections::BTreeMap;

use diskeyval_core::{Answer, Instant, LeaseId, Request, Ticket};
use diskeyval_proto::internal::SmallMap;

use super::clients::Clients;
use super::findings::Findings;
use crate::rules::conduct::MAX_PATIENCE;
use crate::trace::notes::name;
use crate::trace::observe::{ClientTurn, Rule, Time, Turn};

#[derive(Clone, Debug, Hash)]
pub(super) struct Expiry {
    /// The longest time that nodes can have counted, one continuing where another has stopped.
    counted: Duration,
    /// The same, if real time counts as one more clock, and when that was last read. `None` if most
    /// dates may be wrong.
    passed: Option<(Duration, Time)>,
    /// A turn of a calm node counts for no more than this, and any other turn for no more than the
    /// longest patience.
    election_timeout: Duration,
    /// The node of the next turn is calm.
    is_calm: bool,
    /// Whether the clocks of nodes are equal enough for them to rely on leases.
    has_even_clocks: bool,
    nodes: Vec<Node>,
    /// The leases of clients outside the cluster.
    clients: SmallMap<u64, Leases>,
}

/// The longest time that can have passed since the beginning.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct Counted {
    pub(super) by_clocks: Duration,
    /// `None` if most dates may be wrong.
    pub(super) with_outages: Option<Duration>,
}

#[derive(Clone, Debug, Default, Hash)]
struct Node {
    /// Its clock at its last turn, and what was counted then.
    last: Option<(Instant, Duration)>,
    /// What had passed then.
    passed: Duration,
    leases: Leases,
}

/// The leases that a node or a client believes in.
#[derive(Clone, Debug, Default, Hash)]
struct Leases {
    /// The numbers of the leases that it was asked for.
    asked: BTreeMap<Ticket, u64>,
    ids: BTreeMap<u64, LeaseId>,
    valid: BTreeMap<u64, Instant>,
}

impl Expiry {
    pub(super) fn new(nodes: usize, election_timeout: Duration, has_even_clocks: bool) -> Expiry {
        let nodes = vec![Node::default(); nodes];
        let clients = SmallMap::new();
        Expiry {
            counted: Duration::ZERO,
            passed: None,
            election_timeout,
            is_calm: false,
            has_even_clocks,
            nodes,
            clients,
        }
    }

    pub(super) fn add_node(&mut self) {
        self.nodes.push(Node::default());
    }

    pub(super) fn trust_dates(&mut self) {
        self.passed = Some((Duration::ZERO, Time(0)));
    }

    pub(super) fn counted(&self) -> Counted {
        Counted { by_clocks: self.counted, with_outages: self.passed.map(|(passed, _)| passed) }
    }

    pub(super) fn crashed(&mut self, node: usize) {
        self.nodes[node] = Node::default();
    }

    pub(super) fn asked(&mut self, node: usize, ticket: Ticket, request: &Request) {
        self.nodes[node].leases.asked(ticket, request);
    }

    pub(super) fn client_asked(&mut self, client: u64, ticket: Ticket, request: &Request) {
        self.clients.entry(client).or_default().asked(ticket, request);
    }

    pub(super) fn client_answered(&mut self, client: u64, ticket: Ticket, answer: &Answer) {
        self.clients.entry(client).or_default().answered(ticket, answer);
    }

    pub(super) fn client_ended(&mut self, client: u64) {
        self.clients.remove(&client);
    }

    pub(super) fn calm_turn_follows(&mut self) {
        self.is_calm = true;
    }

    /// Notes the time of a turn, and which leases its node has now.
    pub(super) fn turn(&mut self, turn: &Turn<'_>) {
        let most = self.election_timeout
            * if core::mem::take(&mut self.is_calm) { 1 } else { MAX_PATIENCE };
        let node = &mut self.nodes[turn.node];
        let (since, from) = node.last.map_or((Duration::ZERO, self.counted), |(last, counted)| {
            (turn.clock.since(last).min(most), counted)
        });
        self.counted = self.counted.max(from + since);
        node.last = Some((turn.clock, self.counted));
        if let Some((passed, at)) = &mut self.passed {
            *passed = (*passed + turn.at.since(*at)).max(node.passed + since);
            (*at, node.passed) = (turn.at, *passed);
        }
        node.leases.changed(turn.leases);
        for (ticket, answer) in turn.answers {
            node.leases.answered(*ticket, answer);
        }
    }

    /// Checks that a node believes in no lease that has ended.
    pub(super) fn check_leases(&self, turn: &Turn<'_>, clients: &Clients, findings: &mut Findings) {
        if self.has_even_clocks {
            self.nodes[turn.node].leases.check(|| name(turn.node), turn.clock, clients, findings);
        }
    }

    /// Notes the leases of a client, and checks that it believes in none that has ended, or that is
    /// one of another cluster.
    pub(super) fn client_turn(
        &mut self,
        turn: &ClientTurn<'_>,
        clients: &Clients,
        findings: &mut Findings,
    ) {
        let leases = self.clients.entry(turn.client).or_default();
        leases.changed(turn.leases);
        if self.has_even_clocks {
            leases.check(|| format!("c{}", turn.client), turn.clock, clients, findings);
        }
    }
}

impl Leases {
    fn asked(&mut self, ticket: Ticket, request: &Request) {
        match request {
            Request::Lease { handle, .. } => _ = self.asked.insert(ticket, *handle),
            Request::Lock(entry) => _ = self.asked.insert(ticket, entry.handle),
            _ => {}
        }
    }

    fn answered(&mut self, ticket: Ticket, answer: &Answer) {
        match (self.asked.remove(&ticket), answer) {
            (Some(handle), Answer::Leased(Ok(id))) => _ = self.ids.insert(handle, *id),
            (Some(handle), Answer::Batched(Ok(lock))) => {
                _ = self.ids.insert(handle, LeaseId(lock.revision))
            }
            _ => {}
        }
    }

    fn changed(&mut self, changes: &[(u64, Option<Instant>)]) {
        for (handle, valid_until) in changes {
            match valid_until {
                Some(valid_until) => _ = self.valid.insert(*handle, *valid_until),
                None => _ = self.valid.remove(handle),
            }
        }
    }

    fn check(
        &self,
        who: impl Fn() -> String,
        now: Instant,
        clients: &Clients,
        findings: &mut Findings,
    ) {
        let held = self.valid.iter().filter(|(_, valid_until)| **valid_until > now);
        for lease in held.filter_map(|(handle, _)| self.ids.get(handle)) {
            if !clients.store.has_lease(*lease) {
                findings.broken(Rule::T1, || {
                    format!("{} believes in its lease {lease}, which has ended", who())
                });
            }
        }
    }
}
