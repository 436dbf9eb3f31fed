//! Checks the changes that a node reports to its subscribers.

use diskeyval_core::{Change, Event};

use super::{Clients, rules};
use crate::rules::invariants::facts::Comparisons;
use crate::rules::invariants::findings::Findings;
use crate::trace::notes::name;

impl Clients {
    /// Checks that a node reports every change, in order, from the first that it reports. An
    /// observer counts as a member.
    pub(crate) fn reported(
        &mut self,
        node: usize,
        is_member: bool,
        events: &[Event],
        comparisons: &mut Comparisons,
        findings: &mut Findings,
    ) {
        for event in events {
            match event {
                Event::Change(change) => {
                    comparisons.events += 1;
                    self.check_change(node, change, findings);
                }
                Event::Resync { revision } => {
                    comparisons.resyncs += 1;
                    self.check_resync(node, *revision, findings);
                }
                _ => {}
            }
        }
        // A removed node may become a member again. It then reports all changes in between as one
        // gap.
        if !is_member {
            return;
        }
        let run = self.process_runs[node];
        let missed = run.next_change.and_then(|next| self.store.changes().get(next));
        if let Some(missed) = missed.filter(|missed| missed.revision <= run.applied) {
            findings.broken(rules::EVERY_EVENT, || {
                let (node, revision, applied) = (name(node), missed.revision, run.applied);
                format!(
                    "{node} has applied {applied}, but does not report the change of revision \
                     {revision}"
                )
            });
            self.process_runs[node].next_change = None;
        }
    }

    /// Checks a report that changes up to here were skipped: the node has applied them, and has
    /// reported none after them.
    fn check_resync(&mut self, node: usize, revision: u64, findings: &mut Findings) {
        let changes = self.store.changes();
        let run = &mut self.process_runs[node];
        let next = changes.partition_point(|known| known.revision <= revision);
        let is_news =
            run.resynced < revision && run.next_change.is_none_or(|former| former <= next);
        if !is_news || revision > run.applied {
            let applied = run.applied;
            return findings.broken(rules::EVERY_EVENT, || {
                let node = name(node);
                format!(
                    "{node} skips events up to {revision}, but has applied only up to {applied}, \
                     or has reported later events"
                )
            });
        }
        run.resynced = revision;
        run.next_change = Some(next);
    }

    /// Checks that a reported change is the next one, and is applied.
    fn check_change(&mut self, node: usize, change: &Change, findings: &mut Findings) {
        let changes = self.store.changes();
        let next = self.process_runs[node]
            .next_change
            .unwrap_or_else(|| changes.partition_point(|known| known.revision < change.revision));
        let is_applied = change.revision <= self.process_runs[node].applied;
        if changes.get(next) == Some(change) && is_applied {
            self.process_runs[node].next_change = Some(next + 1);
            return;
        }
        findings.broken(rules::EVERY_EVENT, || {
            let (node, reported) = (name(node), change.revision);
            match changes.get(next) {
                Some(next) if is_applied => {
                    format!(
                        "{node} reports the change of revision {reported}, but the next one is \
                         that of revision {}",
                        next.revision
                    )
                }
                _ => {
                    format!(
                        "{node} reports the change of revision {reported}, which is not committed, \
                         or not applied there"
                    )
                }
            }
        });
    }
}
