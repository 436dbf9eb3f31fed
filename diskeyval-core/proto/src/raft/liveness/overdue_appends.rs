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
//! leader -> n2   heartbeat, round 8     `round_after_overdue_appends`
//! leader <- n2   confirms round 8       so the append has arrived, too
//! leader -> n2   empty append after 6   `probe_overdue_followers`, at the next heartbeat
//! leader <- n2   rejects it             only if it lacks entry 6; the leader then sends the entries again
//! ```
//!
//! New entries keep flowing meanwhile, as far as the window allows, since the second follower
//! serves its callers from memory.

use crate::mutants::mutate;
use crate::raft::common::Common;
use crate::raft::leader::Leader;
use crate::raft::message::LeaderMessage;
use crate::raft::replication::append_header;
use crate::types::{EntryId, Instant};

impl Leader {
    /// Returns a round that began after all overdue appends were sent, or `None` if no append is
    /// overdue.
    pub(in crate::raft) fn round_after_overdue_appends(&self, common: &mut Common) -> Option<u64> {
        let cutoff = overdue_cutoff(common);
        let linked = self.followers.values().filter(|follower| follower.linked);
        let round_before = linked
            .filter_map(|follower| follower.progress.round_before_overdue_append(cutoff))
            .max()?;
        let has_later_round_begun = common.last_round > round_before;
        Some(if has_later_round_begun { common.last_round } else { common.next_round() })
    }

    /// Asks each follower at which an overdue append has arrived whether it holds all entries that
    /// were sent.
    pub(in crate::raft) fn probe_overdue_followers(&mut self, common: &mut Common) {
        let cutoff = overdue_cutoff(common);
        for (peer, follower) in self.followers.iter_mut().filter(|(_, follower)| follower.linked) {
            let progress = &mut follower.progress;
            let Some(index) = progress.last_sent_if_overdue(cutoff) else { continue };
            let term = common.log.term(index);
            mutate!(term, RetryRepeatsEntries => None);
            if let Some(term) = term {
                progress.on_empty_probe_sent(index, common.now);
                common.metrics.append_entries_sent += 1;
                let append = append_header(common).after(EntryId { index, term });
                common.send_leader_message(peer, LeaderMessage::Append(append));
            } else {
                // The entry was compacted, so the end of the turn begins a snapshot transfer.
                progress.probe_again();
            }
        }
    }
}

/// Returns the time by which an unanswered append must have been sent to be overdue now.
fn overdue_cutoff(common: &Common) -> Instant {
    common.now - common.settings.election_timeout
}
