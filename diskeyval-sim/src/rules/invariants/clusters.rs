//! Tracks several clusters: the one that was bootstrapped, one for each node that was forced to
//! start a new cluster, and one for each set of replicas that bootstraps its own. Each has its own
//! log, leaders and clients.

use diskeyval_core::{ClusterId, EntryId, NodeId};
use diskeyval_proto::Record;
use diskeyval_proto::inspect::What;
use diskeyval_proto::internal::SmallMap;

use super::clients::Clients;
use super::facts::{Facts, LEAP};
use super::findings::Findings;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Turn, incarnation};

/// The reference models of one cluster.
#[derive(Clone, Debug, Hash)]
pub(super) struct Cluster {
    pub(super) facts: Facts,
    pub(super) clients: Clients,
    /// The cluster id that its node reports.
    cluster: Option<ClusterId>,
}

/// All clusters, and which node belongs to which.
#[derive(Clone, Debug, Hash)]
pub(super) struct Clusters {
    clusters: Vec<Cluster>,
    of: Vec<usize>,
    /// The cluster of each node as long as it has not forced a new one.
    home: Vec<usize>,
    /// The same for clients outside, unless it is the first cluster.
    of_clients: SmallMap<u64, usize>,
    /// The same for each node when it last welcomed a client, unless it was the first cluster.
    at_welcome: SmallMap<(usize, u64), usize>,
    /// The nodes that were asked to force a new cluster.
    was_asked: Vec<bool>,
    /// The empty state that each node has last begun to install after `init`.
    founded: SmallMap<usize, (EntryId, What)>,
}

impl Clusters {
    pub(super) fn new(names: &[NodeId], founders: usize) -> Clusters {
        let (facts, clients) = (Facts::new(names, founders), Clients::new(names));
        let nodes = names.len();
        Clusters {
            clusters: vec![Cluster { facts, clients, cluster: None }],
            of: vec![0; nodes],
            home: vec![0; nodes],
            of_clients: SmallMap::new(),
            at_welcome: SmallMap::new(),
            was_asked: vec![false; nodes],
            founded: SmallMap::new(),
        }
    }

    /// Adds a replica. No cluster is forced in a run with discovery, so its number is its place.
    pub(super) fn add_node(&mut self, id: &NodeId, cluster: usize) {
        while self.clusters.len() <= cluster {
            let names = self.first().facts.names();
            self.clusters.push(Cluster {
                facts: Facts::new(names, 0),
                clients: Clients::new(names),
                cluster: None,
            });
        }
        for era in &mut self.clusters {
            era.facts.add_node(id);
            era.clients.add_node(id);
        }
        self.of.push(cluster);
        self.home.push(cluster);
        self.was_asked.push(false);
    }

    /// Returns the cluster that was bootstrapped.
    pub(super) fn first(&self) -> &Cluster {
        &self.clusters[0]
    }

    /// Returns the cluster of a client outside.
    pub(super) fn of_client(&mut self, client: u64) -> &mut Cluster {
        &mut self.clusters[self.of_clients.get(&client).copied().unwrap_or(0)]
    }

    pub(super) fn welcomes(&mut self, node: usize, client: u64) {
        match self.of[node] {
            0 => self.at_welcome.remove(&(node, client)),
            cluster => self.at_welcome.insert((node, client), cluster),
        };
    }

    /// Handles that a node serves a client from now on. Returns whether it belongs to another
    /// cluster than the last one.
    pub(super) fn serves(&mut self, node: usize, client: u64, findings: &mut Findings) -> bool {
        let next = self.at_welcome.get(&(node, client)).copied().unwrap_or(0);
        let former = self.of_clients.insert(client, next).unwrap_or(0);
        if former != next {
            let (seen, revision) = (
                self.clusters[former].clients.seen_by(client),
                self.clusters[next].clients.store.applied(),
            );
            if revision < seen {
                findings.broken(Rule::C2, || {
                    format!(
                        "c{client} has seen revision {seen}, and follows another cluster, which \
                         is at revision {revision}"
                    )
                });
            }
            let requests = self.clusters[former].clients.client_leaves(client);
            self.clusters[next].clients.client_enters(requests);
        }
        former != next
    }

    pub(super) fn all(&mut self) -> impl Iterator<Item = &mut Cluster> {
        self.clusters.iter_mut()
    }

    /// Returns the cluster of a node.
    pub(super) fn of(&mut self, node: usize) -> &mut Cluster {
        &mut self.clusters[self.of[node]]
    }

    pub(super) fn tell(&mut self, node: usize) {
        self.was_asked[node] = true;
    }

    pub(super) fn is_refused(&mut self, node: usize) {
        self.was_asked[node] = false;
    }

    /// Records that a node may reset. A node that forced a new cluster and is damaged now may not
    /// know that it has left the others.
    pub(super) fn may_reset(&mut self, node: usize) {
        self.clusters.iter_mut().for_each(|era| era.facts.may_reset(node));
    }

