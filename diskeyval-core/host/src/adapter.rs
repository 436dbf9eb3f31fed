//! All that an adapter needs: the start of a node or client, and its driver. The adapter adds
//! sockets, TLS sessions and a way to wait.

mod driver;
pub mod hooks;
mod ports;

use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::sync::Arc;
use std::time::Duration;

use diskeyval_proto::{ClientConfig, ClientEngine, Config, Limits};

pub use self::driver::Driver;
pub use self::ports::Ports;
use crate::api::handle::{Handle, NodeInfo, NodeShared, Runtime};
use crate::blocking::Latch;
use crate::disk::files::Files;
use crate::driver::start::{PreparedClient, prepare_client};
use crate::driver::turns::Turns;
use crate::error::StartError;
use crate::net::connections::Connections;
pub use crate::net::io::{Io, Report};
use crate::ports::redis::PortWait;

/// The time of a client for a TLS handshake.
const CLIENT_HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(2);

/// The address of what does not listen.
pub(crate) const NO_ADDRESS: SocketAddr = SocketAddr::new(IpAddr::V4(Ipv4Addr::UNSPECIFIED), 0);

/// A node or client that runs as soon as its driver takes turns.
/// [`into_store`](Started::into_store) gives it the calls of programs.
#[derive(Debug)]
#[non_exhaustive]
pub struct Started {
    /// Sends requests.
    pub handle: Handle,
    /// Belongs to the thread or task that has the sockets.
    pub driver: Driver,
    /// Belongs to the program: a node that has halted still answers its monitor.
    pub ports: Ports,
    pub(crate) local_addr: SocketAddr,
    /// Opens when no disk operation uses the directory any more.
    pub(crate) directory_free: Latch,
}

/// Starts a node that listens on `listener`: checks the configuration, locks the directory, and
/// opens the ports of the configuration. May block. Writes the real address of the listener, and an
/// id that was drawn, to `config`.
///
/// `wake` ends the adapter's present wait, or its next one. Any thread may call it.
///
/// # Errors
/// The configuration is invalid, or the directory or a port cannot be used.
pub fn start(
    listener: &TcpListener,
    config: &mut Config,
    runtime: impl Runtime + 'static,
    wake: impl Fn() + Send + Sync + 'static,
) -> Result<Started, StartError> {
    let (started, _) = hooks::assemble(listener, config, runtime, wake, Files::new)?;
    hooks::serve_ports(&started, PortWait::block)?;
    Ok(started)
}

/// Starts a remote client. May block. `wake` is as for [`start`].
///
/// # Errors
/// The configuration is invalid.
pub fn start_client(
    config: &ClientConfig,
    runtime: impl Runtime + 'static,
    wake: impl Fn() + Send + Sync + 'static,
) -> Result<Started, StartError> {
    let PreparedClient { settings, policy, renewal, seed } = prepare_client(config)?;
    let (name, limits) = (settings.name().clone(), Limits::default());
    let turns = Turns::new(name.clone(), ClientEngine::open(settings, seed), false, Duration::ZERO);
    let shared = Arc::new(NodeShared::new(
        NodeInfo::client(name.clone()),
        &limits,
        Some(renewal),
        runtime,
        wake,
    ));
    let connections = Connections::new(
        name,
        true,
        policy,
        CLIENT_HANDSHAKE_TIMEOUT,
        &limits,
        shared.inbox.waker(),
    );
    let driver = Driver::new(shared.clone(), turns, connections, None)?;
    let handle = Handle::new(shared, config.timeout);
    let (directory_free, _) = Latch::new();
    Ok(Started { handle, driver, ports: Ports::default(), local_addr: NO_ADDRESS, directory_free })
}
