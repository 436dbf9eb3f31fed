//! The calls of programs, as futures for any executor: a [`Store`], and what only it returns.
//!
//! `diskeyval-smol` exports these types as they are. `diskeyval-mio` wraps them, and blocks on each
//! future. Another runtime gets them by implementing [`Adapter`].

// The reference lists methods in the order of these modules.
mod start;

mod keys;

mod expiry;

mod batches;
mod transactions;

mod ranges;
mod service;
mod tls;

mod node;

mod events;
pub mod kind;
mod owner;
mod pending;
mod typed;

use std::fmt;
use std::marker::PhantomData;
use std::sync::Arc;
use std::time::Duration;

use diskeyval_proto::{Command, Error, IntoBytes, NodeId, Outcome, Read, Versioned, View};

use crate::api::handle::{Handle, KeepAlive};
pub use events::Events;
use owner::Owner;
pub use pending::Pending;
pub use start::Adapter;
pub use typed::Typed;

/// A handle to a linearizable map from bytes to bytes that all nodes of a cluster share. `Node` and
/// `Client` are its two [kinds](kind), so a function can take either. `AnyStore` is either one, as
/// a configuration says.
///
/// ```no_run
/// use diskeyval_smol::{Error, Store};
///
/// async fn greet<K>(store: &Store<K>) -> Result<(), Error> {
///     store.set("greeting", "hello").await.map(drop)
/// }
/// ```
///
/// A handle is cheap to clone, and all clones refer to the same node or client. All methods take
/// `&self`, and can be called from any thread. Reads and writes end after `proposal_timeout` at
/// most (2 s by default); [`with_timeout`](Store::with_timeout) returns a handle with another
/// limit.
///
/// Every future can be dropped at any point, for example by `select!` or a timeout. A dropped write
/// counts as [`Error::Unknown`], and a dropped lock is released. *Cancellation* at each method has
/// the details.
///
/// [`end`](Store::end) stops a node, and completes when its directory is free for another one.
/// Dropping the last handle stops it, too, but waits only for the release of dropped locks and
/// leases, for 1 s at most.
pub struct Store<K> {
    handle: Handle,
    /// `None` if something else runs the node, such as the simulator.
    owner: Option<Arc<Owner>>,
    kind: PhantomData<fn() -> K>,
}

