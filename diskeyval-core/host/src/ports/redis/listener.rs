//! The sockets of the clients, and the thread that serves them.

use std::collections::HashMap;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::Shutdown;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex};
use std::task::Wake;
use std::task::{Context, Poll, Waker};
use std::thread;
use std::time::Duration;

use diskeyval_proto::Instant;
use diskeyval_proto::internal::BuildIdHasher;
use diskeyval_redis::{Answer, Ask, ClientId, Endpoints, Job, JobResult, RequestId, SCRIPT_STACK, Server};
use mio::net::{TcpListener, TcpStream};
use mio::{Events, Interest, Token};
use rustls::{ServerConfig, ServerConnection};
use tracing::warn;

use super::ServeRedis;
use super::credentials::Credentials;
use super::node::{Pending, Requests};
use super::stream::Stream;
use crate::driver::clock::since_1970;
use crate::sync::lock;
use crate::{AcceptErrors, Clock, ConnectionKind, check_file_limit, io_error_text, log};

/// Both listeners have this token.
const LISTENER: Token = Token(0);
const WAKER: Token = Token(1);

/// The token of the first client. Each has its own.
const FIRST_CLIENT: u64 = 2;

/// The largest number of clients, as in Redis.
const MAX_CLIENTS: usize = 10_000;

/// How many bytes are read at once.
const READ_BYTES: usize = 64 << 10;

/// After an error, the next connection is accepted with this delay.
const ACCEPT_RETRY_PAUSE: Duration = Duration::from_millis(100);

/// How many bytes are read and discarded before a connection is closed. With unread input, the close would discard the last reply.
const MAX_DRAINED_BYTES: usize = 1 << 20;

/// Wakes the thread when the node has answered, when there are other credentials, or when it is to end.
pub(super) struct Wakeup {
    waker: mio::Waker,
    /// Coalesces wake-ups for answers only. A close and new credentials always wake the thread.
    is_notified: AtomicBool,
    is_closed: AtomicBool,
    /// New credentials. The thread applies them before it reads from any client.
    credentials: Mutex<Option<Credentials>>,
}

impl Wakeup {
    /// Reports an answer. One wake-up serves all answers that arrive until the thread polls for them.
    fn notify(&self) {
        if !self.is_notified.swap(true, Ordering::AcqRel) {
            self.wake_thread();
        }
    }

    pub(super) fn close(&self) {
        self.is_closed.store(true, Ordering::Release);
        self.wake_thread();
    }

    pub(super) fn renew(&self, credentials: Credentials) {
        *lock(&self.credentials) = Some(credentials);
        self.wake_thread();
    }

    fn wake_thread(&self) {
        if let Err(error) = self.waker.wake() {
            warn!(target: log::REDIS, "a Redis client waits longer than necessary: {}", io_error_text(&error));
        }
    }
}

impl Wake for Wakeup {
    fn wake(self: Arc<Self>) {
        self.notify();
    }
}

struct Client {
    stream: Stream,
    /// Whether the client is in `Listener::readable`.
    is_readable: bool,
    /// Whether the client has closed its side. The poll reports that only once.
    is_finished: bool,
    /// Whether a write has failed. The requests that have arrived are still carried out, and their replies are dropped.
    is_gone: bool,
}

/// Everything that the thread owns.
pub(super) struct Listener<F> {
    poll: mio::Poll,
    listeners: Vec<TcpListener>,
    server: Server,
    wakeup: Arc<Wakeup>,
    /// Returns the node while it runs.
    node: F,
    requests: Requests,
    clients: HashMap<ClientId, Client, BuildIdHasher>,
    /// The clients that may have sent something.
    readable: Vec<ClientId>,
    next: u64,
    pending: Vec<(RequestId, Pending)>,
    tls: Option<Arc<ServerConfig>>,
    /// The long script that is running. Its thread sends the result, and then wakes this thread.
    job: Option<(RequestId, Receiver<Option<Box<JobResult>>>)>,
    clock: Clock,
    accept_errors: AcceptErrors,
    /// When to accept again after an error.
    accept_at: Option<Instant>,
}