    /// Records that a node has quarantined all its data, of whichever cluster. The first cluster
    /// admits it again.
    pub(super) fn was_reset(&mut self, node: usize, findings: &mut Findings) {
        self.clusters.iter_mut().for_each(|era| era.facts.was_reset(node, findings));
        self.of[node] = self.home[node];
    }

    /// Records that a node installs the empty state with which `init` starts a cluster.
    pub(super) fn founds(&mut self, node: usize, first: (EntryId, What)) {
        self.founded.insert(node, first);
    }

    /// Lets the cluster of a node begin, if the snapshot that it has stored is that state.
    fn begin_if_founded(&mut self, node: usize, base: EntryId) {
        let Some((_, genesis)) = self.founded.get(&node).filter(|(first, _)| *first == base) else {
            return;
        };
        let Cluster { facts, clients, .. } = &mut self.clusters[self.of[node]];
        if facts.committed_at(base).is_none() && facts.begin_at(base, genesis.clone()) {
            clients.begin_after(base.index.0 - 1);
        }
    }

    /// Handles that a running node has replaced its log by a snapshot, which may be the start of a
    /// new cluster.
    pub(super) fn replaces_log(&mut self, node: usize, base: EntryId, findings: &mut Findings) {
        self.begin_if_founded(node, base);
        let facts = &self.clusters[self.of[node]].facts;
        let is_alone = self.was_asked[node] && facts.committed_at(base).is_none();
        let Some(life) = facts.life(node).filter(|_| is_alone) else { return };
        let (held, next) = (facts.held(node, base, findings), facts.new_cluster(node, base, life));
        self.begin(node, base, next, held);
    }

    /// Assigns a node that opens to its cluster. Returns whether it starts a new one.
    pub(super) fn opens(&mut self, node: usize, kept: &[Record], findings: &mut Findings) -> bool {
        let base = kept.iter().rev().find_map(|record| match record {
            Record::Base { last } => Some(*last),
            _ => None,
        });
        base.into_iter().for_each(|base| self.begin_if_founded(node, base));
        let knows = |era: &Cluster| base.is_some_and(|base| era.facts.committed_at(base).is_some());
        let life = incarnation(kept).filter(|_| self.was_asked[node]);
        // Two nodes that force new clusters from equal logs begin with the same entry. A node that
        // does so by its directory has a new incarnation then.
        let is_another = self.of(node).facts.life(node) != life;
        let is_alone = |base: &EntryId| {
            base.index.0 > LEAP && (is_another || !self.clusters.iter().any(knows))
        };
        if let (Some(base), Some(life)) = (base.filter(is_alone), life) {
            let facts = &self.of(node).facts;
            let held = facts.held(node, base, findings);
            let mut next = facts.new_cluster(node, base, life);
            next.begins_with(node, kept, findings);
            self.begin(node, base, next, held);
            return true;
        }
        // It was asked to force a new cluster, but crashed before that was durable. It still
        // belongs to the former one.
        let own = self.of[node];
        let era = if knows(&self.clusters[own]) {
            own
        } else {
            self.clusters.iter().rposition(knows).unwrap_or(self.home[node])
        };
        if era != self.of[node] && self.of(node).facts.has_durable_cluster(node) {
            findings.broken(Rule::S15, || {
                format!(
                    "{} has forced a new cluster, but opens as a member of the former one",
                    name(node)
                )
            });
        }
        self.of[node] = era;
        false
    }

    fn begin(&mut self, node: usize, base: EntryId, facts: Facts, held: super::tree::Place) {
        let former = &mut self.clusters[self.of[node]];
        let log = former.facts.log(held);
        let life = facts.life(node).unwrap_or_default();
        let clients = former.clients.new_cluster(node, life, &log, base.index.0);
        former.facts.crashed(node, false);
        former.clients.crashed(node);
        self.was_asked[node] = false;
        self.of[node] = self.clusters.len();
        self.clusters.push(Cluster { facts, clients, cluster: None });
    }

    /// Checks after a turn that no other cluster has the same id.
    pub(super) fn check_cluster(&mut self, turn: &Turn<'_>, findings: &mut Findings) {
        let era = self.of[turn.node];
        if era == self.home[turn.node]
            || self.clusters[era].cluster.is_some()
            || !self.clusters[era].facts.is_up(turn.node)
        {
            return;
        }
        let cluster = turn.engine.status().cluster_id;
        let mut others = self.clusters.iter().map(|other| other.facts.cluster().or(other.cluster));
        if cluster.is_none() || others.any(|other| other == cluster) {
            findings.broken(Rule::S12, || {
                format!(
                    "{} has forced a new cluster, but its cluster id is not new",
                    name(turn.node)
                )
            });
        }
        self.clusters[era].cluster = cluster;
    }

    pub(super) fn crashed(&mut self, node: usize, wiped: bool) {
        for era in &mut self.clusters {
            era.facts.crashed(node, wiped);
            era.clients.crashed(node);
        }
        if wiped {
            self.of[node] = self.home[node];
        }
    }
}
