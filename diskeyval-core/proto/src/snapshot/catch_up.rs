//! The log that a leader keeps for followers that catch up, although a snapshot covers it.
//!
//! Without that log, a distant follower would get one snapshot after the other for as long as
//! writes go on.
//!
//! 1. The log after a snapshot that is being sent stays, at any node.
//! 2. The log that a follower has not acknowledged stays while the follower answers, unless its lag
//!    keeps growing.
//! 3. Neither fills the log: near `logBytes`, the follower that lags most loses its entries.

use core::time::Duration;

use super::outgoing::Transfers;
use crate::config::{Limits, Settings};
use crate::mutants::{Mutant, is};
use crate::raft::{Raft, Replication};
use crate::small::SmallMap;
use crate::types::{Index, Instant, NodeId};

#[derive(Clone, Debug, Hash)]
pub(super) struct CatchUps {
    /// The followers for which entries stay, each with the bytes of log above which its entries are
    /// released. `None`: the follower is receiving a snapshot. Rebuilt by `limit_for_followers`.
    followers: SmallMap<NodeId, Option<usize>>,
    /// The size of the log above which the entries of any follower are released. It leaves room for
    /// writes.
    max_log_bytes: usize,
    /// The bytes that can be in flight to a follower.
    window_bytes: usize,
    /// How long entries stay for a follower that does not answer.
    contact_timeout: Duration,
}

/// Returns the largest size of the log, in bytes, that still leaves room for writes. It is at least
/// half of `logBytes`.
pub(super) fn nearly_full(limits: &Limits) -> usize {
    (limits.log_bytes / 8 * 7).saturating_sub(limits.largest_write()).max(limits.log_bytes / 2)
}

impl CatchUps {
    pub(super) fn new(settings: &Settings) -> CatchUps {
        let limits = &settings.limits;
        CatchUps {
            followers: SmallMap::new(),
            max_log_bytes: nearly_full(limits),
            window_bytes: limits.append_window,
            contact_timeout: settings.rpc_timeout * 4,
        }
    }

    pub(super) fn set_limits(&mut self, limits: &Limits) {
        self.max_log_bytes = nearly_full(limits);
    }

    /// Returns up to which entry the log can be released, `wanted` at most, if further receivers
    /// may get a frozen state that ends with `last`.
    #[inline]
    pub(super) fn limit_for_state(&self, wanted: Index, last: Option<Index>, raft: &Raft) -> Index {
        let Some(last) = last else { return wanted };
        let base = raft.log().base().index;
        let has_room = raft.log().bytes() <= self.max_log_bytes;
        let keeps_log = last > base || (last == base && has_room);
        if keeps_log { last.min(wanted) } else { wanted }
    }

    /// Returns up to which entry the log can be released, `wanted` at most, and records the
    /// followers for which entries stay. `snapshot_cost` is the bytes of log that are as expensive
    /// to send as a snapshot.
    pub(super) fn limit_for_followers(
        &mut self,
        wanted: Index,
        snapshot_cost: usize,
        now: Instant,
        transfers: &Transfers,
        raft: &Raft,
    ) -> Index {
        let log = raft.log();
        let base = log.base().index;
        let has_nothing_to_keep = wanted <= base || !raft.is_leader();
        if has_nothing_to_keep && self.followers.is_empty() {
            return wanted;
        }
        let mut previous = core::mem::take(&mut self.followers);
        let mut limit = wanted;
        for (peer, progress) in raft.followers() {
            let previous_limit = previous.remove(peer);
            let transfer_last = transfers.last_for(peer);
            let last_held = transfer_last.unwrap_or(progress.matched);
            let is_responsive =
                progress.last_contact.is_some_and(|at| now.since(at) < self.contact_timeout);
            let is_streaming = raft.linked_incarnation(peer).is_some()
                && matches!(progress.replication, Replication::Stream { .. });
            let is_catching_up = is_responsive && (is_streaming || previous_limit.is_some());
            if !(base..wanted).contains(&last_held) {
                continue;
            }
            if transfer_last.is_none() && !is_catching_up {
                continue;
            }
            if transfer_last.is_none() && is(Mutant::LogReleasedUnderCatchUp) {
                continue;
            }
            let max_bytes = match (transfer_last, previous_limit.flatten()) {
                (Some(_), _) => None,
                (None, Some(max_bytes)) => Some(max_bytes),
                (None, None) => {
                    let lag = log.bytes_after(last_held);
                    Some((lag + lag / 4 + 2 * self.window_bytes).saturating_add(snapshot_cost / 2))
                }
            };
            // The size of the log equals the lag only for the follower that lags most, so only that
            // follower is given up.
            if last_held > base
                || log.bytes() <= max_bytes.unwrap_or(usize::MAX).min(self.max_log_bytes)
            {
                self.followers.insert(peer.clone(), max_bytes);
                limit = limit.min(last_held);
            }
        }
        limit
    }
}
