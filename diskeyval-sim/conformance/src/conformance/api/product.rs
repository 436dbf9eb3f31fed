//! How the suite starts the nodes and clients of an adapter.

use std::net::TcpListener;

use diskeyval_core::host::store::{Adapter, Store, kind};
use diskeyval_core::host::{StartError, StoreConfig};
use diskeyval_core::{ClientConfig, Config};
use diskeyval_host::store::cast;

/// A node of any adapter.
pub type Node = Store<kind::Node>;

/// A client of any adapter.
pub type Client = Store<kind::Client>;

/// Drives a node until it has ended, on any thread.
pub type Drive = Box<dyn FnOnce() + Send>;

/// Starts nodes and clients. Each method blocks, and returns the errors of the adapter.
pub trait Product: Sync {
    /// See [`Adapter::is_of_the_process`](crate::conformance::Adapter::is_of_the_process).
    fn is_of_the_process(&self, thread: &str) -> bool;

    /// Calls `Node::start`, or with a listener `Node::start_on`.
    fn start(&self, listener: Option<TcpListener>, config: Config) -> Result<Node, StartError>;

    /// Calls `Node::with_driver`, or with a listener `Node::with_driver_on`.
    fn with_driver(
        &self,
        listener: Option<TcpListener>,
        config: Config,
    ) -> Result<(Node, Drive), StartError>;

    /// Calls `Client::connect`.
    fn connect(&self, config: ClientConfig) -> Result<Client, StartError>;

    /// Calls `AnyStore::open`, then `AnyStore::node`.
    fn open(&self, config: StoreConfig) -> Result<Option<Node>, StartError>;
}

/// An async adapter with its runtime. That is all that a [`Product`] needs.
pub trait OnRuntime: crate::conformance::Adapter + 'static {
    /// The adapter.
    type Adapter: Adapter<Driver: Future<Output = ()> + 'static>;

    /// Runs a future within the runtime, and blocks until it is ready.
    fn block_on<T>(future: impl Future<Output = T>) -> T;
}

type NodeOf<R> = Store<kind::Node<<R as OnRuntime>::Adapter>>;

impl<R: OnRuntime> Product for R {
    fn is_of_the_process(&self, thread: &str) -> bool {
        crate::conformance::Adapter::is_of_the_process(self, thread)
    }

    fn start(&self, listener: Option<TcpListener>, config: Config) -> Result<Node, StartError> {
        let node = match listener {
            Some(listener) => R::block_on(NodeOf::<R>::start_on(listener, config))?,
            None => R::block_on(NodeOf::<R>::start(config))?,
        };
        Ok(cast(&node))
    }

    fn with_driver(
        &self,
        listener: Option<TcpListener>,
        config: Config,
    ) -> Result<(Node, Drive), StartError> {
        let (node, driver) = match listener {
            Some(listener) => R::block_on(NodeOf::<R>::with_driver_on(listener, config))?,
            None => R::block_on(NodeOf::<R>::with_driver(config))?,
        };
        Ok((cast(&node), Box::new(|| R::block_on(driver))))
    }

    fn connect(&self, config: ClientConfig) -> Result<Client, StartError> {
        Ok(cast(&R::block_on(Store::<kind::Client<R::Adapter>>::connect(config))?))
    }

    fn open(&self, config: StoreConfig) -> Result<Option<Node>, StartError> {
        let store = R::block_on(Store::<kind::Any<R::Adapter>>::open(config))?;
        Ok(store.node().as_ref().map(cast))
    }
}
