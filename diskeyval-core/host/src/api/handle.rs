//! The requests and procedures of a node or client. Programs, the commands of operators and the
//! simulator share them.
//!
//! ```text
//! store/ ──────────▶ Handle ────────────────▶ Inbox ──▶ the driver of the engine
//! calls of programs  requests and procedures
//! ```
//!
//! A call is one request, and returns a [`Pending`]. A procedure consists of several, and is an
//! `async fn`: it takes the time from its [`NodeShared`], and pauses by the [`Runtime`] of the
//! adapter. So a simulation can run it, too.

mod block_on;
mod certificates;
mod held_leases;
mod holders;
mod init;
mod key_watches;
mod keys;
mod leases;
mod locks;
mod members;
mod mirror;
mod pending;
mod pins;
mod predecessor;
mod published;
mod range_deletion;
mod ranges;
mod registration;
mod releases;
mod scan_stream;
mod service;
mod shutdown;
mod spans;
mod subscription;
#[cfg(test)]
mod tests;
mod transaction;
mod watchdog;
mod watcher;
mod yielding;

use std::fmt;
use std::future::{Future, poll_fn};
use std::pin::{Pin, pin};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, Once, OnceLock, Weak};
use std::task::Poll;
use std::time::Duration;

use diskeyval_proto::internal::{Caller, InstantExt, RequestExt};

pub use block_on::{Blocking, wait, without_waiting};
use held_leases::HeldLeases;
pub use holders::{Holder, HolderWatcher};
pub(crate) use init::INIT_TIMEOUT;
use key_watches::KeyWatches;
pub(super) use keys::after_effect;
pub use leases::{Fence, Lease, Lock};
pub(crate) use locks::CALLER_POLL_INTERVAL;
pub use locks::{Awaited, Campaign};
pub use mirror::{Mirror, MirrorView};
#[cfg(feature = "inspect")]
pub(crate) use pending::simulated::DropWatch;
pub use pending::{Pending, Promise, ReadAnswer};
pub(crate) use pins::Pinned;
pub(crate) use pins::Pins;
use pins::Readers;
pub use published::Published;
use releases::Releases;
pub(crate) use releases::note_driver_thread;
pub use scan_stream::ScanStream;
pub use shutdown::shut_down;
#[cfg(feature = "inspect")]
pub(crate) use shutdown::stop_after_holders;
use spans::CallSpan;
pub use subscription::{Subscribers, Subscription};
pub use transaction::Transaction;
use transaction::TransactionQueues;
pub(crate) use transaction::key_in_the_way;
use watchdog::TimedCalls;
pub(crate) use watchdog::Watchdog;
pub use watcher::Watcher;
#[cfg(feature = "inspect")]
pub(crate) use yielding::reset_budget;
pub(crate) use yielding::{Yielding, yield_if_due, yield_on_error};

use crate::clock::TimeSource;
use crate::disk::data_directory::DataDirectory;
use crate::driver::inbox::{Inbox, InboxMessage};
use crate::driver::node_state::{NodeState, StopReason};
use crate::driver::recorders::FlightHandle;
use crate::fork::ForkGuard;
use crate::net::renewal::Renewal;
use crate::sync::lock;
use diskeyval_proto::record::FlightRecording;
use diskeyval_proto::{
    Answer, Config, Expiry, Instant, Limits, NodeId, Peer, Read, Request, explain,
};

/// Returns a function that extracts the result of a request from its answer, and may convert the
/// result.
macro_rules! answered {
    ($kind:ident) => {
        |answer| {
            if let diskeyval_proto::Answer::$kind(result) = answer { Some(result) } else { None }
        }
    };
    ($kind:ident, $change:expr) => {
        |answer| {
            if let diskeyval_proto::Answer::$kind(result) = answer {
                Some($change(result))
            } else {
                None
            }
        }
    };
}
pub(crate) use answered;

/// The timers and the clock of an adapter, for procedures.
pub trait Runtime: Send + Sync {
    /// Completes after `span`.
    fn sleep(&self, span: Duration) -> Sleep;

    /// Returns the clock of the node.
    fn clock(&self) -> TimeSource {
        TimeSource::default()
    }
}

/// Keeps a node or client running for as long as a lease, a watcher or the like exists. `None`
/// keeps nothing.
pub(crate) type KeepAlive = Option<Arc<dyn fmt::Debug + Send + Sync>>;

