//! All connections of a node. What they receive becomes inputs of the engine, and its effects become bytes.
//! This module decides nothing about the protocol and repeats nothing. Its only timers are the deadlines of
//! single sockets.
//!
//! Each connection is a task that owns its stream. It exchanges data with the driver through a `ConnectionQueue`:
//!
//! ```text
//! accept.rs: accepted ─┐                                        ┌─ orders: bytes to send, to close ── driver
//!                      ├─> handshake.rs ─> link.rs <─ shared.rs ┤
//! dial.rs: dialled ────┘                                        └─ news: inputs for the engine ─────> driver
//! ```

mod accept;
mod dial;
mod handshake;
mod inbound;
mod link;
mod names;
mod renewal;
mod shared;
mod socket;
#[cfg(all(test, any(feature = "ring", feature = "aws-lc-rs")))]
mod tests;

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex, OnceLock};
use std::time::Duration;

use async_rustls::{TlsAcceptor, TlsConnector};
use bytes::Bytes;
use diskeyval_core::identity::Identity;
use diskeyval_core::tls::Policy;
use diskeyval_core::{Address, CloseReason, ConnId, DialId, Input, Limits, Metrics, NodeId, Origin};
use diskeyval_host::{
    ConnectionKind, Handshakes, InboundConnections, Loopback, Room, Rotation, check_file_limit,
};
use rustls::pki_types::CertificateDer;
use smol::net::{TcpListener, TcpStream};
use smol::{Executor, Task, Timer};
use tracing::debug;

use self::accept::Listener;
use self::names::Names;
use self::shared::{ConnectionQueue, Mail, News};
use crate::lock;
use crate::waker::DriverWaker;

/// The time that a closing connection has to deliver its remaining bytes.
const CLOSING: Duration = Duration::from_secs(1);

/// The driver's side of all connections.
pub(crate) struct Net {
    common: Arc<Common>,
    listener: Listener,
    /// The next connection number. It is the [`ConnId`] once the connection is open.
    next: u64,
    connections: BTreeMap<u64, Connection>,
    /// Inbound connections without a certificate yet. The lowest number is the oldest.
    strangers: Handshakes,
    /// The connections that this turn has given something to do.
    ordered: Vec<u64>,
}

/// The data that all connection tasks of a node share.
struct Common {
    node: NodeId,
    /// The TLS configuration of new connections. A renewal replaces it.
    policy: Mutex<Policy>,
    /// The timeout of a handshake.
    handshake: Duration,
    names: Names,
    rotation: Mutex<Rotation>,
    mail: Arc<Mail>,
    visitors: Mutex<InboundConnections>,
    /// Whether peers can connect to the address on which this node listens. Set before the first dial.
    loopback: OnceLock<Loopback>,
}

struct Connection {
    queue: Arc<ConnectionQueue>,
    stage: Stage,
    remote: Option<SocketAddr>,
    /// The dial of an outbound connection.
    dial: Option<DialId>,
    /// The peer's certificates, once they are known.
    shown: Vec<CertificateDer<'static>>,
    /// Dropping it closes the connection.
    _task: Task<()>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// The engine does not know the connection yet.
    Coming,
    Open,
    /// The engine has closed the connection.
    Going,
}

impl Net {
    /// Creates the connections of a node, or of a client, which has no listener.
    pub(crate) fn new(
        listener: Option<TcpListener>,
        node: NodeId,
        policy: &Policy,
        handshake: Duration,
        limits: &Limits,
        waker: Arc<DriverWaker>,
        executor: &Executor<'static>,
    ) -> Net {
        let common = Common {
            policy: Mutex::new(policy.clone()),
            handshake,
            names: Names::default(),
            rotation: Mutex::new(Rotation::new(listener.is_none())),
            mail: Arc::new(Mail::new(waker.clone())),
            visitors: Mutex::new(InboundConnections::new(node.clone(), limits)),
            loopback: OnceLock::new(),
            node: node.clone(),
        };
        Net {
            common: Arc::new(common),
            listener: Listener::open(listener, node, waker, executor),
            next: 1,
            connections: BTreeMap::new(),
            strangers: Handshakes::new(limits),
            ordered: Vec::new(),
        }
    }

