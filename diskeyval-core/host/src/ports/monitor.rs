//! The monitor of a node: metrics, health checks and a page for people over HTTP.
//!
//! It only shows the state of the node, and everybody who can connect can read it. It runs on
//! threads of its own, one for each connection, so that a slow client delays nobody.

mod answers;
mod http;
mod openmetrics;
mod page;

use std::io::{self, ErrorKind, Read, Write};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, Shutdown, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use diskeyval_proto::{Config, Error, Instant, Metrics, NodeId, Status};

use crate::api::handle::wait;
use crate::clock::Clock;
use crate::error::StartError;
use crate::net::inbound::AcceptErrors;
use crate::net::sockets::{listen, resolve};
use crate::ports::connections::{Connection, Connections};
use crate::sync::lock;
use crate::threads::spawn_thread;
#[cfg(feature = "inspect")]
pub(crate) use answers::ready;
use answers::{Blocking, respond};
pub(crate) use answers::{readiness, readiness_timeout};
use http::{Answer, Request};
pub use openmetrics::openmetrics;
pub(crate) use openmetrics::{prometheus, prometheus_of_client};

/// A node that can be monitored. The methods correspond to those of an adapter's `Node`.
pub trait Observe {
    /// Returns whether the node is an admitted member, and no membership change is in progress.
    fn ready(&self) -> bool;
    /// Waits until a linearizable read is answered, and returns why there was no answer in time.
    ///
    /// # Errors
    /// Those of a read.
    fn wait_serving(&self, timeout: Duration) -> Result<(), Error>;
    /// Returns the counters.
    fn metrics(&self) -> Metrics;
    /// Returns the status, or `None` if the node does not answer in this time.
    fn status_within(&self, timeout: Duration) -> Option<Result<Status, Error>>;
}

/// The monitor of a node. Dropping it closes its port.
#[derive(Debug)]
pub struct Monitor {
    local_addr: SocketAddr,
    state: Mutex<State>,
    is_closed: Arc<AtomicBool>,
    node: NodeId,
    /// The name of its threads.
    name: String,
    /// The time for a request, and again for its answer.
    io_timeout: Duration,
}

#[derive(Debug)]
enum State {
    Bound(TcpListener),
    /// The thread that accepts connections has the listener.
    Serving(JoinHandle<()>),
    Closed,
}

/// The largest number of connections.
const MAX_CONNECTIONS: usize = 8;

/// The time for a request, and again for its answer.
const IO_TIMEOUT: Duration = Duration::from_secs(5);

/// The time for a client to read its answer and close the connection.
const LINGER: Duration = Duration::from_secs(1);

impl Monitor {
    /// Listens at the configured address, if there is one. May block while a host name is resolved.
    ///
    /// # Errors
    /// [`StartError::Bind`].
    pub fn bind(config: &Config) -> Result<Option<Monitor>, StartError> {
        let Some(address) = &config.monitor else { return Ok(None) };
        let failed = |source| StartError::Bind { address: address.clone(), source };
        let bound = resolve(address).and_then(|addresses| listen(&addresses));
        let listener = bound.map_err(failed)?;
        Ok(Some(Monitor {
            local_addr: listener.local_addr().map_err(failed)?,
            state: Mutex::new(State::Bound(listener)),
            is_closed: Arc::default(),
            node: config.node_id.clone(),
            name: format!("dkv-{}-monitor", config.node_id),
            io_timeout: IO_TIMEOUT,
        }))
    }

    /// Returns the address on which it listens, with the real port.
    pub fn local_addr(&self) -> SocketAddr {
        self.local_addr
    }

    /// Starts to answer requests. `node` returns `None` once the node has ended.
    ///
    /// # Errors
    /// [`StartError::Io`]: the operating system cannot create a thread.
    pub fn serve<N: Observe>(
        &self,
        node: impl Fn() -> Option<N> + Send + Sync + 'static,
    ) -> Result<(), StartError> {
        let mut state = lock(&self.state);
        if let State::Bound(listener) = std::mem::replace(&mut *state, State::Closed) {
            let (name, io_timeout, is_closed) =
                (self.name.clone(), self.io_timeout, self.is_closed.clone());
            let accept_errors = AcceptErrors::of("monitoring", self.node.clone());
            let accept = move || {
                accept(&listener, &name, io_timeout, &is_closed, accept_errors, &Arc::new(node))
            };
            let thread = spawn_thread(&self.name, accept);
            *state = State::Serving(
                thread.map_err(|source| StartError::io("serve the monitor", source))?,
            );
        }
        Ok(())
    }

