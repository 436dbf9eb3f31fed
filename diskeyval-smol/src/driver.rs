//! The driver: the one task that owns the engine.
//!
//! ```text
//! wait -> collect what has arrived -> one turn of the engine, which performs its effects here
//! ```

use std::fmt;
use std::future::Future;
use std::panic::AssertUnwindSafe;
use std::pin::Pin;
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::tls::Policy;
use diskeyval_core::{
    Address, CertificateStatus, Certificates, CloseReason, ConnId, DialId, DiskOp, Event, Input, Instant,
    Metrics, NodeId, OpId,
};
use diskeyval_host::{
    Adapter, Answered, Inbox, Link, Loopback, NodeState, Promise, StopReason, Turns, panic_message, within,
};
use futures_lite::FutureExt;
use futures_lite::future::{poll_once, yield_now};
use smol::Executor;
use tracing::{error, info, warn};

use crate::disk::{Disk, InUse};
use crate::net::Net;
use crate::repoll::Repolled;
use crate::timer::{DriverTimer, Timers};
use crate::waker::DriverWaker;

/// How long pending disk operations may take when the node ends.
const LAST_OPERATIONS: Duration = Duration::from_secs(5);

/// Runs a node: a future for any executor, which completes when the node has ended.
///
/// It uses smol's reactor and smol's threads for the disk, and polls the tasks of its connections itself. While it is not
/// polled, the node stands still.
///
/// # Cancellation
/// Dropping it ends the node at once, without notice to its peers. Outstanding requests end as
/// [`Refusal::Stopped`](crate::Refusal::Stopped) or [`Doubt::Stopped`](crate::Doubt::Stopped), and all sockets are closed.
/// A disk operation under way is finished first, and keeps the directory locked until then: [`Node::end`](crate::Node::end)
/// waits for it. Called before, it stops the node in order.
#[must_use = "the node runs only while this is polled"]
pub struct Driver(Repolled);

impl Driver {
    pub(crate) fn of(run: impl Future<Output = ()> + Send + 'static) -> Driver {
        Driver(Repolled::new(run))
    }
}

impl Future for Driver {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        Pin::new(&mut self.0).poll(context)
    }
}

impl fmt::Debug for Driver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Driver").finish_non_exhaustive()
    }
}

/// What the driver shares with all handles.
pub(crate) struct Shared {
    pub(crate) link: Arc<Link>,
    /// `None` without a directory.
    pub(crate) directory: Option<InUse>,
}

impl Shared {
    /// Waits until the node has ended. If its driver was dropped, a disk operation under way is finished first.
    pub(crate) async fn ended(&self) {
        let end = self.link.published.wait(|news| news.end.clone()).await;
        if let (StopReason::Crashed, Some(directory)) = (end, &self.directory) {
            within(&Timers, LAST_OPERATIONS, directory.recv()).await;
        }
    }
}

/// The parts of a driver.
pub(crate) struct Parts {
    pub(crate) node: NodeId,
    pub(crate) turns: Turns<Promise>,
    pub(crate) net: Net,
    pub(crate) disk: Option<Disk>,
    pub(crate) waker: Arc<DriverWaker>,
    pub(crate) shared: Arc<Shared>,
}

/// What is dropped last, in this order: a cancelled task holds its socket until it is dropped, and the address must be free
/// when the end is published.
pub(crate) struct Home {
    /// Runs all tasks of the node.
    pub(crate) executor: Executor<'static>,
    pub(crate) ending: Ending,
}

/// Publishes the end when it is dropped, if the driver has not done so.
pub(crate) struct Ending(pub(crate) Arc<Shared>);

impl Drop for Ending {
    fn drop(&mut self) {
        self.0.link.end(&StopReason::Crashed);
    }
}

impl Parts {
    /// Runs the node until everything is closed.
    pub(crate) async fn run(self, home: Home) {
        let driven = async {
            let mut driving = Driving::new(self, &home.executor);
            let run = AssertUnwindSafe(driving.run()).catch_unwind().await;
            let end = run.unwrap_or_else(|panic| {
                let node = &driving.node;
                error!(%node, what = panic_message(&*panic), "the driver has panicked, which is a bug: the node stops");
                StopReason::Crashed
            });
            driving.finish(end).await
        };
        let end = home.executor.run(driven).await;
        let Home { executor, ending } = home;
        drop(executor);
        ending.0.link.end(&end);
    }
}

