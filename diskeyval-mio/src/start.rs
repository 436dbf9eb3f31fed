//! Creates a running node from a configuration.

#[cfg(test)]
mod disk_tests;
#[cfg(all(test, feature = "dev-certs"))]
mod tests;

use std::io;
use std::net::TcpListener;
use std::sync::Arc;
use std::thread;

use diskeyval_core::host::adapter::{Started, start_client};
#[cfg(doc)]
use diskeyval_core::host::store::Store as Async;
use diskeyval_core::host::{Blocking, StartError, StoreConfig, bind};
use diskeyval_core::{ClientConfig, Config, Limits};
use diskeyval_host::adapter::hooks::{assemble, deliver_through, serve_ports};
use diskeyval_host::log_guarded;
use diskeyval_host::{Directory, DiskBackend, Files};
use tracing::error;

use crate::driver::{Driving, Shared};
use crate::net::Net;
use crate::notifier::Hub;
use crate::own_loop::Driver;
use crate::store::{AnyStore, Client, Node, Store};
use crate::threads::{Loans, run_callbacks, wait_of_port};

/// # Starting a node
impl Node {
    /// Starts a node on a thread of its own, and blocks until it has read its directory.
    /// [Details](Async::start)
    ///
    /// To be able to cancel a start, create the node with [`with_driver`](Node::with_driver)
    /// instead.
    #[doc(alias = "diskeyval")]
    pub fn start(config: Config) -> Result<Node, StartError> {
        Node::start_on(bind(&config)?, config)
    }

    /// Starts a node on a listener that is already bound. [Details](Async::start_on)
    pub fn start_on(listener: TcpListener, config: Config) -> Result<Node, StartError> {
        start_with(listener, config, Files::new)
    }

    /// Creates a node that runs in an event loop of yours instead of the thread `dkv-<id>-io`. It
    /// listens at once, and makes progress only when the loop calls [`Driver::turn`].
    ///
    /// With `persistence`, [`wait_open`](Node::wait_open) returns whether the node could read its
    /// directory. Until then, any thread can cancel the start with [`stop`](Node::stop),
    /// [`end`](Node::end), or by dropping the last handle:
    ///
    /// ```no_run
    /// # fn main() -> Result<(), Box<dyn std::error::Error>> {
    /// # let config = diskeyval_mio::Config::new("node-1")?.alone();
    /// let (node, driver) = diskeyval_mio::Node::with_driver(config)?;
    /// std::thread::spawn(move || driver.run());
    /// let starting = node.clone(); // another thread can call `starting.stop()`
    /// node.wait_open().map_err(diskeyval_mio::StartError::from)?;
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// The configuration is invalid, or the address or the directory cannot be used. The files in
    /// the directory are read later: their errors come from [`wait_open`](Node::wait_open).
    pub fn with_driver(config: Config) -> Result<(Node, Driver), StartError> {
        Node::with_driver_on(bind(&config)?, config)
    }

    /// Creates a node on a listener that is already bound, as [`start_on`](Node::start_on) does,
    /// and leaves it to you to run it, as [`with_driver`](Node::with_driver) does.
    ///
    /// # Errors
    /// As [`with_driver`](Node::with_driver).
    pub fn with_driver_on(
        listener: TcpListener,
        config: Config,
    ) -> Result<(Node, Driver), StartError> {
        let (node, driving) = make_with(listener, config, Files::new)?;
        Ok((node, Driver::new(driving)))
    }
}

/// # Connecting a remote client
impl Client {
    /// Creates a client, which connects in the background. [Details](Async::connect)
    pub fn connect(config: ClientConfig) -> Result<Client, StartError> {
        let net = Net::new().map_err(no_sockets)?;
        let started = start_client(&config, Blocking, wake(&net))?;
        let (client, driving) = with_threads(started, net, &Limits::default())?;
        client.drive(driving)?;
        Ok(client)
    }
}

/// # A node or a client, as a configuration says
impl AnyStore {
    /// Starts a node or a client. [Details](Async::open)
    pub fn open(config: impl Into<StoreConfig>) -> Result<AnyStore, StartError> {
        match config.into() {
            StoreConfig::Node(config) => Node::start(config).map(AnyStore::from),
            StoreConfig::Client(config) => Client::connect(config).map(AnyStore::from),
            _ => unreachable!("the host has exactly the version of this crate"),
        }
    }
}

/// Starts a node with a chosen implementation of the disk.
fn start_with<P: DiskBackend>(
    listener: TcpListener,
    config: Config,
    on: impl FnOnce(Directory) -> P,
) -> Result<Node, StartError> {
    let (node, driving) = make_with(listener, config, on)?;
    node.drive(driving)?;
    if let Err(fault) = node.wait_open() {
        // The directory has to be free when this returns.
        node.end();
        return Err(fault.into());
    }
    Ok(node)
}

fn make_with<P: DiskBackend>(
    listener: TcpListener,
    mut config: Config,
    on: impl FnOnce(Directory) -> P,
) -> Result<(Node, Driving), StartError> {
    let mut net = Net::new().map_err(no_sockets)?;
    let (started, limits) = assemble(&listener, &mut config, Blocking, wake(&net), on)?;
    net.listen(listener).map_err(no_sockets)?;
    with_threads(started, net, &limits)
}

fn wake(net: &Net) -> impl Fn() + Send + Sync + use<> {
    let waker = net.waker();
    move || {
        if let Err(error) = waker.wake() {
            // The driver finds its work in its next turn.
            log_guarded(|| error!(%error, "the driver could not be woken"));
        }
    }
}

/// Starts the threads beside the driver: that for callbacks, and those of the ports.
fn with_threads<K>(
    mut started: Started,
    net: Net,
    limits: &Limits,
) -> Result<(Store<K>, Driving), StartError> {
    let hub = Arc::new(Hub::new(limits));
    let shared = Arc::new(Shared {
        node: started.handle.shared().clone(),
        hub: hub.clone(),
        loans: Loans::default(),
    });
    let publisher = hub.clone();
    deliver_through(&mut started.driver, move |events, answer| publisher.publish(events, answer));
    serve_ports(&started, wait_of_port(shared.clone()))?;
    let (store, driver) = started.into_store();
    let driving = Driving::new(net, driver, shared.clone());
    let callbacks = thread::Builder::new()
        .name(format!("dkv-{}-events", store.id()))
        .spawn(move || run_callbacks(&shared))
        .map_err(|source| StartError::io("start a thread", source))?;
    Ok((Store::new(store, hub, callbacks), driving))
}

fn no_sockets(source: io::Error) -> StartError {
    StartError::io("watch sockets", source)
}
