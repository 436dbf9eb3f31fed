//! The handle to a node or a client: an async store, and the threads that run it.

mod calls;
mod node;

use std::fmt;
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};

use diskeyval_core::host::store::Store as Async;
pub use diskeyval_core::host::store::kind;
use diskeyval_core::host::{self, Handle, StartError, wait};

use crate::driver::Driving;
use crate::notifier::Hub;
use crate::pending::Pending;
use crate::sync::lock;
use crate::threads::run_node;

/// A handle to a linearizable map from bytes to bytes that all nodes of a cluster share. [`Node`]
/// and [`Client`] are its two kinds, so a function can take either. [`AnyStore`] is either one, as
/// a configuration says.
///
/// ```no_run
/// use diskeyval_mio::{Error, Store};
///
/// fn greet<K>(store: &Store<K>) -> Result<(), Error> {
///     store.set("greeting", "hello").map(drop)
/// }
/// ```
///
/// A handle is cheap to clone, and all clones refer to the same node or client. All methods take
/// `&self` and can be called from any thread.
///
/// Each method blocks on the [async method](Async) of the same name. *Details* leads there, to its
/// errors, limits and examples: leave out each `.await`.
pub struct Store<K> {
    store: Async<K>,
    threads: Arc<Threads>,
}

/// A running node: the handle to a linearizable map from bytes to bytes that all nodes of the
/// cluster share.
///
/// **Calls block the thread.** In axum, tokio or any other async program use `diskeyval-smol`,
/// which has the same names: in an async handler, a call of this crate delays unrelated requests.
/// If it must be this crate, use `spawn_blocking`, or await the [`Pending`] that
/// [`submit`](Node::submit) returns.
///
/// A handle is cheap to clone. Reads and writes block for `proposal_timeout` at most (2 s by
/// default); [`with_timeout`](Node::with_timeout) returns a handle with another limit.
///
/// [`end`](Node::end) stops the node, and returns when its directory is free for another one.
/// Dropping the last handle stops it, too, but waits only for the release of dropped locks and
/// leases, for 1 s at most.
///
/// # Threads
///
/// - `dkv-<id>-io` runs the protocol and all sockets, unless an event loop of yours does
///   ([`with_driver`](Node::with_driver)).
/// - `dkv-<id>-events` runs callbacks: the functions given to [`on`](Node::on) and
///   [`Pending::on_complete`]. While callbacks of answers are short and frequent, it runs the
///   protocol between them, in place of the first thread. That thread takes over again after 2 ms
///   if a callback is slow or blocks.
/// - `dkv-<id>-disk` reads and writes files, if the node has a directory (`persistence`).
/// - `dkv-<id>-redis` serves Redis clients, if there is a port for them (`redis`). On Linux, it
///   runs the protocol in the same way while frequent requests come one at a time.
///   `dkv-<id>-redis-files` watches the files of the port.
/// - `dkv-<id>-certs` runs for each check of the certificate files (`tls_files`), and
///   `dkv-<id>-dns` resolves names.
/// - `dkv-<id>-stop` waits for the program to drop its locks, if it holds any when the node is
///   asked to stop.
/// - `dkv-watchdog`, one for the whole process, ends the calls of a node whose thread is
///   [blocked](crate::Refusal::Blocked).
pub type Node = Store<kind::Node>;

/// A program that uses a cluster without being a member. Its methods do what those of a [`Node`]
/// do.
///
/// A client is connected to one node at a time, and goes on with another one if that is gone or
/// cannot serve. Its writes are applied exactly once, whatever nodes they were sent to, its reads
/// never go back, its watches continue, and its leases stay alive.
///
/// The cluster has to allow it: [`Config::allow`](crate::Config::allow), or
/// `diskeyval node --allow-client NAME`. Its certificate names it, with the URI
/// `spiffe://diskeyval/client/NAME`.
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
/// A handle is cheap to clone. Calls block for the [timeout](crate::ClientConfig::timeout) at most,
/// and fail as [`Refusal::NoQuorum`](crate::Refusal::NoQuorum) if no node has answered in time. If
/// the nodes do not allow a call, it fails as
/// [`Refusal::AccessDenied`](crate::Refusal::AccessDenied). The client ends when its last handle,
/// lease, lock, watcher and mirror are dropped.
pub type Client = Store<kind::Client>;

/// A [`Node`] or a [`Client`], with the methods that both have. Use it in a program that is a
/// member in some deployments and a client in others.
///
/// ```no_run
/// use diskeyval_mio::{AnyStore, StoreConfig};
///
/// # fn example(config: StoreConfig) -> Result<(), Box<dyn std::error::Error>> {
/// // From a file: {"node": {"nodeId": "a", …}} or {"client": {"name": "web", …}}
/// let store = AnyStore::open(config)?;
/// store.set("greeting", "hello")?;
/// # Ok(())
/// # }
/// ```
pub type AnyStore = Store<kind::Any>;

