//! All sockets of a node. Events of the operating system become inputs of the engine, and its effects
//! become bytes. This module decides nothing about the protocol and repeats nothing. Its only timers are
//! the deadlines of single sockets.
//!
//! ```text
//! accept.rs: accepted ─┐
//!                      ├─> socket.rs: handshake ─> open ─> closing ─> gone
//! dial.rs: dialled ────┘
//! ```

mod accept;
mod dial;
mod names;
#[cfg(target_os = "linux")]
mod other_poll;
mod renewal;
mod socket;
#[cfg(all(test, any(feature = "ring", feature = "aws-lc-rs")))]
mod tests;
#[cfg(target_os = "linux")]
mod timer;

use std::collections::{BTreeSet, HashMap, VecDeque};
use std::io;
#[cfg(unix)]
use std::os::fd::{AsRawFd, RawFd};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use diskeyval_core::identity::Identity;
use diskeyval_core::{CloseReason, ConnId, DialError, Input, Instant, Limits, NodeId, Origin};
use diskeyval_host::{
    BuildIdHasher, Clock, ConnectionKind, Handshakes, InboundConnections, Loopback, Rotation,
    check_file_limit, io_error_text,
};
use mio::net::TcpListener;
use mio::{Events, Interest, Poll, Token, Waker};
use tracing::{debug, warn};

use self::accept::Listener;
use self::dial::Dialling;
use self::names::Names;
use self::socket::{Incoming, Lost, Socket, Stage};
use crate::tls::{self, Context};

const WAKER: Token = Token(0);
const LISTENER: Token = Token(1);
#[cfg(target_os = "linux")]
const TIMER: Token = Token(2);
#[cfg(target_os = "linux")]
const OTHER_POLL: Token = Token(3);
const FIRST: usize = 4;

/// The largest number of events per poll.
const EVENTS: usize = 256;

/// The time that a closing connection has to deliver its remaining bytes.
const CLOSING: Duration = Duration::from_secs(1);

/// Sent bytes are reported with the next turn. Only this many start a turn of their own.
const MUCH_DRAINED: usize = 32 << 10;

pub(crate) struct Net {
    pub(crate) visitors: InboundConnections,
    /// Whether peers can connect to the address on which this node listens.
    pub(crate) loopback: Loopback,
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
    node: NodeId,
    tls: Context,
    handshake: Duration,
    listener: Listener,
    names: Names,
    rotation: Rotation,
    /// The next socket number. It is the socket's token, and its [`ConnId`] once it is open.
    next: usize,
    dials: HashMap<usize, Dialling>,
    sockets: HashMap<usize, Socket, BuildIdHasher>,
    /// Inbound connections without a certificate yet. The lowest number is the oldest.
    strangers: Handshakes,
    deadlines: BTreeSet<(Instant, usize)>,
    /// Sockets that get their deadline when the turn has read the clock.
    undated: Vec<usize>,
    /// Sockets that may have more to read than the budget of one turn.
    ready: VecDeque<usize>,
    /// Sockets with bytes to write.
    dirty: Vec<usize>,
    /// Sockets with sent bytes to report.
    drained: Vec<usize>,
    incoming: Incoming,
    /// The inputs for the engine, in order.
    pub(crate) inputs: Vec<Input>,
}

impl Net {
    /// Creates the sockets of a node, or of a client, which has no listener.
    pub(crate) fn new(
        listener: Option<std::net::TcpListener>,
        node: NodeId,
        tls: Context,
        handshake: Duration,
        limits: &Limits,
    ) -> io::Result<Net> {
        let poll = Poll::new()?;
        let waker = Arc::new(Waker::new(poll.registry(), WAKER)?);
        let mut listener = match listener {
            Some(listener) => {
                listener.set_nonblocking(true).map(|()| Some(TcpListener::from_std(listener)))?
            }
            None => None,
        };
        if let Some(listener) = &mut listener {
            poll.registry().register(listener, LISTENER, Interest::READABLE)?;
        }
        Ok(Net {
            visitors: InboundConnections::new(node.clone(), limits),
            loopback: Loopback::default(),
            names: Names::new(waker.clone(), format!("dkv-{node}-dns")),
            rotation: Rotation::new(listener.is_none()),
            listener: Listener::new(listener, node.clone()),
            #[cfg(target_os = "linux")]
            timer: timer::Timer::new(poll.registry(), TIMER)?,
            #[cfg(target_os = "linux")]
            other_poll: None,
            poll,
            events: Events::with_capacity(EVENTS),
            has_more: false,
            waker,
            node,
            tls,
            handshake,
            next: FIRST,
            dials: HashMap::new(),
            sockets: HashMap::default(),
            strangers: Handshakes::new(limits),
            deadlines: BTreeSet::new(),
            undated: Vec::new(),
            ready: VecDeque::new(),
            dirty: Vec::new(),
            drained: Vec::new(),
            incoming: Incoming::new(),
            inputs: Vec::new(),
        })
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

    /// Returns the first deadline of a socket.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        let first = self.deadlines.first().map(|(at, _)| *at);
        first.into_iter().chain(self.listener.deadline()).min()
    }

