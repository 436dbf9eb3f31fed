//! Replicas with discovery: nodes that are added during a run, copied disks, and the genesis that a
//! bootstrapping node writes before any election.

use diskeyval_core::{Incarnation, NodeId};
use diskeyval_proto::inspect::{Said, What};

use super::{EMPTY, Facts, Node, Place, Storage};

impl Facts {
    pub(crate) fn names(&self) -> &[NodeId] {
        &self.names
    }

    pub(crate) fn add_node(&mut self, id: &NodeId) {
        self.names.push(id.clone());
        self.nodes.push(Node::unborn());
    }

    /// Gives a new node what another one has on its disk, as if that one had just crashed.
    pub(crate) fn copied(&mut self, from: usize, to: usize) {
        let Some(original) = self.nodes[from].storage else { return };
        self.nodes[to] = Node { storage: Some(self.storages.len()), ..self.nodes[from].clone() };
        self.storages.push(Storage { node: to, ..self.storages[original].clone() });
        self.crashed(to, false);
    }

    /// Returns the storages of an incarnation: more than one if a disk was copied.
    pub(super) fn copies_of(&self, incarnation: Incarnation) -> impl Iterator<Item = usize> {
        (0..self.storages.len())
            .filter(move |storage| self.storages[*storage].incarnation == incarnation)
    }

    /// Returns whether a replica is elected with another genesis than a former bootstrapping node
    /// that is down, before any cluster exists. Each genesis begins with the first term.
    pub(super) fn founds_again(&self, at: usize, former: usize, its_log: Place) -> bool {
        let genesis = |log: Place| self.tree.at(log, 1);
        self.founders == 0
            && self.founded.is_none()
            && !self.nodes[former].up
            && genesis(its_log) != genesis(self.nodes[at].now.last)
    }

    /// Returns whether a new entry is the genesis of a replica that bootstraps a cluster in its
    /// current term.
    pub(super) fn founds(&self, at: usize, said: &Said) -> bool {
        let now = self.nodes[at].now;
        self.founders == 0
            && now.last == EMPTY
            && said.term.0 == now.term
            && matches!(said.what, What::Genesis { .. })
    }
}
