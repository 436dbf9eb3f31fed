//! The handle to a node or a client: keys, ranges, leases and locks.

// The reference lists methods in the order of these modules.
mod keys;

mod expiry;

mod batches;
mod transactions;

mod ranges;
mod service;

mod any;
mod tls;

use std::fmt;
use std::marker::PhantomData;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use diskeyval_core::{Command, Error, IntoBytes, NodeId, Outcome, Read, Versioned, View};
use diskeyval_host::adapter::Ports;
use diskeyval_host::{Handle, StartError};

use crate::blocking::undertake;
use crate::driver::{Driver, Shared};
use crate::pending::Pending;
use crate::watcher::Watcher;
pub use any::AnyStore;
pub use expiry::Campaign;

/// A handle to a linearizable map from bytes to bytes that all nodes of a cluster share. [`Node`] and [`Client`] are its two kinds,
/// so a function can take either. [`AnyStore`] is either one, as a configuration says.
///
/// ```no_run
/// use diskeyval_smol::{Error, Store};
///
/// async fn greet<K>(store: &Store<K>) -> Result<(), Error> {
///     store.set("greeting", "hello").await.map(drop)
/// }
/// ```
///
/// A handle is cheap to clone, and all clones refer to the same node or client. All methods take `&self` and can be called from any
/// thread.
pub struct Store<K> {
    pub(crate) handle: Handle,
    pub(crate) inner: Arc<Inner>,
    kind: PhantomData<fn() -> K>,
}

/// The kinds of a [`Store`].
pub mod kind {
    /// A member of the cluster.
    #[derive(Clone, Debug)]
    pub enum Node {}

    /// A program that uses a cluster without being a member.
    #[derive(Clone, Debug)]
    pub enum Client {}

    /// A member or a client, as a configuration says.
    #[derive(Clone, Debug)]
    #[non_exhaustive]
    pub enum Any {}
}

/// A running node: the handle to a linearizable map from bytes to bytes that all nodes of the cluster share.
///
/// This is the node for axum, tokio and any other async program. In a program with threads use `diskeyval-mio`, which
/// has the same names and whose calls block.
///
/// A handle is cheap to clone, and all clones refer to the same node. All methods take `&self`, and their futures run
/// on any executor. Reads and writes end after `proposal_timeout` at most (2 s by default);
/// [`with_timeout`](Node::with_timeout) returns a handle with another limit.
///
/// Every future can be dropped at any point, for example by `select!` or a timeout. A dropped write counts as [`Error::Unknown`], and a
/// dropped lock is released. *Cancellation* at each method has the details.
///
/// [`end`](Node::end) stops the node, and completes when its directory is free for another one. Dropping the last
/// handle stops it, too, but waits only for the release of dropped locks and leases, for 1 s at most.
pub type Node = Store<kind::Node>;

/// A program that uses a cluster without being a member. Its methods do what those of a [`Node`] do.
///
/// A client is connected to one node at a time, and goes on with another one if that is gone or cannot serve. Its writes are
/// applied exactly once, whatever nodes they were sent to, its reads never go back, its watches continue, and its leases stay
/// alive.
///
/// The cluster has to allow it: [`Config::allow`](crate::Config::allow), or `diskeyval node --allow-client NAME`. Its certificate
/// names it, with the URI `spiffe://diskeyval/client/NAME`.
///
/// ```no_run
/// use diskeyval_smol::{Client, ClientConfig};
///
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// let config = ClientConfig::new("web")?
///     .node("10.0.0.1", 8050)?
///     .node("10.0.0.2", 8050)?
///     .tls_files("web.pem", "web-key.pem", "ca.pem");
/// let client = Client::connect(config).await?;
/// client.set("greeting", "hello").await?;
/// # Ok(())
/// # }
/// ```
///
/// A handle is cheap to clone. Calls end after the [timeout](crate::ClientConfig::timeout) at most, and fail as
/// [`Refusal::NoQuorum`](crate::Refusal::NoQuorum) if no node has answered in time. If the nodes do not allow a
/// call, it fails as [`Refusal::ByNode`](crate::Refusal::ByNode). The client ends when its last handle, lease, lock, watcher
/// and mirror are dropped.
///
/// The client runs on a thread that all nodes and clients of the process share. Dropping a future has the effect that *Cancellation*
/// describes at the method of [`Node`].
pub type Client = Store<kind::Client>;

/// Keeps a client running. A node is not kept: it is a member, and the program decides when it leaves.
#[derive(Clone, Debug)]
pub(crate) struct KeepsClient {
    _client: Option<Client>,
}

