//! Decides whether a write fits into the quota of the cluster.
//!
//! Only the leader checks, before it appends a write, and it assumes that all entries before that write take effect. Applying an entry
//! ignores quotas, so members with different quotas reach the same state.
//!
//! A full store must still be able to clean itself up, and to hand out *locks*, which are keys with a reserved prefix. So some writes may
//! use a [`reserve`] above the quota, and locks always have [`lock_room`]. With both, the state can reach one and a quarter times the
//! quota. [`fits_near_quota`] has the rules.

use super::Quota;
use crate::kv::{Growth, Machine};
use crate::mutants::mutate;
use crate::raft::Raft;
use crate::types::{Content, NodeId, Refusal};

impl Quota {
    /// Returns an error if a leader must not append a write.
    #[inline]
    pub(in crate::engine) fn check(
        &self,
        content: &Content,
        raft: &Raft,
        kv: &Machine,
    ) -> Result<(), OverQuota> {
        let Some((quota, member)) = &self.smallest else { return Ok(()) };
        let pending = raft.log().max_unapplied_growth();
        // Far from the quota, no key has to be looked up.
        let fits = kv.bytes() + pending + content.max_growth() <= *quota
            || fits_near_quota(*quota, content, pending, kv);
        mutate!(fits, QuotaIgnored => true);
        if fits {
            Ok(())
        } else {
            Err(OverQuota { used: kv.bytes() as u64, quota: *quota as u64, member: member.clone() })
        }
    }
}

/// Returns the bytes above a quota that times to live, locks and balanced batches may use.
pub(super) fn reserve(quota: usize) -> usize {
    quota / 8
}

/// Returns the bytes that all locks together may take, however much the other keys take.
fn lock_room(quota: usize) -> usize {
    quota / 8
}

/// Returns `true` if any rule accepts a write. The entries before the write add at most `pending` bytes.
#[cold]
fn fits_near_quota(quota: usize, content: &Content, pending: usize, kv: &Machine) -> bool {
    // The growth ignores deletions. `locks` is the part of `pairs` and `expiries` that belongs to locks.
    let Growth { pairs, expiries, locks } = kv.growth(content);
    let growth = pairs + expiries;
    let bytes_before = kv.bytes() + pending;
    let bytes_after = bytes_before + growth;
    let with_reserve = quota.saturating_add(reserve(quota));

    if growth == 0 || bytes_after <= quota {
        return true;
    }
    // A time to live takes a few bytes now, and frees its key later.
    let adds_only_ttls = pairs == 0;
    if adds_only_ttls && bytes_after <= with_reserve {
        return true;
    }
    let adds_only_locks = locks == growth;
    let fits = if adds_only_locks {
        bytes_after <= with_reserve || kv.lock_bytes() + pending + growth <= lock_room(quota)
    } else {
        // A balanced batch frees as much as it adds, so its growth does not count. Nor do the locks, which have room of their own.
        bytes_before.saturating_sub(kv.lock_bytes()) <= with_reserve && kv.is_balanced(content)
    };
    mutate!(fits, NoReserve => false);
    fits
}

/// A write would take the state above the quota of a member.
#[derive(Clone, Debug)]
pub(in crate::engine) struct OverQuota {
    pub(in crate::engine) used: u64,
    pub(in crate::engine) quota: u64,
    pub(in crate::engine) member: NodeId,
}

impl From<OverQuota> for Refusal {
    fn from(OverQuota { used, quota, member }: OverQuota) -> Refusal {
        Refusal::OutOfMemory { used, quota, member }
    }
}
