//! C7: remote clients with the default timeouts are served while the cluster can serve them. Nodes
//! that end count as healthy.

use core::time::Duration;

use diskeyval_core::Answer;

use super::Checked;
use crate::trace::observe::{Rule, Time, Violation};

/// Checks the answer to a write of a client that was connected to a node that went on running. The
/// write has to succeed if a healthy majority has had one leader throughout its second half, which
/// began at `half_time`.
pub(crate) fn check_call(
    client: u64,
    answer: &Answer,
    half_time: Time,
    led_since: Option<Time>,
) -> Checked {
    match answer {
        Answer::Batched(Err(error)) if led_since.is_some_and(|since| since <= half_time) => {
            Err(Violation::new(
                Rule::C7,
                format!(
                    "a healthy majority has a leader, and a write of c{client} ends as {error}"
                ),
            ))
        }
        _ => Ok(()),
    }
}

/// Checks that a lease was lost only after a healthy majority had no leader for a quarter of its
/// time to live.
pub(crate) fn check_lost_lease(client: u64, ttl: Duration, outage: Duration) -> Checked {
    if outage >= ttl / 4 {
        return Ok(());
    }
    Err(Violation::new(
        Rule::C7,
        format!("c{client} has lost a lease of {ttl:?}, after an outage of {outage:?}"),
    ))
}
