//! Damaged nodes that reset: the other members must have everything that the node held.

use super::super::findings::Findings;
use super::{Facts, NOTHING};
use crate::trace::notes::name;
use crate::trace::observe::Rule;

impl Facts {
    /// Checks that a leader permits a reset only if a majority of the members, without that node,
    /// holds everything that it has committed or vouched for. A follower may have committed the
    /// latter.
    pub(super) fn check_reset_permission(&mut self, at: usize, to: usize, findings: &mut Findings) {
        self.may_reset(to);
        let node = &self.nodes[at];
        let vouched = self
            .leadership(node.now.term, node.storage)
            .map_or_default(|leadership| leadership.vouched);
        let commit = node.vitals.commit.0.max(vouched);
        let entry = self.committed_entry(commit).or_else(|| self.tree.at(node.now.last, commit));
        let Some(entry) = entry.filter(|_| commit > 0) else { return };
        let configuration = self.tree.entry(self.nodes[at].now.last).configuration;
        let holds = |storage: usize| self.tree.holds(self.storages[storage].durable.last, entry);
        let is_held_in = |members| {
            self.majority(members, |storage| self.storages[storage].node != to && holds(storage))
        };
        // The permission may have been given before the leader proposed another membership in the
        // same turn.
        if !is_held_in(configuration) && !is_held_in(self.configuration_before) {
            findings.broken(Rule::D3, || {
                let (leader, node) = (name(at), name(to));
                format!(
                    "{leader} permits {node} to reset, but without it no majority has everything \
                     up to {commit}"
                )
            });
        }
    }

    /// Returns whether the committed members do not include a node, so that nothing rests on its
    /// files.
    pub(crate) fn has_no_place(&self, at: usize) -> bool {
        let members = self
            .committed
            .last()
            .and_then(|(last, _)| self.members(self.tree.entry(*last).configuration));
        members.is_some_and(|members| members.all().all(|(id, _)| *id != self.names[at]))
    }

    /// Records a permission to reset, which may come from another cluster.
    pub(in crate::rules::invariants) fn may_reset(&mut self, to: usize) {
        self.nodes[to].may_reset = true;
    }

    /// Records that a node has quarantined its data. The promises of the former storage remain; a
    /// new storage follows.
    pub(crate) fn was_reset(&mut self, at: usize, findings: &mut Findings) {
        if !self.nodes[at].may_reset {
            findings.broken(Rule::D3, || format!("{} resets without a permission", name(at)));
        }
        let node = &mut self.nodes[at];
        node.storage = None;
        node.is_damaged = false;
        node.pending.clear();
        node.now = NOTHING;
    }
}
