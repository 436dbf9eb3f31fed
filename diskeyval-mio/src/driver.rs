//! The driver: the engine and all sockets. One thread at a time runs it (`threads.rs`).
//!
//! ```text
//! wait -> collect what has arrived -> one turn of the engine, which performs its effects here
//! ```

#[cfg(unix)]
use std::os::fd::RawFd;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::tls::Policy;
use diskeyval_core::{
    Address, CertificateStatus, Certificates, CloseReason, ConnId, DialId, DiskOp, Event, Input, Instant,
    Metrics, NodeId, OpId,
};
use diskeyval_host::{
    Adapter, Answered, Inbox, Link, Loopback, NodeState, Promise, StopReason, Turns, panic_message,
};
use mio::Waker;
use tracing::{debug, error, warn};

use crate::disk::Disk;
use crate::net::Net;
use crate::notifier::Hub;
use crate::threads::Loans;
use crate::tls::Context;

/// How long pending disk operations may take when the node ends.
const LAST_OPERATIONS: Duration = Duration::from_secs(5);

/// What the driver's thread shares with all handles.
pub(crate) struct Shared {
    pub(crate) link: Arc<Link>,
    pub(crate) hub: Arc<Hub>,
    pub(crate) loans: Loans,
}

/// A running node. Its own threads drive it, or a loop of the program, step by step
/// ([`Driver`](crate::Driver)).
pub(crate) struct Driving {
    node: NodeId,
    turns: Turns<Promise>,
    own: Own,
}

/// Sockets, disk and shared state: all that the node has besides its engine.
struct Own {
    net: Net,
    disk: Option<Disk>,
    shared: Arc<Shared>,
}

impl Driving {
    pub(crate) fn new(
        node: NodeId,
        turns: Turns<Promise>,
        net: Net,
        disk: Option<Disk>,
        shared: Arc<Shared>,
    ) -> Driving {
        Driving { node, turns, own: Own { net, disk, shared } }
    }

    /// Returns what the driver shares with the handles.
    pub(crate) fn shared(&self) -> Arc<Shared> {
        self.own.shared.clone()
    }

    /// Returns the waker that ends a wait from another thread.
    pub(crate) fn waker(&self) -> Arc<Waker> {
        self.own.net.waker()
    }

    /// Waits until there is something to do, at most for `span`, and does it. Returns why the node has ended, once it has.
    pub(crate) fn step(&mut self, span: Option<Duration>) -> Option<StopReason> {
        catch_unwind(AssertUnwindSafe(|| self.wait_and_turn(span))).unwrap_or_else(|panic| {
            error!(node = %self.node, what = panic_message(&*panic), "the driver has panicked, which is a bug: the node stops");
            Some(StopReason::Crashed)
        })
    }

    fn wait_and_turn(&mut self, span: Option<Duration>) -> Option<StopReason> {
        let Own { net, disk, .. } = &mut self.own;
        if let Err(error) = net.wait(span) {
            error!(node = %self.node, %error, "the operating system no longer reports socket events: the node stops");
            return Some(StopReason::Crashed);
        }
        // The caller has work first, and the engine has none.
        #[cfg(target_os = "linux")]
        if span != Some(Duration::ZERO) && net.woke_for_other_poll() {
            self.own.shared.link.inbox.end_wait();
            return None;
        }
        net.collect();
        if let Some(disk) = disk {
            disk.take(&mut net.inputs);
        }
        self.turns.turn(&mut self.own)
    }

    /// Returns a descriptor that becomes readable when there is something to do.
    #[cfg(unix)]
    pub(crate) fn as_raw_fd(&self) -> RawFd {
        self.own.net.as_raw_fd()
    }

    /// Lets the events of another poll end a wait, too.
    #[cfg(target_os = "linux")]
    pub(crate) fn watch_poll(&mut self, other: &mio::Registry) -> std::io::Result<()> {
        self.own.net.watch_poll(other)
    }

