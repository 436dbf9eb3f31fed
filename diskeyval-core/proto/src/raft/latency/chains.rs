//! Fills in the placeholders of a batch as the leader appends it (`types/batch/placeholder.rs`).
//!
//! A *chain* is a series of updates of one key, each sent without waiting for the one before; a
//! *link* is one of them. A link of a chain expects its key to have the index of the link before as
//! its revision. Only that entry can give the key this revision, so the link applies only if its
//! predecessor did. If the leader does not know the predecessor, the link does not match.

use alloc::collections::VecDeque;

use crate::mutants::{Mutant, is};
use crate::types::{ChainLink, Index, Operations, Placeholder, SessionId};

/// The number of chains that a leader remembers. The links of a chain arrive within a round trip.
const MAX_CHAINS: usize = 1024;

/// The last links of the latest chains in this term, the oldest first.
#[derive(Clone, Debug, Default, Hash)]
pub(in crate::raft) struct Chains(VecDeque<LastLink>);

#[derive(Clone, Debug, Hash)]
struct LastLink {
    /// The session of the node or client that has numbered the chain.
    writer: u64,
    link: ChainLink,
    /// The log index of the link.
    index: Index,
}

impl Chains {
    /// Fills in the placeholder of the batch that is appended at `index`.
    pub(in crate::raft) fn fill_in(
        &mut self,
        placeholder: Placeholder,
        session: SessionId,
        operations: &mut Operations,
        index: Index,
    ) {
        match placeholder {
            Placeholder::OwnLease => operations.fill_in_lease(index),
            // It does not depend on the index.
            Placeholder::CounterExpiry => {}
            Placeholder::Predecessor(link) => {
                // Both kinds of sessions are named by the entries that have opened them.
                let of_client = operations.client.as_ref().and_then(|client| client.number);
                let writer = of_client.map_or(session, |number| number.session.0);
                if let Some(predecessor) = self.extend(LastLink { writer, link, index }) {
                    operations.fill_in_predecessor(predecessor);
                }
            }
        }
    }

    /// Records the index of a link, and returns the index of its predecessor.
    fn extend(&mut self, next: LastLink) -> Option<Index> {
        let ChainLink { chain, position } = next.link;
        let Some(before) = position.checked_sub(1) else {
            if self.0.len() >= MAX_CHAINS {
                self.0.pop_front();
            }
            self.0.push_back(next);
            return None;
        };
        let is_same_chain = |last: &LastLink| {
            if last.writer != next.writer
                && last.link.position == before
                && is(Mutant::LinkFollowsAnyWriter)
            {
                return true;
            }
            last.writer == next.writer && last.link.chain == chain
        };
        let last = self.0.iter_mut().rfind(|last| is_same_chain(last))?;
        if last.link.position != before {
            return None;
        }
        let predecessor = last.index;
        *last = next;
        Some(predecessor)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_follows_only_its_own_predecessor() {
        let mut chains = Chains::default();
        let mut extend = |writer, chain, position, index| {
            let link = ChainLink { chain, position };
            chains.extend(LastLink { writer, link, index: Index(index) }).map(|index| index.0)
        };
        assert_eq!([extend(1, 7, 0, 10), extend(2, 7, 0, 11), extend(1, 8, 0, 12)], [None; 3]);
        assert_eq!([extend(1, 7, 1, 13), extend(2, 7, 1, 14)], [Some(10), Some(11)]);
        assert_eq!([extend(1, 7, 3, 15), extend(1, 7, 4, 16)], [None; 2], "the link 2 was refused");
        for chain in 0..MAX_CHAINS as u64 {
            extend(3, chain, 0, 20 + chain);
        }
        assert_eq!(extend(1, 8, 1, 5000), None, "the chain is forgotten");
    }
}