/// A timer: the future of [`Runtime::sleep`].
pub type Sleep = Pin<Box<dyn Future<Output = ()> + Send + Sync>>;

/// Waits for a future, for `span` at most. Returns `None` if it was not ready by then.
pub async fn within<T>(
    runtime: &dyn Runtime,
    span: Duration,
    future: impl Future<Output = T>,
) -> Option<T> {
    let mut future = pin!(future);
    let mut late = None;
    let both = poll_fn(|context| {
        if let Poll::Ready(found) = future.as_mut().poll(context) {
            return Poll::Ready(Some(found));
        }
        // A timer costs a system call, and most answers are there at once, or never need one.
        let is_first = late.is_none();
        let late = late.get_or_insert_with(|| runtime.sleep(span));
        // The future may have its result, and only yield. It gets it even if `span` is zero.
        if is_first && yielding::is_budget_spent() {
            context.waker().wake_by_ref();
            return Poll::Pending;
        }
        late.as_mut().poll(context).map(|()| None)
    });
    both.await
}

/// The state that handles share with the driver of their node or client.
pub struct NodeShared {
    /// The requests of the program.
    pub inbox: Inbox<Promise>,
    /// The state of the node.
    pub published: Published,
    /// The subscribers of events.
    pub subscribers: Subscribers,
    /// Lists the Redis clients. It may wait for the thread of their port.
    pub(crate) redis_callers: OnceLock<Box<dyn Fn() -> Vec<Caller> + Send + Sync>>,
    pub(crate) about: NodeInfo,
    clock: TimeSource,
    pub(crate) runtime: Box<dyn Runtime>,
    /// The certificates in use, and their files.
    renewal: Option<Mutex<Renewal>>,
    pub(crate) held_leases: HeldLeases,
    releases: Releases,
    /// The first step of a shutdown.
    recall: Once,
    /// A stop is waiting for the program to drop its locks.
    waits_for_holders: AtomicBool,
    /// The node leaves its cluster when it stops.
    leaves: AtomicBool,
    pub(crate) timed_calls: TimedCalls,
    process: ForkGuard,
    key_watches: KeyWatches,
    latest_revision: Arc<Mutex<mirror::LatestRevision>>,
    /// Each registration that watches its key has a clone.
    watching_registrations: Arc<()>,
    transaction_queues: TransactionQueues,
    readers: Mutex<Readers>,
    flight: Option<FlightHandle>,
    /// Weak, so that a handle does not keep the volume busy after its node has ended.
    pub(crate) directory: Weak<DataDirectory>,
    /// What stands for the operating system in a simulation.
    #[cfg(feature = "inspect")]
    simulated: Option<Mutex<crate::api::system::System>>,
}

/// The facts about a node or client that do not change while it runs.
#[derive(Clone, Debug)]
pub struct NodeInfo {
    /// The id of the node, or the name of the client.
    pub id: NodeId,
    /// Whether this is a client.
    pub is_client: bool,
    /// Whether the node joins an existing cluster. Such a node knows no members until it is
    /// admitted.
    pub joins: bool,
    /// The peers of the configuration.
    pub peers: Vec<Peer>,
    /// Whether the node reads a directory at its start.
    pub has_disk: bool,
}

impl NodeInfo {
    /// Describes a node.
    pub fn node(config: &Config) -> NodeInfo {
        let id = config.node_id.clone();
        let peers = config.peers.iter().filter(|peer| peer.node_id != id).cloned().collect();
        NodeInfo {
            id,
            is_client: false,
            joins: config.join,
            peers,
            has_disk: config.persistence.is_some(),
        }
    }

    /// Describes a client.
    pub fn client(id: NodeId) -> NodeInfo {
        NodeInfo { id, is_client: true, joins: false, peers: Vec::new(), has_disk: false }
    }
}

