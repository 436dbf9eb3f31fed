//! The driver of the host, with its sockets. One thread at a time runs it (`threads.rs`).
//!
//! ```text
//! wait -> one turn of the driver, which calls `net/`
//! ```

#[cfg(unix)]
use std::os::fd::RawFd;
use std::sync::Arc;
use std::time::Duration;

use diskeyval_core::Fault;
use diskeyval_core::host::StopReason;
use diskeyval_core::host::adapter::Driver;
use diskeyval_host::NodeShared;
use diskeyval_host::adapter::hooks::abandon;
use diskeyval_host::log_guarded;
use mio::Waker;
use tracing::error;

use crate::net::Net;
use crate::notifier::Hub;
use crate::threads::Loans;

/// What the driver's thread shares with all handles.
pub(crate) struct Shared {
    #[cfg_attr(
        not(target_os = "linux"),
        allow(dead_code, reason = "only Linux waits for another poll")
    )]
    pub(crate) node: Arc<NodeShared>,
    pub(crate) hub: Arc<Hub>,
    pub(crate) loans: Loans,
}

/// A running node. Its own threads drive it, or a loop of the program, step by step
/// ([`Driver`](crate::Driver)).
pub(crate) struct Driving {
    // The fields are dropped in this order: the address is free when the driver publishes the end.
    net: Net,
    driver: Driver,
    shared: ClosesHub,
}

/// Ends the events thread when it is dropped, even by a panic.
struct ClosesHub(Arc<Shared>);

impl Drop for ClosesHub {
    fn drop(&mut self) {
        self.0.hub.close();
    }
}

impl Driving {
    pub(crate) fn new(net: Net, driver: Driver, shared: Arc<Shared>) -> Driving {
        Driving { net, driver, shared: ClosesHub(shared) }
    }

    /// Returns what the driver shares with the handles.
    pub(crate) fn shared(&self) -> Arc<Shared> {
        self.shared.0.clone()
    }

    /// Returns the waker that ends a wait from another thread.
    pub(crate) fn waker(&self) -> Arc<Waker> {
        self.net.waker()
    }

    /// Waits until there is something to do, at most for `span`, and does it. Returns why the node
    /// has ended, once it has.
    pub(crate) fn step(&mut self, span: Option<Duration>) -> Option<StopReason> {
        if let Err(error) = self.net.wait(span) {
            let why = "the operating system no longer reports socket events";
            log_guarded(|| error!(%error, "{why}: the node stops"));
            return Some(StopReason::Halted(Fault::Crashed { why: format!("{why}: {error}") }));
        }
        // The caller has work first, and the engine has none.
        #[cfg(target_os = "linux")]
        if span != Some(Duration::ZERO) && self.net.woke_for_other_poll() {
            self.shared.0.node.inbox.end_wait();
            return None;
        }
        self.driver.turn(&mut self.net)
    }

    /// Returns a descriptor that becomes readable when there is something to do.
    #[cfg(unix)]
    pub(crate) fn as_raw_fd(&self) -> RawFd {
        self.net.as_raw_fd()
    }

    /// Lets the events of another poll end a wait, too.
    #[cfg(target_os = "linux")]
    pub(crate) fn watch_poll(&mut self, other: &mio::Registry) -> std::io::Result<()> {
        self.net.watch_poll(other)
    }

    /// Undoes [`watch_poll`](Driving::watch_poll).
    #[cfg(target_os = "linux")]
    pub(crate) fn unwatch_poll(&mut self) {
        self.net.unwatch_poll();
    }

    /// Returns how long the driver may wait. `None` means without limit. From now on, a request
    /// ends the wait.
    pub(crate) fn max_wait(&self) -> Option<Duration> {
        let span = self.driver.max_wait();
        Some(if self.net.is_busy() { Duration::ZERO } else { span })
    }

    /// Ends the node if its engine has not done so, waits for connections and disk, and publishes
    /// the end.
    pub(crate) fn finish(mut self, end: StopReason) {
        abandon(&mut self.driver, &mut self.net, end);
        while self.step(self.max_wait()).is_none() {}
        drop(self.net);
        self.driver.finish();
    }
}
