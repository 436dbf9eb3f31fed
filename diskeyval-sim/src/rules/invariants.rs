//! Checks what must never happen, after every step and from outside the nodes.
//!
//! [`Invariants`] combines the checkers. `facts.rs` has a reference model of the whole cluster:
//! Raft, expressed as sets of facts. `store.rs` has the state that a log of committed entries
//! produces, `clients.rs` the answers that clients may get, and `limits.rs` how much a node may
//! hold.

mod clients;
mod clusters;
mod delays;
mod expiry;
mod facts;
mod findings;
mod limits;
mod memory;
mod promises;
mod quota;
mod store;
#[cfg(test)]
mod tests;
mod tree;

use core::time::Duration;

use bytes::Bytes;
use diskeyval_core::{
    Answer, Engine, EntryId, Error, Event, Fault, Limits, NodeId, RaftRole, Read, Request, Ticket,
    Versioned,
};
use diskeyval_proto::Record;
use diskeyval_proto::inspect::Claim;

use crate::trace::notes::name;
use crate::trace::observe::{Checker, ClientTurn, Rule, Time, Turn, Violation, Wrong};
use crate::trace::sealed::Sealed;
use crate::trace::sighting::Sighting;
use clusters::{Cluster, Clusters};
use delays::Delays;
use expiry::Expiry;
pub use facts::Comparisons;
pub(crate) use facts::LEAP;
use findings::Findings;
use limits::Caps;
use memory::Memory;
use promises::Promises;

/// Every rule, with its description. Rules that only the schedule of a run can check (how soon a
/// leader is elected, for example) are not here.
pub const RULES: &[(Rule, &str)] = &[
    (
        Rule::S1,
        "a term has one leader, elected by durable votes of a majority of its configuration, and \
         no learner starts an election",
    ),
    (
        Rule::S2,
        "an incarnation votes once in a term, also across restarts, and grants only that vote",
    ),
    (
        Rule::S3,
        "term, commit index and applied index never decrease, and a restart finds the last \
         durable term and vote",
    ),
    (
        Rule::S4,
        "nothing is promised before it is durable, and everything in memory is on its way to the \
         disk",
    ),
    (Rule::S5, "entries with the same term and index are equal, and so is everything before them"),
    (
        Rule::S6,
        "a leader only appends, a follower accepts only what was proposed, and only a conflict \
         truncates a log",
    ),
    (
        Rule::S7,
        "an entry is first committed by its leader, or by a follower that the leader has vouched \
         to, and then everywhere and forever",
    ),
    (Rule::S8, "a new leader has everything that was committed in earlier terms"),
    (
        Rule::S9,
        "a node is the first to commit only by an entry of its own term that is durable on a \
         majority of the members",
    ),
    (
        Rule::S10,
        "followers report their logs correctly, and the match indexes of leaders are correct",
    ),
    (Rule::S11, "equal logs lead to equal states"),
    (
        Rule::S12,
        "there is one cluster; members change one step at a time, after a commit of the leader's \
         own term",
    ),
    (Rule::S13, "applied, committed and last index are in this order"),
    (
        Rule::S15,
        "a restart finds everything durable, possibly with a prefix of pending writes, and \
         nothing else",
    ),
    (
        Rule::S16,
        "a node that has confirmed a round of a leader votes for no other node as long as the \
         round justifies a lease",
    ),
    (Rule::D1, "a disk that works correctly is not reported as failed or damaged"),
    (Rule::D2, "a node with a damaged disk reports that, or still has everything that it promised"),
    (
        Rule::D3,
        "a damaged member resets only with permission of a leader, while a majority of the \
         members without it has everything that is committed",
    ),
    (Rule::E1, "reads and writes are linearizable, with the log as the order"),
    (Rule::E2, "a write takes effect at most once"),
    (Rule::E3, "a write is answered with the result of its own entry, once that is committed"),
    (Rule::E4, "in the end, every member and observer has everything that is committed"),
    (Rule::E5, "a write that was refused or did not match never has an effect"),
    (Rule::E6, "a node reports every committed change, in order and once"),
    (Rule::E7, "a node answers from its own state, which never returns to an older one"),
    (
        Rule::E8,
        "a linearizable read reflects everything that was committed at its call, and a write is \
         ordered after that",
    ),
    (
        Rule::E9,
        "a write with an unknown outcome is settled by the next write of its node or client",
    ),
    (
        Rule::E10,
        "a transaction has seen the state just before its commit or, without changes, one state \
         during its call",
    ),
    (
        Rule::C1,
        "a write of a client takes effect at most once, whatever nodes it was sent to, and never \
         if it was refused",
    ),
    (Rule::C2, "what a client reads never goes back"),
    (Rule::C4, "a client gives up its session only if the cluster has ended it"),
    (Rule::C5, "the pages of a scan are parts of one state, without a gap"),
    (
        Rule::T1,
        "a key never expires before its time by the fastest clock, and no node believes in a \
         lease that has ended",
    ),
    (Rule::T2, "while there is a leader, a key is gone soon after its time"),
    (Rule::T3, "the time in the state never goes back, and an outage hardly advances it"),
    (
        Rule::V2,
        "every request gets one answer, and no read waits for an entry that the leader lacks",
    ),
    (
        Rule::W1,
        "a watch returns every update of its keys after its position, once and in order, or one \
         gap",
    ),
    (
        Rule::W2,
        "a waiting watch returns a gap only if the state of its node was replaced, or more \
         happened in one turn than the history holds",
    ),
    (Rule::W3, "a watch of a client ends only with its program"),
    (Rule::V7, "a node holds no more than its limits allow"),
    (Rule::M1, "the bytes that an engine holds are explained by its data, its log and its limits"),
    (Rule::M2, "the state stays within the quota, and nodes count its bytes correctly"),
    (
        Rule::V11,
        "a leader tells its followers within a millisecond what is committed, and holds no entry \
         for more than two",
    ),
];