    /// Undoes [`watch_poll`](Driving::watch_poll).
    #[cfg(target_os = "linux")]
    pub(crate) fn unwatch_poll(&mut self) {
        self.own.net.unwatch_poll();
    }

    /// Returns how long the driver may wait. `None` means without limit. From now on, a request ends the wait.
    pub(crate) fn max_wait(&self) -> Option<Duration> {
        let Own { net, disk, shared, .. } = &self.own;
        let nothing_waits = shared.link.inbox.may_wait() && disk.as_ref().is_none_or(Disk::may_wait);
        let is_busy = net.is_busy() || !nothing_waits;
        Some(if is_busy { Duration::ZERO } else { self.turns.max_wait(net.deadline()) })
    }

    /// Answers outstanding requests, closes connections, and publishes the end.
    pub(crate) fn finish(mut self, end: StopReason) {
        let _ending = Ending { shared: self.own.shared.clone(), end: end.clone() };
        self.turns.finish(&mut self.own, &end);
        let recordings = self.turns.finish_recordings(&end);
        let Own { mut net, mut disk, .. } = self.own;
        if let Some(disk) = &mut disk {
            disk.close();
        }
        net.shut_down(self.turns.clock());
        if disk.is_some_and(|disk| !disk.finish(LAST_OPERATIONS)) {
            warn!(node = %self.node, "the disk does not answer: its directory stays in use until it does");
        }
        recordings.wait();
        debug!(node = %self.node, ?end, "the node has ended");
    }
}

impl Adapter for Own {
    type Reply = Promise;

    fn inbox(&self) -> &Inbox<Promise> {
        &self.shared.link.inbox
    }

    fn inputs(&mut self) -> &mut Vec<Input> {
        &mut self.net.inputs
    }

    fn expire(&mut self, now: Instant) {
        self.net.expire(now);
    }

    fn dial(&mut self, dial: DialId, peer: NodeId, address: Address, within: Duration, now: Instant) {
        self.net.dial(dial, peer, address, within, now);
    }

    fn send(&mut self, to: ConnId, bytes: Bytes) {
        self.net.send(to, bytes);
    }

    fn close(&mut self, which: ConnId, why: &CloseReason) {
        self.net.close(which, why);
    }

    fn disk(&mut self, op: OpId, what: DiskOp) {
        self.disk.as_mut().expect("only a node with a directory has disk operations").order(op, what);
    }

    fn flush(&mut self) {
        if let Some(disk) = &mut self.disk {
            disk.send();
        }
        self.net.flush();
    }

    fn renew(&mut self, policy: &Policy) {
        self.net.renew(Context::new(policy));
    }

    fn certificates(&self) -> Certificates {
        self.net.certificates()
    }

    fn client_certificates(&self) -> Vec<CertificateStatus> {
        self.net.client_certificates()
    }

    fn loopback(&self) -> Option<&Loopback> {
        Some(&self.net.loopback)
    }

    fn add_to(&self, metrics: &mut Metrics) {
        self.net.visitors.add_to(metrics);
        self.shared.link.subscribers.add_to(metrics);
    }

    fn publish(&self, change: impl FnOnce(&mut NodeState) -> bool) {
        self.shared.link.published.change(change);
    }

    fn deliver(&mut self, events: &[Event], answers: &mut Vec<Answered<Promise>>) {
        if events.is_empty() && answers.is_empty() {
            return;
        }
        self.shared.link.subscribers.publish(events);
        self.shared
            .hub
            .publish(events, || answers.drain(..).for_each(|(promise, answer)| promise.keep(answer)));
    }
}

/// Publishes the end when it is dropped, even by a panic, so that no thread waits forever.
struct Ending {
    shared: Arc<Shared>,
    end: StopReason,
}

impl Drop for Ending {
    fn drop(&mut self) {
        self.shared.link.end(&self.end);
        self.shared.hub.close();
    }
}