/// The listeners of the Redis port and of the sentinel port, with the poll and the waker of their thread.
pub(super) struct Sockets {
    poll: mio::Poll,
    listeners: Vec<TcpListener>,
    pub(super) wakeup: Arc<Wakeup>,
}

impl Sockets {
    pub(super) fn register(
        redis: std::net::TcpListener,
        sentinel: Option<std::net::TcpListener>,
    ) -> io::Result<Sockets> {
        let (poll, mut listeners) = (mio::Poll::new()?, Vec::new());
        for listener in [redis].into_iter().chain(sentinel) {
            listener.set_nonblocking(true)?;
            poll.registry().register(
                listeners.push_mut(TcpListener::from_std(listener)),
                LISTENER,
                Interest::READABLE,
            )?;
        }
        let wakeup = Wakeup {
            waker: mio::Waker::new(poll.registry(), WAKER)?,
            is_notified: AtomicBool::new(false),
            is_closed: AtomicBool::new(false),
            credentials: Mutex::default(),
        };
        Ok(Sockets { poll, listeners, wakeup: Arc::new(wakeup) })
    }
}

impl<N: ServeRedis, F: Fn() -> Option<N>> Listener<F> {
    pub(super) fn new(
        Sockets { poll, listeners, wakeup }: Sockets,
        server: Server,
        accept_errors: AcceptErrors,
        node: F,
    ) -> Listener<F> {
        Listener {
            poll,
            listeners,
            server,
            wakeup,
            node,
            requests: Requests::default(),
            clients: HashMap::default(),
            readable: Vec::new(),
            next: FIRST_CLIENT,
            pending: Vec::new(),
            tls: None,
            job: None,
            clock: Clock::new(),
            accept_errors,
            accept_at: None,
        }
    }

    /// Serves clients until the node ends.
    pub(super) fn run(mut self) {
        let mut events = Events::with_capacity(1024);
        let mut buffer = vec![0; READ_BYTES];
        loop {
            let timeout = if self.has_input() || self.server.has_work() {
                Some(Duration::ZERO)
            } else {
                let next = self.accept_at.into_iter().chain(self.server.wakes_at()).min();
                next.map(|at| self.clock.until(at))
            };
            match self.poll.poll(&mut events, timeout) {
                Err(error) if error.kind() != ErrorKind::Interrupted => {
                    warn!(target: log::REDIS, "Redis clients are not served any more: {}", io_error_text(&error));
                    return;
                }
                _ => {}
            }
            if self.wakeup.is_closed.load(Ordering::Acquire) {
                return;
            }
            if let Some(Credentials { users, tls }) = lock(&self.wakeup.credentials).take() {
                self.server.set_users(users);
                self.tls = tls;
            }
            let now = self.clock.now();
            self.server.set_time(now, since_1970());
            let mut writable = Vec::new();
            for event in &events {
                match event.token() {
                    LISTENER => self.accept_at = Some(now),
                    WAKER => {}
                    Token(id) => {
                        let id = ClientId(id as u64);
                        if let Some(client) = self.clients.get_mut(&id) {
                            client.is_finished |= event.is_read_closed() || event.is_error();
                            // A handshake reads on only when it has written its part.
                            let can_read = event.is_readable() || !client.stream.is_short_read_final();
                            if (can_read || client.is_finished) && !client.is_readable {
                                client.is_readable = true;
                                self.readable.push(id);
                            }
                        }
                        if event.is_writable() {
                            writable.push(id);
                        }
                    }
                }
            }
            if self.accept_at.is_some_and(|at| at <= now) {
                self.accept_at = None;
                (0..self.listeners.len()).for_each(|which| self.accept(which));
            }
            self.read(&mut buffer);
            self.poll_answers();
            self.send_requests();
            writable.extend(self.server.take_answered());
            writable.sort_unstable();
            writable.dedup();
            // Writing may unblock further requests of a client. They run in the next iteration, after other clients were read.
            writable.into_iter().for_each(|id| self.write(id, &mut buffer));
        }
    }

