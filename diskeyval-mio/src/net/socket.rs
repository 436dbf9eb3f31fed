//! One connection: a socket, its TLS session, and its send queue.
//!
//! Readiness is edge-triggered, so both flags stay set until the socket returns that it would
//! block.

use std::collections::VecDeque;
use std::io::{self, BufRead, ErrorKind, IoSlice, Read, Write};
use std::net::Shutdown;

use bytes::{Buf, Bytes, BytesMut};
use diskeyval_core::host::send;
use mio::event::Event;
use mio::net::TcpStream;
use rustls::Connection;

/// The largest number of bytes that one turn reads from a connection, so that a busy one does not
/// delay the others.
const READ_BUDGET: usize = 256 << 10;

/// The size of one read, and of the buffers for received bytes.
const BUFFER: usize = 64 << 10;

/// The largest number of queued pieces that are encrypted together. Small frames share a TLS
/// record.
const MAX_PIECES: usize = 64;

pub(crate) struct Socket {
    stream: TcpStream,
    session: Connection,
    pub(super) stage: Stage,
    readable: bool,
    writable: bool,
    /// The peer sends nothing more. The remaining bytes must be read now.
    hung_up: bool,
    /// The end of the stream was read.
    ended: bool,
    /// The socket is in the list of those to read.
    pub(super) queued: bool,
    /// Plaintext to send. It is encrypted only as fast as the socket accepts it, so that rustls
    /// buffers little.
    outgoing: VecDeque<Bytes>,
    /// Bytes that are encrypted and not completely written yet.
    sealed: usize,
    /// Written bytes that were not reported yet.
    pub(super) drained: usize,
}

/// The stage of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Stage {
    /// The peer has not sent its whole TLS hello yet.
    Accepted,
    Handshake,
    Open,
    /// The last bytes are being sent. Received bytes are read and dropped: closing a socket with
    /// unread bytes would reset the connection, and the peer could lose the last bytes.
    Closing {
        /// Whether to close the TLS session properly. After an error of the session that is not
        /// possible.
        notify: bool,
        /// Everything was sent. Only the close of the peer is missing.
        shut: bool,
    },
}

/// How a connection has ended.
#[derive(Debug)]
pub(super) enum Lost {
    /// The peer has closed it properly.
    Finished,
    /// The peer has closed it without notice.
    CutOff,
    /// A socket error.
    Io(io::Error),
    /// A TLS error.
    Tls(rustls::Error),
}

impl From<Lost> for io::Result<()> {
    fn from(lost: Lost) -> io::Result<()> {
        match lost {
            Lost::Finished => Ok(()),
            Lost::CutOff => Err(ErrorKind::UnexpectedEof.into()),
            Lost::Io(error) => Err(error),
            Lost::Tls(error) => Err(io::Error::other(error)),
        }
    }
}

/// Buffers that all reads share, so that an idle connection holds no memory.
pub(super) struct Incoming {
    /// Ciphertext from the socket. rustls itself would read only 4 KiB at once.
    scratch: Box<[u8]>,
    /// Plaintext. The parts that are split off stay allocated as long as they are used.
    plain: BytesMut,
    /// The data of one call of [`Socket::read`].
    pub(super) received: Vec<Bytes>,
}

impl Incoming {
    pub(super) fn new() -> Incoming {
        Incoming {
            scratch: vec![0; BUFFER].into_boxed_slice(),
            plain: BytesMut::with_capacity(BUFFER),
            received: Vec::new(),
        }
    }
}

impl Socket {
    pub(super) fn new(stream: TcpStream, session: Connection, stage: Stage) -> Socket {
        Socket {
            stream,
            session,
            stage,
            // An unnecessary read costs one system call. Without it, the socket could wait for an
            // event that has passed.
            readable: true,
            writable: true,
            hung_up: false,
            ended: false,
            queued: true,
            outgoing: VecDeque::new(),
            sealed: 0,
            drained: 0,
        }
    }

