//! All sockets of a node. Events of the operating system become reports for the driver, and its
//! calls become bytes. This module decides nothing, and has no timeouts.

#[cfg(target_os = "linux")]
mod other_poll;
mod socket;
#[cfg(all(test, any(feature = "ring", feature = "aws-lc-rs")))]
mod tests;
#[cfg(target_os = "linux")]
mod timer;

use std::collections::{HashMap, VecDeque};
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
#[cfg(unix)]
use std::os::fd::{AsRawFd, RawFd};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::ConnId;
use diskeyval_core::host::adapter::{Io, Report};
use diskeyval_core::tls::{self, Policy};
use diskeyval_host::BuildIdHasher;
use diskeyval_host::log_guarded;
use mio::net::{TcpListener, TcpStream};
use mio::{Events, Interest, Poll, Token, Waker};
use rustls::{ClientConfig, ClientConnection, Connection, ServerConnection};

use self::socket::{Incoming, Lost, Socket, Stage};

// The token of a connection is its number.
const WAKER: Token = Token(usize::MAX - 1);
const LISTENER: Token = Token(usize::MAX - 2);
#[cfg(target_os = "linux")]
const TIMER: Token = Token(usize::MAX - 3);
#[cfg(target_os = "linux")]
const OTHER_POLL: Token = Token(usize::MAX - 4);

/// The largest number of events per poll.
const EVENTS: usize = 256;

/// Sent bytes are reported with the next turn. Only this many start a turn of their own.
const MUCH_DRAINED: usize = 32 << 10;

pub(crate) struct Net {
    poll: Poll,
    #[cfg(target_os = "linux")]
    timer: timer::Timer,
    /// The poll whose events end a wait, too.
    #[cfg(target_os = "linux")]
    other_poll: Option<mio::Registry>,
    events: Events,
    /// The last poll may have had more events than `EVENTS`.
    has_more: bool,
    waker: Arc<Waker>,
    listener: Option<TcpListener>,
    /// Connections may be waiting. A readiness event sets this, and `WouldBlock` clears it.
    may_accept: bool,
    /// Outbound sockets that are not connected yet. A session costs a key pair, so only a connected
    /// socket gets one.
    connecting: HashMap<ConnId, (TcpStream, Arc<ClientConfig>), BuildIdHasher>,
    sockets: HashMap<ConnId, Socket, BuildIdHasher>,
    /// Sockets with an event, or with more to read than the budget of one turn.
    ready: VecDeque<ConnId>,
    /// Sockets with bytes to write.
    dirty: VecDeque<ConnId>,
    /// Sockets with sent bytes to report.
    drained: Vec<ConnId>,
    incoming: Incoming,
    reports: Vec<Report>,
}

impl Net {
    pub(crate) fn new() -> io::Result<Net> {
        let poll = Poll::new()?;
        Ok(Net {
            waker: Arc::new(Waker::new(poll.registry(), WAKER)?),
            #[cfg(target_os = "linux")]
            timer: timer::Timer::new(poll.registry(), TIMER)?,
            #[cfg(target_os = "linux")]
            other_poll: None,
            poll,
            events: Events::with_capacity(EVENTS),
            has_more: false,
            listener: None,
            may_accept: true,
            connecting: HashMap::default(),
            sockets: HashMap::default(),
            ready: VecDeque::new(),
            dirty: VecDeque::new(),
            drained: Vec::new(),
            incoming: Incoming::new(),
            reports: Vec::new(),
        })
    }

    /// Accepts connections from now on. A client never does.
    pub(crate) fn listen(&mut self, listener: std::net::TcpListener) -> io::Result<()> {
        listener.set_nonblocking(true)?;
        let listener = self.listener.insert(TcpListener::from_std(listener));
        self.poll.registry().register(listener, LISTENER, Interest::READABLE)
    }

    /// Returns the waker that ends a wait from another thread.
    pub(crate) fn waker(&self) -> Arc<Waker> {
        self.waker.clone()
    }

    /// Returns a descriptor that becomes readable on events and when the waker is used.
    #[cfg(unix)]
    pub(crate) fn as_raw_fd(&self) -> RawFd {
        self.poll.as_raw_fd()
    }

    /// Returns `true` if there is work for the next turn already.
    pub(crate) fn is_busy(&self) -> bool {
        !self.reports.is_empty()
            || self.has_more
            || !self.ready.is_empty()
            || self
                .drained
                .iter()
                .any(|conn| self.sockets.get(conn).is_some_and(|s| s.drained >= MUCH_DRAINED))
    }