    /// Returns whether a client has sent something that can be read now.
    fn has_input(&self) -> bool {
        self.readable.iter().any(|id| self.server.wants_input(*id))
    }

    /// Accepts the clients of the Redis port (0), or of the sentinel port (1).
    fn accept(&mut self, which: usize) {
        loop {
            let (mut stream, address) = match self.listeners[which].accept() {
                Ok(accepted) => accepted,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                Err(error)
                    if matches!(error.kind(), ErrorKind::Interrupted | ErrorKind::ConnectionAborted) =>
                {
                    continue;
                }
                Err(error) => {
                    self.accept_errors.tell(&error);
                    self.accept_at = Some(self.clock.now() + ACCEPT_RETRY_PAUSE);
                    return;
                }
            };
            let has_room = match check_file_limit(&stream, ConnectionKind::Program) {
                Ok(()) if self.clients.len() >= MAX_CLIENTS => {
                    Err(io::Error::other(format!("there are {MAX_CLIENTS} of them")))
                }
                has_room => has_room,
            };
            if let Err(error) = has_room {
                self.accept_errors.tell(&error);
                refuse(stream);
                continue;
            }
            let id = ClientId(self.next);
            let token = Token(usize::try_from(id.0).unwrap_or(usize::MAX));
            let interest = Interest::READABLE | Interest::WRITABLE;
            let registered = self.poll.registry().register(&mut stream, token, interest);
            if registered.and_then(|()| stream.set_nodelay(true)).is_err() {
                // The client has disconnected.
                continue;
            }
            let Ok(tls) = self.tls.clone().map(ServerConnection::new).transpose() else { continue };
            let Ok(mut local) = stream.local_addr() else { continue };
            local.set_ip(local.ip().to_canonical());
            let stream = Stream::new(stream, tls);
            self.next += 1;
            self.server.connect(
                id,
                Endpoints { client: address.to_string(), local: local.to_string(), is_sentinel: which == 1 },
            );
            self.clients.insert(id, Client { stream, is_readable: true, is_finished: false, is_gone: false });
            self.readable.push(id);
        }
    }

    /// Reads once from each client that has sent something.
    fn read(&mut self, buffer: &mut [u8]) {
        let Self { readable, clients, server, accept_errors, .. } = self;
        readable.retain(|id| {
            let Some(client) = clients.get_mut(id) else { return false };
            if !server.wants_input(*id) {
                return true;
            }
            match client.stream.read(buffer) {
                Ok(len @ 1..) => {
                    client
                        .stream
                        .take_server_name()
                        .into_iter()
                        .for_each(|name| server.set_server_name(*id, name));
                    server.receive(*id, &buffer[..len]);
                    client.is_readable =
                        len == buffer.len() || client.is_finished || !client.stream.is_short_read_final();
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => client.is_readable = false,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::InvalidData => {
                    accept_errors.log_tls_error(&error);
                    server.disconnect(*id);
                    clients.remove(id);
                    return false;
                }
                Ok(0) | Err(_) => {
                    server.end_input(*id);
                    client.is_readable = false;
                }
            }
            client.is_readable
        });
    }

    /// Writes the replies of a client, as far as its socket accepts them.
    fn write(&mut self, id: ClientId, buffer: &mut [u8]) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        loop {
            let unread = self.server.unread(id);
            let written = match unread {
                _ if client.is_gone => Ok(unread.len()),
                [] => client.stream.flush().map(|()| 0),
                _ => client.stream.write(unread),
            };
            match written {
                Ok(0) => break,
                // The server has disconnected this client, so its unsent replies are dropped.
                Err(_) if self.server.was_aborted(id) => break,
                Ok(len) => self.server.sent(id, len),
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                // The read that follows finds the end of the input.
                Err(_) => {
                    (client.is_gone, client.is_finished) = (true, true);
                    if !std::mem::replace(&mut client.is_readable, true) {
                        self.readable.push(id);
                    }
                }
            }
        }
        if self.server.has_ended(id) {
            client.stream.close();
            let mut left = MAX_DRAINED_BYTES;
            while let Ok(len @ 1..) = client.stream.socket.read(buffer)
                && left > len
            {
                left -= len;
            }
            self.server.disconnect(id);
            self.clients.remove(&id);
        }
    }

