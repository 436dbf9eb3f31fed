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
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use diskeyval_core::{Command, Error, IntoBytes, NodeId, Outcome, Read, Versioned, View};
use diskeyval_host::adapter::Ports;
use diskeyval_host::{Handle, StartError, wait};

use crate::driver::{Driving, Shared};
use crate::pending::Pending;
use crate::sync::lock;
use crate::threads::run_node;
use crate::watcher::Watcher;
pub use any::AnyStore;
pub use expiry::Campaign;

/// A handle to a linearizable map from bytes to bytes that all nodes of a cluster share. [`Node`] and [`Client`] are its two kinds,
/// so a function can take either. [`AnyStore`] is either one, as a configuration says.
///
/// ```no_run
/// use diskeyval_mio::{Error, Store};
///
/// fn greet<K>(store: &Store<K>) -> Result<(), Error> {
///     store.set("greeting", "hello").map(drop)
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
/// **Calls block the thread.** In axum, tokio or any other async program use `diskeyval-smol`, which has the same
/// names: in an async handler, a call of this crate delays unrelated requests. If it must be this crate, use
/// `spawn_blocking`, or await the [`Pending`] that [`submit`](Node::submit) returns.
///
/// A handle is cheap to clone, and all clones refer to the same node. All methods take `&self` and can be called from
/// any thread. Reads and writes block for `proposal_timeout` at most (2 s by default);
/// [`with_timeout`](Node::with_timeout) returns a handle with another limit.
///
/// [`end`](Node::end) stops the node, and returns when its directory is free for another one. Dropping the last handle
/// stops it, too, but waits only for the release of dropped locks and leases, for 1 s at most.
///
/// # Threads
///
/// - `dkv-<id>-io` runs the protocol and all sockets, unless an event loop of yours does
///   ([`with_driver`](Node::with_driver)).
/// - `dkv-<id>-events` runs callbacks: the functions given to [`on`](Node::on) and [`Pending::on_complete`]. While callbacks of
///   answers are short and frequent, it runs the protocol between them, in place of the first thread. That thread takes over again
///   after 2 ms if a callback is slow or blocks.
/// - `dkv-<id>-disk` reads and writes files, if the node has a directory (`persistence`).
/// - `dkv-<id>-redis` serves Redis clients, if there is a port for them (`redis`). On Linux, it runs the protocol in the same
///   way while frequent requests come one at a time. `dkv-<id>-redis-files` watches the files of the port.
/// - `dkv-<id>-certs` runs for each check of the certificate files (`tls_files`), and `dkv-<id>-dns` resolves names.
/// - `dkv-<id>-stop` waits for the program to drop its locks, if it holds any when the node is asked to stop.
/// - `dkv-watchdog`, one for the whole process, ends the calls of a node whose thread is [blocked](crate::Refusal::Blocked).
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
/// use diskeyval_mio::{Client, ClientConfig};
///
/// # fn main() -> Result<(), Box<dyn std::error::Error>> {
/// let config = ClientConfig::new("web")?
///     .node("10.0.0.1", 8050)?
///     .node("10.0.0.2", 8050)?
///     .tls_files("web.pem", "web-key.pem", "ca.pem");
/// let client = Client::connect(config)?;
/// client.set("greeting", "hello")?;
/// # Ok(())
/// # }
/// ```
///
/// A handle is cheap to clone. Calls block for the [timeout](crate::ClientConfig::timeout) at most, and fail as
/// [`Refusal::NoQuorum`](crate::Refusal::NoQuorum) if no node has answered in time. If the nodes do not allow a
/// call, it fails as [`Refusal::ByNode`](crate::Refusal::ByNode). The client ends when its last handle, lease, lock, watcher
/// and mirror are dropped.
pub type Client = Store<kind::Client>;

/// Keeps a client running. A node is not kept: it is a member, and the program decides when it leaves.
#[derive(Clone, Debug)]
pub(crate) struct KeepsClient {
    _client: Option<Client>,
}

/// What all handles share. Dropping the last one stops the node.
pub(crate) struct Inner {
    pub(crate) shared: Arc<Shared>,
    pub(crate) local_addr: SocketAddr,
    pub(crate) threads: Mutex<Vec<JoinHandle<()>>>,
    pub(crate) ports: Ports,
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
    /// # fn example(node: &diskeyval_mio::Node) -> Result<(), diskeyval_mio::Error> {
    /// node.wait_serving(std::time::Duration::from_secs(10))?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// [`Error::Refused`]: no majority responded in time, or this node cannot serve. The error says why.
    pub fn wait_serving(&self, timeout: Duration) -> Result<(), Error> {
        wait(self.handle.wait_serving(timeout))
    }