    pub(super) fn into_stream(self) -> TcpStream {
        self.stream
    }

    pub(super) fn session(&self) -> &Connection {
        &self.session
    }

    /// Stores the readiness of an event.
    pub(super) fn note(&mut self, event: &Event) {
        self.hung_up |= event.is_read_closed() || event.is_error();
        self.readable |= event.is_readable() || self.hung_up;
        self.writable |= event.is_writable() || event.is_write_closed() || event.is_error();
    }

    /// Returns `true` if a read may return data.
    pub(super) fn is_readable(&self) -> bool {
        self.readable
    }

    /// Adds bytes to the send queue.
    pub(super) fn send(&mut self, bytes: Bytes) {
        if self.stage == Stage::Open && !bytes.is_empty() {
            self.outgoing.push_back(bytes);
        }
    }

    /// Closes the connection after the queued bytes.
    pub(super) fn close(&mut self) {
        if !matches!(self.stage, Stage::Closing { .. }) {
            self.stage = Stage::Closing { notify: true, shut: false };
        }
    }

    /// Drops the send queue, and closes the connection after the TLS alert, if there is one.
    pub(super) fn abort(&mut self) {
        self.outgoing.clear();
        self.stage = Stage::Closing { notify: false, shut: false };
    }

    /// Closes this end after the peer has closed.
    pub(super) fn hang_up(&mut self) {
        self.outgoing.clear();
        self.ended = true;
        self.stage = Stage::Closing { notify: true, shut: false };
    }

    /// Returns `true` if both ends have closed.
    pub(super) fn is_done(&self) -> bool {
        self.ended && matches!(self.stage, Stage::Closing { shut: true, .. })
    }

    /// Returns the reason that the peer has sent before a write failed, if there is one.
    pub(super) fn last_words(&mut self, incoming: &mut Incoming) -> Option<Lost> {
        self.readable = true;
        self.hung_up = true;
        self.read(incoming).filter(|lost| matches!(lost, Lost::Tls(_) | Lost::Finished))
    }

    /// Reads up to the budget of a turn. Data that was read before an error is valid.
    pub(super) fn read(&mut self, incoming: &mut Incoming) -> Option<Lost> {
        let mut budget = READ_BUDGET;
        while self.readable && budget > 0 {
            match self.stream.read(&mut incoming.scratch) {
                Ok(0) => {
                    self.readable = false;
                    self.ended = true;
                    incoming.cut();
                    return Some(Lost::CutOff);
                }
                Ok(n) => {
                    budget = budget.saturating_sub(n);
                    // A short read has emptied the socket (epoll(7), question 9), unless the end of
                    // the stream follows. On other systems, only an error shows that.
                    if n < incoming.scratch.len() && !self.hung_up && cfg!(target_os = "linux") {
                        self.readable = false;
                    }
                    if matches!(self.stage, Stage::Closing { .. }) {
                        continue;
                    }
                    if let Some(lost) = self.unseal(n, incoming) {
                        incoming.cut();
                        return Some(lost);
                    }
                }
                Err(error) if error.kind() == ErrorKind::WouldBlock => self.readable = false,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => {
                    self.readable = false;
                    self.ended = true;
                    incoming.cut();
                    return Some(Lost::Io(error));
                }
            }
        }
        incoming.cut();
        None
    }