/// All checkers, in order. The facts come first, since the others use what is committed.
#[derive(Clone, Debug, Hash)]
pub struct Invariants {
    clusters: Clusters,
    caps: Caps,
    commit_messages: Delays,
    entries: Delays,
    promises: Option<Promises>,
    expiry: Option<Expiry>,
    /// The largest quota, if every node has one.
    quota: Option<usize>,
    memory: Memory,
    /// What went wrong on the disk of each node.
    disks: Vec<Disk>,
    findings: Findings,
}

#[derive(Clone, Copy, Debug, Default, Hash)]
struct Disk {
    /// An operation failed in the current process run of the node.
    failed: bool,
    full: bool,
    damaged: bool,
    /// The node has reported damage in its current process run, and does not take part.
    told: bool,
    /// It has then asked a member whether it has a place.
    has_asked: bool,
}

impl Invariants {
    /// Creates checkers for nodes with these names, in the order of their numbers. The first
    /// `founders` are the initial members. With discovery, there are none of either: nodes are
    /// [added](Checker::added).
    pub fn new(names: &[NodeId], founders: usize, limits: Limits) -> Invariants {
        Invariants {
            clusters: Clusters::new(names, founders),
            caps: Caps::new(names.len(), limits),
            commit_messages: Delays::new(names.len(), "the commit index", Duration::from_millis(1)),
            entries: Delays::new(names.len(), "entry", Duration::from_millis(2)),
            promises: None,
            expiry: None,
            quota: None,
            memory: Memory::default(),
            disks: vec![Disk::default(); names.len()],
            findings: Findings::default(),
        }
    }

    /// Also checks leases: a leader may rely on a confirmed round for this long, and clock rates
    /// are even enough.
    #[must_use]
    pub fn with_leases(mut self, lease: Duration) -> Invariants {
        self.promises = Some(Promises::new(self.disks.len(), lease));
        self
    }

    /// Expects no promises for the rounds of these nodes, which use no lease reads.
    pub(crate) fn without_leases_of(mut self, nodes: impl Iterator<Item = usize>) -> Invariants {
        if let Some(promises) = &mut self.promises {
            promises.without_leases.extend(nodes);
        }
        self
    }

    /// Also checks when keys and leases end. With even clocks, a node may rely on its leases.
    #[must_use]
    pub fn with_expiry(mut self, election_timeout: Duration, has_even_clocks: bool) -> Invariants {
        self.expiry = Some(Expiry::new(self.disks.len(), election_timeout, has_even_clocks));
        self
    }

    /// Checks that keys age through an outage by no more than its length, if most dates are right.
    #[must_use]
    pub(crate) fn with_dates(mut self, are_right: bool) -> Invariants {
        self.expiry.iter_mut().filter(|_| are_right).for_each(Expiry::trust_dates);
        self
    }

