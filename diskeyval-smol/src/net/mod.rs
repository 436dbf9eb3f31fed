//! All connections of a node. What happens to them becomes reports for the driver, and its calls
//! become bytes. This module decides nothing, and has no timeouts.
//!
//! Each connection is a task that owns its stream:
//!
//! ```text
//!                                     ┌─ queue: bytes to send, and the order to close ── driver
//! handshake.rs ─> link.rs <─ shared.rs ┤
//!                                     └─ mail: reports ─────────────────────────────────> driver
//! ```

mod handshake;
mod inbound;
mod link;
mod shared;
mod socket;
#[cfg(all(test, any(feature = "ring", feature = "aws-lc-rs")))]
mod tests;

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::Arc;
use std::task::{Context, Waker};

use bytes::Bytes;
use diskeyval_core::ConnId;
use diskeyval_core::host::adapter::{Io, Report};
use diskeyval_core::tls::Policy;
use smol::{Async, Executor, Task};

use self::handshake::Handshake;
use self::shared::{ConnectionQueue, Mail};
use crate::waker::DriverWaker;

/// The driver's side of all connections.
pub(crate) struct Net {
    listener: Option<Async<TcpListener>>,
    /// Connections may be waiting. A readiness event sets this, and `WouldBlock` clears it.
    may_accept: bool,
    /// Ends the driver's wait.
    waker: Waker,
    mail: Arc<Mail>,
    /// Dropping a task closes its connection.
    connections: BTreeMap<ConnId, (Arc<ConnectionQueue>, Task<()>)>,
    /// The connections that this turn has given something to do.
    ordered: Vec<ConnId>,
    /// Runs the tasks. A cancelled task holds its socket until the executor runs again, or is
    /// dropped.
    pub(crate) executor: Arc<Executor<'static>>,
}

impl Net {
    /// Creates the connections of a node, or of a client, which has no listener.
    pub(crate) fn new(listener: Option<TcpListener>, waker: Arc<DriverWaker>) -> io::Result<Net> {
        Ok(Net {
            listener: listener.map(Async::new).transpose()?,
            may_accept: true,
            waker: waker.clone().into(),
            mail: Arc::new(Mail::new(waker)),
            connections: BTreeMap::new(),
            ordered: Vec::new(),
            executor: Arc::new(Executor::new()),
        })
    }

    fn spawn<F: Future<Output = ()> + Send + 'static>(
        &mut self,
        conn: ConnId,
        run: impl FnOnce(Handshake) -> F,
    ) {
        let queue = Arc::new(ConnectionQueue::default());
        let task = self.executor.spawn(run(Handshake {
            conn,
            queue: queue.clone(),
            mail: self.mail.clone(),
        }));
        self.connections.insert(conn, (queue, task));
    }
}

impl Io for Net {
    fn collect(&mut self, reports: &mut Vec<Report>) {
        self.mail.collect(reports);
    }

    fn accept(&mut self) -> Option<io::Result<(TcpStream, SocketAddr)>> {
        let listener = self.listener.as_ref()?;
        while self.may_accept
            || listener.poll_readable(&mut Context::from_waker(&self.waker)).is_ready()
        {
            let accepted = listener.get_ref().accept();
            self.may_accept =
                !accepted.as_ref().is_err_and(|error| error.kind() == ErrorKind::WouldBlock);
            if self.may_accept {
                return Some(accepted);
            }
        }
        None
    }

    fn serve(&mut self, conn: ConnId, stream: TcpStream, tls: &Policy) {
        self.spawn(conn, |handshake| handshake.serve(stream, tls.server_config().into()));
    }

    fn connect(&mut self, conn: ConnId, to: SocketAddr, tls: &Policy) {
        self.spawn(conn, |handshake| handshake.connect(to, tls.client_config().into()));
    }

    fn send(&mut self, conn: ConnId, bytes: Bytes) {
        if let Some((queue, _)) = self.connections.get(&conn) {
            queue.send(bytes);
            self.ordered.push(conn);
        }
    }

    fn close(&mut self, conn: ConnId) {
        if let Some((queue, _)) = self.connections.get(&conn) {
            queue.close();
            self.ordered.push(conn);
        }
    }

    fn remove(&mut self, conn: ConnId) {
        self.connections.remove(&conn);
    }

    fn close_listener(&mut self) {
        self.listener = None;
    }

    /// Wakes the tasks once per turn, so that the bytes of a turn are sent together.
    fn flush(&mut self) {
        for (queue, _) in self.ordered.drain(..).filter_map(|conn| self.connections.get(&conn)) {
            queue.flush();
        }
    }
}