    /// Waits for an event or the waker, for `span` at most.
    pub(crate) fn wait(&mut self, span: Option<Duration>) -> io::Result<()> {
        #[cfg(target_os = "linux")]
        let span = span.and_then(|span| self.timer.timeout(span));
        match self.poll.poll(&mut self.events, span) {
            Err(error) if error.kind() != ErrorKind::Interrupted => return Err(error),
            _ => {}
        }
        self.has_more = self.events.iter().count() == EVENTS;
        for event in &self.events {
            match event.token() {
                WAKER => {}
                #[cfg(target_os = "linux")]
                TIMER => self.timer.fired(),
                #[cfg(target_os = "linux")]
                OTHER_POLL => {}
                LISTENER => self.may_accept = true,
                Token(number) => {
                    let conn = ConnId(number as u64);
                    let Some(socket) = self.sockets.get_mut(&conn) else {
                        self.ready.push_back(conn);
                        continue;
                    };
                    socket.note(event);
                    if socket.is_readable() && !socket.queued {
                        socket.queued = true;
                        self.ready.push_back(conn);
                    }
                    self.dirty.push_back(conn);
                }
            }
        }
        Ok(())
    }

    fn watch(&self, conn: ConnId, mut stream: TcpStream) -> io::Result<TcpStream> {
        let token = Token(usize::try_from(conn.0).map_err(io::Error::other)?);
        self.poll.registry().register(
            &mut stream,
            token,
            Interest::READABLE | Interest::WRITABLE,
        )?;
        Ok(stream)
    }

    /// Checks the result of a connection attempt after an event.
    fn check_attempt(&mut self, conn: ConnId) {
        let Some((stream, _)) = self.connecting.get(&conn) else { return };
        match (stream.take_error(), stream.peer_addr()) {
            // A spurious event: the attempt is still in progress.
            (Ok(None), Err(error)) if error.kind() == ErrorKind::NotConnected => {}
            (Ok(Some(error)) | Err(error), _) | (Ok(None), Err(error)) => self.fail(conn, error),
            (Ok(None), Ok(_)) => {
                let Some((stream, config)) = self.connecting.remove(&conn) else { return };
                self.reports.push(Report::handshaking(conn));
                let session =
                    ClientConnection::new(config, tls::server_name()).map(Connection::from);
                self.begin(conn, stream, session, Stage::Handshake);
            }
        }
    }

    /// Begins the TLS handshake on a socket that the poll watches.
    fn begin(
        &mut self,
        conn: ConnId,
        stream: TcpStream,
        session: Result<Connection, rustls::Error>,
        stage: Stage,
    ) {
        // Without this, small frames would wait for the acknowledgement of earlier ones.
        let _ = stream.set_nodelay(true);
        match session {
            Ok(session) => {
                self.sockets.insert(conn, Socket::new(stream, session, stage));
                self.ready.push_back(conn);
                self.dirty.push_back(conn);
            }
            Err(error) => self.fail(conn, io::Error::other(error)),
        }
    }

    /// Reports a connection that has failed before it had a session.
    fn fail(&mut self, conn: ConnId, error: io::Error) {
        self.reports.extend([Report::ended(conn, Err(error)), Report::gone(conn)]);
    }

    /// Reads from a socket, and reports what has arrived.
    fn read(&mut self, conn: ConnId) {
        let Some(socket) = self.sockets.get_mut(&conn) else { return self.check_attempt(conn) };
        let lost = socket.read(&mut self.incoming);
        if socket.wants_flush() {
            self.dirty.push_back(conn);
        }
        socket.queued = socket.is_readable() && lost.is_none();
        if socket.queued {
            self.ready.push_back(conn);
        }
        if socket.stage == Stage::Accepted && socket.session().negotiated_cipher_suite().is_some() {
            socket.stage = Stage::Handshake;
            self.reports.push(Report::handshaking(conn));
        }
        if socket.stage == Stage::Handshake && !socket.session().is_handshaking() {
            socket.stage = Stage::Open;
            self.reports.push(Report::secured(conn, socket.session()));
        }
        self.deliver(conn, lost);
    }

