//! Creates a running node from a configuration.

#[cfg(test)]
mod disk_tests;
#[cfg(all(test, feature = "dev-certs"))]
mod tests;

use std::io;
use std::net::{Ipv4Addr, SocketAddr, TcpListener};
use std::sync::{Arc, Mutex};
use std::thread;

use diskeyval_core::host::adapter::{Started, start_client};
use diskeyval_core::host::{Blocking, StartError, bind};
use diskeyval_core::{ClientConfig, Config, Limits};
use diskeyval_host::adapter::hooks::{assemble, deliver_through, serve_ports};
use diskeyval_host::log_guarded;
use diskeyval_host::{Directory, DiskBackend, Files};
use tracing::error;

use crate::driver::{Driving, Shared};
use crate::net::Net;
use crate::notifier::Hub;
use crate::store::{Client, Inner, Node, Store};
use crate::threads::{Loans, run_callbacks, wait_of_port};

/// # Starting a node
impl Node {
    /// Starts a node. It listens, connects to its peers, and runs until [`end`](Node::end).
    ///
    /// Blocks until the node has read its directory, if it has one. With much data this can take long, and on a full
    /// disk it lasts until there is room. To wait for the cluster, call [`wait_serving`](Node::wait_serving) afterwards.
    ///
    /// A node that finds a corrupted file starts as well, but does not vote, replicate or serve until the cluster
    /// readmits it ([`Notice::Damaged`](crate::Notice::Damaged), [`Standing::Damaged`](crate::Standing::Damaged)).
    ///
    /// To be able to cancel a start, create the node with [`with_driver`](Node::with_driver) instead.
    ///
    /// # Errors
    /// The configuration is invalid, or the address or the directory cannot be used.
    #[doc(alias = "diskeyval")]
    pub fn start(config: Config) -> Result<Node, StartError> {
        Node::start_on(bind(&config)?, config)
    }
}

/// Creates a node on a listener, and its driver.
pub(crate) fn make_on(listener: TcpListener, config: Config) -> Result<(Node, Driving), StartError> {
    make_with(listener, config, Files::new)
}

/// Starts a node on a listener with a thread of its own, and waits until the node has read its directory.
pub(crate) fn start_on(listener: TcpListener, config: Config) -> Result<Node, StartError> {
    start_with(listener, config, Files::new)
}

/// The same, with a chosen implementation of the disk.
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
    let local_addr = listener.local_addr().map_err(no_sockets)?;
    net.listen(listener).map_err(no_sockets)?;
    with_threads(started, net, &limits, local_addr)
}

/// Starts a client, with a thread of its own.
pub(crate) fn connect(config: ClientConfig) -> Result<Client, StartError> {
    let net = Net::new().map_err(no_sockets)?;
    let started = start_client(&config, Blocking, wake(&net))?;
    let (client, driving) =
        with_threads(started, net, &Limits::default(), (Ipv4Addr::UNSPECIFIED, 0).into())?;
    client.drive(driving)?;
    Ok(client)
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
    local_addr: SocketAddr,
) -> Result<(Store<K>, Driving), StartError> {
    let hub = Arc::new(Hub::new(limits));
    let shared =
        Arc::new(Shared { node: started.handle.shared().clone(), hub: hub.clone(), loans: Loans::default() });
    deliver_through(&mut started.driver, move |events, answer| hub.publish(events, answer));
    serve_ports(&started, wait_of_port(shared.clone()))?;
    let Started { handle, driver, ports, .. } = started;
    let (driving, served) = (Driving::new(net, driver, shared.clone()), shared.clone());
    let callbacks = thread::Builder::new().name(format!("dkv-{}-events", handle.id()));
    let callbacks = callbacks
        .spawn(move || run_callbacks(&served))
        .map_err(|source| StartError::io("start a thread", source))?;
    Ok((
        Store::of(handle, Inner { shared, local_addr, threads: Mutex::new(vec![callbacks]), ports }),
        driving,
    ))
}

fn no_sockets(source: io::Error) -> StartError {
    StartError::io("watch sockets", source)
}
