//! An open connection: one task that owns the stream and handles both directions.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::io::{self, IoSlice, Read};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use async_rustls::TlsStream;
use bytes::{Buf, Bytes};
use diskeyval_core::ConnId;
use diskeyval_core::host::adapter::Report;
use futures_lite::{AsyncRead, AsyncWrite};
use smol::Async;

use super::inbound::Inbound;
use super::shared::{ConnectionQueue, Mail};
use super::socket::Socket;

/// The largest number of received bytes that wait for the driver, so that a busy connection neither
/// delays the others nor fills the memory.
const READ_BUDGET: usize = 256 << 10;

/// The size of one read: the largest plaintext of a TLS record.
const RECORD: usize = 16 << 10;

/// The largest number of queued pieces that are encrypted together. Small frames share a TLS
/// record.
const MAX_PIECES: usize = 64;

/// Sent bytes are reported with the next turn. Only this many start a turn of their own.
const MUCH_DRAINED: usize = 32 << 10;

pub(super) struct Link {
    conn: ConnId,
    stream: TlsStream<Socket>,
    /// The same socket, to ask for its readiness.
    socket: Arc<Async<std::net::TcpStream>>,
    queue: Arc<ConnectionQueue>,
    mail: Arc<Mail>,
    /// Plaintext to send. It is encrypted only as fast as the socket accepts it, so that rustls
    /// buffers little.
    outgoing: VecDeque<Bytes>,
    /// Bytes that are encrypted and not completely written yet.
    sealed: usize,
    /// Bytes that were written since a report last started a turn.
    drained: usize,
    /// The received bytes that wait for the driver, and the number of the collection that takes
    /// them.
    uncollected: usize,
    collection: u64,
    /// The buffer for plaintext.
    scratch: Box<[u8]>,
    /// Whether the socket may be readable. An unnecessary read costs a system call, and mostly the
    /// driver has woken the task.
    inbound: Inbound,
    /// This end is closed.
    shut: bool,
}

impl Link {
    pub(super) fn new(
        conn: ConnId,
        stream: TlsStream<Socket>,
        queue: Arc<ConnectionQueue>,
        mail: Arc<Mail>,
    ) -> Link {
        let socket = stream.get_ref().0.source().clone();
        Link {
            conn,
            stream,
            socket,
            queue,
            mail,
            outgoing: VecDeque::new(),
            sealed: 0,
            drained: 0,
            uncollected: 0,
            collection: 0,
            scratch: vec![0; RECORD].into(),
            inbound: Inbound::default(),
            shut: false,
        }
    }

    /// The main loop of the task. It ends when both ends have closed.
    pub(super) async fn run(mut self) {
        let end = poll_fn(|context| self.poll_open(context)).await;
        // After a TLS error the session cannot be closed properly: nothing may follow an alert.
        let in_order = !matches!(&end, Some(Err(error)) if is_of_tls(error));
        if let Some(end) = end {
            self.outgoing.clear();
            self.mail.post(Report::ended(self.conn, end));
        }
        poll_fn(|context| self.poll_farewell(context, in_order)).await;
    }

    /// Moves bytes in both directions until the connection ends. Returns `None` if the driver has
    /// closed it.
    fn poll_open(&mut self, context: &mut Context<'_>) -> Poll<Option<io::Result<()>>> {
        let close = self.queue.look(&mut self.outgoing, context);
        if let Err(error) = self.write(context) {
            // The peer may have sent a reason before it closed the connection.
            self.inbound.stir();
            return Poll::Ready(Some(match self.read(context) {
                Poll::Ready(end) if end.as_ref().err().is_none_or(is_of_tls) => end,
                _ => Err(error),
            }));
        }
        if close { Poll::Ready(None) } else { self.read(context).map(Some) }
    }

    /// Sends the remaining bytes and closes this end. Then it reads and drops bytes until the peer
    /// has closed: closing a socket with unread bytes would reset the connection, and the peer
    /// could lose the last bytes.
    fn poll_farewell(&mut self, context: &mut Context<'_>, in_order: bool) -> Poll<()> {
        if !self.shut {
            match self.poll_last_words(context, in_order) {
                Poll::Ready(Ok(())) => self.shut = true,
                Poll::Ready(Err(_)) => return Poll::Ready(()),
                Poll::Pending => {}
            }
        }
        let (socket, _) = self.stream.get_mut();
        let mut scratch = [0; 4096];
        for _ in 0..READ_BUDGET / scratch.len() {
            match Pin::new(&mut *socket).poll_read(context, &mut scratch) {
                Poll::Ready(Ok(n)) if n > 0 => {}
                Poll::Ready(_) => return Poll::Ready(()),
                Poll::Pending => return Poll::Pending,
            }
        }
        // Yields, so that other tasks and the timers continue.
        context.waker().wake_by_ref();
        Poll::Pending
    }