    /// Takes the answers of the node that have arrived.
    fn poll_answers(&mut self) {
        // Cleared first: an answer that arrives from now on wakes the thread again.
        if !self.wakeup.is_notified.swap(false, Ordering::AcqRel) {
            return;
        }
        let waker = Waker::from(self.wakeup.clone());
        let mut context = Context::from_waker(&waker);
        let server = &mut self.server;
        self.job.take_if(|(number, done)| {
            done.try_recv().map(|done| server.answered(*number, Answer::Ran(done))).is_ok()
        });
        self.pending.retain_mut(|(number, pending)| match pending.as_mut().poll(&mut context) {
            Poll::Ready(answer) => {
                server.answered(*number, answer);
                false
            }
            Poll::Pending => true,
        });
    }

    /// Runs a long script on a thread of its own. The thread ends within the time limit of a script, and holds no handle of the node.
    fn run_job(&mut self, number: RequestId, job: Job) {
        let ((sender, done), wakeup) = (channel(), self.wakeup.clone());
        let run = move || {
            // The port may be closed by now.
            let _ = sender.send(catch_unwind(AssertUnwindSafe(|| Box::new(job.run()))).ok());
            wakeup.notify();
        };
        match thread::Builder::new().name("dkv-script".into()).stack_size(SCRIPT_STACK).spawn(run) {
            Ok(_) => self.job = Some((number, done)),
            Err(_) => self.server.answered(number, Answer::Ran(None)),
        }
    }

    /// Sends the next requests to the node.
    fn send_requests(&mut self) {
        let waker = Waker::from(self.wakeup.clone());
        let mut context = Context::from_waker(&waker);
        let asks = self.server.work();
        if asks.is_empty() {
            return;
        }
        let Some(node) = (self.node)() else {
            // The node has ended, so the port closes.
            self.wakeup.close();
            return;
        };
        for (number, ask) in asks {
            if let Ask::Run(job) = ask {
                self.run_job(number, *job);
                continue;
            }
            let mut pending = self.requests.send(&node, ask);
            match pending.as_mut().poll(&mut context) {
                Poll::Ready(answer) => self.server.answered(number, answer),
                Poll::Pending => self.pending.push((number, pending)),
            }
        }
    }
}

/// Refuses a client above the limit of connections. Does not block.
fn refuse(mut stream: TcpStream) {
    // Closing a connection with unread data would discard the answer. The request may not be here yet.
    let _ = stream.read(&mut [0; 4096]);
    // The client may have left.
    let _ = stream.write(b"-ERR max number of clients reached\r\n");
    let _ = stream.shutdown(Shutdown::Write);
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The thread has woken for an answer, has found the port open, and has not looked for the answer yet.
    #[test]
    fn closing_wakes_a_thread_that_has_just_woken_for_an_answer() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a free port");
        let Sockets { mut poll, listeners: _listeners, wakeup } =
            Sockets::register(listener, None).expect("descriptors");
        let mut wakes = || {
            let mut events = Events::with_capacity(4);
            poll.poll(&mut events, Some(Duration::ZERO)).expect("it does not wait");
            !events.is_empty()
        };
        wakeup.notify();
        assert!(wakes());
        wakeup.notify();
        assert!(!wakes());
        wakeup.close();
        assert!(wakes());
    }
}
