//! What the simulator does for a handle in the place of a driver. `diskeyval-core` does not re-export this module.

use diskeyval_proto::Engine;

use super::{Handle, lock};

/// Publishes the state of a node.
pub fn publish_node(handle: &Handle, engine: &Engine) {
    let (leader, metrics) = (engine.leader(), engine.metrics());
    handle
        .link
        .published
        .change(|state| state.update(leader, engine.is_leader(), engine.is_ready(), metrics));
}

/// Publishes whether a node serves a client.
pub fn publish_client(handle: &Handle, is_connected: bool) {
    handle.link.published.change(|state| state.update(None, false, is_connected, state.metrics));
}

/// Returns `true` if requests wait for [`resume`].
pub fn has_postponed(handle: &Handle) -> bool {
    handle.link.inbox.has_postponed()
}

/// Sends the requests that were refused, after a pause.
pub fn resume(handle: &Handle) {
    handle.link.inbox.resume();
}

/// Returns the numbers of the valid leases that the program has, by themselves or with a lock.
pub fn held_leases(handle: &Handle) -> Vec<u64> {
    let mut held: Vec<u64> = lock(&handle.link.held_leases).iter().copied().collect();
    held.retain(|number| handle.link.published.read(|state| !state.lease_left(*number).is_zero()));
    held
}
