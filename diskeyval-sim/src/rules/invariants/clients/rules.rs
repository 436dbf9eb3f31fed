//! Names for the rules that answers and events can break.
//! [`RULES`](crate::rules::invariants::RULES) states each of them.

use crate::trace::observe::Rule;

pub(super) const LINEARIZABLE: Rule = Rule::E1;
pub(super) const AT_MOST_ONCE: Rule = Rule::E2;
pub(super) const OWN_RESULT: Rule = Rule::E3;
pub(super) const REFUSED_HAS_NO_EFFECT: Rule = Rule::E5;
pub(super) const EVERY_EVENT: Rule = Rule::E6;
pub(super) const OWN_STATE: Rule = Rule::E7;
pub(super) const SEES_COMMITTED: Rule = Rule::E8;
pub(super) const UNKNOWN_IS_SETTLED: Rule = Rule::E9;
pub(super) const BATCH_RESULT: Rule = Rule::B1;
pub(super) const CLIENT_AT_MOST_ONCE: Rule = Rule::C1;
pub(super) const CLIENT_MONOTONIC_READS: Rule = Rule::C2;
pub(super) const PAGES_OF_ONE_STATE: Rule = Rule::C5;
pub(super) const NO_EARLY_EXPIRY: Rule = Rule::T1;
pub(super) const MONOTONIC_TIME: Rule = Rule::T3;
pub(super) const ONE_ANSWER: Rule = Rule::V2;
pub(super) const EVERY_UPDATE: Rule = Rule::W1;
pub(super) const NO_NEEDLESS_GAP: Rule = Rule::W2;
pub(super) const CLIENT_WATCH_LASTS: Rule = Rule::W3;
