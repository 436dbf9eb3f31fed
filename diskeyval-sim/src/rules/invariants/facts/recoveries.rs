//! Nodes that were forced to start a new cluster because the quorum is lost for good. The new
//! cluster has the whole state of the node, and begins at a revision that the former cluster never
//! reaches.

use core::time::Duration;

use diskeyval_core::{ClusterId, EntryId, Incarnation};
use diskeyval_proto::Record;
use diskeyval_proto::inspect::What;
use diskeyval_proto::internal::revision_ceiling;

use super::super::findings::Findings;
use super::super::tree::Place;
use super::{EMPTY, Facts, Image, NOTHING, Node, Storage};
use crate::trace::notes::name;
use crate::trace::observe::Rule;

/// The least distance between the last entry of a node's log and the first of its new cluster. It
/// is the distance itself where the date is not known, as for a directory.
pub(crate) const LEAP: u64 = 1 << 40;

impl Facts {
    /// Records the end of the log from which a node starts a new cluster.
    pub(crate) fn recovers_from(&mut self, at: usize, last: EntryId) {
        self.nodes[at].recovers_from = last;
    }

    /// Returns the log from which a node starts a new cluster at `base`: everything in its memory
    /// if it runs; otherwise what was durable, possibly with more of what was being written. Only
    /// after damage may it be less, or an earlier log whose truncation was lost.
    pub(crate) fn held(&self, at: usize, base: EntryId, findings: &mut Findings) -> Place {
        let node = &self.nodes[at];
        let durable = node.storage.map_or(EMPTY, |storage| self.storages[storage].durable.last);
        // A node that runs knows the date, and adds nothing to its log while it recovers.
        let kept = if base.index.0 < revision_ceiling(Duration::ZERO) {
            base.index.0.saturating_sub(LEAP)
        } else if node.up {
            self.tree.index(node.now.last)
        } else if node.is_damaged && node.recovers_from != EntryId::default() {
            node.recovers_from.index.0
        } else {
            self.tree.index(node.pending.back().map_or(durable, |(_, image)| image.last))
        };
        let mut logs =
            core::iter::once(durable).chain(node.pending.iter().map(|(_, image)| image.last));
        let is_kept = |last: &Place| self.tree.index(*last) == kept;
        let place = if node.up {
            Some(node.now.last).filter(is_kept)
        } else if node.is_damaged {
            let earlier =
                node.storage.into_iter().flat_map(|storage| self.storages[storage].left.values());
            let mut places =
                logs.chain(earlier.copied()).filter_map(|last| self.tree.at(last, kept));
            places.find(|place| self.tree.entry(*place).term == node.recovers_from.term.0)
        } else {
            // Or a leader's snapshot has replaced the log, and the node crashed before it could
            // report that.
            let taken =
                self.committed_entry(kept).filter(|place| !self.tree.holds(durable, *place));
            logs.find(is_kept).or(taken)
        };
        place.unwrap_or_else(|| {
            findings.broken(Rule::S12, || {
                let (node, last) = (name(at), self.tree.index(node.now.last));
                format!(
                    "{node} forces a new cluster after entry {base}, which is not {LEAP} above \
                     its last entry {last}"
                )
            });
            durable
        })
    }

    /// Returns the current incarnation of a node.
    pub(crate) fn life(&self, at: usize) -> Option<Incarnation> {
        self.nodes[at].storage.map(|storage| self.storages[storage].incarnation)
    }

    /// Returns the entries of the log that ends here, in order.
    pub(crate) fn log(&self, last: Place) -> Vec<&What> {
        let places = core::iter::successors(Some(last), |place| Some(self.tree.parent(*place)));
        let mut log: Vec<&What> = places
            .take_while(|place| *place != EMPTY)
            .map(|place| &self.tree.entry(place).what)
            .collect();
        log.reverse();
        log
    }

    /// Returns the model of the new cluster, whose only node has this incarnation. What of it is
    /// durable is not known yet.
    pub(crate) fn new_cluster(&self, at: usize, base: EntryId, incarnation: Incarnation) -> Facts {
        let mut next = Facts::new(&self.names, self.founders);
        next.origin = base.index.0.saturating_sub(1);
        let seats = vec![(self.names[at].clone(), Some(incarnation))];
        // The cluster id is taken from the node's reports.
        let genesis = What::Genesis { cluster: ClusterId::default(), seats };
        let root = next.tree.root(base.index.0, base.term.0, genesis);
        next.committed.push((root, base.term.0));
        let former = self.nodes[at].storage.map(|storage| self.storages[storage].durable);
        let durable = Image { is_named: true, last: EMPTY, ..former.unwrap_or(NOTHING) };
        next.storages.push(Storage { node: at, incarnation, durable, left: Default::default() });
        let now = Image { last: EMPTY, ..self.nodes[at].now };
        let vitals = self.nodes[at].vitals;
        // A node that had permission to reset before still has it.
        for (node, former) in next.nodes.iter_mut().zip(&self.nodes) {
            node.may_reset = former.may_reset;
        }
        let node = &mut next.nodes[at];
        (node.up, node.storage, node.now, node.vitals) = (self.nodes[at].up, Some(0), now, vitals);
        next
    }

    /// Lets the log of a cluster without entries begin with the empty state that `init` has made.
    /// Returns `false` if the cluster has begun otherwise.
    pub(crate) fn begin_at(&mut self, base: EntryId, genesis: What) -> bool {
        // A founder may be lost with its state before any other node has it.
        let is_held =
            |node: &Node| node.storage.is_some_and(|it| self.storages[it].durable.last != EMPTY);
        if self.committed.len() > 1 || self.nodes.iter().any(is_held) {
            return false;
        }
        self.origin = base.index.0 - 1;
        self.committed = vec![(self.tree.root(base.index.0, base.term.0, genesis), base.term.0)];
        self.hashes.clear();
        self.leaderships.clear();
        true
    }

    /// Records what the node finds at its first start in the new cluster.
    pub(crate) fn begins_with(&mut self, at: usize, kept: &[Record], findings: &mut Findings) {
        let found = self.found(at, kept, Rule::S15, findings);
        if let Some(storage) = self.nodes[at].storage {
            self.storages[storage].durable = found;
        }
    }

    /// Returns the id of the cluster, once it has bootstrapped.
    pub(crate) fn cluster(&self) -> Option<ClusterId> {
        match &self.tree.entry(self.committed_entry(1)?).what {
            What::Genesis { cluster, .. } => Some(*cluster),
            _ => None,
        }
    }

    /// Returns whether the new cluster of a node is durable.
    pub(crate) fn has_durable_cluster(&self, at: usize) -> bool {
        self.nodes[at].storage.is_some_and(|storage| self.storages[storage].durable.last != EMPTY)
    }
}