    /// Also checks the size of the state, if every node has a quota. This is the largest.
    #[must_use]
    pub(crate) fn with_quota(self, quota: Option<usize>) -> Invariants {
        Invariants { quota, ..self }
    }

    /// Ignores violations of these rules. Unknown names are skipped.
    #[must_use]
    pub fn without(mut self, rules: &[&str]) -> Invariants {
        for (rule, _) in RULES.iter().filter(|(rule, _)| rules.contains(&rule.name())) {
            self.findings.turn_off(*rule);
        }
        self
    }

    /// Returns the commit index of the cluster that was bootstrapped first.
    pub fn committed(&self) -> u64 {
        self.clusters.first().facts.committed_up_to()
    }

    /// Returns what was compared so far.
    pub fn comparisons(&self) -> Comparisons {
        self.clusters.first().facts.comparisons
    }

    fn check_facts(&mut self, turn: &Turn<'_>) {
        let Invariants { clusters, findings, caps, .. } = self;
        if let Some(first) = turn.engine.founded() {
            clusters.founds(turn.node, first);
        }
        clusters.of(turn.node).facts.begin_turn(turn.node);
        if !turn.records.is_empty() {
            let first = turn.recorded + 1 - turn.records.len() as u64;
            for (place, record) in turn.records.iter().enumerate() {
                if let Record::Base { last } = record {
                    clusters.replaces_log(turn.node, *last, findings);
                }
                let facts = &mut clusters.of(turn.node).facts;
                let next = turn.records.get(place + 1);
                let number = first + place as u64;
                facts.recorded(turn.node, number, record, next, findings);
                // In memory mode this is durable at once: a single node votes and leads in one
                // turn.
                if number <= turn.engine.journal_durable() {
                    facts.stored(turn.node, number, findings);
                }
            }
        }
        for (to, word) in turn.words {
            if matches!(word.claim(), Claim::Offer { .. }) {
                clusters.may_reset(*to);
            }
        }
        let facts = &mut clusters.of(turn.node).facts;
        facts.stored(turn.node, turn.engine.journal_durable(), findings);
        let before = facts.vitals(turn.node);
        if turn.vitals != before || !turn.records.is_empty() {
            facts.stands(turn.node, turn.vitals, findings);
            facts.has_voted(turn.node, turn.engine.vote(), findings);
            facts.goes_by(turn.node, turn.engine.members_at(), || turn.engine.members(), findings);
        }
        for (to, word) in turn.words {
            facts.says(turn.node, *to, &word.claim(), findings);
        }
        if turn.vitals.role == RaftRole::Leader {
            for (nth, belief) in turn.engine.beliefs().enumerate() {
                facts.check_match_index(turn.node, nth, &belief, turn.events, findings);
                caps.check_window(turn.node, &belief, findings);
            }
            let told = turn.engine.beliefs().map(|belief| (belief.incarnation, belief.matched.0));
            facts.remember(turn.node, told);
        } else if before.role == RaftRole::Leader {
            facts.remember(turn.node, core::iter::empty());
        }
        if let Some((leader, index)) = turn.engine.awaited_by_reads() {
            facts.check_awaited_read(turn.node, leader, index.0, findings);
        }
        if turn.vitals.applied != before.applied {
            facts.applied(turn.node, turn.vitals.applied.0, turn.engine.state_hash(), findings);
        }
    }

    /// Checks reports of damage: an operator may discard a node because of one.
    fn check_damage(&mut self, node: usize, events: &[Event]) {
        let Disk { failed, damaged, .. } = self.disks[node];
        for event in events {
            match event {
                Event::Damaged(damage) => {
                    self.disks[node].told = true;
                    if !(failed || damaged) {
                        self.findings.broken(Rule::D1, || {
                            format!("{} reports damage that does not exist: {damage}", name(node))
                        });
                    }
                }
                Event::Removed if !self.clusters.of(node).facts.was_removed(node) => {
                    self.findings.broken(Rule::S12, || {
                        format!("{} reports its removal, but is still a member", name(node))
                    });
                }
                Event::BegunAnew { .. } => {
                    self.promises.iter_mut().for_each(|promises| promises.forget(node));
                    (self.disks[node].told, self.disks[node].damaged) = (false, false);
                    self.clusters.was_reset(node, &mut self.findings);
                }
                _ => {}
            }
        }
    }

