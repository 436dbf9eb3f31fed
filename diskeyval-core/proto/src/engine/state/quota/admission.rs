//! Decides whether a write fits into the quota of the cluster.
//!
//! Only the leader checks, before it appends a write, and it assumes that all entries before that write take effect. Applying an entry
//! ignores quotas, so members with different quotas reach the same state.
//!
//! A full store must still be able to clean itself up, and to hand out *locks* (keys with a reserved prefix), since the job that cleans
//! up may need one. So there is a [`reserve`] above the quota, and a write is accepted if any of these rules accepts it:
//!
//! 1. It adds nothing, or the state stays within the quota.
//! 2. It adds only times to live, and the state stays within quota plus reserve.
//! 3. It adds only locks, and the state stays within quota plus reserve, or all locks together stay within [`lock_room`].
//! 4. It is a batch that adds more than locks, but is *balanced*: it frees at least as much as it adds. Before the write, the state without its locks
//!    must be within quota plus reserve.
//!
//! If other keys fill quota and reserve, and locks then fill their room, the state has one and a quarter times the quota.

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

/// Returns the bytes that locks can always get, however much the other keys take.
fn lock_room(quota: usize) -> usize {
    quota / 8
}

/// Returns `true` if any rule accepts a write. The entries before the write add at most `pending` bytes.
#[cold]
fn fits_near_quota(quota: usize, content: &Content, pending: usize, kv: &Machine) -> bool {
    // The growth ignores deletions. `locks` is already included in `pairs` and `expiries`.
    let Growth { pairs: pair_bytes, expiries: expiry_bytes, locks: lock_bytes } = kv.growth(content);
    let growth = pair_bytes + expiry_bytes;
    let bytes_before = kv.bytes() + pending;
    let bytes_after = bytes_before + growth;
    let with_reserve = quota.saturating_add(reserve(quota));

    // Rule 1.
    if growth == 0 || bytes_after <= quota {
        return true;
    }
    // Rule 2. A time to live takes a few bytes now, and frees its key later.
    let adds_only_ttls = pair_bytes == 0;
    if adds_only_ttls && bytes_after <= with_reserve {
        return true;
    }
    let adds_only_locks = lock_bytes == growth;
    let fits = if adds_only_locks {
        // Rule 3.
        bytes_after <= with_reserve || kv.lock_bytes() + pending + growth <= lock_room(quota)
    } else {
        // Rule 4. A balanced batch can still grow the state, if a pending entry deletes the same keys first. So such batches are refused
        // once the state exceeds quota and reserve. Locks are left out, since they have their own room.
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
