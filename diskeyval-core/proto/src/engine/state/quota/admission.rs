//! Decides whether a write fits into the quota of the cluster.
//!
//! Only the leader checks, before it appends a write, and it assumes that all entries before that write take effect. Applying an entry
//! ignores quotas, so members with different quotas reach the same state.
//!
//! A full store must still be able to give its keys a time to live, which takes bytes, and to hand out *locks*, which are keys with a reserved prefix. So there is a
//! *reserve* of an eighth above the quota. Even when the reserve is used up, locks are accepted while all locks total at most an eighth of
//! the quota. So the state can reach one and a quarter times the quota.
//!
//! | A write that | is accepted |
//! |---|---|
//! | adds nothing | always |
//! | adds keys, or makes values longer | if the state stays within the quota |
//! | adds only times to live | if the state stays within quota and reserve |
//! | adds only locks | if the state stays within quota and reserve, or all locks together stay within an eighth of the quota |
//! | is any other batch that frees as much as it adds | if the state without its locks is within quota and reserve |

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

/// Returns a quota plus its reserve of an eighth.
pub(super) fn with_reserve(quota: usize) -> usize {
    quota.saturating_add(quota / 8)
}

/// Returns `true` if the table above accepts a write. The entries before the write add at most `pending` bytes.
#[cold]
fn fits_near_quota(quota: usize, content: &Content, pending: usize, kv: &Machine) -> bool {
    // The growth ignores deletions. `locks` is the part of `pairs` and `expiries` that belongs to locks.
    let Growth { pairs, expiries, locks } = kv.growth(content);
    let growth = pairs + expiries;
    let expected = kv.bytes() + pending;
    let adds_only_ttls = pairs == 0;
    let limit = if adds_only_ttls { with_reserve(quota) } else { quota };
    if growth == 0 || expected + growth <= limit {
        return true;
    }
    let adds_only_locks = locks == growth;
    let fits_by_exception = if adds_only_locks {
        expected + growth <= with_reserve(quota) || kv.lock_bytes() + pending + growth <= quota / 8
    } else {
        // A balanced batch frees as much as it adds, so its growth does not count. Locks have their own eighth.
        expected.saturating_sub(kv.lock_bytes()) <= with_reserve(quota) && kv.is_balanced(content)
    };
    mutate!(fits_by_exception, NoReserve => false);
    fits_by_exception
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