    /// Closes the port, and returns when it is free. Connections end on their own, at the latest
    /// with their time limits.
    pub fn close(&self) {
        if let Some(thread) = self.stop() {
            // It does not panic, and there would be nothing to do about it.
            let _ = thread.join();
        }
    }

    /// Returns the thread that accepts connections, if it is about to end.
    fn stop(&self) -> Option<JoinHandle<()>> {
        let mut state = lock(&self.state);
        let State::Serving(thread) = std::mem::replace(&mut *state, State::Closed) else {
            return None;
        };
        self.is_closed.store(true, Ordering::Release);
        // The thread waits for a connection, and the standard library has no other way to wake it.
        let woken = TcpStream::connect_timeout(&reachable(self.local_addr), LINGER);
        woken.is_ok().then_some(thread)
    }
}

impl Drop for Monitor {
    fn drop(&mut self) {
        self.stop();
    }
}

/// Returns an address at which this machine reaches a listener of its own.
fn reachable(mut address: SocketAddr) -> SocketAddr {
    match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => address.set_ip(Ipv4Addr::LOCALHOST.into()),
        IpAddr::V6(ip) if ip.is_unspecified() => address.set_ip(Ipv6Addr::LOCALHOST.into()),
        _ => {}
    }
    address
}

fn accept<N: Observe>(
    listener: &TcpListener,
    name: &str,
    io_timeout: Duration,
    is_closed: &AtomicBool,
    mut accept_errors: AcceptErrors,
    node: &Arc<impl Fn() -> Option<N> + Send + Sync + 'static>,
) {
    let connections = Connections::new(MAX_CONNECTIONS);
    loop {
        let accepted = listener.accept();
        if is_closed.load(Ordering::Acquire) {
            return;
        }
        let node = node.clone();
        let answer = move |connection: &Connection<_>| answer(connection, io_timeout, &*node);
        let served =
            accepted.and_then(|(stream, _)| connections.serve(stream, name, refuse, answer));
        if let Err(error) = served {
            accept_errors.tell(&error);
            // A new attempt would fail at once.
            thread::sleep(Duration::from_millis(100));
        }
    }
}

/// Refuses a client above the limit of connections. Does not block.
fn refuse(mut stream: &TcpStream, why: &str) {
    if stream.set_nonblocking(true).is_ok() {
        // Closing a connection with unread data would discard the answer. The request may not be
        // here yet.
        let _ = stream.read(&mut [0; http::MAX_BYTES]);
        // The client may have left.
        let _ = Answer::unavailable(&format!("{why}: try again later")).send(&mut stream, false);
        let _ = stream.shutdown(Shutdown::Write);
    }
}

fn answer<N: Observe>(
    connection: &Connection<TcpStream>,
    io_timeout: Duration,
    node: &impl Fn() -> Option<N>,
) {
    let stream = connection.stream();
    let (answer, is_head) = match http::read(&mut DeadlineStream::new(stream, io_timeout)) {
        Ok(Some(Request { target: Some(target), is_head })) => {
            connection.set_busy(true);
            let answer = wait(respond(target, node().map(Blocking).as_ref()));
            connection.set_busy(false);
            (answer, is_head)
        }
        Ok(Some(Request { target: None, is_head })) => (Answer::not_found(), is_head),
        Ok(None) => return,
        Err(refusal) => (refusal, false),
    };
    let sent = answer.send(&mut DeadlineStream::new(stream, io_timeout), is_head);
    if sent.and_then(|()| stream.shutdown(Shutdown::Write)).is_ok() {
        // Closing a connection with unread data would discard the answer on its way. The client may
        // still send a request that was refused.
        let _ = io::copy(&mut DeadlineStream::new(stream, LINGER).take(64 << 10), &mut io::sink());
    }
}

/// A connection that is used until a deadline, however slowly the client sends or reads.
struct DeadlineStream<'s> {
    stream: &'s TcpStream,
    clock: Clock,
    end: Instant,
}

impl DeadlineStream<'_> {
    fn new(stream: &TcpStream, span: Duration) -> DeadlineStream<'_> {
        let clock = Clock::new();
        let end = clock.now() + span;
        DeadlineStream { stream, clock, end }
    }

    fn left(&self) -> io::Result<Option<Duration>> {
        match self.clock.until(self.end) {
            Duration::ZERO => Err(ErrorKind::TimedOut.into()),
            left => Ok(Some(left)),
        }
    }
}

impl Read for DeadlineStream<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.stream.set_read_timeout(self.left()?)?;
        self.stream.read(buffer)
    }
}

impl Write for DeadlineStream<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.stream.set_write_timeout(self.left()?)?;
        self.stream.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
mod tests;
