//! Creates a running node from a configuration.

#[cfg(all(test, feature = "dev-certs"))]
mod tests;

use std::convert::Infallible;
use std::net::{Ipv4Addr, TcpListener};
use std::sync::Arc;

use diskeyval_core::host::adapter::{Started, start_client};
use diskeyval_core::host::{StartError, bind};
use diskeyval_core::{ClientConfig, Config, DiskDone, DiskError, DiskOp};
use diskeyval_host::PortWait;
use diskeyval_host::adapter::hooks::{assemble, serve_ports};
use diskeyval_host::{Directory, DiskBackend, Files};
use smol::channel::{Receiver, Sender, bounded};
use smol::unblock;

use crate::driver::{Driver, Parts, Shared};
use crate::executor::check_process;
use crate::net::Net;
use crate::store::{Client, Inner, Node, Store};
use crate::timer::{DriverTimer, Timers};
use crate::waker::DriverWaker;

/// # Starting a node
impl Node {
    /// Starts a node. It listens, connects to its peers, and runs until [`end`](Node::end).
    ///
    /// Waits until the node has read its directory, if it has one. With much data this can take long, and on a full
    /// disk it lasts until there is room. To wait for the cluster, call [`wait_serving`](Node::wait_serving) afterwards.
    ///
    /// A node that finds a corrupted file starts as well, but does not vote, replicate or serve until the cluster
    /// readmits it ([`Notice::Damaged`](crate::Notice::Damaged), [`Standing::Damaged`](crate::Standing::Damaged)).
    ///
    /// The node runs on a thread that all nodes of the process share. To use another executor, create the node
    /// with [`with_driver`](Node::with_driver).
    ///
    /// # Errors
    /// The configuration is invalid, the address or the directory cannot be used, or the executor of smol has no thread
    /// (`SMOL_THREADS=0`), or this process was forked after a start in its parent.
    ///
    /// # Cancellation
    /// Dropping the future cancels the start, and the node stops.
    #[doc(alias = "diskeyval")]
    pub async fn start(config: Config) -> Result<Node, StartError> {
        crate::node::check_executor()?;
        Node::spawn(Node::with_driver(config).await?).await
    }
}

/// Creates a node and its driver.
pub(crate) async fn start(
    listener: Option<TcpListener>,
    config: Config,
) -> Result<(Node, Driver), StartError> {
    start_with(listener, config, Files::new).await
}

/// The same, with a chosen implementation of the disk.
async fn start_with<P: DiskBackend>(
    listener: Option<TcpListener>,
    mut config: Config,
    on: impl FnOnce(Directory) -> P + Send + 'static,
) -> Result<(Node, Driver), StartError> {
    check_process()?;
    #[cfg(windows)]
    let listener = match listener {
        None => Some(bind_when_free(&config).await?),
        given => given,
    };
    let (waker, (in_use, directory)) = (Arc::new(DriverWaker::default()), bounded(1));
    let wake = wake(&waker);
    // Resolving names and opening directories may block.
    let (listener, started) = unblock(move || {
        let listener = listener.map_or_else(|| bind(&config), Ok)?;
        let backend = |directory| Held { backend: on(directory), _in_use: in_use };
        let (started, _) = assemble(&listener, &mut config, Timers, wake, backend)?;
        serve_ports(&started, PortWait::block)?;
        Ok::<_, StartError>((listener, started))
    })
    .await?;
    with_sockets(started, Some(listener), waker, Some(directory))
}

/// Creates a client and its driver.
pub(crate) async fn connect(config: ClientConfig) -> Result<(Client, Driver), StartError> {
    check_process()?;
    let waker = Arc::new(DriverWaker::default());
    let wake = wake(&waker);
    with_sockets(unblock(move || start_client(&config, Timers, wake)).await?, None, waker, None)
}

fn wake(waker: &Arc<DriverWaker>) -> impl Fn() + Send + Sync + use<> {
    let waker = waker.clone();
    move || waker.notify()
}

fn with_sockets<K>(
    Started { handle, driver, ports, .. }: Started,
    listener: Option<TcpListener>,
    waker: Arc<DriverWaker>,
    directory: Option<Receiver<Infallible>>,
) -> Result<(Store<K>, Driver), StartError> {
    let no_sockets = |source| StartError::io("watch sockets", source);
    let local_addr = listener
        .as_ref()
        .map_or(Ok((Ipv4Addr::UNSPECIFIED, 0).into()), TcpListener::local_addr)
        .map_err(no_sockets)?;
    let net = Net::new(listener, waker.clone()).map_err(no_sockets)?;
    let shared = Shared { node: handle.shared().clone(), directory };
    let parts = Parts { net, waker, timer: DriverTimer::default(), driver };
    Ok((Store::of(handle, Inner { shared, local_addr, ports, is_own: true }), Driver::of(parts.run())))
}

/// A disk that closes a channel after it has released its directory.
struct Held<P> {
    backend: P,
    _in_use: Sender<Infallible>,
}

impl<P: DiskBackend> DiskBackend for Held<P> {
    fn perform(&mut self, what: DiskOp) -> Result<DiskDone, DiskError> {
        self.backend.perform(what)
    }
}

/// Binds the configured address, and waits up to a second while the address is in use.
///
/// A closed listener can keep its port until smol's reactor has seen the cancellation of its poll. Without the wait, a node
/// could fail to start directly after another has ended.
#[cfg(windows)]
async fn bind_when_free(config: &Config) -> Result<TcpListener, StartError> {
    let attempt = || {
        let config = config.clone();
        unblock(move || bind(&config))
    };
    for _ in 0..50 {
        match attempt().await {
            Err(StartError::Bind { source, .. }) if source.kind() == std::io::ErrorKind::AddrInUse => {}
            result => return result,
        }
        smol::Timer::after(std::time::Duration::from_millis(20)).await;
    }
    attempt().await
}
