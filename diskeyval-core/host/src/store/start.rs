//! Starts a node or client on the runtime of an adapter.

use std::net::TcpListener;

use diskeyval_proto::{ClientConfig, Config};

use super::{Store, kind};
use crate::api::handle::yield_on_error;
use crate::api::store_config::StoreConfig;
use crate::error::StartError;

/// Creates nodes and clients on the sockets of a runtime. With this, `Store<kind::Node<Self>>` has
/// [`start`](Store::start), and `Store<kind::Client<Self>>` has [`connect`](Store::connect).
pub trait Adapter: Sized {
    /// Takes the turns of a node or client, once it is spawned. Dropping it ends the node at once.
    type Driver: Send;

    /// Creates a node by [`adapter::start`](crate::adapter::start) and
    /// [`into_store`](crate::adapter::Started::into_store). Without a listener, it
    /// [binds](crate::bind) the configured address.
    fn node(
        listener: Option<TcpListener>,
        config: Config,
    ) -> impl Future<Output = Result<(Store<kind::Node<Self>>, Self::Driver), StartError>> + Send;

    /// Creates a client by [`adapter::start_client`](crate::adapter::start_client).
    fn client(
        config: ClientConfig,
    ) -> impl Future<Output = Result<(Store<kind::Client<Self>>, Self::Driver), StartError>> + Send;

    /// Runs a driver to its end, in the background.
    ///
    /// # Errors
    /// Nothing could run it.
    fn spawn(driver: Self::Driver) -> Result<(), StartError>;
}

/// # Starting a node
impl<A: Adapter> Store<kind::Node<A>> {
    /// Starts a node. It listens, connects to its peers, and runs until [`end`](Store::end).
    ///
    /// Waits until the node has read its directory, if it has one. With much data this can take
    /// long, and on a full disk it lasts until there is room. To wait for the cluster, call
    /// [`wait_serving`](Store::wait_serving) afterwards.
    ///
    /// A node that finds a corrupted file starts as well, but does not vote, replicate or serve
    /// until the cluster readmits it ([`Notice::Damaged`](crate::Notice::Damaged),
    /// [`Standing::Damaged`](diskeyval_proto::Standing::Damaged)).
    ///
    /// The adapter runs the node: `diskeyval-smol` on a thread that all nodes of the process share.
    /// To use another executor, create the node with [`with_driver`](Store::with_driver).
    ///
    /// # Errors
    /// The configuration is invalid, the address or the directory cannot be used, or the adapter
    /// cannot run the node. `diskeyval-smol` cannot with `SMOL_THREADS=0`, nor in a process that
    /// was forked after a start in its parent.
    ///
    /// # Cancellation
    /// Dropping the future cancels the start, and the node stops.
    #[doc(alias = "diskeyval")]
    pub async fn start(config: Config) -> Result<Self, StartError> {
        Self::run::<A>(Self::with_driver(config).await?).await
    }

    /// Starts a node on a listener that is already bound, for programs that need to know the port
    /// before.
    ///
    /// The port of the listener replaces the configured one. So does its IP address, unless the
    /// configured `host` is a name.
    ///
    /// # Errors
    /// As [`start`](Store::start).
    ///
    /// # Cancellation
    /// As [`start`](Store::start).
    pub async fn start_on(listener: TcpListener, config: Config) -> Result<Self, StartError> {
        Self::run::<A>(Self::with_driver_on(listener, config).await?).await
    }

    /// Creates a node and the future that runs it, for programs that spawn this future on an
    /// executor of their own. The node listens at once, and makes progress only while its `Driver`
    /// is polled.
    ///
    /// With `persistence`, [`wait_open`](Store::wait_open) returns whether the node could read its
    /// directory. Until then, [`stop`](Store::stop) cancels the start.
    ///
    /// # Errors
    /// The configuration is invalid, or the address or the directory cannot be used. The files in
    /// the directory are read later: their errors come from [`wait_open`](Store::wait_open).
    ///
    /// # Cancellation
    /// Dropping the future cancels the start and releases everything that it has opened.
    pub async fn with_driver(config: Config) -> Result<(Self, A::Driver), StartError> {
        yield_on_error(A::node(None, config).await).await
    }

    /// Creates a node on a listener that is already bound, as [`start_on`](Store::start_on) does,
    /// and leaves it to you to run it, as [`with_driver`](Store::with_driver) does.
    ///
    /// # Errors
    /// As [`with_driver`](Store::with_driver).
    ///
    /// # Cancellation
    /// As [`with_driver`](Store::with_driver).
    pub async fn with_driver_on(
        listener: TcpListener,
        config: Config,
    ) -> Result<(Self, A::Driver), StartError> {
        yield_on_error(A::node(Some(listener), config).await).await
    }
}

/// # Connecting a remote client
impl<A: Adapter> Store<kind::Client<A>> {
    /// Creates a client, which connects in the background. The first calls wait for that.
    ///
    /// # Errors
    /// The configuration or the certificates are invalid.
    ///
    /// # Cancellation
    /// Dropping the future stops the client.
    pub async fn connect(config: ClientConfig) -> Result<Self, StartError> {
        Self::run::<A>(yield_on_error(A::client(config).await).await?).await
    }
}

impl<A> Store<kind::Client<A>> {
    /// Returns `true` if a node serves this client. Does not wait.
    pub fn is_connected(&self) -> bool {
        self.handle.ready()
    }
}

/// # A node or a client, as a configuration says
impl<A: Adapter> Store<kind::Any<A>> {
    /// Starts a node or a client.
    ///
    /// # Errors
    /// As [`start`](Store::start) or [`connect`](Store::connect).
    ///
    /// # Cancellation
    /// As [`start`](Store::start).
    pub async fn open(config: impl Into<StoreConfig>) -> Result<Self, StartError> {
        match config.into() {
            StoreConfig::Node(config) => {
                Store::<kind::Node<A>>::start(config).await.map(Self::from)
            }
            StoreConfig::Client(config) => {
                Store::<kind::Client<A>>::connect(config).await.map(Self::from)
            }
        }
    }
}

impl<A> Store<kind::Any<A>> {
    /// Returns the node, for the methods that only nodes have; `None` if this is a client.
    pub fn node(&self) -> Option<Store<kind::Node<A>>> {
        if self.handle.is_client() { None } else { Some(self.cast()) }
    }
}

impl<A> From<Store<kind::Node<A>>> for Store<kind::Any<A>> {
    fn from(node: Store<kind::Node<A>>) -> Self {
        node.cast()
    }
}

impl<A> From<Store<kind::Client<A>>> for Store<kind::Any<A>> {
    fn from(client: Store<kind::Client<A>>) -> Self {
        client.cast()
    }
}

impl<K> Store<K> {
    /// Spawns the driver, and waits until the directory is read.
    async fn run<A: Adapter>((store, driver): (Self, A::Driver)) -> Result<Self, StartError> {
        let opened = match A::spawn(driver) {
            Ok(()) => store.handle.wait_open().await.map_err(StartError::from),
            Err(error) => Err(error),
        };
        if opened.is_err() {
            // The program may try again at once, so the directory must be free when this returns.
            store.end().await;
        }
        opened.map(|()| store)
    }
}