/// A running driver.
struct Driving<'e> {
    node: NodeId,
    turns: Turns<Promise>,
    own: Own<'e>,
    waker: Arc<DriverWaker>,
    timer: DriverTimer,
}

/// Sockets, disk and shared state: all that the node has besides its engine.
struct Own<'e> {
    net: Net,
    disk: Option<Disk>,
    shared: Arc<Shared>,
    inputs: Vec<Input>,
    executor: &'e Executor<'static>,
}

impl<'e> Driving<'e> {
    fn new(parts: Parts, executor: &'e Executor<'static>) -> Driving<'e> {
        let Parts { node, turns, net, disk, waker, shared } = parts;
        let own = Own { net, disk, shared, inputs: Vec::new(), executor };
        Driving { node, turns, own, waker, timer: DriverTimer::default() }
    }

    async fn run(&mut self) -> StopReason {
        loop {
            let Own { net, disk, inputs, executor, .. } = &mut self.own;
            net.collect(inputs, executor);
            if let Some(disk) = disk {
                disk.take(inputs);
            }
            if let Some(end) = self.turns.turn(&mut self.own) {
                return end;
            }
            self.wait().await;
        }
    }

    /// Waits until something has arrived, or until the engine's next deadline.
    async fn wait(&mut self) {
        let span =
            if self.own.shared.link.inbox.may_wait() { self.turns.max_wait(None) } else { Duration::ZERO };
        if span.is_zero() {
            return yield_now().await;
        }
        let mut woken = pin!(self.waker.woken().or(self.timer.within(span)));
        // Connections are tasks of the same executor: yield to them even if there is more to do.
        match poll_once(&mut woken).await {
            Some(()) => yield_now().await,
            None => woken.await,
        }
    }

    /// Ends what is pending, and closes what is open.
    async fn finish(mut self, end: StopReason) -> StopReason {
        self.turns.finish(&mut self.own, &end);
        let recordings = self.turns.finish_recordings(&end);
        let Own { mut net, disk, .. } = self.own;
        let disk = async {
            match disk {
                Some(disk) => disk.finish(LAST_OPERATIONS).await,
                None => true,
            }
        };
        let ((), disk_is_done) = futures_lite::future::zip(net.shut_down(&self.waker), disk).await;
        if !disk_is_done {
            warn!(node = %self.node, "the disk does not answer: its directory stays in use until it does");
        }
        if !recordings.is_written() {
            smol::unblock(|| recordings.wait()).await;
        }
        info!(node = %self.node, ?end, "the node has ended");
        end
    }
}

impl Adapter for Own<'_> {
    type Reply = Promise;

    fn inbox(&self) -> &Inbox<Promise> {
        &self.shared.link.inbox
    }

    fn inputs(&mut self) -> &mut Vec<Input> {
        &mut self.inputs
    }

    fn dial(&mut self, dial: DialId, peer: NodeId, address: Address, within: Duration, _: Instant) {
        self.net.dial(dial, &peer, address, within, self.executor);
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
        self.net.renew(policy, &mut self.inputs);
    }

    fn certificates(&self) -> Certificates {
        self.net.certificates()
    }

    fn client_certificates(&self) -> Vec<CertificateStatus> {
        self.net.client_certificates()
    }

    fn loopback(&self) -> Option<&Loopback> {
        self.net.loopback()
    }

    fn add_to(&self, metrics: &mut Metrics) {
        self.net.add_to(metrics);
        self.shared.link.subscribers.add_to(metrics);
    }

    fn publish(&self, change: impl FnOnce(&mut NodeState) -> bool) {
        self.shared.link.published.change(change);
    }

    fn deliver(&mut self, events: &[Event], answers: &mut Vec<Answered<Promise>>) {
        self.shared.link.subscribers.publish(events);
        for (promise, answer) in answers.drain(..) {
            promise.keep(answer);
        }
    }
}
