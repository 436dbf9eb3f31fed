//! Linearizable reads (ReadIndex): the leader lets a majority confirm that it still leads, once for all
//! waiting reads.
//!
//! 1. The number of a round is unique within a process run, across terms.
//! 2. A round starts after the reads that it serves were requested, and after an entry of the leader's term
//!    is committed. Its index is the commit index at that time.
//! 3. A confirmation counts only in the term and on the link of its round.

use alloc::vec::Vec;

use super::NotNow;
use crate::mutants::{Mutant, is};
use crate::types::{Index, NodeId};

/// The origin of a request to the leader.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Requester {
    /// This node itself, with the number of its request.
    Own(u64),
    /// A follower, with the number of its request.
    Peer(NodeId, u64),
}

impl Requester {
    /// Returns `true` if both requests come from the same node.
    pub(super) fn is_of_same_node(&self, other: &Requester) -> bool {
        match (self, other) {
            (Requester::Own(_), Requester::Own(_)) => true,
            (Requester::Peer(one, _), Requester::Peer(other, _)) => one == other,
            (Requester::Own(_), Requester::Peer(..)) | (Requester::Peer(..), Requester::Own(_)) => false,
        }
    }

    pub(super) fn is_peer(&self, id: &NodeId) -> bool {
        matches!(self, Requester::Peer(peer, _) if peer == id)
    }
}

#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Rounds {
    waiting: Vec<Requester>,
    current: Option<Round>,
}

#[derive(Clone, Debug, Hash)]
struct Round {
    number: u64,
    index: Index,
    requesters: Vec<Requester>,
}

/// The largest number of waiting requests. Honest nodes have one open request each, so only a faulty peer
/// can reach this.
pub(super) const MAX_REQUESTERS: usize = 1024;

impl Rounds {
    pub(super) fn ask(&mut self, requester: Requester) -> Result<(), NotNow> {
        if self.waiting.len() >= MAX_REQUESTERS {
            return Err(NotNow);
        }
        match &mut self.current {
            Some(round) if is(Mutant::JoinsRoundUnderWay) => round.requesters.push(requester),
            Some(_) | None => self.waiting.push(requester),
        }
        Ok(())
    }

    /// Drops the requests of a member whose link is down. Its next process starts to count at one again,
    /// and would take a late answer for its own.
    pub(super) fn forget(&mut self, peer: &NodeId) {
        self.waiting.retain(|requester| !requester.is_peer(peer));
        if let Some(round) = &mut self.current {
            round.requesters.retain(|requester| !requester.is_peer(peer));
        }
    }

    /// Returns `true` if no read waits and no round is open.
    pub(super) fn is_idle(&self) -> bool {
        self.current.is_none() && self.waiting.is_empty()
    }

    /// Returns `true` if a read waits and no round is open.
    pub(super) fn is_due(&self) -> bool {
        self.current.is_none() && !self.waiting.is_empty()
    }

    pub(super) fn begin(&mut self, number: u64, index: Index) {
        let requesters = core::mem::take(&mut self.waiting);
        self.current = Some(Round { number, index, requesters });
    }

    /// Returns the number of the open round.
    pub(super) fn current(&self) -> Option<u64> {
        self.current.as_ref().map(|round| round.number)
    }

    /// Handles the confirmation of all rounds up to this number by a majority.
    pub(super) fn confirmed(&mut self, number: u64) -> Vec<(Requester, Option<Index>)> {
        let former = |round: &Round| number > 0 && round.number == number + 1 && is(Mutant::OldRoundConfirms);
        match self.current.take_if(|round| round.number <= number || former(round)) {
            Some(round) => {
                round.requesters.into_iter().map(|requester| (requester, Some(round.index))).collect()
            }
            None => Vec::new(),
        }
    }

    /// Ends all requests because the leader steps down. The requesters have to ask the next leader.
    pub(super) fn give_up(&mut self) -> Vec<(Requester, Option<Index>)> {
        let requesters = self.current.take().map(|round| round.requesters).unwrap_or_default();
        requesters.into_iter().chain(self.waiting.drain(..)).map(|requester| (requester, None)).collect()
    }
}