/// What all handles share. Dropping the last one stops the node.
pub(crate) struct Inner {
    pub(crate) shared: Shared,
    pub(crate) local_addr: SocketAddr,
    pub(crate) ports: Ports,
    /// Whether this adapter has started the node, and so has to stop it.
    pub(crate) is_own: bool,
}

/// # Readiness, shutdown, time limits, and calls that do not wait
impl<K> Store<K> {
    /// Waits until this node can serve: until a linearizable read is answered. Membership changes do not matter for that, other
    /// than for [`ready`](Node::ready). The monitor asks this for `/ready`.
    ///
    /// With discovery, a new replica also waits until it is a voter, or is connected to all voters. So a rollout that waits for this
    /// does not go on while a dead voter is being replaced.
    ///
    /// This costs a round of messages between the nodes, which it shares with other reads, or none on a leader with a lease
    /// ([`Config::max_clock_drift`](crate::Config::max_clock_drift)).
    ///
    /// ```no_run
    /// # async fn example(node: &diskeyval_smol::Node) -> Result<(), diskeyval_smol::Error> {
    /// node.wait_serving(std::time::Duration::from_secs(10)).await?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Error::Refused`]: no majority responded in time, or this node cannot serve. The error says why.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn wait_serving(&self, timeout: Duration) -> Result<(), Error> {
        self.handle.wait_serving(timeout).await
    }

    /// Stops the node and waits until it has stopped. The node transfers leadership, ends pending calls with
    /// [`Refusal::Stopped`](crate::Refusal::Stopped) or [`Doubt::Stopped`](crate::Doubt::Stopped), and closes its
    /// connections. Afterwards its directory is free for another node. A node with [`Discovery`](crate::Discovery) first hands its role over to another replica,
    /// and gives up after [`handover`](crate::Discovery::handover) without progress, 10 s by default.
    ///
    /// **Drop your locks first.** A lock that is still held counts as lost, and passes on only when it is dropped. A node waits for that
    /// for a quarter of `handover`, 2.5 s by default, and then leaves the lock to expire. A client does not wait: it renews the lock
    /// until it is dropped. The same holds for a lease whose [`remaining`](crate::Lease::remaining) was read. Other leases end at once.
    ///
    /// Otherwise this takes two election timeouts and 2 s at most. If the disk does not respond, it takes 5 s more, and the
    /// directory stays locked until the disk responds. You can call it more than once, from several tasks. A node of
    /// [`with_driver`](Node::with_driver) stops only while its [`Driver`] is polled, or when that is dropped.
    ///
    /// If the thread of the node is [blocked](crate::Refusal::Blocked), this gives up after about 8 s. The node then stops once it runs again.
    ///
    /// # Cancellation
    /// The node stops once the future was polled, even if the future is dropped.
    #[doc(alias = "shutdown")]
    #[doc(alias = "close")]
    pub async fn end(&self) {
        self.stop();
        if !self.inner.is_own {
            self.handle.wait_end().await;
        } else if !self.handle.wait_end_unless_blocked().await {
            return;
        }
        self.inner.shared.ended().await;
        if !self.handle.is_client() && self.inner.is_own && !self.handle.is_forked() {
            let inner = self.inner.clone();
            undertake(move || inner.ports.close()).await;
        }
    }

    /// Stops the node, as [`end`](Node::end) does, but returns at once.
    ///
    /// Prefer [`end`](Store::end), unless the caller must not wait.
    pub fn stop(&self) {
        self.handle.release_and_stop();
    }

    pub(crate) fn of(handle: Handle, inner: Inner) -> Store<K> {
        Store { handle, inner: Arc::new(inner), kind: PhantomData }
    }

    /// Runs the driver on that thread, and waits until the directory is read.
    pub(crate) async fn spawn((store, driver): (Store<K>, Driver)) -> Result<Store<K>, StartError> {
        crate::executor::spawn(driver);
        match store.handle.wait_open().await {
            Ok(()) => Ok(store),
            Err(fault) => {
                // The directory must be free when this returns.
                store.end().await;
                Err(fault.into())
            }
        }
    }

    /// Returns a handle to the same node or client whose calls take `budget` at most, instead of `proposal_timeout`.
    #[must_use]
    pub fn with_timeout(&self, budget: Duration) -> Store<K> {
        Store { handle: self.handle.with_timeout(budget), inner: self.inner.clone(), kind: PhantomData }
    }

    /// Returns the time by the clock of the node, since an arbitrary moment. It never goes back. Unlike `Instant::now`, this also works
    /// in `diskeyval_sim::test`.
    pub fn now(&self) -> Duration {
        Duration::from_nanos(self.handle.now().as_nanos())
    }

    /// Pauses, by the clock of the node. Unlike the timers of an executor, this also works in `diskeyval_sim::test`.
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    pub async fn sleep(&self, span: Duration) {
        self.handle.sleep(span).await;
    }

    /// Waits for a future, for `span` at most by the clock of the node. Returns `None` if it was not ready by then.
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

    /// Returns the same handle as one of another kind.
    fn cast<L>(&self) -> Store<L> {
        Store { handle: self.handle.clone(), inner: self.inner.clone(), kind: PhantomData }
    }

    /// Returns what a guard, a watcher or a mirror needs to keep its client running.
    pub(crate) fn keep_client(&self) -> KeepsClient {
        KeepsClient { _client: self.handle.is_client().then(|| self.cast()) }
    }

    // ---- Writes -----------------------------------------------------------------------------------

    /// Sends a write at once, before the returned future is polled. The [`Pending`] returns its outcome.
    ///
    /// Writes that one task submits without waiting can commit in another order.
    #[doc(alias = "propose")]
    pub fn submit(&self, command: Command) -> Pending<Outcome> {
        Pending::new(self.handle.submit(command), self)
    }

    // ---- Reads ------------------------------------------------------------------------------------

    /// Sends a read at once, before the returned future is polled. The [`Pending`] returns the value.
    pub fn submit_get(&self, key: impl IntoBytes, read: Read) -> Pending<Option<Versioned>> {
        Pending::new(self.handle.get_with(key, read), self)
    }

    /// Returns all keys and values as this node has applied them, frozen at one revision. It copies no data. Like [`Read::Local`],
    /// the view can be stale. A node that is still loading its keys first waits for a majority.
    ///
    /// # Errors
    /// [`Error::Refused`] if the node has stopped, or is still loading and reaches no majority. A client has no view, since it cannot
    /// learn when keys expire: use [`scan`](Store::scan) or [`mirror`](Store::mirror).
    ///
    /// # Cancellation
    /// Dropping the future changes nothing.
    #[doc(alias = "state")]
    pub async fn view(&self) -> Result<View, Error> {
        self.handle.view().await
    }

    // ---- The end ----------------------------------------------------------------------------------
}

