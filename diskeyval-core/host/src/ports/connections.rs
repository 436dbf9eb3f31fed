//! The accepted connections of a port that serves each of them on a thread of its own. Their number is limited, and one whose
//! client does nothing makes room for the next.

use std::io::{self, Read};
use std::net::{Shutdown, TcpStream};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Duration;

use crate::{Visitor, in_words, leaves_enough};

/// A stream that another thread can shut down.
pub(crate) trait Stream {
    fn shut_down(&self, how: Shutdown) -> io::Result<()>;
    /// Checks that file descriptors are left for what matters more.
    fn leaves_enough(&self) -> io::Result<()>;
}

impl Stream for TcpStream {
    fn shut_down(&self, how: Shutdown) -> io::Result<()> {
        self.shutdown(how)
    }

    fn leaves_enough(&self) -> io::Result<()> {
        leaves_enough(self, Visitor::Operator)
    }
}

#[cfg(unix)]
impl Stream for std::os::unix::net::UnixStream {
    fn shut_down(&self, how: Shutdown) -> io::Result<()> {
        self.shutdown(how)
    }

    fn leaves_enough(&self) -> io::Result<()> {
        leaves_enough(self, Visitor::Operator)
    }
}

/// The largest number of connections that only hold a lock, or wait for it. They keep no others out.
const MOST_WITH_LOCKS: usize = 1000;

/// The connections.
#[derive(Debug)]
pub(crate) struct Connections<S> {
    most: usize,
    open: Mutex<Open<S>>,
    changed: Condvar,
}

#[derive(Debug)]
struct Open<S> {
    /// The oldest is the first.
    places: Vec<Arc<Place<S>>>,
    with_locks: Vec<Arc<Place<S>>>,
    is_closed: bool,
}

#[derive(Debug)]
struct Place<S> {
    stream: S,
    /// A request of the client is being answered.
    is_busy: AtomicBool,
}

impl<S: Stream> Connections<S> {
    /// Creates this for so many connections at once.
    pub(crate) fn new(most: usize) -> Arc<Connections<S>> {
        let open = Mutex::new(Open { places: Vec::new(), with_locks: Vec::new(), is_closed: false });
        Arc::new(Connections { most, open, changed: Condvar::new() })
    }

    /// Answers a client on a thread of its own, or refuses it with a reason.
    ///
    /// # Errors
    /// This process has no more file descriptors or threads, so the next client would be refused, too.
    pub(crate) fn serve(
        self: &Arc<Connections<S>>,
        stream: S,
        thread: &str,
        refuse: fn(&S, &str),
        answer: impl FnOnce(&Connected<S>) + Send + 'static,
    ) -> io::Result<()>
    where
        S: Send + Sync + 'static,
    {
        if let Err(error) = stream.leaves_enough() {
            refuse(&stream, &in_words(&error));
            return Err(error);
        }
        match self.add(stream) {
            Ok(connected) => {
                thread::Builder::new().name(thread.into()).spawn(move || answer(&connected)).map(drop)
            }
            Err(stream) => {
                refuse(&stream, &format!("{} requests are being answered already", self.most));
                Ok(())
            }
        }
    }

    /// Adds a connection. It is removed when the returned value is dropped. If there are too many, the oldest one without a
    /// request is closed. If each has one, the new connection is returned as the error.
    fn add(self: &Arc<Connections<S>>, stream: S) -> Result<Connected<S>, S> {
        let mut open = self.lock();
        if open.places.len() >= self.most
            && let Some(idle) = open.places.iter().position(|place| !place.is_busy.load(Ordering::Relaxed))
        {
            // This fails if the other end is closed.
            let _ = open.places.remove(idle).stream.shut_down(Shutdown::Both);
        }
        if open.is_closed || open.places.len() >= self.most {
            return Err(stream);
        }
        let place = Arc::new(Place { stream, is_busy: AtomicBool::new(false) });
        open.places.push(place.clone());
        Ok(Connected { connections: self.clone(), place })
    }

    /// Accepts no more requests. Answers can still be sent.
    #[cfg_attr(not(unix), expect(dead_code, reason = "only the control socket ends so"))]
    pub(crate) fn close(&self) {
        let mut open = self.lock();
        open.is_closed = true;
        for place in open.places.iter().chain(&open.with_locks) {
            let _ = place.stream.shut_down(Shutdown::Read);
        }
    }

    /// Waits until all connections are closed, or the time has passed.
    #[cfg_attr(not(unix), expect(dead_code, reason = "only the control socket ends so"))]
    pub(crate) fn wait_idle(&self, span: Duration) {
        let open = self.lock();
        let _guard = self.changed.wait_timeout_while(open, span, |open| !open.places.is_empty());
    }

    fn lock(&self) -> MutexGuard<'_, Open<S>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A connection in use.
pub(crate) struct Connected<S: Stream> {
    connections: Arc<Connections<S>>,
    place: Arc<Place<S>>,
}

impl<S: Stream> Connected<S> {
    pub(crate) fn stream(&self) -> &S {
        &self.place.stream
    }

    /// Notes whether a request is being answered. Otherwise this waits for its client, and may be closed.
    pub(crate) fn set_busy(&self, is_busy: bool) {
        self.place.is_busy.store(is_busy, Ordering::Relaxed);
    }

    /// Makes room for another connection, since this one is for a lock from now on.
    #[cfg_attr(not(unix), expect(dead_code, reason = "only the control socket has locks"))]
    pub(crate) fn has_lock(&self) {
        let mut open = self.connections.lock();
        if open.with_locks.len() < MOST_WITH_LOCKS {
            open.places.retain(|place| !Arc::ptr_eq(place, &self.place));
            open.with_locks.push(self.place.clone());
        }
    }
}

/// Reads the next request. Until there is one, this connection may be closed.
impl<S: Stream> Read for &Connected<S>
where
    for<'s> &'s S: Read,
{
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.set_busy(false);
        let read = self.stream().read(buffer);
        self.set_busy(true);
        read
    }
}

impl<S: Stream> Drop for Connected<S> {
    fn drop(&mut self) {
        // The list may still have the stream, which keeps the connection open.
        let _ = self.place.stream.shut_down(Shutdown::Both);
        let mut open = self.connections.lock();
        open.places.retain(|place| !Arc::ptr_eq(place, &self.place));
        open.with_locks.retain(|place| !Arc::ptr_eq(place, &self.place));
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
        let (_client, third) = connect();
        let third = third.unwrap_or_else(|_| panic!("the idle one makes room"));
        assert_eq!(idle.read(&mut [0]).expect("closed"), 0);
        drop(second);
        third.set_busy(true);
        assert!(connect().1.is_err(), "both are being answered");
        first.set_busy(false);
        assert!(connect().1.is_ok());
    }
}