    fn poll_last_words(
        &mut self,
        context: &mut Context<'_>,
        in_order: bool,
    ) -> Poll<io::Result<()>> {
        self.write(context)?;
        if !self.outgoing.is_empty() || self.sealed > 0 {
            return Poll::Pending;
        }
        if in_order {
            return Pin::new(&mut self.stream).poll_close(context);
        }
        match Pin::new(&mut self.stream).poll_flush(context) {
            Poll::Ready(Ok(())) => Pin::new(self.stream.get_mut().0).poll_close(context),
            other => other,
        }
    }

    /// Writes until everything is written or the socket would block.
    fn write(&mut self, context: &mut Context<'_>) -> io::Result<()> {
        loop {
            // The next bytes wait until the current ones are completely written. Otherwise sent
            // bytes could never be reported on a busy connection.
            if self.sealed > 0 {
                match Pin::new(&mut self.stream).poll_flush(context) {
                    Poll::Ready(flushed) => flushed?,
                    Poll::Pending => return Ok(()),
                }
                self.report();
            }
            if self.outgoing.is_empty() {
                return Ok(());
            }
            let mut pieces = [IoSlice::new(&[]); MAX_PIECES];
            let mut count = 0;
            for (piece, bytes) in pieces.iter_mut().zip(&self.outgoing) {
                *piece = IoSlice::new(bytes);
                count += 1;
            }
            match Pin::new(&mut self.stream).poll_write_vectored(context, &pieces[..count]) {
                Poll::Ready(taken) => self.took(taken?),
                Poll::Pending => return Ok(()),
            }
        }
    }

    /// Removes the bytes that the session has accepted.
    fn took(&mut self, mut taken: usize) {
        self.sealed += taken;
        while taken > 0 {
            let Some(front) = self.outgoing.front_mut() else { return };
            let part = taken.min(front.len());
            front.advance(part);
            taken -= part;
            if front.is_empty() {
                self.outgoing.pop_front();
            }
        }
    }

    /// Reports that everything encrypted was written.
    fn report(&mut self) {
        let bytes = std::mem::take(&mut self.sealed);
        self.drained += bytes;
        if self.drained < MUCH_DRAINED {
            self.mail.post_for_later(Report::drained(self.conn, bytes));
        } else {
            self.drained = 0;
            self.mail.post(Report::drained(self.conn, bytes));
        }
    }

    /// Reads as long as the driver keeps up. Data that was read before an error is valid.
    fn read(&mut self, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        if !self.inbound.is_stirred(context) {
            return Poll::Pending;
        }
        let waker = self.inbound.waker();
        let mut when_readable = Context::from_waker(&waker);
        // Clears the present readiness before the read.
        let _ = self.socket.poll_readable(&mut when_readable);
        loop {
            if self.uncollected >= READ_BUDGET && self.mail.waits_for(self.collection, &waker) {
                return Poll::Pending;
            }
            match ready!(
                Pin::new(&mut self.stream).poll_read(&mut when_readable, &mut self.scratch)
            ) {
                Ok(0) => return Poll::Ready(Ok(())),
                Ok(n) => self.deliver(n),
                Err(error) => {
                    self.take_plaintext();
                    return Poll::Ready(Err(error));
                }
            }
            if self.take_plaintext() {
                return Poll::Ready(Ok(()));
            }
            // Checking the readiness is cheaper than a read that returns nothing.
            ready!(self.socket.poll_readable(&mut when_readable))?;
        }
    }

    /// Delivers the plaintext that is already decrypted. It is valid even if the session has failed
    /// since. Returns `true` if the peer has closed the session.
    fn take_plaintext(&mut self) -> bool {
        loop {
            let read = match &mut self.stream {
                TlsStream::Client(stream) => stream.get_mut().1.reader().read(&mut self.scratch),
                TlsStream::Server(stream) => stream.get_mut().1.reader().read(&mut self.scratch),
            };
            match read {
                Ok(0) => return true,
                Ok(n) => self.deliver(n),
                // There is no more plaintext.
                Err(_) => return false,
            }
        }
    }

    /// Delivers a copy of exactly the size of the data, so that keeping a part of it holds no
    /// larger buffer.
    fn deliver(&mut self, n: usize) {
        let collection =
            self.mail.post(Report::received(self.conn, Bytes::copy_from_slice(&self.scratch[..n])));
        if std::mem::replace(&mut self.collection, collection) != collection {
            self.uncollected = 0;
        }
        self.uncollected += n;
    }
}

/// Returns `true` if a stream has wrapped a TLS error in this error.
fn is_of_tls(error: &io::Error) -> bool {
    error.get_ref().is_some_and(|inner| inner.is::<rustls::Error>())
}