/// # Readiness, shutdown, time limits, and calls that do not wait
impl<K> Store<K> {
    /// Waits until this node can serve: until a linearizable read is answered. Membership changes
    /// do not matter for that, other than for [`ready`](Store::ready). The monitor asks this for
    /// `/ready`.
    ///
    /// With discovery, a new replica also waits until it is a voter, or is connected to all voters.
    /// So a rollout that waits for this does not go on while a dead voter is being replaced.
    ///
    /// This costs a round of messages between the nodes, which it shares with other reads, or none
    /// on a leader with a lease
    /// ([`Config::max_clock_drift`](diskeyval_proto::Config::max_clock_drift)).
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// node.wait_serving(std::time::Duration::from_secs(10)).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Error::Refused`]: no majority responded in time, or this node cannot serve. The error says
    /// why.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn wait_serving(&self, timeout: Duration) -> Result<(), Error> {
        self.handle.wait_serving(timeout).await
    }

    /// Stops the node and waits until it has stopped. The node transfers leadership, ends pending
    /// calls with [`Refusal::Stopped`](diskeyval_proto::Refusal::Stopped) or
    /// [`Doubt::Stopped`](diskeyval_proto::Doubt::Stopped), and closes its connections. Afterwards
    /// its directory is free for another node. A node with
    /// [`Discovery`](diskeyval_proto::Discovery) first hands its role over to another replica, and
    /// gives up after [`handover`](diskeyval_proto::Discovery::handover) without progress, 10 s by
    /// default.
    ///
    /// **Drop your locks first.** A lock that is still held counts as lost, and passes on only when
    /// it is dropped. A node waits for that for a quarter of `handover`, 2.5 s by default, and then
    /// leaves the lock to expire. A client does not wait: it renews the lock until it is dropped.
    /// The same holds for a lease whose [`remaining`](crate::Lease::remaining) was read. Other
    /// leases end at once.
    ///
    /// Otherwise this takes two election timeouts and 2 s at most. If the disk does not respond, it
    /// takes 5 s more, and the directory stays locked until the disk responds. You can call it more
    /// than once, from several tasks. A node of [`with_driver`](Store::with_driver) stops only
    /// while its `Driver` is polled, or when that is dropped.
    ///
    /// If the thread of the node is [blocked](diskeyval_proto::Refusal::Blocked), this gives up
    /// after about 8 s. The node then stops once it runs again.
    ///
    /// # Cancellation
    /// The node stops once the future was polled, even if the future is dropped.
    #[doc(alias = "shutdown")]
    #[doc(alias = "close")]
    pub async fn end(&self) {
        self.stop();
        let Some(owner) = &self.owner else { return self.handle.wait_end().await };
        if !self.handle.wait_end_unless_blocked().await {
            return;
        }
        // A client has no directory and no ports, and those of a forked child belong to its parent.
        if self.handle.is_client() || self.handle.is_forked() {
            return;
        }
        owner.wait_for_directory().await;
        owner.close_ports().await;
    }

    /// Stops the node, as [`end`](Store::end) does, but returns at once.
    ///
    /// Prefer [`end`](Store::end), unless the caller must not wait.
    pub fn stop(&self) {
        self.handle.release_and_stop();
    }

    /// Returns a handle to the same node or client whose calls take `budget` at most, instead of
    /// `proposal_timeout`.
    #[must_use]
    pub fn with_timeout(&self, budget: Duration) -> Store<K> {
        Store {
            handle: self.handle.with_timeout(budget),
            owner: self.owner.clone(),
            kind: PhantomData,
        }
    }

    /// Returns the time by the clock of the node, since an arbitrary moment. It never goes back.
    /// Unlike `Instant::now`, this also works in `diskeyval_sim::test`.
    pub fn now(&self) -> Duration {
        Duration::from_nanos(self.handle.now().as_nanos())
    }

    /// Pauses, by the clock of the node. Unlike the timers of an executor, this also works in
    /// `diskeyval_sim::test`.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn sleep(&self, span: Duration) {
        self.handle.sleep(span).await;
    }

    /// Waits for a future, for `span` at most by the clock of the node. Returns `None` if it was
    /// not ready by then.
    ///
    /// # Cancellation
    /// Dropping the future drops `future`, as the end of `span` does.
    pub async fn within<T>(&self, span: Duration, future: impl Future<Output = T>) -> Option<T> {
        self.handle.within(span, future).await
    }

    /// Returns the id of this node, or the name of this client.
    #[doc(alias = "nodeId")]
    pub fn id(&self) -> &NodeId {
        self.handle.id()
    }

    /// Sends a write at once, before the returned future is polled. The [`Pending`] returns its
    /// outcome.
    ///
    /// Writes that one task submits without waiting can commit in another order.
    #[doc(alias = "propose")]
    pub fn submit(&self, command: Command) -> Pending<Outcome> {
        Pending::new(self.handle.submit(command), self)
    }

    /// Sends a read at once, before the returned future is polled. The [`Pending`] returns the
    /// value.
    pub fn submit_get(&self, key: impl IntoBytes, read: Read) -> Pending<Option<Versioned>> {
        Pending::new(self.handle.get_with(key, read), self)
    }

    /// Returns all keys and values as this node has applied them, frozen at one revision. It copies
    /// no data. Like [`Read::Local`], the view can be stale. A node that is still loading its keys
    /// first waits for a majority.
    ///
    /// # Errors
    /// [`Error::Refused`] if the node has stopped, or is still loading and reaches no majority. A
    /// client has no view, since it cannot learn when keys expire: use [`scan`](Store::scan) or
    /// [`mirror`](Store::mirror).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    #[doc(alias = "state")]
    pub async fn view(&self) -> Result<View, Error> {
        self.handle.view().await
    }
}

/// Returns a store as one of another kind. The conformance suite is compiled once in that way, and
/// not for each adapter.
pub fn cast<K, L>(store: &Store<K>) -> Store<L> {
    store.cast()
}

impl<K> Store<K> {
    /// Returns the same handle as one of another kind.
    fn cast<L>(&self) -> Store<L> {
        Store { handle: self.handle.clone(), owner: self.owner.clone(), kind: PhantomData }
    }

    /// Returns the handle that a part uses: its keys get no expiry by default.
    pub(crate) fn for_part(&self) -> Store<()> {
        let mut store = self.cast();
        store.handle.expiry = None;
        store
    }

    fn keep(&self) -> KeepAlive {
        Some(self.owner.clone()?)
    }

    /// Returns what keeps a client running. A node is not kept: it is a member, and the program
    /// decides when it leaves.
    fn keep_client(&self) -> KeepAlive {
        if self.handle.is_client() { self.keep() } else { None }
    }
}

/// Makes a store of a node or client that something else drives, such as `diskeyval_sim::test`.
/// Dropping it does not stop that node.
impl<K> From<Handle> for Store<K> {
    fn from(handle: Handle) -> Store<K> {
        Store { handle, owner: None, kind: PhantomData }
    }
}

impl<K> Clone for Store<K> {
    fn clone(&self) -> Store<K> {
        self.cast()
    }
}

impl<K> AsRef<Handle> for Store<K> {
    fn as_ref(&self) -> &Handle {
        &self.handle
    }
}

impl<K> fmt::Debug for Store<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Store")
            .field("id", self.handle.id())
            .field("local_addr", &self.cast::<kind::Node>().local_addr())
            .finish_non_exhaustive()
    }
}