impl NodeShared {
    /// Creates the shared state. `wake` ends the driver's wait.
    pub fn new(
        about: NodeInfo,
        limits: &Limits,
        renewal: Option<Renewal>,
        runtime: impl Runtime + 'static,
        wake: impl Fn() + Send + Sync + 'static,
    ) -> NodeShared {
        let published = Published::default();
        if !about.has_disk {
            published.change(NodeState::open);
        }
        NodeShared {
            inbox: Inbox::new(limits, wake),
            published,
            subscribers: Subscribers::new(limits),
            redis_callers: OnceLock::new(),
            about,
            clock: runtime.clock(),
            runtime: Box::new(runtime),
            renewal: renewal.map(Mutex::new),
            held_leases: HeldLeases::default(),
            releases: Releases::default(),
            recall: Once::new(),
            waits_for_holders: AtomicBool::new(false),
            leaves: AtomicBool::new(false),
            timed_calls: TimedCalls::default(),
            process: ForkGuard::default(),
            key_watches: KeyWatches::default(),
            latest_revision: Arc::default(),
            watching_registrations: Arc::default(),
            transaction_queues: TransactionQueues::default(),
            readers: Mutex::new(Readers::new(limits.buffer_bytes)),
            flight: None,
            directory: Weak::new(),
            #[cfg(feature = "inspect")]
            simulated: None,
        }
    }

    /// Lets handles read the flight recorder of a node. The recorder then also measures how long
    /// requests wait for a turn.
    #[must_use]
    pub fn with_flight(self, flight: Option<FlightHandle>) -> NodeShared {
        if let Some(flight) = &flight {
            self.inbox.set_clock(flight.clock());
        }
        NodeShared { flight, ..self }
    }

    /// Takes the requests that were sent since the last call. This is for tests that have no
    /// driver.
    pub fn take_requests(&self) -> Vec<(Request, Duration, Promise)> {
        let mut messages = Vec::new();
        self.inbox.take(&mut messages);
        let requests = messages.into_iter().filter_map(|ask| match ask {
            InboxMessage::Request { request, budget, reply } => Some((request, budget, reply)),
            _ => None,
        });
        requests.collect()
    }

    /// Notes until when a lease is valid; `None` if it has ended. This is for tests that have no
    /// driver.
    pub fn lease(&self, number: u64, valid_until: Option<Instant>) {
        self.published.change(|state| state.lease(number, valid_until, &self.clock));
        // No driver would end the pause.
        self.inbox.resume();
    }

    /// Refuses all requests from now on, and publishes the end.
    pub fn end(&self, end: &StopReason) {
        self.inbox.end(end);
        self.published.change(|state| state.end(end.clone()));
        self.subscribers.close();
        self.held_leases.clear();
    }
}

#[cfg(feature = "inspect")]
impl NodeShared {
    pub(crate) fn in_simulation(self) -> NodeShared {
        NodeShared { simulated: Some(Mutex::default()), ..self }
    }

    pub(crate) fn simulated(
        &self,
    ) -> Option<std::sync::MutexGuard<'_, crate::api::system::System>> {
        self.simulated.as_ref().map(lock)
    }
}

impl fmt::Debug for NodeShared {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("NodeShared").field("about", &self.about).finish_non_exhaustive()
    }
}

/// Sends requests to a node or a client. A handle does not keep the node running.
///
/// Programs use a [`Store`](crate::store::Store), which documents the calls. Here, a call that
/// returns a [`Pending`] is sent at once.
#[derive(Clone, Debug)]
pub struct Handle {
    shared: Arc<NodeShared>,
    budget: Duration,
    /// Whether the program has chosen the time limit for this handle. Otherwise `budget` is the
    /// default for reads and writes.
    is_explicit: bool,
    is_measured: bool,
    /// What writes do to the expiry of their keys, if the program has chosen that.
    pub(crate) expiry: Option<Expiry>,
}

impl Handle {
    /// Returns a handle whose reads and writes take `budget` at most. Snapshots and membership
    /// changes may take longer.
    pub fn new(shared: Arc<NodeShared>, budget: Duration) -> Handle {
        Handle { shared, budget, is_explicit: false, is_measured: true, expiry: None }
    }

    /// Returns the flight recording, also after the node has ended; `None` if the node has no
    /// flight recorder.
    pub fn record(&self) -> Option<FlightRecording> {
        self.shared.flight.as_ref()?.recording("it was asked for")
    }

    /// Returns a handle with another time limit for all requests.
    #[must_use]
    pub fn with_timeout(&self, budget: Duration) -> Handle {
        Handle { budget, is_explicit: true, ..self.clone() }
    }

    /// Returns a handle whose writes give their keys this expiry, unless they name one.
    #[must_use]
    pub fn with_expiry(&self, expiry: impl Into<Expiry>) -> Handle {
        Handle { expiry: Some(expiry.into()), ..self.clone() }
    }

