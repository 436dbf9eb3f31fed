//! Inbound connections.

use std::io::ErrorKind;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use diskeyval_core::NodeId;
use diskeyval_host::AcceptErrors;
use smol::channel::{self, Receiver, Sender};
use smol::net::{TcpListener, TcpStream};
use smol::{Executor, Task, Timer};

use crate::waker::DriverWaker;

/// The largest number of accepted connections that wait for the driver. The operating system keeps the
/// others.
const WAITING: usize = 64;

/// The pause after the operating system had no resources for a connection. A retry at once would fail
/// again.
const BACKOFF: Duration = Duration::from_millis(100);

/// Accepts connections in a task, and passes them to the driver.
pub(super) struct Listener {
    /// Connections that the task has accepted, and the driver has not taken yet.
    accepted: Receiver<(TcpStream, SocketAddr)>,
    waker: Arc<DriverWaker>,
    /// The task owns the listening socket.
    task: Option<Task<()>>,
}

impl Listener {
    /// Starts to accept connections. A client has no socket, and so no task.
    pub(super) fn open(
        socket: Option<TcpListener>,
        node: NodeId,
        waker: Arc<DriverWaker>,
        executor: &Executor<'static>,
    ) -> Listener {
        let (sender, accepted) = channel::bounded(WAITING);
        let task = socket.map(|socket| executor.spawn(watch(socket, sender, node, waker.clone())));
        Listener { accepted, waker, task }
    }

    pub(super) fn has_waiting(&self) -> bool {
        !self.accepted.is_empty()
    }

    /// Asks for another turn, if connections still wait.
    pub(super) fn wake_if_waiting(&self) {
        if self.has_waiting() {
            self.waker.wake();
        }
    }

    /// Returns the next accepted connection.
    pub(super) fn next(&self) -> Option<(TcpStream, SocketAddr)> {
        self.accepted.try_recv().ok()
    }

    pub(super) fn close(&mut self) {
        self.task = None;
        while self.next().is_some() {}
    }
}

async fn watch(
    socket: TcpListener,
    sender: Sender<(TcpStream, SocketAddr)>,
    node: NodeId,
    waker: Arc<DriverWaker>,
) {
    let mut errors = AcceptErrors::new(node);
    loop {
        match socket.accept().await {
            Ok(connection) => {
                if sender.send(connection).await.is_err() {
                    return;
                }
                waker.wake();
            }
            Err(error) => match error.kind() {
                // The peer has already closed the connection.
                ErrorKind::Interrupted | ErrorKind::ConnectionAborted | ErrorKind::ConnectionReset => {}
                _ => {
                    errors.tell(&error);
                    Timer::after(BACKOFF).await;
                }
            },
        }
    }
}
