//! The sockets of the clients, and the thread that serves them.

use std::collections::HashMap;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::net::Shutdown;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{Receiver, channel};
use std::sync::{Arc, Mutex, Weak};
use std::task::{Context, Poll, Wake, Waker};
use std::thread;
use std::time::Duration;

use diskeyval_proto::Instant;
use diskeyval_proto::internal::{BuildIdHasher, Latencies};
use diskeyval_redis::{
    Answer, Ask, ClientId, Endpoints, Job, JobResult, RequestId, SCRIPT_STACK, Server,
};
use mio::event::Event;
use mio::net::{TcpListener, TcpStream};
use mio::{Interest, Registry, Token};
use rustls::server::danger::ClientCertVerifier;
use rustls::{ServerConfig, ServerConnection};

use super::credentials::Credentials;
use super::node::{Pending, send};
use super::stream::Stream;
use super::wait::PortWait;
use super::wakeup::Wakeup;
use crate::api::handle::Handle;
use crate::clock::{Clock, since_1970};
use crate::error::io_error_text;
use crate::log::{self, warn};
use crate::net::file_limit::{ConnectionKind, check_file_limit};
use crate::net::inbound::AcceptErrors;
use crate::sync::lock;
use crate::troubles::{Trouble, Troubles};

/// Both listeners have this token.
const LISTENER: Token = Token(0);
const WAKER: Token = Token(1);

/// The token of the first client. Each has its own.
const FIRST_CLIENT: u64 = 2;

/// The largest number of clients, as in Redis.
const MAX_CLIENTS: usize = 10_000;

/// Enough for the events of all clients. Busy clients never run out of events.
const MAX_POLLS_AFTER_PAUSE: usize = 32;

/// How many bytes are read at once.
const READ_BYTES: usize = 64 << 10;

/// After an error, the next connection is accepted with this delay.
const ACCEPT_RETRY_PAUSE: Duration = Duration::from_millis(100);

/// How many bytes are read and discarded before a connection is closed. With unread input, the
/// close would discard the last reply.
const MAX_DRAINED_BYTES: usize = 1 << 20;

/// The node's thread sends a reply of at most so many bytes itself.
const MAX_DIRECT_REPLY: usize = 4 << 10;

/// After so many bytes for one client, the others get their turn.
const MAX_WRITTEN: usize = 8 << 20;

struct Client {
    stream: Stream,
    /// Whether the client is in `Listener::readable`.
    is_readable: bool,
    /// Whether the client has closed its side. The poll reports that only once.
    is_finished: bool,
    /// Whether a write has failed. The requests that have arrived are still carried out, and their
    /// replies are dropped.
    is_gone: bool,
}

/// The state of the thread. The thread holds its lock unless it waits.
struct Listener {
    itself: Weak<Mutex<Listener>>,
    listeners: Vec<TcpListener>,
    server: Server,
    wakeup: Arc<Wakeup>,
    clients: HashMap<ClientId, Client, BuildIdHasher>,
    /// The clients that may have sent something.
    readable: Vec<ClientId>,
    /// The clients that may have something to read.
    writable: Vec<ClientId>,
    next: u64,
    pending: Vec<(RequestId, Pending)>,
    tls: Option<Arc<ServerConfig>>,
    /// The CA that has verified the open connections.
    client_ca: Option<Arc<dyn ClientCertVerifier>>,
    /// The long request that is running. Its thread sends the result, and then wakes this thread.
    job: Option<(RequestId, Receiver<Option<Box<JobResult>>>)>,
    clock: Clock,
    /// The latencies and the number of clients, for the status of the node.
    load: Arc<Mutex<(Latencies, usize)>>,
    accept_errors: AcceptErrors,
    /// When to accept again after an error.
    accept_at: Option<Instant>,
}

/// The listeners of the Redis port and of the sentinel port, with the poll and the waker of their
/// thread.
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
        let wakeup = Wakeup::new(mio::Waker::new(poll.registry(), WAKER)?);
        Ok(Sockets { poll, listeners, wakeup: Arc::new(wakeup) })
    }
}

/// The waker of a single write. The node's thread sends the reply, so that the client does not wait
/// until another thread has woken.
struct DirectReply {
    request: RequestId,
    listener: Weak<Mutex<Listener>>,
    wakeup: Arc<Wakeup>,
}

impl Wake for DirectReply {
    fn wake(self: Arc<Self>) {
        // The node's thread never waits for the lock: a slow command must not delay heartbeats.
        if let Some(listener) = self.listener.upgrade()
            && let Ok(mut listener) = listener.try_lock()
        {
            listener.reply_directly(self.request);
        }
        self.wakeup.notify();
    }
}

