//! Checks the updates and gaps that a watch returns.

use diskeyval_core::{Change, KeyRange, Position, Update};

use super::{Clients, Pending, ProcessRun, rules};
use crate::rules::invariants::findings::Findings;
use crate::trace::notes::name;

impl Clients {
    /// Returns whether a watch has got all changes of its keys between the two positions.
    pub(super) fn are_all_updates(
        &self,
        range: &KeyRange,
        after: Position,
        updates: &[Update],
        position: Position,
    ) -> bool {
        let (from, to) = (after.revision(), position.revision());
        let expected = self.store.changes().iter();
        let expected = expected.filter(|change| {
            change.revision > from && change.revision <= to && range.contains(&change.key)
        });
        !is_of_other_cluster(after, position)
            && updates.iter().map(Change::from).eq(expected.cloned())
    }

    /// Checks the updates of a watch.
    pub(super) fn check_updates(
        &self,
        node: usize,
        range: &KeyRange,
        after: Position,
        updates: &[Update],
        position: Position,
        findings: &mut Findings,
    ) {
        let applied = self.process_runs[node].applied;
        let is_complete = self.are_all_updates(range, after, updates, position);
        if !is_complete || position.revision() > applied.max(after.revision()) {
            findings.broken(rules::EVERY_UPDATE, || {
                let revisions: Vec<u64> = updates.iter().map(|update| update.revision).collect();
                format!(
                    "{} returns the updates {revisions:?} of a watch after {after}, up to \
                     {position}; it has applied {applied}",
                    name(node)
                )
            });
        }
    }

    /// Checks that a watch after one position had a reason for its gap up to another.
    pub(super) fn check_gap(
        &self,
        pending: &Pending,
        after: Position,
        position: Position,
        findings: &mut Findings,
    ) {
        let ProcessRun { turns, replaced, before, applied, .. } = self.process_runs[pending.node];
        // In its first turn, it is compared with the history of the node, which is bounded. So is
        // what one turn adds, but the last update always stays.
        let has_waited = pending.turn + 1 < turns && replaced <= pending.turn;
        let changes = self.store.changes().iter();
        let mut of_turn: Vec<u64> = changes.map(|change| change.revision).collect();
        of_turn.retain(|revision| *revision > before && *revision <= applied);
        of_turn.dedup();
        if has_waited && of_turn.len() <= 1 && !is_of_other_cluster(after, position) {
            findings.broken(rules::NO_NEEDLESS_GAP, || {
                format!("{} reports a gap to a pending watch after {after}", name(pending.node))
            });
        }
    }
}

fn is_of_other_cluster(after: Position, position: Position) -> bool {
    after.cluster().is_some_and(|cluster| Some(cluster) != position.cluster())
}