    /// Reports the bytes of a read, and the end of the connection, if the read has found that.
    fn deliver(&mut self, conn: ConnId, lost: Option<Lost>) {
        for bytes in self.incoming.received.drain(..) {
            self.reports.push(Report::received(conn, bytes));
        }
        let Some((lost, socket)) = lost.and_then(|lost| Some((lost, self.sockets.get_mut(&conn)?)))
        else {
            return;
        };
        match (socket.stage, &lost) {
            (Stage::Closing { .. }, _) => return self.forget(conn),
            // The TLS alert with the reason must still reach the peer.
            (Stage::Accepted | Stage::Handshake, _) | (_, Lost::Tls(_)) => socket.abort(),
            (Stage::Open, _) => socket.hang_up(),
        }
        self.reports.push(Report::ended(conn, lost.into()));
        self.dirty.push_back(conn);
    }

    /// Drops a socket that has nothing more to send or to receive.
    fn forget(&mut self, conn: ConnId) {
        self.remove(conn);
        self.reports.push(Report::gone(conn));
    }
}

impl Io for Net {
    fn collect(&mut self, reports: &mut Vec<Report>) {
        // Sockets that are added again during this loop are read in the next turn.
        for _ in 0..self.ready.len() {
            let Some(conn) = self.ready.pop_front() else { break };
            self.read(conn);
        }
        // Handshakes do not depend on the engine, so their answers are sent before its turn.
        self.flush();
        reports.append(&mut self.reports);
        for conn in self.drained.drain(..) {
            if let Some(socket) = self.sockets.get_mut(&conn) {
                reports.push(Report::drained(conn, std::mem::take(&mut socket.drained)));
            }
        }
    }

    fn accept(&mut self) -> Option<io::Result<(std::net::TcpStream, SocketAddr)>> {
        let accepted = self.listener.as_ref().filter(|_| self.may_accept)?.accept();
        self.may_accept =
            !accepted.as_ref().is_err_and(|error| error.kind() == ErrorKind::WouldBlock);
        self.may_accept.then(|| accepted.map(|(stream, remote)| (stream.into(), remote)))
    }

    fn serve(&mut self, conn: ConnId, stream: std::net::TcpStream, tls: &Policy) {
        match self.watch(conn, TcpStream::from_std(stream)) {
            Ok(stream) => {
                let session = ServerConnection::new(tls.server_config()).map(Connection::from);
                self.begin(conn, stream, session, Stage::Accepted);
            }
            Err(error) => {
                log_guarded(
                    || tracing::warn!(%error, "a connection was dropped: it cannot be watched"),
                );
                self.fail(conn, error);
            }
        }
    }

    fn connect(&mut self, conn: ConnId, to: SocketAddr, tls: &Policy) {
        match TcpStream::connect(to).and_then(|stream| self.watch(conn, stream)) {
            Ok(stream) => drop(self.connecting.insert(conn, (stream, tls.client_config()))),
            Err(error) => self.fail(conn, error),
        }
    }

    fn send(&mut self, conn: ConnId, bytes: Bytes) {
        if let Some(socket) = self.sockets.get_mut(&conn) {
            socket.send(bytes);
            if self.dirty.back() != Some(&conn) {
                self.dirty.push_back(conn);
            }
        }
    }

    fn close(&mut self, conn: ConnId) {
        if let Some(socket) = self.sockets.get_mut(&conn) {
            socket.close();
            self.dirty.push_back(conn);
        }
    }

    fn remove(&mut self, conn: ConnId) {
        let stream = self.sockets.remove(&conn).map(Socket::into_stream);
        if let Some(mut stream) = stream.or_else(|| Some(self.connecting.remove(&conn)?.0)) {
            // Closing a socket does not remove it at once on every system.
            let _ = self.poll.registry().deregister(&mut stream);
        }
    }

    fn close_listener(&mut self) {
        if let Some(mut listener) = self.listener.take() {
            let _ = self.poll.registry().deregister(&mut listener);
        }
    }

    /// Writes as much as the sockets accept.
    fn flush(&mut self) {
        // A connection that is lost meanwhile is added again, and writes its last bytes.
        while let Some(conn) = self.dirty.pop_front() {
            let Some(socket) = self.sockets.get_mut(&conn).filter(|socket| socket.wants_flush())
            else {
                continue;
            };
            let before = socket.drained;
            let result = socket.flush();
            if before == 0 && socket.drained > 0 {
                self.drained.push(conn);
            }
            match result {
                Ok(()) if socket.is_done() => self.forget(conn),
                Ok(()) => {}
                Err(error) => {
                    // The peer may have sent a reason before it closed the connection.
                    let lost = socket.last_words(&mut self.incoming).unwrap_or(Lost::Io(error));
                    self.deliver(conn, Some(lost));
                }
            }
        }
    }
}