    /// Checks a node that has not opened yet. It has no state, and may only tell others that it is
    /// not ready. A damaged node may also introduce itself, and ask a member whether it has a
    /// place.
    fn check_opening(&mut self, turn: &Turn<'_>) {
        let Invariants { clusters, findings, .. } = self;
        if turn.words.iter().any(|(_, word)| word.kind() == "client")
            || self.disks[turn.node].has_asked
        {
            self.disks[turn.node].has_asked = self.disks[turn.node].told;
            if clusters.of(turn.node).facts.has_no_place(turn.node) {
                clusters.may_reset(turn.node);
            }
        }
        let Cluster { facts, clients, .. } = clusters.of(turn.node);
        let told = self.disks[turn.node].told;
        let may_be_said = |kind: &str| match kind {
            "goodbye" => true,
            "hello" | "welcome" | "confirm" | "ping" | "probe" | "probe-details" | "client" => told,
            _ => false,
        };
        if let Some((to, word)) = turn.words.iter().find(|(_, word)| !may_be_said(word.kind())) {
            let node = name(turn.node);
            findings.broken(Rule::S4, || {
                format!("{node} is not open yet, but sends {}: {word}", name(*to))
            });
        }
        if !turn.records.is_empty() {
            findings.broken(Rule::S4, || {
                format!("{} is not open yet, but writes records", name(turn.node))
            });
        }
        for (ticket, answer) in turn.answers {
            clients.answered(turn.node, *ticket, answer, &mut facts.comparisons, findings);
        }
    }

    /// Also checks the bytes that each turn produces (M1).
    pub(crate) fn with_bounded_turns(mut self, are_bounded: bool) -> Invariants {
        self.memory.has_bounded_turns = are_bounded;
        self
    }

    fn check_clients(&mut self, turn: &Turn<'_>) {
        let Invariants { clusters, findings, expiry, .. } = self;
        let Cluster { facts, clients, .. } = clusters.of(turn.node);
        while let Some(place) = facts.committed_entry(clients.store.applied() + 1) {
            clients.committed(&facts.tree.entry(place).what, findings);
            if let Some(quota) = self.quota {
                quota::check_state(&clients.store, quota, findings);
            }
        }
        let is_replaced = turn.records.iter().any(|record| matches!(record, Record::Base { .. }));
        let is_observer = turn.engine.served_copy().is_some();
        clients.observes(turn.node, is_observer);
        clients.applied(turn.node, turn.vitals.applied.0, is_replaced);
        for (ticket, answer) in turn.answers {
            clients.answered(turn.node, *ticket, answer, &mut facts.comparisons, findings);
        }
        clients.check_waiting(turn.node, findings);
        if let Some(expiry) = expiry {
            expiry.check_leases(turn, clients, findings);
        }
        let is_member = turn.engine.is_member() || is_observer;
        clients.reported(turn.node, is_member, turn.events, &mut facts.comparisons, findings);
    }

    /// Checks that a node halts only if its disk has failed or was damaged. Simulated memory never
    /// is.
    fn check_fault(&mut self, node: usize, fault: &Fault) {
        let Disk { failed, full, damaged, .. } = self.disks[node];
        let rule = match fault {
            // A new node does not start without space for its first files. Later, a full disk is no
            // reason to halt.
            Fault::Storage(diskeyval_core::StorageFault::Failed { .. })
                if full && !self.clusters.of(node).facts.is_up(node) =>
            {
                return;
            }
            // A short read looks like a truncated file, and a write to a missing file fails.
            Fault::Storage(_) if failed || damaged => return,
            Fault::Storage(_) => Rule::D1,
            Fault::CommittedOverwritten { .. } => Rule::S7,
            Fault::Superseded if self.clusters.of(node).facts.was_superseded(node) => return,
            Fault::Superseded => Rule::S12,
            _ => Rule::S11,
        };
        self.findings.broken(rule, || format!("{} halts: {fault}", name(node)));
    }
}

impl Checker for Invariants {
    fn added(&mut self, _: Time, _: usize, id: &NodeId, cluster: usize) -> Result<(), Violation> {
        self.clusters.add_node(id, cluster);
        self.caps.add_node();
        self.commit_messages.add_node();
        self.entries.add_node();
        self.promises.iter_mut().for_each(Promises::add_node);
        self.expiry.iter_mut().for_each(Expiry::add_node);
        self.disks.push(Disk::default());
        Ok(())
    }

