//! Comparison of the members' states by their hashes, at regular log indexes.
//!
//! The leader chooses an index, every follower reports its hash at that index, and the leader sends
//! the result to all. A node that differs from an agreeing majority halts. If no majority agrees,
//! all halt.

use alloc::collections::VecDeque;

use crate::kv::Checkpoint;
use crate::raft::message::HashVerdict;
use crate::small::SmallMap;
use crate::types::{Fault, Index, NodeId};

/// The number of hashes that are kept.
const MAX_CHECKPOINTS: usize = 128;

/// The hashes of this node at the indexes that can be compared.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct Checkpoints {
    recent: VecDeque<Checkpoint>,
}

impl Checkpoints {
    pub(in crate::raft) fn record(&mut self, checkpoint: Checkpoint) {
        if self.recent.len() == MAX_CHECKPOINTS {
            self.recent.pop_front();
        }
        self.recent.push_back(checkpoint);
    }

    pub(in crate::raft) fn latest(&self) -> Option<Checkpoint> {
        self.recent.back().copied()
    }

    pub(in crate::raft) fn at(&self, index: Index) -> Option<Checkpoint> {
        self.recent.iter().rev().find(|checkpoint| checkpoint.at == index).copied()
    }

    /// Returns the error that a result means for this node.
    pub(in crate::raft) fn check(&self, verdict: HashVerdict) -> Option<Fault> {
        match (verdict.agreed, self.at(verdict.at)) {
            (None, _) => Some(Fault::NoAgreement { at: verdict.at }),
            (Some(agreed), Some(own)) if own.hash != agreed => {
                Some(Fault::Diverged { at: verdict.at })
            }
            (Some(_), _) => None,
        }
    }
}

/// The comparison that a leader runs. There is one index at a time.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct Comparison {
    /// The compared index, and the reported hashes.
    open: Option<(Index, SmallMap<NodeId, u128>)>,
    /// The number of heartbeats since it was started.
    age: u32,
    /// The result of the last comparison.
    verdict: Option<HashVerdict>,
}

/// After this many heartbeats, a comparison with missing reports is dropped.
const MAX_HEARTBEATS: u32 = 10;

impl Comparison {
    /// Returns the index to compare, or 0.
    pub(in crate::raft) fn index(&self) -> Index {
        self.open.as_ref().map_or(Index(0), |(at, _)| *at)
    }

    /// Returns the result of the last comparison.
    pub(in crate::raft) fn verdict(&self) -> Option<HashVerdict> {
        self.verdict
    }

    /// Starts the next comparison if the last one is complete or too old. Called at every
    /// heartbeat.
    pub(in crate::raft) fn on_heartbeat(&mut self, own: Option<Checkpoint>, id: &NodeId) {
        self.age += 1;
        if self.open.is_some() && self.age <= MAX_HEARTBEATS {
            return;
        }
        let done = self.verdict.map_or(Index(0), |verdict| verdict.at);
        self.age = 0;
        self.open = own
            .filter(|own| own.at > done)
            .map(|own| (own.at, SmallMap::from_iter([(id.clone(), own.hash)])));
    }

    /// Handles the report of an admitted member. `voters` is the number of voters. Returns the
    /// result if there is one.
    pub(in crate::raft) fn report(
        &mut self,
        from: &NodeId,
        at: Index,
        hash: u128,
        voters: usize,
    ) -> Option<HashVerdict> {
        let (open, reports) = self.open.as_mut().filter(|(open, _)| *open == at)?;
        reports.insert(from.clone(), hash);
        let mut tally: SmallMap<u128, usize> = SmallMap::new();
        for hash in reports.values() {
            *tally.entry(*hash).or_default() += 1;
        }
        let agreed = tally.iter().find(|(_, count)| **count > voters / 2).map(|(hash, _)| *hash);
        let differing = tally.len() > 1;
        // With an agreeing majority, the result need not wait for the other reports, since each
        // node compares for itself.
        if agreed.is_none() && !(reports.len() == voters && differing) {
            return None;
        }
        let verdict = HashVerdict { at: *open, agreed };
        self.verdict = Some(verdict);
        self.open = None;
        Some(verdict)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(name: &str) -> NodeId {
        NodeId::new(name).expect("a good name")
    }

    fn opened() -> Comparison {
        let mut comparison = Comparison::default();
        comparison.on_heartbeat(Some(Checkpoint { at: Index(1024), hash: 7 }), &id("a"));
        comparison
    }

    #[test]
    fn an_agreeing_majority_decides() {
        let mut comparison = opened();
        assert_eq!(comparison.index(), Index(1024));
        let verdict = comparison.report(&id("b"), Index(1024), 7, 3);
        assert_eq!(verdict, Some(HashVerdict { at: Index(1024), agreed: Some(7) }));
    }

    #[test]
    fn the_leader_itself_may_differ_from_the_majority() {
        let mut comparison = opened();
        assert_eq!(comparison.report(&id("b"), Index(1024), 8, 3), None);
        let verdict = comparison.report(&id("c"), Index(1024), 8, 3).expect("two of three agree");
        let mut own = Checkpoints::default();
        own.record(Checkpoint { at: Index(1024), hash: 7 });
        assert_eq!(own.check(verdict), Some(Fault::Diverged { at: Index(1024) }));
    }

    #[test]
    fn without_a_majority_all_halt() {
        let mut comparison = opened();
        comparison.report(&id("b"), Index(1024), 8, 3);
        let verdict = comparison.report(&id("c"), Index(1024), 9, 3).expect("all have reported");
        assert_eq!(
            Checkpoints::default().check(verdict),
            Some(Fault::NoAgreement { at: Index(1024) })
        );
    }

    #[test]
    fn only_hashes_of_the_same_index_are_compared() {
        let mut comparison = opened();
        assert_eq!(comparison.report(&id("b"), Index(2048), 8, 3), None);
        let mut own = Checkpoints::default();
        own.record(Checkpoint { at: Index(2048), hash: 8 });
        assert_eq!(own.check(HashVerdict { at: Index(1024), agreed: Some(7) }), None);
    }
}