/// The threads that [`Store::end`] joins.
struct Threads {
    hub: Arc<Hub>,
    running: Mutex<Vec<JoinHandle<()>>>,
}

/// # Shutdown
impl<K> Store<K> {
    /// Stops the node and waits until it has stopped. **Drop your locks first.**
    /// [Details](Async::end)
    ///
    /// This also waits for running callbacks, and may be called in one. A node of
    /// [`with_driver`](Node::with_driver) stops only while its loop takes turns, so do not call
    /// this on the thread of the loop.
    #[doc(alias = "shutdown")]
    #[doc(alias = "close")]
    pub fn end(&self) {
        wait(self.store.end());
        // The threads run on if the node is blocked, or if a client still renews the locks of its
        // program.
        let is_blocked = self.handle().shared().published.read(|state| state.end.is_none());
        if is_blocked || self.handle().is_retired() {
            return;
        }
        for thread in self.threads.take() {
            // A callback may end the node: its thread must not wait for itself.
            if thread.thread().id() != thread::current().id() {
                // The threads catch their own panics.
                let _ = thread.join();
            }
        }
    }

    /// Stops the node, as [`end`](Store::end) does, but returns at once.
    pub fn stop(&self) {
        self.store.stop();
    }
}

impl<K> Store<K> {
    /// Joins an async store and the thread that runs the callbacks of its hub.
    pub(crate) fn new(store: Async<K>, hub: Arc<Hub>, callbacks: JoinHandle<()>) -> Store<K> {
        Store { store, threads: Arc::new(Threads { hub, running: Mutex::new(vec![callbacks]) }) }
    }

    /// Runs the engine on a thread of its own.
    pub(crate) fn drive(&self, driving: Driving) -> Result<(), StartError> {
        let thread = thread::Builder::new().name(format!("dkv-{}-io", self.id()));
        // If there is no thread, `driving` is dropped, which stops the node.
        let thread = thread.spawn(move || run_node(driving));
        lock(&self.threads.running)
            .push(thread.map_err(|source| StartError::io("start a thread", source))?);
        Ok(())
    }

    fn handle(&self) -> &Handle {
        self.store.as_ref()
    }

    /// Wraps another handle to the same node or client.
    fn with<L>(&self, store: Async<L>) -> Store<L> {
        Store { store, threads: self.threads.clone() }
    }

    fn pending<T>(&self, answer: host::Pending<T>) -> Pending<T> {
        Pending::new(answer, self.threads.hub.clone())
    }
}

impl Client {
    /// Returns `true` if a node serves this client. Does not wait.
    pub fn is_connected(&self) -> bool {
        self.store.is_connected()
    }
}

impl AnyStore {
    /// Returns the node, for the methods that only nodes have; `None` if this is a client.
    pub fn node(&self) -> Option<Node> {
        Some(self.with(self.store.node()?))
    }
}

impl From<Node> for AnyStore {
    fn from(Store { store, threads }: Node) -> AnyStore {
        Store { store: store.into(), threads }
    }
}

impl From<Client> for AnyStore {
    fn from(Store { store, threads }: Client) -> AnyStore {
        Store { store: store.into(), threads }
    }
}

/// Returns the async store inside. On an executor, each of its timers needs a thread, so async
/// programs are better served by `diskeyval-smol`.
impl<K> From<Store<K>> for Async<K> {
    fn from(blocking: Store<K>) -> Async<K> {
        blocking.store
    }
}

impl Threads {
    /// Takes the threads of the node. A forked child has none, and must neither join nor detach
    /// those of its parent.
    fn take(&self) -> Vec<JoinHandle<()>> {
        let mut threads = std::mem::take(&mut *lock(&self.running));
        if self.hub.is_forked() {
            threads.drain(..).for_each(std::mem::forget);
        }
        threads
    }
}

impl Drop for Threads {
    fn drop(&mut self) {
        // The threads run until the node has stopped; nobody waits for them.
        drop(self.take());
    }
}

impl<K> Clone for Store<K> {
    fn clone(&self) -> Store<K> {
        self.with(self.store.clone())
    }
}

impl<K> AsRef<Handle> for Store<K> {
    fn as_ref(&self) -> &Handle {
        self.handle()
    }
}

impl<K> fmt::Debug for Store<K> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.store.fmt(f)
    }
}

const _: fn() = || {
    fn shared_freely<T: Clone + Send + Sync + 'static>() {}
    shared_freely::<Node>();
    shared_freely::<Client>();
    fn sent<T: Send + 'static>() {}
    sent::<Pending<crate::Outcome>>();
    fn lent<T: Send + Sync>() {}
    lent::<crate::Watcher>();
};
