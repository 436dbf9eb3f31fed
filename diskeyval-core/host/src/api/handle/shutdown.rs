//! Stops a node or client whose program has not asked for that: at a signal, or at the command of an operator.
//!
//! The program may still work under its locks, so only the program releases them. A plain lease counts as a lock once the program has
//! read its remaining time.
//!
//! 1. All leases count as lost, and the program gets no new one. Other leases and the places in queues end.
//! 2. The node serves and renews on until the locks are dropped, for a quarter of the handover at most. A node that was removed
//!    could release nothing.
//! 3. The node stops. A lock that is not dropped by the end of the handover expires.

use std::mem;
use std::sync::Arc;

use diskeyval_proto::Request;
use diskeyval_proto::internal::HANDOVER_LIMIT;
use tracing::warn;

use super::{Handle, Link, answered};
use crate::log;
use crate::sync::lock;

/// Asks a node or client to stop, once its program has had time to release its locks. Does not wait for the end.
pub async fn shut_down(link: Arc<Link>) {
    let patience = link.inbox.handover.get().copied().unwrap_or(HANDOVER_LIMIT) / 4;
    let (handle, held) = (Handle::new(link.clone(), patience), &link.held_leases);
    held.recall();
    // The node itself holds the locks of the command `lock`, until its end.
    let of_commands = mem::take(&mut *lock(&link.locks));
    drop(of_commands);
    let spared = handle.ask(Request::SpareLeases(held.spared()), answered!(LeasesSpared, Ok));
    link.published.wake_all_leases();
    let released = async {
        if !held.spared().is_empty() && spared.await == Ok(true) {
            held.wait_released().await;
        }
    };
    if handle.within(patience, released).await.is_none() {
        warn!(
            target: log::HANDLE, node = %handle.id(), locks = held.spared().len(),
            "the node stops while its program holds locks, so the next holders may wait for the TTL: drop a lock or lease as soon as it is lost"
        );
    }
    link.stop();
}

impl Handle {
    /// Asks this node or client to stop, and does not wait for its end. That releases all its locks, also those that a signal has left
    /// to the program. So first stop the work that they protect.
    pub fn release_and_stop(&self) {
        let held = &self.link.held_leases;
        if held.are_recalled() {
            for number in held.spared() {
                drop(self.end_lease(number));
                held.remove(number);
            }
        }
        self.link.stop();
    }
}