/// Serves clients until the port is closed.
pub(super) fn serve(
    Sockets { poll, listeners, wakeup }: Sockets,
    server: Server,
    accept_errors: AcceptErrors,
    node: &Handle,
    mut wait_for_events: impl FnMut(&mut PortWait) -> io::Result<()>,
) {
    let listener = Listener::new(listeners, wakeup.clone(), server, accept_errors);
    let (shared, weak) = (node.shared(), Arc::downgrade(&listener));
    lock(&listener).accept_errors.count_in(shared.inbox.troubles.clone());
    lock(&listener).load = shared.inbox.redis_load.clone();
    shared.redis_callers.get_or_init(|| {
        Box::new(move || {
            weak.upgrade().map(|listener| lock(&listener).server.callers()).unwrap_or_default()
        })
    });
    let (mut wait, mut buffer) = (PortWait::new(poll, wakeup.clone()), vec![0; READ_BYTES]);
    report_early_end(&shared.inbox.troubles, || {
        loop {
            wait_for_events(&mut wait)?;
            if wakeup.is_closed() {
                return Ok(());
            }
            lock(&listener).turn(&mut wait, &mut buffer, node);
        }
    });
    // The node's thread may hold the last reference, and the sockets must be closed when this
    // thread ends.
    let mut listener = lock(&listener);
    listener.listeners.clear();
    listener.clients.clear();
}

/// Runs the loop of the thread. If that fails or panics, the node has a problem from then on.
fn report_early_end(troubles: &Troubles, serve: impl FnOnce() -> io::Result<()>) {
    let why = match catch_unwind(AssertUnwindSafe(serve)) {
        Ok(Ok(())) => return,
        Ok(Err(error)) => io_error_text(&error),
        Err(panic) => {
            format!("this program has a bug: {}", crate::disk::worker::panic_message(&*panic))
        }
    };
    warn!(target: log::REDIS, "Redis clients are not served any more: {why}");
    troubles.set(
        Trouble::RedisThread,
        Some(format!("Redis clients are not served any more ({why}): restart this node")),
    );
}

impl Listener {
    fn new(
        listeners: Vec<TcpListener>,
        wakeup: Arc<Wakeup>,
        mut server: Server,
        accept_errors: AcceptErrors,
    ) -> Arc<Mutex<Listener>> {
        let clock = Clock::new();
        let same = clock.clone();
        server.measure_by(diskeyval_redis::Clock(Arc::new(move || same.now())));
        Arc::new_cyclic(|itself| {
            Mutex::new(Listener {
                itself: itself.clone(),
                listeners,
                server,
                wakeup,
                clients: HashMap::default(),
                readable: Vec::new(),
                writable: Vec::new(),
                next: FIRST_CLIENT,
                pending: Vec::new(),
                tls: None,
                client_ca: None,
                job: None,
                clock,
                load: Arc::default(),
                accept_errors,
                accept_at: None,
            })
        })
    }

    /// Handles the events of one poll, and prepares the next wait.
    fn turn(&mut self, wait: &mut PortWait, buffer: &mut [u8], node: &Handle) {
        if let Some(credentials) = self.wakeup.take_credentials() {
            self.use_credentials(credentials, buffer);
        }
        let now = self.clock.now();
        self.server.set_time(now, since_1970());
        if wait.events.iter().any(|event| event.token() == LISTENER) {
            self.stop_listening_if_node_ends(node);
        }
        self.note_events(wait, now);
        if self.server.was_paused() {
            self.drop_departed(wait, buffer, now);
        }
        wait.clients = self.readable.len();
        self.read(buffer);
        self.poll_answers();
        wait.requests = self.send_requests(node);
        self.server.end_measurements(&mut lock(&self.load).0, true);
        self.writable.extend(self.server.take_answered());
        self.writable.sort_unstable();
        self.writable.dedup();
        // Writing may unblock further requests of a client. They run in the next turn, after other
        // clients were read.
        for id in std::mem::take(&mut self.writable) {
            if self.write(id) && self.server.has_ended(id) {
                self.stop_listening_if_node_ends(node);
                self.close(id, buffer);
            }
        }
        lock(&self.load).1 = self.clients.len();
        (wait.connections, wait.timeout) = (self.clients.len(), self.timeout());
    }