    /// Returns a handle whose requests do not count as those of the program.
    pub(crate) fn unmeasured(&self) -> Handle {
        Handle { is_measured: false, ..self.clone() }
    }

    /// Returns a handle with a time limit of at least `needed`, unless the program has chosen a
    /// time limit.
    fn with_default_timeout(&self, needed: Duration) -> Handle {
        self.with_timeout(if self.is_explicit { self.budget } else { self.budget.max(needed) })
    }

    /// Returns a handle whose next request ends at this time at the latest. The requests of one
    /// call share its time limit this way.
    pub(crate) fn until(&self, end: Instant) -> Handle {
        self.with_timeout(end.since(self.now()))
    }

    /// Shortens the time of a periodic task by less than a sixth, so that it ends together with
    /// others and they share a turn.
    fn coalesced(&self, span: Duration) -> Duration {
        let now = self.now();
        (now + span).coalesced(span / 6).since(now)
    }

    /// Returns when a call that begins now has to end.
    pub(crate) fn deadline(&self) -> Instant {
        self.now() + self.budget
    }

    /// Returns the state that this handle shares with the driver.
    pub fn shared(&self) -> &Arc<NodeShared> {
        &self.shared
    }

    /// Returns the id of the node, or the name of the client.
    pub fn id(&self) -> &NodeId {
        &self.shared.about.id
    }

    /// Sends a request. `read` extracts the result from the answer.
    pub fn ask<T>(&self, request: Request, read: ReadAnswer<T>) -> Pending<T> {
        if let Request::Get {
            key,
            read: freshness @ (Read::Local | Read::Lease | Read::AtLeast(_)),
        } = &request
            && !self.is_forked()
            && let Some(found) = self.shared.inbox.local_reads.get(key, *freshness, || self.now())
        {
            #[cfg(feature = "inspect")]
            if let Some(mut system) = self.shared.simulated() {
                system.local_reads.push((key.clone(), *freshness, found.clone()));
            }
            let mut pending = Pending::ready(Answer::Read(Ok(found)), read);
            pending.span = CallSpan::of(&request);
            return pending;
        }
        if block_on::must_not_wait()
            && let Some(answer) = self.shared.inbox.local_reads.answer_callback(&request)
        {
            return Pending::ready(answer, read);
        }
        self.ask_driver(request, read)
    }

    #[inline]
    pub(crate) fn ask_driver<T>(&self, request: Request, read: ReadAnswer<T>) -> Pending<T> {
        let (mut promise, mut pending) = Promise::new(read);
        promise.is_measured = self.is_measured;
        pending.has_effect = request.has_effect();
        pending.span = CallSpan::of(&request);
        if !self.is_forked() {
            self.shared.timed_calls.add(&request, self.budget, &promise);
        }
        self.shared.inbox.ask(request, self.budget, promise);
        pending
    }

    /// Sends any request, and waits for its whole answer. An error of the adapter is returned as an
    /// answer, too.
    pub async fn answer(&self, request: Request) -> Answer {
        let asked = request.clone();
        self.ask(request, |answer| Some(Ok(answer))).await.unwrap_or_else(|why| asked.refused(why))
    }

    /// Returns the time of the node's clock.
    pub fn now(&self) -> Instant {
        self.shared.clock.now()
    }

    /// Returns a timer that completes after `span`.
    pub fn sleep(&self, span: Duration) -> Sleep {
        self.shared.runtime.sleep(span)
    }

    /// Waits for a future, for `span` at most. Returns `None` if it was not ready by then.
    pub async fn within<T>(&self, span: Duration, future: impl Future<Output = T>) -> Option<T> {
        within(&*self.shared.runtime, span, future).await
    }

    /// Describes the problems of each member.
    async fn explain_status(&self) -> String {
        match self.status().await {
            Ok(status) => explain(&[status]).to_string(),
            Err(error) => error.to_string(),
        }
    }

    /// Returns `true` in a forked child of the process that runs the node. There, the node counts
    /// as halted with [`Fault::Forked`](diskeyval_proto::Fault::Forked).
    #[inline]
    pub fn is_forked(&self) -> bool {
        self.shared.process.has_forked()
    }

    /// Returns `true` if this is the handle of a client.
    pub fn is_client(&self) -> bool {
        self.shared.about.is_client
    }
}

impl AsRef<Handle> for Handle {
    fn as_ref(&self) -> &Handle {
        self
    }
}
