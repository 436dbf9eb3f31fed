//! Decides whether a write fits into the quota of the cluster.
//!
//! Only the leader checks, before it appends a write, and it assumes that all entries before that
//! write take effect. Applying an entry ignores quotas, so members with different quotas reach the
//! same state.
//!
//! A full store must still be able to clean itself up, and to hand out *locks* (keys with a
//! reserved prefix), since the job that cleans up may need one. So there is a *reserve* of an
//! eighth above the quota, and a write is accepted if any of these rules accepts it:
//!
//! 1. It adds nothing, or the state stays within the quota.
//! 2. It adds only times to live, and the state stays within quota plus reserve.
//! 3. It adds only locks, and the state stays within quota plus reserve, or all locks together stay
//!    within [`lock_room`].
//! 4. It is a *balanced* batch, one that frees at least as much as it adds, and the reserve is not
//!    used up yet.
//!
//! Rules 1 to 3 ignore what a write deletes. So without rule 4, a full store could not rename a
//! key: "delete `a`, set `b`" adds `b`.
//!
//! If other keys fill quota and reserve, and locks then fill their room, the state has one and a
//! quarter times the quota.

use super::Quota;
use crate::kv::{Growth, Machine};
use crate::mutants::mutate;
use crate::raft::Raft;
use crate::types::{Content, NodeId, Refusal};

impl Quota {
    /// Returns `true` if writes of so many bytes, and of an eighth of the quota, fit even though no
    /// pending deletion is applied yet.
    #[inline]
    pub(in crate::engine) fn has_headroom(&self, bytes: usize, raft: &Raft, kv: &Machine) -> bool {
        self.of_cluster().is_none_or(|quota| {
            kv.bytes() + raft.log().max_unapplied_growth() + bytes.max(quota / 8) <= quota
        })
    }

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

/// Returns a quota plus its reserve, which times to live, locks and balanced batches may use.
pub(super) fn with_reserve(quota: usize) -> usize {
    quota.saturating_add(quota / 8)
}

/// Returns the bytes that locks can always get, however much the other keys take.
fn lock_room(quota: usize) -> usize {
    quota / 8
}

/// Returns `true` if any rule accepts a write. The entries before the write add at most `pending`
/// bytes.
#[cold]
fn fits_near_quota(quota: usize, content: &Content, pending: usize, kv: &Machine) -> bool {
    let write = WriteNearQuota { quota, content, pending, kv, growth: kv.growth(content) };
    if write.fits_quota() || write.fits_as_times_to_live() {
        return true;
    }
    let fits = if write.adds_only_locks() {
        write.fits_as_locks()
    } else {
        write.fits_as_balanced_batch()
    };
    mutate!(fits, NoReserve => false);
    fits
}

/// A write that may not fit, and what the rules need to know about it. All sizes are in bytes.
struct WriteNearQuota<'w> {
    quota: usize,
    content: &'w Content,
    /// The most that the entries before the write add, which are in the log but not applied yet.
    pending: usize,
    /// The applied state.
    kv: &'w Machine,
    /// What the write adds to keys and values (`pairs`) and to times to live (`expiries`). `locks`
    /// is the part of both that is for locks.
    growth: Growth,
}

impl WriteNearQuota<'_> {
    /// Checks rule 1.
    fn fits_quota(&self) -> bool {
        self.added() == 0 || self.state_after() <= self.quota
    }

    /// Checks rule 2. A time to live takes a few bytes now, and frees its key later.
    fn fits_as_times_to_live(&self) -> bool {
        self.growth.pairs == 0 && self.state_after() <= with_reserve(self.quota)
    }

    /// Checks rule 3, for a write that adds only locks.
    fn fits_as_locks(&self) -> bool {
        let locks_after = self.kv.lock_bytes() + self.pending + self.added();
        self.state_after() <= with_reserve(self.quota) || locks_after <= lock_room(self.quota)
    }

    /// Checks rule 4, for a write that adds more than locks.
    ///
    /// The rule needs a limit, because balanced batches can grow the state. "Delete `a`, set `b`"
    /// and "delete `a`, set `c`" are both balanced while neither is applied, but only the first one
    /// frees `a`.
    fn fits_as_balanced_batch(&self) -> bool {
        // Locks have their own room, so they do not use up the reserve here.
        let before_without_locks = self.state_before().saturating_sub(self.kv.lock_bytes());
        before_without_locks <= with_reserve(self.quota) && self.kv.is_balanced(self.content)
    }

    fn adds_only_locks(&self) -> bool {
        self.growth.locks == self.added()
    }

    fn added(&self) -> usize {
        self.growth.pairs + self.growth.expiries
    }

    fn state_before(&self) -> usize {
        self.kv.bytes() + self.pending
    }

    fn state_after(&self) -> usize {
        self.state_before() + self.added()
    }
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
