//! The parts of [`start`](super::start), and what the adapters of this project change in them for
//! speed and for tests. No duty of a node may depend on a hook: `diskeyval-core` exports none of
//! them.

use std::io;
use std::net::TcpListener;
use std::sync::Arc;

use diskeyval_proto::{Config, DiskDone, DiskError, DiskOp, Engine, Event, Limits};

use super::{Driver, Io, Ports, Started};
use crate::api::handle::{Handle, NodeInfo, NodeShared, Runtime};
use crate::blocking::{Latch, Opener};
use crate::disk::directory::Directory;
use crate::disk::files::DiskBackend;
use crate::disk::thread::DiskThread;
use crate::driver::node_state::StopReason;
use crate::driver::recorders::Recorders;
use crate::driver::start::{PreparedNode, prepare};
use crate::driver::turns::Turns;
use crate::error::StartError;
use crate::fork::ForkGuard;
use crate::net::connections::Connections;
use crate::net::loopback::Loopback;
use crate::ports::control::Control;
use crate::ports::monitor::Monitor;
use crate::ports::redis::{PortWait, RedisPort};
use crate::ports::remote::RemoteCallers;

/// Creates a node with a chosen implementation of the disk, and returns it with its limits. Its
/// ports are bound, but not served.
///
/// # Errors
/// As [`start`](super::start).
pub fn assemble<B: DiskBackend>(
    listener: &TcpListener,
    config: &mut Config,
    runtime: impl Runtime + 'static,
    wake: impl Fn() + Send + Sync + 'static,
    backend: impl FnOnce(Directory) -> B,
) -> Result<(Started, Limits), StartError> {
    let PreparedNode { settings, policy, renewal, seed, local_addr, directory } =
        prepare(listener, config)?;
    let ports = Ports {
        control: Control::bind(config)?,
        monitor: Monitor::bind(config)?,
        redis: RedisPort::bind(config)?,
        process: ForkGuard::default(),
    };
    let (node, limits, handshake_timeout) =
        (settings.node_id().clone(), settings.limits().clone(), settings.rpc_timeout());
    let recorders = Recorders::open(config, &settings, &seed, directory.as_ref())?;
    let turns = Turns::new(
        node.clone(),
        Engine::open(settings, seed),
        directory.is_some(),
        config.election_timeout,
    );
    let turns = turns.recorded_by(recorders);
    let mut shared = NodeShared::new(NodeInfo::node(config), &limits, Some(renewal), runtime, wake)
        .with_flight(turns.flight());
    if let Some(directory) = &directory {
        shared.directory = Arc::downgrade(directory.shared());
    }
    let shared = Arc::new(shared);
    let (directory_free, opener) = Latch::new();
    let backend =
        directory.map(|directory| Watched { backend: backend(directory), _opener: opener });
    let disk = backend.map(|backend| DiskThread::start(&node, backend, shared.inbox.waker()));
    let disk = disk.transpose().map_err(|source| StartError::io("start a thread", source))?;
    let mut connections =
        Connections::new(node, false, policy, handshake_timeout, &limits, shared.inbox.waker());
    connections.loopback = Loopback::new(config, local_addr);
    let mut driver = Driver::new(shared.clone(), turns, connections, disk)?;
    let handle = Handle::new(shared, config.proposal_timeout);
    driver.remote_callers = Some(RemoteCallers::of(handle.clone()));
    Ok((Started { handle, driver, ports, local_addr, directory_free }, limits))
}

/// A disk that opens a latch after it has released its directory: the fields are dropped in their
/// order.
struct Watched<B> {
    backend: B,
    _opener: Opener,
}

impl<B: DiskBackend> DiskBackend for Watched<B> {
    fn perform(&mut self, what: DiskOp) -> Result<DiskDone, DiskError> {
        self.backend.perform(what)
    }
}

/// Starts the threads of the ports. That of the Redis port waits by `wait`.
///
/// # Errors
/// The operating system cannot create a thread.
pub fn serve_ports(
    Started { handle, ports, .. }: &Started,
    wait: impl FnMut(&mut PortWait) -> io::Result<()> + Send + 'static,
) -> Result<(), StartError> {
    ports.redis.iter().for_each(|redis| redis.reload_with(handle));
    ports.redis.as_ref().map_or(Ok(()), |redis| redis.serve(handle.clone(), wait))?;
    ports.control.as_ref().map_or(Ok(()), |control| control.serve(handle.clone()))?;
    let handle = handle.clone();
    let node = move || Some(handle.clone());
    ports.monitor.as_ref().map_or(Ok(()), |monitor| monitor.serve(node))
}

/// Passes the events of each turn to `deliver`, with a function that hands out the answers of that
/// turn.
pub fn deliver_through(
    driver: &mut Driver,
    deliver: impl Fn(&[Event], &mut dyn FnMut()) + Send + Sync + 'static,
) {
    driver.deliver = Box::new(deliver);
}

/// Ends a node without asking its engine. Its connections are closed in the next turns.
pub fn abandon(driver: &mut Driver, io: &mut dyn Io, end: StopReason) {
    driver.begin_end(io, end);
}