    fn calm_turn_follows(&mut self, _: Sealed) {
        self.expiry.iter_mut().for_each(Expiry::calm_turn_follows);
    }

    fn transaction_ended(&mut self, who: &str, sighting: &Sighting) -> Result<(), Violation> {
        if let Err(what) = self.clusters.first().clients.store.check_sighting(sighting) {
            self.findings.broken(Rule::E10, || format!("a transaction of {who} {what}"));
        }
        self.findings.take()
    }

    fn copied(&mut self, _: Time, from: usize, to: usize) -> Result<(), Violation> {
        self.clusters.of(to).facts.copied(from, to);
        Ok(())
    }

    fn started(&mut self, _: Time, node: usize, kept: &[Record]) -> Result<(), Violation> {
        if self.clusters.opens(node, kept, &mut self.findings) {
            (self.disks[node].told, self.disks[node].damaged) = (false, false);
        }
        self.clusters.of(node).facts.started(node, kept, &mut self.findings);
        self.findings.take()
    }

    fn turn(&mut self, turn: &Turn<'_>) -> Result<(), Violation> {
        if let Some(found) = turn.engine.salvaged() {
            let last = EntryId { index: found.kept, term: found.kept_term };
            self.clusters.of(turn.node).facts.recovers_from(turn.node, last);
        }
        self.check_damage(turn.node, turn.events);
        if let Some(expiry) = &mut self.expiry {
            expiry.turn(turn);
            self.clusters.of(turn.node).clients.counted = Some(expiry.counted());
        }
        for (_, answer) in turn.answers {
            if matches!(answer, Answer::Recovered(Err(Error::Refused(_)))) {
                self.clusters.is_refused(turn.node);
            }
        }
        if self.clusters.of(turn.node).facts.is_up(turn.node) {
            let before = self.clusters.of(turn.node).facts.vitals(turn.node);
            self.check_facts(turn);
            self.check_clients(turn);
            let store = &self.clusters.of(turn.node).clients.store;
            self.memory.check(turn, &before, store.sizes(), &self.caps.limits, &mut self.findings);
            if self.quota.is_some()
                && before.applied != turn.vitals.applied
                && turn.vitals.applied.0 == store.applied()
            {
                quota::check_count(turn, store, &mut self.findings);
            }
            self.clusters.check_cluster(turn, &mut self.findings);
        } else {
            self.check_opening(turn);
        }
        if let Some(promises) = &mut self.promises {
            promises.check(turn, &mut self.findings);
        }
        self.entries.check(turn.node, turn.clock, turn.engine.sent(), &mut self.findings);
        let told = turn.engine.told().map(|told| (told.peer, told.commit, told.known));
        self.commit_messages.check(turn.node, turn.clock, told, &mut self.findings);
        let burden = turn.engine.burden();
        self.caps.check(turn.node, &turn.vitals, &burden, &mut self.findings);
        self.caps.check_disk(turn, burden.disk_full, &mut self.findings);
        if let Some(fault) = turn.halted {
            self.check_fault(turn.node, fault);
        }
        self.findings.take()
    }

    fn stored(&mut self, _: Time, node: usize, up_to: u64) -> Result<(), Violation> {
        self.clusters.of(node).facts.stored(node, up_to, &mut self.findings);
        self.findings.take()
    }

    fn crashed(&mut self, _: Time, node: usize, wiped: bool) -> Result<(), Violation> {
        self.clusters.crashed(node, wiped);
        self.commit_messages.forget(node);
        self.entries.forget(node);
        self.expiry.iter_mut().for_each(|expiry| expiry.crashed(node));
        if wiped {
            self.promises.iter_mut().for_each(|promises| promises.forget(node));
        }
        let disk = &mut self.disks[node];
        (disk.failed, disk.full, disk.told) = (false, false, false);
        self.disks[node].damaged &= !wiped;
        self.findings.take()
    }

    fn harmed(&mut self, _: Time, node: usize, wrong: Wrong) -> Result<(), Violation> {
        match wrong {
            Wrong::Failed => self.disks[node].failed = true,
            Wrong::Full => self.disks[node].full = true,
            Wrong::Damaged => {
                self.disks[node].damaged = true;
                self.clusters.of(node).facts.damaged(node);
            }
        }
        self.findings.take()
    }

