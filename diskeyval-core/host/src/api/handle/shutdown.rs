//! Stops a node or client. The program may still work under its locks, so only the program releases
//! them. A plain lease counts as a lock once the program has read its remaining time.
//!
//! 1. All leases count as lost, and the program gets no new one. Other leases and the places in
//!    queues end.
//! 2. A node serves and renews on until the locks are dropped, for a quarter of the handover at
//!    most. A node that was removed could release nothing.
//! 3. The node stops. A lock that is not dropped by the end of the handover expires.
//!
//! A client has no role to hand over, and occupies no address or directory. So it *retires* in
//! place of steps 2 and 3, unless a signal ends its process: it has ended for its program at once,
//! but renews the locks until the last one is dropped.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread;

use diskeyval_proto::Request;
use diskeyval_proto::internal::{HANDOVER_LIMIT, Mutant, is};

use super::{Handle, NodeShared, Pending, Promise, answered, releases, wait};
use crate::driver::node_state::StopReason;
use crate::log::{self, warn};

/// Asks a node or client to stop, since its process ends. Waits until the program has had time to
/// release its locks, but not for the end.
pub async fn shut_down(shared: Arc<NodeShared>) {
    let are_contested = shared.recall_leases();
    let release_uncontested = async {
        if let Some(are_contested) = are_contested
            && are_contested.await == Ok(false)
        {
            // No other process can take a lock before this one has ended, and its next run must not
            // wait for the time to live.
            for number in shared.held_leases.spared_within_process() {
                shared.release(number, releases::LIMIT);
            }
        }
    };
    stop_after_holders(&shared, release_uncontested).await;
}

/// Asks a node or client to stop once the program has dropped its locks, or has had its time for
/// that. `first` counts against that time.
pub(crate) async fn stop_after_holders(shared: &Arc<NodeShared>, first: impl Future<Output = ()>) {
    if shared.inbox.is_retired() {
        return;
    }
    let patience = shared.inbox.handover.get().copied().unwrap_or(HANDOVER_LIMIT) / 4;
    let (handle, held) = (Handle::new(shared.clone(), patience), &shared.held_leases);
    let released = async {
        first.await;
        held.wait_released().await;
    };
    if handle.within(patience, released).await.is_none() {
        warn!(
            target: log::HANDLE, node = %handle.id(), locks = held.spared().len(),
            "the node stops while its program holds locks, so the next holders may wait for the \
             TTL: drop a lock or lease as soon as it is lost, and before `end()`"
        );
    }
    shared.stop();
}

impl NodeShared {
    /// Asks the engine to stop now, so that locks that are still held expire. Does not wait: the
    /// driver publishes the end.
    pub fn stop(&self) {
        self.recall_leases();
        self.send_stop();
    }

    fn send_stop(&self) {
        let request =
            if self.leaves.load(Ordering::Relaxed) { Request::Leave } else { Request::Stop };
        self.inbox.stop_by(request, || Promise::new::<()>(|_| None).0);
    }

    /// Carries out step 1, unless that was done before. If it has spared leases, it returns whether
    /// another process could take them.
    fn recall_leases(&self) -> Option<Pending<bool>> {
        let mut answer = None;
        // Another thread waits here, so its request to stop cannot overtake this one.
        self.recall.call_once(|| {
            let spared = self.held_leases.recall();
            if !spared.is_empty() {
                let (promise, pending) = Promise::new(answered!(LeasesSpared, Ok));
                self.inbox.ask(Request::SpareLeases(spared), releases::LIMIT, promise);
                answer = Some(pending);
            }
        });
        self.published.wake_all_leases();
        answer
    }

    /// Notes that the program has released a lease. A client that has retired stops with its last
    /// lock.
    pub(super) fn forget_lease(&self, number: u64) {
        self.held_leases.remove(number);
        if self.inbox.is_retired() && self.held_leases.are_released() {
            self.send_stop();
        }
    }

    /// Ends the leases that are not spared, in such a way that the end of the process waits for
    /// that.
    fn release_plain_leases(&self) {
        self.held_leases
            .unspared()
            .into_iter()
            .for_each(|number| self.release(number, releases::LIMIT));
    }

    fn retire(&self) {
        self.inbox.retire();
        self.published.change(|state| state.end(StopReason::Stopped));
        self.subscribers.close();
        // The last lock may have been dropped meanwhile.
        if self.held_leases.are_released() {
            self.send_stop();
        }
    }
}

impl Handle {
    /// Asks this node or client to stop, and does not wait for its end. Its leases end. Its locks
    /// count as lost, and each passes on when the program drops it. A node waits for that for a
    /// quarter of its handover, and then leaves the lock to expire.
    pub fn release_and_stop(&self) {
        let shared = &self.shared;
        if self.is_forked() {
            return;
        }
        if is(Mutant::EndReleasesHeldLocks) {
            return shared.send_stop();
        }
        if self.is_client() && !shared.held_leases.are_released() {
            // A client that retires does not stop, so `wait_end` has only these releases to wait
            // for.
            shared.release_plain_leases();
        }
        shared.recall_leases();
        if shared.held_leases.are_released() {
            shared.send_stop();
        } else if self.is_client() {
            shared.retire();
        } else if !shared.waits_for_holders.swap(true, Ordering::Relaxed) {
            self.wait_for_holders_in_background();
        }
    }

    fn wait_for_holders_in_background(&self) {
        #[cfg(feature = "inspect")]
        if let Some(mut system) = self.shared.simulated() {
            return system.stop_after_holders();
        }
        let (shared, thread) =
            (self.shared.clone(), thread::Builder::new().name(format!("dkv-{}-stop", self.id())));
        if thread.spawn(move || wait(stop_after_holders(&shared, async {}))).is_err() {
            self.shared.stop();
        }
    }

    /// Works like [`release_and_stop`](Handle::release_and_stop), but the node first has itself
    /// removed from its cluster.
    pub fn leave(&self) {
        self.shared.leaves.store(true, Ordering::Relaxed);
        self.release_and_stop();
    }

    /// Stops this node or client, since the program has dropped its last handle. The process may be
    /// about to exit, so this blocks until the dropped leases and locks have ended, for a second at
    /// most.
    pub fn abandon(&self) {
        self.shared.release_plain_leases();
        self.release_and_stop();
        self.shared.releases.abandon();
    }

    /// Returns `true` if this is a client that has ended while its program held locks. Its driver
    /// runs until those are dropped.
    pub fn is_retired(&self) -> bool {
        self.shared.inbox.is_retired()
    }
}
