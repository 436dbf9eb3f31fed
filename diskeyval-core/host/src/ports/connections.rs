//! The accepted connections of a port that serves each of them on a thread of its own. Their number
//! is limited, and an idle connection is closed to make room for a new one.
//!
//! A displaced connection carries out nothing more. Its refusal is thus true for every command
//! without an answer, and `ctl` can repeat even `add`.

use std::io::{self, Read};
use std::net::{Shutdown, TcpStream};
use std::sync::atomic::{AtomicU8, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::time::Duration;

use crate::error::io_error_text;
use crate::net::file_limit::{ConnectionKind, check_file_limit};
use crate::sync::lock;
use crate::threads::spawn_thread;

/// A stream that another thread can shut down.
pub(crate) trait Stream {
    /// What has to be shut down to end a read that waits. The writing side is left open if
    /// possible, for a refusal.
    const ENDS_A_READ: Shutdown;

    fn shut_down(&self, how: Shutdown) -> io::Result<()>;
    /// Checks that enough file descriptors are left for more important connections.
    fn check_file_limit(&self) -> io::Result<()>;
}

impl Stream for TcpStream {
    const ENDS_A_READ: Shutdown = Shutdown::Both;

    fn shut_down(&self, how: Shutdown) -> io::Result<()> {
        self.shutdown(how)
    }

    fn check_file_limit(&self) -> io::Result<()> {
        check_file_limit(self, ConnectionKind::Operator)
    }
}

#[cfg(unix)]
impl Stream for std::os::unix::net::UnixStream {
    const ENDS_A_READ: Shutdown = Shutdown::Read;

    fn shut_down(&self, how: Shutdown) -> io::Result<()> {
        self.shutdown(how)
    }

    fn check_file_limit(&self) -> io::Result<()> {
        check_file_limit(self, ConnectionKind::Operator)
    }
}

/// The largest number of connections that hold a lock, or wait for one or for updates. These
/// connections do not count against the limit of the port.
const MAX_WAITING: usize = 1000;

/// The open connections of a port.
#[derive(Debug)]
pub(crate) struct Connections<S> {
    max: usize,
    open: Mutex<Slots<S>>,
    changed: Condvar,
}

#[derive(Debug)]
struct Slots<S> {
    /// The oldest is the first.
    slots: Vec<Arc<Slot<S>>>,
    waiting: Vec<Arc<Slot<S>>>,
    is_closed: bool,
}

#[derive(Debug)]
struct Slot<S> {
    stream: S,
    /// One of the three values below.
    state: AtomicU8,
}

const IDLE: u8 = 0;
/// A request of the client is being answered.
const BUSY: u8 = 1;
/// Another connection has got the place. Only an idle connection is displaced, and it never becomes
/// busy again.
const DISPLACED: u8 = 2;

impl<S> Slot<S> {
    /// Changes the state, if it is `from`. Returns whether it was.
    fn change(&self, from: u8, to: u8) -> bool {
        self.state.compare_exchange(from, to, Ordering::AcqRel, Ordering::Acquire).is_ok()
    }
}

impl<S: Stream> Connections<S> {
    /// Creates an empty set for at most `max` connections.
    pub(crate) fn new(max: usize) -> Arc<Connections<S>> {
        let open = Mutex::new(Slots { slots: Vec::new(), waiting: Vec::new(), is_closed: false });
        Arc::new(Connections { max, open, changed: Condvar::new() })
    }

    /// Answers a client on a thread of its own, or refuses it with a reason.
    ///
    /// # Errors
    /// This process has no more file descriptors or threads, so the next client would be refused,
    /// too.
    pub(crate) fn serve(
        self: &Arc<Connections<S>>,
        stream: S,
        thread: &str,
        refuse: fn(&S, &str),
        answer: impl FnOnce(&Connection<S>) + Send + 'static,
    ) -> io::Result<()>
    where
        S: Send + Sync + 'static,
    {
        if let Err(error) = stream.check_file_limit() {
            refuse(&stream, &io_error_text(&error));
            return Err(error);
        }
        match self.add(stream) {
            Ok(connection) => spawn_thread(thread, move || answer(&connection)).map(drop),
            Err(stream) => {
                refuse(&stream, &format!("{} requests are being answered already", self.max));
                Ok(())
            }
        }
    }

    /// Adds a connection. It is removed when the returned value is dropped. If there are too many,
    /// the oldest one without a request is closed. If each has one, the new connection is returned
    /// as the error.
    fn add(self: &Arc<Connections<S>>, stream: S) -> Result<Connection<S>, S> {
        let mut open = self.lock();
        if open.slots.len() >= self.max
            && let Some(idle) = open.slots.iter().position(|slot| slot.change(IDLE, DISPLACED))
        {
            // This fails if the other end is closed.
            let _ = open.slots.remove(idle).stream.shut_down(S::ENDS_A_READ);
        }
        if open.is_closed || open.slots.len() >= self.max {
            return Err(stream);
        }
        let slot = Arc::new(Slot { stream, state: AtomicU8::new(IDLE) });
        open.slots.push(slot.clone());
        Ok(Connection { connections: self.clone(), slot })
    }

    /// Accepts no more requests. Answers can still be sent.
    pub(crate) fn close(&self) {
        let mut open = self.lock();
        open.is_closed = true;
        for slot in open.slots.iter().chain(&open.waiting) {
            let _ = slot.stream.shut_down(Shutdown::Read);
        }
    }

    /// Waits until all connections are closed, or the time has passed.
    pub(crate) fn wait_idle(&self, span: Duration) {
        let open = self.lock();
        let _guard = self.changed.wait_timeout_while(open, span, |open| !open.slots.is_empty());
    }

    fn lock(&self) -> MutexGuard<'_, Slots<S>> {
        lock(&self.open)
    }
}

