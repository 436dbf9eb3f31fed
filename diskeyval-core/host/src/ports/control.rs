//! The control socket, through which commands reach a node that has no terminal, such as a service.

mod caller;
mod job_descriptor;
#[cfg(all(test, unix))]
mod loopback;
#[cfg_attr(not(unix), path = "control/loopback.rs")]
mod socket;

use std::io::Write;
use std::net::Shutdown;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use diskeyval_proto::{Config, NodeId};
use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::api::handle::Handle;
use crate::command;
use crate::error::StartError;
use crate::log::{self, info};
use crate::net::inbound::AcceptErrors;
use crate::ports::CONTROL_SOCKET;
use crate::ports::connections::{Connection, Connections};
use crate::threads::spawn_thread;
use caller::Caller;
pub use socket::{ControlStream, connect};
use socket::{Listener, Socket};

/// The control socket of a node. Dropping it removes the socket, and finishes the commands that are
/// being answered.
#[derive(Debug)]
pub struct Control {
    socket: Arc<Socket>,
    listener: Listener,
    connections: Arc<Connections<ControlStream>>,
    /// Shutting this down ends the thread that accepts connections, which has the other end.
    stop: ControlStream,
    stopped: ControlStream,
    node: NodeId,
    /// The name of its threads.
    name: String,
    /// The longest command, in bytes.
    longest: usize,
}

impl Control {
    /// Listens at the configured path, if there is one. Otherwise a node with discovery, or one
    /// that runs alone, listens in its directory if that is possible. Only the user of this process
    /// can connect. Open the directory of the node before: a socket without a listener is replaced.
    ///
    /// # Errors
    /// [`StartError::Control`].
    pub fn bind(config: &Config) -> Result<Option<Control>, StartError> {
        match (&config.control, &config.persistence) {
            (Some(path), _) => Control::bind_at(path.as_ref(), config).map(Some),
            (None, Some(kept)) if config.discovery.is_some() || config.alone => {
                // Some file systems have no sockets, and some systems only short paths for them.
                let note = |error: &StartError| {
                    info!(
                        target: log::START, node = %config.node_id,
                        "the command `diskeyval` cannot reach this node: {error}"
                    );
                };
                Ok(Control::bind_at(&Path::new(&kept.dir).join(CONTROL_SOCKET), config)
                    .inspect_err(note)
                    .ok())
            }
            (None, _) => Ok(None),
        }
    }

    fn bind_at(path: &Path, config: &Config) -> Result<Control, StartError> {
        let failed = |source| StartError::Control { path: path.into(), source };
        let (socket, listener) = socket::bind(path).map_err(failed)?;
        let (stop, stopped) = socket::pair().map_err(failed)?;
        Ok(Control {
            socket: Arc::new(socket),
            listener,
            connections: Connections::new(MAX_CONNECTIONS),
            stop,
            stopped,
            node: config.node_id.clone(),
            name: format!("dkv-{}-control", config.node_id),
            longest: command::max_line_len(&config.limits),
        })
    }

    /// Starts to answer commands, on its own threads.
    ///
    /// # Errors
    /// [`StartError::Io`]: the operating system cannot create a thread or a file descriptor.
    pub fn serve(&self, node: Handle) -> Result<(), StartError> {
        let failed = |source| StartError::io("serve the control socket", source);
        let listener = self.listener.try_clone().map_err(failed)?;
        let stopped = self.stopped.try_clone().map_err(failed)?;
        let (connections, name, longest) =
            (self.connections.clone(), self.name.clone(), self.longest);
        let mut accept_errors = AcceptErrors::of("the command `diskeyval`", self.node.clone());
        let socket = self.socket.clone();
        let accept = move || {
            while wait(&[&listener, &stopped], None) == Some(0) {
                let (node, socket) = (node.clone(), socket.clone());
                let answer = move |connection: &Connection<_>| {
                    // The client may have closed the connection.
                    let _ = socket
                        .admit(connection.stream())
                        .and_then(|()| Caller::new(connection, node, longest).serve());
                    if connection.is_displaced() {
                        // This thread no longer counts against the limit, so a caller that does not
                        // read must not keep it.
                        let _ = connection.stream().set_write_timeout(Some(CLOSE_TIMEOUT));
                        refuse(
                            connection.stream(),
                            &format!("{MAX_CONNECTIONS} other callers are connected"),
                        );
                    }
                };
                let accepted = listener.accept();
                let accepted = accepted
                    .and_then(|(stream, _)| connections.serve(stream, &name, refuse, answer));
                if let Err(error) = accepted {
                    accept_errors.tell(&error);
                    // A new attempt would fail at once.
                    wait(&[&stopped], Some(Duration::from_millis(100)));
                }
            }
        };
        spawn_thread(&self.name, accept).map(drop).map_err(failed)
    }

    /// Closes the socket, and waits for a short time until the commands in progress are answered.
    /// Call this when the node has ended.
    pub fn close(&self) {
        self.socket.remove();
        // This fails if it was done before.
        let _ = self.stop.shutdown(Shutdown::Both);
        self.connections.close();
        self.connections.wait_idle(CLOSE_TIMEOUT);
    }
}

impl Drop for Control {
    fn drop(&mut self) {
        // A program whose node was ended by `shutdown` is about to exit, and the caller has no
        // answer yet.
        self.close();
    }
}

/// How long to wait until clients have read their last answers.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The largest number of connections. Each may have a command of the largest size in memory.
const MAX_CONNECTIONS: usize = 16;

/// The end of the refusal after which a node closes a connection. No command without an answer has
/// had an effect then.
pub const TRY_AGAIN: &str = ": try again later\n";

fn refuse(mut stream: &ControlStream, why: &str) {
    // The client may have left.
    let _ = stream.write_all(format!("refused: {why}{TRY_AGAIN}").as_bytes());
}

/// Waits until one of these can be read or is shut down, and returns its index. Returns `None`
/// after the timeout, or if the system call fails.
fn wait(streams: &[&dyn rustix::fd::AsFd], span: Option<Duration>) -> Option<usize> {
    let span = span.and_then(|span| Timespec::try_from(span).ok());
    let mut polled: Vec<_> = streams
        .iter()
        .map(|stream| PollFd::from_borrowed_fd(stream.as_fd(), PollFlags::IN))
        .collect();
    loop {
        match poll(&mut polled, span.as_ref()) {
            Err(rustix::io::Errno::INTR) => {}
            Err(_) => return None,
            // The last one has priority: it signals the end.
            Ok(_) => return polled.iter().rposition(|fd| !fd.revents().is_empty()),
        }
    }
}

#[cfg(all(test, unix))]
mod tests;