    /// Stops the node and waits until it has stopped. The node transfers leadership, ends pending calls with
    /// [`Refusal::Stopped`](crate::Refusal::Stopped) or [`Doubt::Stopped`](crate::Doubt::Stopped), and closes its connections. Afterwards its
    /// directory is free for another node. A node with [`Discovery`](crate::Discovery) first hands its role over to another replica,
    /// and gives up after [`handover`](crate::Discovery::handover) without progress, 10 s by default.
    ///
    /// **Drop your locks first.** A lock that is still held counts as lost, and passes on only when it is dropped. A node waits for that
    /// for a quarter of `handover`, 2.5 s by default, and then leaves the lock to expire. A client does not wait: it renews the lock
    /// until it is dropped. The same holds for a lease whose [`remaining`](crate::Lease::remaining) was read. Other leases end at once.
    ///
    /// Otherwise it blocks for two election timeouts and 2 s at most, and until running callbacks have returned. If the disk does
    /// not respond, it blocks for 5 s more, and the directory stays locked until the disk responds. You can call it
    /// more than once, from several threads, and in a callback. A node of [`with_driver`](Node::with_driver) stops only
    /// while its loop takes turns, so do not call this on the thread of the loop.
    ///
    /// If the thread of the node is [blocked](crate::Refusal::Blocked), this gives up after about 8 s. The node then stops once it runs again.
    #[doc(alias = "shutdown")]
    #[doc(alias = "close")]
    pub fn end(&self) {
        self.stop();
        if !wait(self.handle.wait_end_unless_blocked()) || self.handle.is_retired() {
            return;
        }
        for thread in self.inner.take_threads() {
            // A callback may end the node: its thread must not wait for itself.
            if thread.thread().id() != thread::current().id() {
                // The threads catch their own panics.
                let _ = thread.join();
            }
        }
        self.inner.ports.close();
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

    /// Runs the engine on a thread of its own.
    pub(crate) fn drive(&self, driving: Driving) -> Result<(), StartError> {
        let thread = thread::Builder::new().name(format!("dkv-{}-io", self.handle.id()));
        // If there is no thread, `driving` is dropped, which stops the node.
        let thread = thread.spawn(move || run_node(driving));
        lock(&self.inner.threads).push(thread.map_err(|source| StartError::io("start a thread", source))?);
        Ok(())
    }

    /// Returns a handle to the same node or client whose calls take `budget` at most, instead of `proposal_timeout`.
    #[must_use]
    pub fn with_timeout(&self, budget: Duration) -> Store<K> {
        Store { handle: self.handle.with_timeout(budget), inner: self.inner.clone(), kind: PhantomData }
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

    pub(crate) fn pending<T>(&self, answer: diskeyval_host::Pending<T>) -> Pending<T> {
        Pending::new(answer, self.inner.shared.hub.clone())
    }

    // ---- Writes -----------------------------------------------------------------------------------

    /// Sends a write and returns at once. The [`Pending`] returns its outcome.
    ///
    /// Writes that one thread submits without waiting can commit in another order.
    #[doc(alias = "propose")]
    pub fn submit(&self, command: Command) -> Pending<Outcome> {
        self.pending(self.handle.submit(command))
    }

    // ---- Reads ------------------------------------------------------------------------------------

    /// Sends a read and returns at once. The [`Pending`] returns the value.
    pub fn submit_get(&self, key: impl IntoBytes, read: Read) -> Pending<Option<Versioned>> {
        self.pending(self.handle.get_with(key, read))
    }

    /// Returns all keys and values as this node has applied them, frozen at one revision. It copies no data. Like [`Read::Local`],
    /// the view can be stale. A node that is still loading its keys first waits for a majority.
    ///
    /// # Errors
    /// [`Error::Refused`] if the node has stopped, or is still loading and reaches no majority. A client has no view, since it cannot
    /// learn when keys expire: use [`scan`](Store::scan) or [`mirror`](Store::mirror).
    #[doc(alias = "state")]
    pub fn view(&self) -> Result<View, Error> {
        wait(self.handle.view())
    }

    // ---- The end ----------------------------------------------------------------------------------
}

impl Inner {
    /// Takes the threads of the node. A forked child has none, and must neither join nor detach those of its parent.
    fn take_threads(&self) -> Vec<JoinHandle<()>> {
        let mut threads = std::mem::take(&mut *lock(&self.threads));
        if self.shared.hub.is_forked() {
            threads.drain(..).for_each(std::mem::forget);
        }
        threads
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        drop(self.take_threads());
        // The threads run until the node has stopped; nobody waits for them.
        Handle::new(self.shared.node.clone(), Duration::ZERO).abandon();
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
    fn sent<T: Send + 'static>() {}
    sent::<Pending<Outcome>>();
    fn lent<T: Send + Sync>() {}
    lent::<Watcher>();
};
