//! Retries of *overdue* appends: those that have no answer after an election timeout.
//!
//! Such an append is in one of three states:
//!
//! 1. It is still on its way over a slow link.
//! 2. The follower has it, and waits for a slow disk.
//! 3. The follower has ignored it, since its disk was full or it did not accept this leader yet.
//!
//! Only the third needs the entries again. Heartbeats rule out the first: they carry a growing
//! number, the *round*, which the follower sends back, and a link delivers in order. An empty
//! append then tells the other two apart:
//!
//! ```text
//! leader -> n2   heartbeat, round 7
//! leader -> n2   append of 5 and 6      no answer for an election timeout
//! leader -> n2   heartbeat, round 8     `Overdue::last_round_before` gives 7
//! leader <- n2   confirms round 8       so the append has arrived, too
//! leader -> n2   empty append after 6   `Overdue::retry`, at the next heartbeat
//! leader <- n2   rejects it             only if it lacks entry 6, which is then sent again
//! ```
//!
//! New entries keep flowing meanwhile, as far as the window allows, since the second follower
//! serves its callers from memory.

use core::time::Duration;

use crate::mutants::mutate;
use crate::raft::log::Log;
use crate::raft::progress::Progress;
use crate::types::{EntryId, Instant};

/// Finds the appends that are overdue at one moment.
pub(in crate::raft) struct Overdue {
    /// The time by which an unanswered append must have been sent.
    cutoff: Instant,
}

/// What to do about an overdue append that has arrived.
pub(in crate::raft) enum Retry {
    /// Send an empty append after this entry, the last one that was sent.
    Probe(EntryId),
    /// Forget the unanswered appends.
    StartOver,
}

impl Overdue {
    pub(in crate::raft) fn at(now: Instant, election_timeout: Duration) -> Overdue {
        Overdue { cutoff: now - election_timeout }
    }

    /// Returns the last round that began before an overdue append to a linked follower, or `None`
    /// if no append is overdue. The confirmation of any later round shows that it has arrived.
    pub(in crate::raft) fn last_round_before<'f>(
        &self,
        linked: impl Iterator<Item = &'f Progress>,
    ) -> Option<u64> {
        linked.filter_map(|progress| progress.round_before_overdue_append(self.cutoff)).max()
    }

    /// Returns the retry for a follower at which an overdue append has arrived.
    pub(in crate::raft) fn retry(&self, progress: &Progress, log: &Log) -> Option<Retry> {
        let index = progress.last_sent_if_overdue(self.cutoff)?;
        let term = log.term(index);
        mutate!(term, RetryRepeatsEntries => None);
        Some(match term {
            Some(term) => Retry::Probe(EntryId { index, term }),
            // The entry was compacted, so the end of the turn begins a snapshot transfer.
            None => Retry::StartOver,
        })
    }
}
