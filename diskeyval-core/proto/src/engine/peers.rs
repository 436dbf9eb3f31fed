//! What members report to each other and measure of each other, besides consensus.

pub(super) mod announced;
pub(super) mod broken_links;
pub(super) mod distances;
pub(super) mod far_updates;
pub(super) mod peer_facts;
pub(super) mod rosters;
pub(super) mod silent_links;
pub(super) mod slow_leaders;
pub(super) mod surveys;
