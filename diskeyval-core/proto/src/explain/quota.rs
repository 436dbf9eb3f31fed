//! The finding about the quota.

use super::Finding;
use super::scene::Scene;

/// From this percentage of the quota on, there is a warning.
const NEAR: u128 = 80;

/// From this percentage on, writes are refused or soon will be.
pub(super) const FULL: u128 = 95;

pub(super) fn percent(used: usize, quota: usize) -> u128 {
    used as u128 * 100 / quota.max(1) as u128
}

/// Returns the finding and its percentage, if the latest state is near the least quota that any
/// node knows.
pub(super) fn nearness(scene: &Scene<'_>) -> Option<(u128, Finding)> {
    let (quota, node) = scene.views.iter().filter_map(|view| view.quota()).min()?;
    let used = scene.views.iter().max_by_key(|view| view.last_applied)?.state_bytes;
    let percent = percent(used, quota);
    (percent >= NEAR).then(|| (percent, Finding::NearQuota { node: node.clone(), used, quota }))
}
