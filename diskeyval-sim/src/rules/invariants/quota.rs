//! M2: the state stays within the quota, and nodes count its bytes as the reference model does.
//!
//! A leader may never have heard the quota of a member that is down, so only the largest quota
//! holds at all times. The recovery phase checks the least one.

use super::findings::Findings;
use super::store::StoreModel;
use crate::trace::notes::name;
use crate::trace::observe::{Rule, Turn};

/// Checks the state after a committed entry. Times to live may take an eighth more than the quota.
pub(super) fn check_state(store: &StoreModel, quota: usize, findings: &mut Findings) {
    let bytes = store.bytes_for_quota();
    if bytes > quota + quota / 8 {
        findings.broken(Rule::M2, || {
            format!(
                "the state has {bytes} bytes at entry {}, but no member has a quota above {quota}",
                store.applied()
            )
        });
    }
}

/// Checks the count of a node that has just applied everything that is committed.
pub(super) fn check_count(turn: &Turn<'_>, store: &StoreModel, findings: &mut Findings) {
    let (counted, bytes) = (turn.engine.status().state_bytes, store.bytes_for_quota());
    if counted != bytes {
        findings.broken(Rule::M2, || {
            format!(
                "{} counts {counted} bytes at entry {}, but the state has {bytes}",
                name(turn.node),
                store.applied()
            )
        });
    }
}