    /// Uses other users and certificates from now on. If the CA for clients has changed, closes the
    /// connections that it refuses.
    fn use_credentials(
        &mut self,
        Credentials { users, tls, client_ca }: Credentials,
        buffer: &mut [u8],
    ) {
        self.server.set_users(users);
        self.tls = tls;
        let previous = std::mem::replace(&mut self.client_ca, client_ca.clone());
        let Some(ca) = client_ca else { return };
        if previous.is_some_and(|previous| Arc::ptr_eq(&previous, &ca)) {
            return;
        }
        let mut refused = Vec::new();
        for (id, client) in &mut self.clients {
            if let Err(error) = client.stream.verify_again(ca.clone()) {
                self.accept_errors.tls_failed(&error);
                refused.push(*id);
            }
        }
        for id in refused {
            self.close(id, buffer);
        }
    }

    /// Closes the listeners once the node refuses all calls. Libraries try again after a refused
    /// connection, but not after a refused call. So this comes before a client is accepted, and
    /// before one is disconnected.
    fn stop_listening_if_node_ends(&mut self, node: &Handle) {
        if node.shared().inbox.is_stopping() {
            self.listeners.clear();
        }
    }

    /// Notes the events of the last poll, and accepts new clients.
    fn note_events(&mut self, wait: &PortWait, now: Instant) {
        for event in &wait.events {
            match event.token() {
                LISTENER => self.accept_at = Some(now),
                WAKER => {}
                Token(id) => self.note_event(ClientId(id as u64), event),
            }
        }
        if self.accept_at.is_some_and(|at| at <= now) {
            self.accept_at = None;
            (0..self.listeners.len()).for_each(|which| self.accept(which, wait.registry()));
        }
    }

    /// After a long pause, drops the requests of the clients that have left. Those clients may have
    /// repeated them at another node.
    ///
    /// A poll that the pause has interrupted has no events, and only a later poll reports that an
    /// accepted client has left.
    #[cold]
    fn drop_departed(&mut self, wait: &mut PortWait, buffer: &mut [u8], now: Instant) {
        for _ in 0..MAX_POLLS_AFTER_PAUSE {
            if !wait.take_events().unwrap_or(false) {
                break;
            }
            self.note_events(wait, now);
        }
        let departed: Vec<ClientId> = self
            .clients
            .iter()
            .filter(|(_, client)| client.is_finished)
            .map(|(id, _)| *id)
            .collect();
        departed.into_iter().for_each(|id| self.close(id, buffer));
    }

    /// Returns how long the thread may wait for events.
    fn timeout(&self) -> Option<Duration> {
        if self.has_input() || self.server.has_work() {
            return Some(Duration::ZERO);
        }
        self.accept_at
            .into_iter()
            .chain(self.server.wakes_at())
            .min()
            .map(|at| self.clock.until(at))
    }

    fn note_event(&mut self, id: ClientId, event: &Event) {
        let Some(client) = self.clients.get_mut(&id) else { return };
        client.is_finished |= event.is_read_closed() || event.is_error();
        // A handshake reads on only when it has written its part.
        let can_read = event.is_readable() || !client.stream.is_short_read_final();
        if (can_read || client.is_finished) && !client.is_readable {
            client.is_readable = true;
            self.readable.push(id);
        }
        if event.is_writable() {
            self.writable.push(id);
        }
    }

    /// Returns whether a client has sent something that can be read now.
    fn has_input(&self) -> bool {
        self.readable.iter().any(|id| self.server.wants_input(*id))
    }

