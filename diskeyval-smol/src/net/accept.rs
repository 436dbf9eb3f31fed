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
const BREATHER: Duration = Duration::from_millis(100);

pub(super) struct Door {
    knocked: Receiver<(TcpStream, SocketAddr)>,
    waker: Arc<DriverWaker>,
    /// The task owns the listener.
    task: Option<Task<()>>,
}

impl Door {
    /// Opens the door of a node. That of a client has no listener.
    pub(super) fn open(
        listener: Option<TcpListener>,
        node: NodeId,
        waker: Arc<DriverWaker>,
        executor: &Executor<'static>,
    ) -> Door {
        let (sender, knocked) = channel::bounded(WAITING);
        let task = listener.map(|listener| executor.spawn(watch(listener, sender, node, waker.clone())));
        Door { knocked, waker, task }
    }

    pub(super) fn has_callers(&self) -> bool {
        !self.knocked.is_empty()
    }

    /// Asks for another turn, if connections still wait.
    pub(super) fn come_again(&self) {
        if self.has_callers() {
            self.waker.wake();
        }
    }

    /// Returns the next accepted connection.
    pub(super) fn next(&self) -> Option<(TcpStream, SocketAddr)> {
        self.knocked.try_recv().ok()
    }

    pub(super) fn close(&mut self) {
        self.task = None;
        while self.next().is_some() {}
    }
}

async fn watch(
    listener: TcpListener,
    sender: Sender<(TcpStream, SocketAddr)>,
    node: NodeId,
    waker: Arc<DriverWaker>,
) {
    let mut jammed = AcceptErrors::new(node);
    loop {
        match listener.accept().await {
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
                    jammed.tell(&error);
                    Timer::after(BREATHER).await;
                }
            },
        }
    }
}