    /// Starts to check whether peers can connect to the address on which this node listens.
    pub(crate) fn watch_loopback(&self, loopback: Loopback) {
        // The creator of this value calls it only once.
        let _ = self.common.loopback.set(loopback);
    }

    /// Returns the result of that check, if it was started.
    pub(crate) fn loopback(&self) -> Option<&Loopback> {
        self.common.loopback.get()
    }

    /// Collects what has arrived since the last call, in order.
    pub(crate) fn collect(&mut self, inputs: &mut Vec<Input>, executor: &Executor<'static>) {
        for news in self.common.mail.take() {
            match news {
                News::Ended(id) => {
                    self.strangers.end(id);
                    self.connections.remove(&id);
                }
                News::Failed(input) => inputs.push(input),
                News::Shown(id, certificates) => {
                    if let Some(connection) = self.connections.get_mut(&id) {
                        connection.shown = certificates;
                    }
                }
                News::Of(id, input) => {
                    let Some(connection) = self.connections.get_mut(&id) else { continue };
                    if let Input::Received { bytes, .. } = &input {
                        connection.queue.taken(bytes.len());
                    }
                    match (&input, connection.stage) {
                        (Input::Opened { .. }, _) => {
                            connection.stage = Stage::Open;
                            self.strangers.end(id);
                        }
                        (Input::Closed { .. }, Stage::Open) => connection.stage = Stage::Going,
                        (_, Stage::Open) => {}
                        // The engine has closed the connection, and expects no more input from it.
                        (_, Stage::Coming | Stage::Going) => continue,
                    }
                    inputs.push(input);
                }
            }
        }
        // This comes after the messages: connections that have a certificate by now do not count towards
        // the limit.
        if self.listener.has_waiting() {
            self.accept(executor);
        }
    }

    /// Accepts waiting connections. Heartbeats and timers cause the turns that find stale handshakes.
    fn accept(&mut self, executor: &Executor<'static>) {
        let unread = self.next;
        for _ in 0..Handshakes::IN_A_TURN {
            let has_sent_hello = |id| {
                self.connections.get(&id).is_some_and(|it| it.queue.has_sent_hello.load(Ordering::Relaxed))
            };
            let replaced = match self.strangers.room(unread, has_sent_hello) {
                Room::Free => None,
                Room::InPlaceOf(id) => Some(id),
                Room::NextTurn => break,
                Room::Later => return,
            };
            let Some((stream, remote)) = self.listener.next() else { return };
            self.cut_stranger(replaced, remote);
            self.let_in(stream, remote, executor);
        }
        self.listener.wake_if_waiting();
    }

    /// Starts to connect to a peer.
    pub(crate) fn dial(
        &mut self,
        dial: DialId,
        peer: &NodeId,
        address: Address,
        within: Duration,
        executor: &Executor<'static>,
    ) {
        debug!(node = %self.common.node, %peer, %address, "dialling");
        let (common, queue, id) = (self.common.clone(), Arc::new(ConnectionQueue::default()), self.next_id());
        let task = executor.spawn(dial::dialled(common, queue.clone(), id, dial, address, within));
        let connection = Connection::new(queue, None, Some(dial), task);
        self.connections.insert(id, connection);
    }

    /// Sends bytes on a connection, if it still exists.
    pub(crate) fn send(&mut self, to: ConnId, bytes: Bytes) {
        if let Some(connection) = self.connections.get(&to.0)
            && connection.stage == Stage::Open
            && !bytes.is_empty()
        {
            connection.queue.send(bytes);
            self.ordered.push(to.0);
        }
    }

    /// Closes a connection after its queued bytes were sent.
    pub(crate) fn close(&mut self, which: ConnId, why: &CloseReason) {
        if let Some(connection) = self.connections.get_mut(&which.0) {
            debug!(node = %self.common.node, conn = %which, %why, "closing a connection");
            connection.stage = Stage::Going;
            connection.queue.close();
            self.ordered.push(which.0);
        }
    }