/// A connection in use.
pub(crate) struct Connection<S: Stream> {
    connections: Arc<Connections<S>>,
    slot: Arc<Slot<S>>,
}

impl<S: Stream> Connection<S> {
    pub(crate) fn stream(&self) -> &S {
        &self.slot.stream
    }

    /// Notes whether a request is being answered. Otherwise the connection is idle, and may be
    /// closed.
    pub(crate) fn set_busy(&self, is_busy: bool) {
        let (from, to) = if is_busy { (IDLE, BUSY) } else { (BUSY, IDLE) };
        self.slot.change(from, to);
    }

    /// Returns `true` if this connection has had to make room for another.
    pub(crate) fn is_displaced(&self) -> bool {
        self.slot.state.load(Ordering::Acquire) == DISPLACED
    }

    /// Returns `true` if the port takes no more requests, and has therefore ended the input.
    pub(crate) fn is_closed(&self) -> bool {
        self.connections.lock().is_closed
    }

    /// Stops counting this connection against the limit, since it is going to wait. Returns `false`
    /// if too many do.
    pub(crate) fn set_waiting(&self) -> bool {
        let mut open = self.connections.lock();
        let Some(place) = open.slots.iter().position(|slot| Arc::ptr_eq(slot, &self.slot)) else {
            return true;
        };
        let has_room = open.waiting.len() < MAX_WAITING;
        if has_room {
            let slot = open.slots.remove(place);
            open.waiting.push(slot);
        }
        has_room
    }
}

/// Reads the next request. Until there is one, this connection may be displaced. Then the read
/// fails, whatever has arrived.
impl<S: Stream> Read for &Connection<S>
where
    for<'s> &'s S: Read,
{
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.set_busy(false);
        let read = self.stream().read(buffer);
        self.set_busy(true);
        if self.is_displaced() { Err(io::ErrorKind::ConnectionAborted.into()) } else { read }
    }
}

impl<S: Stream> Drop for Connection<S> {
    fn drop(&mut self) {
        // The list may still have the stream, which keeps the connection open.
        let _ = self.slot.stream.shut_down(Shutdown::Both);
        let mut open = self.connections.lock();
        open.slots.retain(|slot| !Arc::ptr_eq(slot, &self.slot));
        open.waiting.retain(|slot| !Arc::ptr_eq(slot, &self.slot));
        drop(open);
        self.connections.changed.notify_all();
    }
}

#[cfg(all(test, unix))]
mod tests {
    use std::os::unix::net::UnixStream;

    use super::*;

    #[test]
    fn the_oldest_connection_without_a_request_makes_room_for_another() {
        let connections = Connections::new(2);
        let connect = || {
            let (client, server) = UnixStream::pair().expect("a pair");
            (client, connections.add(server))
        };
        let (_busy, first) = connect();
        let first = first.unwrap_or_else(|_| panic!("there is room"));
        first.set_busy(true);
        let (mut idle, second) = connect();
        io::Write::write_all(&mut idle, b"a request").expect("sent");
        let (_client, third) = connect();
        let third = third.unwrap_or_else(|_| panic!("the idle one makes room"));
        let second = second.unwrap_or_else(|_| panic!("there was room"));
        assert!(
            (&second).read(&mut [0]).is_err() && second.is_displaced() && !first.is_displaced()
        );
        io::Write::write_all(&mut second.stream(), b"!").expect("it can still be refused");
        assert_eq!(idle.read(&mut [0; 2]).expect("the refusal"), 1);
        drop(second);
        third.set_busy(true);
        assert!(connect().1.is_err(), "both are being answered");
        first.set_busy(false);
        assert!(connect().1.is_ok());
    }
}