impl Drop for Inner {
    fn drop(&mut self) {
        // The driver runs until the node has stopped; nobody waits for it.
        if self.is_own {
            Handle::new(self.shared.node.clone(), Duration::ZERO).abandon();
        }
    }
}

/// Makes a node of one that something else drives, such as `diskeyval_sim::test`. Dropping it does not stop that node.
impl From<Handle> for Node {
    fn from(handle: Handle) -> Node {
        let shared = Shared { node: handle.shared().clone(), directory: None };
        let local_addr = SocketAddr::from(([0, 0, 0, 0], 0));
        Store::of(handle, Inner { shared, local_addr, ports: Ports::default(), is_own: false })
    }
}

/// Makes a client of one that something else drives. Dropping it does not stop that client.
impl From<Handle> for Client {
    fn from(handle: Handle) -> Client {
        Node::from(handle).cast()
    }
}

/// Makes a store of a node or client that something else drives.
impl From<Handle> for AnyStore {
    fn from(handle: Handle) -> AnyStore {
        Node::from(handle).cast()
    }
}

impl<K> Clone for Store<K> {
    fn clone(&self) -> Store<K> {
        Store { handle: self.handle.clone(), inner: self.inner.clone(), kind: PhantomData }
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
            .field("local_addr", &self.inner.local_addr)
            .finish_non_exhaustive()
    }
}

const _: fn() = || {
    fn shared_freely<T: Clone + Send + Sync + 'static>() {}
    shared_freely::<Node>();
    shared_freely::<Client>();
    fn sent<T: Send + 'static>(_: T) {}
    fn futures_are_sent(node: &'static Node) {
        sent(node.set("k", "v"));
        sent(node.lock("k", Duration::ZERO));
        sent(node.update("k", |_| "v"));
        sent(node.transaction(|tx| tx.get("k")));
        sent(node.try_update("k", |_| Ok::<_, Error>(("v", ()))));
        sent(async { node.mirror("k").await?.changed().await });
        sent(node.end());
    }
    let _ = futures_are_sent;
    fn are_sent<T: Send + 'static>() {}
    are_sent::<Pending<Outcome>>();
    are_sent::<Driver>();
    fn are_lent<T: Send + Sync>() {}
    are_lent::<(Watcher, Campaign, crate::Mirror, crate::Lock)>();
};
