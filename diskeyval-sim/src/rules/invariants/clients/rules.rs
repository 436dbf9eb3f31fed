//! Names for the rules that answers and events can break.
//! [`RULES`](crate::rules::invariants::RULES) states each of them.

pub(super) const LINEARIZABLE: &str = "E1";
pub(super) const AT_MOST_ONCE: &str = "E2";
pub(super) const OWN_RESULT: &str = "E3";
pub(super) const REFUSED_HAS_NO_EFFECT: &str = "E5";
pub(super) const EVERY_EVENT: &str = "E6";
pub(super) const OWN_STATE: &str = "E7";
pub(super) const SEES_COMMITTED: &str = "E8";
pub(super) const UNKNOWN_IS_SETTLED: &str = "E9";
pub(super) const BATCH_RESULT: &str = "B1";
pub(super) const CLIENT_AT_MOST_ONCE: &str = "C1";
pub(super) const CLIENT_MONOTONIC_READS: &str = "C2";
pub(super) const PAGES_OF_ONE_STATE: &str = "C5";
pub(super) const NO_EARLY_EXPIRY: &str = "T1";
pub(super) const MONOTONIC_TIME: &str = "T3";
pub(super) const ONE_ANSWER: &str = "V2";
pub(super) const EVERY_UPDATE: &str = "W1";
pub(super) const NO_NEEDLESS_GAP: &str = "W2";
pub(super) const CLIENT_WATCH_LASTS: &str = "W3";