    /// Wakes the connection tasks once per turn, so that the bytes of a turn are sent together.
    pub(crate) fn flush(&mut self) {
        for connection in self.ordered.drain(..).filter_map(|id| self.connections.get(&id)) {
            connection.queue.flush();
        }
    }

    /// Closes all connections, and waits until that is done or the time for closing is over.
    pub(crate) async fn shut_down(&mut self, waker: &DriverWaker) {
        self.listener.close();
        self.connections.retain(|_, connection| connection.stage != Stage::Coming);
        for connection in self.connections.values_mut() {
            connection.stage = Stage::Going;
            connection.queue.close();
            connection.queue.flush();
        }
        let all_gone = async {
            while !self.connections.is_empty() {
                for news in self.common.mail.take() {
                    if let News::Ended(id) = news {
                        self.connections.remove(&id);
                    }
                }
                if !self.connections.is_empty() {
                    waker.woken().await;
                }
            }
        };
        let late = async {
            // Each task ends by itself after this time. Any other is dropped.
            Timer::after(CLOSING + CLOSING / 4).await;
        };
        futures_lite::future::or(all_gone, late).await;
        self.connections.clear();
    }

    /// Adds the counters of the connections to those of the engine.
    pub(crate) fn add_to(&self, metrics: &mut Metrics) {
        lock(&self.common.visitors).add_to(metrics);
    }

    fn let_in(&mut self, stream: TcpStream, remote: SocketAddr, executor: &Executor<'static>) {
        if let Err(error) = check_file_limit(&stream, ConnectionKind::Member)
            && !self.cut_stranger(self.strangers.oldest(), remote)
        {
            lock(&self.common.visitors).lacks_files(remote, &error);
            return;
        }
        let mut present = self.connections.values().filter(|connection| connection.remote.is_some()).count();
        if present >= lock(&self.common.visitors).max_connections() && self.drop_oldest_closing() {
            present -= 1;
        }
        if !lock(&self.common.visitors).lets_in(remote, present) {
            return;
        }
        let (common, queue, id) = (self.common.clone(), Arc::new(ConnectionQueue::default()), self.next_id());
        let task = executor.spawn(handshake::accepted(common, queue.clone(), id, stream, remote));
        let connection = Connection::new(queue, Some(remote), None, task);
        self.connections.insert(id, connection);
        self.strangers.begin(id);
    }

    /// Drops the oldest inbound connection that is being closed, to make room for a new one.
    fn drop_oldest_closing(&mut self) -> bool {
        let is_closing =
            |connection: &Connection| connection.remote.is_some() && connection.stage == Stage::Going;
        let oldest =
            self.connections.iter().find(|(_, connection)| is_closing(connection)).map(|(id, _)| *id);
        oldest.and_then(|id| self.connections.remove(&id)).is_some()
    }

    /// Closes a connection in the handshake, if one is given.
    fn cut_stranger(&mut self, id: Option<u64>, newcomer: SocketAddr) -> bool {
        let Some(id) = id else { return false };
        self.strangers.end(id);
        if let Some(from) = self.connections.remove(&id).and_then(|connection| connection.remote) {
            lock(&self.common.visitors).cut(from, newcomer);
        }
        true
    }

    fn next_id(&mut self) -> u64 {
        let id = self.next;
        self.next += 1;
        id
    }
}

impl Connection {
    fn new(
        queue: Arc<ConnectionQueue>,
        remote: Option<SocketAddr>,
        dial: Option<DialId>,
        task: Task<()>,
    ) -> Connection {
        Connection { queue, stage: Stage::Coming, remote, dial, shown: Vec::new(), _task: task }
    }
}

impl Common {
    fn acceptor(&self) -> TlsAcceptor {
        lock(&self.policy).server_config().into()
    }

    fn connector(&self) -> TlsConnector {
        lock(&self.policy).client_config().into()
    }

    /// Passes a connection to the engine after its handshake.
    fn opened(&self, id: u64, who: Identity, shown: Vec<CertificateDer<'static>>, origin: Origin) {
        debug!(node = %self.node, conn = %ConnId(id), %who, "a connection is open");
        self.mail.post_for_later(News::Shown(id, shown));
        self.mail.post(News::Of(id, Input::Opened { conn: ConnId(id), who, origin }));
    }
}