    /// Decrypts `n` bytes of the scratch buffer.
    fn unseal(&mut self, n: usize, incoming: &mut Incoming) -> Option<Lost> {
        let Incoming { scratch, plain, received } = incoming;
        let mut ciphertext = &scratch[..n];
        while !ciphertext.is_empty() {
            match self.session.read_tls(&mut ciphertext) {
                // rustls accepts no more bytes after the peer has closed the session.
                Ok(0) => return Some(Lost::Finished),
                Ok(_) => {}
                Err(error) => return Some(Lost::Io(error)),
            }
            let state = self.session.process_new_packets();
            // The plaintext is taken after every step, or rustls would refuse the next one
            // ("received plaintext buffer full"). Plaintext from before a failed step is valid,
            // too.
            let mut reader = self.session.reader();
            while let Ok(chunk) = reader.fill_buf() {
                let len = chunk.len();
                if len == 0 {
                    break;
                }
                if plain.capacity() - plain.len() < len {
                    if !plain.is_empty() {
                        received.push(plain.split().freeze());
                    }
                    plain.reserve(BUFFER.max(len));
                }
                plain.extend_from_slice(chunk);
                reader.consume(len);
            }
            match state {
                Ok(state) if state.peer_has_closed() => return Some(Lost::Finished),
                Ok(_) => {}
                Err(error) => return Some(Lost::Tls(error)),
            }
        }
        None
    }

    /// Returns `true` if there are bytes to write, or a close to complete.
    pub(super) fn wants_flush(&self) -> bool {
        self.session.wants_write()
            || !self.outgoing.is_empty()
            || matches!(self.stage, Stage::Closing { shut: false, .. })
    }

    /// Writes until everything is written or the socket would block, and completes a close.
    pub(super) fn flush(&mut self) -> io::Result<()> {
        self.write()?;
        if let Stage::Closing { notify, shut: false } = self.stage
            && self.outgoing.is_empty()
            && !self.session.wants_write()
        {
            if notify {
                self.session.send_close_notify();
                self.stage = Stage::Closing { notify: false, shut: false };
                return self.flush();
            }
            self.stage = Stage::Closing { notify: false, shut: true };
            self.stream.shutdown(Shutdown::Write)?;
        }
        Ok(())
    }

    fn write(&mut self) -> io::Result<()> {
        while self.writable {
            // The next bytes wait until the current ones are completely written. Otherwise sent
            // bytes could never be reported on a busy connection.
            if !self.session.wants_write() {
                self.seal()?;
            }
            if !self.session.wants_write() {
                break;
            }
            match self.session.write_tls(&mut Outlet(&mut self.stream)) {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(_) => {}
                Err(error) if error.kind() == ErrorKind::WouldBlock => self.writable = false,
                Err(error) if error.kind() == ErrorKind::Interrupted => {}
                Err(error) => return Err(error),
            }
            if !self.session.wants_write() {
                self.drained += std::mem::take(&mut self.sealed);
            }
        }
        Ok(())
    }

    /// Encrypts as much as the session accepts, which is 64 KiB.
    fn seal(&mut self) -> io::Result<()> {
        while !self.outgoing.is_empty() {
            let mut pieces = [IoSlice::new(&[]); MAX_PIECES];
            let mut count = 0;
            for (piece, bytes) in pieces.iter_mut().zip(&self.outgoing) {
                *piece = IoSlice::new(bytes);
                count += 1;
            }
            let mut taken = self.session.writer().write_vectored(&pieces[..count])?;
            if taken == 0 {
                break;
            }
            self.sealed += taken;
            while taken > 0 {
                let Some(front) = self.outgoing.front_mut() else { break };
                let part = taken.min(front.len());
                front.advance(part);
                taken -= part;
                if front.is_empty() {
                    self.outgoing.pop_front();
                }
            }
        }
        Ok(())
    }
}

/// The target of encrypted bytes. rustls uses `write_vectored`, which would raise SIGPIPE after the
/// peer has closed.
struct Outlet<'s>(&'s mut TcpStream);

impl Write for Outlet<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn write_vectored(&mut self, pieces: &[IoSlice<'_>]) -> io::Result<usize> {
        send(self.0, pieces)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.0.flush()
    }
}

impl Incoming {
    /// Splits off the plaintext of this read.
    fn cut(&mut self) {
        if !self.plain.is_empty() {
            self.received.push(self.plain.split().freeze());
        }
    }
}