    fn asked(
        &mut self,
        _: Time,
        node: usize,
        ticket: Ticket,
        request: &Request,
    ) -> Result<(), Violation> {
        if matches!(request, Request::Recover) {
            self.clusters.tell(node);
        }
        if let Some(expiry) = &mut self.expiry {
            expiry.asked(node, ticket, request);
            self.clusters.of(node).clients.counted = Some(expiry.counted());
        }
        self.clusters.of(node).clients.asked(node, ticket, request);
        self.findings.take()
    }

    fn dropped(&mut self, _: Time, node: usize, ticket: Ticket) -> Result<(), Violation> {
        self.clusters.of(node).clients.dropped(ticket);
        Ok(())
    }

    fn read_between_turns(
        &mut self,
        _: Time,
        node: usize,
        key: &Bytes,
        read: Read,
        found: Option<&Versioned>,
    ) -> Result<(), Violation> {
        self.clusters.of(node).clients.read_between_turns(
            node,
            key,
            read,
            found,
            &mut self.findings,
        );
        self.findings.take()
    }

    fn client_asked(
        &mut self,
        _: Time,
        client: u64,
        ticket: Ticket,
        request: &Request,
    ) -> Result<(), Violation> {
        self.memory.client_asked(request);
        self.expiry.iter_mut().for_each(|expiry| expiry.client_asked(client, ticket, request));
        self.clusters.of_client(client).clients.client_asked(client, ticket, request);
        self.findings.take()
    }

    fn client_answered(
        &mut self,
        _: Time,
        client: u64,
        ticket: Ticket,
        answer: &Answer,
    ) -> Result<(), Violation> {
        self.expiry.iter_mut().for_each(|expiry| expiry.client_answered(client, ticket, answer));
        let Cluster { clients, .. } = self.clusters.of_client(client);
        clients.client_answered(client, ticket, answer, &mut self.findings);
        self.findings.take()
    }

    fn client_welcomed(&mut self, _: Time, node: usize, client: u64) -> Result<(), Violation> {
        self.clusters.welcomes(node, client);
        Ok(())
    }

    fn client_turn(&mut self, turn: &ClientTurn<'_>) -> Result<(), Violation> {
        let Invariants { clusters, findings, expiry, .. } = self;
        let is_elsewhere =
            turn.connected.is_some_and(|node| clusters.serves(node, turn.client, findings));
        let Cluster { clients, .. } = clusters.of_client(turn.client);
        if let Some(session) = turn.lost_session.filter(|_| !is_elsewhere)
            && clients.store.has_lease(session)
        {
            findings.broken(Rule::C4, || {
                format!(
                    "c{} gives up its session {session}, which the cluster still has",
                    turn.client
                )
            });
        }
        if let Some(expiry) = expiry {
            expiry.client_turn(turn, clients, findings);
        }
        findings.take()
    }

    fn client_ended(&mut self, _: Time, client: u64) -> Result<(), Violation> {
        self.expiry.iter_mut().for_each(|expiry| expiry.client_ended(client));
        self.clusters.of_client(client).clients.client_ended(client);
        self.findings.take()
    }

    fn recovered(&mut self, _: Time, node: usize) -> Result<(), Violation> {
        self.clusters.tell(node);
        self.findings.take()
    }

    fn recovers_from(&mut self, _: Time, node: usize, last: EntryId) -> Result<(), Violation> {
        self.clusters.of(node).facts.recovers_from(node, last);
        self.findings.take()
    }

    fn finished(&mut self, _: Time, alive: &[(usize, &Engine)]) -> Result<(), Violation> {
        let Invariants { clusters, findings, .. } = self;
        for Cluster { facts, clients, .. } in clusters.all() {
            let alone: Vec<usize> = alive.iter().map(|(node, _)| *node).collect();
            facts.finished(findings);
            clients.finished(&alone, findings);
            let committed = facts.committed_up_to();
            let serves = |node: usize, engine: &Engine| {
                facts.is_seated(node) || facts.is_up(node) && engine.served_copy().is_some()
            };
            for (node, engine) in alive.iter().filter(|(node, engine)| serves(*node, engine)) {
                let applied = engine.vitals().applied;
                if applied.0 < committed {
                    findings.broken(Rule::E4, || {
                        format!(
                            "{} has applied only up to {applied} at the end, but {committed} is \
                             committed",
                            name(*node)
                        )
                    });
                }
            }
        }
        self.findings.take()
    }
}