    /// Returns `true` if there is work for the next turn already.
    pub(crate) fn is_busy(&self) -> bool {
        !self.inputs.is_empty()
            || self.has_more
            || !self.ready.is_empty()
            || !self.undated.is_empty()
            || self.listener.is_busy(&self.strangers)
            || self.drained.iter().any(|id| self.sockets.get(id).is_some_and(|s| s.drained >= MUCH_DRAINED))
    }

    /// Waits for an event or the waker, for `span` at most.
    pub(crate) fn wait(&mut self, span: Option<Duration>) -> io::Result<()> {
        #[cfg(target_os = "linux")]
        let span = span.and_then(|span| self.timer.timeout(span));
        match self.poll.poll(&mut self.events, span) {
            Err(error) if error.kind() != io::ErrorKind::Interrupted => return Err(error),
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
                LISTENER => self.listener.set_readable(),
                Token(id) => {
                    if let Some(socket) = self.sockets.get_mut(&id) {
                        socket.note(event);
                        if socket.is_readable() && !socket.queued {
                            socket.queued = true;
                            self.ready.push_back(id);
                        }
                        self.dirty.push(id);
                    } else if let Some(dial) = self.dials.get_mut(&id) {
                        dial.stirred = true;
                    }
                }
            }
        }
        Ok(())
    }

    /// Reads what has arrived, up to the budget of a turn.
    pub(crate) fn collect(&mut self) {
        self.accept();
        self.go_on_dialling();
        // Sockets that are added again during this loop are read in the next turn.
        for _ in 0..self.ready.len() {
            let Some(id) = self.ready.pop_front() else { break };
            self.read(id);
        }
        // Handshakes do not depend on the engine, so their answers are sent before its turn.
        self.flush();
        for id in std::mem::take(&mut self.drained) {
            if let Some(socket) = self.sockets.get_mut(&id)
                && socket.drained > 0
                && socket.stage == Stage::Open
            {
                let bytes = std::mem::take(&mut socket.drained);
                self.inputs.push(Input::Drained { conn: conn(id), bytes });
            }
        }
    }

    /// Closes the connections whose deadline has passed.
    pub(crate) fn expire(&mut self, now: Instant) {
        for id in std::mem::take(&mut self.undated) {
            self.date(id, now);
        }
        self.listener.expire(now);
        while let Some(&(at, id)) = self.deadlines.first()
            && at <= now
        {
            self.deadlines.pop_first();
            if self.dials.contains_key(&id) {
                self.dial_is_overdue(id, now);
                continue;
            }
            let Some(socket) = self.sockets.get_mut(&id) else { continue };
            socket.deadline = None;
            match (socket.stage, socket.origin) {
                (Stage::Handshake, Origin::Dialled(dial)) => {
                    self.inputs.push(Input::DialFailed { dial, why: DialError::Silent });
                }
                (Stage::Handshake, Origin::Accepted) => {
                    self.visitors.late(socket.remote);
                }
                (Stage::Open | Stage::Closing { .. }, _) => {}
            }
            self.remove(id);
        }
    }

    /// Sends bytes on a connection, if it still exists.
    pub(crate) fn send(&mut self, to: ConnId, bytes: Bytes) {
        let id = number(to);
        if let Some(socket) = self.sockets.get_mut(&id) {
            socket.send(bytes);
            if self.dirty.last() != Some(&id) {
                self.dirty.push(id);
            }
        }
    }

    /// Closes a connection after its queued bytes were sent.
    pub(crate) fn close(&mut self, which: ConnId, why: &CloseReason) {
        let id = number(which);
        if let Some(socket) = self.sockets.get_mut(&id) {
            debug!(node = %self.node, conn = %which, remote = %socket.remote, %why, "closing a connection");
            socket.close();
            self.dirty.push(id);
            self.undated.push(id);
        }
    }

    /// Writes as much as the sockets accept.
    pub(crate) fn flush(&mut self) {
        let mut dirty = std::mem::take(&mut self.dirty);
        for id in dirty.drain(..) {
            let Some(socket) = self.sockets.get_mut(&id) else { continue };
            if !socket.wants_flush() {
                continue;
            }
            let before = socket.drained;
            let result = socket.flush();
            if before == 0 && socket.drained > 0 {
                self.drained.push(id);
            }
            match result {
                Ok(()) if socket.is_done() => self.remove(id),
                Ok(()) => {}
                Err(error) => {
                    // The peer may have sent a reason before it closed the connection.
                    let lost = socket.last_words(&mut self.incoming).unwrap_or(Lost::Io(error));
                    self.deliver(id);
                    self.lost(id, lost);
                }
            }
        }
        // Connections that were just lost write their last bytes in the next turn.
        dirty.append(&mut self.dirty);
        self.dirty = dirty;
    }

    /// Closes all connections, and waits until that is done or the time for closing is over.
    pub(crate) fn shut_down(&mut self, clock: &Clock) {
        let _ = self.listener.close(self.poll.registry());
        self.dials.clear();
        self.undated.clear();
        let ids: Vec<_> = self.sockets.keys().copied().collect();
        for &id in &ids {
            if let Some(socket) = self.sockets.get_mut(&id) {
                match socket.stage {
                    Stage::Handshake => socket.abort(),
                    Stage::Open | Stage::Closing { .. } => socket.close(),
                }
            }
        }
        self.dirty.extend(ids);
        self.flush();
        let end = clock.now() + CLOSING;
        while !self.sockets.is_empty() {
            let left = clock.until(end);
            if left.is_zero() {
                warn!(node = %self.node, connections = self.sockets.len(), "cut off while closing: the other ends did not close in time");
                break;
            }
            let span = if self.ready.is_empty() { left } else { Duration::ZERO };
            if self.wait(Some(span)).is_err() {
                break;
            }
            for _ in 0..self.ready.len() {
                let Some(id) = self.ready.pop_front() else { break };
                self.read(id);
            }
            self.flush();
        }
        self.sockets.clear();
        self.inputs.clear();
    }

    /// Reads from a socket, and passes the data to the engine.
    fn read(&mut self, id: usize) {
        let Some(socket) = self.sockets.get_mut(&id) else { return };
        socket.queued = false;
        let lost = socket.read(&mut self.incoming);
        if socket.wants_flush() {
            self.dirty.push(id);
        }
        if socket.is_readable() && lost.is_none() {
            socket.queued = true;
            self.ready.push_back(id);
        }
        if socket.stage == Stage::Handshake && !socket.session().is_handshaking() {
            self.opened(id);
        }
        self.deliver(id);
        if let Some(lost) = lost {
            self.lost(id, lost);
        }
    }

    fn enqueue(&mut self, id: usize) {
        if let Some(socket) = self.sockets.get_mut(&id)
            && !socket.queued
        {
            socket.queued = true;
            self.ready.push_back(id);
        }
    }

    /// Passes received bytes to the engine, if the connection is open.
    fn deliver(&mut self, id: usize) {
        let open = self.sockets.get(&id).is_some_and(|socket| socket.stage == Stage::Open);
        for bytes in self.incoming.received.drain(..) {
            if open {
                self.inputs.push(Input::Received { conn: conn(id), bytes });
            }
        }
    }

    /// The handshake is complete. Checks the identity in the certificate.
    fn opened(&mut self, id: usize) {
        let Some(socket) = self.sockets.get_mut(&id) else { return };
        let who = tls::identify(socket.session()).and_then(|who| {
            if socket.origin == Origin::Accepted && matches!(who, Identity::Client(_)) {
                // Members may use more of the file descriptors, and only now it is known that this is none.
                check_file_limit(&*socket.stream(), ConnectionKind::Program)
                    .map_err(|error| io_error_text(&error))?;
            }
            Ok(who)
        });
        match who {
            Ok(who) => {
                socket.stage = Stage::Open;
                let (origin, deadline) = (socket.origin, socket.deadline.take());
                self.deadlines.remove(&(deadline.unwrap_or_default(), id));
                self.strangers.end(id as u64);
                debug!(node = %self.node, conn = %conn(id), remote = %socket.remote, %who, "a connection is open");
                self.inputs.push(Input::Opened { conn: conn(id), who, origin });
            }
            Err(why) => self.refuse(id, why),
        }
    }

    /// Handles a connection that the peer or an error has ended.
    fn lost(&mut self, id: usize, lost: Lost) {
        let Some(socket) = self.sockets.get_mut(&id) else { return };
        let failed_session = matches!(lost, Lost::Tls(_));
        match socket.stage {
            Stage::Closing { .. } => return self.remove(id),
            // Load balancers check a port in this way, so it is no refusal.
            Stage::Handshake
                if socket.origin == Origin::Accepted && !failed_session && !socket.has_sent_hello() =>
            {
                return self.abort(id);
            }
            Stage::Handshake => return self.refuse(id, text_in_handshake(&lost)),
            Stage::Open => {
                self.inputs.push(Input::Closed { conn: conn(id), why: CloseReason::Broken(text(&lost)) });
            }
        }
        if failed_session {
            // The TLS alert with the reason must still reach the peer.
            socket.abort();
        } else {
            socket.hang_up();
        }
        self.dirty.push(id);
        self.undated.push(id);
    }

    /// Ends a connection that the engine does not know yet.
    fn refuse(&mut self, id: usize, why: String) {
        let Some(socket) = self.sockets.get_mut(&id) else { return };
        match socket.origin {
            Origin::Dialled(dial) => {
                self.inputs.push(Input::DialFailed { dial, why: DialError::Tls(why) });
            }
            Origin::Accepted => self.visitors.refused(socket.remote.ip(), why),
        }
        self.abort(id);
    }

    /// Begins to close a connection that the engine does not know.
    fn abort(&mut self, id: usize) {
        let Some(socket) = self.sockets.get_mut(&id) else { return };
        socket.abort();
        self.dirty.push(id);
        self.undated.push(id);
    }

    /// Sets the deadline for the current stage of a socket, and starts the next address of a dial.
    fn date(&mut self, id: usize, now: Instant) {
        self.try_next(id, now);
        let Some(socket) = self.sockets.get_mut(&id) else { return };
        let deadline = match socket.stage {
            Stage::Handshake => Some(now + self.handshake),
            Stage::Open => None,
            Stage::Closing { .. } => Some(now + CLOSING),
        };
        let former = std::mem::replace(&mut socket.deadline, deadline);
        if let Some(former) = former {
            self.deadlines.remove(&(former, id));
        }
        if let Some(deadline) = deadline {
            self.deadlines.insert((deadline, id));
        }
    }

    fn remove(&mut self, id: usize) {
        self.strangers.end(id as u64);
        if let Some(mut socket) = self.sockets.remove(&id) {
            if let Some(deadline) = socket.deadline {
                self.deadlines.remove(&(deadline, id));
            }
            // Closing a socket does not remove it at once on every system.
            let _ = self.poll.registry().deregister(socket.stream());
        }
    }

    fn next_id(&mut self) -> usize {
        let id = self.next;
        self.next += 1;
        id
    }
}

fn conn(id: usize) -> ConnId {
    ConnId(id as u64)
}

/// Returns the socket number. An invalid id matches no socket.
fn number(conn: ConnId) -> usize {
    usize::try_from(conn.0).unwrap_or(0)
}

fn text(lost: &Lost) -> String {
    match lost {
        Lost::Finished => "the other end closed it".into(),
        Lost::CutOff => "the other end is gone without a word".into(),
        Lost::Io(error) => error.to_string(),
        Lost::Tls(error) => tls::explain(error),
    }
}

fn text_in_handshake(lost: &Lost) -> String {
    match lost {
        Lost::Finished | Lost::CutOff => "the other end hung up during the handshake".into(),
        Lost::Io(error) => format!("the connection broke during the handshake: {error}"),
        Lost::Tls(error) => tls::explain(error),
    }
}