    /// Accepts the clients of the Redis port (0), or of the sentinel port (1).
    fn accept(&mut self, which: usize, registry: &Registry) {
        loop {
            let (mut stream, address) = match self.listeners[which].accept() {
                Ok(accepted) => accepted,
                Err(error) if error.kind() == ErrorKind::WouldBlock => return,
                Err(error)
                    if matches!(
                        error.kind(),
                        ErrorKind::Interrupted | ErrorKind::ConnectionAborted
                    ) =>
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
                self.accept_errors.turned_away(&error);
                refuse(stream);
                continue;
            }
            let id = ClientId(self.next);
            let token = Token(usize::try_from(id.0).unwrap_or(usize::MAX));
            let interest = Interest::READABLE | Interest::WRITABLE;
            let registered = registry.register(&mut stream, token, interest);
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
                Endpoints {
                    client: address.to_string(),
                    local: local.to_string(),
                    is_sentinel: which == 1,
                },
            );
            self.clients.insert(
                id,
                Client { stream, is_readable: true, is_finished: false, is_gone: false },
            );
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
                    client.is_readable = len == buffer.len()
                        || client.is_finished
                        || !client.stream.is_short_read_final();
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => client.is_readable = false,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) if error.kind() == ErrorKind::InvalidData => {
                    accept_errors.tls_failed(&error);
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

    /// Writes the replies of a client, as far as its socket accepts them. Returns `false` if it has
    /// to wait for the socket, or for the next turn.
    fn write(&mut self, id: ClientId) -> bool {
        let Some(client) = self.clients.get_mut(&id) else { return true };
        let mut sent = 0;
        loop {
            if sent >= MAX_WRITTEN {
                // The server has work after `sent`, so the thread does not wait.
                self.writable.push(id);
                return false;
            }
            let unread = self.server.unread(id);
            let written = match unread {
                _ if client.is_gone => Ok(unread.len()),
                [] => client.stream.flush().map(|()| 0),
                _ => client.stream.write(unread),
            };
            match written {
                Ok(0) => return true,
                // The server has disconnected this client, so its unsent replies are dropped.
                Err(_) if self.server.was_aborted(id) => return true,
                Ok(len) => {
                    sent += len;
                    self.server.sent(id, len);
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => return false,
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
    }

    fn close(&mut self, id: ClientId, buffer: &mut [u8]) {
        let Some(mut client) = self.clients.remove(&id) else { return };
        client.stream.close();
        let mut left = MAX_DRAINED_BYTES;
        while let Ok(len @ 1..) = client.stream.socket.read(buffer)
            && left > len
        {
            left -= len;
        }
        self.server.disconnect(id);
    }

    /// Takes the result of a batch and sends a short reply. Runs on the node's thread, and so
    /// carries out no request.
    fn reply_directly(&mut self, request: RequestId) {
        let Some(at) = self.pending.iter().position(|(number, _)| *number == request) else {
            return;
        };
        let waker = Waker::from(self.wakeup.clone());
        let Poll::Ready(answer) =
            self.pending[at].1.as_mut().poll(&mut Context::from_waker(&waker))
        else {
            return;
        };
        drop(self.pending.remove(at));
        self.server.answered(request, answer);
        self.server.end_measurements(&mut lock(&self.load).0, false);
        let answered = self.server.take_answered();
        if let [id] = answered[..]
            && self.server.unread(id).len() <= MAX_DIRECT_REPLY
        {
            self.write(id);
        }
        self.writable.extend(answered);
    }

    /// Takes the answers of the node that have arrived.
    fn poll_answers(&mut self) {
        if !self.wakeup.take_notification() {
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

    /// Runs a long request on a thread of its own. The thread ends within the time limit of such a
    /// request, and holds no handle of the node.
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

    /// Sends the next requests to the node. Returns how many wait for its driver.
    fn send_requests(&mut self, node: &Handle) -> usize {
        let asks = self.server.work();
        let mut waiting = 0;
        // The writes of a busy key have a batch each, and the node's thread has no time to reply to
        // them all.
        let is_single = asks.iter().filter(|(_, ask)| matches!(ask, Ask::Batch(_))).count() == 1;
        for (number, ask) in asks {
            if let Ask::Run(job) = ask {
                self.run_job(number, *job);
                continue;
            }
            let waker = match &ask {
                Ask::Batch(batch) if is_single && batch.len() == 1 => {
                    let (listener, wakeup) = (self.itself.clone(), self.wakeup.clone());
                    Waker::from(Arc::new(DirectReply { request: number, listener, wakeup }))
                }
                _ => Waker::from(self.wakeup.clone()),
            };
            let requests = match &ask {
                Ask::Batch(batch) => batch.len(),
                Ask::Chain(links) => links.len(),
                _ => 1,
            };
            let mut pending = send(node, number, ask);
            match pending.as_mut().poll(&mut Context::from_waker(&waker)) {
                Poll::Ready(answer) => self.server.answered(number, answer),
                Poll::Pending => {
                    waiting += requests;
                    self.pending.push((number, pending));
                }
            }
        }
        waiting
    }
}

/// Refuses a client above the limit of connections. Does not block.
fn refuse(mut stream: TcpStream) {
    // Closing a connection with unread data would discard the answer. The request may not be here
    // yet.
    let _ = stream.read(&mut [0; 4096]);
    // The client may have left.
    let _ = stream.write(b"-ERR max number of clients reached\r\n");
    let _ = stream.shutdown(Shutdown::Write);
}

#[cfg(test)]
mod tests;
